import { readFileSync } from "node:fs";
import { addressOf, type LocalClusterState, type LocalNode } from "@ringtide/cli";
import { fetchStatus, type StatusReport } from "@ringtide/client";
import { type Address, dataGroup, groupName } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { newSessionId, RawClient } from "./raw-client.ts";

/** The number of connections that a port accepts in this test. */
export const MAX_CONNECTIONS = 20;
/** The value of raft_log_buffer_size in this test. */
export const MAX_WRITE_BYTES = 128 * 1024;

export const ENDPOINTS = ["meta", "meta heartbeat", "data", "data heartbeat", "client", "sync"] as const;
export type Endpoint = (typeof ENDPOINTS)[number];

/** The cluster that receives the bad input. */
export class Target {
  readonly state: LocalClusterState;
  readonly clients: readonly RawClient[];
  readonly clusterUuid: string;
  /** UUIDs of the nodes. The first node is at index 0. */
  readonly nodeUuids: readonly string[];

  private constructor(state: LocalClusterState, clients: readonly RawClient[], clusterUuid: string) {
    this.state = state;
    this.clients = clients;
    this.clusterUuid = clusterUuid;
    this.nodeUuids = state.nodes.map(({ dataDirectory }) => {
      const identity = JSON.parse(readFileSync(`${dataDirectory}/identity.json`, "utf8")) as { nodeUuid: string };
      return identity.nodeUuid;
    });
  }

  static async open(state: LocalClusterState): Promise<Target> {
    const { cluster } = await fetchStatus(addressOf(state.nodes[0]?.rpc ?? ""));
    const session = newSessionId();
    const clients = await Promise.all(state.nodes.map((node) => RawClient.open(addressOf(node.rpc), session)));
    return new Target(state, clients, cluster.uuid);
  }

  node(number: number): LocalNode {
    const node = this.state.nodes[number - 1];
    if (node === undefined) throw new Error(`no node ${number}`);
    return node;
  }

  client(number: number): RawClient {
    const client = this.clients[number - 1];
    if (client === undefined) throw new Error(`no node ${number}`);
    return client;
  }

  address(number: number, endpoint: Endpoint): Address {
    const { meta, data, rpc, sync = "" } = this.node(number);
    switch (endpoint) {
      case "meta":
        return addressOf(meta);
      case "meta heartbeat":
        return next(addressOf(meta));
      case "data":
        return addressOf(data);
      case "data heartbeat":
        return next(addressOf(data));
      case "client":
        return addressOf(rpc);
      case "sync":
        return addressOf(sync);
    }
  }

  /** The metadata that node `number` sends with each internal call to node `receiver`. */
  metadata(number: number, receiver: number): Record<string, string> {
    return {
      "ringtide-cluster": this.clusterUuid,
      "ringtide-node": String(number),
      "ringtide-uuid": this.nodeUuids[number - 1] ?? "",
      "ringtide-receiver": this.nodeUuids[receiver - 1] ?? "",
    };
  }

  status(number = 1): Promise<StatusReport> {
    return fetchStatus(this.address(number, "client"));
  }

  /** Number of lines in a node's log about malformed input on a port. */
  malformedLines(number: number, port: number): number {
    const lines = readFileSync(this.node(number).logFile, "utf8").split("\n");
    return lines.filter((line) => line.includes('"code":"FRAME_MALFORMED"') && line.includes(`"port":${port}`)).length;
  }

  /** Waits until each node leads the group that is named after it. After that, leaders do not change. */
  async settle(): Promise<void> {
    await eventually("every group is led by its header", async () => {
      const { groups } = await this.status();
      const led = this.state.nodes.every(({ number }) =>
        groups.some((group) => group.group === groupName(dataGroup(number, 0)) && group.leader === number),
      );
      return led && groups.every(({ replicas }) => new Set(replicas.map((replica) => replica.lastIndex)).size === 1);
    });
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}

function next({ host, port }: Address): Address {
  return { host, port: port + 1 };
}

/** The state of the logs: terms and last indexes. */
export interface LogPositions {
  readonly metaTerm: number;
  /** Sum of the terms of all data groups. */
  readonly dataTerms: number;
  readonly meta: number;
  /** Sum of the last indexes of all data groups. */
  readonly data: number;
}

export function positionsOf(status: StatusReport): LogPositions {
  const last = status.groups.map((group) => Math.max(...group.replicas.map((replica) => replica.lastIndex ?? 0)));
  const [meta = 0, ...data] = last;
  const [metaTerm = 0, ...dataTerms] = status.groups.map(({ term }) => term);
  const sum = (numbers: readonly number[]) => numbers.reduce((all, one) => all + one, 0);
  return { metaTerm, dataTerms: sum(dataTerms), meta, data: sum(data) };
}
