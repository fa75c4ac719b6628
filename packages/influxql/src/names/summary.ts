import { databaseAround } from "@ringtide/common";
import { type FieldSeries, fieldsIn, keyOfParts, partsOfKey, type ShapeEntry } from "@ringtide/query";
import type { SummaryStatement } from "@ringtide/sql";
import { valuesIn } from "@ringtide/tsfile";
import type { Context, Measurement } from "../context.ts";

export type Asked = Omit<SummaryStatement, "kind">;
export type Query = Context["query"];

export interface SummaryRow {
  readonly parts: readonly string[];
  readonly details: string | undefined;
}

/** Runs a summary, and yields its rows in chunks. */
export async function* summaryRows(query: Query, asked: Asked): AsyncGenerator<readonly SummaryRow[]> {
  if (asked.databases.length === 0) return;
  for await (const { columns } of (await query({ kind: "summary", ...asked })).batches) {
    const [keys = [], details = []] = columns.map((column) => valuesIn(column));
    yield keys.map((key, row) => ({ parts: partsOfKey(String(key)), details: details[row]?.toString() }));
  }
}

/** Returns the list in a row of tag values or series. */
export function keysIn({ details = "[]" }: SummaryRow): readonly string[] {
  return JSON.parse(details) as readonly string[];
}

/** Joins the rows with the same first part, which is the measurement. Yields them in chunks. */
export async function* byMeasurement(
  chunks: AsyncIterable<readonly SummaryRow[]>,
): AsyncGenerator<readonly (readonly [name: string, rows: readonly SummaryRow[]])[]> {
  let open: [string, SummaryRow[]] | undefined;
  for await (const rows of chunks) {
    const complete: [string, SummaryRow[]][] = [];
    for (const row of rows) {
      const name = row.parts[0] as string;
      if (open?.[0] === name) open[1].push(row);
      else {
        if (open !== undefined) complete.push(open);
        open = [name, [row]];
      }
    }
    yield complete;
  }
  if (open !== undefined) yield [open];
}

export type Shape = Pick<Measurement, "tags" | "fields">;

/** The most characters of descriptions whose shapes are remembered. */
const MAX_KNOWN_CHARACTERS = 1 << 20;

/** Converts the rows of a summary of names. Measurements with the same tags and fields share them. */
export class MeasurementReader {
  readonly #shapes = new Map<string, Shape>();
  #characters = 0;

  read(name: string, rows: readonly SummaryRow[]): Measurement {
    const devices = new Set<string>();
    for (const { parts, details } of rows) {
      const path = parts[1] as string;
      if (details?.startsWith('["device"') === true) devices.add(path);
      // The devices below a database are in other measurements.
      if (path !== databaseAround(path)) devices.add(`${path}.**`);
    }
    return { name, devices: Array.from(devices), ...this.shapeOf(rows) };
  }

  shapeOf(rows: readonly SummaryRow[]): Shape {
    const texts = rows.map(({ details = "[]" }) => details);
    const key = texts.join();
    let shape = this.#shapes.get(key);
    if (shape === undefined) {
      shape = shapeOf(new Set(texts.flatMap((text) => JSON.parse(text) as ShapeEntry[])));
      this.#characters += key.length;
      if (this.#characters <= MAX_KNOWN_CHARACTERS) this.#shapes.set(key, shape);
    }
    return shape;
  }
}

function shapeOf(entries: ReadonlySet<ShapeEntry>): Shape {
  const tags: string[] = [];
  for (const entry of entries) if (entry.startsWith("tag ")) tags.push(entry.slice("tag ".length));
  const fields = fieldsIn(entries);
  const names = inByteOrder(fields.keys());
  return {
    tags: new Set(inByteOrder(tags)),
    fields: new Map(names.map((name) => [name, fields.get(name) as FieldSeries])),
  };
}

/** Sorts names as InfluxDB does, by their UTF-8 bytes. */
function inByteOrder(names: Iterable<string>): readonly string[] {
  const keys = Array.from(names, (name) => keyOfParts([name])).sort();
  return keys.flatMap(partsOfKey);
}
