import {
  type Clock,
  type Counter,
  FOREVER_MS,
  type Logger,
  type Metrics,
  TICKS_PER_MS,
  ticksOf,
  ttlText,
} from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { type BlockView, lowerBound, openBlock } from "@ringtide/tsfile";
import type { ClusterOptions } from "../base/options.ts";
import type { MetaState } from "../meta/state.ts";
import type { DeviceWrite, ExpiredRows, Written } from "./device-write.ts";

export interface ExpiredRowCounterParts {
  readonly options: Pick<ClusterOptions, "defaultTtlMs" | "precision">;
  readonly metaState: Pick<MetaState, "ttls" | "ttlLowerBoundMs" | "ttlMsOf">;
  /** The current time that reads use to hide expired rows. Undefined if they hide none. */
  readonly expiry: { readonly nowMs: number | undefined };
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

type TimedRow = { readonly device: string; readonly time: bigint | undefined };

const LOG_INTERVAL_MS = 60_000;

/**
 * Counts the rows of a write that are already older than their TTL. Such rows are stored like any other, but no query
 * returns them. Every write passes through here, so the response, the metric and the log cover all write paths.
 */
export class ExpiredRowCounter {
  readonly #parts: ExpiredRowCounterParts;
  readonly #total: Counter;
  #unloggedRows = 0;
  #nextLogMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ExpiredRowCounterParts) {
    this.#parts = parts;
    this.#total = parts.metrics.counter({
      name: "ringtide_expired_on_write_rows_total",
      help: "Rows written through this node that were already older than their TTL, so that no query returns them",
    });
    this.#total.add(0);
  }

  /**
   * Adds `expired` to the result of a write. Rows are counted afterward, because only then are the blocks known to be
   * valid, and a storage group that the write created has its `default_ttl`.
   */
  count(what: DeviceWrite, writing: Promise<Written>): Promise<Written> {
    const { metaState, options } = this.#parts;
    if (metaState.ttls.length === 0 && options.defaultTtlMs === undefined) return writing;
    return writing.then((written) => {
      const found = written.affected === 0 ? undefined : this.#find(what);
      if (found === undefined) return written;
      // A retried import writes only its new part.
      const expired = { ...found, rows: Math.min(found.rows, written.affected) };
      this.#report(expired);
      return { ...written, expired };
    });
  }

  #find(what: DeviceWrite): ExpiredRows | undefined {
    const { expiry, options, metaState } = this.#parts;
    const { nowMs } = expiry;
    const shortestMs = metaState.ttlLowerBoundMs;
    if (nowMs === undefined || shortestMs === FOREVER_MS) return undefined;
    const now = ticksOf(nowMs, options.precision);
    const cutoffOf = (ttlMs: number) => now - BigInt(ttlMs) * TICKS_PER_MS[options.precision];
    // Most rows are newer than the shortest TTL, and need no lookup of their device.
    const latestCutoff = cutoffOf(shortestMs);
    let first: Omit<ExpiredRows, "rows"> | undefined;
    let rows = 0;
    for (const part of partsOf(what, latestCutoff)) {
      const block = "block" in part ? openBlock(part.block) : undefined;
      const oldest = "block" in part ? block && block.base + BigInt(block.firstTime) : part.time;
      const ttlMs = oldest !== undefined && oldest < latestCutoff ? metaState.ttlMsOf(part.device) : undefined;
      if (oldest === undefined || ttlMs === undefined) continue;
      const before = cutoffOf(ttlMs);
      if (oldest >= before) continue;
      rows += block === undefined ? 1 : rowsBefore(block, before);
      first ??= { device: part.device, ttlMs, before };
    }
    return first && { ...first, rows };
  }

  /** Counts expired rows, and logs the count because some writers never show the response to anyone. */
  #report({ rows, device, ttlMs }: ExpiredRows): void {
    const { clock, logger } = this.#parts;
    this.#total.add(rows);
    this.#unloggedRows += rows;
    if (clock.monotonicMs() < this.#nextLogMs) return;
    const fields = { rows: this.#unloggedRows, device, ttl: ttlText(ttlMs) };
    logger.warn("rows were already expired when written; queries do not return them", fields);
    this.#unloggedRows = 0;
    this.#nextLogMs = clock.monotonicMs() + LOG_INTERVAL_MS;
  }
}

/** May leave out parts that have no row before `time`. */
function partsOf(what: DeviceWrite, time: bigint): readonly (DeviceBlock | TimedRow)[] {
  if (what.kind === "blocks") return what.blocks;
  if (what.kind === "rows") return what.rows;
  if (what.kind === "batch" && what.batch.timeRange.from < time)
    return what.batch.devices.map((device, row) => ({ device, time: what.batch.timeAt(row) }));
  return what.kind === "import" ? what.items.filter((item) => item.kind === "rows") : [];
}

/** Counts the rows before `time`. Decodes the timestamps only if the block has rows on both sides of it. */
function rowsBefore(block: BlockView, time: bigint): number {
  if (block.base + BigInt(block.lastTime) < time) return block.rows;
  return lowerBound(block.times().offsets, Number(time - block.base));
}
