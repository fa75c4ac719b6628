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
 * Connects a session to the nodes of the cluster. From the top down:
 * - `openFirst` opens the session at the first node that responds.
 * - `withRetries` retries a request until it gets a response, on other nodes if necessary.
 * - `NodePool` chooses the node for each attempt. `LeaderHints` caches which node leads a device's group.
 * - `NodeLink` holds the connections to one node, and opens the session there.
 * - `InsertStream` (`insert-stream.ts`) sends inserts over one of these connections.
 */

export interface RetryPolicy {
  readonly pool: NodePool;
  readonly clock: Clock;
  readonly random: Random;
  readonly retryTimeoutMs: number;
  /** Aborted when the caller stops waiting. */
  readonly signal: AbortSignal | undefined;
  /** True once the session is closed, which stops further attempts. */
  readonly closed: () => boolean;
}

export interface Attempts<T> {
  /** Returns the address to try first. Called before each attempt. */
  readonly preferred: () => string | undefined;
  /** Makes one attempt. `retry`: the request may have been sent before. `isOpen`: it may also have taken effect. */
  readonly attempt: (link: NodeLink, retry: boolean, isOpen: boolean) => Promise<T>;
  readonly failed?: (link: NodeLink) => void;
  /** True if the request may change data, so that a lost response leaves the outcome unknown. */
  readonly hasEffect: boolean;
}

const FIRST_DELAY_MS = 10;
const MAX_DELAY_MS = 500;

/**
 * Retries a request, on other nodes too, until it succeeds or fails permanently. After `retryTimeoutMs` it fails with
 * OUTCOME_UNKNOWN if an attempt may have taken effect, and otherwise with the last error.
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
      // Waiting does not fix a bad certificate, but another node's certificate may be valid.
      const mayMove = error.code === "TLS_FAILED" && tries < pool.links.length;
      if (!mayRetry(error) && !mayMove) {
        // If the request itself is invalid, it was also invalid in earlier attempts, so none of them took effect.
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
    // Opening a session writes nothing, and the request itself was not sent, so the outcome is known.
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

/** Doubles with each attempt. Half of the delay is random, so that clients do not all retry at the same time. */
function backOffMs(random: Random, tries: number): number {
  const delayMs = Math.min(FIRST_DELAY_MS * 2 ** Math.min(tries, 16), MAX_DELAY_MS);
  return delayMs / 2 + randomBelow(random, delayMs / 2 + 1);
}

/** The delay that an overloaded node requests. The first retry ignores it, because another node may have capacity. */
function retryAfterMs({ details }: RingtideError): number {
  return typeof details["retryAfterMs"] === "number" ? details["retryAfterMs"] : 0;
}

function outcomeUnknown(first: RingtideError, last: RingtideError): RingtideError {
  return new RingtideError(
    "OUTCOME_UNKNOWN",
    `the request may or may not have taken effect: a response was lost (${first.message}), and retrying failed (${last.message})`,
    { details: { lastCode: last.code } },
  );
}

const SILENT_PAUSE_MS = 100;

/**
 * Opens the session at the first node that responds. A silent node may just be busy, so while there is one, all nodes
 * are retried for up to `timeoutMs`. Fails with the last node's error.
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
/** Exceeds the size of any cluster. It bounds the addresses that a faulty node can make the client store. */
const MAX_NODES = 1024;

/** The nodes that the session knows. Requests without a preferred node go to the *home* node, until that fails. */
export class NodePool {
  readonly #settings: LinkSettings;
  readonly #clock: Clock;
  readonly #links = new Map<string, NodeLink>();
  #home = 0;

  constructor(settings: LinkSettings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  /** Returns the link for an address, adding it if it is new. Returns undefined if the pool is full. */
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
   * Chooses the node at `preferred`, else the home node, or the node after `failedLast`, so that retries reach every
   * node. Skips nodes that are marked down. If all are, returns the one whose mark expires first.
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

  /** Marks the node as down, so that `pick` skips it for `DOWN_MS`. */
  down(link: NodeLink): void {
    link.downUntilMs = this.#clock.monotonicMs() + DOWN_MS;
  }
}

/** Caches the leader of each device's group, for the `limit` most recently used devices. */
export class LeaderHints {
  readonly #limit: number;
  /** Each entry has size 1, so the cache's size is a number of devices. */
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

/** Short, so that a dead node is detected before writes stall noticeably. */
const CONNECT_TIMEOUT_MS = 1000;
/** Larger than any node accepts, so that the node's own limit applies. */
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
  /** Until this monotonic time the node is skipped, unless all nodes are down. */
  downUntilMs = 0;
  /** Whether the node accepts unencoded single rows, as it reported when the session was last opened there. */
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
    this.takesPlainRows = opened.takesPlainRows;
    return opened;
  }

  /**
   * Checks whether the node responds, by canceling the nonexistent statement 0. Nodes of every release respond to that
   * immediately, however many queries are queued.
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
   * Calls `onSilent` when the node has not responded for `requestTimeoutMs`. A statement may take far longer than that,
   * so the node is pinged in the meantime. Returns a function that stops watching.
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

  /** Makes the next request reopen the session, which a node loses when it restarts. */
  forgetSession(): void {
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
    if (this.#opening !== undefined) {
      const request = encodeMessage(CloseSessionRequest, { session: this.#settings.session });
      // If the call is lost, the node drops the session after its idle timeout.
      await this.calls.unary("CloseSession", request, { timeoutMs: CONNECT_TIMEOUT_MS }).catch(() => undefined);
    }
    this.calls.close();
    this.#inserts.close();
  }
}
