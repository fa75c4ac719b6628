import { findPrefix, lastNodeOf, PathPattern, splitPath } from "@ringtide/common";
import { isDeviceKey } from "@ringtide/engine";
import { type ExplainDeletionStatement, type SummaryStatement, seriesIn } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  concatBatches,
  DataType,
  takeRows,
  type Value,
  valuesIn,
} from "@ringtide/tsfile";
import type { QueryStatement, ResultSet, SeriesOrder } from "../api.ts";
import { textColumn } from "../columns.ts";
import { limitRows } from "../operators/limit.ts";
import { sortRows } from "../operators/sort.ts";
import { childPath, devicesBelow, semantic } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { comparePaths } from "../series.ts";
import { browse, hasRows } from "./browse.ts";
import { explainDeletion } from "./explain-deletion.ts";
import { batchRows, type KeyedRow, limitKeys, mergeByKey, rowsOf } from "./keyed-rows.ts";
import { mergePaths } from "./merge-paths.ts";
import { noteUnknownKey } from "./missing-paths.ts";
import { ClosingBatches, type GroupReply, plainFragment, type QueryRun, showResult } from "./reply.ts";
import { summary } from "./summary.ts";
import { openTagLists } from "./tag-lists.ts";

type ShowStatement = Exclude<QueryStatement, { kind: "select" | "explain" | "explainDeletion" | "summary" }>;

const { TEXT, INT32 } = DataType;
type Row = readonly (Value | null)[];
type Rows = AsyncIterable<readonly Row[]>;
type Batches = AsyncIterable<ColumnBatch>;
type KeyedRows = AsyncIterable<readonly KeyedRow[]>;

/** Runs SHOW or COUNT. A path also covers its subtree, unless the dialect has `fixesDepth`. */
export async function show(
  run: QueryRun,
  statement: ShowStatement | SummaryStatement | ExplainDeletionStatement,
): Promise<ResultSet> {
  if (statement.kind === "explainDeletion") return explainDeletion(run, statement);
  if (statement.kind === "summary") return summary(run, statement);
  const { show: dressed } = run.rules;
  const fixesDepth = run.rules.fixesDepth || "hasFixedDepth" in statement;
  const path = statement.path && { ...statement.path, text: `${statement.path.text}${fixesDepth ? "!" : ""}` };
  const result = await showOwn(run, { ...statement, path });
  return dressed?.(statement.kind, result, (device) => run.cluster.ttlMsOf?.(device)) ?? result;
}

async function showOwn(run: QueryRun, statement: ShowStatement): Promise<ResultSet> {
  switch (statement.kind) {
    case "showStorageGroup":
      return texts(run, [statement.column], storageGroups(run, statement.path?.text));
    case "showTimeseries":
      return await showTimeseries(run, statement);
    case "showDevices":
      return await showDevices(run, statement);
    case "showChildPaths":
    case "showChildNodes":
      return await showChildren(run, statement);
    case "showTags":
      return await showTags(run, statement);
    case "countStorageGroups":
      return oneNumber(run, numberOf(storageGroups(run, statement.path?.text)));
    case "countDevices":
      return oneNumber(run, rowsIn(await browse(run, statement, ALL_DEVICES)));
    case "countNodes":
      return oneNumber(run, countNodes(run, new PathPattern(statement.path?.text ?? "root"), statement.level));
    case "countTimeseries":
      return await countTimeseries(run, statement);
  }
}

const ALL_DEVICES = { kind: "listDevices", limit: undefined } as const;

/** Ranks a device so that devices sort in the order of their series. */
function below(device: string): string {
  return `${device}.`;
}

async function numberOf(rows: AsyncIterable<readonly unknown[]>): Promise<number> {
  let count = 0;
  for await (const some of rows) count += some.length;
  return count;
}

/** A device belongs to one group, so counting needs no merge. */
async function rowsIn(replies: readonly GroupReply[]): Promise<number> {
  let count = 0;
  const countRows = async (reply: GroupReply) => {
    for await (const { rows } of reply.batches()) count += rows;
  };
  await Promise.all(replies.map(countRows));
  return count;
}

function oneNumber(run: QueryRun, number: Promise<number>): ResultSet {
  // avoids an unhandled rejection if the result is never read; a reader still gets the error
  number.catch(() => undefined);
  const rows = async function* (): AsyncGenerator<Row[]> {
    yield [[await number]];
  };
  const batches = batchRows(rows(), [INT32]);
  return { ...showResult([{ name: "count", type: INT32 }]), batches: new ClosingBatches(run, batches) };
}

