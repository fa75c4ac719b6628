import { assert, RingtideError } from "@ringtide/common";
import {
  anyLayoutOf,
  type BlockView,
  type Column,
  type ColumnBatch,
  DataType,
  isLargeInteger,
  openBlock,
  type RowBatch,
  RowBuilder,
  typeName,
  type Value,
  valueAs,
  valueAt,
} from "@ringtide/tsfile";
import type { DeviceBlock, LooseRow, LooseValue } from "../api.ts";
import { type RowIds, rowIdsOf } from "../memory/row-pages.ts";
import type { ReplicaState } from "../memory/state.ts";
import { Creations, type NamingRules } from "../schema/creations.ts";
import type { Device, Schema } from "../schema/schema.ts";
import { type BlockFacts, type BlockNames, RowFacts } from "./row-blocks.ts";
import { castLoose, inferredType, typeMismatch } from "./values.ts";
import { largeIntegerError, refusalOfIntegers, takesNarrower } from "./widening.ts";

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
export interface CreationRules extends NamingRules {
  /** True when missing series are created. Otherwise the insert is refused. */
  readonly autoCreate: boolean;
  /** True when new devices are aligned. */
  readonly isAligned?: boolean;
}

/**
 * Validates a batch, and returns the function that inserts it and returns its number of rows. Throws TYPE_MISMATCH,
 * PATH_NOT_FOUND or SERIES_EXISTS. Without `rules`, all series must exist with exactly the types of the rows.
 */
export function planBatch(
  state: ReplicaState,
  index: number,
  batch: RowBatch<string | number>,
  rules: CreationRules | undefined,
): () => number {
  const { schema } = state;
  const { rowTargets } = schema;
  const targets = { devices: new Array<Device>(batch.rows), ids: new Array<RowIds>(batch.rows) };
  /** The rows that need new series, or whose series have other logical types or were widened. */
  const others: number[] = [];
  for (let row = 0; row < batch.rows; row++) {
    const device = rowTargets.device(batch.devices[row] as string | number);
    const ids = device && rowTargets.idsOf(device, batch.layoutAt(row));
    if (device === undefined || ids === undefined) others.push(row);
    else {
      targets.devices[row] = device;
      targets.ids[row] = ids;
    }
  }
  const creations = others.length === 0 ? undefined : judgeRows(schema, batch, others, rules);
  return () => {
    if (creations !== undefined) state.create(creations);
    let widened: Set<Device> | undefined;
    for (const row of others) {
      const device = existingDevice(schema, batch.devices[row] as string);
      const layout = batch.layoutAt(row);
      targets.devices[row] = device;
      const ids = rowTargets.idsOf(device, layout);
      targets.ids[row] = ids ?? rowIdsOf(seriesIdsOf(device, layout.measurements));
      if (ids === undefined && layout.measurements.some((name, i) => device.find(name, i)?.widenedFrom !== undefined))
        widened = (widened ?? new Set<Device>()).add(device);
    }
    if (widened === undefined) state.memtable.addRows(index, batch, targets);
    else addConverted(state, index, batch, targets, widened);
    return batch.rows;
  };
}

/** Buffers a batch in which the `widened` devices have values of narrower types. Each device's rows keep their order. */
function addConverted(
  state: ReplicaState,
  index: number,
  batch: RowBatch<string | number>,
  { devices, ids }: { readonly devices: readonly Device[]; readonly ids: readonly RowIds[] },
  widened: ReadonlySet<Device>,
): void {
  const unchanged: number[] = [];
  const converted: DeviceCells[] = [];
  for (const [row, device] of devices.entries()) {
    const { measurements } = batch.layoutAt(row);
    if (widened.has(device))
      converted.push({ device, measurements, time: batch.timeAt(row), values: batch.valuesAt(row) });
    else unchanged.push(row);
  }
  state.memtable.addRows(index, batch.select(unchanged), {
    devices: unchanged.map((row) => devices[row] as Device),
    ids: unchanged.map((row) => ids[row] as RowIds),
  });
  addValues(state, index, converted);
}

function judgeRows(
  schema: Schema,
  batch: RowBatch<string | number>,
  rows: readonly number[],
  rules: CreationRules | undefined,
): Creations {
  const creations = rules && new Creations(schema, rules);
  for (const row of rows) {
    const device = batch.devices[row];
    // A leader uses an id only if all series of the row exist, and no deletion precedes the entry.
    if (creations === undefined || rules === undefined || typeof device !== "string")
      throw new RingtideError("PATH_NOT_FOUND", `a series of device ${device} does not exist`);
    const facts = new RowFacts(batch, row, device);
    judgeBlock(creations, facts, facts, rules);
  }
  return creations as Creations;
}

/** Returns the number of inserted rows. Throws TYPE_MISMATCH, PATH_NOT_FOUND or SERIES_EXISTS without any effect. */
export function insertBlocks(
  state: ReplicaState,
  index: number,
  blocks: readonly DeviceBlock[],
  rules: CreationRules,
): number {
  const creations = new Creations(state.schema, rules);
  const views = blocks.map((given) => {
    const view = openBlock(given.block);
    const { length } = given.measurements;
    assert(
      view.columnCount === length && view.rows > 0 && view.hasTimes && length > 0,
      "blocks in the log were checked",
    );
    judgeBlock(creations, given, view, rules);
    return view;
  });
  state.create(creations);
  let rows = 0;
  blocks.forEach(({ device: path, measurements, block }, i) => {
    const device = existingDevice(state.schema, path);
    const view = views[i] as BlockView;
    const small = rowsOfSmallBlock(view);
    if (small !== undefined) {
      const own = small.map(({ time, values }) => ({ device, measurements, time, values }));
      addValues(state, index, own);
    } else {
      const bytes = owned(block);
      const seriesIds = seriesIdsOf(device, measurements);
      state.memtable.addBlock(device, index, seriesIds, bytes === block ? view : openBlock(bytes), bytes);
    }
    rows += view.rows;
  });
  return rows;
}

