import { isPrefixPath, murmur3, PathPattern, type Precision, RingtideError } from "@ringtide/common";
import { isSameBorder } from "@ringtide/engine";
import { type BrowsableStore, isSafeName } from "@ringtide/object-store";
import {
  type CopyBorder,
  type CopyNext,
  type ExportTask,
  exportScope,
  type RowsCall,
  type Slots,
  type TableProgress,
} from "@ringtide/proto";
import { isSeriesTable, seriesTableOf } from "../series-table.ts";
import { TableExport, type TableExportOptions } from "../table/table-export.ts";
import { type Reached, reachedIn, rowCounterOf } from "./borders.ts";
import { storageGroupAt } from "./find-tables.ts";

export interface TablesOptions extends Omit<TableExportOptions, "folder" | "owner"> {
  readonly store: BrowsableStore;
  readonly precision: Precision;
  readonly clusterUuid: string;
  readonly task: Pick<ExportTask, "path" | "feed">;
}

/** By storage group, the version that each table with rows of a group had when it had a range. The group keeps it. */
export type Versions = Readonly<Record<string, Version>>;
/** The beginning of the table's id, and the number of a commit. A table that is made again has the same numbers. */
type Version = readonly [id: string, commit: number];

/** The tables and the feed do not belong together any more. Only all rows again, over a new feed, can mend that. */
export class FeedBroken extends RingtideError {
  /** A person may have removed it on purpose, or may put it back. */
  readonly isTableLost: boolean;

  constructor(message: string, isTableLost: boolean) {
    super("EXPORT_REFUSED", message);
    this.isTableLost = isTableLost;
  }
}

/** The two tables of so many fit into memory. */
const MAX_STORAGE_GROUPS = 1000;
const MAX_FOLDER_LENGTH = 200;
const SHOWN_RENAMED = 100;
const NOTED_ID_LENGTH = 8;

/** The folder of the table of a storage group. No `..`, `/` or `%` of a user gets into a path. */
export function folderOf(storageGroup: string): string {
  const safe = safePartOf(storageGroup);
  if (safe === storageGroup) return safe;
  return `${safe}-${[0, 1].map((seed) => (murmur3(storageGroup, seed) >>> 0).toString(16).padStart(8, "0")).join("")}`;
}

function safePartOf(name: string): string {
  return name.replaceAll(/[^\w.-]/g, "_").slice(0, MAX_FOLDER_LENGTH);
}

/** False when the name of a folder shows that its table is neither above nor below the path. */
function mayBeNear(folder: string, path: string): boolean {
  const name = folder.replace(/-[\da-f]{16}$/, "");
  return [path, seriesTableOf(path)].map(safePartOf).some((near) => name.startsWith(near) || near.startsWith(name));
}

/**
 * The tables of a task. Each that exists is read before a group is asked for a range. So whatever another SyncTool commits after
 * that, also a later range, makes the commit of this one fail.
 */
export class Tables {
  readonly #options: TablesOptions;
  readonly #open = new Map<string, TableExport>();
  /** Also those of storage groups that were dropped. */
  readonly #names = new Set<string>();
  /** What the tables had when they were forgotten. A group knows only those with rows of its own. */
  readonly #had = new Map<string, Version>();
  /** Those of `#names` that only the search in the destination has found. They have a limit of their own. */
  #foundCount = 0;
  #hasSearched = false;

  constructor(options: TablesOptions) {
    this.#options = options;
  }