function maxRows(offset: number, limit: number | undefined): number | undefined {
  return limit === undefined ? undefined : offset + limit;
}

function texts(run: QueryRun, names: readonly string[], rows: Rows): ResultSet {
  const batches = batchRows(
    rows,
    names.map(() => TEXT),
  );
  return textResult(run, names, batches);
}

function textResult(run: QueryRun, names: readonly string[], batches: AsyncGenerator<ColumnBatch>): ResultSet {
  return { ...showResult(names.map((name) => ({ name, type: TEXT }))), batches: new ClosingBatches(run, batches) };
}

async function* storageGroups(run: QueryRun, path: string | undefined): AsyncGenerator<KeyedRow[]> {
  const { order, partialNamesInSelectOnly } = run.rules;
  const pattern = new PathPattern(path ?? "root");
  if (partialNamesInSelectOnly && pattern.hasPartialNames) return;
  const groups = run.cluster
    .storageGroups(pattern.prefixPath)
    .filter((group) => pattern.matchesPrefixOf(splitPath(group)));
  const sorted = groups.sort(comparePaths).map((group) => ({ path: group }));
  yield (order?.(sorted) ?? sorted).map((group) => [group.path]);
}

/** The memory per name in a set, excluding its text. */
const NAME_BYTES = 64;

async function showDevices(
  run: QueryRun,
  statement: Extract<ShowStatement, { kind: "showDevices" }>,
): Promise<ResultSet> {
  const { offset, limit, groupColumn, isDetailed = run.rules.showsDetails } = statement;
  const replies = await browse(run, statement, { kind: "listDevices", limit: maxRows(offset, limit) });
  const devices = limitKeys(mergeByKey(replies, below), { offset, limit });
  const groupOf = storageGroupsOf(run, statement.path?.text);
  const names = ["devices", ...(groupColumn === undefined ? [] : [groupColumn]), ...(isDetailed ? DEVICE_DETAILS : [])];
  const rowOf = ([device, isAligned, template = null]: KeyedRow): Row => {
    const details = [isAligned ?? "false", template];
    return groupColumn === undefined ? [device, ...details] : [device, groupOf(device), ...details];
  };
  return texts(
    run,
    names,
    eachOf(devices, (some) => some.map(rowOf)),
  );
}

async function showTimeseries(
  run: QueryRun,
  statement: Extract<ShowStatement, { kind: "showTimeseries" }>,
): Promise<ResultSet> {
  const { path, offset, limit, isLatestFirst, where, isDetailed = run.rules.showsDetails } = statement;
  // All clients expect the results of a tag search in path order.
  const order = where?.kind === "tag" ? undefined : run.rules.order;
  const most = order !== undefined || isLatestFirst === true ? undefined : maxRows(offset, limit);
  const listed = mergePaths(await browse(run, statement, { kind: "listSeries", limit: most }), run.pacer);
  const inPlace = order === undefined ? listed : inOrder(listed, order);
  const found = isLatestFirst === true ? inLatestOrder(run, path?.text ?? "root", listed) : inPlace;
  const groupOf = storageGroupsOf(run, path?.text);
  const extra = run.options.listsSettings ? STORED_SETTINGS : isDetailed ? DETAILS : undefined;
  const batches = eachOf(limitRows(found, offset, limit), (batch) => seriesRows(batch, groupOf, extra));
  return textResult(run, [...SERIES_COLUMNS, ...(extra?.names ?? [])], batches);
}

/** The most columns in a replica's list of series. */
const LISTED_COLUMNS = 9;

function inLatestOrder(run: QueryRun, path: string, batches: Batches): Batches {
  const types = new Array<DataType>(LISTED_COLUMNS).fill(TEXT);
  return batchRows(latestFirst(run, path, eachOf(batches, rowsOf)), types);
}

/** Any order other than path order requires all series in memory, so larger results stay in path order. */
const MAX_ORDERED = 10_000;

/** Sorts the series by `order`, unless there are more than MAX_ORDERED. */
async function* inOrder(batches: Batches, order: SeriesOrder): AsyncGenerator<ColumnBatch> {
  const held: ColumnBatch[] = [];
  let rows = 0;
  for await (const batch of batches) {
    held.push(batch);
    rows += batch.rows;
    if (rows > MAX_ORDERED) yield* held.splice(0);
  }
  if (held.length === 0) return;
  const all = concatBatches(held);
  const series = rowsOf(all).map((values, row) => ({ path: values[0], number: Number(values[4]), row }));
  yield takeRows(
    all,
    Uint32Array.from(order(series), ({ row }) => row),
  );
}

