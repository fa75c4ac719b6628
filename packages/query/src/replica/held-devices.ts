import { type ColumnBatch, columnFromValues, type SeriesType, type Value, valueAt } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { MAX_ROWS } from "../operators/merge.ts";
import { HeldValues } from "./held-values.ts";

/** The rows may take a quarter of the query's memory. */
const MEMORY_PARTS = 4;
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
  readonly #budget: MemoryBudget;
  readonly #starts: Uint32Array;
  readonly #rows: Int32Array;
  /** Each device's position in `#bases`. */
  readonly #eras: Uint16Array;
  readonly #bases: bigint[] = [];
  #reservedBytes = 0;
  #device = 0;

  constructor(devices: number, budget: MemoryBudget) {
    this.#budget = budget;
    this.#starts = new Uint32Array(devices);
    this.#rows = new Int32Array(devices);
    this.#eras = new Uint16Array(devices);
  }

  get maxBytes(): number {
    return this.#budget.maxBytes / MEMORY_PARTS;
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
    if (!this.#bases.includes(base)) this.#bases.push(base);
    this.#eras[device] = this.#bases.indexOf(base);
    this.#rows[device] = known + rows;
    return true;
  }

  /** Adds the first `columns` columns of the rows whose mask byte is 1, or of all rows. */
  addBatch({ rows, times, columns: all }: ColumnBatch, columns: number, mask?: Uint8Array, kept = rows): void {
    if (times === undefined || !this.addRows(times.base, kept)) return;
    for (let row = 0; row < rows; row++) {
      if (mask?.[row] === 0) continue;
      this.values.push(times.offsets[row]);
      for (let at = 0; at < columns; at++) this.values.push(valueAt(all[at] as (typeof all)[number], row));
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
    const cells = (shift: number): (Value | undefined)[] => positions.map((at) => this.values.at(at + shift));
    const times = { base, offsets: new Float64Array(cells(0) as number[]) };
    return { rows: positions.length, times, columns: types.map((type, at) => columnFromValues(type, cells(at + 1))) };
  }

  release(): void {
    this.#budget.release(this.#reservedBytes);
    this.#reservedBytes = 0;
  }
}
