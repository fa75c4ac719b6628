import { type Call, type Comparison, entryOf, type TypeName } from "@ringtide/sql";
import type { Cell } from "./expressions.ts";
import { isKept } from "./row-windows.ts";

type Value = NonNullable<Cell["value"]>;

interface Point {
  readonly time: bigint;
  readonly value: Value;
}

export function aggregateType({ function: name }: Call, input: TypeName): TypeName {
  const { result } = entryOf(name);
  return typeof result === "string" && result !== "input" ? result : input;
}

/** The inputs of an aggregate in one row. */
export interface AggregatedRow {
  readonly time: bigint;
  readonly inputs: readonly Cell[];
}

/** Perturbs a sum within its rounding error. `size` is the sum of the absolute values of its terms. */
type Nearly = (sum: number, size: number) => number;

/** Computes an aggregate over rows in time order. Rows of different series with the same time may be in any order. */
export function aggregated(call: Call, rows: readonly AggregatedRow[], nearly: Nearly): Cell["value"] {
  const { function: name, parameters = new Map<string, string>() } = call;
  const ofRows = OF_ROWS[name];
  if (ofRows !== undefined) return ofRows(rows, parameters);
  if (name === "corr") return correlationOf(rows, nearly);
  const points = pointsIn(rows);
  if (name === "count") return BigInt(points.length);
  if (name === "count_distinct") return BigInt(new Set(points.map(({ value }) => value)).size);
  const rule = RULES[name];
  if (rule === undefined) throw new Error(`the model does not know ${name}`);
  return points.length === 0 ? null : rule(points, nearly, parameters);
}

function correlationOf(rows: readonly AggregatedRow[], nearly: Nearly): number | null {
  const pairs = rows.filter(({ inputs }) => inputs.every(({ value }) => value !== null));
  const deviationsOf = (input: number): readonly number[] => {
    const values = pairs.map(({ inputs }) => Number(inputs[input]?.value) - Number(pairs[0]?.inputs[input]?.value));
    const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
    return values.map((value) => value - mean);
  };
  const dot = (a: readonly number[], b: readonly number[]): number =>
    a.reduce((sum, value, at) => sum + value * (b[at] as number), 0);
  const x = deviationsOf(0);
  const y = deviationsOf(1);
  if (dot(x, x) === 0 || dot(y, y) === 0) return null;
  return nearly(dot(x, y) / Math.sqrt(dot(x, x) * dot(y, y)), 1);
}

function pointsIn(rows: readonly AggregatedRow[]): readonly Point[] {
  return rows
    .flatMap(({ time, inputs: [cell] }) =>
      cell === undefined || cell.value === null ? [] : [{ time, value: cell.value }],
    )
    .sort((a, b) => (a.time < b.time ? -1 : a.time > b.time ? 1 : 0));
}

/** The rows of a time window from `start` to `stop`, excluding `stop`. */
interface TimeWindow {
  readonly start: bigint;
  readonly stop: bigint;
  readonly isCut?: boolean;
  readonly rows: readonly AggregatedRow[];
}

/**
 * Computes integral in windows without gaps or overlaps. The line from a window's last point to the next point is cut
 * at the end of that window, and the rest belongs to the window of the next point.
 */
export function integralsIn(call: Call, windows: readonly TimeWindow[], nearly: Nearly): readonly (number | null)[] {
  const filled = windows.map((window) => ({ ...window, points: pointsIn(window.rows) }));
  const some = filled.filter(({ points }) => points.length > 0);
  const cuts = some.slice(1).map(({ points: [next] }, at): Point => {
    const { stop, points } = some[at] as (typeof some)[number];
    const [from, to] = [points.at(-1), next] as [Point, Point];
    const slope = (Number(to.value) - Number(from.value)) / Number(to.time - from.time);
    return to.time === stop ? to : { time: stop, value: Number(from.value) + slope * Number(stop - from.time) };
  });
  return filled.map((window) => {
    const at = some.indexOf(window);
    const endsAtStart = window.isCut !== true && window.points.at(-1)?.time === window.start;
    if (at < 0 || (at === some.length - 1 && endsAtStart)) return null;
    const line = [cuts[at - 1] ?? [], window.points, cuts[at] ?? []].flat();
    return areaUnder(line, nearly, call.parameters);
  });
}

