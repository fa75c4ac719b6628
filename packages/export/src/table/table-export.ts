import {
  type Clock,
  type Disk,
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
import { MonthWriter } from "./file-writer.ts";
import { joinFiles, writeMonth } from "./month.ts";
import { propertiesOf, requireOwn, type TableOwner, writerOf } from "./owner.ts";
import { Spool } from "./spool.ts";
import { spanOf } from "./table-file.ts";
import { filesToJoin } from "./tidying.ts";
import { type Month, monthOf, ticksAt } from "./times.ts";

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
  #hasLeftovers = true;

  private constructor(options: TableExportOptions, table: DeltaTable) {
    this.#options = options;
    this.#table = table;
    this.#writer = (table.state.transactions.get(WRITER) ?? 0) + 1;
    this.#columns = new TableColumns(options.precision, table.state.metaData);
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
    const files: Action[] = [];
    const writers: MonthWriter[] = [];
    try {
      for (const month of this.#monthsOf(spool, deletions)) {
        const writer = this.#writerOf(month.name, true);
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
    if (await this.#table.commit([...this.#newColumns(), ...own, ...actions], { id, operation })) return;
    throw new RingtideError("NOT_LEADER", `another program has written to ${this.url}, or has removed it`);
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
      return schemaString === metaData.schemaString ? [] : [{ metaData: { ...metaData, schemaString } }];
    const format = { provider: "parquet", options: {} };
    const first = { id: randomUuid(random), format, schemaString, configuration: propertiesOf(owner) };
    return [{ metaData: { ...first, partitionColumns: [MONTH], createdTime: Math.floor(clock.wallMs()) } }];
  }

  /**
   * Looks after the table: joins small files, writes checkpoints, and removes files that nobody needs. Call it now and then
   * between commits. Returns false when there was nothing to do. Without `isTimeSure`, nothing goes for its age.
   */
  async tidy(isTimeSure = true): Promise<boolean> {
    if (!this.#hasCommitted) return this.#removeFiles(isTimeSure);
    const hasJoined = await this.#joinFiles();
    const hasRemoved = await this.#removeFiles(isTimeSure);
    const hasCheckpoint = await this.#table.checkpointIfDue();
    return hasJoined || hasCheckpoint || hasRemoved;
  }

  async #joinFiles(): Promise<boolean> {
    const files = filesToJoin(this.#table.state.files.values());
    const month = files?.[0]?.partitionValues[MONTH];
    if (files === undefined || month === undefined || month === null) return false;
    const writer = this.#writerOf(month, false);
    try {
      await joinFiles(files, { ...this.#options, columns: this.#columns }, writer);
      await this.#commit(this.#replace(files, await writer.finish(), false), "OPTIMIZE");
      return true;
    } finally {
      await writer.drop();
    }
  }

  /** Removes files that were replaced long ago, and once, those that earlier writers have left. */
  async #removeFiles(isTimeSure: boolean): Promise<boolean> {
    const { store, folder, clock, keepRemovedMs } = this.#options;
    const { files, removed } = this.#table.state;
    const untilMs = clock.wallMs() - keepRemovedMs;
    const old = Array.from(removed.values()).flatMap(({ path, deletionTimestamp }) =>
      isTimeSure && deletionTimestamp < untilMs ? [path] : [],
    );
    if (this.#hasLeftovers && this.#hasCommitted) {
      for await (const { name } of store.list(folder)) {
        const path = name.slice(folder.length + 1);
        // One that has never committed had the same number.
        const isOver = (writerOf(path) ?? Number.POSITIVE_INFINITY) <= this.#writer;
        if (isOver && !files.has(path) && !removed.has(path)) old.push(path);
      }
      this.#hasLeftovers = false;
    }
    for (const path of old) {
      await store.remove(`${folder}/${path}`);
      removed.delete(path);
    }
    return old.length > 0;
  }

  /** The months with new rows, and those of files that may have deleted ones. */
  #monthsOf(spool: Spool, deletions: Deletions): readonly Month[] {
    const { precision } = this.#options;
    const months = new Map(spool.months.map((month) => [month.name, month]));
    if (deletions.size === 0) return Array.from(months.values());
    for (const file of this.#table.state.files.values()) {
      const span = spanOf(file);
      const month = span && monthOf(ticksAt(span.firstMicros, precision), precision);
      if (month !== undefined) months.set(month.name, month);
    }
    return Array.from(months.values());
  }

  async #writeMonth(month: Month, spool: Spool, deletions: Deletions, writer: MonthWriter): Promise<readonly Action[]> {
    const ofMonth = ({ partitionValues }: AddedFile) => partitionValues[MONTH] === month.name;
    const files = Array.from(this.#table.state.files.values()).filter(ofMonth);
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

  #writerOf(month: string, dataChange: boolean): MonthWriter {
    const { clock } = this.#options;
    const prefix = `month=${month}/ringtide-${this.#writer}-`;
    const columns = this.#columns;
    return new MonthWriter({ ...this.#options, columns, month, prefix, dataChange, wallMs: () => clock.wallMs() });
  }

  #replace(files: readonly AddedFile[], by: readonly AddedFile[], dataChange: boolean): readonly Action[] {
    const deletionTimestamp = Math.floor(this.#options.clock.wallMs());
    return [
      ...files.map(({ path }) => ({ remove: { path, deletionTimestamp, dataChange } })),
      ...by.map((add) => ({ add })),
    ];
  }
}
