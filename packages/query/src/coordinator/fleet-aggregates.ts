import { hasCode, hasWildcard, RingtideError } from "@ringtide/common";
import type { SelectItem } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  concatBatches,
  emptyColumn,
  isBytesType,
  isPresent,
  presenceBytes,
  rowNumbers,
  setBit,
  storedType,
  takeColumn,
  typeName,
  valueAt,
} from "@ringtide/tsfile";
import type { TagValues } from "../api.ts";
import { batchBytes, rowsToRepeat, textColumn } from "../columns.ts";
import { nameOfItem } from "../expressions/name.ts";
import { Accumulators, type AggregateCall } from "../functions/accumulators.ts";
import { partsOf } from "../functions/aggregates.ts";
import {
  type AggregateLevelsStep,
  type ComputeStep,
  type Operation,
  type PartSeries,
  type PlannedItem,
  type ResolvedSeries,
  type RowColumn,
  type Rows,
  type RowsPlan,
  type SetsOperation,
  type Source,
  type Streaming,
  type TagsStep,
  WHOLE,
} from "../model.ts";
import { aggregateLevels, asSeries, type Output } from "../operators/aggregate.ts";
import { aggregateTypeOf, columnKey, levelOfDevice } from "../operators/aggregate-columns.ts";
import { Aggregation } from "../operators/aggregation.ts";
import { arrangeColumns, noBatches, noRows } from "../operators/columns.ts";
import { copyRounding } from "../operators/common-type.ts";
import { computeColumns } from "../operators/compute.ts";
import { convertToSeconds } from "../operators/held/seconds.ts";
import { rowsPerBatch } from "../operators/merge.ts";
import { inTagOrder, TagColumns } from "../operators/tag-rows.ts";
import { runsOf } from "../operators/time-windows.ts";
import { type WindowGrid, windowsOrRange } from "../operators/window-grid.ts";
import { partitioned, startOf } from "../partitions.ts";
import { aggregateItems, findAgain } from "../plan/select.ts";
import { maxColumnsOf } from "../plan/streaming.ts";
import { intersectRanges, NO_TIMES } from "../ranges.ts";
import { COLUMN_BYTES, checkFound, findSeries, type MatchedSeries, skipKey } from "../series.ts";
import { type TagSet, valuesOfSet } from "../set-batch.ts";
import type { WindowSpec } from "../window-spec.ts";
import { Catalog } from "./catalog.ts";
import { readSets } from "./merge-sets.ts";
import type { StepObserver } from "./observer.ts";
import { plainFragment, type QueryRun } from "./reply.ts";

/* Runs GROUP BY TAGS, and aggregates of expressions by level, without a column per host. See `plan/streaming.ts`. */

interface FoundRows extends Rows {
  readonly found: MatchedSeries;
}

type RunPlan = (plan: RowsPlan) => Promise<Rows>;

/** Returns undefined if the plan should use its columns. That is decided from the schema, before any point is read. */
export async function streamFleet(
  query: QueryRun,
  plan: RowsPlan,
  streaming: Streaming,
  observer: StepObserver,
  runPlan: RunPlan,
): Promise<FoundRows | undefined> {
  if (streaming.of === "tag sets") {
    const streams = await query.followUp((run) => hasManyGroups(run, plan, streaming));
    return streams ? await readTagGroups(query, plan, streaming.lastStep, observer) : undefined;
  }
  const streams = await query.followUp((run) => hasManySeries(run, plan, streaming));
  return streams ? await readLevels(query, plan, streaming.compute, streaming.lastStep, observer, runPlan) : undefined;
}

async function hasManySeries(
  run: QueryRun,
  plan: RowsPlan,
  streaming: Extract<Streaming, { of: "devices" }>,
): Promise<boolean> {
  const { patterns, pathTags, groups, items } = findAgain(plan.source, run.cluster);
  const samples = await new Catalog(run).series(patterns, { groups, pathTags, range: NO_TIMES, onePerKind: true });
  const columnsPerSeries = Math.max(1, streaming.compute.items.length - items.length + 1);
  return run.received.series * columnsPerSeries > maxColumnsOf(plan, streaming, samples, run.options);
}

