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
import type { ChangeFeed } from "@ringtide/proto";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Applied } from "../base/request.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { type ExportsView, overlapWith } from "./expiry-task.ts";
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
    readonly exports: ExportsView;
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

  #needsSpans(command: Command): boolean {
    return this.#hasTarget || this.#reachesExport(command);
  }

  #reachesExport(command: Command): boolean {
    // Dropping series removes nothing from an export.
    if (command.kind !== "deleteData" && command.kind !== "import") return false;
    const { tasks, deleted } = this.#parts.metaState.exports;
    return [...tasks, ...deleted].some(({ path }) => prefixesOf(command).some(overlapWith(path)));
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
      if (!this.#needsSpans(command)) return await log.append(payload, effects, deadline);
      const room = { bytes: options.maxEntryBytes - payload.length - BYTES.head };
      const missing = command.kind === "import" ? { ...command, items } : command;
      const bySeries = await this.#spansOf(missing, visibleFrom, room, deadline);
      const byDevice = new Map(written.entries().filter(([path]) => fits(room, BYTES.device + utf8Bytes(path).length)));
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

  /**
   * A series that cannot be read in time, or does not fit in the entry, gets no spans. A sync target then keeps its rows,
   * and reports that. An export could not tell, so DELETE is refused.
   */
  async #spansOf(command: Command, visibleFrom: (device: string) => bigint, room: Room, deadline: Deadline) {
    const { clock, logger, options } = this.#parts;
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
    let damaged = 0;
    await readBeforeWrite(storage, deadline, async (signal) => {
      for (const [all, range] of deleted)
        for (const series of all) {
          if (signal.aborted) return;
          const outcome = await add(series, range, signal).catch(outcomeOf);
          if (outcome === true) skipped--;
          else if (outcome === "damaged") damaged++;
          if (pacer.isDue) await pacer.pace();
        }
    });
    // A damaged file must not block a deletion.
    if (skipped > damaged && command.kind === "deleteData" && this.#reachesExport(command))
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `${groupName(storage.group)} has deleted nothing, because exported tables would keep the rows of ${skipped - damaged} series: they were not read within half of write_operation_timeout_ms, or exceed raft_log_buffer_size. Delete fewer series or a shorter time per statement, or use a TTL`,
      );
    if (skipped > 0)
      logger.warn(
        "deletion is too large, too slow to read, or hits a damaged file; exports and sync targets keep some rows",
        {
          ...{ group: groupName(storage.group), series: skipped },
        },
      );
    return bySeries;
  }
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

/** Classifies a failed read: true if its series was deleted meanwhile, and so needs no spans. */
function outcomeOf(error: unknown): true | "damaged" {
  if (!hasCode(error, "PATH_NOT_FOUND", "DISK_CORRUPT")) throw error;
  return error.code === "PATH_NOT_FOUND" ? true : "damaged";
}

function noteWritten(
  written: Map<string, TimeRange>,
  { device, from, to }: DeviceSpan,
  prefixes: readonly string[],
  visibleFrom: (device: string) => bigint,
): void {
  const known = written.get(device);
  if (known === undefined && !prefixes.some((prefix) => isPrefixPath(prefix, device) || isPrefixPath(device, prefix)))
    return;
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
