import {
  Deadline,
  groupName,
  hasCode,
  inTurns,
  PathPattern,
  RingtideError,
  splitSeries,
  tenantOf,
  within,
  yieldTurn,
} from "@ringtide/common";
import {
  addsRows,
  batchOfRows,
  type CheckedWrite,
  encodeCommand,
  fitRows,
  hasDeletedTimes,
  hasFilter,
  isImport,
  type LooseRow,
  type LooseValue,
  markPathsNest,
  type NumberRules,
  newType,
  removesEmpty,
  type ScanOutput,
  type SeriesDefinition,
  type SharedInserts,
  type WrittenRow,
} from "@ringtide/engine";
import { EntryKind, type RaftStatus } from "@ringtide/raft";
import { DataType, MAX_TIME, seriesTypeOf, timeAt } from "@ringtide/tsfile";
import type { Applied, GroupRequest } from "../base/request.ts";
import type { GroupWidening } from "../base/widening.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { DiskSpace } from "../health/disk-watch.ts";
import type { NodeSeries } from "../health/node-series.ts";
import { removeEmptiedDevices } from "./emptied-devices.ts";
import { type FilterOptions, withChosenSeries } from "./filtered-deletions.ts";
import { growingDevices, missingSeries, seriesElsewhere, templatesOf } from "./first-use.ts";
import { FreeTimes } from "./free-times.ts";
import { type LeaderLog, NO_EFFECTS, type Watcher } from "./log-watch.ts";
import { Removals, type RemovalsParts } from "./removals.ts";
import type { RestoreRequest } from "./restore-request.ts";
import { type RestoreHost, RestoringWrite } from "./restoring-write.ts";
import { deleteUnchangedRows } from "./row-deletions.ts";
import { type Effects, type LogPlace, SchemaChanges } from "./schema-changes.ts";
import { MAX_SERIES_ID, newSeriesOf, SeriesLimits } from "./series-limit.ts";
import { siftInserts } from "./shared-inserts.ts";
import { SyncedWrites, type SyncedWritesParts } from "./synced-writes.ts";
import { WideningWrite } from "./widening-write.ts";

export interface LeaderWritesParts extends SyncedWritesParts {
  readonly raft: RaftGroup;
  readonly options: SyncedWritesParts["options"] & FilterOptions;
  readonly time: Pick<ClusterTime, "nowTicks" | "agreedMs">;
  readonly metaState: SyncedWritesParts["metaState"] & RestoreHost["metaState"] & RemovalsParts["metaState"];
  readonly confirmMeta: RestoreHost["confirmMeta"];
  readonly series: Pick<NodeSeries, "fullNodes" | "mostValues">;
  readonly diskSpace: Pick<DiskSpace, "tenantRefusals">;
  /** Creates the missing series, in whichever groups they belong to. */
  readonly ensureSeries: (series: readonly SeriesDefinition[]) => Promise<unknown>;
  /** False if only CREATE statements create series. */
  readonly createsSeries: boolean;
  /** Throws if this replica is not the leader. */
  readonly requireLeader: () => RaftStatus;
}

type Wait = (deadline: Deadline) => Promise<unknown>;

type Sent = Pick<GroupRequest, "session" | "sequence" | "payload">;

/** A write that waits for an entry checks this often whether the replica still leads. */
const LOOK_AGAIN_MS = 500;
/** Rows up to this far in the future count as current, because clients' clocks may be ahead. */
const SOON_MS = 1000;
/** Assigned timestamps keep ascending when the clocks go back by less than this. A larger step is a correction. */
const MAX_STEP_BACK_MS = 60_000;
/** The time limit for dropping a storage group whose rows must first be read for a sync target. */
const SYNCED_DROP_MS = 3_600_000;

/**
 * Proposes writes on the leader of a data group. Nodes of every release apply entries as they are, so the leader
 * resolves all ambiguity first. Values are converted to the types that their series will have at that point in the log,
 * and a row without a timestamp gets one at which its device has no row.
 */
export class LeaderWrites {
  readonly removals: Removals;
  readonly #parts: LeaderWritesParts;
  readonly #synced: SyncedWrites;
  readonly #changes = new SchemaChanges();
  readonly #times = new FreeTimes();
  readonly #watchers = new Set<Watcher>();
  readonly #searches = new Map<string, Promise<void>>();
  /** The term for which the fields above are valid. Other leaders may write before this replica's next term. */
  #term = 0;
  #last: LogPlace = { index: 0 };
  /** The running drops of storage groups, by term, path and number. */
  readonly #drops = new Map<string, Promise<Applied>>();

