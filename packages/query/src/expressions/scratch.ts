import type { Column } from "@ringtide/tsfile";

/** Pools buffers for intermediate columns, because allocating one takes longer than most functions. */
export class Scratch {
  readonly #free: ArrayBufferLike[] = [];
  readonly #taken = new Set<ArrayBufferLike>();

  take(rows: number): Float64Array {
    const free = this.#free.pop();
    const buffer = free !== undefined && free.byteLength >= rows * 8 ? free : new ArrayBuffer(rows * 8);
    this.#taken.add(buffer);
    return new Float64Array(buffer, 0, rows);
  }

  /** Returns the buffer of a column that is no longer read to the pool. */
  giveBack({ values }: Column): void {
    if (ArrayBuffer.isView(values) && this.#taken.delete(values.buffer)) this.#free.push(values.buffer);
  }
}
