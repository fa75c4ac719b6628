import {
  assert,
  type Clock,
  EARLIEST_CLOCK_MS,
  type Logger,
  type NodeId,
  type Precision,
  ticksOf,
} from "@ringtide/common";
import type { TimeReport } from "../base/liveness-report.ts";
import type { TimeDoubt } from "../base/status.ts";
import type { TimeFile } from "./time-file.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Clocks that differ by less than this count as equal. NTP keeps clocks much closer. */
const TOLERANCE_MS = 60_000;
/** The clock of a peer that has been silent for longer is unknown, and is not compared. */
const FRESH_MS = 60_000;
/**
 * A forward jump of the agreed time is ignored for as long as it is large, but at most this long. An operator can
 * correct the clocks meanwhile.
 */
const DOUBT_MS = DAY_MS;
/** Clocks whose jumps of one day add up to more than this are faulty, and get the longest wait. */
const MAX_REPEATED_JUMPS_MS = 15 * 60_000;
/** Clocks may gain or lose this share of the elapsed time without any doubt. It is twice the drift that NTP corrects. */
const MAX_DRIFT = 1 / 1000;
/** A start trusts the clocks immediately if they say that the node was down for less than this. */
const SHORT_DOWNTIME_MS = HOUR_MS;
/** After a longer downtime, the clocks are doubted for this share of it, up to DOUBT_MS. */
const DOUBT_PER_DOWNTIME = 1 / 24;
/** Only an operator can confirm a larger difference. */
const MAX_UNCONFIRMED_MS = 90 * DAY_MS;
/** No site is off for this long, so the trusted time is a better timestamp than such clocks give. */
const MAX_DOWNTIME_MS = 5 * 365 * DAY_MS;
/** How long a starting node waits to hear from a majority before it continues without the agreed time. */
const START_LIMIT_MS = 3000;

interface ClusterTimeParts {
  readonly self: NodeId;
  readonly members: () => readonly NodeId[];
  readonly metaVoters: () => readonly NodeId[];
  readonly precision: Precision;
  readonly file: Pick<TimeFile, "stored" | "markChanged" | "saveIfDue" | "save">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A member's wall clock minus this node's monotonic clock, and when that was measured. */
interface Heard {
  readonly offsetMs: number;
  readonly atMs: number;
  readonly report?: TimeReport | undefined;
}

interface Doubt {
  /** The majority's time minus the trusted time. */
  readonly aheadMs: number;
  /** The monotonic time from which the clocks are trusted. Undefined if that takes a confirmation. */
  readonly untilMs: number | undefined;
}

/**
 * The time that a majority of the members' wall clocks has reached, so that no single clock decides what has expired.
 * Heartbeats carry each node's wall clock.
 *
 * All clocks can be wrong together, so the node also keeps a *trusted time*. It runs on the monotonic clock, and
 * stands still while the node is down. It follows the majority only within TOLERANCE_MS of a *reference*, which moves no
 * faster than clocks drift, so that small steps add up to a jump. Beyond that, the clocks are in doubt, and nothing is
 * deleted by age.
 */
export class ClusterTime {
  readonly #parts: ClusterTimeParts;
  readonly #heard = new Map<NodeId, Heard>();
  /** The trusted time minus the monotonic clock. Undefined on a new node until it has heard a majority. */
  #trustedOffsetMs: number | undefined;
  /** The reference minus the monotonic clock. Defined whenever the trusted time is. */
  #referenceOffsetMs: number | undefined;
  #followedAtMs = 0;
  /** The sum of the jumps that the running node has trusted recently. It lengthens the wait for the next one. */
  #gained = { sumMs: 0, untilMs: 0 };
  /** The majority's time minus the monotonic clock. Undefined while too few clocks are known. */
  #clocksOffsetMs: number | undefined;
  #doubt: Doubt | undefined;
  /** True if clocks that are ahead of the trusted time may be explained by downtime. */
  #isStarting = true;
  /** A new node neither saves nor reports its trusted time while a member that it has not heard may know better. */
  #isProvisional: boolean;
  #firstAgreedAtMs: number | undefined;
  #isConfirmed = false;
  #differing: readonly NodeId[] = [];
  /** Resolves when the agreed time is known, or after START_LIMIT_MS. */
  readonly known: Promise<void>;
  readonly #setKnown: () => void;

