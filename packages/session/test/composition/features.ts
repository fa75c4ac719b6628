/* The select items of the matrix, each with its value for one row of the result. */

import type { Row } from "./plant.ts";

/** The input of one result row. */
interface Cell {
  readonly rows: readonly Row[];
  /** The length of its window or range. Undefined for value groups and episodes. */
  readonly seconds: number | undefined;
  /** The rows of the same group in the previous window, and in the period of `time_shift`. */
  readonly previous: readonly Row[];
  readonly shifted: readonly Row[];
  /** All rows that pass WHERE. */
  readonly all: readonly Row[];
}

export interface Feature {
  readonly sql: string;
  readonly value: (cell: Cell) => number | null;
  readonly needsWindows?: true;
}

function sum(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((a, b) => a + b);
}

function ratio(a: number | null, b: number | null): number | null {
  return a === null || b === null ? null : a / b;
}

function mean(values: readonly number[]): number | null {
  return ratio(sum(values), values.length);
}

function median(values: readonly number[]): number | null {
  return mean(values.toSorted((a, b) => a - b).slice((values.length - 1) >> 1, (values.length >> 1) + 1));
}

function powers(rows: readonly Row[]): number[] {
  return rows.map(({ p }) => p);
}

function powerAtMax(rows: readonly Row[], key: "p" | "q"): number | null {
  return rows.toSorted((a, b) => b[key] - a[key])[0]?.p ?? null;
}

function covariance(rows: readonly Row[], a: "p" | "q", b: "p" | "q"): number {
  const meanOf = (value: (row: Row) => number): number => mean(rows.map(value)) ?? 0;
  return meanOf((row) => row[a] * row[b]) - meanOf((row) => row[a]) * meanOf((row) => row[b]);
}

function correlation({ rows }: Cell): number | null {
  const spread = Math.sqrt(covariance(rows, "p", "p") * covariance(rows, "q", "q"));
  return spread === 0 ? null : covariance(rows, "p", "q") / spread;
}

function earlierRows(row: Row, all: readonly Row[]): readonly Row[] {
  return all.filter(({ device, second }) => device === row.device && second < row.second);
}

function differences({ rows, all }: Cell): number[] {
  return rows.flatMap((row) => powers(earlierRows(row, all).slice(-1)).map((before) => row.p - before));
}

function movingMeans({ rows, all }: Cell): number[] {
  return rows.flatMap(
    (row) => mean(powers([...earlierRows(row, all).filter(({ second }) => second > row.second - 3), row])) ?? [],
  );
}

function countRuns({ rows, all }: Cell): number {
  const high = rows.filter(({ p }) => p > 3);
  return high.filter((row) => !high.includes(earlierRows(row, all).at(-1) as Row)).length;
}

/** Each device is in a group for its own time. */
function totalRate({ rows, seconds }: Cell): number | null {
  const devices = Array.from(Map.groupBy(rows, ({ device }) => device).values());
  return sum(devices.flatMap((own) => own.map(({ stepBefore }) => stepBefore / (seconds ?? own.length))));
}

/** In a window, the line to the next point is cut at the window's end. An episode has only its own lines. */
function area({ rows, all, seconds }: Cell): number | null {
  const points = seconds === undefined ? rows : all;
  const areas = points.flatMap((to) => {
    const from = earlierRows(to, points).at(-1);
    if (from === undefined) return [];
    const end =
      seconds === undefined ? to.second : Math.min(to.second, from.second - (from.second % seconds) + seconds);
    const atEnd = from.p + ((to.p - from.p) * (end - from.second)) / (to.second - from.second);
    const before = rows.includes(from) ? (from.p + atEnd) * (end - from.second) : 0;
    const after = rows.includes(to) ? (atEnd + to.p) * (to.second - end) : 0;
    return [(before + after) / 2];
  });
  return sum(areas) ?? 0;
}

