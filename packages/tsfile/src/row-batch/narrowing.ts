import { widthOf } from "../columns.ts";
import type { RowLayout } from "../row-layout.ts";
import { storedType } from "../series-types.ts";
import { ERA_SPAN } from "../times.ts";
import { DataType } from "../types.ts";
import { ERA_SHIFT, MAX_BASE, type Narrowing, type NarrowTime, POWERS_OF_TEN, RowFormat, TWO_32 } from "./format.ts";

/** For fewer rows, a format of their own would take more space than it saves. */
const MIN_NARROW_ROWS = 32;
/** With a base up to this, no narrow time can lie beyond its era. */
export const MAX_TIME_BASE = Number(ERA_SPAN) - TWO_32;

/** The 8-byte cells of a `RowBuilder`. An integer takes two words, low half first. */
export interface Cells {
  readonly doubles: Float64Array;
  readonly words: Int32Array;
}

/**
 * Returns the smallest format from which these rows come back with the same bits. `starts` has the first cell of each
 * row. Its time follows its values.
 */
export function formatFor(layout: RowLayout, starts: readonly number[], cells: Cells): RowFormat {
  if (starts.length < MIN_NARROW_ROWS) return RowFormat.full(layout);
  const narrowings = layout.types.map(storedType).map((type, column) => {
    let found: Narrowing | undefined;
    if (type === DataType.INT32 || type === DataType.INT64) found = narrowIntegers(cells.words, starts, column);
    else if (type === DataType.FLOAT || type === DataType.DOUBLE)
      found = narrowReals(cells.doubles, starts, column, type === DataType.FLOAT);
    return found !== undefined && found.width < widthOf(type) ? found : undefined;
  });
  return new RowFormat(layout, narrowTimes(cells.words, starts, layout.types.length), narrowings);
}

function narrowing(min: number, max: number, exponent: number, maxBase = MAX_BASE): Narrowing | undefined {
  const range = max - min;
  if (!(Math.abs(min) <= maxBase && range < TWO_32)) return undefined;
  const width = range === 0 ? 0 : range < 0x100 ? 1 : range < 0x10000 ? 2 : 4;
  return { width, base: min, exponent };
}

function narrowTimes(words: Int32Array, starts: readonly number[], column: number): NarrowTime | undefined {
  const era = (words[2 * ((starts[0] as number) + column) + 1] as number) >> ERA_SHIFT;
  const { min, max } = boundsOf(words, starts, column, era << ERA_SHIFT);
  const found = min < 0 ? undefined : narrowing(min, max, 0, MAX_TIME_BASE);
  return found && { ...found, era };
}

/** An integer that a double would round is far beyond MAX_BASE, so its column keeps the full width. */
function narrowIntegers(words: Int32Array, starts: readonly number[], column: number): Narrowing | undefined {
  const { min, max } = boundsOf(words, starts, column, 0);
  return narrowing(min, max, 0);
}

/** Returns the least and the greatest integer of a column, after subtracting `highBase` from their upper halves. */
function boundsOf(
  words: Int32Array,
  starts: readonly number[],
  column: number,
  highBase: number,
): { readonly min: number; readonly max: number } {
  const bounds = { min: Number.POSITIVE_INFINITY, max: Number.NEGATIVE_INFINITY };
  for (let i = 0; i < starts.length; i++) {
    const cell = (starts[i] as number) + column;
    const value = ((words[2 * cell + 1] as number) - highBase) * TWO_32 + ((words[2 * cell] as number) >>> 0);
    if (value < bounds.min) bounds.min = value;
    if (value > bounds.max) bounds.max = value;
  }
  return bounds;
}

/** Tries one exponent after the other, because most values fail at once with one that is too small. */
function narrowReals(
  doubles: Float64Array,
  starts: readonly number[],
  column: number,
  isFloat: boolean,
): Narrowing | undefined {
  for (let exponent = 0; exponent < POWERS_OF_TEN.length; exponent++) {
    const scale = POWERS_OF_TEN[exponent] as number;
    let min = Number.POSITIVE_INFINITY;
    let max = Number.NEGATIVE_INFINITY;
    let i = 0;
    for (; i < starts.length; i++) {
      const value = doubles[(starts[i] as number) + column] as number;
      const integer = scaled(value, scale);
      if ((isFloat ? Math.fround(integer / scale) : integer / scale) !== value) break;
      if (Object.is(value, -0)) return undefined;
      if (integer < min) min = integer;
      if (integer > max) max = integer;
    }
    if (i === starts.length) return narrowing(min, max, exponent);
  }
  return undefined;
}

export function scaled(value: number, scale: number): number {
  return Math.floor(value * scale + 0.5);
}
