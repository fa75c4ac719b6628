import { isPrefixPath, PathPattern, type Precision, RingtideError } from "@ringtide/common";
import { isSamePosition } from "@ringtide/engine";
import { type BrowsableStore, isSafeName } from "@ringtide/object-store";
import {
  type ChangeFeedPosition,
  type CopyNext,
  type ExportTask,
  exportScope,
  type RowsCall,
  type Slots,
  type TableProgress,
} from "@ringtide/proto";
import { isSeriesTable, seriesTableOf } from "../series-table.ts";
import type { TableExport, TableExportOptions } from "../table/table-export.ts";
import { type Reached, reachedIn, rowCounterOf } from "./feed-positions.ts";
import { storageGroupAt } from "./find-tables.ts";
import { mayBeNear, TableFolders } from "./folders.ts";
import { Layout } from "./layout.ts";
import type { LayoutSettings } from "./ports.ts";

export interface TablesOptions extends Omit<TableExportOptions, "folder" | "owner">, LayoutSettings {
  readonly store: BrowsableStore;
  readonly precision: Precision;
  readonly clusterUuid: string;
  readonly task: Pick<ExportTask, "path" | "feed" | "isArchive">;
}

/** The version of each table, by storage group, when it last completed a range of a group. The group stores it. */
export type Versions = Readonly<Record<string, Version>>;
/** A prefix of the table's id, and a commit number. The id is needed because a recreated table reuses the numbers. */
type Version = readonly [id: string, commit: number];

/** The tables no longer match the feed. The only remedy is to read all rows again over a new feed. */
export class FeedBroken extends RingtideError {
  /** True if a table is missing. An operator may have removed it on purpose, or may restore it. */
  readonly isTableLost: boolean;
  /** The message without its advice. */
  readonly problem: string;

  constructor(problem: string, isTableLost: boolean) {
    const advice = isTableLost ? ". Restore it, or leave it as it is to export all rows again" : "";
    super("EXPORT_REFUSED", `${problem}${advice}`);
    this.problem = problem;
    this.isTableLost = isTableLost;
  }
}

/** The state of two tables each for this many storage groups fits in memory. */
const MAX_STORAGE_GROUPS = 1000;
const SHOWN_RENAMED = 100;
const NOTED_ID_LENGTH = 8;

/**
 * The tables of a task. Every existing table is read before a group is asked for a range, so any later commit by
 * another SyncTool, even of a later range, makes this one's commit fail.
 */
export class Tables {
  /** The number of values that deletions have removed from the tables since this object was created. */
  deletedValues = 0;
  readonly layout: Layout;
  readonly #options: TablesOptions;
  readonly #folders: TableFolders;
  readonly #open = new Map<string, TableExport>();
  /** Includes dropped storage groups. */
  readonly #names = new Set<string>();
  /** The tables' versions at the last `forget`. A group's note covers only the tables with its own rows. */
  readonly #had = new Map<string, Version>();
  /** How many of `#names` were found only by searching the destination. They have a separate limit. */
  #foundCount = 0;
  #hasSearched = false;

  constructor(options: TablesOptions) {
    this.#options = options;
    this.#folders = new TableFolders(options);
    this.layout = new Layout(this, options);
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
    return this.#existing().every(([name, table]) => isSeriesTable(name) || (table.isSplit && table.size.files === 0));
  }

