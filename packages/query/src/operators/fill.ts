import type { Literal } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  concatBatches,
  DataType,
  isBytesType,
  isPresent,
  type Point,
  parseDate,
  rowNumbers,
  rowsOf,
  SeriesType,
  storedType,
  takeRows,
  timeAt,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import type { FillRule } from "../fill-rule.ts";
import { dateOf } from "../functions/value-text.ts";
import type { RowColumn, Rows } from "../model.ts";
import {
  isPartitioned,
  mapBatches,
  type PartitionedBatch,
  partitioned,
  segmentsOf,
  startOf,
  withColumns,
} from "../partitions.ts";

/** Returns the rule for this type, or else the rule for its stored type, or else the rule for all types. */
export function ruleFor<Rule extends Pick<ColumnFill, "type">>(
  rules: readonly Rule[],
  type: SeriesType,
): Rule | undefined {
  const ruleOf = (named: SeriesType | undefined) => rules.find((rule) => rule.type === named);
  return ruleOf(type) ?? ruleOf(storedType(type)) ?? ruleOf(undefined);
}

export type Side = "before" | "after";

/**
 * Finds the nearest non-null window on that side of the range for each wanted column. A column is wanted if it is null
 * in the outermost window on that side.
 */
export type ValuesOutside = (side: Side, wanted: readonly boolean[]) => Promise<readonly (Point | undefined)[]>;

export interface FillOptions {
  readonly types: readonly SeriesType[];
  /** One rule per column. A column without a rule is not filled. */
  readonly rules: readonly (ColumnFill | undefined)[];
  readonly descending: boolean;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
  /** If undefined, fill values come only from rows of the result. */
  readonly outside: ((partition: string) => ValuesOutside) | undefined;
}

/**
 * Fills the nulls of each partition. If a rule needs a later value, rows are buffered until it arrives, within the memory
 * budget.
 */
export function fillRows(batches: AsyncGenerator<ColumnBatch>, options: FillOptions): AsyncGenerator<ColumnBatch> {
  const rules = options.rules.filter((rule) => rule !== undefined);
  if (rules.length === 0) return batches;
  if (rules.some(({ method }) => method !== "value")) return fillFromRows(batches, options);
  return mapBatches(batches, (batch) => fillBatch(partitioned(batch), options, [], []));
}

async function* fillFromRows(batches: AsyncIterable<ColumnBatch>, options: FillOptions): AsyncGenerator<ColumnBatch> {
  const { outside, pacer } = options;
  let filling: Filling | undefined;
  for await (const input of batches) {
    if (input.rows === 0) continue;
    const batch = partitioned(input);
    const looksOutside = (at: number) =>
      columnsToLookUp(batch, startOf(batch, at), sideOf("first", options), options).includes(true) ||
      columnsToLookUp(batch, (batch.ends[at] as number) - 1, sideOf("last", options), options).includes(true);
    for (const { rows, isComplete } of segmentsOf(batch, filling?.partition, outside && looksOutside)) {
      if (pacer.isDue) await pacer.pace();
      const partition = rows.partitions[0] as string;
      if (filling !== undefined && filling.partition !== partition) {
        yield* filling.end();
        filling = undefined;
      }
      if (isComplete) {
        yield fillBatch(rows, options, [], []);
        continue;
      }
      filling ??= new Filling(options, partition);
      if (filling.looksAhead) yield* filling.buffer(rows);
      else yield await filling.next(rows);
    }
  }
  if (filling?.looksAhead === true) yield* filling.end();
}

type Points = readonly (Point | undefined)[];

/** Takes the wanted columns of some partitions, and finds the last point of each before the range. */
type FindEarlier = (wanted: ReadonlyMap<string, readonly boolean[]>) => Promise<ReadonlyMap<string, Points>>;

/** The partitions of one search, and the rows that are buffered to collect them. */
const MAX_SEARCHED_PARTITIONS = 1024;
const MAX_READ_AHEAD_BYTES = 8 << 20;

/** Like `fillRows`, but the methods that repeat a value start with one from before the range. */
export function fillRowsFromEarlier(
  batches: AsyncGenerator<ColumnBatch>,
  options: FillOptions,
  find: FindEarlier,
): AsyncGenerator<ColumnBatch> {
  const found = new Map<string, Points>();
  const outside = (partition: string): ValuesOutside => {
    return (side) => {
      if (side === "after") return Promise.resolve([]);
      const points = found.get(partition) ?? [];
      found.delete(partition);
      return Promise.resolve(points);
    };
  };
  const rules = options.rules.map((rule) => (rule?.method === "linear" ? undefined : rule));
  return fillRows(findAhead(batches, { ...options, rules }, find, found), { ...options, outside });
}

