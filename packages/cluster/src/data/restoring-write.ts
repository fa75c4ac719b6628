import {
  type Clock,
  type Deadline,
  forEachConcurrently,
  hasCode,
  isPrefixPath,
  Pacer,
  RingtideError,
} from "@ringtide/common";
import {
  ALL_TIMES,
  BlockSieve,
  type CheckedWrite,
  type Command,
  type DeletedPart,
  type DeviceBlock,
  encodeCommand,
  type Series,
  type TimeRange,
  timeRangeOf,
  withVisibleRows,
} from "@ringtide/engine";
import { commonType, DataType, inexactReason, MAX_TIME, seriesTypeOf, typeChangeFor, typeName } from "@ringtide/tsfile";
import type { KnownTemplates } from "./first-use.ts";
import { type Cover, type CoverHost, LaterDeletions } from "./later-deletions.ts";
import { commandUnlessInsert, type LeaderLog, NO_EFFECTS, prefixesOf, type Watcher } from "./log-watch.ts";
import { addReport, emptyReport, type RestoreReport, type RestoreRequest } from "./restore-request.ts";
import { RestoredSeries } from "./restored-series.ts";

export interface RestoreHost extends CoverHost {
  readonly clock: Clock;
  readonly log: LeaderLog;
  readonly metaState: CoverHost["metaState"] & {
    readonly templates: KnownTemplates;
    storageGroupOf(path: string): string | undefined;
  };
  /** Brings `metaState` up to date, or rejects. */
  readonly confirmMeta: () => Promise<void>;
  /** Validates a payload, and applies the series limit. */
  readonly check: (payload: Uint8Array) => Promise<CheckedWrite>;
  /** Changes inferred INT64 series to DOUBLE, except those with an integer beyond ±2^53. */
  readonly widen: (paths: readonly string[]) => Promise<unknown>;
  /** Returns the time before which a device's points have expired. */
  readonly visibleFrom: (device: string) => bigint;
}

/** A part during one attempt. */
interface Candidate {
  readonly part: DeletedPart;
  /** Undefined for a part without rows. */
  readonly range: TimeRange | undefined;
  readonly report: RestoreReport;
  /** The later deletions of each series. */
  covers: readonly (readonly Cover[])[];
  rows: DeviceBlock | undefined;
  /** True once the leader has appended an entry that may change what the part should write. */
  isStale: boolean;
}

const ALTERATIONS_AT_ONCE = 256;
const NEVER = new AbortController().signal;

/**
 * Restores deleted points on the leader of a data group. It reads which of them are still missing, and appends them as
 * an ordinary insert. A part that another write or deletion touches in between is examined again.
 */
export class RestoringWrite {
  readonly #host: RestoreHost;
  readonly #request: RestoreRequest;
  readonly #deadline: Deadline;
  readonly #pacer: Pacer;
  readonly #report = emptyReport();

  constructor(host: RestoreHost, request: RestoreRequest, deadline: Deadline) {
    this.#host = host;
    this.#request = request;
    this.#deadline = deadline;
    this.#pacer = new Pacer(host.clock);
  }

