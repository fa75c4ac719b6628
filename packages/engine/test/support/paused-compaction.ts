import { type Clock, createInlineCompute, deferred } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { unsyncedDisk } from "../../../../test/support/unsynced-disk.ts";
import type { HostOptions } from "./host.ts";

/** Holds a host's compaction in the middle of its work, at the first pause of its rate limit. */
export class PausedCompaction {
  /** Start the host with these. */
  readonly options: HostOptions;
  readonly #paused = deferred<void>();
  readonly #resumed = deferred<void>();

  constructor() {
    const clock: Clock = {
      ...systemClock,
      setTimer: (_delayMs, callback) => {
        this.#paused.resolve();
        return systemClock.setTimer(0, () => void this.#resumed.promise.then(callback));
      },
    };
    // At this rate the compaction has to pause, however slow the machine is.
    this.options = { compute: createInlineCompute({ disk: unsyncedDisk(), clock }), compactionBytesPerSecond: 0.001 };
  }

  /** Waits until the compaction has paused, does the work, and lets the compaction finish. */
  async meanwhile<T>(work: () => Promise<T>): Promise<T> {
    await this.#paused.promise;
    try {
      return await work();
    } finally {
      this.#resumed.resolve();
    }
  }
}
