import { hasWildcard } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import type { Expression, FunctionName } from "@ringtide/sql";
import { commonType, type Point, type Value, valueAs } from "@ringtide/tsfile";
import type { QueryCluster } from "../api.ts";
import { operandsIn } from "../expressions/operands.ts";
import {
  type FillStep,
  type KeyedColumn,
  type RowColumn,
  type Rows,
  type RowsPlan,
  type Source,
  type Step,
  WHOLE,
} from "../model.ts";
import type { StepContext } from "../operators/context.ts";
import {
  type ColumnFill,
  type FillOptions,
  fillRows,
  fillRowsFromEarlier,
  ruleFor,
  type Side,
  type ValuesOutside,
  withConstantsDefined,
} from "../operators/fill.ts";
import { rowAt } from "../operators/picks.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { fillRules, isCount } from "../plan/clauses.ts";
import { type OuterWindow, OuterWindows } from "../plan/outer-windows.ts";
import { findAgain } from "../plan/select.ts";
import { windowRows } from "../plan/series.ts";
import { ALL_TIMES, earlier, intersectRanges, isEmptyRange, later } from "../ranges.ts";
import { columnIdOf } from "./column-ids.ts";
import { EarlierValues, WINDOW_BYTES } from "./earlier-values.ts";
import { QueryRun } from "./reply.ts";

/** Applies FILL to the result rows. Values may also come from outside the range. */
export function fillResult(
  { columns, batches }: Rows,
  { items, unfilled, descending, windowSteps, lookBack, definesMissing }: FillStep,
  { query, source, budget, pacer }: StepContext & { readonly query: QueryRun },
  runPlan: RunPlan,
): Rows {
  const all = fillRules(items, query.options);
  const fills = columns.map(({ type, item }) =>
    item === WHOLE || unfilled.includes(item) ? undefined : ruleFor(all, type),
  );
  const filled = { columns, fills, windowSteps };
  const how = lastValueFill(query, source, filled, runPlan) ?? {
    rules: fills,
    outside: valuesOutside(query, source, filled, runPlan),
  };
  const options = { ...how, types: columns.map(({ type }) => type), descending, budget, pacer };
  const before = lookBack && new EarlierValues(query, lookBack, filled, runPlan);
  return {
    columns: definesMissing ? withConstantsDefined(columns, fills) : columns,
    batches: before
      ? fillRowsFromEarlier(batches, options, (wanted) => before.find(wanted))
      : fillRows(batches, options),
  };
}

/** The maximum windows per request. Several may be needed, because the nearest point may fall between windows. */
const MAX_WINDOWS_PER_REQUEST = 4096;
/**
 * With a filter, finding the nearest point requires reading rows. The span to read grows by this factor until every
 * column has a timestamp.
 */
const GROWTH = 8n;

/** Runs a plan. Passed in to avoid an import cycle. */
export type RunPlan = (run: QueryRun, plan: RowsPlan) => Promise<Rows>;

interface Filled {
  readonly columns: readonly RowColumn[];
  /** One rule per column. */
  readonly fills: readonly (ColumnFill | undefined)[];
  /** The steps that compute the window columns. Undefined if they cannot be rerun for other windows. */
  readonly windowSteps: readonly Step[] | undefined;
}

/**
 * Supplies values for FILL with GROUP BY from outside the range: the windows continue in both directions, and the
 * nearest one with a value is used (per device with ALIGN BY DEVICE). Returns undefined if only windows within the
 * range count, as for some IoTDB releases.
 */
function valuesOutside(
  run: QueryRun,
  source: Source,
  filled: Filled,
  runPlan: RunPlan,
): ((device: string) => ValuesOutside) | undefined {
  const { grid, byDevice, rules } = source;
  if (grid === undefined || rules.fillsFromOutside === "never" || filled.windowSteps === undefined) return undefined;
  const windows = new OuterWindows(grid.steps, windowGrid(grid.spec), grid.label);
  return (device) => {
    const asked = byDevice ? findAgain(ofOneDevice(source, device), run.cluster) : source;
    return valuesIn(new OutsideSearch(run, asked, filled, windows, runPlan), { ...filled, rules });
  };
}