  async run(): Promise<RestoreReport> {
    for (let parts = this.#request.parts; parts[0] !== undefined; ) {
      if (this.#deadline.isOver)
        throw new RingtideError("OVERLOADED", `other statements keep changing the deleted rows of ${parts[0].device}`);
      const candidates = parts.map(candidateOf);
      const stopWatching = this.#host.log.watch(watcherOf(candidates));
      try {
        parts = await this.#attempt(candidates);
      } finally {
        stopWatching();
      }
    }
    return this.#report;
  }

  /** Returns the parts that need another attempt. */
  async #attempt(candidates: readonly Candidate[]): Promise<readonly DeletedPart[]> {
    const { log, confirmMeta, check } = this.#host;
    await log.drain(this.#deadline);
    // A deletion is listed before it enters the log, so each one is either in this list or seen by the watcher.
    await confirmMeta();
    await this.#findCovers(candidates);
    await this.#widenRecreated(candidates);
    if (!(await this.#restoreSeries(candidates))) return candidates.map(({ part }) => part);
    // If several deletions have dropped a series, it may just have returned with the type that it had last.
    await this.#widenRecreated(candidates);
    for (const candidate of candidates) {
      if (!candidate.isStale) await this.#sift(candidate);
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    const checked = this.#insertOf(candidates.filter(({ isStale }) => !isStale));
    const effects = checked && (await check(checked));

    // Nothing yields from here to the append.
    const current = candidates.filter(({ isStale }) => !isStale);
    const stale = candidates.filter(({ isStale }) => isStale);
    const payload = stale.length === 0 ? checked : this.#insertOf(current);
    if (payload !== undefined && effects !== undefined) await log.append(payload, effects, this.#deadline);
    const resumed = new Set(this.#request.resumed);
    for (const { part, report } of current)
      addReport(this.#report, resumed.has(part.number) ? { ...report, superseded: 0, covered: 0 } : report);
    return stale.map(({ part }) => part);
  }

  #insertOf(candidates: readonly Candidate[]): Uint8Array | undefined {
    const blocks = candidates.flatMap(({ rows }) => rows ?? []);
    return blocks.length === 0 ? undefined : this.#encode({ kind: "insertBlocks", blocks });
  }

  #encode(command: Command): Uint8Array {
    return encodeCommand(undefined, command, this.#request.epoch);
  }

  async #findCovers(candidates: readonly Candidate[]): Promise<void> {
    const { metaState } = this.#host;
    const unlisted = candidates.find(({ part }) => metaState.deletions.find(part.number) === undefined);
    if (unlisted !== undefined)
      throw new RingtideError("DELETION_NOT_FOUND", `deletion ${unlisted.part.number} has expired or was purged`);
    const later = new LaterDeletions(this.#host, this.#request);
    for (const candidate of candidates) {
      candidate.covers = await later.of(candidate.part);
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    addReport(this.#report, { problems: later.problems });
  }

  /** A writer may have created a FLOAT or DOUBLE series again with an integer. Widening it makes the candidates stale. */
  async #widenRecreated(candidates: readonly Candidate[]): Promise<void> {
    const { schema } = this.#host.storage();
    const paths = new Set<string>();
    for (const { part, covers } of candidates)
      for (const [column, { device, measurement, type }] of part.series.entries()) {
        if (typeChangeFor(DataType.INT64, type) === undefined) continue;
        if (covers[column]?.some(({ dropsSeries }) => dropsSeries)) continue;
        const existing = schema.find(device, measurement);
        if (existing?.type === DataType.INT64 && existing.isInferred) paths.add(`${device}.${measurement}`);
      }
    if (paths.size > 0) await this.#host.widen(Array.from(paths));
  }

  /** Returns false if a concurrent change has invalidated the plan. */
  async #restoreSeries(candidates: readonly Candidate[]): Promise<boolean> {
    const { metaState, storage, log, check } = this.#host;
    const plan = new RestoredSeries(storage().schema, metaState.templates, new Map(this.#request.nextSeriesIds));
    const planned: Candidate[] = [];
    for (const candidate of candidates) {
      const { part, covers, isStale } = candidate;
      if (isStale || metaState.storageGroupOf(part.device) === undefined) continue;
      const before = plan.created.length;
      for (const [column, series] of part.series.entries())
        if (covers[column]?.some(({ dropsSeries }) => dropsSeries) !== true) plan.add(part, series);
      if (plan.created.length > before) planned.push(candidate);
    }
    addReport(this.#report, { problems: plan.problems });
    try {
      await this.#alter(plan);
      if (plan.created.length === 0) return true;
      const payload = this.#encode({ kind: "ensureSeries", series: plan.created, existing: "keep" });
      const effects = await check(payload);
      if (planned.some(({ isStale }) => isStale)) return false;
      const { affected } = await log.append(payload, effects, this.#deadline);
      this.#report.series += affected;
      // A writer has created some of the series meanwhile. The next attempt restores their properties.
      return affected === plan.created.length;
    } catch (error) {
      if (hasCode(error, "ALIAS_EXISTS", "SERIES_EXISTS", "PATH_NOT_FOUND")) return false;
      throw error;
    }
  }

  /** The empty visible rows make the group record the former properties, as it does for ALTER with a sync target. */
  async #alter({ altered }: RestoredSeries): Promise<void> {
    await forEachConcurrently(altered, ALTERATIONS_AT_ONCE, async (command) => {
      const payload = withVisibleRows(this.#encode(command), { bySeries: new Map(), byDevice: new Map() });
      await this.#host.log.append(payload, NO_EFFECTS, this.#deadline);
    });
  }

  /** Sets the candidate's rows and report. */
  async #sift(candidate: Candidate): Promise<void> {
    const { part, range, covers, report } = candidate;
    const { device, number, series, block } = part;
    const sieve = block && new BlockSieve(block);
    for (const [column, one] of series.entries()) {
      const own = covers[column] ?? [];
      // Count before removing, so that the report names all deletions that cover the same points.
      const covering = own.filter((cover) => (sieve ? sieve.count(column, cover) > 0 : cover.dropsSeries));
      for (const cover of covering) {
        const covered = sieve?.remove(column, cover) ?? 0;
        addReport(report, { covered, coveredBy: [cover.record.number], unfinished: [number] });
      }
      const problem = own.some(({ dropsSeries }) => dropsSeries)
        ? undefined
        : this.#conflictOf(one, sieve?.typeOf(column) ?? one.type);
      if (problem === undefined) continue;
      addReport(report, { rejected: sieve?.remove(column, ALL_TIMES) ?? 0, problems: [problem], unfinished: [number] });
    }
    if (sieve === undefined || range === undefined) return;
    report.superseded = await this.#removeExisting(part, range, sieve);
    this.#convertNumbers(candidate, sieve);
    const { columns } = sieve;
    const visible = { from: this.#host.visibleFrom(device), to: MAX_TIME };
    for (const column of columns) {
      const restored = sieve.count(column, visible);
      report.restored += restored;
      report.expired += sieve.count(column, ALL_TIMES) - restored;
    }
    const measurements = columns.map((column) => (series[column] as Series).measurement);
    if (columns.length > 0) candidate.rows = { device, measurements, block: sieve.finish() };
  }

  /** Converts the points to the current types of their series. Those that would change stay in the trash. */
  #convertNumbers({ part, report }: Candidate, sieve: BlockSieve): void {
    const { schema } = this.#host.storage();
    for (const column of sieve.columns) {
      const { device, measurement } = part.series[column] as Series;
      const have = sieve.typeOf(column);
      // The series may have been dropped during the scan, which makes the candidate stale.
      const want = schema.find(device, measurement)?.type ?? have;
      if (have === want || commonType(have, want) === undefined) continue;
      const rejected = sieve.convert(column, want);
      const path = `${device}.${measurement}`;
      const problem = `${path} was ${typeName(have)} and is now ${typeName(want)}${inexactReason(path, have, want)}`;
      if (rejected > 0) addReport(report, { rejected, problems: [problem], unfinished: [part.number] });
    }
  }

  /** Says why a series cannot take its points back, if so. `type` is that of the points, which may precede a widening. */
  #conflictOf(series: Series, type: DataType): string | undefined {
    const { metaState, storage } = this.#host;
    const path = `${series.device}.${series.measurement}`;
    if (metaState.storageGroupOf(series.device) === undefined) return `${path} is not in any database`;
    const existing = storage().schema.find(series.device, series.measurement);
    if (existing === undefined) return `${path} is now the alias of another series`;
    if (existing.type === type || commonType(seriesTypeOf(existing), seriesTypeOf(series)) !== undefined)
      return undefined;
    return `${path} was ${typeName(seriesTypeOf({ ...series, type }))} and is now ${typeName(seriesTypeOf(existing))}`;
  }

  async #removeExisting({ device, series }: DeletedPart, range: TimeRange, sieve: BlockSieve): Promise<number> {
    const storage = this.#host.storage();
    const { columns } = sieve;
    if (columns.length === 0) return 0;
    const scanned = columns.map((column) => {
      const { measurement } = series[column] as Series;
      return { measurement, type: seriesTypeOf(storage.schema.find(device, measurement) as Series) };
    });
    const release = storage.hold();
    try {
      let removed = 0;
      for await (const found of storage.scan({ devices: [device], seriesOf: () => scanned, range, signal: NEVER }))
        if (found.kind === "rows") removed += sieve.removeExisting(found, columns);
      return removed;
    } finally {
      release();
    }
  }
}

function candidateOf(part: DeletedPart): Candidate {
  const range = part.block && timeRangeOf(part.block);
  return { part, range, report: emptyReport(), covers: [], rows: undefined, isStale: false };
}

function watcherOf(candidates: readonly Candidate[]): Watcher {
  const byDevice = Map.groupBy(candidates, ({ part }) => part.device);
  const overlaps = ({ range }: Candidate, { from, to }: TimeRange): boolean =>
    range !== undefined && range.from <= to && range.to >= from;
  return (spans, payload) => {
    for (const span of spans)
      for (const candidate of byDevice.get(span.device) ?? []) candidate.isStale ||= overlaps(candidate, span);
    const command = commandUnlessInsert(payload);
    if (command === undefined) return;
    for (const prefix of command.kind === "expireDevices" || command.kind === "widenSeries"
      ? ["root"]
      : prefixesOf(command))
      for (const candidate of candidates) {
        const { device } = candidate.part;
        if (!isPrefixPath(prefix, device) && !isPrefixPath(device, prefix)) continue;
        candidate.isStale ||= command.kind !== "deleteData" || overlaps(candidate, command);
      }
  };
}
