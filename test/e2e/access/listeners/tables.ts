/* Generates the calls of each listener from the tables that the product itself serves from. */

import { readFileSync } from "node:fs";
import { type Config, type EndpointName, type ListenOptions, type Net, nullLogger } from "@ringtide/common";
import { createDisk, createMetrics, systemClock, systemRandom, zstdCompression } from "@ringtide/common/node";
import { Collector } from "@ringtide/export";
import { HttpServer } from "@ringtide/http";
import { METHODS } from "@ringtide/iotdb";
import { BACKUP_COMMAND, COPY_COMMAND, OPERATOR_COMMANDS } from "@ringtide/proto/commands";
import { FragmentMemory } from "@ringtide/query";
import { Endpoints, NodeMetrics, type NodeOptions, Readiness } from "@ringtide/server";
import { vi } from "vitest";
import { PROJECT } from "../../../support/scripts.ts";
import type { HttpCall, IotdbCall, RpcCall, RpcKind } from "./calls.ts";

const KINDS: readonly RpcKind[] = ["unary", "serverStream", "duplex"];

/** The commands of the methods that take JSON. */
const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  "ringtide.v1.Client/Operate": Object.keys(OPERATOR_COMMANDS),
  "ringtide.v1.Client/Backup": BACKUP_COMMAND.options.map(({ entries }) => entries.do.literal),
  "ringtide.v1.Client/Copy": COPY_COMMAND.options.map(({ entries }) => entries.do.literal),
};

/** With these fields, `exportTurn` registers a SyncTool, and the collector's requests present its token. */
const FIELDS = {
  token: "the token of a stranger",
  tool: {
    id: 1,
    address: "stranger:8848",
    startedMs: 1,
    role: "standby",
    defaultStore: "file://",
    destinations: [],
    tasks: [],
  },
};
const COLLECTOR_REQUEST = {
  token: FIELDS.token,
  task: 1,
  feed: 1,
  node: 1,
  group: 1,
  epoch: 0,
  fromSlot: 0,
  maxBytes: 1024,
  has: [],
  takesOverlaps: true,
};

export const IOTDB_CALLS: readonly IotdbCall[] = Object.keys(METHODS).map((method) => ({ protocol: "iotdb", method }));

export interface Tables {
  /** The routes of each of a node's HTTP ports. */
  readonly routes: ReadonlyMap<EndpointName, readonly HttpCall[]>;
  /** The methods of each service: those in `proto/`, and those that have a handler. */
  readonly services: ReadonlyMap<string, readonly RpcCall[]>;
}

/** Builds the listeners of a node and a collector in this process, without ports, and reads their tables. */
export async function readTables(config: Config, directory: string): Promise<Tables> {
  const listened: ListenOptions[] = [];
  const net: Net = {
    async listen(address, options) {
      listened.push(options);
      return { address, close: async () => undefined };
    },
    connect() {
      throw new Error("reading the tables needs no connection");
    },
    resolves: async () => true,
  };
  const routes = await openNodeListeners(config, directory, net);
  const ports = { disk: createDisk(), clock: systemClock, logger: nullLogger, net, netToNode: () => net };
  const endpoint = { host: "127.0.0.1", port: 0 };
  const collector = new Collector(ports, { endpoint, nodes: [], requestTimeoutMs: 1, packBytes: 1, unwrittenBytes: 1 });
  await collector.run(AbortSignal.abort());
  const methods = new Map(
    [...definedMethods(), ...listened.flatMap(handledMethods)].map((call) => [pathOf(call), call]),
  );
  return { routes, services: Map.groupBy([...methods.values()].flatMap(withRequests), ({ service }) => service) };
}

async function openNodeListeners(config: Config, dataDirectory: string, net: Net): Promise<Tables["routes"]> {
  const routes = new Map<EndpointName, readonly HttpCall[]>();
  const ports = { clock: systemClock, random: systemRandom, logger: nullLogger, metrics: createMetrics() };
  let opening: EndpointName = "http";
  const sockets: NodeOptions["sockets"] = {
    portOf: (endpoint) => async () => {
      opening = endpoint;
      return undefined;
    },
    serveFallbackProtocol: () => 0,
  };
  const readiness = new Readiness(systemClock);
  const metrics = new NodeMetrics({ ...ports, config, queryMemory: new FragmentMemory(1), readiness });
  const parts = { net, compression: zstdCompression, readiness, metrics, dataDirectory };
  const endpoints = new Endpoints({ config, ports, sockets } as unknown as NodeOptions, parts);
  const open = HttpServer.open.bind(HttpServer);
  const spy = vi.spyOn(HttpServer, "open").mockImplementation(async (options) => {
    const server = await open(options);
    const calls = options.routes().flatMap(({ path, methods }) => methods.map((method) => httpCall(method, path)));
    routes.set(opening, calls);
    return server;
  });
  try {
    await endpoints.open("early");
    await endpoints.open("clients");
  } finally {
    spy.mockRestore();
    await endpoints.close("clients", 0);
    await endpoints.close("early", 0);
  }
  return routes;
}

export function httpCall(method: string, path: string): HttpCall {
  return { protocol: "http", method, path };
}

function pathOf({ service, method }: RpcCall): string {
  return `${service}/${method}`;
}

function definedMethods(): RpcCall[] {
  const text = ["client", "internal", "sync"]
    .map((name) => readFileSync(`${PROJECT}/proto/${name}.proto`, "utf8"))
    .join();
  return [...text.matchAll(/^service (\w+) \{$(.*?)^\}/gms)].flatMap(([, service, body = ""]) =>
    [...body.matchAll(/^ *rpc (\w+)\((stream )?.*returns \((stream )?/gm)].map(([, method = "", sends, gets]) => {
      const kind = sends !== undefined ? "duplex" : gets !== undefined ? "serverStream" : "unary";
      return { protocol: "rpc", service: `ringtide.v1.${service}`, method, kind } as const;
    }),
  );
}

function handledMethods({ service, handlers }: ListenOptions): RpcCall[] {
  return KINDS.flatMap((kind) =>
    Object.keys(handlers[kind] ?? {}).map((method) => ({ protocol: "rpc", service, method, kind }) as const),
  );
}

function withRequests(call: RpcCall): RpcCall[] {
  if (call.service === "ringtide.v1.Collector") return [{ ...call, json: COLLECTOR_REQUEST }];
  return COMMANDS[pathOf(call)]?.map((name) => ({ ...call, json: { do: name, ...FIELDS } })) ?? [call];
}
