import { FOREVER_MS, knows, type Precision, TICKS_PER_MS, type Ttl, ticksOf } from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import type { ClusterOptions } from "../base/options.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { MetaState } from "../meta/state.ts";
import { longestAfterUndo } from "../meta/ttl-changes.ts";
import { longestOf, RecentTtls } from "./recent-ttls.ts";

/** The smallest expiry bound. It leaves one tick before it, so that "before the bound" is a valid range. */
const MIN_FLOOR = MIN_TIME + 1n;
const DAY_MS = 86_400_000;

/** Returns what has expired at `now` under these TTLs. */
function expiredAt(now: bigint, ttls: readonly Ttl[], precision: Precision): Expired[] {
  return ttls.map(({ path, ttlMs }) => {
    if (ttlMs === FOREVER_MS) return { path, from: MIN_TIME };
    const from = now - BigInt(ttlMs) * TICKS_PER_MS[precision];
    return { path, from: from < MIN_FLOOR ? MIN_FLOOR : from };
  });
}

interface ExpiryParts {
  readonly options: ClusterOptions;
  readonly time: ClusterTime;
  readonly metaState: MetaState;
  readonly coordinator: Coordinator;
}

/** Determines which points have expired, using the time that a majority of the members agrees on. */
export class Expiry {
  readonly #parts: ExpiryParts;
  readonly #recent: RecentTtls;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    this.#recent = new RecentTtls(parts.metaState.ttls, parts.options.expiryIntervalMs);
  }

  tick(): void {
    const { metaState, options } = this.#parts;
    this.#recent.observe(metaState.ttls, options.ports.clock.monotonicMs());
  }

  /** The TTL of storage groups that this node creates. */
  get defaultTtlMs(): number | undefined {
    return this.#parts.options.defaultTtlMs;
  }

  /** False if inserts create no series. Series do not expire then. */
  get createsSeries(): boolean {
    return this.#parts.options.autoCreateSchema;
  }

  /** The time that reads use to hide expired points. Undefined while it is unknown. */
  get nowMs(): number | undefined {
    const { options, time, metaState } = this.#parts;
    // Nodes of release 0.1.0 use their own wall clocks, and do not send them in heartbeats.
    return knows(metaState, "agreedExpiry") ? time.agreedMs : options.ports.clock.wallMs();
  }

  /** The expired points that reads hide. */
  hidden(): Expired[] {
    const { nowMs } = this;
    return nowMs === undefined ? [] : this.#at(nowMs, this.#parts.metaState.ttls);
  }

  /**
   * Returns the expired points that may be deleted permanently. They are deleted `expiryIntervalMs` after reads begin
   * to hide them, and only while all clocks agree. A new or shorter TTL takes effect after the same delay, unless disk
   * space is low. The TTLs come from a meta state that a majority has confirmed, because a stale one could delete live
   * points.
   */
  async deletable(hasRoom: boolean): Promise<readonly Expired[]> {
    const { options, time, coordinator, metaState } = this.#parts;
    await coordinator.confirmMeta();
    const nowMs = time.isSure ? time.agreedMs : undefined;
    if (nowMs === undefined || (await this.#isFirstDay(nowMs))) return [];
    this.tick();
    return this.#at(nowMs - options.expiryIntervalMs, hasRoom ? this.#longestTtls() : metaState.ttls);
  }

  /** Keeps the points that UNDO DELETION, or correcting a recent TTL, could make visible again. */
  #longestTtls(): readonly Ttl[] {
    const { deletions, ttls } = this.#parts.metaState;
    const changes = deletions.list.flatMap(({ target, isUndone }) =>
      target.kind === "ttl" && !isUndone ? target.changes : [],
    );
    return changes.length === 0
      ? this.#recent.longest
      : longestOf(this.#recent.longest, longestAfterUndo(ttls, changes));
  }

  /** Old rows of a restored backup expire immediately. Deletion waits a day, so that the operator can notice it. */
  async #isFirstDay(nowMs: number): Promise<boolean> {
    const { metaState, coordinator } = this.#parts;
    if (metaState.formation.restored === undefined) return false;
    const { firstDayMs } = metaState.backups;
    if (firstDayMs !== undefined) return nowMs < firstDayMs + DAY_MS;
    await coordinator.writeMeta(undefined, { kind: "noteFirstDay", beganMs: Math.floor(nowMs) });
    return true;
  }

  #at(wallMs: number, ttls: readonly Ttl[]): Expired[] {
    const { precision } = this.#parts.options;
    return expiredAt(ticksOf(wallMs, precision), ttls, precision);
  }
}
