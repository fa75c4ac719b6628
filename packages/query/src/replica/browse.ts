import { PathPattern, splitPath } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { columnFromValues, DataType, seriesTypeOf, typeName } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import { childPath } from "../plan/select.ts";
import { comparePaths, pathOf } from "../series.ts";
import { encodeRows } from "../wire/rows.ts";
import type { ReplicaContext } from "./resolve.ts";
import { foundDevices, foundSeries } from "./search.ts";

const ROWS_PER_BATCH = 4096;
const NAME_BYTES = 64;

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
 * Runs SHOW TIMESERIES in path order. The columns are path, type, encoding and compression, then on request the series
 * number, then alias, tags, attributes and settings.
 */
export function listSeries(context: ReplicaContext, limit: number | undefined): AsyncGenerator<Uint8Array> {
  const { numbersSeries, hasProperties } = context.fragment;
  const fields = hasProperties === true ? SERIES_FIELDS : SERIES_FIELDS.slice(0, numbersSeries ? 5 : 4);
  return listed(foundSeries(context), fields, limit);
}

/**
 * Runs SHOW DEVICES. Devices are in the order of their series, as if each path ended with a dot. On request, the
 * aligned flag and the template follow the path.
 */
export function listDevices(context: ReplicaContext, limit: number | undefined): AsyncGenerator<Uint8Array> {
  const { schema } = context.reader;
  const fields: readonly Field<string>[] = [
    (device) => device,
    (device) => (schema.factsOf(device)?.isAligned === true ? "true" : undefined),
    (device) => schema.factsOf(device)?.template,
  ];
  return listed(foundDevices(context), context.fragment.hasProperties === true ? fields : fields.slice(0, 1), limit);
}

/** Batches are also limited by text length, because tags may take 64 KiB per series. */
const MAX_BATCH_LENGTH = 1 << 20;

/** Sends up to `limit` items as rows, with one text column per field. */
async function* listed<Item>(
  items: AsyncIterable<Item>,
  fields: readonly Field<Item>[],
  limit = Number.POSITIVE_INFINITY,
): AsyncGenerator<Uint8Array> {
  const columns = fields.map((field) => ({ field, texts: [] as (string | undefined)[] }));
  let [rows, length, left] = [0, 0, limit];
  const flush = (): Iterable<Uint8Array> => {
    const batch = { rows, times: undefined, columns: columns.map(({ texts }) => textColumn(texts.splice(0))) };
    [rows, length] = [0, 0];
    return batch.rows === 0 ? [] : encodeRows(0, batch);
  };
  if (left === 0) return;
  for await (const item of items) {
    for (const { field, texts } of columns) {
      const text = field(item);
      texts.push(text);
      length += text?.length ?? 0;
    }
    if (++rows === ROWS_PER_BATCH || length > MAX_BATCH_LENGTH) yield* flush();
    if (--left === 0) break;
  }
  yield* flush();
}

/** Runs SHOW CHILD PATHS. */
export async function* listChildren(context: ReplicaContext): AsyncGenerator<Uint8Array> {
  const patterns = context.fragment.patterns.map((text) => new PathPattern(text));
  const children = new Set<string>();
  for await (const series of foundSeries(context, ["root"])) {
    const nodes = splitPath(pathOf(series));
    for (const pattern of patterns) {
      const child = childPath(pattern, nodes);
      if (child === undefined || children.has(child)) continue;
      context.budget.reserve(NAME_BYTES + 2 * child.length);
      children.add(child);
    }
  }
  yield* names([...children].sort(comparePaths));
}

function* names(found: readonly string[]): Generator<Uint8Array> {
  for (let at = 0; at < found.length; at += ROWS_PER_BATCH) {
    const part = found.slice(at, at + ROWS_PER_BATCH);
    yield* encodeRows(0, { rows: part.length, times: undefined, columns: [textColumn(part)] });
  }
}

/** Runs COUNT TIMESERIES: each node at the level with its series count. Without a level, the node name is empty. */
export async function* countSeries(context: ReplicaContext, level: number | undefined): AsyncGenerator<Uint8Array> {
  const counts = new Map<string, number>();
  for await (const series of foundSeries(context)) {
    const nodes = level === undefined ? [] : splitPath(pathOf(series));
    if (level !== undefined && nodes.length <= level) continue;
    const name = level === undefined ? "" : nodes.slice(0, level + 1).join(".");
    const known = counts.get(name);
    if (known === undefined) context.budget.reserve(NAME_BYTES + 2 * name.length);
    counts.set(name, (known ?? 0) + 1);
  }
  const rows = [...counts].sort(([a], [b]) => comparePaths(a, b));
  for (let at = 0; at < rows.length; at += ROWS_PER_BATCH) {
    const part = rows.slice(at, at + ROWS_PER_BATCH);
    const columns = [
      textColumn(part.map(([name]) => name)),
      columnFromValues(
        DataType.INT64,
        part.map(([, count]) => BigInt(count)),
      ),
    ];
    yield* encodeRows(0, { rows: part.length, times: undefined, columns });
  }
}