async function* eachOf<From, To>(items: AsyncIterable<From>, map: (item: From) => To): AsyncGenerator<To> {
  for await (const item of items) yield map(item);
}

/** Returns a function that finds the storage group of a path. It is fastest for paths in order. */
function storageGroupsOf(run: QueryRun, pattern = "root"): (path: string) => string | null {
  const groups = new Set(run.cluster.storageGroups(new PathPattern(pattern).prefixPath));
  let last: string | undefined;
  return (path) => {
    if (last === undefined || path[last.length] !== "." || !path.startsWith(last))
      last = findPrefix(path, (prefix) => groups.has(prefix));
    return last ?? null;
  };
}

async function showChildren(
  run: QueryRun,
  { kind, path, offset = 0, limit }: Extract<ShowStatement, { kind: "showChildPaths" | "showChildNodes" }>,
): Promise<ResultSet> {
  const pattern = new PathPattern(path?.text ?? "root");
  if (pattern.nodes.includes("**")) throw semantic("SHOW CHILD PATHS and NODES support * but not **");
  const paths = childPaths(run, pattern, await browse(run, { path }, { kind: "listChildren" }));
  const children = limitKeys(kind === "showChildNodes" ? lastNodes(run, paths) : paths, { offset, limit });
  if (kind === "showChildNodes") return texts(run, ["child nodes"], children);
  if (!run.rules.hasChildTypes) return texts(run, ["child paths"], children);
  return texts(run, ["child paths", "node types"], withNodeTypes(run, `${pattern.path}.*!`, children));
}

/** The path always covers its subtree, because IoTDB has no such statement whose rules could apply. */
async function showTags(run: QueryRun, statement: Extract<ShowStatement, { kind: "showTags" }>): Promise<ResultSet> {
  const { key, tagCondition, offset, limit } = statement;
  const path = statement.path?.text ?? "root";
  const replies = openTagLists(run, path, { key, tagCondition, limit: maxRows(offset, limit) });
  if (!(await hasRows(replies)) && run.rules.hasNotes)
    await noteUnknownKey(run, path, [
      ...(key === undefined ? [] : [key]),
      ...seriesIn(tagCondition).map(({ text }) => text),
    ]);
  return texts(run, [key === undefined ? "key" : "value"], limitKeys(mergeByKey(replies), { offset, limit }));
}

/** Adds the node type of each child. */
async function* withNodeTypes(run: QueryRun, pattern: string, children: KeyedRows): AsyncGenerator<Row[]> {
  const types = new Map<string, string>();
  const note = (name: string, type: string) => {
    if (!types.has(name)) run.budget.reserve(NAME_BYTES + 2 * name.length);
    types.set(name, type);
  };
  for await (const some of mergeByKey(await browse(run, { path: { text: pattern } }, ALL_DEVICES), below))
    for (const [device] of some) note(device, "DEVICE");
  for await (const some of mergeByKey(
    await browse(run, { path: { text: pattern } }, { kind: "listSeries", limit: undefined }),
  ))
    for (const [series] of some) note(series, "TIMESERIES");
  for (const group of run.cluster.storageGroups(new PathPattern(pattern).prefixPath)) note(group, "DATABASE");
  for await (const some of children) yield some.map(([child]) => [child, types.get(child) ?? "INTERNAL"]);
}

async function* lastNodes({ budget }: QueryRun, paths: KeyedRows): AsyncGenerator<KeyedRow[]> {
  const seen = new Set<string>();
  for await (const some of paths) {
    const added = Array.from(new Set(some.map(([path]) => lastNodeOf(path))).difference(seen));
    for (const node of added) {
      budget.reserve(NAME_BYTES + 2 * node.length);
      seen.add(node);
    }
    yield added.map((node) => [node]);
  }
}

/** Yields the children of a path in order and with repeats, including storage groups that have no series. */
async function* childPaths(
  run: QueryRun,
  pattern: PathPattern,
  replies: readonly GroupReply[],
): AsyncGenerator<KeyedRow[]> {
  const groups = run.cluster
    .storageGroups(pattern.prefixPath)
    .flatMap((group) => childPath(pattern, splitPath(group)) ?? []);
  const left = groups.sort(comparePaths).reverse();
  for await (const some of mergeByKey(replies)) {
    const rows: KeyedRow[] = [];
    for (const row of some) {
      while (left.length > 0 && (left.at(-1) as string) <= row[0]) rows.push([left.pop() as string]);
      rows.push(row);
    }
    yield rows;
  }
  yield left.reverse().map((child) => [child]);
}

