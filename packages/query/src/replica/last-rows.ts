import type { ReadMessage } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  DataType,
  emptyColumn,
  type LastByDevice,
  lastRowsByDevice,
  type Point,
  rowsOf,
  typeName,
  type Value,
  valueNumber,
  valueText,
} from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { ResolvedSeries } from "../model.ts";
import { encodePointsByDevice } from "../wire/message.ts";
import { encodeRows, MAX_BATCH_BYTES } from "../wire/rows.ts";
import type { DeviceKind } from "./device-kinds.ts";
import type { ReplicaContext } from "./resolve.ts";

const BATCH_ROWS = 8192;
/** The arrays of a message grow by this factor, and then have room for BATCH_ROWS and one more device. */
const GROWTH = 8;
const FIRST_ROWS = 1100;
const BATCH_BYTES = 1024 * 1024;
/** The coordinator holds a message of each group, so one may take only this part of the query's memory. */
const MEMORY_PARTS = 64;
/** The size of a row without its path and its text. */
const ROW_BYTES = 40;

/** A point that cannot be sent yet, because series of a device below its own may precede it. */
interface Waiting extends Point {
  readonly path: string;
  readonly device: string;
  readonly kind: DeviceKind;
  readonly series: number;
}

/** The rows of one message. */
class Points {
  rows = 0;
  /** Approximately what the rows take with their paths and texts. */
  sizeBytes = 0;
  /** The series numbers, if the coordinator has asked for them. */
  readonly ids: bigint[] = [];
  /** The paths of series that were selected by alias. It is sparse. */
  readonly storedPaths: (string | undefined)[] = [];
  readonly #devices: string[] = [];
  /** The first row of each device. */
  readonly #starts: number[] = [];
  readonly #measurements: ResolvedSeries[] = [];
  /** For each series of a kind, its position in `#measurements`, or -1. */
  readonly #positionsByKind = new Map<DeviceKind, Int32Array>();
  #device: string | undefined;
  #kindPositions: Int32Array = new Int32Array(0);
  #positions = new Int32Array(FIRST_ROWS);
  #times = new BigInt64Array(FIRST_ROWS);
  #numbers = new Float64Array(FIRST_ROWS);
  /** The values that are not numbers. It is sparse. */
  readonly #texts: (string | undefined)[] = [];

