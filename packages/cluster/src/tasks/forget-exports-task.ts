import { asRingtideError, type Clock, type Logger } from "@ringtide/common";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { MetaState } from "../meta/state.ts";

interface ForgetExportsParts {
  readonly state: Pick<MetaState, "exports">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly time: Pick<ClusterTime, "agreedMs" | "isSure">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** For this long, a deleted export task can resume exactly where it stopped. */
const KEEP_MS = 7 * 24 * 3_600_000;
const LOOK_EVERY_MS = 60_000;

/** Drops the change feeds of export tasks that were deleted a week ago. */
export class ForgetExportsTask {
  readonly #parts: ForgetExportsParts;
  #nextMs = 0;

  constructor(parts: ForgetExportsParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { state, coordinator, time, clock, logger } = this.#parts;
    if (state.exports.deleted.length === 0 || clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = clock.monotonicMs() + LOOK_EVERY_MS;
    const { agreedMs = 0, isSure } = time;
    for (const { id, endedMs, isPaused } of state.exports.deleted)
      if (isSure && !isPaused && agreedMs - endedMs >= KEEP_MS)
        coordinator.writeMeta(undefined, { kind: "forgetExport", id }).catch((error: unknown) => {
          logger.warn("failed to drop a deleted export's feed; retrying", { reason: asRingtideError(error).message });
        });
  }
}