async function hasManyGroups(run: QueryRun, plan: RowsPlan, streaming: Streaming): Promise<boolean> {
  const sets = await openSets(run, plan, ONLY_SETS).catch((error: unknown) => {
    // Tag sets need memory for each device, whereas the columns of a few groups do not.
    if (!hasCode(error, "QUERY_TOO_LARGE")) throw error;
    return undefined;
  });
  if (sets === undefined) return false;
  const samples = sets.found.flat();
  const measurements = new Set(samples.map(({ measurement }) => measurement)).size;
  const maxColumns = maxColumnsOf(plan, streaming, samples, run.options);
  // Each data group sends its own columns for a tag group.
  const columnsPerGroup = Math.max(measurements, plan.source.items.length) * plan.source.groups.length;
  let groups = 0;
  for await (const batch of sets.batches) {
    groups += partitioned(batch).partitions.length;
    if (groups * columnsPerGroup > maxColumns) return true;
  }
  return false;
}

/** Divides the windows into chunks in the order of the result. The labels of a chunk are in one era. */
function* windowChunks(grid: WindowGrid, maxWindows: number, descending: boolean): Generator<Uint32Array> {
  for (let next = descending ? grid.count - 1 : 0; next >= 0 && next < grid.count; ) {
    const era = grid.labelsAround(next);
    const windows = descending
      ? rowNumbers(Math.max(era.from, next + 1 - maxWindows), next + 1).reverse()
      : rowNumbers(next, Math.min(era.to, next + maxWindows));
    yield windows;
    next += descending ? -windows.length : windows.length;
  }
}

function labelsOf(grid: WindowGrid, windows: Uint32Array): ColumnBatch["times"] {
  const labels = grid.labelsAround(windows[0] as number);
  return { base: labels.base, offsets: new Float64Array(windows).map((window) => labels.offsetOf(window)) };
}

/**
 * Computes the expressions device by device, and aggregates them with a partition for each level. The plan's own steps
 * then derive the columns from one device of each level and kind, so that names, order and notes stay the same.
 */
async function readLevels(
  query: QueryRun,
  plan: RowsPlan,
  compute: ComputeStep,
  step: AggregateLevelsStep,
  observer: StepObserver,
  runPlan: RunPlan,
): Promise<FoundRows> {
  const { source } = plan;
  const devices = await runPlan({
    ...plan,
    source: { ...source, byDevice: true },
    merge: { by: "device", alwaysStreams: true },
    steps: [{ kind: "measurements", listsSeries: true, ordersByFrom: false }, compute],
    streaming: undefined,
  });
  const levels = new LevelAggregation(query, windowsOrRange(source.windows, source.range), step, devices.columns);
  await levels.update(devices.batches);
  const series = levels.namedSeries();
  const found = findSeries(source, [series]);
  checkFound(source, found);
  if (plan.steps.some(({ kind }) => kind === "notes"))
    await observer.beforeStep(noRows(), { kind: "notes" }, { query, source, found });
  const { budget, pacer, notes, findings } = query;
  const run = {
    source,
    found,
    budget,
    pacer,
    notes,
    findings,
    inOrder: source.rules.order ?? (<T>(all: T): T => all),
  };
  const columns = series.map(
    ({ path, type }): RowColumn => ({ name: path, key: path, type, aggregate: undefined, item: WHOLE }),
  );
  const arranged = arrangeColumns({ columns, batches: noBatches() }, { kind: "columns", levels: undefined }, run);
  const computed = await computeColumns(arranged, compute, run);
  if (computed.foundNothing === true) return { ...computed, found };
  return { ...aggregateLevels(computed, step, run, (outputs) => levels.partials(outputs, computed.columns)), found };
}

