import { callOf, type Expression } from "@ringtide/sql";
import type { Answer, ResultRow } from "../clauses.ts";
import { columnOf } from "../expand.ts";
import { differenceBetween } from "../expected-answer.ts";
import { type Cell, type Row, valueIn } from "../expressions.ts";
import { withSeriesColumns } from "../series-columns.ts";
import { SERIES_RULES } from "../series-functions.ts";
import { Unspecified } from "./unspecified.ts";

/* In a tag set, several rows can have the same time, and their order is unspecified. */

export interface TiedAnswer extends Answer {
  /** For each row, all rows of its set and time, including those that LIMIT and OFFSET remove. */
  readonly ties?: readonly (readonly ResultRow[])[];
}

/** Of the results that `expected` allows, returns the one that is closest to `actual`. */
export function closestTo(actual: Answer, expected: TiedAnswer): Answer {
  const { ties } = expected;
  if (ties === undefined) return expected;
  const unused = new Map(ties.map((tied) => [tied, [...tied]]));
  const alone = (row: ResultRow | undefined): Answer => ({ names: [], types: [], rows: row ? [row] : [] });
  const rows = ties.flatMap((tied, at) => {
    const left = unused.get(tied) ?? [];
    const same = left.findIndex((row) => differenceBetween(alone(actual.rows[at]), alone(row)) === undefined);
    return left.splice(Math.max(same, 0), 1);
  });
  return { ...expected, rows };
}

/** Throws unless the expressions have the same values in all rows of a time, so that their order does not matter. */
export function requireInterchangeable(rows: readonly Row[], expressions: readonly Expression[]): void {
  for (const [at, row] of rows.entries()) {
    const before = rows[at - 1];
    if (before?.time !== row.time) continue;
    if (expressions.some((one) => !Object.is(valueIn(one, row).value, valueIn(one, before).value)))
      throw new Unspecified("the order of rows with the same time decides");
  }
}

const OF_FIRST_ROWS = /^(?:non_negative_)?(?:diff|difference|derivative)$/;
const INPUT = "#input";

/** Keeps the first value of each time, and the rows without a value. */
function withoutRepeatedValues(rows: readonly Row[], input: Expression): readonly Row[] {
  const valued = rows.filter((row) => valueIn(input, row).value !== null);
  const repeated = new Set(valued.filter(({ time }, at) => valued[at - 1]?.time === time));
  return rows.filter((row) => !repeated.has(row));
}

/** Like `withSeriesColumns`, for rows whose times may repeat. */
export function withPrecedingRows(
  expressions: readonly Expression[],
  rows: readonly Row[],
): { readonly expressions: readonly Expression[]; readonly rows: readonly Row[] } {
  let left = rows;
  let count = 0;
  const added = (cellOf: (row: Row) => Cell): Expression => {
    const name = `#${count++} of set`;
    left = left.map((row) => {
      const cell = cellOf(row);
      return { time: row.time, series: { get: (one) => (one === name ? cell : row.series.get(one)) } };
    });
    return columnOf(name);
  };
  const replaced = (part: Expression, skipsRepeats = true): Expression => {
    if (part.kind !== "call") return part;
    const call = { ...part, inputs: part.inputs.map((input) => replaced(input)) };
    const [input, ...others] = call.inputs;
    if (!(call.function in SERIES_RULES) || input === undefined) return call;
    // Every row has a time difference, which is 0 if its time repeats.
    if (call.function === "time_difference") {
      const times = added((row) => ({ type: "INT64", value: valueIn(input, row).value === null ? null : row.time }));
      return replaced(callOf("difference", [times]), false);
    }
    const usesFirstRows = skipsRepeats && OF_FIRST_ROWS.test(call.function);
    const kept = usesFirstRows ? withoutRepeatedValues(left, input) : left;
    // Derivatives need distinct times. The other functions ignore times, so the row's number can identify it.
    const usesTimes = call.function.endsWith("derivative");
    const used = usesTimes ? kept.filter((row) => valueIn(input, row).value !== null) : kept;
    const inputs = used.map((row, at): Row => {
      return { time: usesTimes ? row.time : BigInt(at), series: new Map([[INPUT, valueIn(input, row)]]) };
    });
    const computed = withSeriesColumns([{ ...call, inputs: [columnOf(INPUT), ...others] }], inputs);
    const cells = computed.rows.map((row) => valueIn(computed.expressions[0] as Expression, row));
    const cellOf = new Map(used.map((row, at) => [row, cells[at]]));
    return added((row) => cellOf.get(row) ?? { type: usesTimes ? "DOUBLE" : (cells[0]?.type ?? "TEXT"), value: null });
  };
  return { expressions: expressions.map((one) => replaced(one)), rows: left };
}
