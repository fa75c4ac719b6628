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
  probeNodeRelease,
} from "@ringtide/proto";

export interface NodesOptions {
  readonly net: Net;
  /** The nodes to contact first, in order. The first to respond lists the other nodes. */
  readonly addresses: readonly Address[];
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly signal: AbortSignal;
}

const CONNECT_TIMEOUT_MS = 5000;
/** A node links groups one at a time, and may have to wait for each. */
const ANSWER_TIMEOUT_MS = 60_000;
/** For best-effort requests that involve no other node. */
const SHORT_TIMEOUT_MS = 5000;
const MAX_ANSWER_BYTES = 256 * 1024 * 1024;

/** Whether the error is transient: the request may succeed later or on another node. */
export function isPassing(error: RingtideError): boolean {
  return error.spec.retryable || hasCode(error, "CONSISTENCY_UNAVAILABLE");
}

/** Sends a backup's requests to the nodes of one cluster. */
export class Nodes {
  readonly #options: NodesOptions;
  readonly #connections = new Map<string, Connection>();
  /** The advertised address of each node. */
  readonly #addresses = new Map<NodeId, string>();
  /** The node that last responded at each address. The user's addresses win: advertised ones may be unreachable. */
  readonly #answering = new Map<string, NodeId>();
  /** The addresses to try, starting with the one that last returned a plan. */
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

  /** Sends a command that any node can execute. */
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
        // The node may be partitioned, so try it last from now on. Fail over immediately only if the node itself is the
        // problem: the next node would wait just as long for an unresponsive group.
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
    // Send the UUID: a restored cluster has the same users and groups, and may reuse a dead member's address.
    const request = jsonRequest({ ...command, clusterUuid: this.#clusterUuid });
    // These ignore the signal, so that hard links are released even after Ctrl-C.
    const isShort = command.do === "keep" || command.do === "unlink";
    const call = isShort
      ? { timeoutMs: SHORT_TIMEOUT_MS }
      : { timeoutMs: ANSWER_TIMEOUT_MS, signal: this.#options.signal };
    const connection = this.#connectionTo(address);
    // Each run begins with a plan.
    if (command.do === "plan") await probeNodeRelease(connection, address, call);
    return await callJson<T>(connection, "Backup", request, call, `response to ${command.do}`);
  }

  #addressOf(node: NodeId): string {
    const address =
      this.#answering.entries().find(([, answering]) => answering === node)?.[0] ?? this.#addresses.get(node);
    if (address === undefined) throw new RingtideError("NODE_UNKNOWN", `the address of node ${node} is unknown`);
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
