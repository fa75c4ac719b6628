/*
 * Finds meta and data ports that carry no traffic although the peer's heartbeats arrive: a firewall may block only that
 * port, and a tunnel may drop only large packets.
 */

import { asRingtideError, type Clock, type Connection, hasCode, type RingtideError } from "@ringtide/common";
import { encodeMessage, Nothing, Padding } from "@ringtide/proto";
import type { BlockCause } from "../base/group-port.ts";

/** `full` fills an Ethernet frame, and `jumbo` a jumbo frame. The peer echoes a ping, which tests both directions. */
export const PING_BYTES = { empty: 0, full: 1500, jumbo: 9000 } as const;

/** After this time without a response, a second connection is tested. */
const OVERDUE_MS = 250;
/** The time limits of that test, in minimum election timeouts. Linux repeats a lost SYN after 1 s, and data after 0.2 s. */
const CONNECT_LIMIT = 1.4;
const PING_LIMIT = 0.7;
const MIN_UNIT_MS = 1000;
/** Each limit grows by this many round trips, which covers a TLS handshake, or a ping six times as large as the last. */
const LIMIT_ROUND_TRIPS = 8;
/** A congested link loses packets, so its limits are this many times longer for a while. */
const CONGESTED_FACTOR = 4;
const CONGESTED_FOR_MS = 60_000;
/** The pauses after a test: a congested link should not carry many, and the cause of a block rarely changes. */
const RETEST_MS = { passed: 5000, failed: 30_000 } as const;

export interface PortProbeOptions {
  /** The connection that carries entries and forwarded writes. */
  readonly connection: Pick<Connection, "unary">;
  /** Opens another connection to the same port. */
  readonly connect: () => Connection;
  readonly clock: Clock;
  readonly timeouts: {
    readonly connectTimeoutMs: number;
    readonly tcpTimeoutMs?: number;
    readonly electionMinMs?: number;
  };
  readonly onChange: (state: "connected" | "lost" | BlockCause) => void;
}

/** What a heartbeat shows about the peer. */
export interface PeerCondition {
  /** Includes the delays of both event loops. */
  readonly roundTripMs: number;
  readonly drains: boolean;
}

/**
 * Tracks whether the connection to one port of a peer works. A ping that stays unanswered may only be queued behind
 * other messages, so the port counts as blocked only if a `PathTest` fails too. It works again once a ping is answered.
 */
export class PortProbe {
  readonly #options: PortProbeOptions;
  #state: "connected" | "lost" | "blocked" | "closed" = "connected";
  /** The size of the next ping, or undefined if none is needed. */
  #requestedBytes: number | undefined;
  #isPinging = false;
  #pingedAtMs = Number.NEGATIVE_INFINITY;
  #unansweredSinceMs: number | undefined;
  #heardAtMs = Number.NEGATIVE_INFINITY;
  #test: PathTest | undefined;
  #nextTestMs = 0;
  #congestedUntilMs = 0;

  constructor(options: PortProbeOptions) {
    this.#options = options;
  }

  get isBlocked(): boolean {
    return this.#state === "blocked";
  }

  /** Requests a ping of at least this size. */
  request(bytes: number): void {
    this.#requestedBytes = Math.max(this.#requestedBytes ?? 0, bytes);
  }