function valuesIn(
  search: OutsideSearch,
  { fills, rules: { fillsFromOutside } }: Filled & Pick<Source, "rules">,
): ValuesOutside {
  const isLookedFor = (at: number, side: Side) =>
    fillsFromOutside !== "within a distance" || fills[at]?.[side] !== undefined;
  return (side, wanted) =>
    search.find(
      side,
      wanted.map((isWanted, at) => isWanted && isLookedFor(at, side)),
    );
}

/** Restricts the source to one device, excluding its subtree. */
function ofOneDevice(source: Source, device: string): Source {
  const patterns = source.items.map(({ text }) => `${device}.${text}${hasWildcard(text) ? "!" : ""}`);
  const items = source.items.map((item, at) => ({ ...item, patterns: [at] }));
  // The device may have been deleted in the meantime.
  const rules = { ...source.rules, requiresSeries: false };
  return { ...source, rules, items, patterns, ordersByFrom: false };
}

/** Removes the value filter from the source. */
function withoutFilter(source: Source): Source {
  return {
    ...source,
    predicate: undefined,
    matchFilter: undefined,
    compared: [],
    filterPatterns: [],
    filterGroup: undefined,
  };
}

interface OutsideRow {
  readonly time: bigint;
  /** In column order. */
  readonly values: readonly (Value | null)[];
}

interface OutsideRows {
  readonly columns: readonly RowColumn[];
  readonly rows: readonly OutsideRow[];
}

/** Searches the windows outside the range, nearest first, for the first non-null value of each column. */
class OutsideSearch {
  readonly #run: QueryRun;
  readonly #source: Source;
  readonly #filled: Filled;
  readonly #windows: OuterWindows;
  readonly #runPlan: RunPlan;

  constructor(run: QueryRun, source: Source, filled: Filled, windows: OuterWindows, runPlan: RunPlan) {
    this.#run = run;
    this.#source = source;
    this.#filled = filled;
    this.#windows = windows;
    this.#runPlan = runPlan;
  }

  async find(side: Side, wanted: readonly boolean[]): Promise<readonly (Point | undefined)[]> {
    const found = wanted.map((): Point | undefined => undefined);
    let open = new Set(wanted.flatMap((isWanted, at) => (isWanted ? [at] : [])));
    // A window that starts before the WHERE range may still have points within it.
    const reachable = this.#windows.around(this.#source.range);
    let range = intersectRanges(this.#windows.rangeOf(side, this.#farthest(side, open)), reachable);
    for (
      let atOnce = 1;
      open.size > 0 && !isEmptyRange(range);
      atOnce = Math.min(16 * atOnce, MAX_WINDOWS_PER_REQUEST)
    ) {
      const times = await this.#timesToTry(range, side, open);
      open = new Set([...open].filter((at) => times[at] !== undefined));
      const near = new Map<bigint, OuterWindow>();
      let rest = range;
      for (const at of open) {
        const some = this.#windows.from(side, times[at] as bigint, atOnce, range);
        for (const window of some) near.set(window.first, window);
        // All columns share the next range, so it must cover what any of them has left. Some windows are reread.
        const beyond = this.#windows.beyond(side, some, range);
        if (rest === range || isWider(beyond, rest)) rest = beyond;
      }
      await this.#valuesIn([...near.values()], side, open, found);
      open = new Set([...open].filter((at) => found[at] === undefined));
      range = rest;
    }
    return found;
  }

  /** Returns the largest distance that the rules of these columns allow, or undefined if it is unlimited. */
  #farthest(side: Side, columns: ReadonlySet<number>): bigint | undefined {
    let farthest = 0n;
    for (const at of columns) {
      const distance = this.#filled.fills[at]?.[side];
      if (distance === undefined) return undefined;
      farthest = later(farthest, distance);
    }
    return farthest;
  }

