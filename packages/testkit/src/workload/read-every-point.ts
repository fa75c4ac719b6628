import type { Clock } from "@ringtide/common";
import type { HistoryRecorder } from "../history/recorder.ts";
import { withDeadline } from "./deadline.ts";
import { type KeySpace, keyText } from "./key-space.ts";
import { type Consistency, readPoint, type WorkloadSession } from "./points.ts";

interface ReadEveryPointOptions {
  /** Each session reads all points as a separate client. Pass one per node, for example. */
  readonly sessions: readonly WorkloadSession[];
  /** Client number of the first session. */
  readonly firstClient: number;
  readonly keys: KeySpace;
  readonly recorder: HistoryRecorder;
  readonly clock: Clock;
  readonly consistency: Consistency;
  /** Time limit for each read. */
  readonly requestTimeoutMs: number;
}

/**
 * Reads every point at the end of a history, after the faults. This exposes points that were lost after their last
 * read, and deleted points that have reappeared.
 *
 * A session stops at its first failed read. Rejects with that error once all sessions have ended.
 */
export async function readEveryPoint(options: ReadEveryPointOptions): Promise<void> {
  const reading = options.sessions.map((session, i) => readAll(session, options.firstClient + i, options));
  for (const result of await Promise.allSettled(reading)) if (result.status === "rejected") throw result.reason;
}

async function readAll(session: WorkloadSession, client: number, options: ReadEveryPointOptions): Promise<void> {
  const { keys, recorder, clock, consistency, requestTimeoutMs } = options;
  for (const key of keys.all()) {
    const pending = recorder.begin(client, "read", keyText(key), null);
    try {
      const read = (signal: AbortSignal) => readPoint(session, key, consistency, signal);
      pending.done(await withDeadline(clock, requestTimeoutMs, read));
    } catch (error) {
      pending.failed();
      throw error;
    }
  }
}
