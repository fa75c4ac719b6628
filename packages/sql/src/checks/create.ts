import type { IToken } from "chevrotain";
import type { Expression, InsertStatement, ParseOptions, Place, TimeExpression } from "../ast/ast.ts";
import { timeLimitOf } from "../ast/expressions.ts";
import { exactPathOf, measurementOf, type Operand, placeOf, timeOf, typedLiteralOf } from "../grammar/operand.ts";
import { Fault, K, quote, refuse } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { areComparable, shiftTime, ticksOf } from "../time/times.ts";

/** A row of INSERT, as written. */
export interface Row {
  readonly values: readonly Operand[];
  readonly place: Place;
}

/** Builds an INSERT statement. Each row must have a value for each column. */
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

/** Keeps only the last occurrence of a repeated column. No dialect allows a repeated time column. */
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
    if (seen.has(key)) throw new Fault("SQL_SEMANTIC", placeOf(column), `column ${quote(name)} is given twice`);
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

/** Returns the inclusive time range selected by comparisons joined with AND. `place` is the condition's position. */
export function timeRangeOf(condition: Expression | undefined, place: Place): Readonly<TimeRange> {
  const range: TimeRange = { from: undefined, to: undefined };
  if (condition === undefined) return range;
  narrow(range, condition, place);
  const { from, to } = range;
  if (from !== undefined && to !== undefined && areComparable(from, to) && ticksOf(from) > ticksOf(to))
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
    refuse(place, "DELETE takes one time range: <, <=, =, >= and > joined by AND", { rule: "deleteRange" });
  }
}

/**
 * Returns the tighter of two bounds: the later one for direction 1, the earlier one for -1. `other` is undefined if it
 * overflowed the time range.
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
    throw new Fault("SQL_SEMANTIC", place, "DELETE cannot use both now() and a fixed time for the same bound");
  }
  if (!areComparable(bound, other))
    refuse(place, "DELETE cannot combine a calendar time such as today() with another time for the same bound");
  const isLater = ticksOf(other) > ticksOf(bound);
  return isLater === (direction === 1) ? other : bound;
}

function empty(place: Place): Fault {
  return new Fault("SQL_SEMANTIC", place, "the time range to delete is empty");
}