/**
 * Returns the same rows, and adds the earlier points of each partition to `found` before `fillRows` asks for them.
 * It reads ahead, so that one search serves many partitions.
 */
async function* findAhead(
  batches: AsyncIterable<ColumnBatch>,
  options: FillOptions,
  find: FindEarlier,
  found: Map<string, Points>,
): AsyncGenerator<ColumnBatch> {
  const { budget, descending } = options;
  const maxBytes = Math.min(MAX_READ_AHEAD_BYTES, budget.maxBytes / 8);
  const wanted = new Map<string, readonly boolean[]>();
  const buffered: ColumnBatch[] = [];
  let bytes = 0;
  /** The last partition so far. With descending rows, its earliest row may be yet to come. */
  let open: string | undefined;
  const search = async (pending: string | undefined): Promise<readonly ColumnBatch[]> => {
    const complete = Array.from(wanted).filter(([partition]) => partition !== pending);
    for (const [partition] of complete) wanted.delete(partition);
    for (let from = 0; from < complete.length; from += MAX_SEARCHED_PARTITIONS) {
      const some = new Map(complete.slice(from, from + MAX_SEARCHED_PARTITIONS));
      for (const [partition, points] of await find(some)) found.set(partition, points);
    }
    budget.release(bytes);
    bytes = 0;
    return buffered.splice(0);
  };
  for await (const input of batches) {
    if (input.rows === 0) continue;
    const batch = partitioned(input);
    for (const [at, partition] of batch.partitions.entries()) {
      if (partition === open && !descending) continue;
      open = partition;
      const row = descending ? (batch.ends[at] as number) - 1 : startOf(batch, at);
      const columns = columnsToLookUp(batch, row, "before", options);
      if (columns.includes(true)) wanted.set(partition, columns);
      else wanted.delete(partition);
    }
    const pending = descending ? open : undefined;
    const count = wanted.size - Number(pending !== undefined && wanted.has(pending));
    buffered.push(batch);
    const size = batchBytes(batch);
    if (count === 0 || count >= MAX_SEARCHED_PARTITIONS || bytes + size > maxBytes || !isPartitioned(input))
      yield* await search(pending);
    else {
      budget.reserve(size);
      bytes += size;
    }
  }
  yield* await search(undefined);
}

/** `behind` and `ahead` have the nearest points in the rows that precede and follow the batch. */
function fillBatch(
  batch: PartitionedBatch,
  { rules, types, descending }: FillOptions,
  behind: Points,
  ahead: Points,
): ColumnBatch {
  const before = descending ? ahead : behind;
  const after = descending ? behind : ahead;
  const columns = rules.map((rule, at) => {
    if (rule === undefined) return columnAt(batch, at);
    return fillColumn({ batch, descending }, at, types[at] as SeriesType, rule, {
      before: before[at],
      after: after[at],
    });
  });
  return withColumns(batch, columns);
}

function sideOf(end: "first" | "last", { descending }: FillOptions): Side {
  return (end === "first") !== descending ? "before" : "after";
}

/** Returns true for each column that needs a value from outside the range. `row` is a partition's outermost one. */
function columnsToLookUp(
  batch: ColumnBatch,
  row: number,
  side: Side,
  { rules, types }: FillOptions,
): readonly boolean[] {
  return rules.map((rule, at) => {
    if (rule === undefined || rule.method === "value" || isPresent(columnAt(batch, at), row)) return false;
    if (rule.method === "previous") return side === "before";
    return rule.method === "untilLast" || isInterpolated(types[at] as SeriesType);
  });
}

interface BufferedBatch {
  readonly number: number;
  readonly batch: PartitionedBatch;
  /** The first non-null point of each column that has a rule. */
  readonly firsts: Points;
}

/** Fills one partition that may span batches. */
class Filling {
  readonly partition: string;
  /** True when a rule needs rows that come later. */
  readonly looksAhead: boolean;
  #buffered: BufferedBatch[] = [];
  #batches = 0;
  /** Maps each column whose rule needs later rows to the number of the last batch in which it has a value. */
  readonly #lastWith: Map<number, number>;
  readonly #options: FillOptions;
  /** The last point of each column in the rows already processed. Undefined before the first batch. */
  #behind: Points | undefined;

