/** A bitmap is used if it needs fewer bytes than the ids themselves: two bits for each id in their span. */
const MAX_SPAN_PER_ID = 16;

/** The ids of a file's devices. A group numbers its devices consecutively, so this usually takes two bits for each. */
export class DeviceSet {
  readonly size: number;
  readonly #first: number;
  /** The ids in ascending order, unless `#words` has them. */
  readonly #ids: Uint32Array | undefined;
  /** For each 32 ids from `#first` on: a bit for each, then the number of ids before them. */
  readonly #words: Uint32Array;

  /** The ids must ascend. The array may be kept. */
  constructor(ids: Uint32Array) {
    this.size = ids.length;
    this.#first = ids[0] ?? 0;
    const span = (ids.at(-1) ?? 0) - this.#first + 1;
    this.#ids = span > MAX_SPAN_PER_ID * ids.length ? ids : undefined;
    const words = new Uint32Array(this.#ids === undefined ? 2 * Math.ceil(span / 32) : 0);
    for (let place = 0; place < ids.length && words.length > 0; place++) {
      const bit = (ids[place] as number) - this.#first;
      const at = 2 * (bit >>> 5);
      if (words[at] === 0) words[at + 1] = place;
      words[at] = (words[at] as number) | (1 << bit);
    }
    this.#words = words;
  }

  /** The position of an id in ascending order, or -1 if it is not in the set. */
  placeOf(id: number): number {
    if (this.#ids !== undefined) return search(this.#ids, id);
    const bit = id - this.#first;
    if (bit < 0 || bit >= 16 * this.#words.length) return -1;
    const at = 2 * (bit >>> 5);
    const word = this.#words[at] as number;
    if (((word >>> bit) & 1) === 0) return -1;
    return (this.#words[at + 1] as number) + countOnes(word & ~(-1 << bit));
  }

  /** In ascending order. */
  ids(): Uint32Array {
    if (this.#ids !== undefined) return this.#ids.slice();
    const ids = new Uint32Array(this.size);
    for (let bit = 0, place = 0; place < ids.length; bit++)
      if ((((this.#words[2 * (bit >>> 5)] as number) >>> bit) & 1) === 1) ids[place++] = this.#first + bit;
    return ids;
  }
}

function search(ids: Uint32Array, id: number): number {
  let low = 0;
  let high = ids.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ids[middle] as number) < id) low = middle + 1;
    else high = middle;
  }
  return ids[low] === id ? low : -1;
}

function countOnes(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const quads = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((quads + (quads >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
