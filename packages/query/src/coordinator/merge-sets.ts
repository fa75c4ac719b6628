import { RingtideError } from "@ringtide/common";
import { type AggregateName, aggregateResultType } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  DataType,
  emptyColumn,
  SeriesType,
  storedType,
  typeName,
} from "@ringtide/tsfile";
import { type NameStyle, nameOfItem } from "../expressions/name.ts";
import { finishPartials, mergePartials, partsOf } from "../functions/aggregates.ts";
import type {
  PlannedItem,
  ResolvedSeries,
  RowColumn,
  Rows,
  RowsPlan,
  SetsMerge,
  SetsMessage,
  SetsOperation,
} from "../model.ts";
import { checkAlias, typeOfMissing } from "../operators/columns.ts";
import { checkParts, type RoundingContext, recordLargeIntegers } from "../operators/common-type.ts";
import { joinRuns, rowsPerBatch } from "../operators/merge.ts";
import { SetLayout, type SetMeasurement } from "../operators/set-layout.ts";
import { type PartitionedBatch, partitioned } from "../partitions.ts";
import { tagIn } from "../plan/sets.ts";
import { comparePaths, isExact } from "../series.ts";
import { type TagSet, tagOperand } from "../set-batch.ts";
import type { GroupReply, QueryRun } from "./reply.ts";

/** Merges the groups' responses to a plan of `setRows`, and derives the columns from the series that they name. */
export function readSets(
  run: QueryRun,
  { source, descending }: RowsPlan,
  read: SetsMerge,
  replies: readonly GroupReply[],
): Rows {
  const { items, tags, maxRows, reversesSets } = read.operation;
  const tagKeys = read.items.map(({ expression }) => tagIn(expression));
  const numbers = tagKeys.flatMap((key, item) => (key === undefined ? [item] : []));
  const named = replies.flatMap(({ series }) => series).sort((a, b) => comparePaths(a.path, b.path));
  if (run.options.integerSources !== undefined) requireIntegers(named, new Set(run.options.integerSources));
  const layout = new SetLayout(items, named);
  const typesOf = ({ columns }: SetLayout) => [...columns.map(({ type }) => type), ...tags.map(() => DataType.TEXT)];
  const groups = replies.map((reply) => {
    const own = new SetLayout(items, reply.series);
    const places = [
      ...layout.columns.map((column) => own.placeOf(column)),
      ...tags.map((_, at) => own.columns.length + at),
    ];
    return { reply, types: typesOf(own), places };
  });
  const ofItems = Map.groupBy(layout.measurements, ({ item }) => item);
  const outputs = read.items.flatMap(({ alias }, item): Output[] => {
    const key = tagKeys[item];
    if (key === undefined)
      return outputsOf(
        source.items[numbers.indexOf(item)] as PlannedItem,
        item,
        ofItems.get(item),
        layout,
        source.rules,
      );
    const column = { name: alias ?? key, aggregate: undefined, item, key: tagOperand(key), type: DataType.TEXT };
    return [{ column, parts: [layout.columns.length + tags.indexOf(key)] }];
  });
  const hasPartials = items[0]?.name !== undefined;
  const beforeConversion = (values: Column, at: number): void =>
    recordLargeIntegers(values, layout.columns[at], run.findings);
  const plan = { descending, reversesSets, maxRows, hasPartials, types: typesOf(layout), beforeConversion };
  const context = { source, findings: run.findings };
  const batches = mergeSets(run, groups, plan, (merged) => resultBatch(merged, layout, outputs, context));
  return { columns: outputs.map(({ column }) => column), batches };
}

/** A statement that was translated for integers would cut off the fractions. */
function requireIntegers(series: readonly ResolvedSeries[], measurements: ReadonlySet<string>): void {
  for (const { path, measurement, type } of series)
    if ((type === DataType.DOUBLE || type === DataType.FLOAT) && measurements.has(measurement))
      throw new RingtideError("TYPE_CHANGED", `${path} became ${typeName(type)} while the statement ran: run it again`);
}

/** A column of the result, and the merged columns that it is made of. A missing measurement has none. */
interface Output {
  readonly column: RowColumn;
  readonly parts: readonly number[];
}