  constructor(options: FillOptions, partition: string) {
    const { rules, descending } = options;
    this.#options = options;
    this.partition = partition;
    const looking = rules.flatMap((rule, at) =>
      rule !== undefined && rule.method !== "value" && (descending || rule.method !== "previous") ? [at] : [],
    );
    this.#lastWith = new Map(looking.map((at) => [at, -1]));
    this.looksAhead = looking.length > 0;
  }

  /** Buffers a batch, and then fills and yields those that later rows can no longer affect. */
  async *buffer(batch: PartitionedBatch): AsyncGenerator<ColumnBatch> {
    this.#options.budget.reserve(batchBytes(batch));
    const number = this.#batches++;
    const firsts = this.#options.rules.map((rule, at) => rule && outermostPoint(batch, at, "first"));
    for (const at of this.#lastWith.keys()) if (firsts[at] !== undefined) this.#lastWith.set(at, number);
    this.#buffered.push({ number, batch, firsts });
    const open = this.#buffered.findIndex((buffered) => !this.#isComplete(buffered));
    const count = open < 0 ? this.#buffered.length : open;
    if (count === 0) return;
    const first = this.#buffered.slice(0, count);
    this.#buffered = this.#buffered.slice(count);
    const ahead = this.#options.rules.map(
      (_, at) => this.#buffered.find(({ firsts }) => firsts[at] !== undefined)?.firsts[at],
    );
    yield* this.#filled(first, ahead);
  }

  #isComplete({ number, batch }: BufferedBatch): boolean {
    for (const [at, lastWith] of this.#lastWith)
      if (lastWith <= number && !isPresent(columnAt(batch, at), batch.rows - 1)) return false;
    return true;
  }

  /** Fills one batch. `ahead` has the nearest points in the rows that follow it. */
  async next(batch: PartitionedBatch, ahead: Points = []): Promise<ColumnBatch> {
    const behind = this.#behind ?? (await this.#beyond(batch, "first"));
    this.#behind = this.#options.rules.map((rule, at) => rule && (outermostPoint(batch, at, "last") ?? behind[at]));
    return fillBatch(batch, this.#options, behind, ahead);
  }

  /** Fills and yields the remaining buffered batches. */
  async *end(): AsyncGenerator<ColumnBatch> {
    const last = this.#buffered.at(-1);
    if (last !== undefined) yield* this.#filled(this.#buffered, await this.#beyond(last.batch, "last"));
  }

  /** `beyond` has the nearest points that follow these batches. */
  async *#filled(buffered: readonly BufferedBatch[], beyond: Points): AsyncGenerator<ColumnBatch> {
    const { budget, pacer, rules } = this.#options;
    let ahead = beyond;
    const aheadOf = buffered.toReversed().map(({ firsts }) => {
      const found = ahead;
      ahead = rules.map((rule, at) => rule && (firsts[at] ?? found[at]));
      return found;
    });
    for (const { batch } of buffered) {
      if (pacer.isDue) await pacer.pace();
      const filled = await this.next(batch, aheadOf.pop());
      budget.release(batchBytes(batch));
      yield filled;
    }
  }

