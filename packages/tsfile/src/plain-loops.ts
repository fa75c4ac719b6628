/** The maximum number of values in a frame. */
export const FRAME_VALUES = 1024;
export const FRAME_HEADER_BYTES = 8;

/** The memory that the loops read and write. */
export interface Areas {
  /** 32-bit integers. */
  readonly numbers: Int32Array;
  readonly doubles: Float64Array;
  /** 64-bit integers, as pairs of words, low word first. */
  readonly longs: Int32Array;
  /** The frames of a column, or the packed bits of one frame. */
  readonly packed: Uint8Array;
  readonly positions: Uint16Array;
  /** The number of values that need each bit width. */
  readonly histogram: Int32Array;
  /** The minimum and maximum of the integers. */
  readonly range: Int32Array;
  /** The minimum, maximum and sum of the doubles. */
  readonly summary: Float64Array;
}

/** See `assembly/loops.ts` for each function. Positions and counts are in numbers, not bytes. */
export interface Loops {
  findDigits(count: number, power: number, isFloat: boolean): number;
  differentiate(count: number): void;
  widen(to: number, count: number): void;
  integrateLongs(first: number, count: number): void;
  countWidths(from: number, count: number, center: number): void;
  findRange(from: number, count: number): void;
  pack(from: number, count: number, base: number, width: number): void;
  /** Returns 1 for true, and 0 for false. */
  decodeFrames(order: number, count: number, end: number): number;
  findOutliers(from: number, count: number, base: number, width: number): void;
  divide(count: number, power: number): void;
  summarize(count: number): void;
}

/** Adding and then subtracting 1.5 × 2^52 rounds a double between −2^51 and 2^51 to the nearest integer. */
const ROUNDER = 6755399441055744;

function maskOf(width: number): number {
  return width === 32 ? -1 : (1 << width) - 1;
}

/**
 * The loops of `assembly/loops.ts` in JavaScript, with identical results, for machines that cannot run the WebAssembly.
 */
export class PlainLoops implements Loops {
  readonly #areas: Areas;
  readonly #packed: DataView;

  constructor(areas: Areas) {
    this.#areas = areas;
    const { buffer, byteOffset, byteLength } = areas.packed;
    this.#packed = new DataView(buffer, byteOffset, byteLength);
  }

  findDigits(count: number, power: number, isFloat: boolean): number {
    const { numbers, doubles, positions } = this.#areas;
    let found = 0;
    let last = 0;
    for (let i = 0; i < count; i++) {
      const value = doubles[i] as number;
      const rounded = value * power + ROUNDER - ROUNDER;
      const whole = rounded | 0;
      const back = isFloat ? Math.fround(whole / power) : whole / power;
      if (whole === rounded && back === value && !Object.is(value, -0)) last = whole;
      else positions[found++] = i;
      numbers[i] = last;
    }
    return found;
  }

  differentiate(count: number): void {
    const { numbers } = this.#areas;
    for (let i = 0; i < count - 1; i++) numbers[i] = (numbers[i + 1] as number) - (numbers[i] as number);
  }

