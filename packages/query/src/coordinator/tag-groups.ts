/*
 * Runs GROUP BY TAGS without a column per tag group. See `plan/streaming.ts`. Tag sets arrive one after another, but the
 * result is ordered by time, so it is buffered. If it does not fit, it is read in passes of as many windows as do.
 */

import { hasCode, hasWildcard, RingtideError } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  concatBatches,
  emptyColumn,
  isBytesType,
  isPresent,
  presenceBytes,
  type SeriesType,
  setBit,
  storedType,
  takeColumn,
  typeName,
} from "@ringtide/tsfile";
import type { TagValues } from "../api.ts";
import { batchBytes, rowsToRepeat, textColumn } from "../columns.ts";
import { nameOfItem } from "../expressions/name.ts";
import type { PlannedItem, RowColumn, Rows, RowsPlan, Source, Streaming, TagsStep } from "../model.ts";
import { aggregateTypeOf } from "../operators/aggregate-columns.ts";
import { noRows } from "../operators/columns.ts";
import { convertToSeconds } from "../operators/held/seconds.ts";
import { rowsPerBatch } from "../operators/merge.ts";
import { inTagOrder, TagColumns } from "../operators/tag-rows.ts";
import { type WindowGrid, windowsOrRange } from "../operators/window-grid.ts";
import { partitioned, startOf } from "../partitions.ts";
import { aggregateItems } from "../plan/select.ts";
import { fittingColumns, maxColumnsOf } from "../plan/streaming.ts";
import { checkFound, findSeries, type MatchedSeries } from "../series.ts";
import { type TagSet, unmarkedValues, valuesOfSet } from "../set-batch.ts";
import type { PlanRows, StepObserver } from "./observer.ts";
import type { OpenReplies, QueryRun } from "./reply.ts";
import {
  firstSeries,
  groupBytes,
  hasEmptyValue,
  needsLookups,
  reserveGroup,
  type SetsRequest,
  setsRequest,
  setsWith,
} from "./tag-group-sets.ts";
import { labelsOf, windowChunks } from "./window-chunks.ts";

/** The estimated memory of a value in a pass. */
const NUMBER_BYTES = 9;
const TEXT_BYTES = 128;
const ROW_BYTES = Uint32Array.BYTES_PER_ELEMENT;
/** A fragment lists the windows of its pass. */
const MAX_PASS_WINDOWS = 1024;
const PASS_ADVICE = "use ALIGN BY TAGS, or select fewer measurements";

/** Returns undefined if the plan should use its columns. Unless it `needsRows`, it reads no point before they are read. */
export async function readTagGroups(
  query: QueryRun,
  plan: RowsPlan,
  streaming: Extract<Streaming, { of: "tag sets" }>,
  observer: StepObserver,
  needsRows: boolean,
): Promise<PlanRows | undefined> {
  const { source } = plan;
  const { lastStep: step } = streaming;
  const first = await openFirst(query, plan, needsRows);
  // Tag sets need memory for each device, whereas the columns of a few groups do not.
  if (first === undefined) return undefined;
  const named = first.replies.map(({ series }) => series);
  const found = findSeries(source, named);
  const [example] = found.flat();
  const seriesCount = first.replies.reduce((count, reply) => count + (reply.seriesCount ?? 0), 0);
  // The columns convert types later, and name their own series in errors.
  const maxColumns =
    first.typeError === undefined
      ? maxColumnsOf(plan, streaming, found.flat(), query.options)
      : fittingColumns(query.options);
  if (example !== undefined && seriesCount <= maxColumns) {
    first.discard();
    return undefined;
  }
  checkFound(source, found);
  const ordersColumns = needsLookups(query) && source.items.some(({ text }) => hasWildcard(text));
  const firsts = ordersColumns ? await query.followUp((run) => firstSeries(run, source)) : [];
  const columns = columnsOf(
    source,
    step,
    found.map((series, at) => [...(firsts[at] ?? []), ...series]),
  );
  if (first.typeError !== undefined) throw first.typeError;
  const groups = new TagGroups(query, plan, found, columns.aggregates);
  const header = columns.finish();
  if (!(await groups.list(first))) return undefined;
  if (plan.steps.some(({ kind }) => kind === "notes"))
    await observer.beforeStep(noRows(), { kind: "notes" }, { query, source, found });
  if (example === undefined) return { ...noRows(), found };
  const tags = JSON.stringify(step.keys.map((_, key) => groups.exampleOf(key)));
  await observer.beforeStep(noRows(), step, { query, source, found: [[{ ...example, tags }]] });
  const rows = { columns: header, batches: groups.batches() };
  const seconds = plan.steps.find((one) => one.kind === "seconds");
  return { ...(seconds === undefined ? rows : convertToSeconds(rows, seconds)), found };
}

