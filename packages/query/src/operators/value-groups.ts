/* Assigns rows to cells by their values: GROUP BY a value, GROUP BY EPISODE and SELECT DISTINCT. */

import { RingtideError } from "@ringtide/common";
import { type Column, columnAt, DataType, eraOf, isPresent } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { doublesOf } from "../functions/numbers.ts";
import { comesBefore, type Key, keysOf } from "../functions/order.ts";
import { LENGTH_ITEM } from "../held-model.ts";
import type { GroupKey, RowColumn } from "../model.ts";
import { type PartitionedBatch, startOf } from "../partitions.ts";
import { firstKeysOf } from "../set-batch.ts";
import type { CellStore } from "./aggregation.ts";
import { rowsWithValues } from "./filter.ts";
import { CellList, type CellSteps, type Partition, type Windowing } from "./time-windows.ts";
import type { WindowGrid } from "./window-grid.ts";

/** Returns the column of each key. Throws SQL_SEMANTIC if it has none or several. */
export function keyPlaces(inputs: readonly RowColumn[], keys: readonly GroupKey[], keepsMissing: boolean): number[] {
  const hasSeries = inputs.some(({ operands }) => operands?.some((one) => one.item !== LENGTH_ITEM && !one.isMissing));
  return keys.flatMap(({ item, clause, names }) => {
    const places = inputs.flatMap((column, at) => (column.item === item ? [at] : []));
    if (places.length > 1)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `${clause} needs one column for ${names.join(", ")}, but finds ${places.length}: name one series, or add ALIGN BY DEVICE to separate the devices or ALIGN BY TAGS() to combine them`,
      );
    const column = inputs[places[0] ?? -1];
    const missing = column === undefined ? names.join(" or ") : column.operands?.find((one) => one.isMissing)?.key;
    // Without any series there are no rows, and a note says why.
    if (missing === undefined || !hasSeries || (keepsMissing && column !== undefined)) return places;
    const advice = clause === "GROUP BY" ? `write GROUP BY TAGS(${missing})` : "use SHOW TAG VALUES";
    throw new RingtideError("SQL_SEMANTIC", `${clause}: no device has a series ${missing}. If it is a tag, ${advice}`);
  });
}

function isLength({ operands }: RowColumn): boolean {
  return operands?.[0]?.item === LENGTH_ITEM;
}

/** Reads the keys of consecutive rows, which are mostly the same. */
export class KeyReader {
  /** The keys of the last row that was read. */
  readonly values: (Key | null)[] = [];
  readonly #places: readonly number[];
  #columns: readonly Column[] = [];
  #readers: readonly ((row: number) => Key)[] = [];

  constructor(places: readonly number[]) {
    this.#places = places;
  }

  begin(batch: PartitionedBatch): void {
    this.#columns = this.#places.map((at) => columnAt(batch, at));
    this.#readers = this.#columns.map(keysOf);
  }

  /** Returns true if a key has changed. NaN equals itself, and 0 equals −0. */
  read(row: number): boolean {
    let hasChanged = false;
    for (let at = 0; at < this.#columns.length; at++) {
      const value = isPresent(this.#columns[at] as Column, row) ? (this.#readers[at]?.(row) as Key) : null;
      if (value === this.values[at] || Object.is(value, this.values[at])) continue;
      this.values[at] = value;
      hasChanged = true;
    }
    return hasChanged;
  }

  /** A value that is equal for rows with the same keys. */
  get id(): Key | null {
    if (this.values.length <= 1) return this.values[0] ?? null;
    return this.values.map((value) => (typeof value === "string" ? `${value.length}:${value}` : value)).join();
  }
}

/** The runs of the current batch that the store does not have yet. */
class PendingRuns {
  count = 0;
  readonly ids: Uint32Array;
  readonly from: Uint32Array;
  readonly to: Uint32Array;

  constructor(capacity: number) {
    this.ids = new Uint32Array(capacity);
    this.from = new Uint32Array(capacity);
    this.to = new Uint32Array(capacity);
  }

  get isFull(): boolean {
    return this.count === this.ids.length;
  }

  /** Extends the last run if possible. The times of a run must ascend. */
  add(cell: number, row: number, offsets: Float64Array): void {
    const last = this.count - 1;
    const follows = last >= 0 && this.ids[last] === cell && this.to[last] === row;
    if (!follows || (offsets[row] as number) < (offsets[row - 1] as number)) {
      this.ids[this.count] = cell;
      this.from[this.count++] = row;
    }
    this.to[this.count - 1] = row + 1;
  }

