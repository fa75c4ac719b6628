import type { SeriesIds } from "../sources/source.ts";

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
class IdRange implements SeriesIds {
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

export const NO_IDS: SeriesIds = new IdRange(0, 0);

/** Returns the ids with one more, if that takes constant time. */
export function withNextId(ids: SeriesIds | undefined, id: number): SeriesIds | undefined {
  if (!(ids instanceof IdRange)) return undefined;
  return ids.size === 0 || id === ids.first + ids.size ? new IdRange(id - ids.size, ids.size + 1) : undefined;
}

/** Keeps the order of the ids, which is stored. They must be distinct, and the array must not change afterward. */
export function seriesIdsOf(ids: readonly number[]): SeriesIds {
  return ids.length <= FEW ? new FewIds(ids) : new Set(ids);
}

/** The ids of `first`, followed by those that only `second` has. */
export function unionOf(first: SeriesIds, second: SeriesIds): SeriesIds {
  return first === second ? first : seriesIdsOf([...first, ...Array.from(second).filter((id) => !first.has(id))]);
}