/** Counts the nodes at the level that match or have a match below them, including empty storage groups. */
async function countNodes(run: QueryRun, pattern: PathPattern, level: number): Promise<number> {
  const groups = run.cluster.storageGroups(pattern.prefixPath).map(splitPath);
  const withoutSeries = new Set(groups.flatMap((group) => nodeAt(pattern, group, level) ?? []));
  let count = 0;
  for await (const some of nodesWithSeries(run, pattern, level))
    for (const [node] of some) {
      withoutSeries.delete(node);
      count++;
    }
  return count + withoutSeries.size;
}

/** Returns the path's node at the level, if the path or one of its ancestors at or below that level matches. */
function nodeAt(pattern: PathPattern, path: readonly string[], level: number): string | undefined {
  for (let depth = path.length; depth > level; depth--)
    if (pattern.matchesPrefixOf(path.slice(0, depth))) return path.slice(0, level + 1).join(".");
  return undefined;
}

async function* nodesWithSeries(
  run: QueryRun,
  pattern: PathPattern,
  level: number,
): AsyncGenerator<readonly (readonly [node: string, ...rest: unknown[]])[]> {
  const { path, nodes, hasFixedDepth } = pattern;
  if (!hasFixedDepth || nodes.at(-1) === "**" || nodes.length > level) {
    // Every match reaches the level, or its whole subtree matches too, so the groups can do the counting.
    yield* sumByKey(mergeByKey(await browse(run, { path: { text: path } }, { kind: "count", level })));
    return;
  }
  if (!nodes.includes("**")) return;
  const seen = new Set<string>();
  for await (const some of mergeByKey(
    await browse(run, { path: { text: path } }, { kind: "listSeries", limit: undefined }),
  )) {
    const found = new Set(some.flatMap(([series]) => nodeAt(pattern, splitPath(series), level) ?? []));
    const added = [...found.difference(seen)];
    for (const node of added) {
      run.budget.reserve(NAME_BYTES + 2 * node.length);
      seen.add(node);
    }
    yield added.map((node) => [node] as const);
  }
}

async function countTimeseries(
  run: QueryRun,
  statement: Extract<ShowStatement, { kind: "countTimeseries" }>,
): Promise<ResultSet> {
  const { level } = statement;
  const sums = sumByKey(mergeByKey(await browse(run, statement, { kind: "count", level })));
  if (level !== undefined) {
    return texts(run, ["column", "count"], asTexts(sums));
  }
  const batches = batchRows(oneCount(sums), [INT32]);
  return { ...showResult([{ name: "count", type: INT32 }]), batches: new ClosingBatches(run, batches) };
}

async function* sumByKey(rows: KeyedRows): AsyncGenerator<[string, number][]> {
  let open: [string, number] | undefined;
  for await (const some of rows) {
    const done: [string, number][] = [];
    for (const [key, count] of some) {
      if (open?.[0] === key) open[1] += Number(count);
      else {
        if (open !== undefined) done.push(open);
        open = [key, Number(count)];
      }
    }
    yield done;
  }
  if (open !== undefined) yield [open];
}

async function* asTexts(sums: AsyncIterable<readonly (readonly [string, number])[]>): AsyncGenerator<Row[]> {
  for await (const some of sums) yield some.map(([name, count]) => [name, String(count)]);
}

async function* oneCount(sums: AsyncIterable<readonly (readonly [string, number])[]>): AsyncGenerator<Row[]> {
  let total = 0;
  for await (const some of sums) for (const [, count] of some) total += count;
  yield [[total]];
}

const SERIES_COLUMNS = [
  "timeseries",
  "alias",
  "storage group",
  "dataType",
  "encoding",
  "compression",
  "tags",
  "attributes",
];

/** Shown only with DETAILS, because existing clients read columns by position, and some read all of them. */
const SERIES_DETAILS = ["deadband", "deadband parameters", "max point number"];
const DEVICE_DETAILS = ["isAligned", "template"];

/** Further columns of SHOW TIMESERIES, which are derived from the settings of the series. */
interface SettingColumns {
  readonly names: readonly string[];
  readonly from: (settings: Column) => readonly Column[];
}

const DETAILS: SettingColumns = { names: SERIES_DETAILS, from: detailColumns };
const STORED_SETTINGS: SettingColumns = { names: ["settings"], from: (settings) => [settings] };

/** The columns in which replicas list series. */
const SERIES_FIELDS = [
  "path",
  "type",
  "encoding",
  "compression",
  "id",
  "alias",
  "tags",
  "attributes",
  "settings",
] as const;
type SeriesField = (typeof SERIES_FIELDS)[number];

