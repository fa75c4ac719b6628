import type { SeriesIds } from "./source.ts";

/** Up to this many ids are searched one by one. */
const FEW = 32;

/** A Set of ten ids takes four times the memory and time, and one deletion may need one for each device of a fleet. */
class FewIds implements SeriesIds {
  readonly #ids: readonly number[];

  constructor(ids: readonly number[]) {
    this.#ids = ids;
  }

  get size(): number {
    return this.#ids.length;
  }

  has(id: number): boolean {
    return this.#ids.includes(id);
  }

  [Symbol.iterator](): Iterator<number> {
    return this.#ids.values();
  }
}

/** Consecutive ids, as a device has whose series were created together. */
export class IdRange implements SeriesIds {
  readonly first: number;
  readonly size: number;

  constructor(first: number, size: number) {
    this.first = first;
    this.size = size;
  }

  has(id: number): boolean {
    return id >= this.first && id < this.first + this.size;
  }

  *[Symbol.iterator](): Iterator<number> {
    for (let i = 0; i < this.size; i++) yield this.first + i;
  }
}

/** Keeps the order of the ids, which is stored. They must be distinct, and the array must not change afterward. */
export function seriesIdsOf(ids: readonly number[]): SeriesIds {
  const [first = 0] = ids;
  if (ids.every((id, i) => id === first + i)) return new IdRange(first, ids.length);
  return ids.length <= FEW ? new FewIds(ids) : new Set(ids);
}

/** The ids of `first`, followed by those that only `second` has. */
export function unionOf(first: SeriesIds, second: SeriesIds): SeriesIds {
  return first === second ? first : seriesIdsOf([...first, ...Array.from(second).filter((id) => !first.has(id))]);
}
