import { asRingtideError, assert, concatBytes, type ErrorCode, PathPattern, RingtideError } from "@ringtide/common";
import {
  type BlockView,
  type Column,
  type ColumnBatch,
  DataType,
  MAX_TIME,
  MIN_TIME,
  openBlock,
  typeName,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type {
  ApplyOutcome,
  Command,
  DeactivateTemplateCommand,
  DeviceBlock,
  ExpireDevicesCommand,
  ImportCommand,
  ImportItem,
  LooseRow,
  LooseValue,
  TimeRange,
} from "../api.ts";
import { keptRecords } from "../feeds/kept-deletions.ts";
import type { VisibleRows } from "../feeds/visible-rows.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { Row } from "../memory/row-buffer.ts";
import { rowIdsOf } from "../memory/row-pages.ts";
import type { ReplicaState } from "../memory/state.ts";
import { Creations, type NamingRules } from "../schema/creations.ts";
import { type Match, matchByDevice } from "../schema/matched-series.ts";
import type { Device, Schema } from "../schema/schema.ts";
import { seriesIdsOf } from "../sources/series-ids.ts";
import type { Wanted } from "../sources/source.ts";
import { alterSeries, createSeries, ensureSeries } from "./apply-schema.ts";
import { missingOf } from "./import.ts";
import { mergeSeries } from "./merge-series.ts";
import { insertPlain } from "./plain-inserts.ts";
import { type BlockFacts, RowFacts } from "./row-blocks.ts";
import { castLoose, inferredType, typeMismatch } from "./values.ts";

/**
 * Blocks up to this size are split into rows and buffered with other single rows. Kept as a block, each would cost
 * kilobytes of memory and one step in every read and flush.
 */
const MAX_GATHERED_ROWS = 16;
const MAX_GATHERED_BYTES = 16 * 1024;
/** A block is copied if its buffer is more than this many times as large. */
const MAX_BUFFER_SHARE = 8;

/* An insert is validated in full before anything changes, so a rejected command leaves no trace. */

/** Which series inserts may create. */
interface CreationRules extends NamingRules {
  /** True when missing series are created. Otherwise the insert is refused. */
  readonly autoCreate: boolean;
  /** True when new devices are aligned. */
  readonly isAligned?: boolean;
}

interface EntryRules extends CreationRules {
  /** See DecodedCommand. */
  readonly visible?: VisibleRows | undefined;
}

/** The log entry that contains a deletion. */
interface Deleter extends Pick<EntryRules, "visible"> {
  readonly index: number;
}

/** Returns the number of inserted rows. Throws TYPE_MISMATCH, PATH_NOT_FOUND or SERIES_EXISTS without any effect. */
function insertBlocks(
  state: ReplicaState,
  index: number,
  blocks: readonly DeviceBlock[],
  rules: CreationRules,
): number {
  const creations = new Creations(state.schema, rules);
  const views = blocks.map((block) => judgeBlock(creations, block, rules));
  state.create(creations);
  let rows = 0;
  blocks.forEach((given, i) => {
    const { device: path, measurements, row } = given;
    const device = state.schema.device(path);
    assert(device !== undefined, `device ${path} of an insert exists`);
    if (row !== undefined) {
      // The lookup fails only if a series has another logical type. It also prepares the device for its next row.
      const ids =
        state.schema.rowTargets.find(path, row.layout)?.rowIds ??
        rowIdsOf(measurements.map((measurement, column) => existing(device, measurement, column).id));
      state.memtable.addPlainRow(device, index, row, ids);
      rows++;
      return;
    }
    const series = measurements.map((measurement, column) => existing(device, measurement, column));
    const { block } = given;
    const view = views[i] as BlockView;
    const isSmall = view.rows <= MAX_GATHERED_ROWS && view.decodedBytes <= MAX_GATHERED_BYTES;
    if (!isSmall || !gather(state.memtable, device, index, series, view)) {
      const seriesIds = series.map(({ id }) => id);
      const bytes = owned(block);
      state.memtable.addBlock(device, index, seriesIds, bytes === block ? view : openBlock(bytes), bytes);
    }
    rows += view.rows;
  });
  return rows;
}

function existing(device: Device, measurement: string, guess: number): Wanted {
  const position = device.positionOf(measurement, guess);
  if (position < 0) throw new RingtideError("INTERNAL", `series ${device.path}.${measurement} of an insert is missing`);
  return { id: device.idAt(position), type: device.formatAt(position).type };
}

/** A row with a cell for every column. */
interface Cells {
  readonly time: bigint;
  readonly values: readonly (Value | null)[];
}

/**
 * Adds the rows of a small block one by one. Returns false, changing nothing, if a value is a non-canonical NaN: a
 * JavaScript number may not preserve its bits.
 */
function gather(
  memtable: Memtable,
  device: Device,
  index: number,
  series: readonly Wanted[],
  view: BlockView,
): boolean {
  const rows = view.rows === 1 ? [onlyRow(view)] : rowsOf(view.batch());
  if (rows.some(({ values }) => values.some(Number.isNaN)) && !view.batch().columns.every(hasUsualNaNs)) return false;
  for (const { time, values } of rows) {
    const row = rowOf(time, series, values);
    if (row.values.length > 0) memtable.addRow(device, index, row);
  }
  return true;
}

/** Builds a row from the series that have a value. */
function rowOf(time: bigint, series: readonly Wanted[], values: readonly (Value | null)[]): Row {
  if (!values.includes(null)) return { time, series, values: values as readonly Value[] };
  const isThere = (_: unknown, i: number) => values[i] !== null;
  return { time, series: series.filter(isThere), values: values.filter((value) => value !== null) };
}

/** Reads a single-row block from its directory, which contains all values, so nothing is decoded. */
function onlyRow(view: BlockView): Cells {
  const values: (Value | null)[] = [];
  for (let i = 0; i < view.columnCount; i++) values.push(view.first(i) ?? null);
  return { time: view.base + BigInt(view.firstTime), values };
}

function hasUsualNaNs({ type, values }: Column): boolean {
  if (type !== DataType.DOUBLE && type !== DataType.FLOAT) return true;
  const bits = new DataView(values.buffer, values.byteOffset, values.byteLength);
  return values.every((value, i) => {
    if (!Number.isNaN(value)) return true;
    return type === DataType.FLOAT
      ? bits.getUint32(4 * i, true) === 0x7fc00000
      : bits.getBigUint64(8 * i, true) === 0x7ff8000000000000n;
  });
}

function rowsOf({ rows, times, columns }: ColumnBatch): Cells[] {
  assert(times !== undefined, "a block in the log has times");
  return Array.from({ length: rows }, (_, row) => ({
    time: times.base + BigInt(times.offsets[row] as number),
    values: columns.map((column) => valueAt(column, row)),
  }));
}

function judgeBlock(creations: Creations, given: DeviceBlock, { autoCreate, isAligned }: CreationRules): BlockFacts {
  const { device, measurements, meanings, row } = given;
  const view = row === undefined ? openBlock(given.block) : new RowFacts(row);
  assert(
    view.columnCount === measurements.length && view.rows > 0 && view.hasTimes && measurements.length > 0,
    "blocks in the log were checked",
  );
  if (autoCreate && creations.planDevice(given, view, isAligned)) return view;
  for (let i = 0; i < measurements.length; i++) {
    const measurement = measurements[i] as string;
    const have = view.type(i);
    const want = creations.typeOf(device, measurement);
    if (want === have) continue;
    if (want !== undefined) throw typeMismatch(`${device}.${measurement}`, typeName(have), want);
    if (!autoCreate) throw notFound(`${device}.${measurement}`);
    creations.plan(device, measurement, { type: have, meaning: meanings?.[i], isAligned });
  }
  return view;
}

/** Copies a block that is a small part of its buffer, so that it does not keep the whole message in memory. */
function owned(block: Uint8Array): Uint8Array {
  return block.length * MAX_BUFFER_SHARE < block.buffer.byteLength ? block.slice() : block;
}

/** Like `insertBlocks`, for single rows. Casts values to their series' type, or throws VALUE_OUT_OF_RANGE. */
function insertRows(state: ReplicaState, index: number, rows: readonly LooseRow[], rules: CreationRules): number {
  const creations = new Creations(state.schema, rules);
  for (const row of rows) judgeRow(creations, row, rules);
  state.create(creations);
  for (const { device: path, time, measurements, values } of rows) {
    const device = state.schema.device(path);
    if (device === undefined) continue; // the row has only nulls, which create no series
    const row = { time, series: [] as Wanted[], values: [] as Value[] };
    values.forEach((loose, i) => {
      const series = device.find(measurements[i] as string, i);
      if (series === undefined) return;
      const value = castLoose(loose, series.type, `${path}.${series.measurement}`);
      if (value === undefined) return;
      row.series.push(series);
      row.values.push(value);
    });
    if (row.values.length > 0) state.memtable.addRow(device, index, row);
  }
  return rows.length;
}

function judgeRow(creations: Creations, { device, measurements, values }: LooseRow, rules: CreationRules): void {
  values.forEach((value, i) => {
    const measurement = measurements[i] as string;
    const path = `${device}.${measurement}`;
    const type = creations.typeOf(device, measurement) ?? plannedType(creations, device, measurement, value, rules);
    if (type !== undefined) castLoose(value, type, path);
  });
}

/** Plans a new series for a value and returns its type. Returns undefined for null, which creates no series. */
function plannedType(
  creations: Creations,
  device: string,
  measurement: string,
  value: LooseValue,
  { autoCreate, isAligned }: CreationRules,
) {
  if (!autoCreate) throw notFound(`${device}.${measurement}`);
  const type = inferredType(value);
  if (type !== undefined) creations.plan(device, measurement, { type, isAligned });
  return type;
}

function notFound(path: string): RingtideError {
  return new RingtideError("PATH_NOT_FOUND", `series ${path} does not exist, and automatic creation is off`, {
    details: { path },
  });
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
  if (command.kind === "insertPlain") return insertPlain(state, index, command.inserts);
  try {
    return { ok: true, affected: perform(state, index, command, rules) };
  } catch (thrown) {
    const error = asRingtideError(thrown);
    if (!REFUSALS.has(error.code)) throw error;
    return { ok: false, code: error.code, message: error.message };
  }
}

type WholeCommand = Exclude<Command, { readonly kind: "insertPlain" }>;

function perform(state: ReplicaState, index: number, command: WholeCommand, rules: EntryRules): number {
  const { visible } = rules;
  switch (command.kind) {
    case "insertBlocks":
      return insertBlocks(state, index, command.blocks, command.isAligned ? { ...rules, isAligned: true } : rules);
    case "insertRows":
      return insertRows(state, index, command.rows, command.isAligned ? { ...rules, isAligned: true } : rules);
    case "createSeries":
      return createSeries(state, command.series, rules);
    case "ensureSeries":
      return ensureSeries(state, command, rules.pathsNest);
    case "alterSeries":
      return alterSeries(state, command, visible !== undefined);
    case "deactivateTemplate": {
      const matched = matchTemplate(state.schema, command);
      deleteSeries(state, { index, visible }, matched);
      return matched.length;
    }
    case "deleteSeries":
      return deleteSeries(state, { index, visible }, matchAll(state.schema, command.patterns));
    case "deleteData":
      return deleteData(state, { index, visible }, matchAll(state.schema, command.patterns), command);
    case "import":
      return importItems(state, index, command, rules);
    case "expireData":
      if (command.lackedBy.length > 0) state.feeds.lose(command.lackedBy, command);
      return deletePoints(state, index, matchDevices(state.schema, command.devices), MIN_TIME, command.to);
    case "expireDevices":
      return expireDevices(state, index, command);
    case "replaceFile":
      state.replaceFile({ index, file: command.file, by: command.by });
      return 0;
    case "dropStorageGroup":
      return deleteSeries(state, { index, visible }, matchAll(state.schema, [command.storageGroup]));
  }
}

/** Applies the items that the group is missing and records the last one's position. All are of one kind. */
function importItems(state: ReplicaState, index: number, command: ImportCommand, rules: EntryRules): number {
  const { pathsNest, visible } = rules;
  const missing = missingOf(command, state.origins);
  const last = missing.at(-1);
  if (last === undefined) return 0;
  let affected = 0;
  for (const item of missing) {
    if (item.kind !== "deletion") continue;
    const matched = matchItem(state.schema, item);
    const entry = { index, visible };
    affected += item.dropsSeries ? deleteSeries(state, entry, matched) : deleteData(state, entry, matched, item);
  }
  // A series may already exist, for example from another source. A type conflict surfaces when its rows arrive.
  const series = missing.filter((item) => item.kind === "series");
  affected += series.every(({ change }) => change === undefined)
    ? ensureSeries(state, { series, existing: "replace" }, pathsNest)
    : mergeSeries(state, series, { pathsNest, isTracked: visible !== undefined });
  const blocks = missing.flatMap((item) => (item.kind === "rows" ? [item] : []));
  affected += insertBlocks(state, index, blocks, { autoCreate: true, pathsNest, takesAliases: true });
  const { origin, border, cut, splits } = command;
  state.origins.noteSplits(origin.feed, splits);
  state.origins.note(origin, { border, cut, place: last.place });
  return affected;
}

/** Returns those series of an item that exist. */
function matchItem(schema: Schema, { device: path, measurements }: ImportItem): Matched {
  const device = schema.device(path);
  const ids = measurements.flatMap((measurement) => device?.find(measurement)?.id ?? []);
  return device === undefined || ids.length === 0 ? [] : [{ device, ids: new Set(ids) }];
}

function matchTemplate(schema: Schema, { patterns, template }: DeactivateTemplateCommand): Matched {
  const paths = new Set(patterns.flatMap((text) => Array.from(schema.matchDevices(new PathPattern(text)))));
  return Array.from(paths).flatMap((path): Matched => {
    const device = schema.device(path);
    if (device?.template === undefined || (template !== undefined && device.template !== template)) return [];
    const series = schema.ofDevice(path).filter((one) => one.template !== undefined);
    return [{ device, ids: seriesIdsOf(series.map(({ id }) => id)) }];
  });
}

/** Drops series. A deletion over all time hides their data from reads, and compaction later removes it. */
function deleteSeries(state: ReplicaState, entry: Deleter, matched: Matched): number {
  keepForFeeds(state, entry, matched, { from: MIN_TIME, to: MAX_TIME, dropsSeries: true });
  return removeSeries(state, entry.index, matched);
}

/**
 * Only the leader can tell whether files have points of a device: that takes reads, and the files of replicas differ
 * while they compact. This checks what has happened since the leader looked.
 */
function expireDevices(state: ReplicaState, index: number, { devices, flushIndex }: ExpireDevicesCommand): number {
  if (flushIndex !== state.flushIndex) return 0;
  const matched = Array.from(new Set(devices)).flatMap((path): Matched => {
    const device = state.schema.device(path);
    return device !== undefined && state.mayExpire(device) ? [{ device, ids: device.seriesIds }] : [];
  });
  return removeSeries(state, index, matched);
}

function removeSeries(state: ReplicaState, index: number, matched: Matched): number {
  const count = deletePoints(state, index, matched, MIN_TIME, MAX_TIME);
  for (const { device, ids } of matched) state.deleteSeries(device, ids);
  return count;
}

/** Returns the number of series that the deletion applies to. */
function deleteData(state: ReplicaState, entry: Deleter, matched: Matched, { from, to }: TimeRange): number {
  if (from > to) return 0;
  keepForFeeds(state, entry, matched, { from, to, dropsSeries: false });
  return deletePoints(state, entry.index, matched, from, to);
}

/** Retains a deletion for the change feeds, resolved to the series that it matches now. */
function keepForFeeds(
  { feeds }: ReplicaState,
  { index, visible }: Deleter,
  matched: Matched,
  what: TimeRange & { readonly dropsSeries: boolean },
): void {
  if (matched.length === 0 || !feeds.keepsDeletions) return;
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

/** Matching series ids, grouped by device: processing a million series one by one would take too long. */
type Matched = readonly Match[];

/** Matches the series of exactly these devices. Devices below them may have a different TTL. */
function matchDevices(schema: Schema, devices: readonly string[]): Matched {
  const named = new Set(devices);
  return matchAll(schema, devices).filter(({ device }) => named.has(device.path));
}

function matchAll(schema: Schema, patterns: readonly string[]): Matched {
  return matchByDevice(
    schema,
    patterns.map((text) => new PathPattern(text)),
  );
}
