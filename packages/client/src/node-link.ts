import {
  type Address,
  addressText,
  type Clock,
  type Connection,
  hasCode,
  type Net,
  RingtideError,
} from "@ringtide/common";
import {
  CancelRequest,
  CancelResponse,
  CLIENT_PROTOCOL,
  CLIENT_SERVICE,
  CloseSessionRequest,
  decodeMessage,
  encodeMessage,
  OpenSessionRequest,
  OpenSessionResponse,
  requireNodeRelease,
} from "@ringtide/proto";
import type { ClusterCheck } from "./cluster-check.ts";
import { InsertStream } from "./insert-stream.ts";
import { NodeMonitor, type PingOptions, type PingResult, type Suspicion } from "./node-monitor.ts";

/** Short, so that a dead node is detected before writes stall noticeably. */
const CONNECT_TIMEOUT_MS = 1000;
/** Larger than any node accepts, so that the node's own limit applies. */
const MAX_MESSAGE_BYTES = 256 * 1024 * 1024;

export interface LinkSettings {
  readonly net: Net;
  readonly clock: Clock;
  readonly session: number;
  /** Sent with every call. */
  readonly metadata: Readonly<Record<string, string>>;
  readonly clientName: string;
  readonly zone: string;
  readonly user: string;
  readonly password: string;
  readonly requestTimeoutMs: number;
}

/** The session's link to one node: a connection for statements and one for inserts. */
export class NodeLink {
  readonly address: string;
  readonly calls: Connection;
  readonly monitor: NodeMonitor<NodeLink>;
  /** Whether the node accepts unencoded single rows, as it reported when the session was last opened there. */
  takesPlainRows = false;
  /** Whether the node binds parameters. One of 0.6.0 does not. */
  takesParams = false;
  readonly #inserts: Connection;
  readonly #settings: LinkSettings;
  readonly #clusterCheck: ClusterCheck;
  #opening: Promise<OpenSessionResponse> | undefined;
  #isOpen = false;
  #stream: InsertStream | undefined;

  constructor(
    address: Address,
    settings: LinkSettings,
    clusterCheck: ClusterCheck,
    findAlternative: (suspicion: Suspicion) => Promise<NodeLink | undefined>,
  ) {
    this.address = addressText(address);
    this.#settings = settings;
    this.#clusterCheck = clusterCheck;
    const options = {
      service: CLIENT_SERVICE,
      metadata: settings.metadata,
      maxMessageBytes: MAX_MESSAGE_BYTES,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    };
    this.calls = settings.net.connect(address, options);
    this.#inserts = settings.net.connect(address, options);
    this.monitor = new NodeMonitor({
      address: this.address,
      clock: settings.clock,
      requestTimeoutMs: settings.requestTimeoutMs,
      ping: (how) => this.ping(how),
      findAlternative,
    });
  }

  /** Whether the session is open at this node, as far as the client knows. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Opens the session at this node. Later calls return the same response. */
  open(): Promise<OpenSessionResponse> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  async #open(): Promise<OpenSessionResponse> {
    const { session, clientName, zone, user, password, requestTimeoutMs } = this.#settings;
    const request = encodeMessage(OpenSessionRequest, {
      session,
      clientName,
      zone,
      user,
      password,
      protocolMin: CLIENT_PROTOCOL.min,
      protocolMax: CLIENT_PROTOCOL.max,
    });
    const answer = await this.calls.unary("OpenSession", request, { timeoutMs: requestTimeoutMs });
    const opened = decodeMessage(OpenSessionResponse, answer, "response to OpenSession");
    if (opened.protocol < CLIENT_PROTOCOL.min || opened.protocol > CLIENT_PROTOCOL.max)
      throw new RingtideError("UNSUPPORTED", `${this.address} uses protocol ${opened.protocol}; update the client`);
    try {
      requireNodeRelease(this.address, opened.serverVersion);
      const refusal = this.#clusterCheck.refusalOf(this.address, opened);
      if (refusal !== undefined) throw refusal;
    } catch (error) {
      await this.#closeSession();
      throw error;
    }
    this.takesPlainRows = opened.takesPlainRows;
    this.takesParams = opened.takesParams;
    this.#isOpen = true;
    return opened;
  }

  /** Asks for the state of the node, which responds immediately, however many queries are queued. */
  async ping(options: PingOptions): Promise<PingResult> {
    const result = await this.#ping(options);
    if (result !== "silent") this.monitor.heard();
    return result;
  }

  async #ping({ usesInsertConnection = false, ...call }: PingOptions): Promise<PingResult> {
    const connection = usesInsertConnection ? this.#inserts : this.calls;
    const request = encodeMessage(CancelRequest, { session: this.#settings.session, statementId: 0, isPing: true });
    try {
      const response = await connection.unary("Cancel", request, call);
      const { nodeState } = decodeMessage(CancelResponse, response, "response to a ping");
      return nodeState === "ready" ? "ready" : "impaired";
    } catch (error) {
      if (call.signal?.aborted || hasCode(error, "NET_TIMEOUT", "NET_UNREACHABLE", "NET_CLOSED")) return "silent";
      return "refused";
    }
  }

  /** Makes the next request reopen the session, which a node loses when it restarts. */
  forgetSession(): void {
    this.#isOpen = false;
    this.#opening = undefined;
    this.#stream?.close();
    this.#stream = undefined;
  }

  /** Returns the insert stream, and opens a new one if the previous one broke. */
  insertStream(): InsertStream {
    if (this.#stream === undefined) {
      const { clock, requestTimeoutMs } = this.#settings;
      const options = { address: this.address, clock, requestTimeoutMs };
      const stream: InsertStream = new InsertStream(this.#inserts.duplex("Insert"), options, () => {
        if (this.#stream === stream) this.#stream = undefined;
      });
      this.#stream = stream;
    }
    return this.#stream;
  }

  /** Closes the session at the node, if it is reachable, and then the connections. */
  async close(): Promise<void> {
    this.#stream?.close();
    if (this.#opening !== undefined) await this.#closeSession();
    this.calls.close();
    this.#inserts.close();
  }

  async #closeSession(): Promise<void> {
    const request = encodeMessage(CloseSessionRequest, { session: this.#settings.session });
    // If the call is lost, the node drops the session after its idle timeout.
    await this.calls.unary("CloseSession", request, { timeoutMs: CONNECT_TIMEOUT_MS }).catch(() => undefined);
  }
}
