import {
  type Clock,
  Deadline,
  FOREVER_MS,
  groupName,
  hasCode,
  isPrefixPath,
  type Logger,
  nearestTtlPath,
  Pacer,
  type Precision,
  RingtideError,
  TICKS_PER_MS,
  type Ttl,
  ticksOf,
  ttlAt,
  utf8Bytes,
} from "@ringtide/common";
import {
  ALL_TIMES,
  VISIBLE_ROWS_BYTES as BYTES,
  type CheckedWrite,
  type Command,
  type DeviceSpan,
  decodeCommand,
  isChecked,
  isInRuns,
  type ReplicaStorage,
  type SchemaView,
  type Series,
  type TimeRange,
  withVisibleRows,
} from "@ringtide/engine";
import type { ChangeFeed, EndedExport } from "@ringtide/proto";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Applied } from "../base/request.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { type ExportsView, overlapWith } from "./expiry-task.ts";
import { copyNoteIn } from "./feed-progress.ts";
import { conflictError, findConflicts } from "./import-checks.ts";
import { type LeaderLog, patternsOf, prefixesOf } from "./log-watch.ts";
import { readBeforeWrite, rowSpans } from "./row-spans.ts";
import type { Effects } from "./schema-changes.ts";

export interface SyncedWritesParts {
  readonly storage: () => ReplicaStorage;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly time: Pick<ClusterTime, "agreedMs">;
  readonly options: { readonly maxEntryBytes: number; readonly precision: Precision };
  readonly metaState: {
    readonly feeds: readonly Pick<ChangeFeed, "id" | "settings">[];
    readonly exports: ExportsView & { readonly history: readonly EndedExport[] };
    readonly ttls: readonly Ttl[];
    readonly drops: readonly { readonly ttls?: readonly Ttl[] }[];
  };
  /** Brings `metaState` up to date, if that is possible quickly. */
  readonly catchUpMeta: () => Promise<unknown>;
}

/** A shorter gap between two rows does not end a span. */
const MIN_GAP_MS = 3_600_000n;

/**
 * Prepares deletions and series changes for sync, on the leader of a data group. In a source cluster, it adds the time
 * spans of the currently visible rows to the entry. In a target cluster, it checks imports against the local state.
 * An export needs the same spans as a sync target.
 */
export class SyncedWrites {
  readonly #parts: SyncedWritesParts;

  constructor(parts: SyncedWritesParts) {
    this.#parts = parts;
  }

  /** Returns the write's command if it must go through `propose`, and otherwise undefined. */
  commandOf(payload: Uint8Array, { rows, spans }: CheckedWrite): Command | undefined {
    if (rows !== undefined || spans.length > 0) return undefined;
    const { command } = decodeCommand(payload);
    if (command.kind === "import" && command.items.some(isChecked)) return command;
    return (command.kind === "alterSeries" || prefixesOf(command).length > 0) && this.#needsSpans(command)
      ? command
      : undefined;
  }

