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
  OLDEST_NODE_RELEASE,
  SYNC_PROTOCOL,
  SYNC_SERVICE,
  SyncGreeting,
  type SyncSums,
  type SyncSumsRequest,
  SyncWelcome,
} from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

const CONNECT_TIMEOUT_MS = 10_000;
/** A response may be queued behind others on a slow connection, and may wait for a login. */
const ANSWER_TIMEOUT_MS = 60_000;
/** Responses are small, and sums arrive one per message. */
const MAX_ANSWER_BYTES = 4 * 1024 * 1024;

/** Finds the end of the target's range in its refusal of a greeting, which has no details. */
const NEWEST_PROTOCOL = /protocol \d+ to \d+\D+\d+ to (\d+)/;

/** The connection to the target cluster, which uses one of its nodes at a time. */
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

  /** Greets the nodes one at a time, and stays connected to the first that responds. */
  async greet(greeting: Init<SyncGreeting>, signal: AbortSignal): Promise<SyncWelcome> {
    const request = encodeMessage(SyncGreeting, greeting);
    let problem: RingtideError | undefined;
    for (const address of this.#addresses) {
      const connection = this.#connect(address);
      try {
        const answer = await connection.unary("Greet", request, { timeoutMs: ANSWER_TIMEOUT_MS, signal });
        const welcome = decodeMessage(SyncWelcome, answer, "response to a greeting");
        // A node of 0.6.0 responds with the protocol of its cluster version, even if the greeting excludes it.
        if (welcome.protocol < SYNC_PROTOCOL.min)
          throw targetTooOld(address, `its cluster still uses sync protocol ${welcome.protocol}`);
        this.#learn(address, welcome);
        return welcome;
      } catch (error) {
        signal.throwIfAborted();
        problem = explained(asRingtideError(error), address);
        // The other nodes would reject the client too.
        if (!mayDifferElsewhere(problem)) throw problem;
      }
    }
    throw problem ?? new RingtideError("CONFIG_INVALID_VALUE", "no address of the target cluster is configured");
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

  /** Moves the responding node to the front and adds its peers. The configured addresses always stay in the list. */
  #learn(at: Address, { nodes }: SyncWelcome): void {
    const known = new Map([at, ...this.#given].map((address) => [addressText(address), address]));
    for (const { address } of nodes) {
      if (!known.has(address)) known.set(address, parseAddress(address));
    }
    this.#addresses = Array.from(known.values());
  }

  /** Disconnects from a failing node, so that the next greeting starts with another one. */
  avoid(): void {
    const [first, ...others] = this.#addresses;
    if (first !== undefined) this.#addresses = [...others, first];
    this.close();
  }

  /** Opens a stream to the node that was greeted last. */
  open(): MessageStream {
    return this.#current.duplex("Send");
  }

  /** Requests the daily sums at and below a path from the node that was greeted last. */
  sums(request: Init<SyncSumsRequest>, signal: AbortSignal): AsyncIterable<SyncSums> {
    return askForSums(this.#current, request, signal);
  }

  get #current(): Connection {
    if (this.#connection === undefined)
      throw new RingtideError("INTERNAL", "no connection to the target: greet it first");
    return this.#connection;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

/** Adds a hint for the common mistakes: a closed port, an allowlist without this machine, or the wrong port. */
function explained(error: RingtideError, address: Address): RingtideError {
  const { code, message, details } = error;
  const told = (text: string) => new RingtideError(code, text, { cause: error });
  if (lacksMethod(error, "/Greet"))
    return told(`${addressText(address)} is not a sync port: set server_port to the target's sync_server_port`);
  const newest = code === "UNSUPPORTED" ? NEWEST_PROTOCOL.exec(message)?.[1] : undefined;
  if (Number(newest) < SYNC_PROTOCOL.min) return targetTooOld(address, `it supports only sync protocol ${newest}`);
  if (code !== "NET_UNREACHABLE") return error;
  if (details["errno"] === "ECONNREFUSED")
    return told(`${message}: set is_sync_enable on the target to open its sync_server_port`);
  if (details["errno"] === "ECONNRESET" || details["closedByPeer"] === true)
    return told(`${message}: the target's ip_white_list may not include this machine`);
  return error;
}

function targetTooOld(address: Address, reason: string): RingtideError {
  return new RingtideError(
    "RELEASE_TOO_OLD",
    `the target at ${addressText(address)} is too old, because ${reason}: upgrade all its nodes to release ${OLDEST_NODE_RELEASE} or later, and remove hold_upgrade_at for an earlier release. The source keeps the changes until then`,
  );
}

function mayDifferElsewhere({ code, spec }: RingtideError): boolean {
  return spec.retryable || code === "TLS_FAILED" || code === "PROXY_REFUSED" || code === "HOST_UNRESOLVED";
}
