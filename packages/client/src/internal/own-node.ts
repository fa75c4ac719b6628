import {
  type Clock,
  type Connection,
  type Disk,
  hasCode,
  type Net,
  parseAddress,
  RingtideError,
  readTextIfThere,
} from "@ringtide/common";
import {
  type ChangeFeed,
  type ChangeFeedPosition,
  CLIENT_SERVICE,
  type Collecting,
  type CopyCommand,
  type CopyLinks,
  type CopyNext,
  type CopySettings,
  type CopySource,
  callerMetadata,
  callJson,
  type ExportTask,
  jsonRequest,
  type OwnerEndpoint,
  requireNodeRelease,
  type SyncSums,
} from "@ringtide/proto";
import { askForSums } from "./sums.ts";

const CONNECT_TIMEOUT_MS = 5000;
/** Starting a change range flushes a memtable, and creating its hard links waits for compactions. */
const ANSWER_TIMEOUT_MS = 120_000;
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;

export interface NextRequest {
  readonly feed: number;
  readonly group: number;
  readonly finished?: ChangeFeedPosition;
  readonly note?: string;
  readonly everyMs: number;
}

type LinkRequest = Omit<Extract<CopyCommand, { readonly do: "link" }>, "do">;

export interface OwnNodePorts {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Creates the network for reaching the local node. With TLS, `authorities` is the file of trusted CAs. */
  readonly netToNode: (authorities: string | undefined) => Net;
}

/**
 * A connection from a sync client or collector to its local node. It needs no password, because it authenticates with
 * the owner key from the node's data directory.
 */
export class OwnNode {
  readonly #directory: string;
  readonly #ports: OwnNodePorts;
  #connection: Connection | undefined;
  /** The owner key that `#connection` sends. */
  #key = "";
  /** The content of the file that has named the address of `#connection`. */
  #endpointJson = "";

  constructor(directory: string, ports: OwnNodePorts) {
    this.#directory = directory;
    this.#ports = ports;
  }

  async greet(): Promise<CopySource> {
    const source = await this.#ask<CopySource>({ do: "greet" });
    requireNodeRelease(`the node of ${this.#directory}`, source.version);
    return source;
  }

  /** Like `greet`, but rejects while the node's list of change feeds may be stale. */
  async greetSurely(): Promise<CopySource> {
    const source = await this.greet();
    if (source.isCurrent) return source;
    throw new RingtideError("NO_LEADER", "the node cannot list the change feeds: the meta group has no leader");
  }

  begin(name: string, settings: CopySettings): Promise<ChangeFeed> {
    const since = new Date(this.#ports.clock.wallMs()).toISOString();
    return this.#ask({ do: "begin", name, settings: { ...settings, since } });
  }

  async end(name: string): Promise<void> {
    await this.#ask({ do: "end", name });
  }

  next(request: NextRequest): Promise<CopyNext> {
    return this.#ask({ do: "next", ...request });
  }

  link(request: LinkRequest): Promise<CopyLinks> {
    return this.#ask({ do: "link", supportsDeviceTags: true, ...request });
  }

  /** Reports the error that keeps this program from sending, so that operators see it. Undefined clears it. */
  async tell(centre: string, trouble: { readonly code: string; readonly text: string } | undefined): Promise<void> {
    await this.#ask({ do: "tell", centre, ...trouble });
  }

  lag(feed: number): Promise<{ readonly secondsBehind?: number }> {
    return this.#ask({ do: "lag", feed });
  }

  async unlink(group: number, centre: string): Promise<void> {
    await this.#ask({ do: "unlink", group, centre });
  }

  collect(endpoint: string): Promise<Collecting> {
    return this.#ask({ do: "collect", endpoint });
  }

  ticket(token: string, task: number): Promise<ExportTask> {
    return this.#ask({ do: "ticket", token, task, supportsArchives: true, keepsExpiredRows: true });
  }

  /** Streams the checksums of all series at and below `path`. */
  async *sums(path: string, signal: AbortSignal): AsyncGenerator<SyncSums> {
    yield* askForSums(await this.#connect(), { path, targetPath: "root" }, signal);
  }

  async #ask<T>(command: CopyCommand): Promise<T> {
    const connection = await this.#connect();
    const call = { timeoutMs: ANSWER_TIMEOUT_MS };
    try {
      return await callJson<T>(connection, "Copy", jsonRequest(command), call, `response to ${command.do}`);
    } catch (error) {
      // The node may have restarted while the call waited for the connection.
      if (hasCode(error, "UNAUTHENTICATED") && (await this.#connect()) !== connection) return this.#ask(command);
      // Anybody can make a collector ask for a ticket, so a refusal must not end the other calls.
      const isBroken = hasCode(error, "NET_UNREACHABLE", "NET_TIMEOUT", "NET_CLOSED", "TLS_FAILED");
      if (isBroken && connection === this.#connection) this.close();
      throw hasCode(error, "NET_UNREACHABLE") ? this.#isDown(error) : error;
    }
  }

  #isDown(cause: RingtideError): RingtideError {
    const message = `the node of ${this.#directory} is not running: ${cause.message}`;
    return new RingtideError("NET_UNREACHABLE", message, { cause });
  }

  /** The node gets a new key at each start, and possibly a new address. It audits the old key as a refused login. */
  async #connect(): Promise<Connection> {
    // If `close` is called during the read, the closed connection ends the call.
    const kept = this.#connection;
    const [json, key] = await Promise.all([this.#read("owner-door.json"), this.#read("owner-key")]);
    const connection = this.#connection ?? kept;
    if (connection !== undefined && key === this.#key && json === this.#endpointJson) return connection;
    this.close();
    const { address, authorities } = JSON.parse(json) as OwnerEndpoint;
    this.#key = key;
    this.#endpointJson = json;
    this.#connection = this.#ports.netToNode(authorities).connect(parseAddress(address), {
      service: CLIENT_SERVICE,
      metadata: callerMetadata("root", key.trim()),
      maxMessageBytes: MAX_ANSWER_BYTES,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    });
    return this.#connection;
  }

  async #read(name: string): Promise<string> {
    const path = `${this.#directory}/${name}`;
    const text = await readTextIfThere(this.#ports.disk, path);
    if (text !== undefined) return text;
    throw new RingtideError(
      "NET_UNREACHABLE",
      `no node has run in ${this.#directory} yet: ${path} is missing; check that data_dirs names the node's data directory`,
    );
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}