  get all(): readonly TableExport[] {
    return Array.from(this.#open.values());
  }

  get progress(): readonly TableProgress[] {
    return this.all
      .filter(({ version }) => version >= 0)
      .map(({ url, version, renamed, rowsLeftOut }) => ({
        ...{ url, version, rowsLeftOut },
        renamed: renamed.slice(0, SHOWN_RENAMED),
      }));
  }

  /** True while no table with rows exists. */
  get isEmpty(): boolean {
    return this.#existing().every(([name]) => isSeriesTable(name));
  }

  /** The rows that the tables have got from a group, over this feed. */
  rowsOf(group: number): number {
    const counter = rowCounterOf(this.#options.task.feed, group);
    return this.all.reduce((rows, { transactions }) => rows + (transactions.get(counter) ?? 0), 0);
  }

  /** Call it before groups are asked, with all storage groups of the cluster. */
  async read(storageGroups: readonly string[]): Promise<void> {
    const prefix = new PathPattern(this.#options.task.path).exactPrefix.join(".") || "root";
    const near = storageGroups.filter((path) => isPrefixPath(prefix, path) || isPrefixPath(path, prefix));
    const names = near.flatMap((name) => [name, seriesTableOf(name)]);
    for (const name of [...names, ...this.#names]) if (!this.#open.has(name)) await this.#read(name);
    if (!this.#hasSearched) await this.#search(prefix);
    this.#hasSearched = true;
  }

  /**
   * Finds the tables of storage groups that were dropped, which may still lack deletions. The notes of the groups are not
   * enough: a group hears of a new table only in the round after its first commit.
   */
  async #search(prefix: string): Promise<void> {
    const { store, logger, clusterUuid: cluster, task } = this.#options;
    const known = new Set(Array.from(this.#names, folderOf));
    for (const folder of await store.folders()) {
      if (known.has(folder) || !isSafeName(folder) || !mayBeNear(folder, prefix)) continue;
      if (this.#foundCount >= MAX_STORAGE_GROUPS) {
        logger.warn("too many tables of deleted storage groups: some may miss deletions", { destination: store.url });
        return;
      }
      const name = await storageGroupAt({ ...this.#options, folder }, { cluster, path: exportScope(task.path) });
      // A copy of a table under another name is not the task's.
      if (name === undefined || folderOf(name) !== folder) continue;
      this.#names.add(name);
      this.#foundCount++;
      await this.#read(name);
    }
  }

  /** What is known of the tables may be old: the next `read` reads them again. */
  forget(): void {
    for (const [name, table] of this.#existing()) this.#had.set(name, versionOf(table));
    this.#open.clear();
    this.#hasSearched = false;
  }

  /** The table for rows of a range that is under way. */
  async of(storageGroup: string): Promise<TableExport> {
    const known = this.#open.get(storageGroup);
    if (known !== undefined) return known;
    const table = await this.#read(storageGroup);
    if (table.version >= 0) throw readAgain(table);
    return table;
  }

  async #read(name: string): Promise<TableExport> {
    const { clusterUuid, task } = this.#options;
    if (!this.#names.has(name) && this.#names.size - this.#foundCount >= 2 * MAX_STORAGE_GROUPS)
      throw new RingtideError(
        "EXPORT_REFUSED",
        `${task.path} has more than ${MAX_STORAGE_GROUPS} storage groups: export it with several tasks of narrower paths`,
      );
    const owner = { cluster: clusterUuid, path: exportScope(task.path), storageGroup: name };
    const table = await TableExport.open({ ...this.#options, folder: folderOf(name), owner });
    const had = this.#had.get(name);
    if (had !== undefined && !hasKept(table, had)) throw lost(table);
    this.#names.add(name);
    this.#open.set(name, table);
    return table;
  }

  /** Throws `FeedBroken` when a table has less than a group was told: it was removed, or set back. */
  async requireKept(noted: Versions): Promise<void> {
    for (const [name, version] of Object.entries(noted)) {
      const known = this.#open.get(name);
      if (known !== undefined && hasKept(known, version)) continue;
      const table = await this.#read(name);
      if (hasKept(table, version)) throw readAgain(table);
      this.#open.delete(name);
      throw lost(table);
    }
  }

  /** False when a table has a border that the group does not know. */
  follow(slots: Slots, { done, end }: Pick<CopyNext, "done" | "end">): boolean {
    const isKnown = ({ border }: Reached) =>
      border.index < (done?.index ?? 0) || isSameBorder(border, done) || isSameBorder(border, end);
    return this.all.every((table) => this.#reached(table, slots).every(isKnown));
  }

  /** Of which of these slots each table has the range that ends there. */
  having(slots: Slots, end: CopyBorder): RowsCall["has"] {
    return this.#existing().map(([name, table]) => [
      name,
      this.#reached(table, slots).flatMap(({ from, to, border }) => (isSameBorder(border, end) ? [[from, to]] : [])),
    ]);
  }

  /** Of the tables that have something of these slots. */
  versions(slots: Slots): Versions {
    const concerned = this.#existing().filter(([, table]) => this.#reached(table, slots).length > 0);
    return Object.fromEntries(concerned.map(([name, table]) => [name, versionOf(table)]));
  }

  #existing(): readonly (readonly [string, TableExport])[] {
    return Array.from(this.#open).filter(([, { version }]) => version >= 0);
  }

  #reached({ transactions }: TableExport, slots: Slots): readonly Reached[] {
    return reachedIn(transactions, this.#options.task.feed, slots);
  }
}

function versionOf({ id = "", version }: TableExport): Version {
  return [id.slice(0, NOTED_ID_LENGTH), version];
}

function hasKept(table: TableExport, [id, commit]: Version): boolean {
  return table.version >= commit && versionOf(table)[0] === id;
}

function lost({ url }: TableExport): FeedBroken {
  return new FeedBroken(
    `${url} is gone, or was set back. Put it back, or leave it so to have all rows exported again`,
    true,
  );
}

function readAgain({ url }: TableExport): RingtideError {
  return new RingtideError("NOT_LEADER", `${url} has commits that were not known when the round began`);
}