  #integrate(first: number, end: number): void {
    const { numbers } = this.#areas;
    let sum = 0;
    for (let i = first; i < end; i++) {
      sum = (sum + (numbers[i] as number)) | 0;
      numbers[i] = sum;
    }
  }

  widen(to: number, count: number): void {
    const { numbers, longs } = this.#areas;
    for (let i = 0; i < count; i++) {
      const low = numbers[i] as number;
      longs[2 * (to + i)] = low;
      longs[2 * (to + i) + 1] = low >> 31;
    }
  }

  integrateLongs(first: number, count: number): void {
    const { longs } = this.#areas;
    let low = longs[2 * first] as number;
    let high = longs[2 * first + 1] as number;
    for (let i = 2 * first + 2; i < 2 * count; i += 2) {
      const byLow = longs[i] as number;
      low = (low + byLow) | 0;
      high = (high + (longs[i + 1] as number) + (low >>> 0 < byLow >>> 0 ? 1 : 0)) | 0;
      longs[i] = low;
      longs[i + 1] = high;
    }
  }

  countWidths(from: number, count: number, center: number): void {
    const { numbers, histogram } = this.#areas;
    histogram.fill(0);
    for (let i = from; i < from + count; i++) {
      const distance = ((numbers[i] as number) - center) | 0;
      const width = distance === 0 ? 0 : 33 - Math.clz32(distance ^ (distance >> 31));
      histogram[width] = (histogram[width] as number) + 1;
    }
  }

  findRange(from: number, count: number): void {
    const { numbers, range } = this.#areas;
    let min = numbers[from] as number;
    let max = min;
    for (let i = from + 1; i < from + count; i++) {
      min = Math.min(min, numbers[i] as number);
      max = Math.max(max, numbers[i] as number);
    }
    range[0] = min;
    range[1] = max;
  }

  pack(from: number, count: number, base: number, width: number): void {
    const { numbers } = this.#areas;
    const mask = maskOf(width);
    let at = 0;
    let word = 0;
    let bits = 0;
    for (let i = from; i < from + count; i++) {
      const value = ((numbers[i] as number) - base) & mask;
      word |= value << bits;
      bits += width;
      if (bits < 32) continue;
      this.#packed.setInt32(at, word, true);
      at += 4;
      bits -= 32;
      word = bits === 0 ? 0 : value >>> (width - bits);
    }
    if (bits > 0) this.#packed.setInt32(at, word, true);
  }

  decodeFrames(order: number, count: number, end: number): number {
    const view = this.#packed;
    let at = 0;
    for (let from = order; from < end; from += FRAME_VALUES) {
      const size = Math.min(FRAME_VALUES, count - from);
      const width = view.getUint8(at);
      const patchBytes = view.getUint8(at + 1);
      const patches = view.getUint16(at + 2, true);
      const base = view.getInt32(at + 4, true);
      at += FRAME_HEADER_BYTES;
      this.#unpack(at, from, Math.min(size, end - from), base, width);
      at += (size * width + 7) >> 3;
      if (!this.#addPatches(at, from, size, patches, patchBytes, width)) return 0;
      at += patches * (2 + patchBytes);
    }
    if (order === 2) this.#integrate(1, end);
    if (order >= 1) this.#integrate(0, end);
    return 1;
  }

  #unpack(start: number, from: number, count: number, base: number, width: number): void {
    const { numbers } = this.#areas;
    const mask = maskOf(width);
    for (let i = from, bit = 0; i < from + count; i++, bit += width) {
      const at = start + (bit >>> 3);
      const shift = bit & 7;
      const low = this.#packed.getUint32(at, true) >>> shift;
      const high = shift === 0 ? 0 : this.#packed.getUint8(at + 4) << (32 - shift);
      numbers[i] = ((low | high) & mask) + base;
    }
  }

  #addPatches(at: number, from: number, size: number, patches: number, patchBytes: number, width: number): boolean {
    const { numbers } = this.#areas;
    const unusedBits = 32 - 8 * patchBytes;
    for (let p = 0, patch = at + 2 * patches; p < patches; p++, patch += patchBytes) {
      const i = this.#packed.getUint16(at + 2 * p, true);
      if (i >= size) return false;
      const value = (this.#packed.getInt32(patch, true) << unusedBits) >> unusedBits;
      numbers[from + i] = (numbers[from + i] as number) + (value << width);
    }
    return true;
  }

  findOutliers(from: number, count: number, base: number, width: number): void {
    const { numbers, positions } = this.#areas;
    let found = 0;
    for (let i = 0; i < count; i++) if (((numbers[from + i] as number) - base) >> width !== 0) positions[found++] = i;
  }

  divide(count: number, power: number): void {
    const { numbers, doubles } = this.#areas;
    for (let i = 0; i < count; i++) doubles[i] = (numbers[i] as number) / power;
  }

  summarize(count: number): void {
    const { doubles, summary } = this.#areas;
    let [min, max, sum] = summary as unknown as [number, number, number];
    for (let i = 0; i < count; i++) {
      const value = doubles[i] as number;
      sum += value;
      // NaN fails both comparisons.
      if (value < min) min = value;
      if (value > max) max = value;
    }
    summary.set([min, max, sum]);
  }
}
