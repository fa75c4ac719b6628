import { type Clock, type Logger, type NodeId, type Precision, ticksOf } from "@ringtide/common";

/** Clocks that differ by less than this count as equal. NTP keeps clocks much closer. */
const TOLERANCE_MS = 60_000;
/** The clock of a peer that has been silent for longer is unknown, and is not compared. */
const FRESH_MS = 60_000;
/** A forward jump of the agreed time is ignored for this long, so that an operator can correct the clocks. */
const DOUBT_MS = 24 * 3_600_000;
/** How long a starting node waits to hear from a majority before it continues without the agreed time. */
const START_LIMIT_MS = 3000;

interface ClusterTimeParts {
  readonly self: NodeId;
  readonly members: () => readonly NodeId[];
  readonly metaVoters: () => readonly NodeId[];
  readonly precision: Precision;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A member's wall clock minus this node's monotonic clock, and when that was measured. */
interface Heard {
  readonly offsetMs: number;
  readonly atMs: number;
}

/**
 * The time that a majority of the members' wall clocks has reached, so that no single clock decides what has expired.
 * Heartbeats carry each node's wall clock. Between heartbeats, and while a jump is ignored, the time follows this
 * node's monotonic clock.
 */
export class ClusterTime {
  readonly #parts: ClusterTimeParts;
  readonly #heard = new Map<NodeId, Heard>();
  /** Agreed time minus monotonic clock. Undefined while too few clocks are known. */
  #offsetMs: number | undefined;
  /** Like `#offsetMs`, but follows a jump immediately. */
  #shownOffsetMs: number | undefined;
  #doubtedSinceMs: number | undefined;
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
    this.tick();
  }

  /** Records the wall clock that a peer's heartbeat carries. */
  heard(peer: NodeId, wallMs: number): void {
    const atMs = this.#parts.clock.monotonicMs();
    const isNew = !this.#heard.has(peer);
    this.#heard.set(peer, { offsetMs: wallMs - atMs, atMs });
    if (!isNew || this.#doubtedSinceMs !== undefined) return;
    // The time was agreed without this peer so far, so a change is a correction and not a jump.
    this.#offsetMs = undefined;
    this.tick();
  }

  /** The agreed time in milliseconds since 1970. While it is undefined, nothing expires. */
  get agreedMs(): number | undefined {
    return this.#offsetMs === undefined ? undefined : this.#parts.clock.monotonicMs() + this.#offsetMs;
  }

  /**
   * The majority's time, for `now()` and for rows without a timestamp. It follows a jump immediately: a clock is
   * correct after its machine resumes from suspension or syncs with a time server, and rows keep their timestamps
   * forever.
   */
  get nowMs(): number {
    const { clock } = this.#parts;
    return this.#shownOffsetMs === undefined ? clock.wallMs() : clock.monotonicMs() + this.#shownOffsetMs;
  }

  /** Like `nowMs` in whole milliseconds, but undefined while only this node's own clock is known. */
  get majorityMs(): number | undefined {
    return this.#shownOffsetMs === undefined ? undefined : Math.floor(this.nowMs);
  }

  /** The current time plus `aheadMs`, in ticks of the cluster's precision. */
  nowTicks(aheadMs = 0): bigint {
    return ticksOf(this.nowMs + aheadMs, this.#parts.precision);
  }

  /** Whether expired points may be deleted permanently: all clocks agree, and no jump is being ignored. */
  get isSure(): boolean {
    return this.#offsetMs !== undefined && this.#doubtedSinceMs === undefined && this.#differing.length === 0;
  }

  tick(): void {
    const { clock, self } = this.#parts;
    const atMs = clock.monotonicMs();
    this.#heard.set(self, { offsetMs: clock.wallMs() - atMs, atMs });
    const agreed = this.#agreedOffsetMs();
    this.#shownOffsetMs = agreed;
    if (agreed === undefined) return;
    this.#setKnown();
    this.#follow(agreed, atMs);
    this.#compare(agreed, atMs);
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

  /** Follows a backward jump immediately, because less data expires then. Ignores a forward jump for DOUBT_MS. */
  #follow(agreedOffsetMs: number, atMs: number): void {
    const leapMs = agreedOffsetMs - (this.#offsetMs ?? agreedOffsetMs);
    if (leapMs > TOLERANCE_MS && atMs - (this.#doubtedSinceMs ?? atMs) < DOUBT_MS) {
      if (this.#doubtedSinceMs === undefined)
        this.#parts.logger.warn("wall clock jumped forward; TTL expiry ignores the jump for 24 hours", { leapMs });
      this.#doubtedSinceMs ??= atMs;
      return;
    }
    this.#doubtedSinceMs = undefined;
    this.#offsetMs = agreedOffsetMs;
  }

  #compare(agreedOffsetMs: number, atMs: number): void {
    const isOff = ({ offsetMs, atMs: heardMs }: Heard) =>
      Math.abs(offsetMs - agreedOffsetMs) > TOLERANCE_MS && atMs - heardMs < FRESH_MS;
    const differing = this.#parts.members().filter((member) => {
      const heard = this.#heard.get(member);
      return heard !== undefined && isOff(heard);
    });
    if (differing.join() !== this.#differing.join()) this.#report(differing, agreedOffsetMs);
    this.#differing = differing;
  }

  #report(nodes: readonly NodeId[], agreedOffsetMs: number): void {
    const { logger } = this.#parts;
    if (nodes.length === 0) {
      logger.info("the wall clocks of the members agree again");
      return;
    }
    const aheadMs = nodes.map((node) => Math.round((this.#heard.get(node)?.offsetMs ?? 0) - agreedOffsetMs));
    logger.warn("wall clocks disagree; expired points are not deleted until that is corrected", { nodes, aheadMs });
  }
}
