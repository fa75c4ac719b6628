/** Converts Sparkplug's data types to those of series. All integers become INT64 and all floats DOUBLE, so that a rebirth may change their width. */
import { RingtideError } from "@ringtide/common";
import type { DataSet, Metric, WireValue } from "@ringtide/proto/sparkplug";
import { MAX_NAMES } from "../message.ts";
import type { Scalar } from "../values.ts";

/** By their numbers in the specification. */
const SINGLE_TYPES = ["Unknown", "Int8", "Int16", "Int32", "Int64", "UInt8", "UInt16", "UInt32", "UInt64", "Float"]
  .concat(["Double", "Boolean", "String", "DateTime", "Text", "UUID", "DataSet", "Bytes", "File", "Template"])
  .concat(["PropertySet", "PropertySetList"]);
/** The arrays follow them, in the order of the types of their elements. */
const FIRST_ARRAY = SINGLE_TYPES.length;
const ARRAYS = 13;

const INT64_MAX = 2n ** 63n - 1n;
const GOOD_QUALITY = 192;
const UNIT_KEY = /^(?:eng(?:ineering)?[ _]?)?units?$/i;
const MAX_UNIT_LENGTH = 64;
/** All powers of ten that a double holds exactly. */
const POWERS = Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

export function isArrayType(type: number): boolean {
  return type >= FIRST_ARRAY && type < FIRST_ARRAY + ARRAYS;
}

export function nameOfType(type: number): string {
  return SINGLE_TYPES[type] ?? (isArrayType(type) ? `${SINGLE_TYPES[type - FIRST_ARRAY + 1]}Array` : `type ${type}`);
}

export function hasScalar({ int, long, float, double, boolean, text }: WireValue): boolean {
  return (int ?? long ?? float ?? double ?? boolean ?? text) !== null;
}

/**
 * Returns undefined if the value is in a field that its type does not use. Without a type, that is so for integers,
 * whose sign is then unknown. Throws for a UInt64 that no series holds.
 */
export function scalarOf(value: WireValue, type: number): Scalar | undefined {
  switch (SINGLE_TYPES[type]) {
    // Libraries extend the sign to 8, 32 or 64 bits, and disagree about the field of a UInt32.
    case "Int8":
      return signed(value, 8);
    case "Int16":
      return signed(value, 16);
    case "Int32":
      return signed(value, 32);
    case "Int64":
    case "DateTime":
      return signed(value, 64);
    case "UInt8":
    case "UInt16":
    case "UInt32":
    case "UInt64": {
      const integer = value.int ?? value.long;
      return integer === null ? undefined : unsigned(BigInt(integer));
    }
    case "Float":
    case "Double":
      return floatOf(value);
    case "Boolean":
      return value.boolean ?? undefined;
    case "String":
    case "Text":
    case "UUID":
      return value.text ?? undefined;
    case "Unknown":
      return floatOf(value) ?? value.boolean ?? value.text ?? undefined;
    default:
      return undefined;
  }
}

function signed({ int, long }: WireValue, bits: number): bigint | undefined {
  const integer = int ?? long;
  return integer === null ? undefined : BigInt.asIntN(bits, BigInt(integer));
}

function unsigned(integer: bigint): bigint {
  if (integer <= INT64_MAX) return integer;
  throw new RingtideError("VALUE_OUT_OF_RANGE", `${integer} is beyond INT64: send it as a String or a Double`);
}

function floatOf({ float, double }: WireValue): number | undefined {
  return float === null ? (double ?? undefined) : shortestDecimal(float);
}

/** Returns the shortest decimal that is the same 32-bit float, so that 21.3 is not stored as 21.299999237060547. */
export function shortestDecimal(float: number): number {
  if (float === 0 || !Number.isFinite(float)) return float;
  const exponent = Math.floor(Math.log10(Math.abs(float)));
  // Six digits survive any float, so rounding to them also finds a decimal with fewer.
  for (let digits = 6; digits <= 9; digits++) {
    const power = POWERS[digits - 1 - exponent];
    const decimal = power === undefined ? Number(float.toPrecision(digits)) : Math.round(float * power) / power;
    if (Math.fround(decimal) === float) return decimal;
  }
  return float;
}

