import { type Column, DataType, isPresent, SeriesType, type Value, valueAt } from "@ringtide/tsfile";
import { comesBefore, comparerOf } from "./order.ts";

/** The minimum and maximum of a column, as texts. */
export interface TextExtremes {
  readonly least: string;
  readonly greatest: string;
  /** True if the texts are `false` and `true`, which sort like the boolean values. */
  readonly isBoolean: boolean;
}

/** True for types whose minimum and maximum are not in the block statistics. */
export function isRankedByRows(type: SeriesType): boolean {
  return type === SeriesType.STRING || type === DataType.TEXT || type === DataType.BOOLEAN;
}

/** Returns the minimum or maximum in the column's own type. */
export function extremeOf(texts: TextExtremes | undefined, which: "least" | "greatest"): Value | undefined {
  return texts?.isBoolean === true ? texts[which] === "true" : texts?.[which];
}

export function lesserText(a: string, b: string): string {
  return comesBefore(b, a) ? b : a;
}

export function greaterText(a: string, b: string): string {
  return comesBefore(a, b) ? b : a;
}

/** Extends `before` with rows [from, to), at least one of which must be non-null. */
export function withTextsOf(before: TextExtremes | undefined, column: Column, from: number, to: number): TextExtremes {
  const compare = comparerOf(column);
  let [leastRow, greatestRow] = [-1, -1];
  for (let row = from; row < to; row++) {
    if (!isPresent(column, row)) continue;
    if (leastRow < 0 || compare(row, leastRow) < 0) leastRow = row;
    if (greatestRow < 0 || compare(row, greatestRow) > 0) greatestRow = row;
  }
  const [least, greatest] = [String(valueAt(column, leastRow)), String(valueAt(column, greatestRow))];
  return joinTexts(before, { least, greatest, isBoolean: column.type === DataType.BOOLEAN });
}

export function joinTexts(before: TextExtremes | undefined, other: TextExtremes): TextExtremes {
  if (before === undefined) return other;
  return {
    ...before,
    least: lesserText(before.least, other.least),
    greatest: greaterText(before.greatest, other.greatest),
  };
}
