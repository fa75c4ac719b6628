import type { IToken } from "chevrotain";
import type {
  CreateTimeseriesStatement,
  Expression,
  InsertStatement,
  ParseOptions,
  PathText,
  Place,
  TimeExpression,
} from "./ast.ts";
import { DATA_TYPES, type TypeName } from "./data-types.ts";
import { seriesIn, timeLimitOf } from "./expressions.ts";
import { exactPathOf, measurementOf, type Operand, placeOf, timeOf, typedLiteralOf, unquote } from "./operand.ts";
import { OWN_SYNTAX } from "./syntax.ts";
import { shiftTime, ticksOf } from "./times.ts";
import { DoubleQuoted, Fault, Identifier, K, quote, SingleQuoted } from "./tokens.ts";

/** One property, such as `ENCODING=RLE`. */
export interface Property {
  readonly key: IToken;
  readonly value: IToken;
}

const ENCODINGS = [
  "PLAIN",
  "PLAIN_DICTIONARY",
  "DICTIONARY",
  "RLE",
  "DIFF",
  "TS_2DIFF",
  "BITMAP",
  "GORILLA_V1",
  "REGULAR",
  "GORILLA",
  "FREQ",
  "ZIGZAG",
] as const;
const COMPRESSIONS = ["UNCOMPRESSED", "SNAPPY", "GZIP", "LZ4"] as const;

/** Properties of IoTDB that change what is stored, and so cannot be ignored. */
const REFUSED = new Set(["LOSS", "COMPDEV", "COMPMINTIME", "COMPMAXTIME", "TAGS", "ATTRIBUTES"]);

/** With how many digits some encodings of IoTDB store decimals. Ours store the value. */
const DIGITS = "MAX_POINT_NUMBER";

/** What a statement says of a new series. `type` is the data type of the short form (`CREATE TIMESERIES path DOUBLE`). */
export interface SeriesDefinition {
  readonly type: TypeName | undefined;
  readonly properties: readonly Property[];
}

/** The path of a series that is created with others of its device. */
export function alignedPathOf(device: IToken, measurement: IToken): string {
  return `${exactPathOf(device, "device")}.${measurementOf(measurement)}`;
}

/** Builds the statement. Errors about the whole series point at `name`. */
export function buildCreateTimeseries(
  name: IToken,
  path: string,
  { type, properties }: SeriesDefinition,
): CreateTimeseriesStatement {
  let [dataType, encoding, compression]: (string | undefined)[] = [type];
  for (const { key, value } of properties) {
    if (isDigits(key)) checkDigits(value);
    else if (key.tokenType === K.DATATYPE) dataType = oneOf(DATA_TYPES, "data type", value, key, dataType);
    else if (key.tokenType === K.ENCODING) encoding = oneOf(ENCODINGS, "encoding", value, key, encoding);
    else compression = oneOf(COMPRESSIONS, "compression", value, key, compression);
  }
  const known = DATA_TYPES.find((each) => each === dataType);
  if (known === undefined) {
    throw new Fault(
      "SQL_SEMANTIC",
      placeOf(name),
      "the data type is missing: add WITH DATATYPE=… behind the path",
      DATA_TYPES,
    );
  }
  return { kind: "createTimeseries", path, type: known, encoding, compression };
}

function isDigits(key: IToken): boolean {
  return key.image.toUpperCase() === DIGITS;
}

