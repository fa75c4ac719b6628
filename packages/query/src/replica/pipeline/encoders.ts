/* The messages with rows by time and by device. Every release must be able to coordinate, so neither can replace the other. */
import { pathWeight } from "@ringtide/common";
import { type Column, type ColumnBatch, DataType, sliceBatch } from "@ringtide/tsfile";
import type { AggregateColumn, DevicePart, DeviceRun, Fragment } from "../../model.ts";
import { encodeDevices, encodeOneDevice } from "../../wire/devices.ts";
import { encodeRows } from "../../wire/rows.ts";
import type { Encoder, Layout, PlannedShape, ResultBatch } from "./model.ts";

/** The columns of a device's rows. `aggregates` is empty for raw rows. */
type ColumnsOf = (device: number) => { readonly layout: Layout; readonly aggregates: readonly AggregateColumn[] };

/** Hands out the rows of each part in order. */
class PartReader {
  readonly #parts: ResultBatch["parts"];
  readonly #taken = new Map<Layout, number>();

  constructor(parts: ResultBatch["parts"]) {
    this.#parts = parts;
  }

  take(layout: Layout, rows: number): ColumnBatch {
    if (rows === 0) return { rows, times: undefined, columns: [] };
    const from = this.#taken.get(layout) ?? 0;
    this.#taken.set(layout, from + rows);
    return sliceBatch(this.#parts.get(layout) as ColumnBatch, from, from + rows);
  }
}

/** Writes `RowsMessage`s, which have the rows of one device, or those of all devices aligned by time. */
export class RowsEncoder implements Encoder {
  readonly #fragment: Fragment;
  readonly #columnsOf: ColumnsOf;
  readonly #marksRows: boolean;
  #rowsToSkip: number;
  #lastDevice = -1;

  constructor(fragment: Fragment, columnsOf: ColumnsOf) {
    const { operation, byDevice, predicate } = fragment;
    this.#fragment = fragment;
    this.#columnsOf = columnsOf;
    this.#marksRows = operation.kind === "raw" && operation.filter === "mark" && predicate !== undefined;
    // An OFFSET across devices counts the rows of all groups, so the coordinator applies it.
    this.#rowsToSkip = operation.kind === "raw" && !byDevice ? operation.offset : 0;
  }

  *encode({ devices, rows, parts }: ResultBatch): Generator<Uint8Array> {
    const { compact } = this.#fragment;
    const reader = new PartReader(parts);
    for (const [run, device] of devices.entries()) {
      const { layout, aggregates } = this.#columnsOf(device);
      const all = reader.take(layout, rows[run] as number);
      const skipped = Math.min(all.rows, this.#rowsToSkip);
      this.#rowsToSkip -= skipped;
      if (skipped === all.rows) continue;
      const batch = sliceBatch(all, skipped, all.rows);
      const isNamed = aggregates.length > 0 && device !== this.#lastDevice;
      this.#lastDevice = device;
      yield* encodeRows(device, this.#marksRows ? marked(batch) : batch, compact, isNamed ? aggregates : undefined);
    }
  }

  finish(): Iterable<Uint8Array> {
    return [];
  }
}

function marked({ rows, times, columns }: ColumnBatch): ColumnBatch {
  const mark: Column = { type: DataType.BOOLEAN, values: new Uint8Array(rows).fill(1), present: undefined };
  return { rows, times, columns: [...columns, mark] };
}

/** A message ends after this many devices and columns, which takes a few milliseconds. */
const MESSAGE_DEVICES = 2048;

/** Writes `DevicesMessage`s. They also name the devices without rows, for which the coordinator may produce some. */
export class DevicesEncoder implements Encoder {
  readonly #fragment: Fragment;
  readonly #paths: readonly string[];
  readonly #shapeOf: (device: number) => PlannedShape;
  /** The first device that no message has named. */
  #next = 0;

  constructor(fragment: Fragment, paths: readonly string[], shapeOf: (device: number) => PlannedShape) {
    this.#fragment = fragment;
    this.#paths = paths;
    this.#shapeOf = shapeOf;
  }

  *encode({ devices, rows, parts }: ResultBatch): Generator<Uint8Array> {
    const reader = new PartReader(parts);
    for (let at = 0; at < devices.length; ) {
      const runs: DeviceRun[] = [];
      const counted = new Map<PlannedShape, { readonly number: number; rows: number }>();
      for (let weight = 0; at < devices.length && weight < MESSAGE_DEVICES; ) {
        const device = Math.min(this.#next, devices[at] as number);
        const count = device === devices[at] ? (rows[at++] as number) : 0;
        this.#next = device + 1;
        const path = this.#paths[device] as string;
        const shape = this.#shapeOf(device);
        let part = counted.get(shape);
        if (part === undefined) {
          part = { number: counted.size, rows: 0 };
          if (counted.size > 0) weight += shape.layout.length;
          counted.set(shape, part);
        }
        runs.push({ device: path, part: part.number, from: part.rows, rows: count });
        part.rows += count;
        weight += pathWeight(path);
      }
      const sent = Array.from(counted, ([{ series, selected, aggregates, layout }, part]): DevicePart => {
        const columns = aggregates.length === 0 ? undefined : aggregates;
        return { series: series.slice(0, selected), columns, batch: reader.take(layout, part.rows) };
      });
      if (runs.length > 1) yield* encodeDevices(sent, runs);
      else yield* encodeOneDevice((runs[0] as DeviceRun).device, sent[0] as DevicePart, this.#fragment.compact);
    }
  }

  finish(): Iterable<Uint8Array> {
    const last = this.#paths.length - 1;
    return this.#next > last ? [] : this.encode({ devices: [last], rows: [0], parts: new Map() });
  }
}
