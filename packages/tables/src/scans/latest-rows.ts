/* Builds the latest row of each device from the result of SELECT LAST, which has the last point of each series. */

import type { Result } from "@ringtide/client";
import { type Precision, tagsInPath } from "@ringtide/common";
import { columnFromValues, parseDate, seriesTypeNamed, type TimeVector, type Value, valuesIn } from "@ringtide/tsfile";
import type { SeriesTable } from "../base/series-table.ts";
import { type Batch, partialType, type Scan, type Table, type TableColumn, type Vector } from "../base/tables.ts";
import { type Device, DeviceCollector } from "./devices.ts";
import { runVector, type TypedColumn, valueVector } from "./vectors.ts";

interface Point {
  readonly time: bigint;
  readonly text: string;
  readonly type: string;
}

export async function* latestRows(
  result: Result,
  series: SeriesTable,
  scan: Scan,
  precision: Precision,
): AsyncGenerator<Batch> {
  const columns = scan.columns.map((at) => columnAt(series.table, scan, at));
  const collector = new DeviceCollector<Point>(series);
  for await (const batch of result.batches()) {
    const { base, offsets } = batch.times as TimeVector;
    const [paths = [], texts = [], types = []] = batch.columns.map(valuesIn) as string[][];
    for (const [row, path] of paths.entries()) {
      const time = base + BigInt(offsets[row] as number);
      collector.add(path, { time, text: texts[row] as string, type: types[row] as string });
    }
    const devices = collector.takeBatch();
    if (devices !== undefined) yield batchOf(devices, columns, precision);
  }
  const rest = collector.finish();
  if (rest.length > 0) yield batchOf(rest, columns, precision);
}

/** Beside partial aggregates, the latest rows must add nothing to them. So these read a field that no device has. */
function columnAt({ columns }: Table, { aggregation }: Scan, at: number): TableColumn {
  const partial = aggregation?.partials[at - columns.length];
  if (partial === undefined) return columns[at] as TableColumn;
  return {
    name: "",
    key: "",
    role: "field",
    type: partialType(partial.function, columns[partial.column] as TableColumn),
  };
}

function batchOf(devices: readonly Device<Point>[], columns: readonly TableColumn[], precision: Precision): Batch {
  const rows = devices.length;
  const ends = devices.map((_, row) => row + 1);
  const times = devices.map(({ series }) => series.values().reduce((a, b) => (b.time > a.time ? b : a)).time);
  const vectorOf = ({ role, key, type }: TableColumn): Vector => {
    if (role === "device")
      return runVector(
        devices.map(({ path }) => path),
        ends,
      );
    if (role === "tag")
      return runVector(
        devices.map(({ path }) => tagsInPath(path).get(key) ?? ""),
        ends,
      );
    if (role !== "field") return valueVector([typedColumn("INT64", times)], type, rows, precision);
    // A field whose last point is older than the row is NULL in it.
    const points = devices.map(({ series }, row) =>
      series.get(key)?.time === times[row] ? series.get(key) : undefined,
    );
    const byType = Array.from(new Set(points.flatMap((point) => point?.type ?? [])), (name) =>
      typedColumn(
        name,
        points.map((point) => (point?.type === name ? parseValue(point) : null)),
      ),
    );
    return valueVector(byType, type, rows, precision);
  };
  return { rows, vectors: columns.map(vectorOf) };
}

function typedColumn(type: string, values: readonly (Value | null)[]): TypedColumn {
  return { type, column: columnFromValues(seriesTypeNamed(type), values) };
}

/** The text has all digits of a number, but not the sign of a zero. */
function parseValue({ text, type }: Point): Value {
  if (type === "BOOLEAN") return text === "true";
  if (type === "INT64" || type === "TIMESTAMP") return BigInt(text);
  if (type === "DATE") return parseDate(text) as number;
  return type === "INT32" || type === "FLOAT" || type === "DOUBLE" ? Number(text) : text;
}
