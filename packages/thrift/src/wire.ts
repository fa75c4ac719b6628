/** The types of values on the wire. The numbers are those of the binary encoding. */
export const Wire = {
  STOP: 0,
  BOOL: 2,
  BYTE: 3,
  DOUBLE: 4,
  I16: 6,
  I32: 8,
  I64: 10,
  STRING: 11,
  STRUCT: 12,
  MAP: 13,
  SET: 14,
  LIST: 15,
} as const;
export type Wire = (typeof Wire)[keyof typeof Wire];

/** Reads the values of one message, in either encoding. Malformed bytes throw FRAME_MALFORMED. */
export interface Reader {
  /** The id of the field whose header was read last. */
  readonly fieldId: number;
  /** The types in the list, set or map whose header was read last. They are arbitrary if it is empty. */
  readonly keyType: Wire;
  readonly elementType: Wire;
  /**
   * Reads the next field header and returns its type, or STOP after the last field. `before` is the previous field's
   * id.
   */
  field(before: number): Wire;
  /** Reads a list or set header and returns the number of elements. */
  list(): number;
  /** Reads a map header and returns the number of entries. */
  map(): number;
  bool(): boolean;
  byte(): number;
  i16(): number;
  i32(): number;
  i64(): bigint;
  double(): number;
  /** Returns a view into the message. */
  bytes(): Uint8Array;
  /** Accounts for a value's memory overhead. Throws if the message exceeds its memory limit. */
  spend(bytes: number): void;
  fail(problem: string): never;
}

/** Writes the values of one message, in either encoding. */
export interface Writer {
  /** Writes a field header, which the value follows. `before` is the previous field's id. */
  field(type: Wire, id: number, before: number): void;
  /** The end of a struct. */
  stop(): void;
  list(type: Wire, count: number): void;
  map(keyType: Wire, valueType: Wire, count: number): void;
  bool(value: boolean): void;
  byte(value: number): void;
  i16(value: number): void;
  i32(value: number): void;
  i64(value: bigint): void;
  double(value: number): void;
  bytes(value: Uint8Array): void;
}
