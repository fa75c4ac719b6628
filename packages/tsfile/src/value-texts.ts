import { bytesAt } from "./columns.ts";
import { dateText } from "./dates.ts";
import { textBytesOf } from "./rows.ts";
import { SeriesType } from "./series-types.ts";
import { type Column, DataType, type TextVector, type Value } from "./types.ts";

/** From this value on, JavaScript formats integers with an exponent. */
const EXPONENT_FROM = 1e21;

/**
 * Formats a value. Floating-point values have a point or an exponent; a FLOAT gets only the digits that identify it.
 */
export function valueText(type: SeriesType, value: Value): string {
  if (type === SeriesType.DATE) return dateText(Number(value));
  if (typeof value !== "number" || type === DataType.INT32) return String(value);
  const text = type === DataType.FLOAT ? floatText(value) : String(value);
  return Number.isInteger(value) && Math.abs(value) < EXPONENT_FROM ? `${text}.0` : text;
}

function floatText(value: number): string {
  for (let digits = 1; digits < 9; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return String(rounded);
  }
  return String(Number(value.toPrecision(9)));
}

/** Returns the number that represents a value in `valueTexts`, or NaN if the value must be passed as text. */
export function valueNumber(value: Value): number {
  if (typeof value === "string") return Number.NaN;
  const number = Number(value);
  return typeof value !== "bigint" || Number.isSafeInteger(number) ? number : Number.NaN;
}

/** The maximum length of a formatted number. */
const MAX_NUMBER_BYTES = 26;

/**
 * Returns the `valueText` of values of mixed types, as a column. `numbers` has the `valueNumber` of each row, and
 * `texts` has the texts of the rows where that is NaN.
 */
export function valueTexts(types: Uint8Array, numbers: Float64Array, texts: TextVector | undefined): Column {
  const offsets = new Uint32Array(numbers.length + 1);
  const bytes = new Uint8Array(numbers.length * MAX_NUMBER_BYTES + (texts === undefined ? 0 : textBytesOf(texts)));
  let at = 0;
  for (let row = 0; row < numbers.length; row++) {
    const number = numbers[row] as number;
    if (texts !== undefined && Number.isNaN(number)) {
      const text = bytesAt(texts, row);
      bytes.set(text, at);
      at += text.length;
    } else at = writeNumber(bytes, at, types[row] as SeriesType, number);
    offsets[row + 1] = at;
  }
  return { type: DataType.TEXT, values: { offsets, bytes: bytes.subarray(0, at) }, present: undefined };
}

const MILLION = 1e6;
const SHORT_BELOW = 1e9;
const [MINUS, POINT, ZERO] = [0x2d, 0x2e, 0x30];

/**
 * Formats a number into `bytes` and returns the end offset. Most measurements have few digits and are written without
 * creating a string: at most one decimal of up to 15 digits maps to a given DOUBLE, so that is its shortest text.
 */
export function writeNumber(bytes: Uint8Array, start: number, type: SeriesType, number: number): number {
  const isWhole = type === DataType.INT32 || type === DataType.INT64 || type === SeriesType.TIMESTAMP;
  const size = type === DataType.FLOAT ? shortFloat(Math.abs(number)) : Math.abs(number);
  const millionths = Math.round(size * MILLION);
  const isShort = size < SHORT_BELOW && millionths / MILLION === size;
  if (!isShort || type === DataType.BOOLEAN || type === SeriesType.DATE) {
    const end = type === DataType.DOUBLE ? writeLongFraction(bytes, start, number) : start;
    if (end > start) return end;
    const text = isWhole ? String(number) : valueText(type, type === DataType.BOOLEAN ? number === 1 : number);
    for (let i = 0; i < text.length; i++) bytes[start + i] = text.charCodeAt(i);
    return start + text.length;
  }
  let at = start;
  if (number < 0) bytes[at++] = MINUS;
  const whole = size | 0;
  let digits = 1;
  for (let limit = 10; limit <= whole; limit *= 10) digits++;
  at = writeDigits(bytes, at, whole, digits);
  if (isWhole) return at;
  bytes[at] = POINT;
  at = writeDigits(bytes, at + 1, (millionths - whole * MILLION) | 0, 6);
  while (bytes[at - 1] === ZERO && bytes[at - 2] !== POINT) at--;
  return at;
}

