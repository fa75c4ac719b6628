import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  DataType,
  type SeriesType,
  type TimeVector,
  valueAt,
} from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { MAX_ROWS } from "../operators/merge.ts";
import { HeldValues } from "./held-values.ts";

/** The rows may take half of the query's memory. If they need more, each further scan decodes all packs again. */
const MEMORY_PARTS = 2;
const SAMPLED_DEVICES = 512;
const IS_READ_ALONE = -1;

/**
 * Holds the result rows of a list of devices, which a scan visits in file order, until they are sent in path order. A row
 * is its time offset, followed by a value per column.
 */
export class HeldDevices {
  readonly values = new HeldValues();
  /** The number of devices that were completed. */
  count = 0;
  readonly maxBytes: number;
  readonly #budget: MemoryBudget;
  readonly #starts: Uint32Array;
  readonly #rows: Int32Array;
  /** Each device's position in `#bases`. */
  readonly #eras: Uint16Array;
  readonly #bases: bigint[] = [];
  #reservedBytes = 0;
  #device = 0;

  constructor(devices: number, budget: MemoryBudget, memoryParts = MEMORY_PARTS) {
    this.maxBytes = budget.maxBytes / memoryParts;
    this.#budget = budget;
    this.#starts = new Uint32Array(devices);
    this.#rows = new Int32Array(devices);
    this.#eras = new Uint16Array(devices);
  }

  /** Also true if the devices so far show that the rest will not fit. A scan's order samples the list at random. */
  get isFull(): boolean {
    const devices = this.#rows.length;
    const isForeseen = this.count >= SAMPLED_DEVICES && this.count <= devices / 4;
    return this.values.sizeBytes * (isForeseen ? devices / this.count : 1) > this.maxBytes;
  }

  begin(device: number): void {
    this.#device = device;
    this.#starts[device] = this.values.length;
  }

  /** Announces rows of the current device, which the caller then pushes to `values`. False if it must not. */
  addRows(base: bigint, rows: number): boolean {
    const device = this.#device;
    const known = this.#rows[device] as number;
    // The rows become one batch, which has one era and a limited size. Other devices are rare, and are read again.
    if (known === IS_READ_ALONE || known + rows > MAX_ROWS || (known > 0 && this.baseOf(device) !== base)) {
      this.readAlone(device);
      return false;
    }
    const era = this.#bases[0] === base ? 0 : this.#bases.indexOf(base);
    this.#eras[device] = era < 0 ? this.#bases.push(base) - 1 : era;
    this.#rows[device] = known + rows;
    return true;
  }

  /** Adds the first `columns` columns of the rows [from, to). With a mask, only of those whose byte is 1. */
  addRange(batch: ColumnBatch, columns: number, from: number, to: number, mask?: Uint8Array): void {
    const { base, offsets } = batch.times as TimeVector;
    let kept = to - from;
    if (mask !== undefined) for (let row = from; row < to; row++) kept -= 1 - (mask[row] as number);
    if (!this.addRows(base, kept)) return;
    const { values } = this;
    const all = batch.columns;
    for (let row = from; row < to; row++) {
      if (mask !== undefined && mask[row] === 0) continue;
      values.pushNumber(offsets[row] as number);
      for (let at = 0; at < columns; at++) {
        const column = all[at] as Column;
        if (column.type === DataType.DOUBLE && column.present === undefined)
          values.pushNumber(column.values[row] as number);
        else values.push(valueAt(column, row));
      }
    }
  }

  /** Completes the current device. False if the rows no longer fit. */
  end(): boolean {
    this.count++;
    if (this.isFull) return false;
    this.#budget.reserve(this.values.sizeBytes - this.#reservedBytes);
    this.#reservedBytes = this.values.sizeBytes;
    return true;
  }

  readAlone(device: number): void {
    this.#rows[device] = IS_READ_ALONE;
  }

  /** Undefined for a device whose rows are not held. */
  rowsOf(device: number): number | undefined {
    return this.#rows[device] === IS_READ_ALONE ? undefined : this.#rows[device];
  }

  baseOf(device: number): bigint {
    return this.#bases[this.#eras[device] as number] ?? 0n;
  }

  /** The position of a row in `values`. */
  positionOf(device: number, row: number, columns: number): number {
    return (this.#starts[device] as number) + row * (columns + 1);
  }

  /** Builds a batch from the rows at these positions. */
  batchOf(positions: readonly number[], base: bigint, types: readonly SeriesType[]): ColumnBatch {
    const times = { base, offsets: this.values.numbersAt(positions, 0) as Float64Array };
    const columns = types.map((type, at): Column => {
      const values = type === DataType.DOUBLE ? this.values.numbersAt(positions, at + 1) : undefined;
      if (values !== undefined) return { type: DataType.DOUBLE, values, present: undefined };
      return columnFromValues(
        type,
        positions.map((position) => this.values.at(position + at + 1)),
      );
    });
    return { rows: positions.length, times, columns };
  }

  release(): void {
    this.#budget.release(this.#reservedBytes);
    this.#reservedBytes = 0;
  }
}
