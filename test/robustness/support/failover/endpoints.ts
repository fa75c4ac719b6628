/** The five ways in which callers write to Ringtide. A batch has one row for a device of each data group. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { connect, parseAddress, tabletFromArrays } from "@ringtide/client";
import { rotated } from "../../../../bench/support/load.ts";
import { HttpClient } from "../../../../bench/support/peers/http.ts";
import { Publisher } from "../../../support/mqtt-publisher.ts";
import { atExit } from "../at-exit.ts";
import { deviceNames, valueAt } from "../load.ts";
import type { NodeProcess } from "../node-process.ts";
import type { Connection, Endpoint } from "./system.ts";

const DATABASE = "failover";
export const STORAGE_GROUP = `root.${DATABASE}`;
const FIRST_TIME = 1_700_000_000_000;

// Each node has its own network namespace, so the standard ports are free.
const HTTP_PORT = 18_080;
const IOTDB_PORT = 6667;
const MQTT_PORT = 1883;
export const PROTOCOL_SETTINGS: Readonly<Record<string, string>> = {
  http_port: String(HTTP_PORT),
  rpc_port: String(IOTDB_PORT),
  mqtt_port: String(MQTT_PORT),
};

interface Row {
  readonly device: string;
  readonly time: number;
  readonly value: number;
}

type RowsOf = (batch: number) => readonly Row[];

export function rowKey(device: string, time: number): string {
  return `${device}@${time}`;
}

export function endpointsOf(
  node: NodeProcess,
  addresses: readonly string[],
  groups: number,
  python: readonly string[],
): Endpoint[] {
  const { host } = parseAddress(node.rpc);
  const iotdb = startIotdbClient(python, host);
  const protocols: Readonly<Record<string, (rowsOf: RowsOf) => Promise<Connection> | Connection>> = {
    library: (rowsOf) => library(rotated(addresses, node.number - 1), rowsOf),
    iotdb,
    line: (rowsOf) => lineProtocol(host, rowsOf),
    mqtt: (rowsOf) => mqtt(host, rowsOf),
    sql: (rowsOf) => sql(host, rowsOf),
  };
  return Object.entries(protocols).map(([protocol, open]) => {
    // The library may send a batch to the leader of its first device, so each node's callers begin with another group.
    const devices = rotated(
      deviceNames(`${STORAGE_GROUP}.${protocol}${node.number}_`, groups, groups),
      node.number - 1,
    );
    const rowsOf: RowsOf = (batch) => {
      const time = FIRST_TIME + batch;
      return devices.map((device) => ({ device, time, value: valueAt(time) }));
    };
    return {
      protocol,
      node: node.number,
      isPinned: protocol !== "library",
      rowsOf: (batch) => rowsOf(batch).map(({ device, time }) => rowKey(device, time)),
      connect: () => open(rowsOf),
    };
  });
}

async function library(addresses: readonly string[], rowsOf: RowsOf): Promise<Connection> {
  const session = await connect({ addresses });
  const tabletOf = ({ device, time, value }: Row): ReturnType<typeof tabletFromArrays> =>
    tabletFromArrays({ device, times: [time], columns: [{ name: "v", type: "DOUBLE", values: [value] }] });
  return { write: (batch) => session.insert(rowsOf(batch).map(tabletOf)), close: () => session.close() };
}

function lineProtocol(host: string, rowsOf: RowsOf): Connection {
  const http = new HttpClient(HTTP_PORT, host);
  const path = `/write?db=${DATABASE}&precision=ms`;
  const lineOf = ({ device, time, value }: Row): string => `${device.split(".").at(-1)} v=${value} ${time}\n`;
  return {
    write: (batch) => http.call("POST", path, Buffer.from(rowsOf(batch).map(lineOf).join(""))),
    close: () => http.close(),
  };
}

/** An INSERT has one device, so a batch consists of concurrent requests. */
function sql(host: string, rowsOf: RowsOf): Connection {
  const http = new HttpClient(HTTP_PORT, host);
  const insert = ({ device, time, value }: Row): Promise<string> =>
    http.call("POST", "/sql", Buffer.from(`INSERT INTO ${device}(time, v) VALUES (${time}, ${value})`));
  return { write: (batch) => Promise.all(rowsOf(batch).map(insert)), close: () => http.close() };
}

/** Publishes a message per row with QoS 1, and reconnects if the node has closed the connection. */
function mqtt(host: string, rowsOf: RowsOf): Connection {
  const pending = new Map<number, PromiseWithResolvers<number>>();
  const open = (): Publisher =>
    new Publisher(
      { host, port: MQTT_PORT },
      {
        clientId: `failover-${host}`,
        protocolVersion: 5,
        acknowledged: (messageId, reasonCode) => pending.get(messageId)?.resolve(reasonCode),
        closed: () => {
          for (const { reject } of pending.values()) reject(new Error("the MQTT connection was closed"));
        },
      },
    );
  let publisher = open();
  const publish = ({ device, time, value }: Row, index: number): Promise<number> => {
    const reasonCode = Promise.withResolvers<number>();
    pending.set(index + 1, reasonCode);
    const payload = JSON.stringify({ device, timestamp: time, measurements: ["v"], values: [value] });
    publisher.publish(DATABASE, payload, index + 1);
    return reasonCode.promise;
  };
  return {
    write: async (batch) => {
      if (publisher.isClosed) publisher = open();
      if (!(await publisher.accepted)) throw new Error("the MQTT connection was refused");
      const reasonCodes = await Promise.all(rowsOf(batch).map(publish));
      if (reasonCodes.some((code) => code >= 0x80)) throw new Error(`MQTT reason codes ${reasonCodes.join(", ")}`);
    },
    close: () => publisher.close(),
  };
}

/** Python takes seconds to load the client, so one process serves all successive connections to a node. */
function startIotdbClient(python: readonly string[], host: string): (rowsOf: RowsOf) => Promise<Connection> {
  const [command = "", ...args] = python;
  const script = join(import.meta.dirname, "iotdb_caller.py");
  const child = spawn(command, [...args, script, host, String(IOTDB_PORT)], { stdio: ["pipe", "pipe", "inherit"] });
  atExit(() => child.kill("SIGKILL"));
  const responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const call = async (request: "open" | "close" | readonly Row[]): Promise<void> => {
    child.stdin.write(`${JSON.stringify(request)}\n`);
    const { value = "the Python process has exited" } = await responses.next();
    if (value !== "ok") throw new Error(value);
  };
  return async (rowsOf) => {
    await call("open");
    return { write: (batch) => call(rowsOf(batch)), close: () => call("close") };
  };
}