/** The model's ticks are milliseconds. */
function areaUnder(line: readonly Point[], nearly: Nearly, parameters?: ReadonlyMap<string, string>): number {
  const unit = Number(parameters?.get("unit") ?? 1000);
  const trapezoids = line.slice(1).map(({ time, value }, at) => {
    const before = line[at] as Point;
    const height = (Number(before.value) + Number(value)) / 2;
    return time === before.time ? 0 : height * (Number(time - before.time) / unit);
  });
  return sumOf(trapezoids, nearly);
}

type Rule = (points: readonly Point[], nearly: Nearly, parameters: ReadonlyMap<string, string>) => Value | null;

function ofNumbers(make: (values: readonly number[], nearly: Nearly) => number | null): Rule {
  return (points, nearly) =>
    make(
      points.map(({ value }) => Number(value)),
      nearly,
    );
}

/** Aggregates that take several columns or depend on adjacent rows. */
const OF_ROWS: Readonly<
  Record<string, (rows: readonly AggregatedRow[], parameters: ReadonlyMap<string, string>) => Cell["value"]>
> = {
  count_time: (rows) => BigInt(rows.filter(({ inputs }) => inputs.some(({ value }) => value !== null)).length),
  count_if: (rows, parameters) => {
    if (parameters.size === 0) return BigInt(rows.filter(({ inputs }) => inputs[0]?.value === true).length);
    const [, comparison = ">=", wanted = "1"] = /^(\D+)(\d+)$/.exec(parameters.get("keep") ?? "") ?? [];
    const values = rows.map(({ inputs }) => inputs[0]?.value ?? null);
    const seen =
      parameters.get("ignoreNull")?.toLowerCase() === "false" ? values : values.filter((value) => value !== null);
    const runs = seen
      .map((value) => (value === true ? "y" : "n"))
      .join("")
      .split("n");
    const keep = { comparison: comparison as Comparison, rows: Number(wanted) };
    return BigInt(runs.filter((run) => run !== "" && isKept(run.length, keep)).length);
  },
  max_by: (rows) => valueWhere(rows, (a, b) => isLess(b, a)),
  min_by: (rows) => valueWhere(rows, isLess),
};

/** Strings compare by their UTF-8 bytes. */
function isLess(a: Value, b: Value): boolean {
  return typeof a === "string" ? Buffer.compare(Buffer.from(a), Buffer.from(String(b))) < 0 : a < b;
}

/** Returns the first input of the row whose second input is best. On a tie, the first row wins. */
function valueWhere(rows: readonly AggregatedRow[], isBetter: (value: Value, than: Value) => boolean): Cell["value"] {
  const numbers = rows.filter(({ inputs: [, by] }) => by !== undefined && by.value !== null && !Number.isNaN(by.value));
  const byOf = ({ inputs }: AggregatedRow) => inputs[1]?.value as Value;
  const [first, ...others] = numbers;
  if (first === undefined) return null;
  const best = others.reduce((found, row) => (isBetter(byOf(row), byOf(found)) ? row : found), first);
  return best.inputs[0]?.value ?? null;
}

/** Picks the best value, ignoring NaN. */
function best(isBetter: (value: Value, than: Value) => boolean): Rule {
  return (points) =>
    points.reduce<Value | null>((found, { value }) => {
      if (Number.isNaN(value)) return found;
      return found === null || isBetter(value, found) ? value : found;
    }, null);
}

/** Returns the greatest value that any series has at this time. NaN counts as greatest. */
function greatestAt(points: readonly Point[], time: bigint | undefined): Value | null {
  const values = points.flatMap((point) => (point.time === time ? [point.value] : []));
  return values.find(Number.isNaN) ?? values.sort((a, b) => (a > b ? -1 : 1))[0] ?? null;
}

