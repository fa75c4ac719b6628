import { PathPattern, splitPath } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { columnFromValues, DataType, seriesTypeOf, typeName } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import { childPath } from "../plan/select.ts";
import { comparePaths, pathOf } from "../series.ts";
import { encodeRows } from "../wire/message.ts";
import type { ReplicaContext } from "./resolve.ts";

const ROWS_PER_BATCH = 4096;
const NAME_BYTES = 64;

/** SHOW TIMESERIES: path, type, encoding, compression, and if asked for the number, in path order. */
export async function* listSeries(context: ReplicaContext, limit: number | undefined): AsyncGenerator<Uint8Array> {
  const { numbersSeries } = context.fragment;
  const fields = numbersSeries ? [0, 1, 2, 3, 4] : [0, 1, 2, 3];
  const rows: (readonly string[])[] = [];
  const flush = function* (): Generator<Uint8Array> {
    const columns = fields.map((field) => textColumn(rows.map((row) => row[field])));
    if (rows.length > 0) yield* encodeRows(0, { rows: rows.length, times: undefined, columns });
    rows.length = 0;
  };
  let left = limit ?? Number.POSITIVE_INFINITY;
  for await (const series of matching(context)) {
    if (left-- <= 0) break;
    rows.push([pathOf(series), typeName(seriesTypeOf(series)), series.encoding, series.compression, String(series.id)]);
    if (rows.length === ROWS_PER_BATCH) yield* flush();
  }
  yield* flush();
}

async function* matching(context: ReplicaContext, patterns = context.fragment.patterns): AsyncGenerator<Series> {
  const { pacer, reader } = context;
  for (const text of patterns) {
    for (const series of reader.schema.match(new PathPattern(text), { prefix: true })) {
      if (pacer.isDue) await pacer.pace();
      yield series;
    }
  }
}

/** SHOW DEVICES: device paths in the order of their series, that is, as if each path ended with a dot. */
export async function* listDevices(context: ReplicaContext, limit: number | undefined): AsyncGenerator<Uint8Array> {
  const { pacer } = context;
  let left = limit ?? Number.POSITIVE_INFINITY;
  let held: string[] = [];
  for (const text of context.fragment.patterns)
    for (const device of context.reader.schema.matchDevices(new PathPattern(text))) {
      if (pacer.isDue) await pacer.pace();
      if (left-- <= 0) break;
      held.push(device);
      if (held.length < ROWS_PER_BATCH) continue;
      yield* names(held);
      held = [];
    }
  yield* names(held);
}

/** SHOW CHILD PATHS. */
export async function* listChildren(context: ReplicaContext): AsyncGenerator<Uint8Array> {
  const patterns = context.fragment.patterns.map((text) => new PathPattern(text));
  const children = new Set<string>();
  for await (const series of matching(context, ["root"])) {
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

/**
 * COUNT TIMESERIES: the name of each node at the level, and the number of series below it. Without a level the name is
 * empty.
 */
export async function* countSeries(context: ReplicaContext, level: number | undefined): AsyncGenerator<Uint8Array> {
  const counts = new Map<string, number>();
  for await (const series of matching(context)) {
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
