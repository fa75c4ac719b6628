import { isNode, isPrefixPath, lastNodeOf, nodesOf, PathPattern } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { type Column, columnFromValues, DataType, emptyColumn, seriesTypeOf, typeName } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import { comparePaths, pathOf } from "../series.ts";
import { encodeRows } from "../wire/rows.ts";
import type { ReplicaContext } from "./resolve.ts";
import { foundDevices, foundRuns, foundSeries } from "./search.ts";
import type { Run } from "./series-runs.ts";

const ROWS_PER_BATCH = 4096;
const NAME_BYTES = 64;
/** COUNT by level sends its complete nodes when it holds this many. */
const BUFFERED_NODES = 1024;

type Field<Item> = (item: Item) => string | undefined;

const SERIES_FIELDS: readonly Field<Series>[] = [
  pathOf,
  (series) => typeName(seriesTypeOf(series)),
  ({ encoding }) => encoding,
  ({ compression }) => compression,
  ({ id }) => String(id),
  ({ alias }) => alias,
  ({ tags }) => jsonOf(tags),
  ({ attributes }) => jsonOf(attributes),
  ({ settings }) => jsonOf(settings),
];

/** Builds the JSON by hand, because an object would move integer-like keys to the front. */
function jsonOf(pairs: ReadonlyMap<string, string> | undefined): string | undefined {
  return pairs && `{${Array.from(pairs, (pair) => pair.map((text) => JSON.stringify(text)).join(":")).join(",")}}`;
}

/**
 * Runs SHOW TIMESERIES in path order. The columns are path, type, encoding and compression, then the series
 * number, alias, tags, attributes and settings.
 */
export function listSeries(context: ReplicaContext, limit: number | undefined): AsyncGenerator<Uint8Array> {
  return listed(context, foundSeries(context, context.fragment.patterns, limit), SERIES_FIELDS, limit);
}

/**
 * Runs SHOW DEVICES. Devices are in the order of their series, as if each path ended with a dot. The aligned
 * flag and the template follow the path.
 */
export function listDevices(context: ReplicaContext, limit: number | undefined): AsyncGenerator<Uint8Array> {
  const { schema } = context.reader;
  const fields: readonly Field<string>[] = [
    (device) => device,
    (device) => (schema.factsOf(device)?.isAligned === true ? "true" : undefined),
    (device) => schema.factsOf(device)?.template,
  ];
  return listed(context, foundDevices(context, limit), fields, limit);
}

/** Batches are also limited by text length, because tags may take 64 KiB per series. */
const MAX_BATCH_LENGTH = 1 << 20;

/** Sends up to `limit` items as rows, with one text column per field. */
async function* listed<Item>(
  { pacer }: ReplicaContext,
  chunks: AsyncIterable<readonly Item[]>,
  fields: readonly Field<Item>[],
  limit = Number.POSITIVE_INFINITY,
): AsyncGenerator<Uint8Array> {
  const columns = fields.map((field) => ({ field, texts: [] as (string | undefined)[] }));
  let [rows, length, left] = [0, 0, limit];
  const flush = (): Iterable<Uint8Array> => {
    const batch = { rows, times: undefined, columns: columns.map(({ texts }) => columnOf(texts.splice(0))) };
    [rows, length] = [0, 0];
    return batch.rows === 0 ? [] : encodeRows(0, batch);
  };
  if (left === 0) return;
  for await (const items of chunks) {
    for (const item of items.slice(0, left)) {
      for (const { field, texts } of columns) {
        const text = field(item);
        texts.push(text);
        length += text?.length ?? 0;
      }
      if (++rows < ROWS_PER_BATCH && length <= MAX_BATCH_LENGTH) continue;
      yield* flush();
      await pacer.pace();
    }
    left -= items.length;
    if (left <= 0) break;
  }
  yield* flush();
}

/** Most series have no properties, and an empty column is much cheaper to build. */
function columnOf(texts: readonly (string | undefined)[]): Column {
  return texts.some((text) => text !== undefined) ? textColumn(texts) : emptyColumn(DataType.TEXT, texts.length);
}

/** Runs SHOW CHILD PATHS. */
export async function* listChildren(context: ReplicaContext): AsyncGenerator<Uint8Array> {
  const pattern = new PathPattern(context.fragment.patterns[0] ?? "root");
  const level = pattern.nodes.length;
  const runs = foundRuns(context, [pattern.prefixPath], { level, skipsDevices: true });
  const isParent = (nodes: readonly string[]) => pattern.nodes.every((_, at) => pattern.matchesNode(at, nodes[at]));
  for await (const { names } of countsByNode(context, runs, nodeAtLevel(level, isParent)))
    yield* encodeRows(0, { rows: names.length, times: undefined, columns: [textColumn(names)] });
}

