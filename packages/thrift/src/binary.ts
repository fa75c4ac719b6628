import type { Sink } from "./sink.ts";
import type { Source } from "./source.ts";
import { type Reader, Wire, type Writer } from "./wire.ts";

/** The minimum encoded size of each type. Unknown type codes are absent. */
const MIN_BYTES: Readonly<Record<number, number>> = {
  [Wire.BOOL]: 1,
  [Wire.BYTE]: 1,
  [Wire.DOUBLE]: 8,
  [Wire.I16]: 2,
  [Wire.I32]: 4,
  [Wire.I64]: 8,
  [Wire.STRING]: 4,
  [Wire.STRUCT]: 1,
  [Wire.MAP]: 6,
  [Wire.SET]: 5,
  [Wire.LIST]: 5,
};

/** Reads the binary encoding, which has fixed-width big-endian numbers. */
export class BinaryReader implements Reader {
  readonly #from: Source;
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

  field(): Wire {
    const type = this.#byte();
    if (type === Wire.STOP) return Wire.STOP;
    this.fieldId = this.i16();
    return this.#type(type);
  }

  #type(type: number): Wire {
    if (MIN_BYTES[type] === undefined) this.fail(`unknown type ${type}`);
    return type as Wire;
  }

  list(): number {
    const type = this.#byte();
    const count = this.i32();
    if (count === 0) return 0;
    this.elementType = this.#type(type);
    return this.#from.checkCount(count, MIN_BYTES[type] ?? 1);
  }

  map(): number {
    const keyType = this.#byte();
    const valueType = this.#byte();
    const count = this.i32();
    if (count === 0) return 0;
    this.keyType = this.#type(keyType);
    this.elementType = this.#type(valueType);
    return this.#from.checkCount(count, (MIN_BYTES[keyType] ?? 1) + (MIN_BYTES[valueType] ?? 1));
  }

  #byte(): number {
    return this.#from.view.getUint8(this.#from.take(1));
  }
  bool(): boolean {
    return this.#byte() !== 0;
  }
  byte(): number {
    return this.#from.view.getInt8(this.#from.take(1));
  }
  i16(): number {
    return this.#from.view.getInt16(this.#from.take(2));
  }
  i32(): number {
    return this.#from.view.getInt32(this.#from.take(4));
  }
  i64(): bigint {
    return this.#from.view.getBigInt64(this.#from.take(8));
  }
  double(): number {
    return this.#from.view.getFloat64(this.#from.take(8));
  }
  bytes(): Uint8Array {
    return this.#from.raw(this.i32());
  }
}

export class BinaryWriter implements Writer {
  readonly #to: Sink;

  constructor(to: Sink) {
    this.#to = to;
  }

  field(type: Wire, id: number): void {
    this.#to.byte(type);
    this.i16(id);
  }
  stop(): void {
    this.#to.byte(Wire.STOP);
  }
  list(type: Wire, count: number): void {
    this.#to.byte(type);
    this.i32(count);
  }
  map(keyType: Wire, valueType: Wire, count: number): void {
    this.#to.byte(keyType);
    this.#to.byte(valueType);
    this.i32(count);
  }
  bool(value: boolean): void {
    this.#to.byte(value ? 1 : 0);
  }
  byte(value: number): void {
    this.#to.byte(value);
  }
  i16(value: number): void {
    const at = this.#to.reserve(2);
    this.#to.view.setInt16(at, value);
  }
  i32(value: number): void {
    const at = this.#to.reserve(4);
    this.#to.view.setInt32(at, value);
  }
  i64(value: bigint): void {
    const at = this.#to.reserve(8);
    this.#to.view.setBigInt64(at, value);
  }
  double(value: number): void {
    const at = this.#to.reserve(8);
    this.#to.view.setFloat64(at, value);
  }
  bytes(value: Uint8Array): void {
    this.i32(value.length);
    this.#to.raw(value);
  }
}