  constructor(parts: ClusterTimeParts) {
    this.#parts = parts;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.known = promise;
    this.#setKnown = resolve;
    parts.clock.setTimer(START_LIMIT_MS, resolve);
    const { trustedMs, doubt } = parts.file.stored;
    const atMs = parts.clock.monotonicMs();
    this.#isProvisional = trustedMs === undefined;
    if (trustedMs !== undefined) this.#setReference(trustedMs - atMs);
    // Restarts neither end nor prolong a wait. Release 0.6.0 stored a day for a jump of any size.
    if (doubt?.remainingMs !== undefined) {
      const { aheadMs, remainingMs } = doubt;
      this.#doubt = { aheadMs, untilMs: atMs + Math.min(remainingMs, Math.abs(aheadMs)) };
    }
    this.tick();
  }

  /** Records the wall clock and the trusted time that a peer's heartbeat carries. */
  heard(peer: NodeId, wallMs: number, report?: TimeReport): void {
    const atMs = this.#parts.clock.monotonicMs();
    const isNew = !this.#heard.has(peer);
    this.#heard.set(peer, { offsetMs: wallMs - atMs, atMs, report });
    if (this.#isProvisional && report !== undefined) {
      this.#isProvisional = false;
      this.#setReference(report.trustedMs - atMs);
      this.#isStarting = false;
      this.tick();
    } else if (isNew) {
      // The time was agreed without this peer so far, so a change is a correction and not a jump.
      if (this.doubt === undefined && this.#clocksOffsetMs !== undefined) {
        this.#isStarting = true;
        if (this.#isProvisional) this.#setReference(undefined);
      }
      this.tick();
    }
  }

  /** What this node's heartbeats say about its trusted time. Peers get the reference, or they would pass small steps on. */
  get report(): TimeReport | undefined {
    if (this.#referenceOffsetMs === undefined || this.#isProvisional) return undefined;
    return { trustedMs: this.#parts.clock.monotonicMs() + this.#referenceOffsetMs, isConfirmed: this.#isConfirmed };
  }

  /** The trusted time in milliseconds since 1970. Points that have expired by then may already be deleted. */
  get trustedMs(): number | undefined {
    return this.#trustedOffsetMs === undefined ? undefined : this.#parts.clock.monotonicMs() + this.#trustedOffsetMs;
  }

  /** The earlier of the trusted time and `nowMs`, by which points expire. While it is undefined, nothing expires. */
  get agreedMs(): number | undefined {
    const { trustedMs } = this;
    return trustedMs === undefined || this.#clocksOffsetMs === undefined ? undefined : Math.min(trustedMs, this.nowMs);
  }

  /**
   * The majority's time, for `now()` and for rows without a timestamp. It follows a jump immediately: a clock is
   * correct after its machine resumes from suspension or syncs with a time server, and rows keep their timestamps
   * forever. Only clocks that cannot be right are replaced by the trusted time.
   */
  get nowMs(): number {
    const { clock } = this.#parts;
    const atMs = clock.monotonicMs();
    const clocksMs = this.#clocksOffsetMs === undefined ? clock.wallMs() : atMs + this.#clocksOffsetMs;
    const trustedMs = this.#trustedOffsetMs === undefined ? clocksMs : atMs + this.#trustedOffsetMs;
    return isImpossible(clocksMs, trustedMs) ? trustedMs : clocksMs;
  }

  /** Like `nowMs` in whole milliseconds, but undefined while only this node's own clock is known. */
  get majorityMs(): number | undefined {
    return this.#clocksOffsetMs === undefined ? undefined : Math.floor(this.nowMs);
  }

  /** The current time plus `aheadMs`, in ticks of the cluster's precision. */
  nowTicks(aheadMs = 0): bigint {
    return ticksOf(this.nowMs + aheadMs, this.#parts.precision);
  }

  /** Whether data may be deleted because of its age: all clocks agree with each other and with the trusted time. */
  get isSure(): boolean {
    return this.clocksAgree && this.#doubt === undefined;
  }

  get clocksAgree(): boolean {
    return this.#clocksOffsetMs !== undefined && this.#differing.length === 0;
  }

  /** Undefined while the majority's time is trusted or unknown. */
  get doubt(): TimeDoubt | undefined {
    if (this.#doubt === undefined || this.#clocksOffsetMs === undefined) return undefined;
    const { aheadMs, untilMs } = this.#doubt;
    const atMs = this.#parts.clock.monotonicMs();
    const clocksMs = Math.floor(atMs + this.#clocksOffsetMs);
    return {
      clocksMs,
      aheadMs: Math.round(aheadMs),
      isImpossible: isImpossible(clocksMs, clocksMs - aheadMs),
      mayBeDowntime: this.#isStarting && aheadMs > 0 && untilMs !== undefined,
      ...(untilMs !== undefined && { remainingMs: Math.max(0, Math.round(untilMs - atMs)) }),
    };
  }

  /** Durably trusts the majority's time. The other nodes follow with this node's next heartbeat. */
  async confirm(): Promise<void> {
    assert(this.#clocksOffsetMs !== undefined, "only a known time is confirmed");
    this.#setReference(this.#clocksOffsetMs);
    this.#trust(this.#clocksOffsetMs);
    this.#gained = { sumMs: 0, untilMs: 0 };
    this.#isProvisional = false;
    this.#isConfirmed = true;
    await this.#parts.file.save(this);
  }

  tick(): void {
    const { clock, self, members, file } = this.#parts;
    const atMs = clock.monotonicMs();
    this.#heard.set(self, { offsetMs: clock.wallMs() - atMs, atMs });
    const agreed = this.#agreedOffsetMs();
    this.#clocksOffsetMs = agreed;
    if (agreed === undefined) return;
    this.#setKnown();
    this.#compare(agreed, atMs);
    this.#follow(agreed, atMs);
    this.#firstAgreedAtMs ??= atMs;
    this.#isProvisional &&= atMs - this.#firstAgreedAtMs < FRESH_MS && members().some((id) => !this.#heard.has(id));
    if (!this.#isProvisional) file.saveIfDue(this);
  }

  /**
   * A node that starts while a large site is down hears no majority of the members, although the cluster works. The meta
   * voters then decide, unless there is only one.
   */
  #agreedOffsetMs(): number | undefined {
    const ofMembers = this.#majorityOffsetMs(this.#parts.members());
    if (ofMembers !== undefined) return ofMembers;
    const voters = this.#parts.metaVoters();
    return voters.length > 1 ? this.#majorityOffsetMs(voters) : undefined;
  }

  /** The latest time that a majority has reached. A member that never sent a heartbeat does not count toward it. */
  #majorityOffsetMs(members: readonly NodeId[]): number | undefined {
    const offsets = members.flatMap((member) => this.#heard.get(member)?.offsetMs ?? []).sort((a, b) => b - a);
    return offsets[Math.floor(members.length / 2)];
  }

  /** Decides whether to trust the majority's time. */
  #follow(clocksOffsetMs: number, atMs: number): void {
    const ownOffsetMs = this.#referenceOffsetMs ?? clocksOffsetMs;
    const driftMs = (atMs - this.#followedAtMs) * MAX_DRIFT;
    this.#followedAtMs = atMs;
    const trustedOffsetMs = isClose(ownOffsetMs, clocksOffsetMs)
      ? ownOffsetMs
      : this.#trustedWithPeers(ownOffsetMs, clocksOffsetMs, atMs);
    if (trustedOffsetMs !== ownOffsetMs) this.#setReference(trustedOffsetMs);
    const aheadMs = clocksOffsetMs - trustedOffsetMs;
    if (isClose(trustedOffsetMs, clocksOffsetMs)) {
      const stepMs = this.#isStarting ? aheadMs : Math.max(-driftMs, Math.min(driftMs, aheadMs));
      this.#referenceOffsetMs = trustedOffsetMs + stepMs;
      this.#trust(clocksOffsetMs);
      return;
    }
    const earlier = this.#doubt;
    // Each restart adds its downtime to the difference. A larger change is another jump, which gets its own wait.
    const isSameJump = earlier !== undefined && Math.abs(aheadMs - earlier.aheadMs) < Math.abs(earlier.aheadMs) / 2;
    const untilMs = this.#endOfDoubtMs(aheadMs, atMs + trustedOffsetMs, isSameJump ? earlier : undefined);
    // While a node is down, one slow clock can hold back the majority's time.
    const hasWaited = untilMs !== undefined && atMs >= untilMs && (aheadMs > 0 || this.clocksAgree);
    if (hasWaited) {
      this.#setReference(clocksOffsetMs);
      this.#trust(clocksOffsetMs);
      return;
    }
    this.#doubt = { aheadMs, untilMs };
    this.#isConfirmed = false;
    if (isSameJump && this.#firstAgreedAtMs !== undefined) return;
    this.#parts.file.markChanged();
    this.#parts.logger.warn(
      `wall clock jumped ${aheadMs > 0 ? "forward" : "back"}; expired data is not deleted. Correct the clocks, or run nodetool confirm-time if they are right`,
      {
        clocks: new Date(atMs + clocksOffsetMs).toISOString(),
        trusted: new Date(atMs + trustedOffsetMs).toISOString(),
        leapMs: Math.round(aheadMs),
        ...(untilMs !== undefined && { trustedInMs: Math.round(untilMs - atMs) }),
      },
    );
  }

  /**
   * Returns the offset of the reference, corrected by the peers. Downtime makes a trusted time late but never early, so one peer
   * is enough to advance it. Moving it back takes a majority, or the peer at which an operator has confirmed the clocks.
   */
  #trustedWithPeers(ownOffsetMs: number, clocksOffsetMs: number, atMs: number): number {
    const members = this.#parts.members();
    const peers = members.flatMap((member) => {
      const heard = this.#heard.get(member);
      if (heard?.report === undefined || atMs - heard.atMs >= FRESH_MS) return [];
      return { offsetMs: heard.report.trustedMs - heard.atMs, isConfirmed: heard.report.isConfirmed };
    });
    const trusting = peers.filter(({ offsetMs }) => isClose(offsetMs, clocksOffsetMs));
    const mayMoveBack = trusting.length > members.length / 2 || trusting.some(({ isConfirmed }) => isConfirmed);
    if (mayMoveBack && clocksOffsetMs < ownOffsetMs) return clocksOffsetMs;
    const areClocksUnset = atMs + clocksOffsetMs < EARLIEST_CLOCK_MS;
    const reached = peers.filter(({ offsetMs }) => areClocksUnset || offsetMs <= clocksOffsetMs + TOLERANCE_MS);
    return Math.max(ownOffsetMs, ...reached.map(({ offsetMs }) => offsetMs));
  }

  /** Returns the monotonic time from which the clocks are trusted. A jump that grows while it is doubted waits longer. */
  #endOfDoubtMs(aheadMs: number, trustedMs: number, earlier: Doubt | undefined): number | undefined {
    const waitMs = this.#waitMs(aheadMs, trustedMs);
    if (waitMs === undefined) return undefined;
    if (earlier?.untilMs === undefined) return this.#parts.clock.monotonicMs() + waitMs;
    return aheadMs < 0
      ? earlier.untilMs
      : earlier.untilMs + waitMs - (this.#waitMs(earlier.aheadMs, trustedMs) ?? waitMs);
  }

  /** Returns how long clocks that differ from the trusted time are doubted, or undefined for no limit. */
  #waitMs(aheadMs: number, trustedMs: number): number | undefined {
    const wereClocksUnset = trustedMs < EARLIEST_CLOCK_MS;
    if (Math.abs(aheadMs) > MAX_UNCONFIRMED_MS && !wereClocksUnset) return undefined;
    // By then the clocks are back where they were, so no period is trusted twice.
    if (aheadMs < 0) return -aheadMs;
    if (this.#isStarting) return aheadMs < SHORT_DOWNTIME_MS ? 0 : Math.min(aheadMs * DOUBT_PER_DOWNTIME, DOUBT_MS);
    const totalMs = this.#gainedMs + aheadMs;
    const keepsJumping = this.#gainedMs > TOLERANCE_MS && totalMs > MAX_REPEATED_JUMPS_MS;
    return keepsJumping ? DOUBT_MS : Math.min(totalMs, DOUBT_MS);
  }

  get #gainedMs(): number {
    return this.#parts.clock.monotonicMs() < this.#gained.untilMs ? this.#gained.sumMs : 0;
  }

  /** Moves the reference and the trusted time by a jump. */
  #setReference(offsetMs: number | undefined): void {
    const { clock, file } = this.#parts;
    const jumpMs = offsetMs === undefined ? 0 : offsetMs - (this.#referenceOffsetMs ?? offsetMs);
    if (Math.abs(jumpMs) > TOLERANCE_MS) file.markChanged();
    if (jumpMs > 0 && !this.#isStarting) {
      const atMs = clock.monotonicMs();
      if (atMs >= this.#gained.untilMs) this.#gained = { sumMs: 0, untilMs: atMs + DOUBT_MS };
      this.#gained.sumMs += jumpMs;
    }
    this.#referenceOffsetMs = offsetMs;
    // A peer's reference that is slightly ahead must not take back the small steps that this node has followed.
    const isCovered = jumpMs > 0 && (this.#trustedOffsetMs ?? 0) > (offsetMs ?? 0);
    if (!isCovered) this.#trustedOffsetMs = offsetMs;
  }

  #trust(offsetMs: number): void {
    const { file, logger } = this.#parts;
    if (this.#doubt !== undefined) {
      logger.info("the wall clocks are trusted again");
      file.markChanged();
    }
    this.#trustedOffsetMs = offsetMs;
    this.#doubt = undefined;
    this.#isStarting = false;
  }

  #compare(agreedOffsetMs: number, atMs: number): void {
    const isOff = ({ offsetMs, atMs: heardMs }: Heard) =>
      !isClose(offsetMs, agreedOffsetMs) && atMs - heardMs < FRESH_MS;
    const differing = this.#parts.members().filter((member) => {
      const heard = this.#heard.get(member);
      return heard !== undefined && isOff(heard);
    });
    if (differing.join() !== this.#differing.join()) this.#logDiffering(differing, agreedOffsetMs);
    this.#differing = differing;
  }

  #logDiffering(nodes: readonly NodeId[], agreedOffsetMs: number): void {
    const { logger } = this.#parts;
    if (nodes.length === 0) {
      logger.info("the wall clocks of the members agree again");
      return;
    }
    const aheadMs = nodes.map((node) => Math.round((this.#heard.get(node)?.offsetMs ?? 0) - agreedOffsetMs));
    logger.warn("wall clocks disagree; expired points are not deleted until that is corrected", { nodes, aheadMs });
  }
}

function isClose(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= TOLERANCE_MS;
}

function isImpossible(clocksMs: number, trustedMs: number): boolean {
  return trustedMs >= EARLIEST_CLOCK_MS && (clocksMs < EARLIEST_CLOCK_MS || clocksMs - trustedMs > MAX_DOWNTIME_MS);
}
