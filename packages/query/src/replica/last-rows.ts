import { utf8Bytes } from "@ringtide/common";
import {
  type Column,
  columnFromValues,
  DataType,
  emptyColumn,
  type Point,
  type SeriesType,
  typeName,
  type Value,
  valueNumber,
  valueText,
  valueTexts,
} from "@ringtide/tsfile";
import { TextBuilder, textColumn } from "../columns.ts";
import type { ResolvedSeries } from "../model.ts";
import { encodeRows } from "../wire/rows.ts";
import type { DeviceKind } from "./device-kinds.ts";
import { perKind } from "./gather-devices.ts";
import type { ReplicaContext } from "./resolve.ts";

const BATCH_ROWS = 8192;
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

/**
 * Builds the rows of SELECT LAST from the points of devices in series order, without a string or an object per row. The
 * columns are those that `rowsOf` in last.ts describes.
 */
export class LastRows {
  readonly #context: ReplicaContext;
  readonly #bytesOf = perKind(({ series }) =>
    series.map(({ measurement, type }) => ({ name: utf8Bytes(`.${measurement}`), type: utf8Bytes(typeName(type)) })),
  );
  readonly #paths = new TextBuilder();
  readonly #typeNames = new TextBuilder();
  #types: SeriesType[] = [];
  #numbers: number[] = [];
  #times: bigint[] = [];
  #ids: bigint[] = [];
  /** The values that are not numbers, and the paths of series that were selected by alias. Both are sparse. */
  #texts: (string | undefined)[] = [];
  #storedPaths: (string | undefined)[] = [];
  #textLength = 0;
  /** In descending path order. */
  readonly #waiting: Waiting[] = [];

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  get isFull(): boolean {
    const rows = this.#times.length;
    const maxBytes = Math.min(BATCH_BYTES, this.#context.budget.maxBytes / MEMORY_PARTS);
    return rows >= BATCH_ROWS || rows * ROW_BYTES + this.#paths.sizeBytes + this.#textLength >= maxBytes;
  }

  /** Adds a row. No waiting or later row may have a smaller path. */
  add(device: string, kind: DeviceKind, series: number, time: bigint, value: Value): void {
    const { type, storedPath, measurement } = kind.series[series] as ResolvedSeries;
    const bytes = this.#bytesOf(kind)[series] as { readonly name: Uint8Array; readonly type: Uint8Array };
    const row = this.#times.push(time) - 1;
    this.#paths.addText(device).addBytes(bytes.name).endRow();
    this.#typeNames.addBytes(bytes.type).endRow();
    this.#types.push(type);
    const number = typeof value === "number" ? value : valueNumber(value);
    this.#numbers.push(number);
    if (Number.isNaN(number)) {
      this.#texts[row] = valueText(type, value);
      this.#textLength += this.#texts[row].length;
    }
    if (storedPath !== undefined) this.#storedPaths[row] = `${device}.${kind.stored[series]?.measurement}`;
    const { fragment, reader } = this.#context;
    if (fragment.numbersSeries) this.#ids.push(BigInt(reader.schema.find(device, measurement)?.id ?? 0));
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

  finish(): Iterable<Uint8Array> {
    this.#addWaiting(undefined);
    return this.take();
  }

  take(): Iterable<Uint8Array> {
    const rows = this.#times.length;
    if (rows === 0) return [];
    const { numbersSeries, hasProperties } = this.#context.fragment;
    const sparse = (texts: readonly (string | undefined)[]) =>
      texts.length === 0
        ? emptyColumn(DataType.TEXT, rows)
        : textColumn(Array.from({ length: rows }, (_, row) => texts[row]));
    const texts = sparse(this.#texts);
    const values = valueTexts(
      new Uint8Array(this.#types),
      new Float64Array(this.#numbers),
      texts.type === DataType.TEXT ? texts.values : undefined,
    );
    const times: Column = { type: DataType.INT64, values: new BigInt64Array(this.#times), present: undefined };
    const columns = [this.#paths.take(), values, this.#typeNames.take(), times];
    if (numbersSeries) columns.push(columnFromValues(DataType.INT64, this.#ids));
    if (hasProperties === true) columns.push(sparse(this.#storedPaths));
    [this.#types, this.#numbers, this.#times, this.#ids, this.#texts, this.#storedPaths] = [[], [], [], [], [], []];
    this.#textLength = 0;
    return encodeRows(0, { rows, times: undefined, columns });
  }
}
