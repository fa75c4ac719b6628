/*
 * The stored tags of a table's devices, as a table of their own. As further columns of the first, they would change what
 * `SELECT *` returns, and make names ambiguous in joins with a list of assets.
 */

import { counted, tagsInPath } from "@ringtide/common";
import { valuesIn } from "@ringtide/tsfile";
import { distinctNames, MAX_COLUMNS } from "../base/names.ts";
import type { SeriesTable } from "../base/series-table.ts";
import type { Batch, Scan, Table, TableColumn, TableSource } from "../base/tables.ts";
import { type Device, DeviceCollector } from "./devices.ts";
import { type ClusterAccess, execute } from "./series-source.ts";
import { pathText } from "./statements.ts";
import { runVector } from "./vectors.ts";

export const TAGS_SUFFIX = "_tags";
const DEVICE: TableColumn = { name: "_device", type: "text", role: "device", key: "" };

/** Undefined if no series has stored tags, or if they have too many keys. */
export function tagsTable({ table, storedTags }: SeriesTable): Table | undefined {
  const keys = [...storedTags];
  if (keys.length === 0 || keys.length >= MAX_COLUMNS) return undefined;
  const tags = distinctNames(keys, [DEVICE.name]).map(
    (name, at): TableColumn => ({ name, type: "text", role: "tag", key: keys[at] as string }),
  );
  return { schema: table.schema, name: table.name + TAGS_SUFFIX, kind: "tags", columns: [DEVICE, ...tags] };
}

/** Has one row for each device, so that a join never repeats a point. */
export class TagsSource implements TableSource {
  readonly table: Table;
  readonly #access: ClusterAccess;
  readonly #series: SeriesTable;

  constructor(access: ClusterAccess, series: SeriesTable, table: Table) {
    this.table = table;
    this.#access = access;
    this.#series = series;
  }

  /** A path includes everything below it, so only the outermost ones are listed. */
  explain(): readonly string[] {
    const paths = new Set(this.#series.devices.map((pattern) => pattern.replace(/\.\*\*$/, "")));
    const outermost = [...paths].filter((path) => !paths.values().some((other) => path.startsWith(`${other}.`)));
    return outermost.map((path) => `SHOW TIMESERIES ${pathText(path)}.**`);
  }

  async *read(scan: Scan, signal: AbortSignal, notice: (text: string) => void): AsyncGenerator<Batch> {
    const columns = scan.columns.map((at) => this.table.columns[at] as TableColumn);
    const conflicts = new Map<string, number>();
    for (const sql of this.explain()) {
      const result = await execute(this.#access, sql, signal);
      const tagsAt = result.columns.findIndex(({ name }) => name === "tags");
      const collector = new DeviceCollector<string | null>(this.#series);
      for await (const batch of result.batches()) {
        const [paths = [], tags = []] = batch.columns.filter((_, at) => at === 0 || at === tagsAt).map(valuesIn);
        for (const [row, path] of paths.entries()) collector.add(path as string, tags[row] as string | null);
        const devices = collector.takeBatch();
        if (devices !== undefined) yield batchOf(devices, columns, conflicts);
      }
      yield batchOf(collector.finish(), columns, conflicts);
      for (const note of result.notes) notice(note);
    }
    for (const [name, count] of conflicts)
      notice(`the tag "${name}" is NULL for ${counted(count, "device")} whose series have different values for it`);
  }
}

/** Each series has its tags as JSON. `conflicts` counts the devices without a single value, by column. */
function batchOf(
  devices: readonly Device<string | null>[],
  columns: readonly TableColumn[],
  conflicts: Map<string, number>,
): Batch {
  const tagSets = devices.map(({ series }) =>
    Array.from(new Set(series.values()), (json) => new Map<string, string>(Object.entries(JSON.parse(json || "{}")))),
  );
  const ends = devices.map((_, row) => row + 1);
  const vectors = columns.map(({ role, name, key }) => {
    const texts = devices.map(({ path }, row) => {
      if (role === "device") return path;
      const [value, other] = new Set(tagSets[row]?.flatMap((tags) => tags.get(key) ?? []));
      if (other === undefined) return value ?? tagsInPath(path).get(key) ?? "";
      conflicts.set(name, (conflicts.get(name) ?? 0) + 1);
      return "";
    });
    return runVector(texts, ends);
  });
  return { rows: devices.length, vectors };
}
