import {
  type Clock,
  type Disk,
  type Logger,
  type Precision,
  type Random,
  RingtideError,
  randomId,
  randomUuid,
} from "@ringtide/common";
import { type Action, type AddedFile, DeltaTable, type Transaction } from "@ringtide/delta";
import type { ObjectStore } from "@ringtide/object-store";
import { Changes } from "./changes.ts";
import { MONTH, TableColumns } from "./columns.ts";
import type { Deletion } from "./deletions.ts";
import { withRepairedBounds } from "./file-stats.ts";
import { MonthWriter } from "./file-writer.ts";
import { isConcerned, joinFiles, writeMonth } from "./month.ts";
import { foreignChange, isOwnFile, objectOf, propertiesOf, requireOwn, type TableOwner, writerOf } from "./owner.ts";
import { sortFile } from "./sort-file.ts";
import { Spool } from "./spool.ts";
import { UnsortedFile } from "./table-file.ts";
import { filesToJoin } from "./tidying.ts";
import { type Month, monthNamed } from "./times.ts";

export interface TableExportOptions {
  readonly store: ObjectStore;
  /** Of the table in the store. */
  readonly folder: string;
  readonly owner: TableOwner;
  readonly disk: Disk;
  /** For files that are being made. */
  readonly workDirectory: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly precision: Precision;
  /** Readers of an earlier version of the table find its files for this time. */
  readonly keepRemovedMs: number;
  /** See `RowWriter`. */
  readonly groupValues?: number;
}

/** By device. */
type Deletions = ReadonlyMap<string, readonly Deletion[]>;

/** Says which writer the table has. Each one has a higher number than those before it. */
const WRITER = "ringtide:writer";
/** Counts the rows with times that tables cannot have. */
const LEFT_OUT = "ringtide:rows-left-out";
/** Files whose bounds one commit repairs. */
const REPAIRS_AT_ONCE = 10_000;

/**
 * A table that follows some devices of the cluster. Each commit has one row for each device and time.
 *
 * A writer begins by taking a number. From its first commit on, earlier writers cannot commit any more, however long they
 * slept. So their files that no commit names can go, and no clock has to be right.
 */
export class TableExport {
  readonly #options: TableExportOptions;
  readonly #table: DeltaTable;
  readonly #writer: number;
  readonly #columns: TableColumns;
  /** The number of columns that the log knows. */
  #committedColumns: number;
  #hasLeftovers = true;
  #mayHaveOldBounds = true;

  private constructor(options: TableExportOptions, table: DeltaTable) {
    this.#options = options;
    this.#table = table;
    this.#writer = (table.state.transactions.get(WRITER) ?? 0) + 1;
    this.#columns = new TableColumns(options.precision, table.state.metaData);
    this.#committedColumns = this.#columns.count;
  }

  static async open(options: TableExportOptions): Promise<TableExport> {
    const table = await DeltaTable.open(options);
    await requireOwn(options, table.state.metaData);
    return new TableExport(options, table);
  }

  get url(): string {
    return `${this.#options.store.url}/${this.#options.folder}`;
  }

  /** Number of the last commit. −1: there is no table yet. */
  get version(): number {
    return this.#table.version;
  }

  /** A table that is made again in the same folder has another one. */
  get id(): string | undefined {
    return this.#table.state.metaData?.id;
  }

  get renamed(): TableColumns["renamed"] {
    return this.#columns.renamed;
  }

  get rowsLeftOut(): number {
    return this.transactions.get(LEFT_OUT) ?? 0;
  }

  /** How far each program is, by its name. */
  get transactions(): ReadonlyMap<string, number> {
    return this.#table.state.transactions;
  }