  /** The tables of an ended export get the spans too if it is ever run again. */
  #needsSpans(command: Command): boolean {
    const { tasks, deleted, history } = this.#parts.metaState.exports;
    const ended = history.filter(({ outcome }) => outcome !== "REFUSED");
    return this.#hasTarget || reachesExport(command, [...tasks, ...deleted, ...ended]);
  }

  /** True if a current export or sync target would keep the rows for which the command has no spans. */
  #requiresSpans(command: Command): boolean {
    const { metaState, storage } = this.#parts;
    const { tasks, deleted } = metaState.exports;
    if (reachesExport(command, [...tasks, ...deleted])) return true;
    const targets = new Set(metaState.feeds.flatMap(({ id, settings }) => (settings.kind === "sync" ? [id] : [])));
    const paths = storage()
      .feeds()
      .filter(({ id, done, end }) => targets.has(id) && (done ?? end) !== undefined)
      .flatMap(({ note }) => copyNoteIn(note).pathsNeedingSpans ?? ["root"]);
    return prefixesOf(command).some((prefix) => paths.some((path) => areNested(prefix, path)));
  }

  get #hasTarget(): boolean {
    return this.#parts.metaState.feeds.some(({ settings }) => settings.kind === "sync") || this.#hasUnknownFeed;
  }

  /** A feed that is not in the meta state yet may belong to a sync target or an export. */
  get #hasUnknownFeed(): boolean {
    const { metaState, storage } = this.#parts;
    const own = storage().feeds();
    return own.some(({ id }) => metaState.feeds.every((feed) => feed.id !== id));
  }

  async propose(
    payload: Uint8Array,
    command: Command,
    effects: Effects,
    log: LeaderLog,
    timeoutMs: number,
  ): Promise<Applied> {
    const { clock, storage, options, catchUpMeta } = this.#parts;
    const deadline = new Deadline(clock, timeoutMs);
    const prefixes = prefixesOf(command);
    // A TTL may have been set just now.
    if (prefixes.length > 0) await catchUpMeta();
    const visibleFrom = this.visibleFrom();
    const written = new Map<string, TimeRange>();
    const stopWatching = log.watch((spans) => {
      for (const span of spans) noteWritten(written, span, prefixes, visibleFrom);
    });
    try {
      await log.drain(deadline);
      // Skip items that a retry repeats. Otherwise rows written after a deletion would look like conflicts with it.
      const items = command.kind === "import" ? storage().missingOf(command) : [];
      const conflicts = await findConflicts(items, { storage: storage(), deadline, visibleFrom });
      if (conflicts.length > 0) throw conflictError(conflicts);
      // An earlier attempt may have been applied meanwhile, and its retry must not be refused.
      const { request } = decodeCommand(payload);
      const isRepeat = request !== undefined && !storage().isNew(request);
      if (isRepeat || !this.#needsSpans(command)) return await log.append(payload, effects, deadline);
      const room = { bytes: options.maxEntryBytes - payload.length - BYTES.head };
      const missing = command.kind === "import" ? { ...command, items } : command;
      const { bySeries, skipped } = await this.#spansOf(missing, visibleFrom, room, deadline);
      const byDevice = new Map(written.entries().filter(([path]) => fits(room, BYTES.device + utf8Bytes(path).length)));
      if (skipped > 0 || byDevice.size < written.size) this.#refuseIfRequired(missing);
      return await log.append(withVisibleRows(payload, { bySeries, byDevice }), effects, deadline);
    } finally {
      stopWatching();
    }
  }

  /** Finds each device's first visible timestamp. A storage group that is being deleted keeps its former TTLs. */
  visibleFrom(): (device: string) => bigint {
    const { metaState, time, options } = this.#parts;
    const { ttls: current, drops } = metaState;
    const former = new Map(drops.flatMap(({ ttls = [] }) => ttls).map((ttl) => [ttl.path, ttl]));
    const setAt = (path: string): Ttl | undefined => former.get(path) ?? ttlAt(current, path);
    const paths = { has: (path: string): boolean => setAt(path) !== undefined };
    const nowMs = time.agreedMs;
    return (device) => {
      const ttlMs = setAt(nearestTtlPath(paths, device) ?? "")?.ttlMs ?? FOREVER_MS;
      if (ttlMs === FOREVER_MS || nowMs === undefined) return MIN_TIME;
      const from = ticksOf(nowMs, options.precision) - BigInt(ttlMs) * TICKS_PER_MS[options.precision];
      return from > MIN_TIME ? from : MIN_TIME;
    };
  }

  /** Handles a deletion with incomplete spans. The meta group has already dropped a storage group, so that must go on. */
  #refuseIfRequired(command: Command): void {
    const { storage, logger } = this.#parts;
    const group = groupName(storage().group);
    if (command.kind !== "dropStorageGroup" && this.#requiresSpans(command))
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `${group} has deleted nothing, because an export or sync target would keep some rows: they were not read within half of write_operation_timeout_ms, or their time spans exceed raft_log_buffer_size. Delete fewer series or a shorter time per statement, raise the timeout, or use a TTL`,
      );
    logger.warn(
      "deletion is too large, too slow to read, or hits a damaged file; exports and sync targets keep some rows",
      {
        group,
      },
    );
  }

  /** Classifies a failed read: true if its series was deleted meanwhile, and so needs no spans. */
  #isGone(command: Command, error: unknown): boolean {
    if (!hasCode(error, "PATH_NOT_FOUND", "DISK_CORRUPT")) throw error;
    if (error.code === "PATH_NOT_FOUND") return true;
    if (!this.#requiresSpans(command)) return false;
    throw new RingtideError(
      "DISK_CORRUPT",
      `${groupName(this.#parts.storage().group)} has deleted nothing, because an export or sync target would keep the rows of a damaged file. Repeat the deletion after its repair; see nodetool verify. ${error.message}`,
    );
  }

  /** Also counts the series that get no spans, because they cannot be read in time or do not fit in the entry. */
  async #spansOf(command: Command, visibleFrom: (device: string) => bigint, room: Room, deadline: Deadline) {
    const { clock, options } = this.#parts;
    const storage = this.#parts.storage();
    const minGap = MIN_GAP_MS * TICKS_PER_MS[options.precision];
    const pacer = new Pacer(clock);
    const bySeries = new Map<number, readonly TimeRange[]>();
    const shared = new Map<string, readonly TimeRange[]>();
    /** Returns false when the spans are unknown or do not fit. */
    const add = async (series: Series, { from, to }: TimeRange, signal: AbortSignal): Promise<boolean> => {
      const floor = visibleFrom(series.device);
      // Another entry may have deleted the series meanwhile.
      if (floor > to || storage.schema.find(series.device, series.measurement)?.id !== series.id) return true;
      const found = await rowSpans(storage, series, { from: from > floor ? from : floor, to }, minGap, signal);
      if (found.length === 0) return true;
      const spans = (bySeries.get(series.id) ?? []).concat(found);
      const key = spans.map((span) => `${span.from} ${span.to}`).join();
      const known = shared.get(key);
      if (!fits(room, BYTES.series + (known === undefined ? BYTES.spanList + spans.length * BYTES.span : 0)))
        return false;
      if (known === undefined) shared.set(key, spans);
      bySeries.set(series.id, known ?? spans);
      return true;
    };
    const deleted = await deletedBy(command, storage.schema, pacer);
    let skipped = deleted.reduce((sum, [all]) => sum + all.length, 0);
    await readBeforeWrite(storage, deadline, async (signal) => {
      for (const [all, range] of deleted)
        for (const series of all) {
          if (signal.aborted) return;
          if (await add(series, range, signal).catch((error: unknown) => this.#isGone(command, error))) skipped--;
          if (pacer.isDue) await pacer.pace();
        }
    });
    return { bySeries, skipped };
  }
}

