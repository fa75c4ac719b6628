import {
  type Address,
  addressText,
  asRingtideError,
  type Connection,
  hasCode,
  type Net,
  type NodeId,
  parseAddress,
  RingtideError,
} from "@ringtide/common";
import {
  BackupBytes,
  type BackupCommand,
  type BackupPlan,
  BackupReadRequest,
  CLIENT_SERVICE,
  callerMetadata,
  callJson,
  decodeMessage,
  encodeMessage,
  jsonRequest,
} from "@ringtide/proto";

export interface NodesOptions {
  readonly net: Net;
  /** The nodes that are asked first, one after the other. They name the others. */
  readonly addresses: readonly Address[];
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly signal: AbortSignal;
}

const CONNECT_TIMEOUT_MS = 5000;
/** A node links one group after the other, and may wait for each. */
const ANSWER_TIMEOUT_MS = 60_000;
/** For calls that need no other node, and whose answer nobody waits for long. */
const SHORT_TIMEOUT_MS = 5000;
const MAX_ANSWER_BYTES = 256 * 1024 * 1024;

/** True for the errors of a cluster that may answer a moment later, or at another node. */
export function isPassing(error: RingtideError): boolean {
  return error.spec.retryable || hasCode(error, "CONSISTENCY_UNAVAILABLE");
}

/** The calls of a backup to the nodes of one cluster. */
export class Nodes {
  readonly #options: NodesOptions;
  readonly #connections = new Map<string, Connection>();
  /** The address of each node, as the cluster knows it. */
  readonly #addresses = new Map<NodeId, string>();
  /** Who has answered last at an address that the user has named. That one wins: the node's own may be of another network. */
  readonly #answering = new Map<string, NodeId>();
  /** The node that has answered last is asked first. */
  #asked: readonly string[];
  #clusterUuid: string | undefined;

  constructor(options: NodesOptions) {
    this.#options = options;
    this.#asked = options.addresses.map(addressText);
  }

  async plan(): Promise<BackupPlan> {
    const [plan, address] = await this.#askAny<BackupPlan>({ do: "plan" });
    this.#clusterUuid ??= plan.cluster.uuid;
    for (const { node, address: own } of plan.nodes) this.#addresses.set(node, own);
    this.#answering.set(address, plan.self);
    this.#asked = [...new Set([address, ...plan.nodes.map(({ node }) => this.#addressOf(node))])];
    return plan;
  }

  /** For commands that any node carries out. */
  async any<T>(command: BackupCommand): Promise<T> {
    return (await this.#askAny<T>(command))[0];
  }

  async #askAny<T>(command: BackupCommand): Promise<readonly [T, string]> {
    let last: RingtideError | undefined;
    for (const address of this.#asked)
      try {
        return [await this.#ask<T>(address, command), address];
      } catch (error) {
        last = asRingtideError(error);
        if (!isPassing(last) && !hasCode(last, "CLUSTER_MISMATCH")) throw last;
        // It may be cut off from the others. If it is only a group that does not answer, the next node would wait as long.
        this.#asked = [...this.#asked.filter((other) => other !== address), address];
        if (!hasCode(last, "NET_UNREACHABLE", "NET_CLOSED", "SHUTTING_DOWN", "NOT_FORMED", "CLUSTER_MISMATCH"))
          throw last;
      }
    throw last;
  }

  at<T>(node: NodeId, command: BackupCommand): Promise<T> {
    return this.#ask(this.#addressOf(node), command);
  }

  async read(node: NodeId, request: BackupReadRequest): Promise<Uint8Array> {
    const call = { timeoutMs: ANSWER_TIMEOUT_MS, signal: this.#options.signal };
    const connection = this.#connectionTo(this.#addressOf(node));
    const answer = await connection.unary("BackupRead", encodeMessage(BackupReadRequest, request), call);
    return decodeMessage(BackupBytes, answer, `bytes of ${request.name}`).bytes;
  }

  async #ask<T>(address: string, command: BackupCommand): Promise<T> {
    // A restored cluster has the same users and groups, and may have the address of a dead member.
    const request = jsonRequest({ ...command, clusterUuid: this.#clusterUuid });
    // Links are given back after Ctrl-C, too.
    const isShort = command.do === "keep" || command.do === "unlink";
    const call = isShort
      ? { timeoutMs: SHORT_TIMEOUT_MS }
      : { timeoutMs: ANSWER_TIMEOUT_MS, signal: this.#options.signal };
    return await callJson<T>(this.#connectionTo(address), "Backup", request, call, `answer to ${command.do}`);
  }

  #addressOf(node: NodeId): string {
    const address =
      this.#answering.entries().find(([, answering]) => answering === node)?.[0] ?? this.#addresses.get(node);
    if (address === undefined) throw new RingtideError("NODE_UNKNOWN", `node ${node} is lost`);
    return address;
  }

  #connectionTo(address: string): Connection {
    const { net, user, password } = this.#options;
    const how = { service: CLIENT_SERVICE, maxMessageBytes: MAX_ANSWER_BYTES, connectTimeoutMs: CONNECT_TIMEOUT_MS };
    const connection =
      this.#connections.get(address) ??
      net.connect(parseAddress(address), { ...how, metadata: callerMetadata(user, password) });
    this.#connections.set(address, connection);
    return connection;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }
}