/** All of these are exact. */
const POWERS_OF_TEN = Float64Array.from({ length: 22 }, (_, exponent) => Number(`1e${exponent}`));
/** Far above the rounding error in `writeLongFraction`, which is about 1e-8 of the last digit. */
const TIE_MARGIN = 1e-6;
const BITS = new DataView(new ArrayBuffer(8));

/**
 * Writes a fraction such as an average exactly as `String` does, without creating a string. Returns the end offset, or
 * `start` for the numbers that it leaves to `String`: very large or small ones, and those too close to a tie to decide.
 *
 * It scales the number to 17 digits without losing precision. The result is the nearest decimal of 15, 16 or 17 digits
 * that is less than halfway to the neighboring doubles.
 */
function writeLongFraction(bytes: Uint8Array, start: number, number: number): number {
  const size = Math.abs(number);
  if (!(size > 1e-4 && size < 1e15) || Number.isInteger(size)) return start;
  let decimals = 20;
  while (size * (POWERS_OF_TEN[decimals] as number) >= 1e17) decimals--;
  const scale = POWERS_OF_TEN[decimals] as number;
  BITS.setFloat64(0, size);
  BITS.setUint32(0, BITS.getUint32(0) & 0x7ff00000);
  BITS.setUint32(4, 0);
  const powerOfTwo = BITS.getFloat64(0);
  // The neighbors of a power of two are at different distances.
  if (powerOfTwo === size) return start;
  const halfway = powerOfTwo * (Number.EPSILON / 2) * scale;
  const high = Math.floor((size * scale) / 1e8);
  const low = size * scale - high * 1e8 + productError(size, scale);
  for (let unit = 100; unit >= 1; unit /= 10) {
    const rounded = Math.floor(low / unit + 0.5) * unit;
    const distance = Math.abs(rounded - low);
    if (distance > halfway + TIE_MARGIN) continue;
    if (distance > Math.min(halfway, unit / 2) - TIE_MARGIN) break;
    if (rounded < 0 || rounded >= 1e8 || high < 1e8 || high >= 1e9) break;
    if (number < 0) bytes[start] = MINUS;
    return writeDecimal(bytes, number < 0 ? start + 1 : start, high | 0, rounded | 0, decimals);
  }
  return start;
}

/** Returns the exact difference between the product and its rounded value (Dekker's algorithm). */
function productError(a: number, b: number): number {
  const splitter = 2 ** 27 + 1;
  const aHigh = splitter * a - (splitter * a - a);
  const bHigh = splitter * b - (splitter * b - b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  return aHigh * bHigh - a * b + aHigh * bLow + aLow * bHigh + aLow * bLow;
}

/** Writes the 9 digits of `high` and the 8 of `low`, with a point before the last `decimals`, and no trailing zeros. */
function writeDecimal(bytes: Uint8Array, start: number, high: number, low: number, decimals: number): number {
  let end = writeDigits(bytes, start + 1, high, Math.max(9, decimals - 7));
  end = writeDigits(bytes, end, low, 8);
  const point = end - decimals - 1;
  for (let at = start; at < point; at++) bytes[at] = bytes[at + 1] as number;
  bytes[point] = POINT;
  while (bytes[end - 1] === ZERO) end--;
  return end;
}

/** Returns the only decimal of up to six digits that rounds to this FLOAT, or NaN if none is found. */
function shortFloat(size: number): number {
  let scale = MILLION;
  while (size * scale >= MILLION && scale > 1) scale /= 10;
  const decimal = Math.round(size * scale) / scale;
  return size < MILLION && Math.fround(decimal) === size ? decimal : Number.NaN;
}

/** Writes a number below 2^31 with exactly this many digits, and returns the end offset. */
function writeDigits(bytes: Uint8Array, start: number, number: number, digits: number): number {
  for (let at = start + digits - 1, left = number; at >= start; at--) {
    const rest = (left / 10) | 0;
    bytes[at] = ZERO + left - rest * 10;
    left = rest;
  }
  return start + digits;
}
