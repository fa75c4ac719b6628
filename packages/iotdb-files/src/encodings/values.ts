import { RingtideError } from "@ringtide/common";
import {
  type ColumnValues,
  DataType,
  type FixedType,
  isBytesType,
  type TextVector,
  typeName,
  valueAt,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";
import { addFloats, readDeltas, readRegular, readRunsOfWidths } from "./differences.ts";
import { longOf, readCamel, readScaled, readWaves } from "./fractions.ts";
import { Input, MAX_INPUT_BYTES, malformed } from "./input.ts";
import { readPlain, readRuns, readVarints, readZigzag } from "./integers.ts";
import { type Decoder, Numbers } from "./numbers.ts";
import { readSprintz } from "./sprintz.ts";
import { readChimp, readFirstGorilla, readGorilla } from "./xor.ts";

/** IoTDB's encoding codes. It has no encoders for 3 and 5. */
export const Encoding = {
  PLAIN: 0,
  DICTIONARY: 1,
  RLE: 2,
  TS_2DIFF: 4,
  GORILLA_V1: 6,
  REGULAR: 7,
  GORILLA: 8,
  ZIGZAG: 9,
  FREQ: 10,
  CHIMP: 11,
  SPRINTZ: 12,
  RLBE: 13,
  CAMEL: 14,
} as const;

const OF_BITS: Readonly<Record<number, Decoder>> = {
  [Encoding.PLAIN]: readPlain,
  [Encoding.GORILLA]: readGorilla,
  [Encoding.CHIMP]: readChimp,
  [Encoding.RLBE]: readRunsOfWidths,
};
const OF_INTEGERS: Readonly<Record<number, Decoder>> = {
  ...OF_BITS,
  [Encoding.RLE]: readRuns,
  [Encoding.TS_2DIFF]: readDeltas,
  [Encoding.REGULAR]: readRegular,
  [Encoding.ZIGZAG]: readZigzag,
  [Encoding.SPRINTZ]: readSprintz,
};
const OF_FLOATS: Readonly<Record<number, Decoder>> = {
  ...OF_BITS,
  [Encoding.GORILLA_V1]: readFirstGorilla,
  [Encoding.SPRINTZ]: (input, out) => readSprintz(input, out, { isFloat: true }),
};

type NumberType = Exclude<FixedType, typeof DataType.BOOLEAN>;

/** A file's statistics for a range of FLOAT, DOUBLE or INT64 values. */
export interface Known {
  readonly least: number;
  readonly greatest: number;
  readonly last: number;
}

function unknown(encoding: number, what: string): RingtideError {
  return new RingtideError("FORMAT_UNKNOWN", `unknown encoding ${encoding} for ${what}`);
}

/** Decodes all timestamps in the input. `likely` estimates their count. */
export function decodeTimes(input: Input, encoding: number, likely?: number): BigInt64Array {
  const decode = OF_INTEGERS[encoding];
  if (decode === undefined) throw unknown(encoding, "timestamps");
  const numbers = new Numbers(64, undefined, likely);
  if (!input.isAtEnd) decode(input, numbers);
  return new BigInt64Array(numbers.words.buffer, 0, numbers.count);
}

/**
 * Decodes `rows` values (at least one) and advances the input past them. Some encodings need the statistics in `known`.
 * Throws FRAME_MALFORMED or FORMAT_UNKNOWN.
 */
export function decodeValues(
  input: Input,
  type: DataType,
  encoding: number,
  rows: number,
  known?: Known,
): ColumnValues {
  if (isBytesType(type)) return { type, values: readTexts(input, encoding, rows) };
  if (type === DataType.BOOLEAN) return { type, values: readBooleans(input, encoding, rows) };
  if (encoding === Encoding.FREQ) return fromWaves(input, type, rows);
  if (encoding === Encoding.SPRINTZ && widthOf(type) === 8 && known !== undefined)
    return eitherSprintz(input.rest(), type, rows, known);
  if (type === DataType.INT32 || type === DataType.INT64) {
    const decode = type === DataType.INT32 && encoding === Encoding.PLAIN ? readVarints : OF_INTEGERS[encoding];
    if (decode === undefined) throw unknown(encoding, typeName(type));
    return valuesBy(decode, input, type, rows);
  }
  if (encoding === Encoding.RLBE) return eitherRlbe(input.rest(), type, rows, known?.last);
  const decode = OF_FLOATS[encoding];
  if (decode !== undefined) return valuesBy(decode, input, type, rows);
  const out =
    type === DataType.FLOAT ? { type, values: new Float32Array(rows) } : { type, values: new Float64Array(rows) };
  if (encoding === Encoding.RLE) readScaled(input, out.values, readRuns);
  else if (encoding === Encoding.TS_2DIFF) readScaled(input, out.values, readDeltas);
  else if (encoding === Encoding.CAMEL && out.type === DataType.DOUBLE) readCamel(input, out.values);
  else throw unknown(encoding, typeName(type));
  return out;
}

function valuesBy(decode: Decoder, input: Input, type: NumberType, rows: number): ColumnValues {
  const numbers = new Numbers(widthOf(type) === 8 ? 64 : 32, rows);
  decode(input, numbers);
  return valuesOver(type, numbers.words.buffer);
}

/** Files do not record their RLBE variant for floats. The later, lossless one must reproduce the last value. */
function eitherRlbe(bytes: Uint8Array, type: NumberType, rows: number, last: number | undefined): ColumnValues {
  const later = valuesBy(readRunsOfWidths, new Input(bytes), type, rows);
  const earlier = valuesBy((input, out) => readRunsOfWidths(input, out, addFloats), new Input(bytes), type, rows);
  const lastOf = (values: ColumnValues) => valueAt({ ...values, present: undefined }, rows - 1);
  if (last === undefined)
    throw new RingtideError("FORMAT_UNKNOWN", "cannot determine the RLBE variant without the file's index");
  return Object.is(lastOf(later), last) && !Number.isNaN(last) ? later : earlier;
}

/** The Java and Python writers differ for large deltas. Picks the variant with fewer out-of-range values. */
function eitherSprintz(bytes: Uint8Array, type: NumberType, rows: number, { least, greatest }: Known): ColumnValues {
  const read = (isWide: boolean) => {
    const decode: Decoder = (input, out) => readSprintz(input, out, { isFloat: type === DataType.DOUBLE, isWide });
    const values = valuesBy(decode, new Input(bytes), type, rows);
    let wild = 0;
    for (const value of values.values as Iterable<number | bigint>)
      if (!(Number(value) >= least && Number(value) <= greatest)) wild++;
    return { values, wild };
  };
  const ofJava = read(false);
  const ofPython = ofJava.wild > 0 ? read(true) : ofJava;
  return (ofPython.wild < ofJava.wild ? ofPython : ofJava).values;
}

function fromWaves(input: Input, type: NumberType, rows: number): ColumnValues {
  const values = new Float64Array(rows);
  readWaves(input, values);
  if (type === DataType.DOUBLE) return { type, values };
  if (type === DataType.FLOAT) return { type, values: Float32Array.from(values) };
  const longs = BigInt64Array.from(values, (value) => longOf(Math.round(value)));
  if (type === DataType.INT64) return { type, values: longs };
  return { type, values: Int32Array.from(longs, (value) => Number(BigInt.asIntN(32, value))) };
}

function readCodes(input: Input, rows: number): Int32Array {
  const numbers = new Numbers(32, rows);
  readRuns(input, numbers);
  return numbers.words;
}

function readBooleans(input: Input, encoding: number, rows: number): Uint8Array {
  if (encoding !== Encoding.PLAIN && encoding !== Encoding.RLE) throw unknown(encoding, "BOOLEAN");
  const codes = encoding === Encoding.RLE ? readCodes(input, rows) : input.bytes(rows);
  const values = new Uint8Array(rows);
  for (let i = 0; i < rows; i++) values[i] = codes[i] === 0 ? 0 : 1;
  return values;
}

function readTexts(input: Input, encoding: number, rows: number): TextVector {
  if (encoding !== Encoding.PLAIN && encoding !== Encoding.DICTIONARY) throw unknown(encoding, "TEXT");
  const isPlain = encoding === Encoding.PLAIN;
  const texts = input.list(isPlain ? rows : input.zigzag(), () => input.bytes(input.zigzag()));
  const codes = isPlain ? undefined : readCodes(input, rows);
  const textOf = (row: number) => texts[codes?.[row] ?? row];
  const offsets = new Uint32Array(rows + 1);
  for (let i = 0; i < rows; i++) {
    const text = textOf(i);
    if (text === undefined) throw malformed("a dictionary index is out of range");
    const end = (offsets[i] as number) + text.length;
    if (end > MAX_INPUT_BYTES) throw malformed(`the text values of a page exceed ${MAX_INPUT_BYTES} bytes`);
    offsets[i + 1] = end;
  }
  const bytes = new Uint8Array(offsets[rows] as number);
  for (let i = 0; i < rows; i++) bytes.set(textOf(i) as Uint8Array, offsets[i]);
  return { offsets, bytes };
}
