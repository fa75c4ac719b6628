import { ByteCache } from "@ringtide/common";
import type { Caller, DoorHost, Protocol } from "@ringtide/session";
import { type BatchOutcome, BatchWrite, type LearnedTypes } from "./batch-write.ts";
import type { RowBatch } from "./row-batch.ts";

const MAX_BATCH_BYTES = 4 * 1024 * 1024;
const LEARNED_BYTES = 16 * 1024 * 1024;

/** Writes the batches of one protocol, and counts what they wrote, refused and found expired. */
export class BatchWriter {
  readonly #host: DoorHost;
  readonly #protocol: Protocol;
  readonly #learned = new ByteCache<LearnedTypes>(LEARNED_BYTES);

  constructor(host: DoorHost, protocol: Protocol) {
    this.#host = host;
    this.#protocol = protocol;
  }

  /** Write a batch when its `sizeBytes` reaches this. */
  get maxBatchBytes(): number {
    return Math.min(MAX_BATCH_BYTES, this.#host.config.raftLogBufferSize / 4);
  }

  /**
   * Resolves when every value is committed or refused for good. Rejects if some may be written later; the caller counts
   * that error, and may write the batch again. It can take as long as `write_operation_timeout_ms`, so see
   * `SharedSessions.inTime`. Concurrent batches take effect in any order.
   */
  async write(caller: Caller, batch: RowBatch): Promise<BatchOutcome> {
    const host = this.#host;
    const { shared } = caller.node.sessions;
    const sinceMs = host.calls.nowMs;
    return shared.write(caller.principal, { bytes: batch.sizeBytes }, async (write) => {
      const outcome = await new BatchWrite({ ...write, host, caller, learned: this.#learned }, batch).run();
      const { rows, points, refusals, expired } = outcome;
      if (rows > 0) host.calls.inserted(sinceMs, rows);
      host.protocols.written(this.#protocol, points);
      for (const [code, all] of Map.groupBy(refusals, (refusal) => refusal.code))
        host.protocols.refused(this.#protocol, code, all.length, all[0]?.message ?? "");
      if (expired !== undefined) {
        const note = caller.node.sessions.expiredNote(write.session, expired);
        host.protocols.adjusted(this.#protocol, "expired", expired.rows, note);
      }
      return outcome;
    });
  }
}