  /** Called when a stream on the connection has ended. */
  streamEnded(error: Error | undefined): void {
    if (this.#state !== "connected" || !isNetworkError(error)) return;
    this.#state = "lost";
    this.#options.onChange("lost");
  }

  /**
   * Called for each heartbeat of the peer. A silent peer gets no pings, because the attempt to connect would still be
   * in its backoff when the peer returns. `intervalMs` is the shortest time between two requested pings.
   */
  heard(peer: PeerCondition, intervalMs: number): void {
    if (this.#state === "closed") return;
    const nowMs = this.#options.clock.monotonicMs();
    // While no heartbeats arrived, either node may have been paused, so that time says nothing about the port.
    if (nowMs - this.#heardAtMs > this.#unitMs && this.#unansweredSinceMs !== undefined) {
      this.#unansweredSinceMs = nowMs;
      this.#endTest();
    }
    this.#heardAtMs = nowMs;
    const isRequested = this.#requestedBytes !== undefined && nowMs - this.#pingedAtMs >= intervalMs;
    if (!this.#isPinging && (isRequested || this.#state !== "connected")) this.#ping(nowMs);
    if (nowMs - (this.#unansweredSinceMs ?? nowMs) >= OVERDUE_MS + peer.roundTripMs) this.#testPath(peer, nowMs);
  }

  get #unitMs(): number {
    return Math.max(MIN_UNIT_MS, this.#options.timeouts.electionMinMs ?? 0);
  }

  #ping(nowMs: number): void {
    const { connection, timeouts } = this.#options;
    // A new connection would answer a small ping even if it cannot carry entries.
    if (this.#state !== "connected") this.request(this.isBlocked ? PING_BYTES.jumbo : PING_BYTES.full);
    const bytes = this.#requestedBytes ?? 0;
    this.#requestedBytes = undefined;
    this.#isPinging = true;
    this.#pingedAtMs = nowMs;
    this.#unansweredSinceMs ??= nowMs;
    void ping(connection, bytes, timeouts.connectTimeoutMs).then((error) => {
      this.#isPinging = false;
      if (error === undefined) this.#answered();
      else this.request(bytes);
    });
  }

  #answered(): void {
    this.#unansweredSinceMs = undefined;
    this.#endTest();
    if (this.#state === "closed" || this.#state === "connected") return;
    this.#state = "connected";
    this.#nextTestMs = 0;
    this.#options.onChange("connected");
  }

  #testPath(peer: PeerCondition, nowMs: number): void {
    if (this.#test === undefined && nowMs < this.#nextTestMs) return;
    this.#test ??= new PathTest(this.#options);
    const test = this.#test;
    // A stopping node closes its ports before its last heartbeat.
    if (test.hasPassed || test.isInconclusive || (test.isRefused && peer.drains)) {
      if (test.hasPassed && this.#state === "connected") this.#congestedUntilMs = nowMs + CONGESTED_FOR_MS;
      this.#nextTestMs = nowMs + RETEST_MS.passed;
      this.#endTest();
      return;
    }
    const cause = test.failure(
      this.#unitMs * (nowMs < this.#congestedUntilMs ? CONGESTED_FACTOR : 1),
      peer.roundTripMs,
    );
    if (cause === undefined) {
      test.retryConnecting();
      return;
    }
    // Until the TCP handshake has succeeded or failed, `port` is only a guess.
    const isFinal = cause !== "port" || test.hasEnded;
    if (isFinal || !this.isBlocked) this.#options.onChange(cause);
    this.#state = "blocked";
    if (!isFinal) return;
    this.#nextTestMs = nowMs + RETEST_MS.failed;
    this.#endTest();
  }

  #endTest(): void {
    this.#test?.close();
    this.#test = undefined;
  }

  /** The loss of this connection says nothing about one to the peer's next address. */
  close(): void {
    this.#state = "closed";
    this.#endTest();
    this.#options.onChange("connected");
  }
}

/** What a connection attempt fails with if a firewall rejects it instead of dropping it. */
const REFUSALS: readonly unknown[] = ["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH", "EACCES", "EPERM"];

/** Sends pings of increasing size over a new connection, on which nothing else is queued. */
class PathTest {
  readonly #options: PortProbeOptions;
  readonly #connection: Connection;
  #answeredPings = 0;
  #pingedAtMs: number;
  /** The longest round trip of the heartbeats and pings during this test. */
  #roundTripMs = 0;
  #error: RingtideError | undefined;
  hasEnded = false;

  constructor(options: PortProbeOptions) {
    this.#options = options;
    this.#connection = options.connect();
    this.#pingedAtMs = options.clock.monotonicMs();
    void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, timeouts } = this.#options;
    this.hasEnded = false;
    for (const bytes of Object.values(PING_BYTES)) {
      this.#error = await ping(this.#connection, bytes, timeouts.connectTimeoutMs);
      if (this.#error !== undefined) break;
      // The first ping includes the handshakes.
      if (bytes > 0) this.#roundTripMs = Math.max(this.#roundTripMs, clock.monotonicMs() - this.#pingedAtMs);
      this.#answeredPings++;
      this.#pingedAtMs = clock.monotonicMs();
    }
    this.hasEnded = true;
  }

  /** An attempt to connect may fail long before the time limit, so one lost handshake must not decide the test. */
  retryConnecting(): void {
    if (this.hasEnded && this.#answeredPings === 0) void this.#run();
  }

  get hasPassed(): boolean {
    return this.hasEnded && this.#error === undefined;
  }

  get isRefused(): boolean {
    return REFUSALS.includes(this.#error?.details["errno"]);
  }

  /** The test failed for a reason that spares established connections, such as a name lookup or the limit on open files. */
  get isInconclusive(): boolean {
    const error = this.#error;
    return error !== undefined && error.code !== "NET_TIMEOUT" && error.details["isSilent"] !== true && !this.isRefused;
  }

  /** Returns the likely cause once the current ping has exceeded its time limit. */
  failure(unitMs: number, heartbeatRoundTripMs: number): BlockCause | undefined {
    const { clock, timeouts } = this.#options;
    this.#roundTripMs = Math.max(this.#roundTripMs, heartbeatRoundTripMs);
    const waitedMs = clock.monotonicMs() - this.#pingedAtMs - LIMIT_ROUND_TRIPS * this.#roundTripMs;
    if (this.#answeredPings > 0) return waitedMs < PING_LIMIT * unitMs ? undefined : "mtu";
    if (waitedMs < CONNECT_LIMIT * unitMs) return undefined;
    const isAccepted = this.#error === undefined && waitedMs > 2 * (timeouts.tcpTimeoutMs ?? timeouts.connectTimeoutMs);
    return isAccepted ? "handshake" : "port";
  }

  close(): void {
    this.#connection.close();
  }
}

/** Pseudorandom bytes, because gzip or a tunnel would shrink others. */
function incompressibleBytes(length: number): Uint8Array {
  let state = 1;
  return Uint8Array.from({ length }, () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state >>> 24;
  });
}

const PADDING: Uint8Array = incompressibleBytes(PING_BYTES.jumbo);

/** Returns the network error, if any. A rejected call is a response too. */
async function ping(
  connection: Pick<Connection, "unary">,
  bytes: number,
  timeoutMs: number,
): Promise<RingtideError | undefined> {
  try {
    if (bytes === 0) await connection.unary("Ping", encodeMessage(Nothing, {}), { timeoutMs });
    else await connection.unary("Echo", encodeMessage(Padding, { bytes: PADDING.subarray(0, bytes) }), { timeoutMs });
    return undefined;
  } catch (error) {
    return isNetworkError(error) ? asRingtideError(error) : undefined;
  }
}

function isNetworkError(error: unknown): boolean {
  return hasCode(error, "NET_CLOSED", "NET_UNREACHABLE", "NET_TIMEOUT");
}