  flush(store: CellStore, { columns, times }: PartitionedBatch): void {
    store.update(columns, times, this);
    this.count = 0;
  }
}

interface GroupOptions {
  readonly inputs: readonly RowColumn[];
  /** The positions of the keys among the inputs. */
  readonly keys: readonly number[];
  /** The store is updated after this many runs, and a result batch has at most as many rows. */
  readonly maxRuns: number;
}

interface ValueGroupOptions extends GroupOptions {
  readonly grid: WindowGrid;
  /** The order of the windows. */
  readonly descending: boolean;
  readonly budget: MemoryBudget;
  readonly skipsEmptyRows: boolean;
  /** See `AggregateStep`. */
  readonly partitionKeys: number | undefined;
  /** Set if all rows form one group in each window. It then has a result row even without input. */
  readonly isOneGroup: boolean;
  /** Set if an aggregate must know where the rows of another group or device lie between those of a cell. */
  readonly interrupt: ((cell: number) => void) | undefined;
}

interface Group {
  readonly values: readonly (Key | null)[];
  readonly cell: number;
  /** The period in which its last row was. */
  period: number;
}

/** The memory of a window's map, of a group with its entry there, and of each key besides its characters. */
const WINDOW_BYTES = 200;
const GROUP_BYTES = 140;
const KEY_BYTES = 32;

const TOO_MANY_GROUPS = "it has too many groups, so round the keys, use longer windows, or narrow the time range";

/**
 * Has a cell for each window and combination of keys that occurs in a partition. The rows of a partition may come in any
 * order. Its groups are returned at its end, ordered by window and keys.
 */
export class ValueGroups implements Windowing {
  readonly #store: CellStore;
  readonly #options: ValueGroupOptions;
  readonly #keys: KeyReader;
  readonly #runs: PendingRuns;
  readonly #complete: CellList;
  readonly #valuePlaces: readonly number[];
  readonly #windows = new Map<number, Map<Key | null, Group>>();
  readonly #freeCells: number[] = [];
  #capacity = 0;
  #partition: Partition = { key: "", series: undefined };
  #groupBytes = 0;
  #inputPartition = "";
  /** Counts the changes of the keys and of the input partition. */
  #period = 0;

  constructor(store: CellStore, options: ValueGroupOptions) {
    this.#store = store;
    this.#options = options;
    this.#keys = new KeyReader(options.keys);
    this.#runs = new PendingRuns(options.maxRuns);
    this.#complete = new CellList(options.maxRuns);
    this.#valuePlaces = options.inputs.flatMap((column, at) => (isLength(column) ? [] : [at]));
  }

