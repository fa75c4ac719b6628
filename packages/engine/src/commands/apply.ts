import { asRingtideError, concatBytes, type ErrorCode } from "@ringtide/common";
import { MAX_TIME, MIN_TIME, RowBuilder } from "@ringtide/tsfile";
import type {
  ApplyOutcome,
  BatchInsert,
  Command,
  DeletionMark,
  ExpireDevicesCommand,
  ImportCommand,
  Removal,
  TimeRange,
} from "../api.ts";
import { type DeletedTimes, rangeFinder } from "../deleted-times.ts";
import { type KeptDeletion, keptRecords } from "../feeds/kept-deletions.ts";
import { isAheadNumber } from "../feeds/origins.ts";
import type { VisibleRows } from "../feeds/visible-rows.ts";
import type { ReplicaState } from "../memory/state.ts";
import { alterSeries, createSeries, ensureSeries } from "./apply-schema.ts";
import { EntryHorizons, setHorizons } from "./entry-horizons.ts";
import { missingOf } from "./import.ts";
import { type CreationRules, insertBlocks, insertRows, planBatch } from "./inserts.ts";
import { type Matched, matchChosen, matchDevices, matchItem, matchStorageGroup, matchTemplate } from "./matches.ts";
import { mergeSeries } from "./merge-series.ts";
import { widenSeries } from "./widening.ts";

interface EntryRules extends CreationRules {
  /** See DecodedCommand. */
  readonly visible?: VisibleRows | undefined;
  readonly removal?: Removal | undefined;
}

/** The log entry that contains a deletion. */
interface Deleter extends Pick<EntryRules, "visible"> {
  readonly index: number;
  readonly horizons: EntryHorizons;
  readonly mark?: DeletionMark | undefined;
}

/** The errors with which `apply` may refuse a command. Any other error stops the group. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  "ALIAS_EXISTS",
  "PATH_INVALID",
  "PATH_NOT_FOUND",
  "PROPERTY_INVALID",
  "SERIES_EXISTS",
  "SOURCE_MISMATCH",
  "SOURCE_SPLIT",
  "TYPE_MISMATCH",
  "VALUE_OUT_OF_RANGE",
]);

/** Applies one command atomically. A rejection is returned as an outcome, which is the same on every replica. */
export function applyCommand(state: ReplicaState, index: number, command: Command, rules: EntryRules): ApplyOutcome {
  if (command.kind === "insertBatches") return insertShared(state, index, command.inserts, rules);
  if (command.kind === "insertPlain") {
    const inserts = command.inserts.map(({ request, rows }) => ({ request, batch: RowBuilder.batchOf(rows) }));
    return insertShared(state, index, inserts, undefined);
  }
  try {
    return { ok: true, affected: perform(state, index, command, rules) };
  } catch (thrown) {
    const error = asRingtideError(thrown);
    if (!REFUSALS.has(error.code)) throw error;
    return { ok: false, code: error.code, message: error.message };
  }
}

/**
 * Applies each insert of a shared entry on its own. An insert that would be refused is declined: nothing is written or
 * remembered, and its coordinator sends it again alone. A duplicate counts as accepted if its first attempt was.
 */
function insertShared(
  state: ReplicaState,
  index: number,
  inserts: readonly BatchInsert<string | number>[],
  rules: CreationRules | undefined,
): ApplyOutcome {
  const declined: number[] = [];
  let affected = 0;
  for (const [i, given] of inserts.entries()) {
    const { request, batch } = given;
    let insert: (() => number) | undefined;
    try {
      insert = planBatch(state, index, batch, rules && rulesOf(given, rules));
    } catch (thrown) {
      if (!REFUSALS.has(asRingtideError(thrown).code)) throw thrown;
    }
    const take = (write: () => number): ApplyOutcome => {
      affected += write();
      return { ok: true, affected: batch.rows };
    };
    const isTaken = insert !== undefined && state.requests.once(request, () => take(insert)).ok;
    if (!isTaken) declined.push(i);
  }
  return { ok: true, affected, declined };
}

function rulesOf(
  { isAligned = false, isInferred = false }: Pick<BatchInsert, "isAligned" | "isInferred">,
  rules: CreationRules,
): CreationRules {
  return isAligned || isInferred
    ? { autoCreate: rules.autoCreate, pathsNest: rules.pathsNest, isAligned, isInferred }
    : rules;
}

