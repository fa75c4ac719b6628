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
import { rowCountOf, withRepairedBounds } from "./file-stats.ts";
import { MonthWriter } from "./file-writer.ts";
import { isConcerned, joinFiles, writeMonth } from "./month.ts";
import {
  foreignChange,
  isArchiveTable,
  isOwnFile,
  isSplitTable,
  objectOf,
  propertiesOf,
  requireOwn,
  type TableOwner,
  writerOf,
} from "./owner.ts";
import { sortFile } from "./sort-file.ts";
import { Spool } from "./spool.ts";
import { UnsortedFile } from "./table-file.ts";
import { filesToJoin } from "./tidying.ts";
import { type Month, monthNamed } from "./times.ts";

export interface TableExportOptions {
  readonly store: ObjectStore;
  /** The table's directory in the store. */
  readonly folder: string;
  readonly owner: TableOwner;
  readonly disk: Disk;
  /** The local directory for files that are being written. */
  readonly workDirectory: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly precision: Precision;
  /** How long replaced files are kept for readers of an earlier table version. */
  readonly keepRemovedMs: number;
  /** See `RowWriter`. */
  readonly groupValues?: number;
}

/** The current content of a table, without the files that were replaced. */
export interface TableSize {
  readonly folder: string;
  /** Absent if another engine wrote a file without statistics. */
  readonly rows?: number;
  readonly files: number;
  readonly bytes: number;
  readonly isSplit: boolean;
}

/** Keyed by device. */
type Deletions = ReadonlyMap<string, readonly Deletion[]>;

/** The transaction that records the table's current writer. Each writer has a higher number than its predecessors. */
const WRITER = "ringtide:writer";
/** The transaction that counts the rows whose times a table cannot store. */
const LEFT_OUT = "ringtide:rows-left-out";
/** The maximum number of files whose bounds one commit repairs. */
const REPAIRS_AT_ONCE = 10_000;

/**
 * Writes one exported table. After every commit, it has one row per device and time.
 *
 * A writer starts by taking the next writer number. Its first commit fences off all earlier writers, however long they
 * were suspended. Their uncommitted files can then be deleted without relying on any clock.
 */
export class TableExport {
  readonly #options: TableExportOptions;
  readonly #table: DeltaTable;
  readonly #writer: number;
  readonly #columns: TableColumns;
  #committedColumns: number;
  #isSplit: boolean;
  #hasLeftovers = true;
  #mayHaveOldBounds = true;
  /** The files that earlier writers have replaced, until the first removal. They may already be deleted. */
  #replacedEarlier: readonly string[];

  private constructor(options: TableExportOptions, table: DeltaTable) {
    this.#options = options;
    this.#table = table;
    this.#writer = (table.state.transactions.get(WRITER) ?? 0) + 1;
    this.#columns = new TableColumns(options.precision, table.state.metaData);
    this.#committedColumns = this.#columns.count;
    this.#isSplit = isSplitTable(table.state.metaData);
    this.#replacedEarlier = options.keepRemovedMs === 0 ? [...table.state.removed.keys()] : [];
  }

  static async open(options: TableExportOptions): Promise<TableExport> {
    const table = await DeltaTable.open(options);
    await requireOwn(options, table.state.metaData);
    return new TableExport(options, table);
  }

  get url(): string {
    return `${this.#options.store.url}/${this.#options.folder}`;
  }

  /** The number of the last commit, or −1 if the table does not exist yet. */
  get version(): number {
    return this.#table.version;
  }

  /** Changes when the table is recreated in the same directory. */
  get id(): string | undefined {
    return this.#table.state.metaData?.id;
  }

  get renamed(): TableColumns["renamed"] {
    return this.#columns.renamed;
  }