/** Partial aggregates of the computed columns of devices, by level and window. */
class LevelAggregation {
  readonly #query: QueryRun;
  readonly #grid: WindowGrid;
  readonly #step: AggregateLevelsStep;
  readonly #calls: AggregateCall[] = [];
  /** The position in `#calls` of each item, partial aggregate and measurement. */
  readonly #places = new Map<string, number>();
  readonly #aggregation: Aggregation;
  /** By level name: its partition, and the first device of each kind. */
  readonly #levels = new Map<string, { readonly partition: number; readonly firstDevices: Map<string, string> }>();
  /** A kind is the JSON of a device's series. */
  readonly #kinds = new WeakMap<readonly PartSeries[], string>();

  constructor(query: QueryRun, grid: WindowGrid, step: AggregateLevelsStep, columns: readonly RowColumn[]) {
    this.#query = query;
    this.#grid = grid;
    this.#step = step;
    for (const [item, { name, inputs, parameters }] of step.items.entries())
      for (const [at, column] of columns.entries()) {
        if (column.item !== inputs[0] || column.isMissing === true) continue;
        const series = asSeries(column, item);
        // A type error should name the function of the statement, not one of its parts.
        aggregateTypeOf(name, series, query.rules.ranksAnyType);
        for (const part of partsOf(name)) {
          const type = aggregateTypeOf(part, series, query.rules.ranksAnyType);
          this.#places.set(columnKey(item, part, column.operands?.[0]?.key ?? ""), this.#calls.length);
          this.#calls.push({ name: part, inputs: [at], parameters, type });
        }
      }
    const types = columns.map(({ type }) => type);
    const accumulators = new Accumulators(this.#calls, types, (bytes, advice) => query.budget.reserve(bytes, advice));
    this.#aggregation = new Aggregation(accumulators, grid);
  }

  async update(batches: AsyncIterable<ColumnBatch>): Promise<void> {
    const { budget, pacer } = this.#query;
    let reservedBytes = 0;
    for await (const rows of batches) {
      const batch = partitioned(rows);
      const runs = runsOf(batch, (at) => this.#addDevice(batch.partitions[at] as string, batch.series?.[at] ?? []));
      for (const _ of this.#aggregation.update(batch.columns, batch.times, runs)) {
        budget.reserve(this.#aggregation.sizeBytes - reservedBytes);
        reservedBytes = this.#aggregation.sizeBytes;
        if (pacer.isDue) await pacer.pace();
      }
    }
  }

  /** Returns the partition of the device's level. */
  #addDevice(device: string, series: readonly PartSeries[]): number {
    const name = levelOfDevice(device, this.#step.levels);
    const level = this.#levels.get(name) ?? { partition: this.#levels.size, firstDevices: new Map<string, string>() };
    const kind = this.#kinds.get(series) ?? JSON.stringify(series, ["measurement", "type", "patterns"]);
    this.#kinds.set(series, kind);
    const first = level.firstDevices.get(kind);
    if (first === undefined) {
      this.#query.budget.reserve(series.length * COLUMN_BYTES);
      this.#levels.set(name, level);
    }
    // Columns follow the order of series paths, in which `d-1.s` precedes `d.s`.
    if (first === undefined || (device.startsWith(first) && `${device}.` < `${first}.`))
      level.firstDevices.set(kind, device);
    return level.partition;
  }

  /** The series that determine the columns. */
  namedSeries(): ResolvedSeries[] {
    return [...this.#levels.values()].flatMap(({ firstDevices }) =>
      [...firstDevices].flatMap(([kind, device]) =>
        (JSON.parse(kind) as PartSeries[]).map((one) => ({ ...one, device, path: `${device}.${one.measurement}` })),
      ),
    );
  }

  /** Returns the outputs for `inputs`, which are computed from the named series. Each stands for its whole level. */
  partials(outputs: readonly Output[], inputs: readonly RowColumn[]): Rows {
    const named = new Map(this.namedSeries().map((series) => [series.path, series]));
    const distinct = new Map<string, LevelOutput>();
    for (const { column, call } of outputs) {
      const { device, measurement } = named.get(
        inputs[call.inputs[0] as number]?.operands?.[0]?.key ?? "",
      ) as ResolvedSeries;
      const partition = this.#levels.get(levelOfDevice(device, this.#step.levels))?.partition as number;
      const place = this.#places.get(columnKey(column.item, call.name, measurement));
      // A measurement that was created after the query began has no call.
      if (place === undefined) continue;
      const { type } = this.#calls[place] as AggregateCall;
      distinct.set(`${partition} ${place}`, { column: { ...column, type }, partition, place });
    }
    const all = [...distinct.values()];
    return { columns: all.map(({ column }) => column), batches: this.#batches(all) };
  }

  async *#batches(outputs: readonly LevelOutput[]): AsyncGenerator<ColumnBatch> {
    const { pacer } = this.#query;
    const aggregation = this.#aggregation;
    for (const windows of windowChunks(this.#grid, rowsPerBatch(outputs.length), this.#step.descending)) {
      const columns = new Array<Column>(outputs.length);
      for (const [partition, own] of Map.groupBy(outputs.entries(), ([, output]) => output.partition)) {
        if (pacer.isDue) await pacer.pace();
        const results = aggregation.accumulators.finish(windows.map((window) => aggregation.cellOf(partition, window)));
        for (const [at, { place }] of own) columns[at] = results[place] as Column;
      }
      yield { rows: windows.length, times: labelsOf(this.#grid, windows), columns };
    }
  }
}

interface LevelOutput {
  readonly column: RowColumn;
  readonly partition: number;
  /** The position of its call. */
  readonly place: number;
}

interface TagGroup {
  readonly set: TagSet;
  readonly values: TagValues;
}

/** The memory of a tag group, without its characters. */
const GROUP_BYTES = 160;
/** The estimated memory of a value in a pass. */
const NUMBER_BYTES = 9;
const TEXT_BYTES = 128;
/** A fragment lists the windows of its pass. */
const MAX_PASS_WINDOWS = 1024;
const PASS_ADVICE = "use ALIGN BY TAGS, or select fewer measurements";

const ONLY_SETS: Partial<SetsOperation> = { items: [], keepsEmptySets: true, maxRows: 0 };

/** Lists the tag groups and derives the columns. The aggregates are read when the rows are. */
async function readTagGroups(
  query: QueryRun,
  plan: RowsPlan,
  step: TagsStep,
  observer: StepObserver,
): Promise<FoundRows | undefined> {
  const { source } = plan;
  const { found, batches } = await openSets(query, plan, ONLY_SETS);
  checkFound(source, found);
  if (plan.steps.some(({ kind }) => kind === "notes"))
    await observer.beforeStep(noRows(), { kind: "notes" }, { query, source, found });
  const hasWildcards = source.items.some(({ text }) => hasWildcard(text));
  const firsts = hasWildcards ? await query.followUp((run) => firstSeries(run, source)) : [];
  const columns = new TagColumns(step);
  for (const { name: aggregate, item, pattern } of aggregateItems(source))
    for (const series of [...(firsts[pattern] ?? []), ...(found[pattern] ?? [])]) {
      const { measurement: key } = series;
      const type = aggregateTypeOf(aggregate, series, false);
      columns.add({
        name: nameOfItem(source.items[item] as PlannedItem, key, source.rules),
        aggregate,
        item,
        key,
        type,
      });
    }
  const groups: TagGroup[] = [];
  let reservedBytes = 0;
  for await (const batch of batches)
    for (const set of partitioned(batch).partitions) {
      if (set === groups.at(-1)?.set) continue;
      const bytes = GROUP_BYTES + 2 * set.length;
      reservedBytes += bytes;
      query.budget.reserve(bytes, "use ALIGN BY TAGS, or select fewer devices");
      groups.push({ set, values: valuesOfSet(set).map((value) => (value === "" ? null : value)) });
    }
  const [series] = found.flat();
  if (series === undefined) return { ...noRows(), found };
  for (const [at, key] of step.keys.entries())
    if (groups.some(({ values }) => values[at] === null) && (await hasEmptyValue(query, source, key))) {
      query.budget.release(reservedBytes);
      return undefined;
    }
  const examples = step.keys.map((_, at) => groups.find(({ values }) => values[at] !== null)?.values[at]);
  await observer.beforeStep(noRows(), step, {
    query,
    source,
    found: [[{ ...series, tags: JSON.stringify(examples) }]],
  });
  const passes = new TagPasses(query, plan, found, inTagOrder(groups, source.rules), columns.aggregates);
  const rows = { columns: columns.finish(), batches: passes.batches() };
  const seconds = plan.steps.find((one) => one.kind === "seconds");
  return { ...(seconds === undefined ? rows : convertToSeconds(rows, seconds)), found };
}

/** Columns follow the first series of each measurement in path order. A response by tag set may name other series. */
async function firstSeries(run: QueryRun, source: Source): Promise<MatchedSeries> {
  const { patterns, pathTags, groups } = findAgain(source, run.cluster);
  const items = aggregateItems(source);
  const operation: Operation = { kind: "aggregate", items, windows: undefined, levels: [0] };
  // No series has the empty key, so all of them are in one tag group.
  const fragment = {
    ...plainFragment(run, { patterns, range: NO_TIMES }, operation),
    pathTags,
    held: source.held,
    tagKeys: [""],
  };
  const replies = await run.openSelect(new Map(groups.map((group) => [group, fragment])));
  return findSeries(
    source,
    replies.map(({ series }) => series),
  );
}

/** Reads the plan's series by the tag sets of its keys. */
async function openSets(query: QueryRun, plan: RowsPlan, read: Partial<SetsOperation>): Promise<FoundRows> {
  const source = findAgain(plan.source, query.cluster);
  const operation: SetsOperation = {
    kind: "sets",
    keys: source.tagKeys ?? [],
    items: aggregateItems(source),
    tags: [],
    windows: undefined,
    maxRows: undefined,
    reversesSets: false,
    keepsEmptySets: false,
    ...read,
  };
  const pathTags = source.pathTags && { ...source.pathTags, filtersDevices: true };
  const fragment = {
    ...plainFragment(query, source, operation),
    predicate: source.predicate,
    held: source.held,
    pathTags,
  };
  const replies = await query.openSelect(new Map(source.groups.map((group) => [group, fragment])));
  const items = source.items.map(
    ({ text, alias }): SelectItem => ({
      expression: { kind: "series", path: { text, place: { offset: 0, length: 0 } } },
      alias,
    }),
  );
  const rows = readSets(query, { ...plan, descending: false }, { by: "tag set", items, operation }, replies);
  return {
    ...rows,
    found: findSeries(
      source,
      replies.map(({ series }) => series),
    ),
  };
}

/** A tag set does not distinguish an empty value from a missing tag, but GROUP BY TAGS does. */
async function hasEmptyValue(query: QueryRun, source: Source, key: string): Promise<boolean> {
  const fragment = { ...plainFragment(query, source, { kind: "listTags", key, limit: 1 }), pathTags: source.pathTags };
  for (const reply of query.openAll(source.groups, fragment))
    for await (const { columns } of reply.batches()) if (valueAt(columns[0] as Column, 0) === "") return true;
  return false;
}

/** The aggregates of all groups in some windows. */
interface Pass {
  /** Row 0 is null. */
  readonly columns: readonly Column[];
  /** The row for each window and group, in the order of the result. */
  readonly rows: Uint32Array;
  readonly sizeBytes: number;
}

/** Tag sets arrive one after another, but the result is ordered by time. Each pass buffers as many windows as fit. */
class TagPasses {
  readonly #query: QueryRun;
  readonly #plan: RowsPlan;
  readonly #grid: WindowGrid;
  readonly #found: MatchedSeries;
  readonly #groups: readonly TagGroup[];
  readonly #positions = new Map<TagSet, number>();
  readonly #columns: readonly RowColumn[];
  /** For a column of counts, 1 for each group that has the measurement. The count of such a group is never null. */
  readonly #hasMeasurement = new Map<number, Uint8Array>();

  constructor(
    query: QueryRun,
    plan: RowsPlan,
    found: MatchedSeries,
    groups: readonly TagGroup[],
    columns: readonly RowColumn[],
  ) {
    this.#query = query;
    this.#plan = plan;
    this.#grid = windowsOrRange(plan.source.windows, plan.source.range);
    this.#found = found;
    this.#groups = groups;
    this.#columns = columns;
    for (const [at, { set }] of groups.entries()) this.#positions.set(set, at);
  }

  async *batches(): AsyncGenerator<ColumnBatch> {
    const { budget, pacer } = this.#query;
    const { source, descending } = this.#plan;
    const keys = source.tagKeys ?? [];
    const groups = this.#groups;
    const rowBytes = this.#columns.reduce(
      (bytes, { type }) => bytes + (isBytesType(storedType(type)) ? TEXT_BYTES : NUMBER_BYTES),
      Uint32Array.BYTES_PER_ELEMENT,
    );
    // Joining the batches of a pass copies them, so a pass gets half of the memory.
    const fitting = Math.floor((budget.maxBytes - budget.usedBytes) / 2 / rowBytes / groups.length);
    const longest = groups.reduce((length, { set }) => Math.max(length, set.length), 0);
    const maxRows = Math.min(rowsPerBatch(keys.length + this.#columns.length), rowsToRepeat(longest));
    for (const windows of windowChunks(this.#grid, Math.max(1, Math.min(fitting, MAX_PASS_WINDOWS)), descending)) {
      const pass = await this.#query.followUp((run) => this.#read(run, windows));
      budget.reserve(pass.sizeBytes, PASS_ADVICE);
      for (let from = 0; from < pass.rows.length; from += maxRows) {
        if (pacer.isDue) await pacer.pace();
        const rows = pass.rows.subarray(from, from + maxRows);
        const positions = rows.map((_, row) => (from + row) % groups.length);
        const columns = keys.map((_, key) =>
          textColumn(Array.from(positions, (at) => groups[at]?.values[key] ?? undefined)),
        );
        for (const [at, all] of pass.columns.entries()) {
          const column = takeColumn(all, rows);
          const lacksCounts =
            this.#columns[at]?.aggregate === "count" && positions.some((_, row) => !isPresent(column, row));
          columns.push(lacksCounts ? await this.#withZeros(column, at, positions) : column);
        }
        const times = labelsOf(
          this.#grid,
          rows.map((_, row) => windows[Math.floor((from + row) / groups.length)] as number),
        );
        yield { rows: rows.length, times, columns };
      }
      budget.release(pass.sizeBytes);
    }
  }

  async #read(run: QueryRun, windows: Uint32Array): Promise<Pass> {
    const { source, descending } = this.#plan;
    const ascending = Array.from(windows.toSorted());
    const firsts = ascending.map((window) => this.#grid.first(window));
    const lasts = ascending.map((window) => this.#grid.last(window));
    // With these labels, the time of a row is the position of its window.
    const listed: WindowSpec = { kind: "listed", firsts, lasts, labels: ascending.map((_, at) => BigInt(at)) };
    const range = intersectRanges(source.range, { from: firsts[0] as bigint, to: lasts.at(-1) as bigint });
    const read = await openSets(
      run,
      { ...this.#plan, source: { ...source, range } },
      { windows: source.windows && listed },
    );
    const places = new Map(
      read.columns.map(({ item, key, isMissing }, at) => [`${item} ${key}`, isMissing === true ? -1 : at]),
    );
    const project = (count: number, sent: readonly Column[]): ColumnBatch => {
      const columns = this.#columns.map((column) =>
        withType(sent[places.get(`${column.item} ${column.key}`) ?? -1], column, count),
      );
      return { rows: count, times: undefined, columns };
    };
    const rows = new Uint32Array(windows.length * this.#groups.length);
    run.budget.reserve(rows.byteLength, PASS_ADVICE);
    const buffered = [project(1, [])];
    let bufferedRows = 1;
    for await (const next of read.batches) {
      const batch = partitioned(next);
      for (const [at, set] of batch.partitions.entries()) {
        const group = this.#positions.get(set);
        // A group that was created after the query began is not in the result.
        if (group === undefined) continue;
        for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
          const window = batch.times.offsets[row] as number;
          rows[(descending ? windows.length - 1 - window : window) * this.#groups.length + group] = bufferedRows + row;
        }
      }
      const projected = project(batch.rows, batch.columns);
      run.budget.reserve(batchBytes(projected), PASS_ADVICE);
      buffered.push(projected);
      bufferedRows += batch.rows;
    }
    copyRounding(run.findings, this.#query.findings);
    const joined = concatBatches(buffered);
    return { columns: joined.columns, rows, sizeBytes: rows.byteLength + batchBytes(joined) };
  }

  /** Sets the null counts of the groups that have the measurement to 0. `groups` has the group of each row. */
  async #withZeros(counts: Column, at: number, groups: Uint32Array): Promise<Column> {
    const hasMeasurement = this.#hasMeasurement.get(at) ?? (await this.#groupsWith(this.#columns[at] as RowColumn));
    this.#hasMeasurement.set(at, hasMeasurement);
    const present = new Uint8Array(presenceBytes(groups.length));
    for (let row = 0; row < groups.length; row++)
      if (hasMeasurement[groups[row] as number] === 1 || isPresent(counts, row)) setBit(present, row);
    return { ...counts, present };
  }

  /** Lists the tag sets again, without the series of all other columns. */
  async #groupsWith({ item, key }: RowColumn): Promise<Uint8Array> {
    const { source } = this.#plan;
    const others = source.patterns.flatMap((pattern, at) =>
      (this.#found[at] ?? [])
        .filter(({ measurement }) => measurement !== key || source.items[item]?.patterns.includes(at) !== true)
        .map((series) => skipKey(pattern, series)),
    );
    const mask = new Uint8Array(this.#groups.length);
    this.#query.budget.reserve(mask.byteLength);
    if (others.length === 0) return mask.fill(1);
    const pathTags = source.pathTags && {
      ...source.pathTags,
      skipped: new Set([...(source.pathTags.skipped ?? []), ...others]),
    };
    await this.#query.followUp(async (run) => {
      const { batches } = await openSets(run, { ...this.#plan, source: { ...source, pathTags } }, ONLY_SETS);
      for await (const batch of batches)
        for (const set of partitioned(batch).partitions) {
          const group = this.#positions.get(set);
          if (group !== undefined) mask[group] = 1;
        }
    });
    return mask;
  }
}

/** Series may be dropped or created between two passes, which can change the type that they have in common. */
function withType(sent: Column | undefined, { name, type }: RowColumn, rows: number): Column {
  if (sent === undefined) return emptyColumn(type, rows);
  const column = sent.type === storedType(type) ? sent : castColumn(sent, typeName(type));
  if (column !== undefined) return column;
  throw new RingtideError("TYPE_MISMATCH", `the type of ${name} changed during the query: run it again`);
}
