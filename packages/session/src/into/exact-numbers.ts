import { type Column, columnFromValues, DataType, type Typed, type Value, valuesIn } from "@ringtide/tsfile";

const NUMBERS: readonly DataType[] = [DataType.INT32, DataType.INT64, DataType.FLOAT, DataType.DOUBLE];

export function isNumeric({ type, meaning }: Typed): boolean {
  return meaning === undefined && NUMBERS.includes(type);
}

/** Converts numbers to another numeric type. Those that would change become null, and `unfit` is the first of them. */
export function exactNumbers(
  column: Column,
  type: DataType,
): { readonly column: Column; readonly unfit: Value | undefined } {
  let unfit: Value | undefined;
  const values = valuesIn(column).map((value) => {
    if (value === null) return null;
    const number = Number(value);
    if (fits(number, type) && (typeof value !== "bigint" || BigInt(number) === value)) return number;
    unfit ??= value;
    return null;
  });
  return { column: columnFromValues(type, values), unfit };
}

function fits(number: number, type: DataType): boolean {
  if (type === DataType.INT32) return number === (number | 0);
  // A larger integer may have been rounded when it was widened to DOUBLE.
  if (type === DataType.INT64) return Number.isSafeInteger(number);
  return type === DataType.DOUBLE || Object.is(Math.fround(number), number);
}
