import {
  type Address,
  addressText,
  asRingtideError,
  assert,
  type Clock,
  type Connection,
  Deadline,
  hasCode,
  msText,
  type Net,
  parseAddress,
  type Random,
  RecentlyUsed,
  RingtideError,
  randomBelow,
  sleep,
} from "@ringtide/common";
import {
  CancelRequest,
  CLIENT_PROTOCOL,
  CLIENT_SERVICE,
  CloseSessionRequest,
  decodeMessage,
  encodeMessage,
  OpenSessionRequest,
  OpenSessionResponse,
} from "@ringtide/proto";
import { InsertStream } from "./insert-stream.ts";

/*
 * How a session reaches the nodes of the cluster, from the top down:
 * - `openFirst` finds the node at which the session begins.
 * - `withRetries` repeats a request until it is answered, on other nodes if need be.
 * - `NodePool` chooses the node for each attempt. `LeaderHints` remembers which node leads a device's group.
 * - `NodeLink` holds the connections to one node, and opens the session there.
 * - `InsertStream` (`insert-stream.ts`) sends inserts over one of them, and matches the answers.
 */

export interface RetryPolicy {
  readonly pool: NodePool;
  readonly clock: Clock;
  readonly random: Random;
  readonly retryTimeoutMs: number;
  /** Aborted when the caller stops waiting. */
  readonly signal: AbortSignal | undefined;
  /** True once the session is closed: there are no further attempts. */
  readonly closed: () => boolean;
}

export interface Attempts<T> {
  /** The address to ask first. Called again before each attempt. */
  readonly preferred: () => string | undefined;
  /** Makes one attempt. `retry`: the request may have been sent before. `isOpen`: and it may have taken effect. */
  readonly attempt: (link: NodeLink, retry: boolean, isOpen: boolean) => Promise<T>;
  readonly failed?: (link: NodeLink) => void;
  /** True when the request may change data, so that a lost answer leaves the outcome open. */
  readonly hasEffect: boolean;
}

const FIRST_DELAY_MS = 10;
const MAX_DELAY_MS = 500;

/**
 * Repeats a request until it succeeds or fails for good, on another node when one fails. Gives up after
 * `retryTimeoutMs`: with OUTCOME_UNKNOWN if an attempt may have taken effect, else with the last error.
 */
export async function withRetries<T>(policy: RetryPolicy, work: Attempts<T>): Promise<T> {
  const { pool, clock } = policy;
  const untilMs = clock.monotonicMs() + policy.retryTimeoutMs;
  let sent = false;
  let unknown: RingtideError | undefined;
  let failedLast: NodeLink | undefined;
  for (let tries = 0; ; tries++) {
    policy.signal?.throwIfAborted();
    const link = pool.pick(work.preferred(), failedLast);
    try {
      return await attemptOn(link, work, sent, unknown !== undefined);
    } catch (thrown) {
      if (policy.signal?.aborted) throw thrown;
      const error = asRingtideError(thrown);
      settle(pool, link, error);
      work.failed?.(link);
      // A certificate does not get better by waiting, but other nodes have their own.
      const mayMove = error.code === "TLS_FAILED" && tries < pool.links.length;
      if (!mayRetry(error) && !mayMove) {
        // An error that judges the request itself holds for the earlier attempts too: none of them took effect.
        if (unknown !== undefined && error.spec.judges === undefined) throw outcomeUnknown(unknown, error);
        throw error;
      }
      sent = true;
      failedLast = error.code === "SESSION_UNKNOWN" ? undefined : link;
      if (work.hasEffect && !error.spec.outcomeKnown) unknown = error;
      const delayMs = backOffMs(policy.random, tries) + (tries === 0 ? 0 : retryAfterMs(error));
      if (policy.closed() || clock.monotonicMs() + delayMs >= untilMs)
        throw unknown === undefined ? error : outcomeUnknown(unknown, error);
      await sleep(clock, delayMs, policy.signal);
    }
  }
}

async function attemptOn<T>(link: NodeLink, work: Attempts<T>, sent: boolean, isOpen: boolean): Promise<T> {
  try {
    await link.open();
  } catch (thrown) {
    // Opening a session writes nothing. Whatever became of it, the request itself was not sent.
    const error = asRingtideError(thrown);
    if (!hasCode(error, "NET_TIMEOUT", "NET_CLOSED")) throw error;
    throw new RingtideError("NET_UNREACHABLE", `${link.address}: ${error.message}`);
  }
  return await work.attempt(link, sent, isOpen);
}