  /**
   * Returns, for each column, the nearest time in the range whose window may have a value. A computed column, such as
   * `min_by`, can be null for a window but not for a part of it. So if windows overlap, the points of nearer windows
   * are considered again.
   */
  async #timesToTry(range: TimeRange, side: Side, open: ReadonlySet<number>): Promise<(bigint | undefined)[]> {
    const isComputed = [...open].some((at) => this.#filled.columns[at]?.aggregate === undefined);
    const reached = intersectRanges(isComputed ? this.#windows.reachedFrom(side, range) : range, this.#source.range);
    if (isEmptyRange(reached)) return [];
    const times = await this.#nearestTimes(reached, side, open);
    return times.map((time) => (time === undefined ? undefined : later(range.from, earlier(time, range.to))));
  }

  /** Returns, for each column, the time of the nearest point in the range that passes the filter. */
  async #nearestTimes(range: TimeRange, side: Side, open: ReadonlySet<number>): Promise<(bigint | undefined)[]> {
    const source = this.#source;
    const unfiltered = withoutFilter(source);
    // Only the windows show whether a point passes a `matchFilter`.
    if (source.predicate === undefined) return await this.#times(unfiltered, range, side);
    const there = [
      ...(await this.#times(unfiltered, range, "before")),
      ...(await this.#times(unfiltered, range, "after")),
    ];
    const ends = there.filter((time) => time !== undefined);
    const found: (bigint | undefined)[] = this.#filled.columns.map(() => undefined);
    if (ends.length === 0) return found;
    let left = { from: ends.reduce(earlier), to: ends.reduce(later) };
    for (let span = this.#windows.span; !isEmptyRange(left); span *= GROWTH) {
      const part =
        side === "before"
          ? { from: later(left.from, left.to - span), to: left.to }
          : { from: left.from, to: earlier(left.to, left.from + span) };
      for (const [at, time] of (await this.#times(source, part, side)).entries()) found[at] ??= time;
      if ([...open].every((at) => found[at] !== undefined)) break;
      left = side === "before" ? { from: left.from, to: part.from - 1n } : { from: part.to + 1n, to: left.to };
    }
    return found;
  }

  /** Returns, for each column, the time of the last (`before`) or first (`after`) point in the range. */
  async #times(source: Source, range: TimeRange, side: Side): Promise<(bigint | undefined)[]> {
    const aggregate = side === "before" ? "max_time" : "min_time";
    const items = source.items.map((item) => ({ ...item, aggregate }) as const);
    const { columns, rows } = await this.#ask({ ...source, items, range, windows: undefined }, []);
    const times = new Map<string, bigint>();
    for (const [at, column] of columns.entries()) {
      const time = rows[0]?.values[at];
      if (typeof time === "bigint") times.set(idOf(column), time);
    }
    // A computed column may be non-null as soon as any series has a point.
    const nearest = times.size === 0 ? undefined : [...times.values()].reduce(side === "before" ? later : earlier);
    return this.#filled.columns.map((column) => {
      if (column.aggregate !== undefined) return times.get(idOf(column));
      const needed = neededOperands(column, this.#filled.windowSteps)?.map((operand) => times.get(idOf(operand)));
      if (needed === undefined) return nearest;
      // Use the farthest of these times, because no nearer window has a point for every operand.
      const known = needed.filter((time) => time !== undefined);
      return known.length < needed.length ? undefined : known.reduce(side === "before" ? earlier : later);
    });
  }

  /** Stores in `found`, for each open column, the nearest non-null value among these windows. */
  async #valuesIn(
    windows: readonly OuterWindow[],
    side: Side,
    open: ReadonlySet<number>,
    found: (Point | undefined)[],
  ): Promise<void> {
    const sorted = windows.toSorted((a, b) => (a.first < b.first ? -1 : 1));
    const affordable = this.#run.budget.maxBytes / 8 / WINDOW_BYTES / this.#filled.columns.length;
    const maxWindows = Math.max(1, Math.min(MAX_WINDOWS_PER_REQUEST, Math.floor(affordable)));
    for (let taken = 0; taken < sorted.length; taken += maxWindows) {
      const part =
        side === "before"
          ? sorted.slice(Math.max(0, sorted.length - taken - maxWindows), sorted.length - taken)
          : sorted.slice(taken, taken + maxWindows);
      const spec = {
        kind: "listed",
        firsts: part.map(({ first }) => first),
        lasts: part.map(({ last }) => last),
        labels: part.map(({ label }) => label),
      } as const;
      const range = intersectRanges(this.#source.range, {
        from: spec.firsts.reduce(earlier),
        to: spec.lasts.reduce(later),
      });
      const asked = await this.#ask({ ...this.#source, range, windows: spec }, this.#filled.windowSteps ?? []);
      const rows = side === "before" ? asked.rows.toReversed() : asked.rows;
      // Series may have been created or dropped in the meantime, so match columns by id.
      const places = new Map(asked.columns.map((column, at) => [columnIdOf(column), at]));
      for (const at of open) {
        const column = this.#filled.columns[at] as RowColumn;
        found[at] ??= firstPointAt({ ...asked, rows }, places.get(columnIdOf(column)) ?? -1, column);
      }
    }
  }

