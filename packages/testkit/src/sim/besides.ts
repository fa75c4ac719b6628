import { type Clock, RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../random/seeded-random.ts";
import { withDeadline } from "../workload/deadline.ts";
import type { WorkloadSession } from "../workload/points.ts";

/** Settings for statements that run alongside the workload until `stop` is aborted. */
export interface BesidesOptions {
  readonly session: WorkloadSession;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly stop: AbortSignal;
  readonly timeoutMs: number;
}

/** Runs a statement that is not recorded in the history. Its outcome does not matter, as long as all nodes agree. */
export async function besides({ session, clock, timeoutMs }: BesidesOptions, sql: string): Promise<void> {
  try {
    await withDeadline(clock, timeoutMs, (signal) => session.execute(sql, { signal }));
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
  }
}