type WholeCommand = Exclude<Command, { readonly kind: "insertBatches" | "insertPlain" }>;

function perform(state: ReplicaState, index: number, command: WholeCommand, rules: EntryRules): number {
  const { visible } = rules;
  switch (command.kind) {
    case "insertBlocks":
      return insertBlocks(state, index, command.blocks, rulesOf(command, rules));
    case "insertBatch":
      return planBatch(state, index, command.batch, rulesOf(command, rules))();
    case "insertRows":
      return insertRows(state, index, command.rows, rulesOf(command, rules));
    case "createSeries":
      return createSeries(state, command.series, rules);
    case "ensureSeries":
      return ensureSeries(state, command, rules.pathsNest);
    case "alterSeries":
      return alterSeries(state, command, visible !== undefined);
    case "import":
      return importItems(state, index, command, rules);
    case "widenSeries":
      return widenSeries(state, command);
    case "replaceFile":
      state.replaceFile({ index, file: command.file, by: command.by });
      return 0;
    case "nameHistory":
      state.history.name(command.name);
      return 0;
    case "setHorizons":
      return setHorizons(state, command);
    default:
      return remove(state, index, command, rules);
  }
}

type RemovingCommand = Extract<
  Command,
  { kind: "deactivateTemplate" | "deleteSeries" | "deleteData" | "dropStorageGroup" | "expireData" | "expireDevices" }
>;

function remove(state: ReplicaState, index: number, command: RemovingCommand, rules: EntryRules): number {
  const { schema } = state;
  const isExpiry = command.kind === "expireData" || command.kind === "expireDevices";
  const horizons = new EntryHorizons(state, index, rules.removal, isExpiry);
  const entry = { index, horizons, visible: rules.visible, mark: isExpiry ? undefined : command.mark };
  switch (command.kind) {
    case "deactivateTemplate": {
      const matched = matchTemplate(schema, command);
      deleteSeries(state, entry, matched);
      return matched.length;
    }
    case "deleteSeries":
      return deleteSeries(state, entry, matchChosen(schema, command));
    case "deleteData":
      if (command.times !== undefined) return deleteTimes(state, entry, matchChosen(schema, command), command.times);
      return deleteData(state, entry, matchChosen(schema, command), command);
    case "dropStorageGroup":
      return deleteSeries(state, entry, matchStorageGroup(schema, command.storageGroup));
    case "expireData": {
      if (command.lackedBy.length > 0) state.feeds.lose(command.lackedBy, command);
      const matched = matchDevices(schema, command.devices);
      horizons.raise(matched);
      return deletePoints(state, index, matched, MIN_TIME, command.to);
    }
    case "expireDevices":
      return expireDevices(state, entry, command);
  }
}

/** Applies the items that the group is missing and records the last one's position. All are of one kind. */
function importItems(state: ReplicaState, index: number, command: ImportCommand, rules: EntryRules): number {
  const { pathsNest, visible } = rules;
  const missing = missingOf(command, state.origins);
  const last = missing.at(-1);
  if (last === undefined) return 0;
  const entry = { index, visible, horizons: new EntryHorizons(state, index, rules.removal, false) };
  let affected = 0;
  for (const item of missing) {
    if (item.kind !== "deletion") continue;
    const matched = matchItem(state.schema, item);
    affected += item.dropsSeries ? deleteSeries(state, entry, matched) : deleteData(state, entry, matched, item);
  }
  // An ahead feed sends no properties. Inherited ones would conflict with those that the main feed sends later.
  const inherits = !isAheadNumber(command.origin.group);
  // A series may already exist, for example from another source. A type conflict surfaces when its rows arrive.
  const series = missing.filter((item) => item.kind === "series");
  affected += series.every(({ change }) => change === undefined)
    ? ensureSeries(state, { series, existing: "replace" }, pathsNest)
    : mergeSeries(state, series, { pathsNest, inherits, isTracked: visible !== undefined });
  const blocks = missing.flatMap((item) => (item.kind === "rows" ? [item] : []));
  affected += insertBlocks(state, index, blocks, { autoCreate: true, pathsNest, inherits, takesAliases: true });
  const { origin, feedPosition, cut, splits } = command;
  state.origins.noteSplits(origin.feed, splits);
  state.origins.note(origin, { feedPosition, cut, place: last.place });
  return affected;
}

