import { FOREVER_MS, knows, type Precision, TICKS_PER_MS, type Ttl, ticksOf } from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import type { ClusterOptions } from "../base/options.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { MetaState } from "../meta/state.ts";

/** The smallest bound. One tick is left before it, so that "before the bound" is a valid range. */
const MIN_FLOOR = MIN_TIME + 1n;
const DAY_MS = 86_400_000;

/** What has expired at `now`, given the times to live. */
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

/** What has expired, by the time that a majority of the members agrees on. */
export class Expiry {
  readonly #parts: ExpiryParts;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  /** Expired points, which reads leave out. */
  hidden(): Expired[] {
    const { options, time, metaState } = this.#parts;
    // Nodes of the first release use their own clocks and do not send what these show.
    const nowMs = knows(metaState, "agreedExpiry") ? time.agreedMs : options.ports.clock.wallMs();
    return nowMs === undefined ? [] : this.#at(nowMs);
  }

  /**
   * Expired points that may be deleted for good. They are deleted `expiryIntervalMs` later than reads leave them out,
   * and only while all clocks agree. The times to live come from the meta state that a majority has, because an
   * outdated one could delete points that should stay.
   */
  async deletable(): Promise<readonly Expired[]> {
    const { options, time, coordinator } = this.#parts;
    await coordinator.confirmMeta();
    const nowMs = time.isSure ? time.agreedMs : undefined;
    if (nowMs === undefined || (await this.#isFirstDay(nowMs))) return [];
    return this.#at(nowMs - options.expiryIntervalMs);
  }

  /** Old rows of a backup expire at once. Whoever has restored them gets a day to notice it. */
  async #isFirstDay(nowMs: number): Promise<boolean> {
    const { metaState, coordinator } = this.#parts;
    if (metaState.formation.restored === undefined) return false;
    const { firstDayMs } = metaState.backups;
    if (firstDayMs !== undefined) return nowMs < firstDayMs + DAY_MS;
    await coordinator.writeMeta(undefined, { kind: "noteFirstDay", beganMs: Math.floor(nowMs) });
    return true;
  }

  #at(wallMs: number): Expired[] {
    const { options, metaState } = this.#parts;
    return expiredAt(ticksOf(wallMs, options.precision), metaState.ttls, options.precision);
  }
}