  get size(): TableSize {
    const files = Array.from(this.#table.state.files.values());
    const rows = files.reduce((sum, file) => sum + rowCountOf(file), 0);
    const bytes = files.reduce((sum, { size }) => sum + size, 0);
    return {
      folder: this.#options.folder,
      files: files.length,
      bytes,
      isSplit: this.#isSplit,
      ...(!Number.isNaN(rows) && { rows }),
    };
  }

  get rowsLeftOut(): number {
    return this.transactions.get(LEFT_OUT) ?? 0;
  }

  /** The Delta transaction versions, by application id. */
  get transactions(): ReadonlyMap<string, number> {
    return this.#table.state.transactions;
  }

  /** True if each path directly below the storage group has a table of its own. */
  get isSplit(): boolean {
    return this.#isSplit;
  }

  /** Creates the table as a split one, without rows. After an error, it must be opened again. */
  async createSplit(): Promise<void> {
    this.#isSplit = true;
    await this.#commit([], "CREATE TABLE");
  }

  async begin(): Promise<Changes> {
    const { workDirectory, disk, random, precision } = this.#options;
    const path = `${workDirectory}/${randomId(random).toString(36)}.rows`;
    return new Changes(await Spool.create(path, disk, this.#columns, precision));
  }

  /**
   * Commits the changes together with the caller's progress. Throws NOT_LEADER if another writer has taken over, in
   * which case the changes are discarded. Returns the number of values that the deletions removed.
   */
  async commit(changes: Changes, progress: readonly Transaction[]): Promise<number> {
    const { spool, deletions } = changes;
    this.#requireOwnLayout();
    const months = this.#monthsOf(spool, deletions);
    for (const month of months)
      for (const file of this.#filesOf(month))
        if (!isOwnFile(file) && isConcerned(file, { ...this.#options, spool, deletions })) await this.#sort(file);
    // The loop ends, because each retry follows the sorting of one more file.
    for (;;)
      try {
        return await this.#commitMonths(months, { spool, deletions }, progress);
      } catch (error) {
        if (!(error instanceof UnsortedFile)) throw error;
        await this.#sort(error.file);
      }
  }

  /** Rejects a foreign schema or partitioning, since files are rewritten with only the known columns, by month. */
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
  ): Promise<number> {
    const files: Action[] = [];
    const writers: MonthWriter[] = [];
    let deletedValues = 0;
    try {
      for (const month of months) {
        const writer = this.#writerOf(month.name);
        writers.push(writer);
        const written = await this.#writeMonth(month, spool, deletions, writer);
        files.push(...written.actions);
        deletedValues += written.deletedValues;
      }
    } catch (error) {
      await this.#takeBack(writers);
      throw error;
    }
    const leftOut = spool.rowsLeftOut === 0 ? [] : [{ appId: LEFT_OUT, version: this.rowsLeftOut + spool.rowsLeftOut }];
    const transactions = [...progress, ...leftOut].map((txn) => ({ txn }));
    await this.#commit([...transactions, ...files], this.version < 0 ? "CREATE TABLE" : "WRITE");
    return deletedValues;
  }

  async #commit(actions: readonly Action[], operation: string): Promise<void> {
    const own = this.#hasCommitted ? [] : [{ txn: { appId: WRITER, version: this.#writer } }];
    const id = randomUuid(this.#options.random);
    const { count } = this.#columns;
    if (!(await this.#table.commit([...this.#newMetaData(), ...own, ...actions], { id, operation })))
      throw new RingtideError("NOT_LEADER", `commit failed: another writer changed or removed table ${this.url}`);
    this.#committedColumns = count;
  }

  get #hasCommitted(): boolean {
    return this.transactions.get(WRITER) === this.#writer;
  }

  /** True if an ordinary export has become an archive, and the table's properties do not say so yet. */
  get #becomesArchive(): boolean {
    const { metaData } = this.#table.state;
    return this.#options.owner.isArchive === true && metaData !== undefined && !isArchiveTable(metaData);
  }

  /** Returns the change of schema or properties, if any. New columns must be in the same commit as their files. */
  #newMetaData(): readonly Action[] {
    const { clock, random, owner } = this.#options;
    const { schemaString } = this.#columns;
    const { metaData } = this.#table.state;
    if (metaData !== undefined) {
      const changed = {
        ...metaData,
        configuration: { ...metaData.configuration, ...propertiesOf(owner, this.#isSplit) },
      };
      if (this.#columns.count !== this.#committedColumns) return [{ metaData: { ...changed, schemaString } }];
      return this.#becomesArchive ? [{ metaData: changed }] : [];
    }
    const format = { provider: "parquet", options: {} };
    const first = { id: randomUuid(random), format, schemaString, configuration: propertiesOf(owner, this.#isSplit) };
    return [{ metaData: { ...first, partitionColumns: [MONTH], createdTime: Math.floor(clock.wallMs()) } }];
  }

  /**
   * Runs one maintenance step between commits: compacts small files, writes a checkpoint and deletes unneeded files.
   * Returns false if there was nothing to do. Without `isTimeSure`, nothing is deleted based on its age.
   */
  async tidy(isTimeSure = true): Promise<boolean> {
    if (this.#becomesArchive) await this.#commit([], "SET TBLPROPERTIES");
    if (await this.#repairBounds()) return true;
    if (!this.#hasCommitted) return this.#removeFiles(isTimeSure);
    const hasJoined = await this.#joinFiles();
    const hasRemoved = await this.#removeFiles(isTimeSure);
    const hasCheckpoint = await this.#table.checkpointIfDue();
    return hasJoined || hasCheckpoint || hasRemoved;
  }

  /** Adds files from 0.3.0 again with corrected statistics. Their contents do not change. */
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

  /** Replaces files of one month in a separate commit. `write` returns the number of rows read. */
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
      this.#options.logger.warn("merged duplicate rows in a table", { table: this.url, rows: repeated });
  }

  /** Deletes files that were replaced long enough ago and, once, the leftovers of earlier writers. */
  async #removeFiles(isTimeSure: boolean): Promise<boolean> {
    const { store, folder, clock, keepRemovedMs } = this.#options;
    const { files, removed } = this.#table.state;
    const untilMs = clock.wallMs() - keepRemovedMs;
    const old = Array.from(removed.values()).flatMap(({ path, deletionTimestamp }) =>
      keepRemovedMs === 0 || (isTimeSure && (deletionTimestamp ?? untilMs) < untilMs) ? [path] : [],
    );
    if (this.#hasLeftovers && this.#hasCommitted) {
      // Another engine's checkpoint may spell a path with escapes.
      const named = new Set([...files.keys(), ...removed.keys()].map((path) => objectOf(folder, path)));
      for await (const { name } of store.list(folder)) {
        const path = name.slice(folder.length + 1);
        // Include this writer's number: a predecessor that never committed had the same one.
        const isOver = (writerOf(path) ?? Number.POSITIVE_INFINITY) <= this.#writer;
        if (isOver && !named.has(name)) old.push(path);
      }
      this.#hasLeftovers = false;
    }
    await this.#warnOfEarlierVersions();
    let hasRemoved = false;
    for (const path of old) {
      const name = objectOf(folder, path);
      // Another program may have listed a file outside the table, which must not be deleted.
      if (name === undefined) continue;
      await store.remove(name);
      removed.delete(path);
      hasRemoved = true;
    }
    return hasRemoved;
  }

  /** An earlier run with another setting may have kept versions that someone relies on. */
  async #warnOfEarlierVersions(): Promise<void> {
    const { store, folder, logger } = this.#options;
    const replaced = new Set(this.#replacedEarlier.map((path) => objectOf(folder, path)));
    this.#replacedEarlier = [];
    if (replaced.size === 0) return;
    for await (const { name } of store.list(folder)) {
      if (!replaced.has(name)) continue;
      logger.warn("deleted the earlier versions of a table, because the number of days to keep them is 0", {
        table: this.url,
      });
      return;
    }
  }

  /** Returns the months with new rows and, if there are deletions, all months with files. */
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

  async #writeMonth(
    month: Month,
    spool: Spool,
    deletions: Deletions,
    writer: MonthWriter,
  ): Promise<{ readonly actions: readonly Action[]; readonly deletedValues: number }> {
    const files = this.#filesOf(month);
    const columns = this.#columns;
    try {
      const change = { ...this.#options, month, files, spool, deletions, columns };
      const { replaced, deletedValues } = await writeMonth(change, writer);
      return { actions: this.#replace(replaced, await writer.finish(), true), deletedValues };
    } finally {
      await writer.drop();
    }
  }

  /** Deletes the files of a commit that was never attempted, so that retries do not fill a nearly full store. */
  async #takeBack(writers: readonly MonthWriter[]): Promise<void> {
    const { store, folder } = this.#options;
    try {
      for (const writer of writers)
        for (const { path } of await writer.finish()) await store.remove(`${folder}/${path}`);
    } catch {
      // The original error is more useful, and the files are deleted after the next commit.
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