  constructor(parts: LeaderWritesParts) {
    this.#parts = parts;
    this.#synced = new SyncedWrites(parts);
    const { storage, metaState, time, options } = parts;
    const visibleFrom = () => this.#synced.visibleFrom();
    this.removals = new Removals({ storage, metaState, time, precision: options.precision, visibleFrom });
  }

  async propose(request: GroupRequest, checked: CheckedWrite, timeoutMs: number): Promise<Applied> {
    if (hasDeletedTimes(request.payload)) return this.#proposeWithTimes(request, checked, timeoutMs);
    if (hasFilter(request.payload) || removesEmpty(request.payload))
      return this.#proposeFiltered(request, checked, timeoutMs);
    const { clock, metaState, storage } = this.#parts;
    const status = this.#requireLeader();
    const { term } = status;
    this.#requireDiskShare(checked, status);
    let limits = this.#seriesLimits(status);
    if (limits !== undefined && (checked.rows !== undefined || checked.creates.size > 0))
      limits = await this.#refuseNewSeries(request.payload, checked, limits, new Deadline(clock, timeoutMs));
    const examined = this.#proposeExamined(request.payload, checked, () => this.#logOf(term, request), timeoutMs);
    if (examined !== undefined) return examined;
    // An import from another cluster carries its own series.
    const heedsTemplates = !metaState.templates.isEmpty && addsRows(request.payload) && !isImport(request.payload);
    if (checked.rows === undefined && !heedsTemplates) return this.#append(request, checked, timeoutMs);
    const deadline = new Deadline(clock, timeoutMs);
    let write = checked;
    // An earlier attempt may still be in the log and not applied.
    const earlier = write.request?.retry === true ? { term: this.#term, place: this.#last } : undefined;
    // Use the arrival time throughout. If `now` advanced after each wait, the free timestamps that were found might
    // already be past or taken.
    const now = this.#parts.time.nowTicks();
    // A template may have been set just now, or while this node was offline.
    if (heedsTemplates && growingDevices(write, storage().schema).size > 0) await this.#parts.catchUpMeta();
    const owners = heedsTemplates ? new Set<string>() : undefined;
    for (;;) {
      const forTemplate = owners && this.#templateWait(write, owners, limits);
      const wait = forTemplate ?? (write.rows && this.#nextWait(write, earlier, now));
      if (wait === undefined && write.rows === undefined) return this.#append(request, write, deadline.leftMs);
      if (wait === undefined) return this.#appendRows(request, write, now, deadline.leftMs);
      if (deadline.isOver) throw this.#tooLate();
      await wait(deadline);
      if (forTemplate !== undefined) write = await inTurns(clock, storage().check(request.payload, true));
    }
  }

  /** Returns undefined unless the leader must read the replica before it appends the write. */
  #proposeExamined(
    payload: Uint8Array,
    checked: CheckedWrite,
    logOf: () => LeaderLog,
    timeoutMs: number,
  ): Promise<Applied> | undefined {
    const synced = this.#synced.commandOf(payload, checked);
    const removing = this.removals.commandOf(payload, checked);
    if ((synced ?? removing) === undefined || this.#isRepeat(checked)) return undefined;
    const examine = (limitMs: number): Promise<Applied> => {
      const deadline = new Deadline(this.#parts.clock, limitMs);
      const append = (log: LeaderLog): Promise<Applied> =>
        synced === undefined
          ? log.append(payload, checked, deadline)
          : this.#synced.propose(payload, synced, checked, log, deadline.leftMs);
      return removing === undefined ? append(logOf()) : this.removals.propose(removing, logOf(), deadline, append);
    };
    if (synced?.kind !== "dropStorageGroup") return examine(timeoutMs);
    return this.#joinDrop(`${this.#term} ${synced.storageGroup} ${checked.request?.sequence}`, examine, timeoutMs);
  }

  /** A drop cannot be refused, so its reads go on after the request has timed out. The retries wait for the same ones. */
  #joinDrop(key: string, examine: (limitMs: number) => Promise<Applied>, timeoutMs: number): Promise<Applied> {
    const drop = this.#drops.get(key) ?? examine(SYNCED_DROP_MS).finally(() => this.#drops.delete(key));
    this.#drops.set(key, drop);
    const late = () =>
      new RingtideError("WRITE_TIMEOUT", "the rows of a dropped database are still being read for sync");
    return within(drop, this.#parts.clock, timeoutMs, late);
  }

  async #proposeWithTimes(request: GroupRequest, checked: CheckedWrite, timeoutMs: number): Promise<Applied> {
    const { clock, storage, options } = this.#parts;
    const deadline = new Deadline(clock, timeoutMs);
    const log = this.#logOf(this.#requireLeader().term, request);
    await log.drain(deadline);
    const propose = (payload: Uint8Array, guarded: LeaderLog): Promise<Applied> =>
      this.#proposeExamined(payload, checked, () => guarded, deadline.leftMs) ??
      guarded.append(payload, checked, deadline);
    const chosen = await withChosenSeries(request.payload, storage(), options, deadline);
    return await deleteUnchangedRows(chosen, { storage, log, deadline, propose });
  }

  /** Series ids are never reused, so the chosen ones stay valid whatever is appended in the meantime. */
  async #proposeFiltered(request: GroupRequest, checked: CheckedWrite, timeoutMs: number): Promise<Applied> {
    const { clock, storage, options, logger, metaState, createsSeries } = this.#parts;
    const deadline = new Deadline(clock, timeoutMs);
    // A new leader may not have applied all acknowledged series and tags yet.
    const log = this.ownLog();
    await log.drain(deadline);
    const payload = await withChosenSeries(request.payload, storage(), options, deadline);
    const applied = await this.propose({ ...request, payload }, checked, deadline.leftMs);
    if (removesEmpty(request.payload) && createsSeries && applied.affected > 0) {
      const expiresSeries = (device: string): boolean => metaState.expiresSeries(device);
      await removeEmptiedDevices(payload, { storage: storage(), log, logger, expiresSeries }, deadline);
    }
    return applied;
  }

  /** Writes the deleted points that are still missing. */
  async restore(request: RestoreRequest, timeoutMs: number): Promise<Applied> {
    const { clock, metaState, storage, confirmMeta, options } = this.#parts;
    const deadline = new Deadline(clock, timeoutMs);
    const log = this.ownLog();
    const check = async (payload: Uint8Array): Promise<CheckedWrite> => {
      const write = await inTurns(clock, storage().check(payload, false));
      const status = this.#requireLeader();
      this.#requireDiskShare(write, status);
      const limits = this.#seriesLimits(status);
      if (limits !== undefined && write.creates.size > 0) await this.#refuseNewSeries(payload, write, limits, deadline);
      return write;
    };
    const widen = (paths: readonly string[]): Promise<Applied> =>
      this.widen({ paths, onlyInferred: true, epoch: request.epoch }, deadline.leftMs);
    const visibleFrom = this.#synced.visibleFrom();
    const host = { storage, clock, options, log, metaState, confirmMeta, check, widen, visibleFrom };
    const report = await new RestoringWrite(host, request, deadline).run();
    return { index: storage().appliedIndex, affected: 0, report: JSON.stringify(report) };
  }

  async widen(request: GroupWidening, timeoutMs: number): Promise<Applied> {
    const { clock, storage, options, logger, raft } = this.#parts;
    const log = this.ownLog();
    const onWidened = (series: number, example: string): void =>
      logger.info("series widened", {
        group: groupName(raft.group),
        change: request.change ?? "integerToDouble",
        series,
        example,
      });
    const host = { storage, log, maxEntryBytes: options.maxEntryBytes, onWidened };
    const report = await new WideningWrite(host, request, new Deadline(clock, timeoutMs)).run();
    return { index: storage().appliedIndex, affected: 0, report: JSON.stringify(report) };
  }

  /** Returns the log of the current term, for entries that belong to no request. Throws unless this replica leads. */
  ownLog(): LeaderLog {
    return this.#logOf(this.#requireLeader().term, { session: 0, sequence: 0 });
  }

  #logOf(term: number, { session, sequence }: Omit<Sent, "payload">): LeaderLog {
    return {
      watch: (watcher) => {
        this.#watchers.add(watcher);
        return () => void this.#watchers.delete(watcher);
      },
      drain: (deadline) => this.#drain(term, deadline),
      append: (payload, effects, deadline) => {
        if (deadline.isOver || this.#requireLeader().term !== term) throw this.#tooLate();
        return this.#append({ session, sequence, payload }, effects, deadline.leftMs);
      },
    };
  }

  /** Throws DISK_FULL if the write adds rows to a tenant that has used up its share of the disks. */
  #requireDiskShare(write: CheckedWrite, { configuration }: RaftStatus): void {
    const refusals = this.#parts.diskSpace.tenantRefusals(configuration.voters);
    if (refusals === undefined || this.#isRepeat(write)) return;
    for (const { device } of write.rows ?? write.spans) {
      const refusal = refusals.get(tenantOf(device));
      if (refusal !== undefined) throw refusal();
    }
  }

  /** Undefined if every tenant may create series in the group. */
  #seriesLimits({ peers }: RaftStatus): SeriesLimits | undefined {
    const { series, storage } = this.#parts;
    const fullNodes = series.fullNodes(peers);
    const hasUsedUpIds = storage().schema.nextSeriesId >= MAX_SERIES_ID;
    return fullNodes.length > 0 || hasUsedUpIds ? new SeriesLimits(fullNodes, hasUsedUpIds) : undefined;
  }