type ElementReader = readonly [bytes: number, read: (view: DataView, at: number) => Scalar];

const ELEMENTS: Readonly<Record<string, ElementReader>> = {
  Int8Array: [1, (view, at) => BigInt(view.getInt8(at))],
  Int16Array: [2, (view, at) => BigInt(view.getInt16(at, true))],
  Int32Array: [4, (view, at) => BigInt(view.getInt32(at, true))],
  Int64Array: [8, (view, at) => view.getBigInt64(at, true)],
  UInt8Array: [1, (view, at) => BigInt(view.getUint8(at))],
  UInt16Array: [2, (view, at) => BigInt(view.getUint16(at, true))],
  UInt32Array: [4, (view, at) => BigInt(view.getUint32(at, true))],
  UInt64Array: [8, (view, at) => unsigned(view.getBigUint64(at, true))],
  FloatArray: [4, (view, at) => shortestDecimal(view.getFloat32(at, true))],
  DoubleArray: [8, (view, at) => view.getFloat64(at, true)],
  DateTimeArray: [8, (view, at) => view.getBigInt64(at, true)],
};

/** Unpacks an array. Throws if it is malformed, or has more than `room` elements. */
export function elementsOf(bytes: Uint8Array, type: number, room: number): readonly Scalar[] {
  const name = nameOfType(type);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const malformed = () => new RingtideError("REQUEST_INVALID", `${bytes.length} bytes are not a valid ${name}`);
  const listOf = (length: number, elementAt: (i: number) => Scalar): readonly Scalar[] => {
    if (length <= room) return Array.from({ length }, (_, i) => elementAt(i));
    const message = `the arrays of a message may have ${MAX_NAMES} values: send several messages`;
    throw new RingtideError("TABLET_TOO_LARGE", message);
  };
  if (bytes.length === 0) return [];
  if (name === "StringArray") {
    if (bytes.at(-1) !== 0) throw malformed();
    const texts = UTF8.decode(bytes.subarray(0, -1)).split("\0", room + 1);
    return listOf(texts.length, (i) => texts[i] as string);
  }
  if (name === "BooleanArray") {
    // A count, and then the bits, the highest one of each byte first.
    if (bytes.length < 4 || view.getUint32(0, true) > 8 * (bytes.length - 4)) throw malformed();
    return listOf(view.getUint32(0, true), (i) => (view.getUint8(4 + (i >> 3)) & (128 >> (i & 7))) !== 0);
  }
  const [size, read] = ELEMENTS[name] as ElementReader;
  if (bytes.length % size !== 0) throw malformed();
  return listOf(bytes.length / size, (i) => read(view, i * size));
}

/** Returns a table as JSON. Its rows have no identity from one message to the next, so they cannot be series. */
export function textOfDataSet({ columns, types, rows }: DataSet): string {
  const cellText = (cell: WireValue, column: number): string => {
    const type = types[column] ?? 0;
    const value = nameOfType(type) === "UInt64" ? (cell.long ?? cell.int) : scalarOf(cell, type);
    if (value === undefined && hasScalar(cell))
      throw new RingtideError("TYPE_MISMATCH", `a value in column ${column + 1} is not ${nameOfType(type)}`);
    return typeof value === "bigint" ? String(value) : JSON.stringify(value ?? null);
  };
  const rowTexts = rows.map(({ cells }) => `[${cells.map(cellText).join(",")}]`);
  return `{"columns":${JSON.stringify(columns)},"rows":[${rowTexts.join(",")}]}`;
}

export function hasBadQuality({ properties }: Metric): boolean {
  const quality = properties?.values[properties.keys.indexOf("Quality")];
  return (quality?.int ?? quality?.long ?? GOOD_QUALITY) !== GOOD_QUALITY;
}

/** The specification names no property for the unit. `engUnit` is the usual one. */
export function unitOf({ properties }: Metric): string | undefined {
  const unit = properties?.values[properties.keys.findIndex((key) => UNIT_KEY.test(key))]?.text?.trim();
  return unit && unit.length <= MAX_UNIT_LENGTH ? unit : undefined;
}
