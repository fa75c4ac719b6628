import { allEnded } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { MetaState } from "../meta/state.ts";

interface ForgetExportsParts extends TaskPorts {
  readonly state: Pick<MetaState, "exports">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly time: Pick<ClusterTime, "agreedMs" | "isSure">;
}

/** For this long, a deleted export task can resume exactly where it stopped. */
const KEEP_MS = 7 * 24 * 3_600_000;
const LOOK_EVERY_MS = 60_000;

/** Drops the change feeds of export tasks that were deleted a week ago. */
export class ForgetExportsTask extends PeriodicTask {
  readonly #parts: ForgetExportsParts;

  constructor(parts: ForgetExportsParts) {
    super(parts, {
      name: "forget_exports",
      failureMessage: "failed to drop a deleted export's feed; retrying",
      intervalMs: LOOK_EVERY_MS,
      isWanted: () => parts.state.exports.deleted.length > 0,
      run: () => this.#round(),
    });
    this.#parts = parts;
  }

  async #round(): Promise<void> {
    const { state, coordinator, time } = this.#parts;
    const { agreedMs = 0, isSure } = time;
    const due = state.exports.deleted.filter(({ endedMs, isPaused }) => !isPaused && agreedMs - endedMs >= KEEP_MS);
    if (isSure) await allEnded(due.map(({ id }) => coordinator.writeMeta(undefined, { kind: "forgetExport", id })));
  }
}