  /** Throws SERIES_LIMIT if the write would create a series that is rejected. Returns the limits that it has passed. */
  async #refuseNewSeries(
    payload: Uint8Array,
    checked: CheckedWrite,
    before: SeriesLimits,
    deadline: Deadline,
  ): Promise<SeriesLimits | undefined> {
    const { clock, metaState, storage, series, createsSeries, raft } = this.#parts;
    // Without automatic creation, PATH_NOT_FOUND is the better error. Only a template could add the series.
    if (
      !createsSeries &&
      addsRows(payload) &&
      !isImport(payload) &&
      templatesOf(checked, metaState.templates).size === 0
    )
      return before;
    if ((await inTurns(clock, newSeriesOf(payload, storage(), before))).length === 0) return before;
    const storageGroupOf = (path: string) => metaState.storageGroupOf(path);
    const most = await series.mostValues(storageGroupOf);
    // An entry in the log may create the series, delete others, or be an earlier attempt of this write.
    await this.#drain(this.#requireLeader().term, deadline);
    const limits = this.#seriesLimits(this.#requireLeader());
    if (limits === undefined) return undefined;
    const newSeries = await inTurns(clock, newSeriesOf(payload, storage(), limits));
    this.#requireLeader();
    if (newSeries[0] === undefined || this.#isRepeat(checked)) return limits;
    // The writer may lack the privilege to see the names in other storage groups.
    const ownMost = most?.storageGroup === storageGroupOf(newSeries[0][0]) ? most : undefined;
    throw limits.errorFor(newSeries, raft.group, ownMost);
  }

  /**
   * The inserts of a shared entry never wait: one that would have to is declined. The leader must be ready, because it
   * does not know which entries of earlier leaders delete devices. Ids are looked up and appended without yielding.
   */
  async proposeShared({ epoch, inserts }: SharedInserts, timeoutMs: number): Promise<Applied> {
    const { metaState, createsSeries } = this.#parts;
    const status = this.#requireLeader();
    const { schema, appliedIndex } = this.#parts.storage();
    const noneTaken = () => ({ index: appliedIndex, affected: 0, declined: Array.from(inserts.keys()) });
    // After the deletion, an id may be unknown, and a series that exists now may need a template or the series limit.
    if (this.#changes.hasDeletion(appliedIndex)) return noneTaken();
    const mayCreate = createsSeries && metaState.templates.isEmpty && !schema.hasAliases;
    const sifted = siftInserts(inserts, {
      schema,
      templates: createsSeries && !metaState.templates.isEmpty ? metaState.templates : undefined,
      seriesLimits: this.#seriesLimits(status),
      tenantsWithoutSpace: this.#parts.diskSpace.tenantRefusals(status.configuration.voters),
      check: mayCreate ? (payload) => this.#checkNow(payload) : undefined,
    });
    const { taken, places } = sifted;
    if (taken.length === 0) return noneTaken();
    const payload = encodeCommand(undefined, { kind: "insertBatches", inserts: taken }, epoch);
    const applied = await this.#append({ session: 0, sequence: 0, payload }, sifted, timeoutMs);
    if (taken.length === inserts.length) return applied;
    const written = new Set(places);
    for (const i of applied.declined ?? []) written.delete(places[i] as number);
    return { ...applied, declined: Array.from(inserts.keys()).filter((place) => !written.has(place)) };
  }

  /** Proposes `expireDevices`. Later rows wait for it, because it may change the types of their series. */
  proposeExpiry(payload: Uint8Array, devices: readonly string[], timeoutMs: number): Promise<Applied> {
    const deadline = new Deadline(this.#parts.clock, timeoutMs);
    const deletes = devices.map((device) => new PathPattern(device));
    const append = (log: LeaderLog): Promise<Applied> => log.append(payload, { ...NO_EFFECTS, deletes }, deadline);
    return this.removals.propose({ kind: "expireDevices", devices }, this.ownLog(), deadline, append);
  }

  /** Returns the next step needed before the insert's devices have their template series, if any. */
  #templateWait(write: CheckedWrite, ownersDone: Set<string>, limits: SeriesLimits | undefined): Wait | undefined {
    const { leaderReady, lastIndex } = this.#requireLeader();
    const { metaState, createsSeries } = this.#parts;
    // For a tenant at its limit, a later insert activates the template.
    const devices = templatesOf(write, metaState.templates, (device) => limits?.rejects(device) !== true);
    if (devices.size === 0) return undefined;
    if (!leaderReady) return (deadline) => this.waitUntilApplied({ index: lastIndex }, deadline);
    // A late retry must not reactivate a template that has been deactivated since.
    if (this.#isRepeat(write)) return undefined;
    const { schema, appliedIndex } = this.#parts.storage();
    const deletion = this.#changes.deletionNear([...devices.keys()], appliedIndex);
    if (deletion !== undefined) return (deadline) => this.waitUntilApplied(deletion, deadline);
    const series = missingSeries(devices, write, schema, createsSeries);
    // Create these first: once the device has its own series, no later insert checks for the nested ones.
    const others = seriesElsewhere(series, metaState.templates, schema, ownersDone);
    if (others.length > 0) return () => this.#parts.ensureSeries(others);
    for (const { path } of series) {
      const { device, measurement } = splitSeries(path);
      const creation = this.#changes.creation(device, measurement, appliedIndex);
      if (creation !== undefined) return (deadline) => this.waitUntilApplied(creation, deadline);
    }
    return series.length === 0 ? undefined : (deadline) => this.#ensure(series, write.epoch, deadline);
  }

  /**
   * Appends without yielding, so that no activation enters the log after this node learns that the template is unset.
   */
  #ensure(series: readonly SeriesDefinition[], epoch: number, deadline: Deadline): Promise<Applied> {
    const payload = encodeCommand(undefined, { kind: "ensureSeries", series, existing: "keep" }, epoch);
    return this.#append({ session: 0, sequence: 0, payload }, this.#checkNow(payload), deadline.leftMs);
  }

  /** Validates a payload without yielding. The leader must be ready. */
  #checkNow(payload: Uint8Array): CheckedWrite {
    const { storage } = this.#parts;
    const check = storage().check(payload, true)[Symbol.iterator]();
    let step = check.next();
    while (step.done !== true) step = check.next();
    return step.value;
  }

  #requireLeader(): RaftStatus {
    const status = this.#parts.requireLeader();
    if (status.term !== this.#term) {
      this.#term = status.term;
      this.#changes.clear();
      this.#times.clear();
      this.#searches.clear();
      this.#last = { index: 0 };
    }
    return status;
  }

  /** Returns the next step needed before the rows' types and timestamps can be resolved, if any. */
  #nextWait(
    write: CheckedWrite,
    earlier: { readonly term: number; readonly place: LogPlace } | undefined,
    now: bigint,
  ): Wait | undefined {
    const { leaderReady, lastIndex, term } = this.#requireLeader();
    // The entries of earlier leaders must be applied first.
    if (!leaderReady) return (deadline) => this.waitUntilApplied({ index: lastIndex }, deadline);
    const applied = this.#parts.storage().appliedIndex;
    if (earlier?.term === term && earlier.place.index > applied)
      return (deadline) => this.waitUntilApplied(earlier.place, deadline);
    if (this.#isRepeat(write)) return undefined;
    const change = this.#pendingChange(write.rows ?? [], applied);
    if (change !== undefined) return (deadline) => this.waitUntilApplied(change, deadline);
    const future = this.#parts.time.nowTicks(MAX_STEP_BACK_MS);
    for (const [device, count] of countWithoutTime(write.rows ?? [])) {
      this.#times.forgetAfter(device, future);
      if (!this.#times.has(device, count, now))
        return (deadline) => this.#searchFreeTimes(device, count, now, deadline);
    }
    return undefined;
  }

  /** Returns an unapplied entry that changes the series of these rows, if there is one. */
  #pendingChange(rows: readonly WrittenRow[], applied: number): LogPlace | undefined {
    const deletion = this.#changes.deletion(rows, applied);
    if (deletion !== undefined) return deletion;
    for (const { device, measurement } of this.#missing(rows)) {
      const creation = this.#changes.creation(device, measurement, applied);
      if (creation !== undefined) return creation;
    }
    return undefined;
  }

  /** Yields the values whose series are not in the schema. */
  *#missing(rows: readonly WrittenRow[]) {
    const { schema } = this.#parts.storage();
    for (const { device, measurements, values } of rows)
      for (const [i, measurement] of measurements.entries()) {
        const value = values[i] as LooseValue;
        if (value.kind !== "null" && schema.find(device, measurement) === undefined)
          yield { device, measurement, value };
      }
  }

  /** True if the request has already been applied. The request table then answers it, whatever its payload is. */
  #isRepeat({ request }: CheckedWrite): boolean {
    return request !== undefined && !this.#parts.storage().isNew(request);
  }

  /** Resolves and appends the rows without yielding, so that no other write can change their series in between. */
  #appendRows(request: GroupRequest, write: CheckedWrite, now: bigint, timeoutMs: number): Promise<Applied> {
    const { numbers, isAligned = false } = write;
    const rows = this.#isRepeat(write) ? [] : this.#settle(write.rows ?? [], now, numbers);
    const made = numbers === "float" ? this.#createFloats(rows, write, timeoutMs) : undefined;
    const creates = new Set(Array.from(this.#missing(rows), ({ device, measurement }) => `${device}.${measurement}`));
    const { storage } = this.#parts;
    const batch = batchOfRows(rows, () => storage().schema, numbers);
    // For a new series, the kind of value decides the type when the entry is applied.
    const command =
      batch === undefined ? ({ kind: "insertRows", rows } as const) : ({ kind: "insertBatch", batch } as const);
    const payload = encodeCommand(write.request, { ...command, isAligned }, write.epoch);
    const written = this.#append({ ...request, payload }, { ...write, creates }, timeoutMs);
    // The spans of the check lack the timestamps that this leader has assigned.
    for (const watcher of this.#watchers)
      watcher(
        rows.map(({ device, time }) => ({ device, from: time, to: time })),
        payload,
      );
    return made === undefined ? written : Promise.all([written, made]).then(([applied]) => applied);
  }

  /**
   * Creates as FLOAT the series that applying these rows would create as DOUBLE. This entry precedes the rows in the
   * log, so they take its types.
   */
  #createFloats(rows: readonly WrittenRow[], of: CheckedWrite, timeoutMs: number): Promise<Applied> | undefined {
    const { epoch, isAligned } = of;
    if (!this.#parts.createsSeries) return undefined;
    /** The first value of a series determines its type. */
    const types = new Map<string, DataType | undefined>();
    for (const { device, measurement, value } of this.#missing(rows)) {
      const path = `${device}.${measurement}`;
      if (!types.has(path)) types.set(path, newType(value, "float"));
    }
    const paths = Array.from(types).flatMap(([path, type]) => (type === DataType.FLOAT ? [path] : []));
    if (paths.length === 0) return undefined;
    const series = paths.map(
      (path): SeriesDefinition => ({ path, type: DataType.FLOAT, encoding: "", compression: "", isAligned }),
    );
    const payload = encodeCommand(undefined, { kind: "createSeries", series }, epoch);
    const effects = { spans: [], creates: new Set(paths), deletes: [] };
    return this.#append({ session: 0, sequence: 0, payload }, effects, timeoutMs);
  }

  #settle(rows: readonly WrittenRow[], now: bigint, numbers: NumberRules): LooseRow[] {
    const next = new Map<string, bigint>();
    const fitting = fitRows(rows, this.#parts.storage().schema, numbers);
    for (const [device, count] of countWithoutTime(rows)) next.set(device, this.#times.take(device, count, now));
    return fitting.map((row) => {
      if (row.time !== undefined) return { ...row, time: row.time };
      const time = next.get(row.device) ?? now;
      next.set(row.device, time + 1n);
      return { ...row, time };
    });
  }

  #append({ session, sequence, payload }: Sent, write: Effects, timeoutMs: number): Promise<Applied> {
    const { raft, storage, time } = this.#parts;
    markPathsNest(payload, true);
    const place: LogPlace = { index: Number.POSITIVE_INFINITY };
    const before = this.#last;
    // For callers that wait for it, a rejected write takes the position of the previous one.
    const placed = (index: number) => {
      place.index = index === 0 ? before.index : index;
    };
    const kind = EntryKind.PHYSICAL_PLAN;
    const applied = raft.propose({ kind, session, sequence, payload, placed }, timeoutMs);
    this.#last = place;
    this.#changes.add(write, place, storage().appliedIndex);
    if (!this.#times.isEmpty) {
      const present = time.nowTicks();
      const soon = time.nowTicks(SOON_MS);
      for (const span of write.spans) this.#times.wrote(span, present, soon);
    }
    for (const watcher of this.#watchers) watcher(write.spans, payload);
    return applied;
  }

  /** Waits until an entry is applied, for at most LOOK_AGAIN_MS. The caller must check again. */
  async waitUntilApplied({ index }: LogPlace, deadline: Deadline): Promise<void> {
    const { clock, raft } = this.#parts;
    if (index === Number.POSITIVE_INFINITY) return yieldTurn(clock);
    const abort = new AbortController();
    const timer = clock.setTimer(Math.min(LOOK_AGAIN_MS, deadline.leftMs), () => abort.abort());
    try {
      await raft.whenApplied(index, abort.signal);
    } catch (error) {
      if (!abort.signal.aborted) throw error;
    } finally {
      timer.cancel();
    }
  }

  /** Finds free timestamps for a device. Writes to the same device share one search. */
  #searchFreeTimes(device: string, count: number, now: bigint, deadline: Deadline): Promise<void> {
    const running = this.#searches.get(device);
    if (running !== undefined) return running;
    const search = this.#times
      .search(device, count, now, (from) => this.#rowTimes(device, from, deadline))
      .finally(() => {
        if (this.#searches.get(device) === search) this.#searches.delete(device);
      });
    this.#searches.set(device, search);
    return search;
  }

  /** Waits until all entries that are in the log or already proposed have been applied. */
  async #drain(term: number, deadline: Deadline): Promise<void> {
    for (const place of [this.#last, { index: this.#requireLeader().lastIndex }])
      while (place.index > this.#parts.storage().appliedIndex) {
        if (deadline.isOver || this.#requireLeader().term !== term) throw this.#tooLate();
        await this.waitUntilApplied(place, deadline);
      }
  }

  /** Yields the device's timestamps, including those of rows that were only proposed at the time of the call. */
  async *#rowTimes(device: string, from: bigint, deadline: Deadline): AsyncGenerator<bigint> {
    await this.#drain(this.#term, deadline);
    const storage = this.#parts.storage();
    const series = storage.schema
      .ofDevice(device)
      .map((one) => ({ measurement: one.measurement, type: seriesTypeOf(one) }));
    if (series.length === 0) return;
    const release = storage.hold();
    try {
      const request = { devices: [device], seriesOf: () => series, range: { from, to: MAX_TIME }, skipsDamaged: true };
      for (let damaged = -1; ; ) {
        try {
          yield* timesOf(storage.scan({ ...request, signal: new AbortController().signal }));
          return;
        } catch (error) {
          // A damaged file must not block a row without a timestamp, so the next scan skips the file.
          const known = storage.damagedFiles().length;
          if (!hasCode(error, "DISK_CORRUPT") || known <= damaged) throw error;
          damaged = known;
        }
      }
    } finally {
      release();
    }
  }

  #tooLate(): RingtideError {
    const name = groupName(this.#parts.raft.group);
    return new RingtideError("OVERLOADED", `${name} did not apply earlier writes in time: nothing was written`);
  }
}

function countWithoutTime(rows: readonly WrittenRow[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { device, time } of rows) if (time === undefined) counts.set(device, (counts.get(device) ?? 0) + 1);
  return counts;
}

async function* timesOf(batches: AsyncIterable<ScanOutput>): AsyncGenerator<bigint> {
  for await (const batch of batches)
    if (batch.kind === "rows") for (let row = 0; row < batch.rows; row++) yield timeAt(batch.times, row);
}
