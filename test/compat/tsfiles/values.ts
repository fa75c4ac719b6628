import { hexOf } from "./points.ts";

/**
 * The lists of test values:
 * - common: runs, random and negative values, zeros and extremes
 * - mild: the same without extremes, for encodings that scale values or cannot store extremes
 * - steps: values that rise by a fixed step with some gaps, which REGULAR is designed for
 * - positive: floats above zero, because SPRINTZ corrupts signs
 * - nans, min, overflow: a few ordinary values around NaN, the minimum integer, and floats too large to scale
 */
export type List = "common" | "mild" | "steps" | "positive" | "nans" | "min" | "overflow";

const ROWS = 300;
const TEXTS = ["", "a", "Grüße", "温度 °C", "🌊", 'say "x", \\ `y`', "two\nlines\tand a tab", " ", "null", "0"];
const FLOATS = [3.4028234663852886e38, -3.4028234663852886e38, 1e-45, 1.1754943508222875e-38, 1e30, -1e-30];
const DOUBLES = [Number.MAX_VALUE, -Number.MAX_VALUE, Number.MIN_VALUE, 2.2250738585072014e-308, 1e300, -1e-300];

/** A deterministic pseudorandom number in [0, 1). */
function chance(row: number): number {
  let mixed = Math.imul(row + 1, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b);
  return ((mixed ^ (mixed >>> 13)) >>> 0) / 2 ** 32;
}

/** The integer from which a row's values of all types are derived. */
function shape(row: number): number {
  if (row < 10) return 7;
  if (row < 30) return Math.floor(chance(row) * 2000) - 1000;
  if (row < 40) return 0;
  if (row < 90) return Math.floor(chance(row) * 200_000) - 100_000;
  if (row < 130) return -42;
  if (row < 190) return row * 3;
  if (row < 250) return Math.floor(chance(row >> 2) * 16);
  return -Math.floor(chance(row) * 100);
}

function bitsOf(type: string, value: number): string {
  const bytes = Buffer.alloc(type === "FLOAT" ? 4 : 8);
  if (type === "FLOAT") bytes.writeFloatBE(value);
  else bytes.writeDoubleBE(value);
  return bytes.toString("hex");
}

export const isFloat = (type: string): boolean => type === "FLOAT" || type === "DOUBLE";
const isWhole = (type: string): boolean => ["INT32", "INT64", "TIMESTAMP"].includes(type);
const maxOf = (type: string): bigint => (type === "INT32" ? 2n ** 31n : 2n ** 63n) - 1n;

function ordinary(type: string, number: number): string {
  if (type === "BOOLEAN") return String(number % 2 !== 0);
  if (isWhole(type)) return String(number);
  if (isFloat(type)) return bitsOf(type, number / 100);
  if (type === "DATE") return new Date(Date.UTC(2024, 1, 29 + number)).toISOString().slice(0, 10).replaceAll("-", "");
  if (type === "TEXT" || type === "STRING") return hexOf(TEXTS[Math.abs(number) % 16] ?? `v${number % 50}`);
  return number === 0 ? "" : `ff01${((number & 0xff) | 0x10).toString(16)}`;
}

function extremes(type: string): string[] {
  if (type === "DATE") return ["10000101", "99991231", "19700101"];
  if (isFloat(type)) {
    const all = [...(type === "FLOAT" ? FLOATS : DOUBLES), Infinity, -Infinity, -0, 0, Math.PI, 1 / 3, -Math.E];
    return all.map((value) => bitsOf(type, value));
  }
  if (!isWhole(type))
    return type === "BOOLEAN" ? [] : [hexOf("long ".repeat(30)), ...(type === "BLOB" ? ["00ff00"] : [])];
  const max = maxOf(type);
  return [max, -max, max, 0n, -max, -1n, max - 1n, max / 3n, -max / 7n, max / 1000n, 1n].map(String);
}

function around(type: string, middle: readonly string[]): string[] {
  return [ordinary(type, 150), ordinary(type, -225), ...middle, ordinary(type, 7), ordinary(type, 0)];
}

/** Returns values in the drivers' format, or none if the list does not apply to the type. */
export function valuesOf(type: string, list: List): string[] {
  const rows = Array.from({ length: ROWS }, (_, row) => row);
  switch (list) {
    case "mild":
      return rows.map((row) => ordinary(type, shape(row)));
    case "common": {
      const own = extremes(type);
      return rows.map((row) => own[row - 270] ?? ordinary(type, shape(row)));
    }
    case "steps":
      return rows.map((row) => ordinary(type, (row + Math.floor(row / 37) * 2) * 5 - 100));
    case "positive":
      return isFloat(type) ? rows.map((row) => ordinary(type, Math.abs(shape(row)) + 1)) : [];
    case "nans":
      return isFloat(type) ? around(type, [bitsOf(type, Number.NaN)]) : [];
    case "min":
      return isWhole(type) ? around(type, [String(-maxOf(type) - 1n)]) : [];
    case "overflow": {
      const large = (type === "FLOAT" ? [3e7, -3e7, 3e9] : [1e17, -1e17, 1e19]).map((value) => bitsOf(type, value));
      return isFloat(type) ? around(type, [...large, ...extremes(type)]) : [];
    }
  }
}