  *add(batch: PartitionedBatch): CellSteps {
    if (batch.rows === 0 || this.#options.grid.count === 0) return;
    const { base, offsets } = batch.times;
    const windows = this.#options.grid.inEra(base);
    const hasValue = this.#options.skipsEmptyRows ? rowsWithValues(batch, this.#valuePlaces) : undefined;
    this.#keys.begin(batch);
    const { partitionKeys } = this.#options;
    for (const [at, input] of batch.partitions.entries()) {
      if (input !== this.#inputPartition) this.#period++;
      this.#inputPartition = input;
      const key = partitionKeys === undefined ? input : firstKeysOf(input, partitionKeys);
      if (key !== this.#partition.key) {
        yield* this.#completePartition();
        this.#partition = { key, series: undefined };
      }
      let cell = 0;
      let windowOfCell = -1;
      for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
        if (hasValue?.[row] === 0) continue;
        if (this.#keys.read(row)) {
          windowOfCell = -1;
          this.#period++;
        }
        const end = windows.firstStartingAfter(offsets[row] as number);
        for (let window = windows.firstEndingFrom(offsets[row] as number); window < end; window++) {
          if (window !== windowOfCell) cell = this.#cellOf(window, batch);
          windowOfCell = window;
          this.#runs.add(cell, row, offsets);
          if (!this.#runs.isFull) continue;
          this.#runs.flush(this.#store, batch);
          yield;
        }
      }
      this.#runs.flush(this.#store, batch);
    }
    yield* this.#takeComplete();
  }

  *end(): CellSteps {
    const { isOneGroup, grid } = this.#options;
    if (isOneGroup && this.#windows.size === 0 && grid.count > 0) this.#addGroup(0);
    yield* this.#completePartition();
    yield* this.#takeComplete();
  }

  #cellOf(window: number, batch: PartitionedBatch): number {
    const known = this.#windows.get(window)?.get(this.#keys.id);
    const { interrupt } = this.#options;
    if (known !== undefined && interrupt !== undefined && known.period !== this.#period) {
      this.#runs.flush(this.#store, batch);
      interrupt(known.cell);
      known.period = this.#period;
    }
    return known?.cell ?? this.#addGroup(window);
  }

  /** Returns the cell of a new group with the current keys. */
  #addGroup(window: number): number {
    const { id, values } = this.#keys;
    const groups = this.#windows.get(window) ?? new Map<Key | null, Group>();
    let bytes = GROUP_BYTES + (groups.size === 0 ? WINDOW_BYTES : 0);
    // A text is in the values and in the id, with up to two bytes per character.
    for (const value of values) bytes += KEY_BYTES + (typeof value === "string" ? 4 * value.length : 0);
    this.#groupBytes += bytes;
    this.#options.budget.reserve(bytes, TOO_MANY_GROUPS);
    if (this.#freeCells.length === 0) this.#grow();
    const cell = this.#freeCells.pop() as number;
    groups.set(id, { values: values.slice(), cell, period: this.#period });
    this.#windows.set(window, groups);
    return cell;
  }

  #grow(): void {
    const added = Math.max(1, this.#capacity >>> 1);
    this.#options.budget.reserve(added * this.#store.cellBytes, TOO_MANY_GROUPS);
    for (let count = 0; count < added; count++) this.#freeCells.push(this.#capacity++);
    this.#store.resize(this.#capacity);
  }

  *#completePartition(): CellSteps {
    const { grid, descending, budget } = this.#options;
    const windows = new Uint32Array(this.#windows.keys()).sort();
    for (const window of descending ? windows.reverse() : windows) {
      const label = grid.label(window);
      const base = eraOf(label);
      const offset = Number(label - base);
      for (const { cell } of yield* sortGroups(Array.from(this.#windows.get(window)?.values() ?? []))) {
        if (!this.#complete.accepts(base)) yield* this.#takeComplete();
        this.#complete.add(this.#partition, base, offset, cell);
      }
    }
    this.#windows.clear();
    budget.release(this.#groupBytes);
    this.#groupBytes = 0;
  }

  *#takeComplete(): CellSteps {
    const complete = this.#complete.take();
    yield complete;
    if (complete === undefined) return;
    this.#store.release(complete.cells);
    for (const cell of complete.cells) this.#freeCells.push(cell);
  }
}

const GROUPS_PER_STEP = 2048;

/** A merge sort that pauses, because a million groups would block the event loop for a second. */
function* sortGroups(groups: Group[]): Generator<undefined, Group[]> {
  if (groups.length <= GROUPS_PER_STEP) return groups.sort(compareGroups);
  const left = yield* sortGroups(groups.slice(0, groups.length >>> 1));
  const right = yield* sortGroups(groups.slice(left.length));
  for (let at = 0, ofLeft = 0; at < groups.length; at++) {
    const a = left[ofLeft];
    const b = right[at - ofLeft];
    const takesLeft = b === undefined || (a !== undefined && compareGroups(a, b) <= 0);
    groups[at] = (takesLeft ? a : b) as Group;
    if (takesLeft) ofLeft++;
    if (at % GROUPS_PER_STEP === 0) yield;
  }
  return groups;
}

/** The default order of ORDER BY: NaN is the largest number, and nulls come last. */
function compareGroups(first: Group, second: Group): number {
  for (let at = 0; at < first.values.length; at++) {
    const a = first.values[at] ?? null;
    const b = second.values[at] ?? null;
    if (a === b || Object.is(a, b)) continue;
    if (a === null || b === null) return a === null ? 1 : -1;
    if (typeof a === "string") return comesBefore(a, b as string) ? -1 : 1;
    return a < (b as number | bigint) || Number.isNaN(b) ? -1 : 1;
  }
  return 0;
}

interface EpisodeOptions extends GroupOptions {
  /** The position in `keys` of the argument of EPISODE. There is no episode while it is null. */
  readonly subject: number;
  /** If true, there is none while it is false either. */
  readonly isCondition: boolean;
  /** See `AggregateStep`. */
  readonly lastPoint: bigint | undefined;
  /** If set, an episode ends wherever a window begins or ends, and there is none between windows. */
  readonly grid: WindowGrid | undefined;
}

interface Episode {
  readonly partition: Partition;
  readonly cell: number;
  readonly base: bigint;
  readonly offset: number;
}

/** Has a cell for each period in which the keys do not change. It needs ascending rows with their interval lengths. */
export class Episodes implements Windowing {
  readonly #store: CellStore;
  readonly #options: EpisodeOptions;
  readonly #keys: KeyReader;
  readonly #runs: PendingRuns;
  readonly #closed: Episode[] = [];
  /** By cell, the end of a closed episode. */
  readonly #ends: BigInt64Array;
  #open: Episode | undefined;
  #count = 0;
  /** The end of the open episode so far, as an offset from `#base`. */
  #end = 0;
  #base = 0n;
  /** The number of window starts and ends up to the previous row. */
  #boundaries = 0;

  constructor(store: CellStore, options: EpisodeOptions) {
    this.#store = store;
    this.#options = options;
    this.#keys = new KeyReader(options.keys);
    this.#runs = new PendingRuns(options.maxRuns);
    // Cells are reused in a circle: one for each run, and one for an episode that was open before them.
    this.#ends = new BigInt64Array(options.maxRuns + 1);
    store.resize(this.#ends.length);
  }

  *add(batch: PartitionedBatch): CellSteps {
    if (batch.rows === 0) return;
    const { inputs, subject, isCondition, grid } = this.#options;
    const { base, offsets } = batch.times;
    const windows = grid?.inEra(base);
    const lengths = doublesOf(columnAt(batch, inputs.findIndex(isLength)));
    const end = this.#base + BigInt(this.#end);
    if (eraOf(end) !== base) this.#close();
    this.#end = Number(end - base);
    this.#base = base;
    this.#keys.begin(batch);
    for (const [at, key] of batch.partitions.entries()) {
      if (key !== this.#open?.partition.key) this.#close();
      const partition = { key, series: undefined };
      for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
        const offset = offsets[row] as number;
        // If the previous interval ends before this row, WHERE has removed the time between them.
        if (this.#keys.read(row) || offset !== this.#end) this.#close();
        if (windows !== undefined) {
          const started = windows.firstStartingAfter(offset);
          const ended = windows.firstEndingFrom(offset);
          if (started + ended !== this.#boundaries) this.#close();
          this.#boundaries = started + ended;
          if (started <= ended) continue;
        }
        const value = this.#keys.values[subject] ?? null;
        if (value === null || (isCondition && value === 0)) continue;
        this.#open ??= { partition, cell: this.#count++ % this.#ends.length, base, offset };
        this.#end = offset + (lengths[row] as number);
        this.#runs.add(this.#open.cell, row, offsets);
        if (!this.#runs.isFull) continue;
        this.#runs.flush(this.#store, batch);
        yield* this.#completeClosed();
      }
    }
    this.#runs.flush(this.#store, batch);
    yield* this.#completeClosed();
  }

  end(): CellSteps {
    this.#close();
    return this.#completeClosed();
  }

  endsOf(cells: Uint32Array): Column {
    const values = BigInt64Array.from(cells, (cell) => this.#ends[cell] as bigint);
    return { type: DataType.INT64, values, present: undefined };
  }

  #close(): void {
    if (this.#open === undefined) return;
    this.#ends[this.#open.cell] = this.#base + BigInt(this.#end);
    this.#closed.push(this.#open);
    this.#open = undefined;
  }

  *#completeClosed(): CellSteps {
    const closed = this.#closed.splice(0);
    const complete = new CellList(this.#options.maxRuns);
    for (const { partition, cell, base, offset } of closed) {
      const start = base + BigInt(offset);
      // A point in the future holds for no time.
      if (this.#ends[cell] === start && start !== this.#options.lastPoint) continue;
      if (!complete.accepts(base)) yield complete.take();
      complete.add(partition, base, offset, cell);
    }
    yield complete.take();
    this.#store.release(Uint32Array.from(closed, ({ cell }) => cell));
  }
}