function checkDigits(value: IToken): void {
  if (/^(['"]?)\d+\1$/.test(value.image)) return;
  throw new Fault("SQL_SEMANTIC", placeOf(value), `${DIGITS} is a whole number from 0 on`);
}

function oneOf<T extends string>(
  known: readonly T[],
  what: string,
  value: IToken,
  key: IToken,
  earlier: string | undefined,
): T {
  if (earlier !== undefined) throw new Fault("SQL_SEMANTIC", placeOf(key), `the ${what} is given twice`);
  const isQuoted = value.tokenType === SingleQuoted || value.tokenType === DoubleQuoted;
  const name = (isQuoted ? unquote(value) : value.image).toUpperCase();
  const match = known.find((each) => each === name);
  if (match !== undefined) return match;
  throw new Fault(
    "SQL_SEMANTIC",
    placeOf(value),
    `unknown ${what} ${quote(value.image)}: known are ${known.join(", ")}`,
    known,
  );
}

/** Refuses a key that is neither one of the keywords DATATYPE, ENCODING, COMPRESSION and COMPRESSOR nor the number of digits. */
export function checkPropertyKey(key: IToken): void {
  if (key.tokenType !== Identifier || isDigits(key)) return;
  const name = key.image.toUpperCase();
  if (REFUSED.has(name)) throw new Fault("UNSUPPORTED", placeOf(key), `${name} is not supported in this version`);
  const known = [...DATA_TYPES, "DATATYPE", "ENCODING", "COMPRESSION", "COMPRESSOR", DIGITS];
  const message = `${quote(key.image)} is neither a data type nor a property: known are ${known.join(", ")}`;
  throw new Fault("SQL_SEMANTIC", placeOf(key), message, known);
}

/** A row as written. */
export interface Row {
  readonly values: readonly Operand[];
  readonly place: Place;
}

/** Builds the statement. Each row must have a value for each column. */
export function buildInsert(
  device: IToken,
  columns: readonly IToken[],
  rows: readonly Row[],
  options: ParseOptions,
): InsertStatement {
  if ((options.syntax ?? OWN_SYNTAX).allowsTwins && hasTwins(columns))
    return buildInsert(device, ...withoutTwins(columns, rows), options);
  const timeColumn = columns.findIndex(isTime);
  const measurements = measurementsOf(columns);
  const last = columns.at(-1);
  if (measurements.length === 0 && last !== undefined) {
    throw new Fault("SQL_SEMANTIC", placeOf(last), "INSERT needs at least one measurement besides the time");
  }
  return {
    kind: "insert",
    device: exactPathOf(device, "device"),
    measurements,
    rows: rows.map((row, index) => {
      if (row.values.length !== columns.length) throw wrongCount(row, index, columns.length);
      return rowOf(row, timeColumn, options);
    }),
  };
}

function hasTwins(columns: readonly IToken[]): boolean {
  const series = columns.filter((column) => !isTime(column));
  return new Set(series.map(({ image }) => image)).size < series.length;
}

/** The last value of a column that stands several times counts. A row has one time in all releases. */
function withoutTwins(columns: readonly IToken[], rows: readonly Row[]): [readonly IToken[], readonly Row[]] {
  const isLast = (_: unknown, i: number) => {
    const column = columns[i];
    return column === undefined || isTime(column) || columns.findLastIndex(({ image }) => image === column.image) === i;
  };
  return [columns.filter(isLast), rows.map((row) => ({ ...row, values: row.values.filter(isLast) }))];
}

function isTime(column: IToken): boolean {
  return column.tokenType === K.TIME || column.tokenType === K.TIMESTAMP;
}

function measurementsOf(columns: readonly IToken[]): string[] {
  const measurements: string[] = [];
  const seen = new Set<string>();
  for (const column of columns) {
    const name = isTime(column) ? "time" : measurementOf(column);
    const key = isTime(column) ? "" : name;
    if (seen.has(key)) throw new Fault("SQL_SEMANTIC", placeOf(column), `column ${quote(name)} stands twice`);
    seen.add(key);
    if (key !== "") measurements.push(name);
  }
  return measurements;
}

function rowOf(row: Row, timeColumn: number, options: ParseOptions): InsertStatement["rows"][number] {
  const values: InsertStatement["rows"][number]["values"][number][] = [];
  let time: TimeExpression | undefined;
  for (const [column, operand] of row.values.entries()) {
    if (column === timeColumn) time = timeOf(operand, options);
    else if (operand.kind === "time" && operand.time.kind === "now") values.push(operand.time);
    else values.push(typedLiteralOf(operand, options));
  }
  return { time, values, place: row.place };
}

function wrongCount(row: Row, index: number, columns: number): Fault {
  const values = row.values.length;
  return new Fault(
    "SQL_SEMANTIC",
    row.place,
    `row ${index + 1} has ${values} ${values === 1 ? "value" : "values"} for ${columns} ${columns === 1 ? "column" : "columns"}`,
  );
}

interface TimeRange {
  from: TimeExpression | undefined;
  to: TimeExpression | undefined;
}

/**
 * The time range that is left by comparisons joined with AND. Both bounds belong to it. `place` is the place of the
 * condition.
 */
export function timeRangeOf(condition: Expression | undefined, place: Place): Readonly<TimeRange> {
  const range: TimeRange = { from: undefined, to: undefined };
  if (condition === undefined) return range;
  const series: PathText | undefined = seriesIn(condition)[0];
  if (series !== undefined) throw new Fault("SQL_SEMANTIC", series.place, "the WHERE of DELETE can only be about time");
  narrow(range, condition, place);
  const { from, to } = range;
  if (from?.kind === to?.kind && from !== undefined && to !== undefined && ticksOf(from) > ticksOf(to))
    throw empty(place);
  return range;
}

function narrow(range: TimeRange, condition: Expression, place: Place): void {
  const limit = timeLimitOf(condition);
  if (condition.kind === "call" && condition.function === "and") {
    for (const input of condition.inputs) narrow(range, input, place);
  } else if (limit !== undefined && limit.comparison !== "!=") {
    const { comparison, time } = limit;
    if (comparison !== "<" && comparison !== "<=") {
      range.from = tighter(range.from, comparison === ">" ? shiftTime(time, 1n) : time, 1, place);
    }
    if (comparison !== ">" && comparison !== ">=") {
      range.to = tighter(range.to, comparison === "<" ? shiftTime(time, -1n) : time, -1, place);
    }
  } else {
    throw new Fault("SQL_SEMANTIC", place, "DELETE takes one range of time: <, <=, =, >= and > joined by AND");
  }
}

/**
 * The tighter one of two bounds: the later one for direction 1, the earlier one for -1. `other` is undefined when it
 * lies beyond all times.
 */
function tighter(
  bound: TimeExpression | undefined,
  other: TimeExpression | undefined,
  direction: 1 | -1,
  place: Place,
): TimeExpression {
  if (other === undefined) throw empty(place);
  if (bound === undefined) return other;
  if (bound.kind !== other.kind) {
    throw new Fault("SQL_SEMANTIC", place, "DELETE cannot bound the same side by now() and by a fixed time");
  }
  const isLater = ticksOf(other) > ticksOf(bound);
  return isLater === (direction === 1) ? other : bound;
}

function empty(place: Place): Fault {
  return new Fault("SQL_SEMANTIC", place, "the range of time to delete is empty");
}