function settle(pool: NodePool, link: NodeLink, error: RingtideError): void {
  if (error.code === "SESSION_UNKNOWN") link.forgetSession();
  if (
    hasCode(
      error,
      "NET_UNREACHABLE",
      "NET_CLOSED",
      "NET_TIMEOUT",
      "TOO_MANY_CONNECTIONS",
      "SHUTTING_DOWN",
      "TLS_FAILED",
    )
  )
    pool.down(link);
}

function mayRetry(error: RingtideError): boolean {
  return error.spec.retryable || error.code === "SESSION_UNKNOWN";
}

/** Doubles with each attempt. Half of the delay is random, so that clients do not all return at once. */
function backOffMs(random: Random, tries: number): number {
  const delayMs = Math.min(FIRST_DELAY_MS * 2 ** Math.min(tries, 16), MAX_DELAY_MS);
  return delayMs / 2 + randomBelow(random, delayMs / 2 + 1);
}

/** The wait that a full node asks for. The caller ignores it once, because another node may have room. */
function retryAfterMs({ details }: RingtideError): number {
  return typeof details["retryAfterMs"] === "number" ? details["retryAfterMs"] : 0;
}

function outcomeUnknown(first: RingtideError, last: RingtideError): RingtideError {
  return new RingtideError(
    "OUTCOME_UNKNOWN",
    `it may or may not have taken effect: an answer was lost (${first.message}), and asking again failed (${last.message})`,
    { details: { lastCode: last.code } },
  );
}

const SILENT_PAUSE_MS = 100;

/**
 * Opens the session at the first node that answers. A silent node may only be busy: while there is one, all are asked
 * again, until `timeoutMs` have passed. Then fails with the last node's error.
 */
export async function openFirst(pool: NodePool, clock: Clock, timeoutMs: number): Promise<OpenSessionResponse> {
  const deadline = new Deadline(clock, timeoutMs);
  let last = new RingtideError("CONFIG_INVALID_VALUE", "no address to connect to");
  for (;;) {
    let hasSilent = false;
    for (const link of pool.links) {
      try {
        return await link.open();
      } catch (error) {
        last = asRingtideError(error);
        if (!last.spec.retryable && last.code !== "TLS_FAILED") throw last;
        pool.down(link);
        hasSilent ||= last.details["isSilent"] === true;
      }
    }
    if (!hasSilent || deadline.isOver) throw last;
    await sleep(clock, SILENT_PAUSE_MS);
  }
}

const DOWN_MS = 1000;
/** More than any cluster has nodes. Bounds what a faulty node can make the client remember. */
const MAX_NODES = 1024;

/**
 * The nodes that the session knows. The *home* node gets every request that prefers no other node, until home fails.
 */
export class NodePool {
  readonly #settings: LinkSettings;
  readonly #clock: Clock;
  readonly #links = new Map<string, NodeLink>();
  #home = 0;