  /** Fetches the nearest points beyond that end of the result, for the columns that need them. */
  async #beyond(batch: ColumnBatch, end: "first" | "last"): Promise<Points> {
    const { outside } = this.#options;
    if (outside === undefined) return [];
    const side = sideOf(end, this.#options);
    const wanted = columnsToLookUp(batch, end === "first" ? 0 : batch.rows - 1, side, this.#options);
    return wanted.includes(true) ? await outside(this.partition)(side, wanted) : [];
  }
}

const ZERO: ColumnFill = {
  type: DataType.INT64,
  method: "value",
  value: { kind: "integer", value: 0n },
  before: undefined,
  after: undefined,
};

/** Replaces the nulls of counts with 0. */
export function zeroCounts({ columns, batches }: Rows, { budget, pacer }: Pick<FillOptions, "budget" | "pacer">): Rows {
  const rules = columns.map(({ aggregate }) => (aggregate?.startsWith("count") === true ? ZERO : undefined));
  const types = columns.map(({ type }) => type);
  return {
    columns: withConstantsDefined(columns, rules),
    batches: fillRows(batches, { types, rules, descending: false, outside: undefined, budget, pacer }),
  };
}

/** Clears `isMissing` of the columns that a constant fills. */
export function withConstantsDefined(columns: readonly RowColumn[], rules: FillOptions["rules"]): readonly RowColumn[] {
  return columns.map((column, at) => (rules[at]?.method === "value" ? { ...column, isMissing: false } : column));
}

/** How the columns of a type are filled. */
export interface ColumnFill extends Omit<FillRule, "method"> {
  readonly method: FillRule["method"] | "value";
  /** Set only for the method `value`. */
  readonly value?: Literal;
  /**
   * Tests whether a point is near enough. Set only for distances in calendar months, whose length depends on the row.
   * `before` and `after` are then upper bounds.
   */
  readonly isNear?: (pointTime: bigint, rowTime: bigint) => boolean;
}

/** The nearest non-null points before the earliest row of a batch and after the latest, if it has one partition. */
interface Edges {
  readonly before: Point | undefined;
  readonly after: Point | undefined;
}

interface FilledRows {
  readonly batch: PartitionedBatch;
  readonly descending: boolean;
}

/** Returns column `at` of the batch, with the nulls of each partition filled where the rule provides a value. */
function fillColumn(rows: FilledRows, at: number, type: SeriesType, rule: ColumnFill, edges: Edges): Column {
  const column = columnAt(rows.batch, at);
  if (column.present === undefined) return column;
  switch (rule.method) {
    case "value":
      return withConstant(column, valueAs(rule.value, type));
    case "previous":
    case "untilLast":
      return withPrevious(rows, column, rule, edges);
    case "linear":
      return withLines(rows, column, { ...rule, type }, edges);
  }
}

/** Converts the constant to the column's type, or returns undefined if the type cannot hold it. */
function valueAs(literal: Literal | undefined, type: SeriesType): Value | undefined {
  if (literal === undefined || literal.kind === "null") return undefined;
  const { kind, value } = literal;
  switch (type) {
    case DataType.BOOLEAN:
      return kind === "boolean" ? value : undefined;
    case DataType.INT32:
      return kind === "integer" && BigInt.asIntN(32, value) === value ? Number(value) : undefined;
    case DataType.INT64:
      return kind === "integer" ? value : undefined;
    case DataType.FLOAT:
      return kind === "integer" || kind === "decimal" ? floatOf(Number(value)) : undefined;
    case DataType.DOUBLE:
      return kind === "integer" || kind === "decimal" ? Number(value) : undefined;
    case SeriesType.TIMESTAMP:
      return kind === "integer" ? value : kind === "text" ? literal.ticks : undefined;
    case SeriesType.DATE:
      return dateOf(literal) ?? (kind === "integer" ? parseDate(literal.text ?? "") : undefined);
    case DataType.BLOB:
      return kind === "blob" ? value : undefined;
    case DataType.TEXT:
    case SeriesType.STRING:
      if (kind === "blob") return undefined;
      return kind === "text" ? value : (literal.text ?? String(value));
  }
}

function floatOf(value: number): number | undefined {
  const float = Math.fround(value);
  return Number.isFinite(float) || !Number.isFinite(value) ? float : undefined;
}

function withConstant(column: Column, value: Value | undefined): Column {
  if (value === undefined) return column;
  const rows = rowsOf(column);
  const sources = new Uint32Array(rows);
  for (let row = 0; row < rows; row++) sources[row] = isPresent(column, row) ? row : rows;
  return takeFrom(column, [value], sources);
}

function withPrevious(
  { batch, descending }: FilledRows,
  column: Column,
  { method, before: distance, isNear }: ColumnFill,
  { before, after }: Edges,
): Column {
  const { rows, times, ends } = batch;
  const sources = new Uint32Array(rows);
  const length = distance === undefined ? Number.POSITIVE_INFINITY : Number(distance);
  const last = after === undefined ? Number.NEGATIVE_INFINITY : Number(after.time - times.base);
  let start = 0;
  for (const end of ends) {
    let source = rows;
    /** The last time offset that the current value may fill. */
    let reach = before === undefined ? -1 : length;
    if (before !== undefined && distance !== undefined) reach = Number(before.time + distance - times.base);
    let filled = start;
    for (let i = start; i < end; i++) {
      const row = descending ? start + end - 1 - i : i;
      const offset = times.offsets[row] as number;
      if (isPresent(column, row)) {
        source = row;
        reach = offset + length;
        filled = i;
      }
      sources[row] = offset <= reach ? source : row;
      if (isNear !== undefined && sources[row] !== row) {
        const from = source === rows ? (before?.time ?? 0n) : timeOf(batch, source);
        if (!isNear(from, timeOf(batch, row))) sources[row] = row;
      }
    }
    for (let i = filled; method === "untilLast" && i < end; i++) {
      const row = descending ? start + end - 1 - i : i;
      if ((times.offsets[row] as number) > last) sources[row] = row;
    }
    start = end;
  }
  return takeFrom(column, [before?.value], sources);
}

interface Line extends ColumnFill {
  readonly type: SeriesType;
}

function withLines({ batch, descending }: FilledRows, column: Column, rule: Line, { before, after }: Edges): Column {
  const sources = rowNumbers(0, batch.rows);
  const values: Value[] = [];
  let start = 0;
  const rowAt = (i: number, end: number) => (descending ? start + end - 1 - i : i);
  for (const end of batch.ends) {
    for (let i = start, gap = start; i <= end; i++) {
      if (i < end && !isPresent(column, rowAt(i, end))) continue;
      const from = i === gap ? undefined : gap === start ? before : pointAt(batch, column, rowAt(gap - 1, end));
      const to = i === gap ? undefined : i === end ? after : pointAt(batch, column, rowAt(i, end));
      for (; gap < i; gap++) {
        const value = from && to && valueBetween(rule, [from, to], timeOf(batch, rowAt(gap, end)));
        if (value !== undefined) sources[rowAt(gap, end)] = batch.rows + values.push(value) - 1;
      }
      gap = i + 1;
    }
    start = end;
  }
  return values.length === 0 ? column : takeFrom(column, values, sources);
}

function valueBetween(
  { type, before, after, isNear }: Line,
  [from, to]: readonly [Point, Point],
  time: bigint,
): Value | undefined {
  if (before !== undefined && time - from.time > before) return undefined;
  if (after !== undefined && to.time - time > after) return undefined;
  if (isNear !== undefined && !(isNear(from.time, time) && isNear(to.time, time))) return undefined;
  return interpolate(type, [from, to], time);
}

function timeOf({ times }: ColumnBatch, row: number): bigint {
  return times === undefined ? 0n : timeAt(times, row);
}

function pointAt(batch: ColumnBatch, column: Column, row: number): Point | undefined {
  const value = valueAt(column, row);
  return value === null ? undefined : { time: timeOf(batch, row), value };
}

/** Returns the non-null point of column `at` that is nearest to that end of the batch. */
function outermostPoint(batch: ColumnBatch, at: number, end: "first" | "last"): Point | undefined {
  const column = columnAt(batch, at);
  for (let i = 0; i < batch.rows; i++) {
    const row = end === "first" ? i : batch.rows - 1 - i;
    if (isPresent(column, row)) return pointAt(batch, column, row);
  }
  return undefined;
}

/** Picks rows by index from the concatenation of `column` and `added`. */
function takeFrom(column: Column, added: readonly (Value | undefined)[], sources: Uint32Array): Column {
  const parts = [column, columnFromValues(column.type, added)].map(
    (part): ColumnBatch => ({ rows: rowsOf(part), times: undefined, columns: [part] }),
  );
  return columnAt(takeRows(concatBatches(parts), sources), 0);
}

/** True for types that can be interpolated. DATE cannot, because 20261231 is followed by 20270101. */
export function isInterpolated(type: SeriesType): boolean {
  return type !== DataType.BOOLEAN && type !== SeriesType.DATE && !isBytesType(storedType(type));
}

/** Interpolates linearly between two points. Returns undefined if the type cannot be interpolated. */
export function interpolate(
  type: SeriesType,
  [before, after]: readonly [Point, Point],
  time: bigint,
): Value | undefined {
  if (!isInterpolated(type)) return undefined;
  const passed = time - before.time;
  const whole = after.time - before.time;
  if (type === DataType.INT32 || storedType(type) === DataType.INT64) {
    const from = BigInt(before.value);
    // Truncate the increment toward zero, as IoTDB does, so that falling values do not drop too early.
    const value = from + ((BigInt(after.value) - from) * passed) / whole;
    return type === DataType.INT32 ? Number(value) : value;
  }
  const from = Number(before.value);
  const added = ((Number(after.value) - from) * Number(passed)) / Number(whole);
  if (Number.isFinite(added)) return from + added;
  // The difference of very large values has overflowed, so weight the two values by distance.
  const part = Number(passed) / Number(whole);
  return from * (1 - part) + Number(after.value) * part;
}
