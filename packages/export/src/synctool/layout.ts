import { splitPath } from "@ringtide/common";
import type { Entry, SlotBatchEnd } from "../packs.ts";
import { isSeriesTable, seriesTableOf, storageGroupOf } from "../series-table.ts";
import type { TableExport } from "../table/table-export.ts";
import type { LayoutSettings } from "./ports.ts";

interface OpenTables {
  of(name: string): Promise<TableExport>;
}

/**
 * Assigns a collector's entries to tables. If the table of `root.db` is split, the devices at and below `root.db.cpu`
 * are in a table of that name. The first commit of a table decides whether it is split.
 */
export class Layout {
  readonly #tables: OpenTables;
  readonly #settings: LayoutSettings;
  /** By storage group. `Tables` limits their number. */
  readonly #exceedsOneTable = new Map<string, boolean>();

  constructor(tables: OpenTables, settings: LayoutSettings) {
    this.#tables = tables;
    this.#settings = settings;
  }

  /** Returns the name of the table that takes an entry, or undefined if none needs it. */
  async tableFor({ kind, table, device }: Exclude<Entry, SlotBatchEnd>): Promise<string | undefined> {
    const parent = await this.#tables.of(table);
    if (parent.version < 0 && (await this.#shouldSplit(table))) await parent.createSplit();
    if (!parent.isSplit) return table;
    const measurement = splitPath(device)[splitPath(storageGroupOf(table)).length];
    if (measurement === undefined) return table;
    const name = `${table}.${measurement}`;
    if (kind === "rows") return name;
    const exists = (await this.#tables.of(name)).version >= 0;
    // Each new series without properties causes a deletion, which must not create a table.
    if (isSeriesTable(table)) return exists ? name : undefined;
    // The collector sends a copy of a deletion to each existing table on the device's path that still needs it.
    return exists ? undefined : name;
  }

  async #shouldSplit(table: string): Promise<boolean> {
    const { tablePerMeasurement, exceedsOneTable } = this.#settings;
    const storageGroup = storageGroupOf(table);
    // Rows and series properties have the same layout, so that readers can join them.
    const other = await this.#tables.of(isSeriesTable(table) ? storageGroup : seriesTableOf(storageGroup));
    if (other.version >= 0) return other.isSplit;
    if (tablePerMeasurement === true) return true;
    const exceeds = this.#exceedsOneTable.get(storageGroup) ?? (await exceedsOneTable?.(storageGroup)) ?? false;
    this.#exceedsOneTable.set(storageGroup, exceeds);
    return exceeds;
  }
}
