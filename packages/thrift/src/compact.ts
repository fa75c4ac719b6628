import type { Sink } from "./sink.ts";
import type { Source } from "./source.ts";
import { type Reader, Wire, type Writer } from "./wire.ts";

/** The type codes of this encoding. A BOOL field's value is its type code: 1 is true, 2 is false. */
const TRUE = 1;
const FALSE = 2;
const CODES: Readonly<Record<Exclude<Wire, 0>, number>> = {
  [Wire.BOOL]: TRUE,
  [Wire.BYTE]: 3,
  [Wire.I16]: 4,
  [Wire.I32]: 5,
  [Wire.I64]: 6,
  [Wire.DOUBLE]: 7,
  [Wire.STRING]: 8,
  [Wire.LIST]: 9,
  [Wire.SET]: 10,
  [Wire.MAP]: 11,
  [Wire.STRUCT]: 12,
};
const TYPES = new Map<number, Wire>([
  [FALSE, Wire.BOOL],
  ...Object.entries(CODES).map(([type, code]): [number, Wire] => [code, Number(type) as Wire]),
]);

/** A field id at most this far above the previous one is stored as a delta in the type byte. */
const MAX_DISTANCE = 15;
/** Shorter lists store their length in the type byte. */
const LONG_LIST = 15;
/** The maximum length of a 32-bit and a 64-bit varint. */
const MAX_BYTES_32 = 5;
const MAX_BYTES_64 = 10;

/** Reads the compact encoding, which stores integers as varints. */
export class CompactReader implements Reader {
  readonly #from: Source;
  /** The value of the BOOL field whose header was just read. */
  #bool: boolean | undefined;
  fieldId = 0;
  keyType: Wire = Wire.STOP;
  elementType: Wire = Wire.STOP;

  constructor(from: Source) {
    this.#from = from;
  }

  fail(problem: string): never {
    return this.#from.fail(problem);
  }
  spend(bytes: number): void {
    this.#from.spend(bytes);
  }

  field(before: number): Wire {
    const head = this.#byte();
    if (head === 0) return Wire.STOP;
    const code = head & 0x0f;
    const distance = head >>> 4;
    this.fieldId = distance === 0 ? this.i16() : before + distance;
    if (code === TRUE || code === FALSE) this.#bool = code === TRUE;
    return this.#type(code);
  }

  #type(code: number): Wire {
    return TYPES.get(code) ?? this.fail(`unknown type ${code}`);
  }

  list(): number {
    const head = this.#byte();
    const short = head >>> 4;
    const count = short === LONG_LIST ? this.unsigned() : short;
    if (count === 0) return 0;
    this.elementType = this.#type(head & 0x0f);
    return this.#from.checkCount(count, 1);
  }

  map(): number {
    const count = this.unsigned();
    if (count === 0) return 0;
    const types = this.#byte();
    this.keyType = this.#type(types >>> 4);
    this.elementType = this.#type(types & 0x0f);
    return this.#from.checkCount(count, 2);
  }

  #byte(): number {
    return this.#from.view.getUint8(this.#from.take(1));
  }
  bool(): boolean {
    const known = this.#bool;
    this.#bool = undefined;
    return known ?? this.#byte() === TRUE;
  }
  byte(): number {
    return this.#from.view.getInt8(this.#from.take(1));
  }
  i16(): number {
    return this.i32();
  }

  i32(): number {
    const value = this.unsigned();
    return (value >>> 1) ^ -(value & 1);
  }

  /** Reads an unsigned 32-bit varint: 7 bits per byte, lowest first. */
  unsigned(): number {
    let value = 0;
    for (let i = 0; i < MAX_BYTES_32; i++) {
      const byte = this.#byte();
      value |= (byte & 0x7f) << (7 * i);
      if (byte < 0x80) return value >>> 0;
    }
    return this.fail("a number with too many bytes");
  }

  i64(): bigint {
    let value = 0n;
    for (let i = 0; i < MAX_BYTES_64; i++) {
      const byte = this.#byte();
      value |= BigInt(byte & 0x7f) << BigInt(7 * i);
      if (byte < 0x80) return BigInt.asIntN(64, (value >> 1n) ^ -(value & 1n));
    }
    return this.fail("a number with too many bytes");
  }

  double(): number {
    return this.#from.view.getFloat64(this.#from.take(8), true);
  }
  bytes(): Uint8Array {
    return this.#from.raw(this.unsigned());
  }
}

export class CompactWriter implements Writer {
  readonly #to: Sink;
  /** A BOOL field whose header is deferred until its value is known. */
  #boolField: { readonly id: number; readonly before: number } | undefined;

  constructor(to: Sink) {
    this.#to = to;
  }

  field(type: Wire, id: number, before: number): void {
    if (type === Wire.BOOL) this.#boolField = { id, before };
    else this.#head(codeOf(type), id, before);
  }

  #head(code: number, id: number, before: number): void {
    const distance = id - before;
    const isNear = distance > 0 && distance <= MAX_DISTANCE;
    this.#to.byte(isNear ? (distance << 4) | code : code);
    if (!isNear) this.i16(id);
  }

  stop(): void {
    this.#to.byte(0);
  }

  list(type: Wire, count: number): void {
    this.#to.byte((Math.min(count, LONG_LIST) << 4) | codeOf(type));
    if (count >= LONG_LIST) this.unsigned(count);
  }

  map(keyType: Wire, valueType: Wire, count: number): void {
    this.unsigned(count);
    if (count > 0) this.#to.byte((codeOf(keyType) << 4) | codeOf(valueType));
  }

  bool(value: boolean): void {
    const field = this.#boolField;
    this.#boolField = undefined;
    const code = value ? TRUE : FALSE;
    if (field === undefined) this.#to.byte(code);
    else this.#head(code, field.id, field.before);
  }
  byte(value: number): void {
    this.#to.byte(value);
  }
  i16(value: number): void {
    this.i32(value);
  }
  i32(value: number): void {
    this.unsigned(((value << 1) ^ (value >> 31)) >>> 0);
  }

  unsigned(value: number): void {
    let left = value;
    for (; left > 0x7f; left >>>= 7) this.#to.byte((left & 0x7f) | 0x80);
    this.#to.byte(left);
  }

  i64(value: bigint): void {
    let left = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n));
    for (; left > 0x7fn; left >>= 7n) this.#to.byte(Number(left & 0x7fn) | 0x80);
    this.#to.byte(Number(left));
  }

  double(value: number): void {
    const at = this.#to.reserve(8);
    this.#to.view.setFloat64(at, value, true);
  }
  bytes(value: Uint8Array): void {
    this.unsigned(value.length);
    this.#to.raw(value);
  }
}

function codeOf(type: Wire): number {
  return type === Wire.STOP ? 0 : CODES[type];
}
