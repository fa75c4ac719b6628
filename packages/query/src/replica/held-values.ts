import type { Value } from "@ringtide/tsfile";

const NULL = 0;
const NUMBER = 1;
const BOOLEAN = 2;
/** A bigint that a double holds exactly. */
const INTEGER = 3;
/** The cell has a position in the list of strings and other bigints. */
const LISTED = 4;

const CELL_BYTES = 9;
const LISTED_BYTES = 32;

/** A growing list of values of any type. Numbers are stored in a typed array, without an object for each. */
export class HeldValues {
  length = 0;
  #types = new Uint8Array(256);
  #numbers = new Float64Array(256);
  readonly #listed: Value[] = [];
  #listedBytes = 0;

  get sizeBytes(): number {
    return this.length * CELL_BYTES + this.#listedBytes;
  }

  pushNumber(value: number): void {
    if (this.length === this.#types.length) this.#grow();
    this.#types[this.length] = NUMBER;
    this.#numbers[this.length++] = value;
  }

  push(value: Value | null | undefined): void {
    if (typeof value === "number") this.pushNumber(value);
    else this.#pushOther(value);
  }

  #pushOther(value: Exclude<Value, number> | null | undefined): void {
    if (this.length === this.#types.length) this.#grow();
    const at = this.length++;
    if (value === null || value === undefined) return;
    const number = typeof value === "string" ? Number.NaN : Number(value);
    if (typeof value === "string" || (typeof value === "bigint" && !Number.isSafeInteger(number))) {
      this.#types[at] = LISTED;
      this.#numbers[at] = this.#listed.push(value) - 1;
      this.#listedBytes += LISTED_BYTES + (typeof value === "string" ? 2 * value.length : 0);
      return;
    }
    this.#types[at] = typeof value === "bigint" ? INTEGER : BOOLEAN;
    this.#numbers[at] = number;
  }

  at(position: number): Value | undefined {
    const type = this.#types[position];
    const number = this.#numbers[position] as number;
    if (type === NUMBER) return number;
    if (type === NULL) return undefined;
    if (type === BOOLEAN) return number === 1;
    return type === INTEGER ? BigInt(number) : this.#listed[number];
  }

  /** Returns the value that is `shift` after each position, or undefined unless all of them are numbers. */
  numbersAt(positions: readonly number[], shift: number): Float64Array | undefined {
    const numbers = new Float64Array(positions.length);
    for (let i = 0; i < numbers.length; i++) {
      const at = (positions[i] as number) + shift;
      if (this.#types[at] !== NUMBER) return undefined;
      numbers[i] = this.#numbers[at] as number;
    }
    return numbers;
  }

  #grow(): void {
    const capacity = Math.ceil(1.5 * this.length);
    const [types, numbers] = [new Uint8Array(capacity), new Float64Array(capacity)];
    types.set(this.#types);
    numbers.set(this.#numbers);
    [this.#types, this.#numbers] = [types, numbers];
  }
}
