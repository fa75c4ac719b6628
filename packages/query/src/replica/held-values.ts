import type { Value } from "@ringtide/tsfile";

/** The tags of cells. */
const NUMBER = 0;
const NULL = 1;
const BOOLEAN = 2;
/** A bigint that a double holds exactly. */
const INTEGER = 3;
/** The cell has a position in the list of strings and other bigints. */
const LISTED = 4;

const PAGE_BITS = 13;
const PAGE_CELLS = 2 ** PAGE_BITS;
const IN_PAGE = PAGE_CELLS - 1;
/** The first page starts with this many cells, because most results are small. */
const FIRST_CELLS = 256;
const NUMBER_BYTES = 8;
const LISTED_BYTES = 32;

/**
 * A growing list of values of any type. Numbers are stored in typed arrays, without an object for each. It grows by pages,
 * so that it never needs its memory twice.
 */
export class HeldValues {
  length = 0;
  #page = new Float64Array(FIRST_CELLS);
  readonly #pages = [this.#page];
  /** A page of only numbers has no tags. */
  readonly #tags: (Uint8Array | undefined)[] = [undefined];
  #capacity = FIRST_CELLS;
  readonly #listed: Value[] = [];
  #otherBytes = 0;

  get sizeBytes(): number {
    return this.length * NUMBER_BYTES + this.#otherBytes;
  }

  pushNumber(value: number): void {
    if (this.length === this.#capacity) this.#grow();
    this.#page[this.length++ & IN_PAGE] = value;
  }

  push(value: Value | null | undefined): void {
    if (typeof value === "number") this.pushNumber(value);
    else this.#pushOther(value);
  }

  #pushOther(value: Exclude<Value, number> | null | undefined): void {
    if (value === null || value === undefined) {
      this.#pushTagged(NULL, 0);
      return;
    }
    const number = typeof value === "string" ? Number.NaN : Number(value);
    if (typeof value === "string" || (typeof value === "bigint" && !Number.isSafeInteger(number))) {
      this.#pushTagged(LISTED, this.#listed.push(value) - 1);
      this.#otherBytes += LISTED_BYTES + (typeof value === "string" ? 2 * value.length : 0);
    } else this.#pushTagged(typeof value === "bigint" ? INTEGER : BOOLEAN, number);
  }

  #pushTagged(tag: number, number: number): void {
    const at = this.length;
    this.pushNumber(number);
    const page = at >>> PAGE_BITS;
    const tags = this.#tags[page] ?? new Uint8Array(PAGE_CELLS);
    this.#tags[page] = tags;
    tags[at & IN_PAGE] = tag;
    this.#otherBytes++;
  }

  #tagAt(position: number): number {
    return this.#tags[position >>> PAGE_BITS]?.[position & IN_PAGE] ?? NUMBER;
  }

  #numberAt(position: number): number {
    return (this.#pages[position >>> PAGE_BITS] as Float64Array)[position & IN_PAGE] as number;
  }

  at(position: number): Value | undefined {
    const tag = this.#tagAt(position);
    const number = this.#numberAt(position);
    if (tag === NUMBER) return number;
    if (tag === NULL) return undefined;
    if (tag === BOOLEAN) return number === 1;
    return tag === INTEGER ? BigInt(number) : this.#listed[number];
  }

  /** Returns the value that is `shift` after each position, or undefined unless all of them are numbers. */
  numbersAt(positions: readonly number[], shift: number): Float64Array | undefined {
    const numbers = new Float64Array(positions.length);
    const hasTags = this.#otherBytes > 0;
    for (let i = 0; i < numbers.length; i++) {
      const at = (positions[i] as number) + shift;
      if (hasTags && this.#tagAt(at) !== NUMBER) return undefined;
      numbers[i] = this.#numberAt(at);
    }
    return numbers;
  }

  #grow(): void {
    const page = new Float64Array(PAGE_CELLS);
    if (this.length < PAGE_CELLS) page.set(this.#page);
    else this.#tags.push(undefined);
    this.#page = page;
    this.#pages[this.length >>> PAGE_BITS] = page;
    this.#capacity = this.#pages.length * PAGE_CELLS;
  }
}