interface FirstResponse extends OpenReplies {
  readonly request: SetsRequest;
  /** Undefined if the response only lists the sets. */
  readonly windows: Uint32Array | undefined;
  /** Why the replicas have refused the aggregates. */
  readonly typeError?: unknown;
}

/** Asks for the whole result, if one fragment can. Returns undefined if the sets do not fit in the memory of a replica. */
async function openFirst(query: QueryRun, plan: RowsPlan, needsRows: boolean): Promise<FirstResponse | undefined> {
  const open = async (windows?: Uint32Array, typeError?: unknown): Promise<FirstResponse | undefined> => {
    const request = setsRequest(query, plan, windows);
    const opened = await query.openIfFits(request.fragments);
    return opened && { ...opened, request, windows, typeError };
  };
  const grid = windowsOrRange(plan.source.windows, plan.source.range);
  const [windows] = windowChunks(grid, MAX_PASS_WINDOWS, plan.descending);
  return await open(needsRows && windows?.length === grid.count ? windows : undefined).catch((error: unknown) => {
    if (!hasCode(error, "SQL_SEMANTIC")) throw error;
    return open(undefined, error);
  });
}

/** The columns follow the first series of each measurement. */
function columnsOf(source: Source, step: TagsStep, found: MatchedSeries): TagColumns {
  const columns = new TagColumns(step);
  for (const { name: aggregate, item, pattern } of aggregateItems(source))
    for (const series of found[pattern] ?? []) {
      const { measurement: key } = series;
      const name = nameOfItem(source.items[item] as PlannedItem, key, source.rules);
      columns.add({ name, aggregate, item, key, type: aggregateTypeOf(aggregate, series, false) });
    }
  return columns;
}

interface TagGroup {
  /** Counts the groups in the order of their sets. */
  readonly number: number;
  readonly set: TagSet;
  readonly values: TagValues;
}

/** The aggregates of all groups in some windows. */
interface Pass {
  /** In the order of the result. */
  readonly windows: Uint32Array;
  /** Row 0 is null. */
  readonly columns: readonly Column[];
  /** For each group by its number, the row of each window in ascending order. */
  readonly rows: Uint32Array;
  readonly sizeBytes: number;
}

class TagGroups {
  readonly #query: QueryRun;
  readonly #plan: RowsPlan;
  readonly #grid: WindowGrid;
  readonly #found: MatchedSeries;
  readonly #columns: readonly RowColumn[];
  readonly #groups: TagGroup[] = [];
  #numbers: ReadonlyMap<TagSet, number> | undefined;
  /** Set if the first response had all windows. */
  #onlyPass: Pass | undefined;
  /** See `setsWith`. */
  readonly #hasMeasurement = new Map<number, Uint8Array>();

  constructor(query: QueryRun, plan: RowsPlan, found: MatchedSeries, columns: readonly RowColumn[]) {
    this.#query = query;
    this.#plan = plan;
    this.#grid = windowsOrRange(plan.source.windows, plan.source.range);
    this.#found = found;
    this.#columns = columns;
  }

