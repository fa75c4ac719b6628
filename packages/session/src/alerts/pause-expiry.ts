import type { AlertPause } from "@ringtide/cluster";
import { asRingtideError, supports, ticksOf } from "@ringtide/common";
import type { Assignment } from "../continuous/assignment.ts";
import type { RunTimes } from "../continuous/schedule.ts";
import type { SessionServiceOptions } from "../options.ts";

const RETRY_MS = 1000;
/** A pause that begins further in the future than this was made before the clocks were set back. */
const SET_BACK_MS = 60_000;

/** Removes the expired pauses of one rule. It does not wait for the next run, because EVERY may be hours. */
export class PauseExpiry {
  readonly #options: SessionServiceOptions;
  readonly #assignment: Assignment;
  readonly #schedule: RunTimes;
  #notBeforeMs = 0;

  constructor(options: SessionServiceOptions, assignment: Assignment, schedule: RunTimes) {
    this.#options = options;
    this.#assignment = assignment;
    this.#schedule = schedule;
  }

  poll(): void {
    const { cluster, clock, precision } = this.#options;
    const { query, progress, next = this.#schedule.first } = this.#assignment;
    const pauses = cluster.metaState.alertOf(query)?.pauses;
    if (pauses === undefined || clock.monotonicMs() < this.#notBeforeMs) return;
    const now = cluster.time.nowTicks();
    // Runs that are still catching up belong to the pause, unless they fail.
    const evaluatedUntil = progress.trouble === undefined && next < now ? next : now;
    const expired = pauses.filter(({ until }) => BigInt(until) <= evaluatedUntil);
    // Otherwise such a pause would last longer by the error of the clocks, which may be years.
    const future = pauses.filter(({ from }) => BigInt(from) > now + ticksOf(SET_BACK_MS, precision));
    if (expired.length + future.length > 0) void this.#end([...expired, ...future], future.length > 0);
  }

  /** Never rejects. */
  async #end(pauses: readonly AlertPause[], wereClocksSetBack: boolean): Promise<void> {
    const { cluster, clock, logger } = this.#options;
    const { place, attempt, order } = this.#assignment.query;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    try {
      const at = supports(cluster.metaState, "alertChanges") ? { at: String(cluster.time.nowTicks()) } : {};
      const change = { kind: "expired", pauses, ...at } as const;
      await cluster.coordinator.writeMeta(undefined, { kind: "changeAlert", place, attempt, change });
      if (wereClocksSetBack) logger.warn("alert pause ended early: the clocks were set back", { name: order.name });
    } catch (error) {
      logger.warn("failed to end an alert pause; retrying", {
        name: order.name,
        reason: asRingtideError(error).message,
      });
    }
    this.#notBeforeMs = clock.monotonicMs() + RETRY_MS;
  }
}
