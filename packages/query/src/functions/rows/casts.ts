import { assert, RingtideError, utf8Bytes } from "@ringtide/common";
import {
  blobBytes,
  blobText,
  columnFromValues,
  DataType,
  type FixedType,
  hasBytes,
  isBytesType,
  isDate,
  SeriesType,
  seriesTypeNamed,
  storedType,
  typeName,
  type Value,
  valuesIn,
  valuesOver,
  valueText,
} from "@ringtide/tsfile";
import { type Computation, type Kernel, ofColumns, type Preparation, withoutUnfit } from "../kernel.ts";
import { doublesIn, halvesOf } from "../numbers.ts";
import { valueOfText } from "../value-text.ts";

/** Implements CAST. Fractions are truncated. An unconvertible value becomes null, so one bad row fails no query. */
export const cast: Preparation = ([input], parameters) => {
  assert(input !== undefined, "cast has an input");
  const type = seriesTypeNamed(parameters.get("type") ?? "");
  const [from, to] = [storedType(input.type), storedType(type)];
  const isOfTimes = [input.type, type].every((one) => one === SeriesType.DATE || one === SeriesType.TIMESTAMP);
  if (input.type !== type && (isOfTimes || (to === DataType.BLOB && !isBytesType(from))))
    throw new RingtideError(
      "SQL_SEMANTIC",
      `${input.name} is ${typeName(input.type)}: it cannot be cast to ${typeName(type)}`,
    );
  const ticks = input.constant?.kind === "text" ? input.constant.ticks : undefined;
  if (type === SeriesType.TIMESTAMP && ticks !== undefined) return oneByOne(type, () => ticks);
  if (input.type === type) return isBytesType(from) ? oneByOne(type, (value) => value) : ofColumns([0], copy);
  if (isBytesType(from) || isBytesType(to)) {
    return oneByOne(type, (value) => {
      const text = textOf(input.type, value);
      return text === undefined ? undefined : valueOfText(type, text);
    });
  }
  if (type === SeriesType.DATE) return oneByOne(type, (value) => (isDate(Number(value)) ? Number(value) : undefined));
  return from === to ? ofColumns([0], copy) : { ...ofColumns([0], CONVERSIONS[to]), doubles: [0] };
};

/** Converts value by value, for texts and dates. If `convert` returns undefined, the row is null. */
function oneByOne(type: SeriesType, convert: (value: Value) => Value | undefined): Computation {
  return ofColumns([0], ([column]) => {
    assert(column !== undefined, "the input column exists");
    return columnFromValues(
      type,
      valuesIn(column).map((value) => (value === null ? null : convert(value))),
    );
  });
}

/** Formats a value as text. A BLOB is decoded as UTF-8, and gives undefined if it is not valid UTF-8. */
function textOf(type: SeriesType, value: Value): string | undefined {
  if (type !== DataType.BLOB) return Object.is(value, -0) ? "-0.0" : valueText(type, value);
  const text = UTF8.decode(blobBytes(String(value)));
  return blobText(utf8Bytes(text)) === value ? text : undefined;
}

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

const copy: Kernel = ([column]) => {
  assert(column !== undefined && !hasBytes(column), "the column has a fixed-width type");
  return { ...valuesOver(column.type, column.values.slice().buffer), present: column.present };
};

const CONVERSIONS: Readonly<Record<FixedType, Kernel>> = {
  [DataType.BOOLEAN]: ([column]) => {
    const numbers = doublesIn(column);
    const values = new Uint8Array(numbers.length);
    for (let i = 0; i < values.length; i++) values[i] = numbers[i] === 0 ? 0 : 1;
    return { type: DataType.BOOLEAN, values, present: column?.present };
  },
  [DataType.INT32]: ([column]) => {
    const numbers = doublesIn(column);
    const values = new Int32Array(numbers.length);
    const fits = new Uint8Array(numbers.length);
    for (let i = 0; i < values.length; i++) {
      const whole = Math.trunc(numbers[i] as number);
      values[i] = whole;
      fits[i] = whole >= -(2 ** 31) && whole < 2 ** 31 ? 1 : 0;
    }
    return { type: DataType.INT32, values, present: withoutUnfit(column?.present, fits) };
  },
  [DataType.INT64]: ([column]) => {
    const numbers = doublesIn(column);
    const values = new BigInt64Array(numbers.length);
    const halves = halvesOf(values);
    const fits = new Uint8Array(numbers.length);
    for (let i = 0; i < fits.length; i++) {
      const whole = Math.trunc(numbers[i] as number);
      const high = Math.floor(whole / 2 ** 32);
      halves[2 * i] = whole - high * 2 ** 32;
      halves[2 * i + 1] = high;
      fits[i] = whole >= -(2 ** 63) && whole < 2 ** 63 ? 1 : 0;
    }
    return { type: DataType.INT64, values, present: withoutUnfit(column?.present, fits) };
  },
  [DataType.FLOAT]: ([column]) => {
    const numbers = doublesIn(column);
    const values = new Float32Array(numbers);
    const fits = new Uint8Array(numbers.length);
    for (let i = 0; i < fits.length; i++)
      fits[i] = Math.abs(values[i] as number) === Infinity && Math.abs(numbers[i] as number) !== Infinity ? 0 : 1;
    return { type: DataType.FLOAT, values, present: withoutUnfit(column?.present, fits) };
  },
  [DataType.DOUBLE]: ([column]) => ({
    type: DataType.DOUBLE,
    values: doublesIn(column).slice(),
    present: column?.present,
  }),
};