  /** Finds the groups, and keeps their aggregates if they fit. Returns false if the sets differ from the groups. */
  async list(first: FirstResponse): Promise<boolean> {
    const query = this.#query;
    const { source } = this.#plan;
    const read = first.request.read(first.replies);
    if (first.windows === undefined) await this.#addSets(read);
    else {
      this.#onlyPass = await this.#buffer(read, first.windows, (set) => this.#add(set), this.#freeBytes);
      if (this.#onlyPass === undefined) {
        first.discard();
        const request = setsRequest(query, this.#plan);
        await this.#addSets(request.read(await query.openSelect(request.fragments)));
      }
    }
    query.budget.reserve(this.#onlyPass?.sizeBytes ?? 0, PASS_ADVICE);
    for (const [at, key] of (needsLookups(query) ? (source.tagKeys ?? []) : []).entries())
      if (this.#groups.some(({ values }) => values[at] === null) && (await hasEmptyValue(query, source, key))) {
        query.budget.release(
          this.#groups.reduce((bytes, { set }) => bytes + groupBytes(set), this.#onlyPass?.sizeBytes ?? 0),
        );
        return false;
      }
    return true;
  }

  /** A value that some group has for a key. */
  exampleOf(key: number): string | null | undefined {
    return this.#groups.find(({ values }) => values[key] !== null)?.values[key];
  }

  async *batches(): AsyncGenerator<ColumnBatch> {
    const { budget, pacer } = this.#query;
    const { source, descending } = this.#plan;
    const groups = inTagOrder(this.#groups, source.rules);
    const numbers = Uint32Array.from(groups, ({ number }) => number);
    const tags = (source.tagKeys ?? []).map((_, key) =>
      textColumn(groups.map(({ values }) => values[key] ?? undefined)),
    );
    const longest = groups.reduce((length, { set }) => Math.max(length, set.length), 0);
    const maxRows = Math.min(rowsPerBatch(tags.length + this.#columns.length), rowsToRepeat(longest));
    for await (const pass of this.#onlyPass === undefined ? this.#passes() : [this.#onlyPass]) {
      const { windows } = pass;
      const labels = labelsOf(this.#grid, windows);
      for (let from = 0, all = windows.length * groups.length; from < all; from += maxRows) {
        if (pacer.isDue) await pacer.pace();
        const count = Math.min(maxRows, all - from);
        const positions = new Uint32Array(count);
        const rows = new Uint32Array(count);
        const offsets = new Float64Array(count);
        for (let row = 0; row < count; row++) {
          const window = Math.floor((from + row) / groups.length);
          const position = from + row - window * groups.length;
          const first = (numbers[position] as number) * windows.length;
          positions[row] = position;
          rows[row] = pass.rows[first + (descending ? windows.length - 1 - window : window)] as number;
          offsets[row] = labels.offsets[window] as number;
        }
        const columns = pass.columns.map((column) => takeColumn(column, rows));
        if (needsLookups(this.#query))
          await this.#addZeros(
            columns,
            positions.map((at) => numbers[at] as number),
          );
        const keys = tags.map((column) => takeColumn(column, positions));
        yield { rows: count, times: { base: labels.base, offsets }, columns: [...keys, ...columns] };
      }
      budget.release(pass.sizeBytes);
    }
  }

  /** Joining the batches of a pass copies them, so a pass gets half of the memory. */
  get #freeBytes(): number {
    const { maxBytes, usedBytes } = this.#query.budget;
    return (maxBytes - usedBytes) / 2;
  }

  get #numbered(): ReadonlyMap<TagSet, number> {
    this.#numbers ??= new Map(this.#groups.map(({ set, number }) => [set, number]));
    return this.#numbers;
  }

  async #addSets({ batches }: Rows): Promise<void> {
    for await (const batch of batches) for (const set of partitioned(batch).partitions) this.#add(set);
  }

  /** Returns the number of the last group. A response that starts again repeats the sets up to that one. */
  #add(set: TagSet): number {
    const groups = this.#groups;
    const last = groups.at(-1);
    if (last !== undefined && set <= last.set) return last.number;
    reserveGroup(this.#query, set);
    const values = needsLookups(this.#query) ? valuesOfSet(set).map((value) => value || null) : unmarkedValues(set);
    return groups.push({ number: groups.length, set, values }) - 1;
  }

  async *#passes(): AsyncGenerator<Pass> {
    const query = this.#query;
    const rowBytes = this.#columns.reduce((bytes, { type }) => bytes + valueBytes(type), ROW_BYTES);
    const fitting = Math.floor(this.#freeBytes / rowBytes / this.#groups.length);
    const maxWindows = Math.max(1, Math.min(fitting, MAX_PASS_WINDOWS));
    for (const windows of windowChunks(this.#grid, maxWindows, this.#plan.descending)) {
      const pass = await query.followUp(async (run) => {
        const request = setsRequest(run, this.#plan, windows);
        const read = request.read(await run.openSelect(request.fragments));
        // A group that was created after the query began is not in the result.
        const buffered = await this.#buffer(read, windows, (set) => this.#numbered.get(set), 2 * this.#freeBytes);
        for (const finding of run.findings.all) query.findings.add(finding);
        return buffered;
      });
      if (pass === undefined)
        throw new RingtideError(
          "QUERY_TOO_LARGE",
          `the query needs more than ${query.budget.maxBytes} bytes of memory: ${PASS_ADVICE}`,
        );
      query.budget.reserve(pass.sizeBytes, PASS_ADVICE);
      yield pass;
    }
  }

  /** Returns undefined as soon as the pass takes more than `maxBytes`. */
  async #buffer(
    { columns, batches }: Rows,
    windows: Uint32Array,
    numberOf: (set: TagSet) => number | undefined,
    maxBytes: number,
  ): Promise<Pass | undefined> {
    const places = new Map(
      columns.map(({ item, key, isMissing }, at) => [`${item} ${key}`, isMissing === true ? -1 : at]),
    );
    const project = (count: number, sent: readonly Column[]): ColumnBatch => ({
      rows: count,
      times: undefined,
      columns: this.#columns.map((column) =>
        withType(sent[places.get(`${column.item} ${column.key}`) ?? -1], column, count),
      ),
    });
    let rows = new Uint32Array(this.#groups.length * windows.length);
    const buffered = [project(1, [])];
    let bufferedRows = 1;
    let bufferedBytes = 0;
    for await (const next of batches) {
      const batch = partitioned(next);
      const groups = batch.partitions.map(numberOf);
      const projected = project(batch.rows, batch.columns);
      const cells = this.#groups.length * windows.length;
      bufferedBytes += batchBytes(projected);
      if (bufferedBytes + cells * ROW_BYTES > maxBytes) return undefined;
      rows = withLength(rows, cells);
      for (const [at, group] of groups.entries())
        for (let row = startOf(batch, at); group !== undefined && row < (batch.ends[at] as number); row++)
          rows[group * windows.length + (batch.times.offsets[row] as number)] = bufferedRows + row;
      buffered.push(projected);
      bufferedRows += batch.rows;
    }
    const sizeBytes = bufferedBytes + this.#groups.length * windows.length * ROW_BYTES;
    return { windows, columns: concatBatches(buffered).columns, rows, sizeBytes };
  }

  /** Sets the null counts of the groups that have the measurement to 0. `groups` has the group of each row. */
  async #addZeros(columns: Column[], groups: Uint32Array): Promise<void> {
    for (const [at, column] of this.#columns.entries()) {
      const counts = columns[at] as Column;
      if (column.aggregate !== "count" || counts.present === undefined) continue;
      const hasMeasurement =
        this.#hasMeasurement.get(at) ?? (await setsWith(this.#query, this.#plan, this.#found, column, this.#numbered));
      this.#hasMeasurement.set(at, hasMeasurement);
      const present = new Uint8Array(presenceBytes(groups.length));
      for (let row = 0; row < groups.length; row++)
        if (hasMeasurement[groups[row] as number] === 1 || isPresent(counts, row)) setBit(present, row);
      columns[at] = { ...counts, present };
    }
  }
}

function valueBytes(type: SeriesType): number {
  return isBytesType(storedType(type)) ? TEXT_BYTES : NUMBER_BYTES;
}

/** Grows an array by at least half, so that all copies together take linear time. */
function withLength(array: Uint32Array<ArrayBuffer>, length: number): Uint32Array<ArrayBuffer> {
  if (length <= array.length) return array;
  const grown = new Uint32Array(Math.max(length, Math.ceil(1.5 * array.length)));
  grown.set(array);
  return grown;
}

/** Series may be dropped or created between two passes, which can change the type that they have in common. */
function withType(sent: Column | undefined, { name, type }: RowColumn, rows: number): Column {
  if (sent === undefined) return emptyColumn(type, rows);
  const column = sent.type === storedType(type) ? sent : castColumn(sent, typeName(type));
  if (column !== undefined) return column;
  throw new RingtideError("TYPE_MISMATCH", `the type of ${name} changed during the query: run it again`);
}