function reachesExport(command: Command, exports: readonly { readonly path: string }[]): boolean {
  // Dropping series removes nothing from an export.
  if (command.kind !== "deleteData" && command.kind !== "import") return false;
  const prefixes = prefixesOf(command);
  return new Set(exports.map(({ path }) => path)).values().some((path) => prefixes.some(overlapWith(path)));
}

function areNested(a: string, b: string): boolean {
  return isPrefixPath(a, b) || isPrefixPath(b, a);
}

interface Room {
  bytes: number;
}

/** Reserves the bytes if they fit. */
function fits(room: Room, bytes: number): boolean {
  if (bytes > room.bytes) return false;
  room.bytes -= bytes;
  return true;
}

function noteWritten(
  written: Map<string, TimeRange>,
  { device, from, to }: DeviceSpan,
  prefixes: readonly string[],
  visibleFrom: (device: string) => bigint,
): void {
  const known = written.get(device);
  if (known === undefined && !prefixes.some((prefix) => areNested(prefix, device))) return;
  const floor = visibleFrom(device);
  if (to < floor) return;
  const first = from > floor ? from : floor;
  written.set(device, {
    from: known !== undefined && known.from < first ? known.from : first,
    to: known !== undefined && known.to > to ? known.to : to,
  });
}

/** Returns the series and time ranges that the command deletes. Each list is a copy, because the schema may change. */
async function deletedBy(command: Command, schema: SchemaView, pacer: Pacer) {
  const deleted: (readonly [readonly Series[], TimeRange])[] = [];
  if (command.kind === "import")
    for (const item of command.items)
      if (item.kind === "deletion" && item.isGuarded !== true)
        deleted.push([item.measurements.flatMap((name) => schema.find(item.device, name) ?? []), item]);
  const matched = new Set<Series>();
  const chosen = "chosen" in command ? command.chosen : undefined;
  for (const pattern of patternsOf(command)) {
    const found =
      command.kind === "deactivateTemplate"
        ? Iterator.from(schema.matchDevices(pattern)).flatMap((path) => schema.ofDevice(path))
        : schema.match(pattern, { prefix: true });
    for (const series of found) {
      if (chosen === undefined || isInRuns(chosen, series.id)) matched.add(series);
      if (pacer.isDue) await pacer.pace();
    }
  }
  deleted.push([Array.from(matched), command.kind === "deleteData" ? command : ALL_TIMES]);
  return deleted;
}