/** Runs COUNT TIMESERIES: each node at the level with its series count. Without a level, the node name is empty. */
export async function* countSeries(context: ReplicaContext, level: number | undefined): AsyncGenerator<Uint8Array> {
  const runs = foundRuns(context, context.fragment.patterns, { level: level ?? 0 });
  const nodeOf = level === undefined ? () => "" : nodeAtLevel(level, () => true);
  for await (const { names, counts } of countsByNode(context, runs, nodeOf)) {
    const columns = [textColumn(names), columnFromValues(DataType.INT64, counts)];
    yield* encodeRows(0, { rows: names.length, times: undefined, columns });
  }
}

/** Returns the node that a device's series count for: a path, `OWN` if each series is such a node, or none. */
type NodeOf = (device: string) => string | typeof OWN | undefined;
const OWN = Symbol();

/** Finds the node at the level, if the device's nodes pass `fits`. Consecutive devices below one node share the work. */
function nodeAtLevel(level: number, fits: (device: readonly string[]) => boolean): NodeOf {
  let last: string | undefined;
  return (device) => {
    if (last !== undefined && isPrefixPath(last, device)) return last;
    const nodes = nodesOf(device);
    if (nodes.length < level || !fits(nodes)) return undefined;
    if (nodes.length === level) return OWN;
    last = nodes.length === level + 1 ? device : nodes.slice(0, level + 1).join(".");
    return last;
  };
}

interface NodeCounts {
  readonly names: readonly string[];
  readonly counts: readonly number[];
}

/** Counts series, which come in path order, by node. It yields nodes in path order as soon as they are complete. */
async function* countsByNode(
  context: ReplicaContext,
  chunks: AsyncIterable<readonly Run[]>,
  nodeOf: NodeOf,
): AsyncGenerator<NodeCounts> {
  const { budget } = context;
  const held = new Map<string, number>();
  let sentBefore = "";
  function* takeBefore(end: string | undefined): Generator<NodeCounts> {
    const complete = Array.from(held.keys()).filter((name) => end === undefined || name < end);
    complete.sort(comparePaths);
    sentBefore = complete.at(-1) ?? sentBefore;
    for (let at = 0; at < complete.length; at += ROWS_PER_BATCH) {
      const names = complete.slice(at, at + ROWS_PER_BATCH);
      yield { names, counts: names.map((name) => held.get(name) as number) };
    }
    for (const name of complete) {
      held.delete(name);
      budget.release(NAME_BYTES + 2 * name.length);
    }
  }
  let fullSize = BUFFERED_NODES;
  for await (const chunk of chunks)
    for (const [name, count] of countedNodes(chunk, nodeOf)) {
      // A node can sort before those already sent only if it was deleted after its series were collected.
      if (name < sentBefore) continue;
      const known = held.get(name);
      if (known === undefined) budget.reserve(NAME_BYTES + 2 * name.length);
      held.set(name, (known ?? 0) + count);
      if (held.size < fullSize) continue;
      yield* takeBefore(firstOpenNode(context, name));
      fullSize = Math.max(BUFFERED_NODES, 2 * held.size);
      await context.pacer.pace();
    }
  yield* takeBefore(undefined);
}

function* countedNodes(runs: readonly Run[], nodeOf: NodeOf): Generator<readonly [node: string, series: number]> {
  for (const run of runs) {
    const node = nodeOf((run[0] as Series).device);
    if (node === OWN) for (const series of run) yield [pathOf(series), 1];
    else if (node !== undefined) yield [node, run.length];
  }
}

/**
 * Returns the least node that may get more series after one of `path`. That is mostly `path` itself, but the node `d1`
 * sorts before `d1-a`, whereas its series `d1.s` sorts after `d1-a.s`.
 */
function firstOpenNode({ reader }: ReplicaContext, path: string): string {
  const start = path.length - lastNodeOf(path).length;
  for (let end = start + 1; end < path.length; end++) {
    if (path.charAt(end) >= "." || !isNode(path.slice(start, end))) continue;
    for (const _ of reader.schema.matchDevices(new PathPattern(path.slice(0, end)))) return path.slice(0, end);
  }
  return path;
}