  /** Returns the number of rows exported from a group over this feed. */
  rowsOf(group: number): number {
    const counter = rowCounterOf(this.#options.task.feed, group);
    return this.all.reduce((rows, { transactions }) => rows + (transactions.get(counter) ?? 0), 0);
  }

  /** Opens the tables. Call it before requesting ranges, with all storage groups of the cluster. */
  async read(storageGroups: readonly string[]): Promise<void> {
    const prefix = new PathPattern(this.#options.task.path).prefixPath;
    const near = storageGroups.filter((path) => isPrefixPath(prefix, path) || isPrefixPath(path, prefix));
    const names = near.flatMap((name) => [name, seriesTableOf(name)]);
    const added = near.filter((name) => !this.#names.has(name));
    for (const name of [...names, ...this.#names]) if (!this.#open.has(name)) await this.#read(name);
    if (this.#options.tablePerMeasurement === true)
      for (const table of added.map((name) => this.#open.get(name)))
        if (table !== undefined && table.version >= 0 && !table.isSplit)
          this.#options.logger.warn("an existing table is not split by measurement", { table: table.url });
    if (!this.#hasSearched) await this.#search(prefix);
    this.#hasSearched = true;
  }

  /**
   * Finds the tables of measurements, and of dropped storage groups, which may still be missing deletions. The groups'
   * notes are not enough, because a group learns of a new table only in the round after its first commit.
   */
  async #search(prefix: string): Promise<void> {
    const { store, logger, clusterUuid: cluster, task } = this.#options;
    const known = new Set(Array.from(this.#names, (name) => this.#folders.folderOf(name)));
    const splitNames = this.#existing().flatMap(([name, { isSplit }]) => (isSplit ? [name] : []));
    for (const folder of await store.folders()) {
      if (known.has(folder) || !isSafeName(folder) || !mayBeNear(folder, prefix)) continue;
      if (this.#foundCount >= MAX_STORAGE_GROUPS) {
        logger.warn("too many tables of deleted databases: some may miss deletions", { destination: store.url });
        return;
      }
      const name = await storageGroupAt({ ...this.#options, folder }, { cluster, path: exportScope(task.path) });
      // If the usual directory has the table too, this one is a copy.
      if (name === undefined || (this.#open.get(name)?.version ?? -1) >= 0) continue;
      if (!this.#folders.adopt(name, folder)) continue;
      if (!this.#names.has(name) && !splitNames.some((parent) => name.startsWith(`${parent}.`))) this.#foundCount++;
      this.#names.add(name);
      await this.#read(name);
    }
  }

  /** Discards the cached state, which may be stale. The next `read` reloads the tables. */
  forget(): void {
    for (const [name, table] of this.#existing()) this.#had.set(name, versionOf(table));
    this.#open.clear();
    this.#hasSearched = false;
  }

  /** Returns the table for rows of the current range. */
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
        `${task.path} has more than ${MAX_STORAGE_GROUPS} databases or needs more than ${2 * MAX_STORAGE_GROUPS} tables: split it into several tasks with narrower paths`,
      );
    const owner = { cluster: clusterUuid, path: exportScope(task.path), storageGroup: name, isArchive: task.isArchive };
    const table = await this.#folders.open(owner);
    const had = this.#had.get(name);
    if (had !== undefined && !hasKept(table, had)) throw lost(table);
    this.#names.add(name);
    this.#open.set(name, table);
    return table;
  }

  /** Throws `FeedBroken` if a table is behind the version that a group recorded: it was removed or rolled back. */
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

  /** Returns false if a table has a feed position that the group does not know. */
  follow(slots: Slots, { done, end }: Pick<CopyNext, "done" | "end">): boolean {
    const isKnown = ({ feedPosition }: Reached) =>
      feedPosition.index < (done?.index ?? 0) ||
      isSamePosition(feedPosition, done) ||
      isSamePosition(feedPosition, end);
    return this.all.every((table) => this.#reached(table, slots).every(isKnown));
  }

  /** Returns, per table, which of these slots already have the range that ends at `end`. */
  having(slots: Slots, end: ChangeFeedPosition): RowsCall["has"] {
    return this.#existing().map(([name, table]) => [
      name,
      this.#reached(table, slots).flatMap(({ from, to, feedPosition }) =>
        isSamePosition(feedPosition, end) ? [[from, to]] : [],
      ),
    ]);
  }

  /** Returns, per table, how far these slots have come over earlier feeds. */
  earlier(slots: Slots): NonNullable<RowsCall["earlier"]> {
    return this.#existing().flatMap(([name, { transactions }]) => {
      const reached = reachedIn(transactions, (feed) => feed !== this.#options.task.feed, slots);
      if (reached.length === 0 || isSeriesTable(name)) return [];
      return [[name, reached.map(({ from, to, feedPosition }) => [from, to, feedPosition.index] as const)] as const];
    });
  }

  /** Returns the versions of the tables that have data from these slots. */
  versions(slots: Slots): Versions {
    const concerned = this.#existing().filter(([, table]) => this.#reached(table, slots).length > 0);
    return Object.fromEntries(concerned.map(([name, table]) => [name, versionOf(table)]));
  }

  #existing(): readonly (readonly [string, TableExport])[] {
    return Array.from(this.#open).filter(([, { version }]) => version >= 0);
  }

  #reached({ transactions }: TableExport, slots: Slots): readonly Reached[] {
    return reachedIn(transactions, (feed) => feed === this.#options.task.feed, slots);
  }
}

function versionOf({ id = "", version }: TableExport): Version {
  return [id.slice(0, NOTED_ID_LENGTH), version];
}

function hasKept(table: TableExport, [id, commit]: Version): boolean {
  return table.version >= commit && versionOf(table)[0] === id;
}

function lost({ url }: TableExport): FeedBroken {
  return new FeedBroken(`${url} is missing or was rolled back`, true);
}

function readAgain({ url }: TableExport): RingtideError {
  return new RingtideError("NOT_LEADER", `${url} has commits that were not known when the round began`);
}
