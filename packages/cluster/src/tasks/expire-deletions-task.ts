import { asRingtideError, type Clock, type Logger } from "@ringtide/common";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { MetaState } from "../meta/state.ts";

interface ExpireDeletionsParts {
  readonly state: Pick<MetaState, "deletions">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly time: Pick<ClusterTime, "agreedMs" | "isSure">;
  readonly clock: Clock;
  readonly logger: Logger;
}

const INTERVAL_MS = 10_000;

/** Removes deletions from the list when their time is over, and starts the time of those that have none yet. */
export class ExpireDeletionsTask {
  readonly #parts: ExpireDeletionsParts;
  #nextMs = 0;

  constructor(parts: ExpireDeletionsParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { state, coordinator, time, clock, logger } = this.#parts;
    const { list } = state.deletions;
    if (list[0] === undefined || clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = clock.monotonicMs() + INTERVAL_MS;
    const nowMs = time.isSure ? time.agreedMs : undefined;
    if (nowMs === undefined) return;
    if ((list[0].untilMs ?? 0) > nowMs && list.every(({ untilMs }) => untilMs !== undefined)) return;
    coordinator.writeMeta(undefined, { kind: "expireDeletions", nowMs: Math.floor(nowMs) }).catch((error: unknown) => {
      logger.warn("failed to remove expired deletions from the list; retrying", {
        reason: asRingtideError(error).message,
      });
    });
  }
}
