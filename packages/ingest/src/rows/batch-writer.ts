import type { ClusterApi } from "@ringtide/cluster";
import { ByteCache, type ErrorCode } from "@ringtide/common";
import type { Adjustment, Caller, EndpointHost, Protocol } from "@ringtide/session";
import { type BatchOutcome, BatchWrite, type LearnedTypes } from "./batch-write.ts";
import { EventCounts } from "./event-counts.ts";
import { expiredTopics } from "./expired-rows.ts";
import type { ParsedRows } from "./parsed-rows.ts";

const MAX_BATCH_BYTES = 4 * 1024 * 1024;
const LEARNED_BYTES = 16 * 1024 * 1024;

/** Writes the batches of one protocol, and counts what they wrote, refused and found expired. */
export class BatchWriter {
  readonly #host: EndpointHost;
  readonly #protocol: Protocol;
  readonly #learned = new ByteCache<LearnedTypes>(LEARNED_BYTES);
  /** The number that the next listed deletion gets. */
  #nextDeletion = 1;
  #deletingUntilMs = Number.NEGATIVE_INFINITY;

  constructor(host: EndpointHost, protocol: Protocol) {
    this.#host = host;
    this.#protocol = protocol;
  }

  /** Write a batch when its `sizeBytes` reaches this. */
  get maxBatchBytes(): number {
    return Math.min(MAX_BATCH_BYTES, this.#host.config.raftLogBufferSize / 4);
  }

  /**
   * Resolves when every value is committed, refused for good, or deferred. Rejects if some may be written later; the caller counts
   * that error, and may write the batch again. It can take as long as `write_operation_timeout_ms`, so see
   * `SharedSessions.inTime`. Concurrent batches take effect in any order. `database` is passed to the counters.
   */
  async write(caller: Caller, batch: ParsedRows, database?: string): Promise<BatchOutcome> {
    const host = this.#host;
    const { shared } = caller.node.sessions;
    const sinceMs = host.calls.nowMs;
    return shared.write(caller.principal, { bytes: batch.sizeBytes }, async (write) => {
      const adjustments = new EventCounts<Adjustment>();
      const deletingUntilMs = this.#noticeDeletions(caller.node.cluster);
      const outcome = await new BatchWrite(
        { ...write, host, caller, learned: this.#learned, deletingUntilMs, adjustments },
        batch,
      ).run();
      const { rows, points, refusals, expired } = outcome;
      if (rows > 0) host.calls.inserted(sinceMs, rows);
      host.protocols.written(this.#protocol, points, database);
      const refused = new EventCounts<ErrorCode>();
      for (const { code, message, origin, points = 1 } of refusals)
        refused.add(code, points, message, batch.messages?.topicOf(origin));
      refused.report((...events) => host.protocols.refused(this.#protocol, ...events, "points"));
      adjustments.report((...events) => host.protocols.adjusted(this.#protocol, ...events));
      if (expired !== undefined) {
        const note = caller.node.sessions.expiredNote(write.session, expired);
        host.protocols.adjusted(
          this.#protocol,
          "expired",
          expired.rows,
          note,
          expiredTopics(batch, caller.node.cluster),
        );
      }
      return outcome;
    });
  }

  /**
   * Returns when the latest deletion has ended at the latest. It is listed before it is applied. Even one of points may
   * remove series, as InfluxQL's DELETE does.
   */
  #noticeDeletions({ metaState: { deletions } }: ClusterApi): number {
    const { clock, config } = this.#host;
    const next = deletions.firstNumber + deletions.list.length;
    if (next !== this.#nextDeletion) this.#deletingUntilMs = clock.monotonicMs() + config.writeOperationTimeoutMs;
    this.#nextDeletion = next;
    return this.#deletingUntilMs;
  }
}