  #ask(source: Source, steps: readonly Step[]): Promise<OutsideRows> {
    return askOutside(this.#run, source, steps, this.#runPlan);
  }
}

/** Runs the same query over another time range. Groups may have split since the query started. */
function askOutside(query: QueryRun, source: Source, steps: readonly Step[], runPlan: RunPlan): Promise<OutsideRows> {
  const { options, budget, signal } = query;
  const ask = async (cluster: QueryCluster, asked: Source): Promise<OutsideRows> => {
    const run = new QueryRun(cluster, { ...options, signal, maxMemoryBytes: budget.maxBytes - budget.usedBytes });
    try {
      const plan = windowRows(asked, steps);
      const withoutNotes = plan.steps.filter(({ kind }) => kind !== "notes");
      const { columns, batches } = await runPlan(run, { ...plan, steps: withoutNotes });
      const rows: OutsideRow[] = [];
      for await (const batch of batches) for (let row = 0; row < batch.rows; row++) rows.push(rowAt(batch, row));
      return { columns, rows };
    } finally {
      await run.close();
    }
  };
  return query.cluster.askLater?.((now) => ask(now, findAgain(source, now))) ?? ask(query.cluster, source);
}

function idOf({ item, key }: Pick<RowColumn, "item" | "key">): string {
  return `${item} ${key}`;
}

/**
 * Returns the first value at `place`, with the type of the filled column. One that devices share may have a wider type
 * than the series of one. A recreated series may have any type.
 */
function firstPointAt({ columns, rows }: OutsideRows, place: number, { type }: RowColumn): Point | undefined {
  const found = columns[place];
  if (found === undefined || commonType(found.type, type) !== type) return undefined;
  for (const { time, values } of rows) {
    const value = values[place] ?? null;
    if (value !== null) return { time, value: valueAs(value, type) };
  }
  return undefined;
}

function isWider(a: TimeRange, b: TimeRange): boolean {
  return a.from < b.from || a.to > b.to;
}

/** The functions that return null if any input is null. */
const STRICT: ReadonlySet<FunctionName> = new Set(["+", "-", "*", "/", "%", "negate"]);

type Operand = Pick<KeyedColumn, "item" | "key">;

/**
 * Returns the aggregates that must each have a point in a window for a computed column to be non-null there, or
 * undefined if they cannot be determined.
 */
