import {
  assert,
  Exclusive,
  failedAssertion,
  type GroupNumber,
  makeDirectory,
  Pacer,
  type RequestId,
  type RingtideError,
} from "@ringtide/common";
import { DIGEST_WHOLE_FILE } from "@ringtide/tsfile";
import type {
  AppliedMark,
  ApplyOutcome,
  CheckedWrite,
  ContentDigest,
  FileIdentity,
  FlushCommand,
  ImportCommand,
  OwnSchema,
  ReplicaStorage,
  SlotRun,
  SnapshotManifest,
  StateDigest,
} from "./api.ts";
import { Changes } from "./changes/replica-changes.ts";
import { applyCommand } from "./commands/apply.ts";
import { checkPayload } from "./commands/check.ts";
import { decodeCommand } from "./commands/commands.ts";
import { findEmptyDevices } from "./commands/empty-devices.ts";
import { missingOf } from "./commands/import.ts";
import type { Feed, FeedPosition, KnownPosition } from "./feeds/feed.ts";
import type { DataFile } from "./files/data-file.ts";
import { DataFiles, findFault } from "./files/data-files.ts";
import { identityOf, tidyDirectory } from "./files/directory.ts";
import { verifyFiles } from "./files/verify.ts";
import { Marks } from "./memory/marks.ts";
import { ReplicaState } from "./memory/state.ts";
import {
  DEFAULT_BLOCK_ROWS,
  DEFAULT_COMPACTION_BYTES_PER_SECOND,
  DEFAULT_MAX_BATCH_ROWS,
  DEFAULT_MINUTE_TICKS,
  type EngineOptions,
} from "./options.ts";
import type { ReadLimits } from "./reading/eras.ts";
import { LastValues } from "./reading/last.ts";
import { Reader } from "./reading/reader.ts";
import { Usage } from "./reading/usage.ts";
import type { ReadableReplica } from "./scanning/device-queue.ts";
import { type ExportSource, exportSnapshot } from "./snapshot/export.ts";
import { type InstallOptions, installSnapshot } from "./snapshot/install.ts";
import { exportRange } from "./snapshot/range.ts";
import { type SplitOptions, splitReplica } from "./snapshot/split.ts";
import { decodeCompaction, MAX_GROUP_STATE_BYTES, type Ownership } from "./store/records.ts";
import { Store, type StoredState } from "./store/store.ts";
import { writeTrash } from "./trash/write-trash.ts";
import { Activities } from "./writing/background.ts";
import { CleaningTurns } from "./writing/cleaning-turns.ts";
import { Compactor } from "./writing/compactor.ts";
import { ContentDigests } from "./writing/content-digests.ts";
import { FileSearches } from "./writing/file-searches.ts";
import { FilesToClean } from "./writing/files-to-clean.ts";
import { Flusher, type PendingFlush } from "./writing/flusher.ts";
import { oldestTimeAfter } from "./writing/garbage.ts";
import { Salvager } from "./writing/salvager.ts";

/** The storage engine of one replica of a data group. `ReplicaStorage` documents each call. */
export class Engine implements ReplicaStorage {
  readonly group: GroupNumber;
  readonly salvager: Salvager;
  readonly changes: Changes;
  readonly #options: EngineOptions;
  readonly #state: ReplicaState;
  readonly #flusher: Flusher;
  readonly #compactor: Compactor;
  readonly #contents: ContentDigests;
  readonly #searches: FileSearches;
  readonly #store: Store;
  readonly #files: DataFiles;
  readonly #reader: Reader;
  readonly usage: ReplicaStorage["usage"];
  readonly findEmptyDevices: ReplicaStorage["findEmptyDevices"];
  readonly #activities = new Activities();
  /** Held while the checkpoint, the manifest or a file of the manifest changes. */
  readonly #exclusive = new Exclusive();
  #resting: Promise<void> | undefined;
  #ended: Promise<void> | undefined;
  #appliedIndex: number;
  #checkpoint: { readonly index: number; readonly groupState: Uint8Array };
  /** The slots that the group owns since its last split. Undefined if it has never split. */
  readonly #ownership: Ownership | undefined;
  readonly #filesToClean: FilesToClean;
  /** Log index of the first command since the last FLUSH; 0 when there is none. */
  #oldestIndex = 0;