function outputsOf(
  planned: PlannedItem,
  item: number,
  found: readonly SetMeasurement[] | undefined,
  layout: SetLayout,
  style: NameStyle,
): Output[] {
  const { aggregate, alias, text } = planned;
  const columnOf = (key: string, type: SeriesType) => {
    return { name: alias ?? nameOfItem(planned, key, style), aggregate, item, key, type };
  };
  if (found === undefined)
    return isExact(`root.x.${text}`)
      ? [{ column: { ...columnOf(text, typeOfMissing({ aggregate })), isMissing: true }, parts: [] }]
      : [];
  checkAlias(alias, found.length);
  return found.map((one) => {
    if (aggregate === undefined) return { column: columnOf(one.measurement, one.type), parts: [layout.placeOf(one)] };
    const column = columnOf(one.measurement, SeriesType[aggregateResultType(aggregate, typeName(one.type))]);
    return { column, parts: partsOf(aggregate).map((part) => layout.placeOf({ ...one, aggregate: part })) };
  });
}

function resultBatch(
  batch: MergedRows,
  layout: SetLayout,
  outputs: readonly Output[],
  run: RoundingContext,
): PartitionedBatch {
  const { partitions, ends, runEnds } = batch;
  const { rows, times, columns } = runEnds === undefined ? batch : mergeTiedRows(batch, runEnds, layout);
  return { rows, times, partitions, ends, columns: outputs.map((output) => resultColumn(output, columns, rows, run)) };
}

/** Merges the partial aggregates that several groups have sent for the same set and window. */
function mergeTiedRows(
  batch: MergedRows,
  ends: readonly number[],
  { columns: sent }: SetLayout,
): Pick<PartitionedBatch, "rows" | "times" | "columns"> {
  const { columns } = batch;
  const targets = new Uint32Array(batch.rows);
  const offsets = new Float64Array(ends.length);
  for (let run = 0, row = 0; run < ends.length; run++) {
    offsets[run] = batch.times.offsets[row] as number;
    while (row < (ends[run] as number)) targets[row++] = run;
  }
  const merged = sent.map(({ aggregate, type, using }, at) => {
    const source = { values: columns[at] as Column, using: using.map((other) => columns[other] as Column), targets };
    return mergePartials(aggregate as AggregateName, type, ends.length, [source]);
  });
  return { rows: ends.length, times: { base: batch.times.base, offsets }, columns: merged };
}

function resultColumn(
  { column: { aggregate, type }, parts }: Output,
  merged: readonly Column[],
  rows: number,
  run: RoundingContext,
): Column {
  const columns = parts.map((at) => merged[at] as Column);
  if (columns[0] === undefined) return emptyColumn(type, rows);
  if (aggregate === undefined) return columns[0];
  checkParts(aggregate, columns, run);
  return finishPartials(aggregate, type, columns);
}

/** The response of one group, and where it has the merged columns. */
interface GroupSets {
  readonly reply: GroupReply;
  /** The types of the columns that the group sends. */
  readonly types: readonly SeriesType[];
  /** For each merged column, its position in the group's messages, or −1. */
  readonly places: readonly number[];
}

interface MergePlan extends Pick<SetsOperation, "maxRows" | "reversesSets"> {
  readonly descending: boolean;
  readonly types: readonly SeriesType[];
  /** True if the rows are partial aggregates, so that those of one set and time become one row. */
  readonly hasPartials: boolean;
  readonly beforeConversion: (values: Column, column: number) => void;
}

interface MergedRows extends PartitionedBatch {
  /**
   * Set if several groups have partial aggregates for one set and time. Row i of the result is then made of the rows
   * before `runEnds[i]`, and `ends` counts the rows of the result.
   */
  readonly runEnds: readonly number[] | undefined;
}

/** A place in a message: a row, or a set without rows. */
interface Place {
  readonly message: SetsMessage;
  readonly run: number;
  readonly row: number;
}

/** Compares the rows of one set by time and device. */
function compareRows({ message: a, row: i }: Place, { message: b, row: j }: Place): number {
  const [one, other] = [a.batch.times, b.batch.times];
  if (one.base !== other.base) return one.base < other.base ? -1 : 1;
  const distance = (one.offsets[i] as number) - (other.offsets[j] as number);
  if (distance !== 0 || a.devices.length === 0) return distance;
  return comparePaths(a.devices[a.deviceOfRow[i] as number] as string, b.devices[b.deviceOfRow[j] as number] as string);
}

