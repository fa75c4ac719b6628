import { askForSums } from "@ringtide/client/internal";
import {
  type Address,
  addressText,
  asRingtideError,
  type Connection,
  type MessageStream,
  type Net,
  parseAddress,
  RingtideError,
} from "@ringtide/common";
import {
  callerMetadata,
  decodeMessage,
  encodeMessage,
  type Init,
  lacksMethod,
  SYNC_SERVICE,
  SyncGreeting,
  type SyncSums,
  type SyncSumsRequest,
  SyncWelcome,
} from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

const CONNECT_TIMEOUT_MS = 10_000;
/** The answer may wait behind others on a slow link, and for a log-in. */
const ANSWER_TIMEOUT_MS = 60_000;
/** Answers are short. Sums come one by one. */
const MAX_ANSWER_BYTES = 4 * 1024 * 1024;

/** The cluster that gets the rows: one of its nodes at a time. */
export class TargetCluster {
  readonly #net: Net;
  readonly #credentials: SenderSettings["credentials"];
  readonly #given: readonly Address[];
  #addresses: readonly Address[];
  #connection: Connection | undefined;

  constructor(net: Net, { addresses, credentials }: Pick<SenderSettings, "addresses" | "credentials">) {
    this.#net = net;
    this.#credentials = credentials;
    this.#given = addresses;
    this.#addresses = addresses;
  }

  /** Greets the nodes in turn, until one answers. The connection then is to that node. */
  async greet(greeting: Init<SyncGreeting>, signal: AbortSignal): Promise<SyncWelcome> {
    const request = encodeMessage(SyncGreeting, greeting);
    let problem: RingtideError | undefined;
    for (const address of this.#addresses) {
      const connection = this.#connect(address);
      try {
        const answer = await connection.unary("Greet", request, { timeoutMs: ANSWER_TIMEOUT_MS, signal });
        const welcome = decodeMessage(SyncWelcome, answer, "answer to a greeting");
        this.#learn(address, welcome);
        return welcome;
      } catch (error) {
        signal.throwIfAborted();
        problem = explained(asRingtideError(error), address);
        // A refusal holds for the whole cluster.
        if (!mayDifferElsewhere(problem)) throw problem;
      }
    }
    throw problem ?? new RingtideError("CONFIG_INVALID_VALUE", "no node of the centre is named");
  }

  #connect(address: Address): Connection {
    this.close();
    const { user, password } = this.#credentials() ?? { user: "", password: "" };
    this.#connection = this.#net.connect(address, {
      service: SYNC_SERVICE,
      metadata: callerMetadata(user, password),
      maxMessageBytes: MAX_ANSWER_BYTES,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    });
    return this.#connection;
  }

  /** The node that answered comes first from now on. Those that the user has named stay in the list. */
  #learn(at: Address, { nodes }: SyncWelcome): void {
    const known = new Map([at, ...this.#given].map((address) => [addressText(address), address]));
    for (const { address } of nodes) {
      if (!known.has(address)) known.set(address, parseAddress(address));
    }
    this.#addresses = Array.from(known.values());
  }

  /** The node does not do its part: the next greeting begins with another one. */
  avoid(): void {
    const [first, ...others] = this.#addresses;
    if (first !== undefined) this.#addresses = [...others, first];
    this.close();
  }

  /** A stream to the node that was greeted last. */
  open(): MessageStream {
    return this.#current.duplex("Send");
  }

  /** Sums of what is at and below a path, at the node that was greeted last. */
  sums(request: Init<SyncSumsRequest>, signal: AbortSignal): AsyncIterable<SyncSums> {
    return askForSums(this.#current, request, signal);
  }

  get #current(): Connection {
    if (this.#connection === undefined) throw new RingtideError("INTERNAL", "the centre was not greeted");
    return this.#connection;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

/** A port that is closed, lets others in, or is for something else is a common mistake. */
function explained(error: RingtideError, address: Address): RingtideError {
  const { code, message, details } = error;
  const told = (text: string) => new RingtideError(code, text, { cause: error });
  if (lacksMethod(error, "/Greet"))
    return told(
      `${addressText(address)} is no port for other clusters: server_port has to be the sync_server_port there`,
    );
  if (code !== "NET_UNREACHABLE") return error;
  if (details["errno"] === "ECONNREFUSED") return told(`${message}: is_sync_enable opens the sync_server_port there`);
  if (details["errno"] === "ECONNRESET" || details["closedByPeer"] === true)
    return told(`${message}: ip_white_list there may lack this machine`);
  return error;
}

function mayDifferElsewhere({ code, spec }: RingtideError): boolean {
  return spec.retryable || code === "TLS_FAILED" || code === "HOST_UNRESOLVED";
}