function neededOperands(
  { item, operands }: RowColumn,
  windowSteps: readonly Step[] = [],
): readonly Operand[] | undefined {
  const [step, ...others] = windowSteps.filter(
    ({ kind }) => kind === "compute" || kind === "aggregate" || kind === "level",
  );
  if (step?.kind !== "compute" || others.length > 0 || operands === undefined) return undefined;
  const expression = step.items[item]?.expression;
  if (expression === undefined || !isStrict(expression)) return undefined;
  const called = operandsIn(expression);
  // Counts are non-null even in windows without points.
  const needed = operands.filter((_, at) => !isCount(called[at]));
  return needed.length === 0 ? undefined : needed;
}

function isStrict(expression: Expression): boolean {
  if (expression.kind !== "call" || operandsIn(expression)[0] === expression) return true;
  return STRICT.has(expression.function) && expression.inputs.every(isStrict);
}

const UNTIL_LAST: ColumnFill = { type: undefined, method: "untilLast", before: undefined, after: undefined };

/**
 * Implements FILL with GROUP BY as in IoTDB 0.12. That release fills only `last_value` windows, and only with earlier
 * values, so this returns undefined for any other query.
 *
 * - The value before the range and the end of `previousUntilLast` come from the series' points, ignoring WHERE.
 * - A distance limits how far before the range that value may be. Within the range, every gap is filled if the distance
 *   is at least one window, and none otherwise.
 * - Types without a method use `previousUntilLast`.
 */
function lastValueFill(
  query: QueryRun,
  source: Source,
  { columns, fills: written, windowSteps }: Filled,
  runPlan: RunPlan,
): Pick<FillOptions, "rules" | "outside"> | undefined {
  const { grid, rules, items, levels, byDevice } = source;
  if (grid === undefined || rules.fillsFromOutside !== "last points") return undefined;
  if (windowSteps?.length !== 0 || levels !== undefined || items.some(({ aggregate }) => aggregate !== "last_value"))
    return undefined;
  const fills = columns.map(({ item }, at) => (item === WHOLE ? undefined : (written[at] ?? UNTIL_LAST)));
  if (fills.some((rule) => rule !== undefined && rule.method !== "previous" && rule.method !== "untilLast"))
    return undefined;
  const start = grid.steps.first(0n);
  const interval = grid.steps.last(0n) - start + 1n;
  const isInReach = ({ before, isNear }: ColumnFill, { time }: Point) =>
    (before === undefined || start - time <= before) && isNear?.(time, start) !== false;
  return {
    rules: fills.map(
      (rule) =>
        rule && { ...UNTIL_LAST, method: rule.method, before: (rule.before ?? interval) < interval ? 0n : undefined },
    ),
    outside: (device) => async (side) => {
      const asked = withoutFilter(byDevice ? findAgain(ofOneDevice(source, device), query.cluster) : source);
      if (side === "after") return await lastPoints(query, asked, ALL_TIMES, columns, runPlan);
      const points = await lastPoints(query, asked, { ...ALL_TIMES, to: start }, columns, runPlan);
      return points.map((point, at) => (point && isInReach(fills[at] ?? UNTIL_LAST, point) ? point : undefined));
    },
  };
}

/** Returns the last point in the range for each column's series. */
async function lastPoints(
  query: QueryRun,
  source: Source,
  range: TimeRange,
  columns: readonly RowColumn[],
  runPlan: RunPlan,
): Promise<readonly (Point | undefined)[]> {
  const count = source.items.length;
  const items = [...source.items, ...source.items.map((item) => ({ ...item, aggregate: "max_time" }) as const)];
  const found = await askOutside(query, { ...source, items, range, windows: undefined }, [], runPlan);
  const places = new Map(found.columns.map((column, at) => [idOf(column), at]));
  const times = new Map(found.columns.map((column, at) => [idOf(column), found.rows[0]?.values[at]]));
  return columns.map((column) => {
    const point = firstPointAt(found, places.get(idOf(column)) ?? -1, column);
    const time = times.get(idOf({ ...column, item: column.item + count }));
    return point === undefined || typeof time !== "bigint" ? undefined : { ...point, time };
  });
}