  constructor(settings: LinkSettings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  /** Adds the address if it is new, and returns its link. Undefined when there are too many nodes. */
  add(address: string): NodeLink | undefined {
    const known = this.#links.get(address);
    if (known !== undefined || this.#links.size >= MAX_NODES) return known;
    const link = new NodeLink(parseAddress(address), this.#settings);
    this.#links.set(link.address, link);
    return link;
  }

  get links(): readonly NodeLink[] {
    return [...this.#links.values()];
  }

  /**
   * Chooses the node at `preferred`, else home, or the node after `failedLast`: so the attempts of a request come to every
   * node. Passes over nodes that are down. If no node is left, returns the one that may be tried again soonest.
   */
  pick(preferred?: string, failedLast?: NodeLink): NodeLink {
    const now = this.#clock.monotonicMs();
    const wanted = preferred === undefined ? undefined : this.add(preferred);
    if (wanted !== undefined && wanted !== failedLast && wanted.downUntilMs <= now) return wanted;
    const links = this.links;
    for (let i = 0; i < links.length; i++) {
      const at = (this.#home + i) % links.length;
      const link = links[at];
      if (link === undefined || link.downUntilMs > now) continue;
      this.#home = at;
      if (failedLast === undefined || (failedLast === wanted && link !== wanted)) return link;
      return this.after(failedLast).find(({ downUntilMs }) => downUntilMs <= now) ?? link;
    }
    const soonest = links.toSorted((a, b) => a.downUntilMs - b.downUntilMs)[0];
    assert(soonest !== undefined, "a session knows at least one node");
    return soonest;
  }

  /** All other nodes, beginning with the one that follows `link`. */
  after(link: NodeLink): readonly NodeLink[] {
    const { links } = this;
    const at = links.indexOf(link);
    return [...links.slice(at + 1), ...links.slice(0, at)];
  }

  makeHome(link: NodeLink): void {
    this.#home = this.links.indexOf(link);
  }

  /** Has `pick` pass over the node for a moment. */
  down(link: NodeLink): void {
    link.downUntilMs = this.#clock.monotonicMs() + DOWN_MS;
  }
}

/** The node that leads each device's group, as far as known. Keeps the `limit` devices that were used last. */
export class LeaderHints {
  readonly #limit: number;
  /** Each device has the size 1. */
  readonly #addressOf = new RecentlyUsed<string>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get(device: string): string | undefined {
    return this.#addressOf.get(device);
  }

  set(device: string, address: string): void {
    this.#addressOf.put(device, address, 1);
    this.#addressOf.shrinkTo(this.#limit);
  }

  forget(device: string): void {
    this.#addressOf.delete(device);
  }
}

/** Short, so that a dead node is noticed before writers feel a pause. */
const CONNECT_TIMEOUT_MS = 1000;
/** Larger than any node accepts: the node's own limit decides. */
const MAX_MESSAGE_BYTES = 256 * 1024 * 1024;

export interface LinkSettings {
  readonly net: Net;
  readonly clock: Clock;
  readonly session: number;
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
  /** Until this monotonic time the node is passed over, unless all nodes are down. */
  downUntilMs = 0;
  /** What the node said when the session was last opened there. */
  takesPlainRows = false;
  readonly #inserts: Connection;
  readonly #settings: LinkSettings;
  #opening: Promise<OpenSessionResponse> | undefined;
  #stream: InsertStream | undefined;

  constructor(address: Address, settings: LinkSettings) {
    this.address = addressText(address);
    this.#settings = settings;
    const options = {
      service: CLIENT_SERVICE,
      metadata: {},
      maxMessageBytes: MAX_MESSAGE_BYTES,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    };
    this.calls = settings.net.connect(address, options);
    this.#inserts = settings.net.connect(address, options);
  }

  /** Opens the session at this node. Later calls return the same answer. */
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
    const opened = decodeMessage(OpenSessionResponse, answer, "answer to open session");
    if (opened.protocol < CLIENT_PROTOCOL.min || opened.protocol > CLIENT_PROTOCOL.max)
      throw new RingtideError("UNSUPPORTED", `${this.address} speaks protocol ${opened.protocol}: update the client`);
    this.takesPlainRows = opened.takesPlainRows;
    return opened;
  }

  /**
   * Finds out whether the node responds. It cancels statement 0, which does not exist: nodes of every release answer that
   * at once, however many queries wait.
   */
  async ping(timeoutMs: number): Promise<"answers" | "silent" | "unreachable"> {
    const request = encodeMessage(CancelRequest, { session: this.#settings.session, statementId: 0 });
    try {
      await this.calls.unary("Cancel", request, { timeoutMs });
      return "answers";
    } catch (error) {
      if (hasCode(error, "NET_TIMEOUT")) return "silent";
      return hasCode(error, "NET_UNREACHABLE", "NET_CLOSED") ? "unreachable" : "answers";
    }
  }

  /**
   * Calls `onSilent` when the node has not responded for `requestTimeoutMs`. A statement may take far longer than that, so
   * the node is pinged meanwhile. Returns the function that ends the watch.
   */
  watch(onSilent: (error: RingtideError) => void): () => void {
    const { clock, requestTimeoutMs } = this.#settings;
    const pauseMs = Math.ceil(requestTimeoutMs / 4);
    let isOver = false;
    const look = async () => {
      const found = await this.ping(Math.max(1, requestTimeoutMs - pauseMs));
      if (isOver) return;
      if (found !== "silent") timer = clock.setTimer(pauseMs, () => void look());
      else
        onSilent(new RingtideError("NET_TIMEOUT", `${this.address} did not respond for ${msText(requestTimeoutMs)}`));
    };
    let timer = clock.setTimer(pauseMs, () => void look());
    return () => {
      isOver = true;
      timer.cancel();
    };
  }

  /** Makes the next use open the session again. For a node that was restarted and no longer knows the session. */
  forgetSession(): void {
    this.#opening = undefined;
    this.#stream?.close();
    this.#stream = undefined;
  }

  /** The stream for inserts. A new one replaces a broken one. */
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

  /** Tells the node that the session ends, if the node can be reached, and closes the connections. */
  async close(): Promise<void> {
    this.#stream?.close();
    if (this.#opening !== undefined) {
      const request = encodeMessage(CloseSessionRequest, { session: this.#settings.session });
      // A node that does not hear this drops the session by itself after a while.
      await this.calls.unary("CloseSession", request, { timeoutMs: CONNECT_TIMEOUT_MS }).catch(() => undefined);
    }
    this.calls.close();
    this.#inserts.close();
  }
}