  private constructor(
    options: EngineOptions,
    store: Store,
    stored: StoredState,
    state: ReplicaState,
    files: DataFiles,
  ) {
    const blockRows = options.blockRows ?? DEFAULT_BLOCK_ROWS;
    this.group = options.group;
    this.#options = options;
    this.#state = state;
    this.#store = store;
    this.#files = files;
    this.#appliedIndex = stored.checkpoint.index;
    this.#checkpoint = { index: stored.checkpoint.index, groupState: stored.groupState };
    this.#ownership = stored.ownership;
    this.#filesToClean = new FilesToClean(stored.ownership);
    const { group, directory, disk, clock, logger, metrics } = options;
    const shared = {
      ...{ group, directory, disk, clock, logger, metrics, store, blockRows },
      deletions: this.#state.deletions,
      exclusive: this.#exclusive,
      onFailure: (error: RingtideError) => options.onFailure?.(error),
    };
    this.#flusher = new Flusher({
      ...shared,
      files,
      flushThread: options.flushThread,
      compactions: () => this.#compactor.uncommitted,
      openBytes: () => this.#state.memtable.sizeBytes,
      onDone: (flushing, file) => this.#flushed(flushing, file),
      saveTrash: (flushing) => this.#saveTrash(flushing),
      stored: stored.checkpoint,
    });
    this.#compactor = new Compactor({
      ...shared,
      files,
      compute: options.compute,
      turn: options.compactionTurn ?? 0,
      bytesPerSecond: options.compactionBytesPerSecond ?? DEFAULT_COMPACTION_BYTES_PER_SECOND,
      keepFreeBytes: options.keepFreeBytes ?? 0,
      makeRoom: options.makeRoom,
      checkpointIndex: () => this.#checkpoint.index,
      slots: stored.ownership?.slots,
      cleaningTurns: options.cleaningTurns ?? new CleaningTurns(),
    });
    this.#compactor.add(stored.compactions);
    this.#contents = new ContentDigests({ ...shared, compactor: this.#compactor, activities: this.#activities });
    this.#searches = new FileSearches({ state, files, clock, activities: this.#activities });
    this.salvager = new Salvager({ ...shared, files, compute: options.compute, schema: this.#state.schema });
    const flushing = () => this.#flusher.queue.map(({ captured }) => captured.memtable);
    const memtables = () => [state.memtable, ...flushing()];
    const usage = new Usage({ schema: state.schema, files, memtables, clock, signal: this.#activities.signal });
    this.usage = (storageGroups) => this.#activities.run(() => usage.of(storageGroups));
    const run = <T>(step: () => Promise<T>) => this.#activities.run(step);
    this.findEmptyDevices = (request) => findEmptyDevices({ state, files, flushing, clock, run }, request);
    const replica = { state, files: () => files.list, flushing };
    const limits = { maxBatchRows: options.maxBatchRows ?? DEFAULT_MAX_BATCH_ROWS, targetRows: blockRows };
    this.#reader = new Reader({ ...replica, clock, lastValues: new LastValues(options.indexCache, files), limits });
    this.changes = this.#createChanges(replica, limits);
  }

  #createChanges(replica: ReadableReplica, limits: ReadLimits): Changes {
    const { slotStrategy, clock, minuteTicks = DEFAULT_MINUTE_TICKS } = this.#options;
    return new Changes({
      replica,
      limits,
      slotStrategy,
      clock,
      store: this.#store,
      slots: this.slots,
      joinTicks: minuteTicks,
      pending: () => this.#flusher.queue.map(({ captured }) => captured),
      appliedIndex: () => this.#appliedIndex,
      hold: () => this.hold(),
    });
  }

  /**
   * Opens the state of the last checkpoint; the caller then applies the entries after `checkpointIndex`. Removes newer
   * files that a crash left behind, and marks missing or damaged files so that reads that may need them fail. Throws
   * DISK_CORRUPT if a record in the key-value store is damaged.
   */
  static async open(options: EngineOptions): Promise<Engine> {
    const { disk, directory, group, logger } = options;
    const store = new Store(options.kv, options.kvPrefix, options.clock);
    const stored = await store.load();
    // A checkpoint implies a durable directory. Skip the sync: it is slow on a busy disk, and writes may be waiting.
    if (stored.checkpoint.index === 0 || (await disk.stat(directory)) === undefined)
      await makeDirectory(disk, directory);
    const manifest = stored.files.map((record) => identityOf(group, record));
    await tidyDirectory(disk, directory, manifest, logger);
    const marks = new Marks(options.minuteTicks ?? DEFAULT_MINUTE_TICKS);
    const state = await ReplicaState.restore(options.slotStrategy, stored, marks, new Pacer(options.clock));
    const files = await DataFiles.open(options, stored.files);
    try {
      return new Engine(options, store, stored, state, files);
    } catch (error) {
      await files.close();
      throw error;
    }
  }

  /** Replaces the state of a closed replica with a snapshot; see `installSnapshot`. */
  static async install(
    options: InstallOptions,
    directory: string,
    manifest: SnapshotManifest,
    checked?: readonly FileIdentity[],
  ): Promise<void> {
    await installSnapshot(options, directory, manifest, checked);
  }

  /** Splits a closed replica into several; see `splitReplica`. */
  static split(options: SplitOptions): Promise<void> {
    return splitReplica(options);
  }

  /** Removes a closed replica with all its files and records. A crash may leave some files behind. */
  static async remove({ kv, kvPrefix, clock, disk, directory }: InstallOptions): Promise<void> {
    await new Store(kv, kvPrefix, clock).replaceAll([]);
    await disk.removeDir(directory);
  }

  /** Returns the checkpoint index of a closed replica, or 0 before the first checkpoint. */
  static checkpointIndex({ kv, kvPrefix, clock }: InstallOptions): Promise<number> {
    return new Store(kv, kvPrefix, clock).checkpointIndex();
  }

  get schema(): OwnSchema {
    return this.#state.schema;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get checkpointIndex(): number {
    return this.#checkpoint.index;
  }

  get checkpointState(): Uint8Array {
    return this.#checkpoint.groupState;
  }

  get stateDigests(): readonly StateDigest[] {
    return this.#flusher.stateDigests;
  }

  invalidateStateDigest(salt: number): Promise<void> {
    return this.#activities.run(() => this.#flusher.invalidateStateDigest(salt));
  }

  get contentDigests(): readonly ContentDigest[] {
    return this.#contents.list;
  }

  get epoch(): number {
    return this.#ownership?.epoch ?? 0;
  }

  get slots(): readonly SlotRun[] | undefined {
    return this.#ownership?.slots;
  }

  filesToClean(): readonly number[] {
    // Status requests still arrive while a snapshot is replacing this engine.
    return this.#filesToClean.among(this.#files.list, this.#ended !== undefined);
  }

  get isDiskFull(): boolean {
    return this.#flusher.isDiskFull;
  }

  get memtableBytes(): number {
    return this.#flusher.queue.reduce(
      (bytes, { captured }) => bytes + captured.memtable.sizeBytes,
      this.#state.memtable.sizeBytes,
    );
  }

  get isFlushing(): boolean {
    return this.#flusher.queue.length > 0;
  }

  get oldestIndexInMemory(): number {
    return this.#flusher.queue.find(({ oldestIndex }) => oldestIndex > 0)?.oldestIndex ?? this.#oldestIndex;
  }

  check(payload: Uint8Array, isCurrent = true): Iterable<void, CheckedWrite> {
    const { maxEntryBytes, timeLimit } = this.#options;
    // A lagging replica may not have seen the last change range yet.
    const checkOrigin = (command: ImportCommand) => isCurrent && this.missingOf(command);
    const checks = { maxEntryBytes, timeLimit, isCurrent, isNew: this.isNew, checkOrigin };
    return checkPayload(payload, this.#state.schema, checks);
  }

  readonly isNew = (request: RequestId): boolean => this.#state.requests.isNew(request);

  readonly missingOf = (command: ImportCommand) => missingOf(command, this.#state.origins);

  apply(index: number, payload: Uint8Array): ApplyOutcome {
    this.#advance(index);
    if (this.#oldestIndex === 0) this.#oldestIndex = index;
    const { request, command, pathsNest, epoch, visible, removal } = decodeCommand(payload);
    // Not recorded in the request table: the sender retries at the group that now owns the slots.
    if (epoch !== this.epoch)
      return { ok: false, code: "SLOT_NOT_OWNED", message: `group ${this.group} has split at ${this.epoch}` };
    const rules = { autoCreate: this.#options.autoCreateSeries, pathsNest, visible, removal };
    return this.#state.requests.once(request, () => applyCommand(this.#state, index, command, rules));
  }

  skip(index: number): void {
    this.#advance(index);
  }

  flushMemtable(index: number, groupState: Uint8Array, order: FlushCommand): void {
    assert(groupState.length <= MAX_GROUP_STATE_BYTES, `a group state of ${groupState.length} bytes is too large`);
    this.#advance(index);
    if (order.feeds !== undefined) this.#state.flushFeeds(index, order.feeds);
    const captured = this.#state.capture(order.encoderVersion, index);
    this.#flusher.add({ ...order, index, captured, groupState: groupState.slice(), oldestIndex: this.#oldestIndex });
    this.#oldestIndex = 0;
  }

  compact(index: number, payload: Uint8Array): void {
    const compaction = decodeCompaction(index, payload);
    this.#advance(index);
    this.#state.compact(compaction);
  }

  feeds(): readonly Feed[] {
    return this.#state.feeds.list;
  }

  sources(): readonly number[] {
    return this.#state.origins.feeds;
  }

  oldestTimeAfter(index: number): bigint | undefined {
    const flushing = this.#flusher.queue.filter((one) => one.index > index).map(({ captured }) => captured.memtable);
    return oldestTimeAfter(index, this.#files.list, [this.#state.memtable, ...flushing]);
  }

  hasNewsAfter(feedPosition: KnownPosition | undefined): boolean {
    const { index = 0, nextSeriesId = 1 } = feedPosition ?? {};
    const isFlushing = this.#flusher.queue.some((one) => one.index > index && one.oldestIndex > 0);
    if (this.#oldestIndex > 0 || isFlushing || this.#state.schema.nextIds.series > nextSeriesId) return true;
    return this.#state.feeds.newestKept > index || this.#files.list.some(({ record }) => record.order > index);
  }

  get needsFlush(): boolean {
    return this.#state.compactions.length > 0 || this.#state.replacements.length > 0;
  }

  get pendingCompactions(): number {
    const flushing = this.#flusher.queue.flatMap(({ captured }) => captured.compactions);
    return flushing.length + this.#state.compactions.length + this.#compactor.pending.length;
  }

  #advance(index: number): void {
    if (index <= this.#appliedIndex)
      throw failedAssertion(`entry ${index} comes after the last one, ${this.#appliedIndex}`);
    this.#appliedIndex = index;
  }

  unsavedMarks(): readonly AppliedMark[] {
    return [...this.#flusher.queue.flatMap(({ captured }) => captured.marked.marks), ...this.#state.marked.marks];
  }

  async #saveTrash({ index, captured }: PendingFlush): Promise<void> {
    const { group, disk, clock, saveTrash } = this.#options;
    const source = { disk, clock, group, index, captured, deletions: this.#state.deletions, files: this.#files.list };
    const header = { group, index, slots: this.slots, marks: captured.marked.marks };
    await saveTrash?.(header, (directory) => writeTrash(source, directory));
  }

  #flushed(flushing: PendingFlush, file: DataFile | undefined): void {
    if (file !== undefined) this.#files.add(file);
    this.#checkpoint = { index: flushing.index, groupState: flushing.groupState };
    this.#compactor.add(flushing.captured.compactions);
    if (flushing.contentVersion === 1) this.#contents.begin(flushing.index, flushing.captured.requests);
  }

  async settled(): Promise<void> {
    await this.#flusher.settled();
  }

  readonly findAffectedFiles = (indexes: readonly number[]) => this.#searches.findAffectedFiles(indexes, this.epoch);
  readonly findGarbage: FileSearches["findGarbage"] = (...request) => this.#searches.findGarbage(...request);
  readonly findExpired: FileSearches["findExpired"] = (...request) => this.#searches.findExpired(...request);
  readonly findSlowFiles: FileSearches["findSlowFiles"] = (...request) => this.#searches.findSlowFiles(...request);

  async compacted({ mayUseReserve = false } = {}): Promise<void> {
    await this.#compactor.settled(mayUseReserve);
  }

  files() {
    const { list } = this.#files;
    return list.map(({ identity, record: { index, order, points } }) => ({ ...identity, index, order, points }));
  }

  exportSnapshot(directory: string, { allowsDamaged = false } = {}): Promise<SnapshotManifest> {
    return this.#activities.run(() => exportSnapshot({ ...this.#exportSource(), allowsDamaged }, directory));
  }

  exportRange(id: number, end: FeedPosition, directory: string, hasEarlierDeletions = false): Promise<void> {
    const feed = () => this.feeds().find((one) => one.id === id);
    return this.#activities.run(() => exportRange(this.#exportSource(), feed, end, directory, hasEarlierDeletions));
  }

  #exportSource(): ExportSource {
    const { disk, clock } = this.#options;
    return {
      ...{ group: this.group, disk, clock, store: this.#store, exclusive: this.#exclusive },
      signal: this.#activities.signal,
      checkpoint: () => ({ ...this.#checkpoint, files: this.#files.list }),
    };
  }

  damagedFiles(): readonly FileIdentity[] {
    return this.#files.damaged.map(({ identity }) => identity);
  }

  onDamage(listener: (file: FileIdentity) => void): void {
    this.#files.onDamage(listener);
  }

  async verify(
    signal: AbortSignal,
    options: { readonly bytesPerSecond?: number; readonly name?: string } = {},
  ): Promise<void> {
    const { disk, clock } = this.#options;
    const either = AbortSignal.any([signal, this.#activities.signal]);
    await this.#activities.run(() => verifyFiles({ disk, clock, files: this.#files, ...options, signal: either }));
  }

  async replaceFile(name: string, path: string): Promise<void> {
    await this.#activities.run(async () => {
      const { signal } = this.#activities;
      const { disk, compute } = this.#options;
      const digester = (file: string) => compute.run(DIGEST_WHOLE_FILE, file, { signal });
      const fault = await findFault(disk, path, this.#files.find(name).identity, digester);
      if (fault !== undefined) throw fault;
      await this.#exclusive.run(() => this.#files.replace(name, path));
    });
  }

  hold(): () => void {
    return this.#files.hold();
  }

  clearCache(): void {
    this.#files.clearCache();
  }

  readonly scan: Reader["scan"] = (request) => this.#reader.scan(request);
  readonly last: Reader["last"] = (request, visitor) => this.#reader.last(request, visitor);
  readonly fileStarts: Reader["fileStarts"] = (range) => this.#reader.fileStarts(range);
  readonly storedTimes: Reader["storedTimes"] = () => this.#reader.storedTimes();
  readonly split: Reader["split"] = (request, costs) => this.#reader.split(request, costs);
  readonly pieces: Reader["pieces"] = (request) => this.#reader.pieces(request);

  rest(): Promise<void> {
    const parts = [this.#flusher, this.#compactor, this.#activities];
    this.#resting ??= Promise.all(parts.map((part) => part.stop())).then(() => undefined);
    return this.#resting;
  }

  async closeAfterReads(): Promise<void> {
    await this.#files.released();
    await this.close();
  }

  /**
   * Shuts the engine down. Completes a flush in progress unless it is waiting for disk space, and aborts a running
   * compaction. Later reads of files fail with SHUTTING_DOWN. Idempotent.
   */
  close(): Promise<void> {
    this.#ended ??= this.rest().then(() => this.#files.close());
    return this.#ended;
  }
}