/** Converts a replica's rows to those of SHOW TIMESERIES. */
function seriesRows(
  batch: ColumnBatch,
  storageGroupOf: (path: string) => string | null,
  extra: SettingColumns | undefined,
): ColumnBatch {
  const field = (name: SeriesField): Column => columnAt(batch, SERIES_FIELDS.indexOf(name));
  const groups = textColumn(valuesIn(field("path")).map((path) => storageGroupOf(String(path)) ?? undefined));
  const others = (["type", "encoding", "compression", "tags", "attributes"] as const).map(field);
  const columns = [field("path"), field("alias"), groups, ...others, ...(extra?.from(field("settings")) ?? [])];
  return { rows: batch.rows, times: undefined, columns };
}

function detailColumns(settings: Column): Column[] {
  const details = valuesIn(settings).map((text) => (typeof text === "string" ? detailsOf(text) : undefined));
  return SERIES_DETAILS.map((_, at) => textColumn(details.map((row) => row?.[at])));
}

function detailsOf(settings: string): readonly (string | undefined)[] {
  const { LOSS, MAX_POINT_NUMBER, ...others } = JSON.parse(settings) as Readonly<Record<string, string>>;
  const parameters = Object.entries(others)
    .filter(([key]) => !isDeviceKey(key))
    .map(([key, value]) => [key.toLowerCase(), value]);
  const text = parameters.length === 0 ? undefined : JSON.stringify(Object.fromEntries(parameters));
  return [LOSS?.toUpperCase(), text, MAX_POINT_NUMBER];
}

/** The memory per listed series, excluding its texts. */
const SERIES_BYTES = 256;
/** The series per sort batch, which bounds how long the event loop is blocked. */
const BATCH_ROWS = 1024;
/** Up to this many series are requested by name, because a search may match only a few series below its path. */
const MAX_NAMED = 1024;
/** The columns of the path and the timestamp in a replica's last points. */
const PATH = 0;
const TIME = 3;

/** Sorts series for SHOW LATEST TIMESERIES: most recent last point first, and series without points last. */
async function* latestFirst<Row extends readonly [path: string, ...rest: unknown[]]>(
  run: QueryRun,
  path: string,
  series: AsyncIterable<readonly Row[]>,
): AsyncGenerator<readonly Row[]> {
  const held: Row[] = [];
  for await (const some of series) {
    for (const row of some) run.budget.reserve(SERIES_BYTES + 2 * (row[0].length + row.join("").length));
    held.push(...some);
  }
  const times = await lastTimes(run, path, held.length > MAX_NAMED ? undefined : held.map(([name]) => name));
  const { budget, pacer } = run;
  const keys = [{ column: 0, descending: true, nullsFirst: false }];
  for await (const sorted of sortRows(timesOf(held, times), { keys, maxRows: undefined, budget, pacer }))
    yield valuesIn(columnAt(sorted, 1)).map((place) => held[Number(place)] as Row);
}

/** Yields the last timestamp of each series, with its index in the list. */
async function* timesOf(
  series: readonly (readonly [path: string, ...rest: unknown[]])[],
  times: ReadonlyMap<string, bigint>,
): AsyncGenerator<ColumnBatch> {
  for (let from = 0; from < series.length; from += BATCH_ROWS) {
    const some = series.slice(from, from + BATCH_ROWS);
    const ends = columnFromValues(
      DataType.INT64,
      some.map(([name]) => times.get(name)),
    );
    const places = columnFromValues(
      DataType.INT32,
      some.map((_, at) => from + at),
    );
    yield { rows: some.length, times: undefined, columns: [ends, places] };
  }
}

async function lastTimes(
  run: QueryRun,
  text: string,
  named: readonly string[] | undefined,
): Promise<ReadonlyMap<string, bigint>> {
  const { path, hasFixedDepth } = new PathPattern(text);
  const patterns = named ?? (hasFixedDepth ? [path] : [path, `${path}.**`]);
  const fragment = plainFragment(run, { patterns, range: ALL_TIMES }, { kind: "last" });
  const groups = new Set(run.cluster.groupsOf(devicesBelow(path)));
  const times = new Map<string, bigint>();
  for (const reply of await run.openSelect(new Map(Array.from(groups, (group) => [group, fragment]))))
    for (let rows = await reply.nextRows(); rows !== undefined; rows = await reply.nextRows()) {
      const [names = [], ends = []] = [PATH, TIME].map((at) => valuesIn(columnAt(rows.batch, at)));
      for (const [row, name] of names.entries()) times.set(String(name), ends[row] as bigint);
    }
  return times;
}
