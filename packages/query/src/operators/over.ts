/* Computes aggregates with OVER. They combine the rows of all partitions, so the rows are buffered until the last one. */

import type { AggregateName } from "@ringtide/sql";
import { type Column, type ColumnBatch, isPresent, rowNumbers, takeColumn } from "@ringtide/tsfile";
import { batchBytes, projectColumns } from "../columns.ts";
import type { ProgramRun } from "../expressions/bound.ts";
import type { ChoiceCall } from "../expressions/choice-calls.ts";
import { runAll } from "../expressions/run.ts";
import type { Hold } from "../functions/accumulator.ts";
import { Accumulators } from "../functions/accumulators.ts";
import { type Key, keysOf } from "../functions/order.ts";
import { type PartitionedBatch, partitioned, startOf } from "../partitions.ts";
import { tagSetOf, valuesOfSet } from "../set-batch.ts";
import type { StepResources } from "./context.ts";
import { Parts } from "./parts.ts";

const ADVICE = "OVER buffers all rows: aggregate in longer windows, or narrow the paths or the time range";
/** The memory of a partition's key or an entry of a map, excluding its characters. */
const ENTRY_BYTES = 48;
const MAP_BYTES = 192;

interface BufferedBatch {
  readonly batch: PartitionedBatch;
  /** For each call, the cell of each row. */
  readonly cells: readonly Uint32Array[];
  readonly bytes: number;
}

/** Yields the `kept` columns, followed by a column for each call. */
export async function* aggregateOver(
  batches: AsyncIterable<ColumnBatch>,
  { calls, kept }: { readonly calls: readonly ChoiceCall[]; readonly kept: readonly number[] },
  { budget, pacer, hasTime }: Pick<StepResources, "budget" | "pacer"> & { readonly hasTime: boolean },
): AsyncGenerator<PartitionedBatch> {
  const aggregates = calls.map((call) => new OverAggregate(call, (bytes) => budget.reserve(bytes, ADVICE)));
  const parts = new Parts(pacer);
  const buffered: BufferedBatch[] = [];
  for await (const input of batches) {
    if (input.rows === 0) continue;
    const rows = partitioned(input);
    const cells: Uint32Array[] = [];
    for (const aggregate of aggregates) {
      const columns = await parts.columns(rows, (part) =>
        runAll(aggregate.runs, hasTime ? part : { ...part, times: undefined }),
      );
      cells.push(aggregate.add(rows, columns));
      if (pacer.isDue) await pacer.pace();
    }
    const batch = { ...rows, columns: projectColumns(rows, kept).columns };
    const keyBytes = batch.partitions.reduce((sum, key) => sum + ENTRY_BYTES + key.length, 0);
    const bytes = batchBytes(batch) + keyBytes + calls.length * batch.rows * Uint32Array.BYTES_PER_ELEMENT;
    budget.reserve(bytes, ADVICE);
    buffered.push({ batch, cells, bytes });
  }
  const results = aggregates.map((aggregate) => aggregate.finish());
  buffered.reverse();
  for (let next = buffered.pop(); next !== undefined; next = buffered.pop()) {
    const { batch, cells, bytes } = next;
    budget.release(bytes);
    const columns = results.map((result, at) => takeColumn(result, cells[at] as Uint32Array));
    yield { ...batch, columns: [...batch.columns, ...columns] };
    if (pacer.isDue) await pacer.pace();
  }
}

/** One call, with a cell for each combination of its keys. */
class OverAggregate {
  /** Compute the argument, and then the keys that are expressions. */
  readonly runs: readonly ProgramRun[];
  readonly #accumulators: Accumulators;
  readonly #hold: Hold;
  readonly #positions: readonly number[];
  readonly #byPartition: CellNumbers;
  readonly #byTime: CellNumbers | undefined;
  readonly #byValues: readonly CellNumbers[];
  #capacity = 0;

  constructor({ input, keys, parameters, type }: ChoiceCall, hold: Hold) {
    const name = parameters.get("aggregate") as AggregateName;
    this.runs = [input, ...keys].map((program) => program.begin());
    this.#accumulators = new Accumulators([{ name, inputs: [0], parameters, type }], [input.type], hold);
    this.#hold = hold;
    this.#positions = JSON.parse(parameters.get("positions") as string) as number[];
    this.#byPartition = new CellNumbers(hold);
    this.#byTime = parameters.has("byTime") ? new CellNumbers(hold) : undefined;
    this.#byValues = keys.map(() => new CellNumbers(hold));
  }

  get #cellCount(): number {
    return (this.#byValues.at(-1) ?? this.#byTime ?? this.#byPartition).count;
  }

  /** `columns` has the results of `runs`. Returns the cell of each row. */
  add(batch: PartitionedBatch, columns: readonly Column[]): Uint32Array {
    const { rows, times } = batch;
    const cells = this.#cellsOf(batch, columns.slice(1));
    if (this.#cellCount > this.#capacity) {
      const capacity = Math.max(this.#cellCount, 2 * this.#capacity);
      this.#hold((capacity - this.#capacity) * this.#accumulators.cellBytes);
      this.#accumulators.resize(capacity);
      this.#capacity = capacity;
    }
    this.#accumulators.update(columns, times, {
      count: rows,
      ids: cells,
      from: rowNumbers(0, rows),
      to: rowNumbers(1, rows + 1),
    });
    return cells;
  }

  finish(): Column {
    return this.#accumulators.finish(rowNumbers(0, this.#cellCount))[0] as Column;
  }

  #cellsOf(batch: PartitionedBatch, keys: readonly Column[]): Uint32Array {
    const { base, offsets } = batch.times;
    const cells = new Uint32Array(batch.rows);
    // An offset identifies a time only within its era.
    const era = this.#byTime === undefined ? "" : String(base);
    for (const [at, partition] of batch.partitions.entries()) {
      const key = tagSetOf([era, ...this.#positions.map((position) => valuesOfSet(partition)[position] ?? "")]);
      cells.fill(this.#byPartition.numberOf(0, key), startOf(batch, at), batch.ends[at]);
    }
    this.#byTime?.subdivide(cells, (row) => offsets[row]);
    for (const [at, column] of keys.entries()) {
      const keyAt = keysOf(column);
      this.#byValues[at]?.subdivide(cells, (row) => (isPresent(column, row) ? keyAt(row) : undefined));
    }
    return cells;
  }
}

/** Numbers the combinations of a cell and the value of one more key. */
class CellNumbers {
  count = 0;
  readonly #ofCells: Map<Key | undefined, number>[] = [];
  readonly #hold: Hold;

  constructor(hold: Hold) {
    this.#hold = hold;
  }

  subdivide(cells: Uint32Array, keyAt: (row: number) => Key | undefined): void {
    for (let row = 0; row < cells.length; row++) cells[row] = this.numberOf(cells[row] as number, keyAt(row));
  }

  numberOf(cell: number, key: Key | undefined): number {
    const numbers = this.#ofCells[cell] ?? new Map<Key | undefined, number>();
    const known = numbers.get(key);
    if (known !== undefined) return known;
    this.#hold(ENTRY_BYTES + (numbers.size === 0 ? MAP_BYTES : 0) + (typeof key === "string" ? key.length : 0));
    this.#ofCells[cell] = numbers.set(key, this.count);
    return this.count++;
  }
}
