import { type Pacer, RingtideError } from "@ringtide/common";
import { batchBytes, type PartitionedBatch, type ResultSet, type TagSet } from "@ringtide/query";
import { type ColumnBatch, columnAt, countBits, DataType, isPresent, sliceBatch, timeAt } from "@ringtide/tsfile";
import { type BlockStyle, blocksOfDevice, inBlockWidths, type TargetBlock } from "./blocks.ts";
import { exactNumbers } from "./exact-numbers.ts";
import type { LineRows, SetRows } from "./line-rows.ts";
import type { SetTargets } from "./set-targets.ts";
import { CHECKED_TARGETS } from "./target-checks.ts";
import type { RangeOf, Target } from "./targets.ts";

/** Rows wait until they have CHECKED_TARGETS new targets, or this size, so that many tag sets share one series lookup. */
const GATHERED_BYTES = 1024 * 1024;

interface SetBlockParts {
  readonly targets: SetTargets;
  readonly lines: LineRows | undefined;
  readonly style: BlockStyle;
  readonly pacer: Pacer;
  readonly rangeOf: RangeOf | undefined;
  /** Checks new targets against the series that exist, before anything is written to them. */
  readonly fit: (targets: readonly Target[]) => Promise<unknown>;
  /** If set, it is called for the INT64 targets that are about to get a fraction. */
  readonly widen: ((targets: readonly Target[]) => Promise<void>) | undefined;
  readonly timeText: (ticks: bigint) => string;
}

/** Rows of one tag set, and the targets that they can have in one block. */
type Piece = readonly [rows: ColumnBatch, targets: readonly Target[]];

/** Returns the rows of each tag set in a batch of ALIGN BY TAGS. */
export function* rowsBySet(batch: ColumnBatch): Generator<SetRows> {
  const { partitions, ends } = batch as PartitionedBatch;
  for (const [at, set] of partitions.entries()) {
    const [from = 0, to = 0] = [ends[at - 1], ends[at]];
    if (from < to) yield [set, sliceBatch(batch, from, to)];
  }
}

/** Converts the rows of ALIGN BY TAGS to blocks. Its memory does not depend on the number of tag sets. */
export class SetBlocks {
  readonly #parts: SetBlockParts;
  #set: TagSet | undefined;
  /** The targets of the current set, by column. A column gets one with its first value. */
  #targets: (Target | undefined)[] = [];
  /** For each column, the time of its last value in the current set. */
  #lastTimes: (bigint | undefined)[] = [];
  readonly #unfitted: Target[] = [];
  readonly #gathered: Piece[] = [];

  constructor(parts: SetBlockParts) {
    this.#parts = parts;
  }

  async *of({ batches }: ResultSet): AsyncGenerator<Iterable<TargetBlock>> {
    const { pacer, lines } = this.#parts;
    let bytes = 0;
    for await (const batch of batches) {
      for (const [set, rows] of lines?.add(rowsBySet(batch)) ?? rowsBySet(batch)) {
        this.#gather(set, rows);
        if (this.#unfitted.length >= CHECKED_TARGETS) yield await this.#flush();
        if (pacer.isDue) await pacer.pace();
      }
      bytes += batchBytes(batch);
      if (bytes < GATHERED_BYTES) continue;
      bytes = 0;
      yield await this.#flush();
    }
    for (const [set, rows] of lines?.finish() ?? []) this.#gather(set, rows);
    yield await this.#flush();
  }

  #gather(set: TagSet, rows: ColumnBatch): void {
    if (set !== this.#set) [this.#set, this.#targets, this.#lastTimes] = [set, [], []];
    const targets = this.#targetsWithValues(set, rows);
    if (this.#parts.lines === undefined) for (const target of targets) this.#requireOneValuePerTime(rows, target);
    // Rows of one time are left only if they have different columns. A block cannot repeat a time.
    const together = repeatsTimes(rows) ? targets.map((target) => [target]) : inBlockWidths(targets);
    for (const some of together) this.#gathered.push([rows, some]);
  }

  #targetsWithValues(set: TagSet, rows: ColumnBatch): readonly Target[] {
    const { targets, rangeOf } = this.#parts;
    const totals = targets.totals.filter(({ place }) => {
      const { present } = columnAt(rows, place);
      return present === undefined || countBits(present, 0, rows.rows) > 0;
    });
    const added = totals.filter(({ place }) => this.#targets[place] === undefined);
    let range = this.#targets.find((target) => target !== undefined)?.range;
    for (const target of targets.of(set, added)) {
      range ??= rangeOf?.(target);
      target.range = range;
      this.#targets[target.place] = target;
      this.#unfitted.push(target);
    }
    return totals.map(({ place }) => this.#targets[place] as Target);
  }

  /** Plain rows of a set's devices may have the same time, and one value would silently replace the other. */
  #requireOneValuePerTime(rows: ColumnBatch, target: Target): void {
    const { place, path } = target;
    const { times } = rows as PartitionedBatch;
    const column = columnAt(rows, place);
    let last = -1;
    for (let row = 0; row < rows.rows; row++) {
      if (!isPresent(column, row)) continue;
      const isRepeat =
        last < 0 ? timeAt(times, row) === this.#lastTimes[place] : times.offsets[row] === times.offsets[last];
      if (isRepeat) {
        this.#parts.style.skipped.add(
          target,
          new RingtideError(
            "SQL_SEMANTIC",
            `INTO has several values for ${path} at ${this.#parts.timeText(timeAt(times, row))}, from devices of one tag set: aggregate them with GROUP BY time(), or add the keys that distinguish the devices to ALIGN BY TAGS`,
            { details: { path } },
          ),
        );
        return;
      }
      last = row;
    }
    this.#lastTimes[place] = timeAt(times, last);
  }

  async #flush(): Promise<Iterable<TargetBlock>> {
    const { fit, widen, style } = this.#parts;
    if (this.#unfitted.length > 0) await fit(this.#unfitted.splice(0));
    const pieces = this.#gathered.splice(0);
    await widen?.([...new Set(pieces.flatMap(targetsToWiden))].filter((target) => !style.skipped.has(target)));
    return pieces.values().flatMap(([rows, targets]) => blocksOfDevice(rows, targets, style));
  }
}

function targetsToWiden([rows, targets]: Piece): readonly Target[] {
  return targets.filter(({ type, column, place }) => {
    const isFloat = column.type === DataType.DOUBLE || column.type === DataType.FLOAT;
    return type === DataType.INT64 && isFloat && exactNumbers(columnAt(rows, place), type).unfit !== undefined;
  });
}

function repeatsTimes(rows: ColumnBatch): boolean {
  const { offsets } = (rows as PartitionedBatch).times;
  for (let row = 1; row < rows.rows; row++) if (offsets[row] === offsets[row - 1]) return true;
  return false;
}
