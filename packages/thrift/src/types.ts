import { utf8Bytes, utf8Text } from "@ringtide/common";
import { type Reader, Wire, type Writer } from "./wire.ts";

/** How values of a type are read and written. */
export interface Type<T> {
  readonly wire: Wire;
  read(from: Reader): T;
  write(to: Writer, value: T): void;
}

export const bool: Type<boolean> = { wire: Wire.BOOL, read: (from) => from.bool(), write: (to, it) => to.bool(it) };
export const byte: Type<number> = { wire: Wire.BYTE, read: (from) => from.byte(), write: (to, it) => to.byte(it) };
export const i32: Type<number> = { wire: Wire.I32, read: (from) => from.i32(), write: (to, it) => to.i32(it) };
export const i64: Type<bigint> = { wire: Wire.I64, read: (from) => from.i64(), write: (to, it) => to.i64(it) };
export const binary: Type<Uint8Array> = {
  wire: Wire.STRING,
  read: (from) => from.bytes(),
  write: (to, it) => to.bytes(it),
};
export const string: Type<string> = {
  wire: Wire.STRING,
  read: (from) => utf8Text(from.bytes()),
  write: (to, it) => to.bytes(utf8Bytes(it)),
};

/** The approximate memory of an array or object, and of one element in it. */
const OBJECT_BYTES = 64;
const PLACE_BYTES = 16;

export function list<T>(of: Type<T>): Type<readonly T[]> {
  return {
    wire: Wire.LIST,
    read: (from) => {
      const count = from.list();
      if (count > 0) expectType(from, of.wire, from.elementType);
      from.spend(OBJECT_BYTES + count * PLACE_BYTES);
      const items: T[] = [];
      for (let i = 0; i < count; i++) items.push(of.read(from));
      return items;
    },
    write: (to, items) => {
      to.list(of.wire, items.length);
      for (const item of items) of.write(to, item);
    },
  };
}

export function map<T>(valueType: Type<T>): Type<ReadonlyMap<string, T>> {
  return {
    wire: Wire.MAP,
    read: (from) => {
      const count = from.map();
      if (count > 0) {
        expectType(from, string.wire, from.keyType);
        expectType(from, valueType.wire, from.elementType);
      }
      from.spend(OBJECT_BYTES + 4 * count * PLACE_BYTES);
      const entries = new Map<string, T>();
      for (let i = 0; i < count; i++) {
        const key = string.read(from);
        entries.set(key, valueType.read(from));
      }
      return entries;
    },
    write: (to, entries) => {
      to.map(string.wire, valueType.wire, entries.size);
      for (const [key, value] of entries) {
        string.write(to, key);
        valueType.write(to, value);
      }
    },
  };
}

function expectType(from: Reader, expected: Wire, found: Wire): void {
  if (found !== expected) from.fail(`type ${found} instead of ${expected}`);
}

interface Field {
  readonly id: number;
  readonly name: string;
  readonly type: Type<unknown>;
  readonly isRequired: boolean;
}

/** Defines a struct field. Its value type is erased here and declared by the generated interfaces. */
export function field<T>(id: number, name: string, type: Type<T>, presence: "required" | "optional"): Field {
  return { id, name, type: type as Type<unknown>, isRequired: presence === "required" };
}

/**
 * A struct. Unknown fields are skipped: newer clients have more. `fields` is called when a value is first read or
 * written, because a struct may contain itself.
 */
export function struct<T extends object>(name: string, fields: () => readonly Field[]): Type<T> {
  let made: { readonly all: readonly Field[]; readonly byId: ReadonlyMap<number, Field> } | undefined;
  const known = () => {
    const all = made?.all ?? fields();
    made ??= { all, byId: new Map(all.map((each) => [each.id, each])) };
    return made;
  };
  return {
    wire: Wire.STRUCT,
    read: (from) => readStruct(from, name, known()) as T,
    write: (to, value) => writeStruct(to, name, known().all, value as Readonly<Record<string, unknown>>),
  };
}

function readStruct(
  from: Reader,
  name: string,
  { all, byId }: { readonly all: readonly Field[]; readonly byId: ReadonlyMap<number, Field> },
): object {
  from.spend(OBJECT_BYTES + all.length * PLACE_BYTES);
  const value: Record<string, unknown> = {};
  let before = 0;
  for (let type = from.field(before); type !== Wire.STOP; type = from.field(before)) {
    before = from.fieldId;
    const found = byId.get(before);
    // A known id with another type means that another IoTDB release uses the id for something else.
    if (found === undefined || found.type.wire !== type) skip(from, type, 0);
    else value[found.name] = found.type.read(from);
  }
  for (const { name: missing, isRequired } of all)
    if (isRequired && value[missing] === undefined) from.fail(`${name} without ${missing}`);
  return value;
}

function writeStruct(
  to: Writer,
  name: string,
  fields: readonly Field[],
  values: Readonly<Record<string, unknown>>,
): void {
  let before = 0;
  for (const { id, name: fieldName, type, isRequired } of fields) {
    const value = values[fieldName];
    if (value === undefined) {
      if (isRequired) throw new TypeError(`${name} without ${fieldName}`);
      continue;
    }
    to.field(type.wire, id, before);
    type.write(to, value);
    before = id;
  }
  to.stop();
}

/** The maximum nesting depth of skipped values. */
const MAX_DEPTH = 32;

function skip(from: Reader, type: Wire, depth: number): void {
  if (depth > MAX_DEPTH) from.fail("values are nested too deeply");
  switch (type) {
    case Wire.STOP:
      break;
    case Wire.BOOL:
      from.bool();
      break;
    case Wire.BYTE:
      from.byte();
      break;
    case Wire.DOUBLE:
      from.double();
      break;
    case Wire.I16:
      from.i16();
      break;
    case Wire.I32:
      from.i32();
      break;
    case Wire.I64:
      from.i64();
      break;
    case Wire.STRING:
      from.bytes();
      break;
    case Wire.STRUCT: {
      let before = 0;
      for (let inner = from.field(before); inner !== Wire.STOP; inner = from.field(before)) {
        before = from.fieldId;
        skip(from, inner, depth + 1);
      }
      break;
    }
    case Wire.LIST:
    case Wire.SET: {
      const count = from.list();
      const { elementType } = from;
      for (let i = 0; i < count; i++) skip(from, elementType, depth + 1);
      break;
    }
    case Wire.MAP: {
      const count = from.map();
      const { keyType, elementType } = from;
      for (let i = 0; i < count; i++) {
        skip(from, keyType, depth + 1);
        skip(from, elementType, depth + 1);
      }
      break;
    }
  }
}