  async begin(): Promise<Changes> {
    const { workDirectory, disk, random, precision } = this.#options;
    const path = `${workDirectory}/${randomId(random).toString(36)}.rows`;
    return new Changes(await Spool.create(path, disk, this.#columns, precision));
  }

  /**
   * Makes one commit of all changes, and of how far the caller is then. NOT_LEADER when another writer has taken over: the
   * changes are void then.
   */
  async commit(changes: Changes, progress: readonly Transaction[]): Promise<void> {
    const { spool, deletions } = changes;
    this.#requireOwnLayout();
    const months = this.#monthsOf(spool, deletions);
    for (const month of months)
      for (const file of this.#filesOf(month))
        if (!isOwnFile(file) && isConcerned(file, { ...this.#options, spool, deletions })) await this.#sort(file);
    // Each further attempt follows the repair of one file.
    for (;;)
      try {
        return await this.#commitMonths(months, { spool, deletions }, progress);
      } catch (error) {
        if (!(error instanceof UnsortedFile)) throw error;
        await this.#sort(error.file);
      }
  }

  /** Files are rewritten with the known columns only, and in the partitions of their months. */
  #requireOwnLayout(): void {
    const { foreign } = this.#columns;
    if (foreign !== undefined) throw foreignChange(this.#options, `added or changed the column ${foreign}`);
    if ((this.#table.state.metaData?.partitionColumns.join() ?? MONTH) !== MONTH)
      throw foreignChange(this.#options, "changed the partition columns");
  }

  async #commitMonths(
    months: readonly Month[],
    { spool, deletions }: Pick<Changes, "spool" | "deletions">,
    progress: readonly Transaction[],
  ): Promise<void> {
    const files: Action[] = [];
    const writers: MonthWriter[] = [];
    try {
      for (const month of months) {
        const writer = this.#writerOf(month.name);
        writers.push(writer);
        files.push(...(await this.#writeMonth(month, spool, deletions, writer)));
      }
    } catch (error) {
      await this.#takeBack(writers);
      throw error;
    }
    const leftOut = spool.rowsLeftOut === 0 ? [] : [{ appId: LEFT_OUT, version: this.rowsLeftOut + spool.rowsLeftOut }];
    const transactions = [...progress, ...leftOut].map((txn) => ({ txn }));
    await this.#commit([...transactions, ...files], this.version < 0 ? "CREATE TABLE" : "WRITE");
  }

  async #commit(actions: readonly Action[], operation: string): Promise<void> {
    const own = this.#hasCommitted ? [] : [{ txn: { appId: WRITER, version: this.#writer } }];
    const id = randomUuid(this.#options.random);
    const { count } = this.#columns;
    if (!(await this.#table.commit([...this.#newColumns(), ...own, ...actions], { id, operation })))
      throw new RingtideError("NOT_LEADER", `another program has written to ${this.url}, or has removed it`);
    this.#committedColumns = count;
  }

  get #hasCommitted(): boolean {
    return this.transactions.get(WRITER) === this.#writer;
  }

  /** New files have all columns, so the table has to know them with the same commit. */
  #newColumns(): readonly Action[] {
    const { clock, random, owner } = this.#options;
    const { schemaString } = this.#columns;
    const { metaData } = this.#table.state;
    if (metaData !== undefined)
      return this.#columns.count === this.#committedColumns ? [] : [{ metaData: { ...metaData, schemaString } }];
    const format = { provider: "parquet", options: {} };
    const first = { id: randomUuid(random), format, schemaString, configuration: propertiesOf(owner) };
    return [{ metaData: { ...first, partitionColumns: [MONTH], createdTime: Math.floor(clock.wallMs()) } }];
  }

  /**
   * Looks after the table: joins small files, writes checkpoints, and removes files that nobody needs. Call it now and then
   * between commits. Returns false when there was nothing to do. Without `isTimeSure`, nothing goes for its age.
   */
  async tidy(isTimeSure = true): Promise<boolean> {
    if (await this.#repairBounds()) return true;
    if (!this.#hasCommitted) return this.#removeFiles(isTimeSure);
    const hasJoined = await this.#joinFiles();
    const hasRemoved = await this.#removeFiles(isTimeSure);
    const hasCheckpoint = await this.#table.checkpointIfDue();
    return hasJoined || hasCheckpoint || hasRemoved;
  }

  /** Adds files of 0.3.0 again with other statistics. Their bytes stay as they are. */
  async #repairBounds(): Promise<boolean> {
    if (!this.#mayHaveOldBounds) return false;
    const repaired = Array.from(this.#table.state.files.values()).flatMap((file) => withRepairedBounds(file) ?? []);
    if (repaired.length > 0)
      await this.#commit(
        repaired.slice(0, REPAIRS_AT_ONCE).map((add) => ({ add })),
        "COMPUTE STATS",
      );
    this.#mayHaveOldBounds = repaired.length > REPAIRS_AT_ONCE;
    return repaired.length > 0;
  }

  async #joinFiles(): Promise<boolean> {
    const files = filesToJoin(this.#table.state.files.values());
    if (files === undefined || this.#columns.foreign !== undefined) return false;
    try {
      await this.#rewrite(files, (writer) => joinFiles(files, { ...this.#options, columns: this.#columns }, writer));
    } catch (error) {
      if (!(error instanceof UnsortedFile)) throw error;
      await this.#sort(error.file);
    }
    return true;
  }

  #sort(file: AddedFile): Promise<void> {
    return this.#rewrite([file], (writer) => sortFile(file, { ...this.#options, columns: this.#columns }, writer));
  }

  /** Replaces files of one month in a commit of its own. `write` returns the number of rows that it has read. */
  async #rewrite(files: readonly AddedFile[], write: (writer: MonthWriter) => Promise<number>): Promise<void> {
    const writer = this.#writerOf(files.map(monthIn)[0] ?? "");
    let repeated: number;
    let actions: readonly Action[];
    try {
      repeated = (await write(writer)) - writer.rows;
      actions = this.#replace(files, await writer.finish(), repeated > 0);
    } catch (error) {
      await writer.drop();
      await this.#takeBack([writer]);
      throw error;
    }
    await this.#commit(actions, "OPTIMIZE");
    if (repeated > 0)
      this.#options.logger.warn("merged rows that a table had twice", { table: this.url, rows: repeated });
  }

  /** Removes files that were replaced long ago, and once, those that earlier writers have left. */
  async #removeFiles(isTimeSure: boolean): Promise<boolean> {
    const { store, folder, clock, keepRemovedMs } = this.#options;
    const { files, removed } = this.#table.state;
    const untilMs = clock.wallMs() - keepRemovedMs;
    const old = Array.from(removed.values()).flatMap(({ path, deletionTimestamp }) =>
      isTimeSure && (deletionTimestamp ?? untilMs) < untilMs ? [path] : [],
    );
    if (this.#hasLeftovers && this.#hasCommitted) {
      // Another engine's checkpoint may spell a path with escapes.
      const named = new Set([...files.keys(), ...removed.keys()].map((path) => objectOf(folder, path)));
      for await (const { name } of store.list(folder)) {
        const path = name.slice(folder.length + 1);
        // One that has never committed had the same number.
        const isOver = (writerOf(path) ?? Number.POSITIVE_INFINITY) <= this.#writer;
        if (isOver && !named.has(name)) old.push(path);
      }
      this.#hasLeftovers = false;
    }
    let hasRemoved = false;
    for (const path of old) {
      const name = objectOf(folder, path);
      // Another program may have named a file that is not the table's to delete.
      if (name === undefined) continue;
      await store.remove(name);
      removed.delete(path);
      hasRemoved = true;
    }
    return hasRemoved;
  }

  /** The months with new rows, and those of files that may have deleted ones. */
  #monthsOf(spool: Spool, deletions: Deletions): readonly Month[] {
    const { precision } = this.#options;
    const months = new Map(spool.months.map((month) => [month.name, month]));
    if (deletions.size === 0) return Array.from(months.values());
    for (const name of new Set(this.#table.state.files.values().map(monthIn))) {
      const month = monthNamed(name, precision);
      if (month !== undefined) months.set(month.name, month);
    }
    return Array.from(months.values());
  }

  #filesOf({ name }: Month): readonly AddedFile[] {
    return Array.from(this.#table.state.files.values()).filter((file) => monthIn(file) === name);
  }

  async #writeMonth(month: Month, spool: Spool, deletions: Deletions, writer: MonthWriter): Promise<readonly Action[]> {
    const files = this.#filesOf(month);
    const columns = this.#columns;
    try {
      const replaced = await writeMonth({ ...this.#options, month, files, spool, deletions, columns }, writer);
      return this.#replace(replaced, await writer.finish(), true);
    } finally {
      await writer.drop();
    }
  }

  /** Removes the files of a commit that was never tried. Else each attempt would take more of a store that is nearly full. */
  async #takeBack(writers: readonly MonthWriter[]): Promise<void> {
    const { store, folder } = this.#options;
    try {
      for (const writer of writers)
        for (const { path } of await writer.finish()) await store.remove(`${folder}/${path}`);
    } catch {
      // The first error says more, and the files go after the next commit.
    }
  }

  #writerOf(month: string): MonthWriter {
    const { clock } = this.#options;
    const prefix = `month=${month}/ringtide-${this.#writer}-`;
    const columns = this.#columns;
    return new MonthWriter({ ...this.#options, columns, month, prefix, wallMs: () => clock.wallMs() });
  }

  #replace(files: readonly AddedFile[], by: readonly AddedFile[], dataChange: boolean): readonly Action[] {
    if (dataChange && files.length > 0 && this.#table.state.metaData?.configuration["delta.appendOnly"] === "true")
      throw foreignChange(this.#options, "set delta.appendOnly, but rows have changed or were deleted");
    const deletionTimestamp = Math.floor(this.#options.clock.wallMs());
    return [
      ...files.map(({ path }) => ({ remove: { path, deletionTimestamp, dataChange } })),
      ...by.map((file) => ({ add: { ...file, dataChange } })),
    ];
  }
}

function monthIn({ partitionValues }: AddedFile): string {
  return partitionValues[MONTH] ?? "";
}