/** The next row of one group. */
class Cursor implements Place {
  message!: SetsMessage;
  run = 0;
  row = 0;
  /** The set of the next row. Undefined if the message is used up. */
  set: TagSet | undefined;
  readonly #group: GroupSets;
  readonly #plan: MergePlan;

  constructor(group: GroupSets, plan: MergePlan) {
    this.#group = group;
    this.#plan = plan;
  }

  get batch(): SetsMessage["batch"] {
    return this.message.batch;
  }

  /** The remaining rows of the current set in this message. */
  get rowsLeft(): number {
    return (this.message.ends[this.run] as number) - this.row;
  }

  get hasRow(): boolean {
    return this.rowsLeft > 0;
  }

  /** Returns false if that was the end of the set's rows in this message. */
  advance(rows = 1): boolean {
    if (this.hasRow) this.row += rows;
    if (this.hasRow) return true;
    this.set = this.message.sets[++this.run];
    return false;
  }

  /** Leaves `set` undefined at the end of the response. After a failover, it skips the rows that were already sent. */
  async refill(): Promise<void> {
    const message: SetsMessage | undefined = this.message;
    const last = message && { message, run: message.sets.length - 1, row: message.batch.rows - 1 };
    while (this.set === undefined) {
      const next = await this.#group.reply.nextSets();
      if (next === undefined) return;
      this.#check(next.batch);
      this.message = next;
      this.run = 0;
      this.row = 0;
      this.set = next.sets[0];
      while (last !== undefined && this.set !== undefined && !this.#isAfter(last)) this.advance();
    }
  }

  /** Gives rows of this group the merged columns. */
  project({ rows, times, columns }: ColumnBatch): ColumnBatch {
    const blanks = new Map<SeriesType, Column>();
    const merged = this.#plan.types.map((type, at): Column => {
      const column = columns[this.#group.places[at] as number];
      if (column !== undefined) {
        // Reading the values of a tag column would expand it.
        if (column.type === type) return column;
        this.#plan.beforeConversion(column, at);
        return castColumn(column, typeName(type)) ?? column;
      }
      blanks.set(type, blanks.get(type) ?? emptyColumn(type, rows));
      return blanks.get(type) as Column;
    });
    return { rows, times, columns: merged };
  }

  #isAfter(last: Place): boolean {
    const { sets, ends } = last.message;
    const order = comparePaths(this.set as TagSet, sets[last.run] as TagSet);
    if (order !== 0 || !this.hasRow) return order === (this.#plan.reversesSets ? -1 : 1);
    return last.row < (ends[last.run - 1] ?? 0) || compareRows(this, last) * (this.#plan.descending ? -1 : 1) > 0;
  }

  #check({ columns }: ColumnBatch): void {
    const { types, reply } = this.#group;
    if (columns.length === types.length && types.every((type, at) => columns[at]?.type === storedType(type))) return;
    throw new RingtideError("FRAME_MALFORMED", `group ${reply.group} sent tag sets with other columns than it named`);
  }
}

/** Merges the responses of the groups by set, time and device. It holds one message per group. */
async function* mergeSets(
  { pacer }: QueryRun,
  groups: readonly GroupSets[],
  plan: MergePlan,
  finish: (merged: MergedRows) => PartitionedBatch,
): AsyncGenerator<PartitionedBatch> {
  let open = groups.map((group) => new Cursor(group, plan));
  const merger = new Merger(plan);
  for (;;) {
    const refills = open.filter(({ set }) => set === undefined).map((cursor) => cursor.refill());
    await (refills.length === 1 ? refills[0] : Promise.all(refills));
    open = open.filter(({ set }) => set !== undefined);
    if (open.length === 0) return;
    const batch = merger.take(open);
    if (batch.partitions.length > 0) yield finish(batch);
    if (pacer.isDue) await pacer.pace();
  }
}

/** The rows that one batch takes from the cursors, in order. */
class Picks {
  readonly runs: { readonly part: Cursor; readonly from: number; rows: number }[] = [];
  rows = 0;
  base: bigint | undefined;
  runEnds: number[] | undefined;

  get resultRows(): number {
    return this.runEnds?.length ?? this.rows;
  }