  add(device: string, kind: DeviceKind, series: number, time: bigint, value: Value): void {
    if (device !== this.#device) this.#begin(device, kind);
    if (this.rows === this.#times.length) this.#grow();
    const one = kind.series[series] as ResolvedSeries;
    const row = this.rows++;
    if (this.#kindPositions[series] === -1) this.#kindPositions[series] = this.#measurements.push(one) - 1;
    this.#positions[row] = this.#kindPositions[series] as number;
    this.#times[row] = time;
    const number = typeof value === "number" ? value : valueNumber(value);
    this.#numbers[row] = number;
    this.sizeBytes += ROW_BYTES + device.length + one.measurement.length;
    if (!Number.isNaN(number)) return;
    this.#texts[row] = valueText(one.type, value);
    this.sizeBytes += this.#texts[row].length;
  }

  #begin(device: string, kind: DeviceKind): void {
    this.#device = device;
    this.#devices.push(device);
    this.#starts.push(this.rows);
    const known = this.#positionsByKind.get(kind);
    this.#kindPositions = known ?? new Int32Array(kind.selected).fill(-1);
    if (known === undefined) this.#positionsByKind.set(kind, this.#kindPositions);
  }

  #grow(): void {
    const capacity = GROWTH * this.rows;
    const [positions, times, numbers] = [this.#positions, this.#times, this.#numbers];
    this.#positions = new Int32Array(capacity);
    this.#times = new BigInt64Array(capacity);
    this.#numbers = new Float64Array(capacity);
    this.#positions.set(positions);
    this.#times.set(times);
    this.#numbers.set(numbers);
  }

  byDevice(): LastByDevice {
    const { rows } = this;
    const counts = new Int32Array(this.#starts.map((start, run) => (this.#starts[run + 1] ?? rows) - start));
    return {
      devices: batchOf(textColumn(this.#devices), { type: DataType.INT32, values: counts, present: undefined }),
      measurements: batchOf(
        textColumn(this.#measurements.map(({ measurement }) => measurement)),
        textColumn(this.#measurements.map(({ type }) => typeName(type))),
      ),
      points: batchOf(
        { type: DataType.INT32, values: this.#positions.subarray(0, rows), present: undefined },
        { type: DataType.INT64, values: this.#times.subarray(0, rows), present: undefined },
        { type: DataType.DOUBLE, values: this.#numbers.subarray(0, rows), present: undefined },
        ...(this.#texts.length === 0 ? [] : [sparseTexts(this.#texts, rows)]),
      ),
    };
  }
}

function batchOf(...columns: [Column, ...Column[]]): ColumnBatch {
  return { rows: rowsOf(columns[0]), times: undefined, columns };
}

function sparseTexts(texts: readonly (string | undefined)[], rows: number): Column {
  if (texts.length === 0) return emptyColumn(DataType.TEXT, rows);
  return textColumn(Array.from({ length: rows }, (_, row) => texts[row]));
}

/**
 * Builds the messages of SELECT LAST from the points of devices in series order, without a string or an object per row.
 * If the coordinator needs ordinary rows, their columns are those that `rowsOf` in last.ts describes.
 */
export class LastRows {
  readonly #context: ReplicaContext;
  readonly #maxBytes: number;
  #points = new Points();
  /** In descending path order. */
  readonly #waiting: Waiting[] = [];

  constructor(context: ReplicaContext) {
    this.#context = context;
    this.#maxBytes = Math.min(BATCH_BYTES, context.budget.maxBytes / MEMORY_PARTS);
  }

  get isFull(): boolean {
    return this.#points.rows >= BATCH_ROWS || this.#points.sizeBytes >= this.#maxBytes;
  }

  /** Adds a row. No waiting or later row may have a smaller path. */
  add(device: string, kind: DeviceKind, series: number, time: bigint, value: Value): void {
    const points = this.#points;
    const { storedPath, measurement } = kind.series[series] as ResolvedSeries;
    if (storedPath !== undefined) points.storedPaths[points.rows] = `${device}.${kind.stored[series]?.measurement}`;
    const { fragment, reader } = this.#context;
    if (fragment.numbersSeries) points.ids.push(BigInt(reader.schema.find(device, measurement)?.id ?? 0));
    points.add(device, kind, series, time, value);
  }

  /** Adds the points of the current device. They wait until a later device shows that nothing precedes them. */
  addPoints(device: string, kind: DeviceKind, points: readonly (Point | undefined)[]): void {
    const own = points.flatMap((point, series): Waiting[] => {
      const path = `${device}.${kind.series[series]?.measurement}`;
      return point === undefined ? [] : [{ ...point, path, device, kind, series }];
    });
    for (const point of own.reverse()) this.#waiting.push(point);
  }

  /** Adds the waiting points with paths before `end`. Undefined means all. */
  #addWaiting(end: string | undefined): void {
    for (let next = this.#waiting.at(-1); next !== undefined; next = this.#waiting.at(-1)) {
      if (end !== undefined && next.path >= end) return;
      this.add(next.device, next.kind, next.series, next.time, next.value);
      this.#waiting.pop();
    }
  }

  /** Call it before adding a device's points. Those that still wait afterward follow all series of this device. */
  begin(device: string): void {
    if (this.#waiting.length > 0) this.#addWaiting(`${device}.`);
  }

  finish(): Iterable<ReadMessage> {
    this.#addWaiting(undefined);
    return this.take();
  }

  take(): Iterable<ReadMessage> {
    const points = this.#points;
    const { rows, ids, storedPaths } = points;
    if (rows === 0) return [];
    this.#points = new Points();
    const { numbersSeries, streamsDevices } = this.#context.fragment;
    const byDevice = points.byDevice();
    // The last device may have added any number of rows. Only ordinary rows can be split into several messages.
    if (streamsDevices === true && !numbersSeries && storedPaths.length === 0 && points.sizeBytes <= MAX_BATCH_BYTES)
      return [encodePointsByDevice(byDevice)];
    const columns = [...lastRowsByDevice(byDevice).columns];
    if (numbersSeries) columns.push(columnFromValues(DataType.INT64, ids));
    columns.push(sparseTexts(storedPaths, rows));
    return encodeRows(0, { rows, times: undefined, columns });
  }
}