function changeOfMean({ rows, previous }: Cell): number | null {
  const now = mean(powers(rows));
  const before = mean(powers(previous));
  return now === null || before === null ? null : now - before;
}

export const FEATURES: readonly Feature[] = [
  { sql: "avg(p)", value: ({ rows }) => mean(powers(rows)) },
  { sql: "sum(rare)", value: ({ rows }) => sum(rows.flatMap(({ rare }) => rare ?? [])) },
  { sql: "count(p)", value: ({ rows }) => rows.length },
  { sql: "max(p)", value: ({ rows }) => powerAtMax(rows, "p") },
  { sql: "var_pop(p)", value: ({ rows }) => (rows.length === 0 ? null : covariance(rows, "p", "p")) },
  {
    sql: "min_time(p)",
    value: ({ rows }) => (rows.length === 0 ? null : 1000 * Math.min(...rows.map(({ second }) => second))),
  },
  { sql: "median(p)", value: ({ rows }) => median(powers(rows)) },
  { sql: "count_distinct(p)", value: ({ rows }) => new Set(powers(rows)).size },
  { sql: "avg(p * 2)", value: ({ rows }) => mean(rows.map(({ p }) => p * 2)) },
  { sql: "avg(p) / 2", value: ({ rows }) => ratio(mean(powers(rows)), 2) },
  { sql: "sum(p * q)", value: ({ rows }) => sum(rows.map(({ p, q }) => p * q)) },
  { sql: "sum(CASE WHEN p > 3 THEN 1 ELSE 0 END)", value: ({ rows }) => sum(rows.map(({ p }) => Number(p > 3))) },
  { sql: "max_by(p, q)", value: ({ rows }) => powerAtMax(rows, "q") },
  { sql: "count_if(p > 3, 1)", value: countRuns },
  { sql: "count_if(p > 3)", value: ({ rows }) => rows.filter(({ p }) => p > 3).length },
  { sql: "avg(locf(p))", value: ({ rows }) => mean(powers(rows)) },
  { sql: "sum(p*q-q)", value: ({ rows }) => sum(rows.map(({ p, q }) => p * q - q)) },
  { sql: "sum(difference(p))", value: (cell) => sum(differences(cell)) },
  { sql: "avg(p - lag(p))", value: (cell) => mean(differences(cell)) },
  { sql: "avg(p) - lag(avg(p))", value: changeOfMean, needsWindows: true },
  { sql: "time_shift(avg(p), 12s)", value: ({ shifted }) => mean(powers(shifted)) },
  { sql: "time_weighted_avg(p)", value: ({ rows }) => mean(powers(rows)) },
  { sql: "duration(p)", value: ({ rows }) => sum(rows.map(() => 1)) },
  { sql: "duration_if(p > 3)", value: ({ rows }) => sum(rows.map(({ p }) => Number(p > 3))) },
  { sql: "max(locf(p))", value: ({ rows }) => powerAtMax(rows, "p") },
  { sql: "integral(p, 1s)", value: area },
  { sql: "integral(locf(p), 1s)", value: ({ rows }) => sum(powers(rows)) },
  { sql: "increase(kwh)", value: ({ rows }) => sum(rows.map(({ stepBefore }) => stepBefore)) },
  { sql: "rate(kwh)", value: totalRate },
  { sql: "consumption(kwh)", value: ({ rows }) => sum(rows.map(({ stepAfter }) => stepAfter)) },
  { sql: "coalesce(sum(rare), 7)", value: ({ rows }) => sum(rows.flatMap(({ rare }) => rare ?? [])) ?? 7 },
  { sql: "corr(p, q)", value: correlation },
  { sql: "avg(moving_average(p, 3s))", value: (cell) => mean(movingMeans(cell)) },
  { sql: "sum(p) / sum(sum(p)) OVER ()", value: ({ rows, all }) => ratio(sum(powers(rows)), sum(powers(all))) },
];