  /** Adds the cursor's next rows. With `isTied`, its next row belongs to the same result row as the previous one. */
  add(cursor: Cursor, rows: number, isTied: boolean): void {
    const last = this.runs.at(-1);
    if (last?.part === cursor && last.from + last.rows === cursor.row) last.rows += rows;
    else this.runs.push({ part: cursor, from: cursor.row, rows });
    if (isTied) {
      this.runEnds ??= Array.from({ length: this.rows }, (_, row) => row + 1);
      this.runEnds.pop();
    }
    if (this.runEnds !== undefined) for (let row = 1; row <= rows; row++) this.runEnds.push(this.rows + row);
    this.rows += rows;
  }
}

class Merger {
  readonly #plan: MergePlan;
  readonly #batchRows: number;
  /** The cursors whose rows come next. It is reused for all rows. */
  readonly #tied: Cursor[] = [];
  /** The latest set of the result, and how many more rows it may have. */
  #set: TagSet | undefined;
  #rowsLeft = 0;

  constructor(plan: MergePlan) {
    this.#plan = plan;
    this.#batchRows = rowsPerBatch(plan.types.length);
  }

  /** Takes rows until the message of a group is used up, or a batch is full. */
  take(open: readonly Cursor[]): MergedRows {
    const picks = new Picks();
    const partitions: TagSet[] = [];
    const ends: number[] = [];
    for (let set = this.#nextSet(open), hasRoom = true; hasRoom && set !== undefined; set = this.#nextSet(open)) {
      const isNew = set !== this.#set;
      if (isNew) this.#rowsLeft = this.#plan.maxRows ?? Number.POSITIVE_INFINITY;
      this.#set = set;
      const same = open.length === 1 ? open : open.filter((cursor) => cursor.set === set);
      const empty = same.find((cursor) => !cursor.hasRow);
      const before = picks.rows;
      if (empty === undefined) hasRoom = this.#pick(same, picks);
      else empty.advance();
      if (picks.rows === before && !(isNew && empty !== undefined)) continue;
      if (isNew || partitions.at(-1) !== set) partitions.push(set);
      ends[partitions.length - 1] = picks.resultRows;
    }
    const { rows, times, columns } = partitioned(joinRuns(picks.runs, ({ part }, slice) => part.project(slice)));
    return { rows, times, columns, partitions, ends, runEnds: picks.runEnds };
  }

  /** Undefined if a group must be read before the next set is known. */
  #nextSet(open: readonly Cursor[]): TagSet | undefined {
    let next: TagSet | undefined;
    for (const { set } of open) {
      if (set === undefined) return undefined;
      if (next === undefined || (this.#plan.reversesSets ? set > next : set < next)) next = set;
    }
    return next;
  }

  /** Picks rows of one set until a cursor has no more of them. Returns false if the batch must end. */
  #pick(same: readonly Cursor[], picks: Picks): boolean {
    while (this.#rowsLeft > 0) {
      const count = this.#findNext(same);
      const first = this.#tied[0] as Cursor;
      picks.base ??= first.batch.times.base;
      if (picks.rows >= this.#batchRows || picks.base !== first.batch.times.base) return false;
      // The rows of a set that only one group has need no comparisons.
      const rows = same.length === 1 ? Math.min(first.rowsLeft, this.#rowsLeft, this.#batchRows - picks.rows) : 1;
      this.#rowsLeft -= rows;
      let hasMore = true;
      for (let at = 0; at < count; at++) {
        const cursor = this.#tied[at] as Cursor;
        picks.add(cursor, rows, at > 0);
        if (!cursor.advance(rows)) hasMore = false;
      }
      if (!hasMore) return true;
    }
    for (const cursor of same) cursor.advance(cursor.rowsLeft);
    return true;
  }

  /** Puts the cursors that have the next result row at the start of `#tied`, and returns their number. */
  #findNext(same: readonly Cursor[]): number {
    const { descending, hasPartials } = this.#plan;
    let count = 0;
    for (const cursor of same) {
      const order = count === 0 ? -1 : (descending ? -1 : 1) * compareRows(cursor, this.#tied[0] as Cursor);
      if (order < 0) count = 0;
      if (order < 0 || (order === 0 && hasPartials)) this.#tied[count++] = cursor;
    }
    return count;
  }
}