function existingDevice(schema: Schema, path: string): Device {
  const device = schema.device(path);
  assert(device !== undefined, "the device of an insert exists");
  return device;
}

function seriesIdsOf(device: Device, measurements: readonly string[]): number[] {
  return measurements.map((measurement, column) => device.idAt(positionOf(device, measurement, column)));
}

function positionOf(device: Device, measurement: string, guess: number): number {
  const position = device.positionOf(measurement, guess);
  if (position < 0) throw new RingtideError("INTERNAL", `series ${device.path}.${measurement} of an insert is missing`);
  return position;
}

/** A row with a cell for every column. */
interface Cells {
  readonly time: bigint;
  readonly values: readonly (Value | null)[];
}

interface DeviceCells extends Cells {
  readonly device: Device;
  readonly measurements: readonly string[];
}

/** Buffers rows. The series of all values exist, and a row without a value is skipped. */
function addValues({ memtable }: ReplicaState, index: number, rows: readonly DeviceCells[]): void {
  const builder = RowBuilder.shared();
  const devices: Device[] = [];
  const ids: RowIds[] = [];
  for (const { device, measurements, time, values } of rows) {
    const names = values.includes(null) ? measurements.filter((_, i) => values[i] !== null) : measurements;
    if (names.length === 0) continue;
    const positions = names.map((name, column) => positionOf(device, name, column));
    const types = positions.map((position) => device.formatAt(position).type);
    const present = values.filter((value) => value !== null).map((value, i) => valueAs(value, types[i] as DataType));
    builder.addRow(device.path, anyLayoutOf(names, types), time, present);
    devices.push(device);
    ids.push(rowIdsOf(positions.map((position) => device.idAt(position))));
  }
  memtable.addRows(index, builder.finish(), { devices, ids });
}

/**
 * Returns undefined if the block stays a block: it is large, or it has a non-canonical NaN, whose bits a JavaScript
 * number may not preserve.
 */
function rowsOfSmallBlock(view: BlockView): readonly Cells[] | undefined {
  if (view.rows > MAX_GATHERED_ROWS || view.decodedBytes > MAX_GATHERED_BYTES) return undefined;
  const rows = view.rows === 1 ? [onlyRow(view)] : rowsOf(view.batch());
  const hasNaN = rows.some(({ values }) => values.some(Number.isNaN));
  return hasNaN && !view.batch().columns.every(hasUsualNaNs) ? undefined : rows;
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

function judgeBlock(
  creations: Creations,
  names: BlockNames,
  view: Pick<BlockFacts, "type" | "statistics">,
  { autoCreate, isAligned }: CreationRules,
): void {
  const { device, measurements, meanings } = names;
  if (autoCreate && creations.planDevice(names, view, isAligned)) return;
  for (let i = 0; i < measurements.length; i++) {
    const measurement = measurements[i] as string;
    const have = view.type(i);
    const want = creations.typeOf(device, measurement);
    if (want === have) continue;
    if (want !== undefined && takesNarrower(creations.existing(device, measurement), have)) {
      const refusal = refusalOfIntegers(`${device}.${measurement}`, view, i);
      if (refusal !== undefined) throw refusal;
      continue;
    }
    if (want !== undefined) throw typeMismatch(`${device}.${measurement}`, typeName(have), want);
    if (!autoCreate) throw notFound(`${device}.${measurement}`);
    creations.plan(device, measurement, { type: have, meaning: meanings?.[i], isAligned });
  }
}

/** Copies a block that is a small part of its buffer, so that it does not keep the whole message in memory. */
function owned(block: Uint8Array): Uint8Array {
  return block.length * MAX_BUFFER_SHARE < block.buffer.byteLength ? block.slice() : block;
}

/** Like `insertBlocks`, for rows of a statement. Casts values to their series' type, or throws VALUE_OUT_OF_RANGE. */
export function insertRows(
  state: ReplicaState,
  index: number,
  rows: readonly LooseRow[],
  rules: CreationRules,
): number {
  const creations = new Creations(state.schema, rules);
  for (const row of rows) judgeRow(creations, row, rules);
  state.create(creations);
  const cast: DeviceCells[] = [];
  for (const { device: path, time, measurements, values: given } of rows) {
    const device = state.schema.device(path);
    if (device === undefined) continue; // the row has only nulls, which create no series
    const values = given.map((loose, i) => {
      const series = device.find(measurements[i] as string, i);
      return (series && castLoose(loose, series.type, `${path}.${series.measurement}`)) ?? null;
    });
    cast.push({ device, measurements, time, values });
  }
  addValues(state, index, cast);
  return rows.length;
}

function judgeRow(creations: Creations, { device, measurements, values }: LooseRow, rules: CreationRules): void {
  values.forEach((value, i) => {
    const measurement = measurements[i] as string;
    const path = `${device}.${measurement}`;
    const type = creations.typeOf(device, measurement) ?? plannedType(creations, device, measurement, value, rules);
    if (type !== undefined) castLoose(value, type, path);
    // The leader may have checked the value before the series was widened.
    if (
      value.kind === "integer" &&
      isLargeInteger(value.value) &&
      takesNarrower(creations.existing(device, measurement), DataType.INT64)
    )
      throw largeIntegerError(path, value.value);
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
