import type { Call, Expression, SelectStatement } from "@ringtide/sql";
import { type AggregatedRow, aggregated, aggregateType, integralsIn, sumOf } from "./aggregates.ts";
import type { Operand } from "./expand.ts";
import { type Cell, type Row, valueIn } from "./expressions.ts";
import { cutRows } from "./row-windows.ts";
import { withSeriesColumns } from "./series-columns.ts";
import { type Window, windowsOf } from "./windows.ts";

export interface Aggregate extends Operand {
  readonly call: Call;
  /** The input expressions: one list, or several if GROUP BY LEVEL combines series. */
  readonly inputs: readonly (readonly Expression[])[];
}

/** Options for computing windows. */
export interface Place {
  readonly zone: string;
  /** Selects the windows inside the GROUP BY range, or those before or after it, nearest first. */
  readonly side: "before" | "inside" | "after";
  /** Perturbs a sum within its rounding error. `size` is the sum of the absolute values of its terms. */
  readonly nearly: (sum: number, size: number) => number;
  /**
   * IoTDB pairs the series of different devices, counts runs with every `count_if`, and with ORDER BY TIME DESC counts
   * row-based windows from the last row.
   */
  readonly isIotdb: boolean;
  /** The windows of GROUP BY time(). Rows after the last one are not read. */
  readonly clock?: readonly Window[] | undefined;
}

/** Describes the series that the rows come from. */
interface SeriesOfRows {
  readonly types: ReadonlyMap<string, Cell["type"]>;
  readonly isThere: (aggregate: Aggregate) => boolean;
}

/** Returns one row, or one per window, with the aggregates as its columns. */
export function aggregateRows(
  read: readonly Row[],
  aggregates: readonly Aggregate[],
  statement: SelectStatement & { readonly decider: Expression | undefined },
  { types, isThere, ...place }: Place & SeriesOfRows,
): readonly Row[] {
  const empty = { get: (name: string): Cell => ({ type: types.get(name) ?? "TEXT", value: null }) };
  // Multi-point functions see all rows, across window boundaries.
  const written = [
    ...aggregates.flatMap(({ inputs }) => inputs.flat()),
    ...(statement.decider ? [statement.decider] : []),
  ];
  const end = place.clock?.at(-1)?.stop;
  const { rows, expressions } = withSeriesColumns(
    written,
    end === undefined ? read : read.filter(({ time }) => time < end),
  );
  const computed = (one: Expression) => expressions[written.indexOf(one)] as Expression;
  // A row of nulls is enough to determine the types.
  const [sample] = withSeriesColumns(written, [{ time: 0n, series: empty }]).rows as [Row];
  const decider = statement.decider && computed(statement.decider);
  const windows = windowsIn(rows, { ...statement, decider }, place);
  const columns = aggregates.map((aggregate) => {
    const { name } = aggregate;
    const call = place.isIotdb ? countingRuns(aggregate.call) : aggregate.call;
    const inputs = aggregate.inputs.map((list) => list.map(computed));
    const [first] = inputs[0] ?? [];
    const type = aggregateType(call, first === undefined ? "TEXT" : valueIn(first, sample).type);
    const cells = new Map(
      rows.map((row) => [
        row,
        inputs.map((list) => ({ time: row.time, inputs: list.map((one) => valueIn(one, row)) })),
      ]),
    );
    const valuesOf = (picked: (ofSeries: readonly AggregatedRow[]) => readonly AggregatedRow[]) =>
      windowValues(
        call,
        windows.map(({ span, rows: inside }) => ({
          span,
          rows: inside.flatMap((row) => picked(cells.get(row) ?? [])),
        })),
        place,
      );
    if (!isThere(aggregate)) return { name, type, values: [] };
    if (call.function !== "count_if" && call.function !== "integral")
      return { name, type, values: valuesOf((all) => all) };
    // Each series of a level has its own runs, or its own line.
    const ofSeries = inputs.map((_, at) => valuesOf((all) => all.slice(at, at + 1)));
    return {
      name,
      type,
      values: windows.map((_, at) =>
        total(
          ofSeries.flatMap((own) => own[at] ?? []),
          place,
        ),
      ),
    };
  });
  return windows.map(({ time }, at) => {
    const cells = columns.map(({ name, type, values }) => [name, { type, value: values[at] ?? null }] as const);
    return { time, series: new Map(cells) };
  });
}

function countingRuns(call: Call): Call {
  if (call.function !== "count_if") return call;
  return { ...call, parameters: new Map([["keep", ">=1"], ...(call.parameters ?? [])]) };
}

function windowValues(
  call: Call,
  windows: readonly { readonly span: Span | undefined; readonly rows: readonly AggregatedRow[] }[],
  { nearly }: Place,
): readonly Cell["value"][] {
  const timed = windows.flatMap(({ span, rows }) => (span === undefined ? [] : [{ ...span, rows }]));
  const areAdjacent = timed.length > 0 && timed.every(({ start }, at) => start === (timed[at - 1]?.stop ?? start));
  if (call.function === "integral" && areAdjacent) return integralsIn(call, timed, nearly);
  return windows.map(({ rows }) => aggregated(call, rows, nearly));
}

export function total(values: readonly NonNullable<Cell["value"]>[], { nearly }: Pick<Place, "nearly">): Cell["value"] {
  if (values.length === 0) return null;
  if (typeof values[0] === "bigint") return values.reduce<bigint>((sum, value) => sum + BigInt(value), 0n);
  return sumOf(values.map(Number), nearly);
}

type Span = Omit<Window, "label">;

interface WindowRows {
  readonly time: bigint;
  /** Set for time windows. */
  readonly span?: Span;
  readonly rows: readonly Row[];
}

/** Returns the rows of each window, in time order. */
function windowsIn(
  rows: readonly Row[],
  { groupBy, groupByRows, decider, descending }: SelectStatement & { readonly decider: Expression | undefined },
  { zone, side, isIotdb, clock }: Place,
): readonly WindowRows[] {
  if (groupByRows !== undefined) {
    const decided = rows.map((row) => ({
      row,
      time: row.time,
      decider: decider === undefined ? null : valueIn(decider, row).value,
    }));
    const isBackwards = descending && isIotdb;
    const windows = cutRows(isBackwards ? decided.toReversed() : decided, groupByRows.windows);
    const inOrder = windows.map((window) => {
      const all = (isBackwards ? window.toReversed() : window).map(({ row }) => row);
      return { time: all[0]?.time ?? 0n, rows: all };
    });
    return isBackwards ? inOrder.toReversed() : inOrder;
  }
  if (groupBy === undefined && clock === undefined) return [{ time: 0n, rows }];
  // Windows outside the range extend to the first and the last row.
  const around = side === "inside" ? [] : rows;
  const [oldest = 2n ** 62n, newest = -(2n ** 62n)] = [around[0]?.time, around.at(-1)?.time];
  const windows = groupBy === undefined ? (clock ?? []) : windowsOf(groupBy, zone, [oldest, newest])[side];
  return windows.map(({ label, start, stop, isCut = false }) => ({
    time: label,
    span: { start, stop, isCut },
    rows: rows.filter(({ time }) => time >= start && time < stop),
  }));
}