/** Sorts the values, without NaN and without the sign of 0. */
function ranked(points: readonly Point[]): readonly (number | bigint)[] {
  const values = points.map(({ value }) => (value === 0 ? 0 : (value as number | bigint)));
  return values.filter((value) => !Number.isNaN(value)).sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}

function median(points: readonly Point[]): number | null {
  const values = ranked(points).map(Number);
  const [low, high] = [values[(values.length - 1) >> 1], values[values.length >> 1]];
  if (low === undefined || high === undefined) return null;
  return Number.isFinite(high - low) ? low + (high - low) / 2 : low / 2 + high / 2;
}

function timeOfRank(rank: 0 | -1): Rule {
  return (points) => {
    const extreme = ranked(points).at(rank);
    return points.find(({ value }) => value === extreme)?.time ?? null;
  };
}

const RULES: Readonly<Record<string, Rule>> = {
  sum: ofNumbers(sumOf),
  avg: ofNumbers((values, nearly) => sumOf(values, nearly) / values.length),
  min_value: best(isLess),
  max_value: best((a, b) => isLess(b, a)),
  min_time: (points) => points[0]?.time ?? null,
  max_time: (points) => points.at(-1)?.time ?? null,
  time_duration: (points) => (points.at(-1)?.time ?? 0n) - (points[0]?.time ?? 0n),
  first_value: (points) => greatestAt(points, points[0]?.time),
  last_value: (points) => greatestAt(points, points.at(-1)?.time),
  extreme: best((a, b) => size(a) > size(b) || (size(a) === size(b) && a > b)),
  mode: mostFrequent,
  median,
  percentile: (points, _, parameters) => {
    const values = ranked(points);
    return values[Math.floor((values.length * Number(parameters.get("percent"))) / 100 + 0.5) - 1] ?? null;
  },
  integral: areaUnder,
  spread: (points) => {
    const values = ranked(points);
    return values.length === 0 ? null : Number((values.at(-1) as number) - (values[0] as number));
  },
  time_of_min: timeOfRank(0),
  time_of_max: timeOfRank(-1),
  variance: ofNumbers((values, nearly) => variance(values, 1, nearly)),
  var_samp: ofNumbers((values, nearly) => variance(values, 1, nearly)),
  var_pop: ofNumbers((values, nearly) => variance(values, 0, nearly)),
  stddev: ofNumbers((values, nearly) => rootOf(variance(values, 1, nearly))),
  stddev_samp: ofNumbers((values, nearly) => rootOf(variance(values, 1, nearly))),
  stddev_pop: ofNumbers((values, nearly) => rootOf(variance(values, 0, nearly))),
};

export function sumOf(values: readonly number[], nearly: Nearly): number {
  const size = values.reduce((a, b) => a + Math.abs(b), 0);
  return nearly(
    values.reduce((a, b) => a + b, 0),
    size,
  );
}

function size(value: Value): number | bigint {
  const number = value as number | bigint;
  return number < 0 ? -number : number;
}

/** Returns the most frequent value; on a tie, the one that occurs first. As in `ranked`, 0 has no sign. */
function mostFrequent(points: readonly Point[]): Value | null {
  const ofValues = [...Map.groupBy(points, ({ value }) => value)];
  const [first] = ofValues.sort(([, a], [, b]) => b.length - a.length || (isEarlier(a[0], b[0]) ? -1 : 1));
  return first?.[0] ?? null;
}

function isEarlier(a: Point | undefined, b: Point | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return a.time < b.time || (a.time === b.time && (a.value > b.value || Number.isNaN(a.value)));
}

function variance(values: readonly number[], fewer: 0 | 1, nearly: Nearly): number | null {
  const mean = sumOf(values, nearly) / values.length;
  if (values.length === fewer) return null;
  return (
    sumOf(
      values.map((value) => (value - mean) ** 2),
      nearly,
    ) /
    (values.length - fewer)
  );
}

function rootOf(value: number | null): number | null {
  return value === null ? null : Math.sqrt(value);
}