/** Drops series. A deletion over all time hides their data from reads, and compaction later removes it. */
function deleteSeries(state: ReplicaState, entry: Deleter, matched: Matched): number {
  if (entry.mark !== undefined) state.marked.add(entry.mark, entry.index, matched, true, state.schema.nextSeriesId);
  retain(state, entry, matched, { from: MIN_TIME, to: MAX_TIME, dropsSeries: true });
  return removeSeries(state, entry, matched);
}

/**
 * Only the leader can tell whether files have points of a device: that takes reads, and the files of replicas differ
 * while they compact. This checks what has happened since the leader looked.
 */
function expireDevices(state: ReplicaState, expiry: Deleter, { devices, flushIndex }: ExpireDevicesCommand): number {
  if (flushIndex !== undefined && flushIndex !== state.flushIndex) return 0;
  const matched = Array.from(new Set(devices)).flatMap((path): Matched => {
    const device = state.schema.device(path);
    if (device === undefined) return [];
    const mayRemove = flushIndex === undefined ? state.isPlain(device) : state.mayExpire(device);
    return mayRemove ? [{ device, ids: device.seriesIds }] : [];
  });
  return removeSeries(state, expiry, matched);
}

function removeSeries(state: ReplicaState, { index, horizons }: Deleter, matched: Matched): number {
  horizons.remove(matched);
  const count = deletePoints(state, index, matched, MIN_TIME, MAX_TIME);
  for (const { device, ids } of matched) state.deleteSeries(device, ids);
  return count;
}

/** Returns the number of series that the deletion applies to. */
function deleteData(state: ReplicaState, entry: Deleter, matched: Matched, { from, to }: TimeRange): number {
  if (from > to) return 0;
  if (entry.mark !== undefined) state.marked.add(entry.mark, entry.index, matched, false, state.schema.nextSeriesId);
  const { trimmed = [], others = [] } = Object.groupBy(matched, (match) =>
    entry.horizons.trims(match, from) ? "trimmed" : "others",
  );
  entry.horizons.raise(trimmed);
  retain(state, entry, trimmed, { from, to, dropsSeries: false, isTrim: true });
  retain(state, entry, others, { from, to, dropsSeries: false });
  return deletePoints(state, entry.index, matched, from, to);
}

/** Applies a range deletion for each of the times, under one mark. */
function deleteTimes(state: ReplicaState, { mark, ...entry }: Deleter, matched: Matched, times: DeletedTimes): number {
  const rangesOf = rangeFinder(times);
  const affected = matched.filter(({ device }) => rangesOf(device.path).length > 0);
  if (mark !== undefined) state.marked.add(mark, entry.index, affected, false, state.schema.nextSeriesId);
  const rowCounts = new Map(times.kind === "rows" ? times.devices.map(({ device, rows }) => [device, rows]) : []);
  let count = 0;
  for (const match of affected) {
    const ranges = rangesOf(match.device.path);
    for (const range of ranges) deleteData(state, entry, [match], range);
    count += times.kind === "rows" ? (rowCounts.get(match.device.path) ?? ranges.length) : match.ids.size;
  }
  return count;
}

/** Retains a deletion for the change feeds and for readers of changes, resolved to the series that it matches now. */
function retain(
  { feeds, history }: ReplicaState,
  { index, visible }: Deleter,
  matched: Matched,
  what: Pick<KeptDeletion, "from" | "to" | "dropsSeries" | "isTrim">,
): void {
  if (matched.length === 0 || !(feeds.keepsDeletions || history.hasBegun)) return;
  feeds.keep(index, concatBytes(keptRecords(matched, what, visible)));
}

function deletePoints(state: ReplicaState, index: number, matched: Matched, from: bigint, to: bigint): number {
  let count = 0;
  for (const { device, ids } of matched) {
    state.deletePoints(device, { index, deviceId: device.id, seriesIds: ids, from, to });
    count += ids.size;
  }
  return count;
}
