/* Finds the values from before the range with which FILL(previous) starts, for many partitions at a time. */

import { TICKS_PER_MS } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { callsIn, type Expression, seriesIn } from "@ringtide/sql";
import { columnAt, isPresent, type Point, timeAt, type Value, valueAs, valueAt } from "@ringtide/tsfile";
import { TAKES_NULL } from "../expressions/nulls.ts";
import type { LookBack, OperandColumn, RowColumn, Rows, RowsPlan } from "../model.ts";
import type { ColumnFill } from "../operators/fill.ts";
import { partitioned, startOf } from "../partitions.ts";
import { isCount } from "../plan/clauses.ts";
import { type EarlierWindows, earlierWindowsOf } from "../plan/earlier-windows.ts";
import { EarlierPlans } from "../plan/look-back.ts";
import type { PlanContext } from "../plan/select.ts";
import { earlier, hullOf, later } from "../ranges.ts";
import { columnIdOf, seriesOf } from "./column-ids.ts";
import type { QueryRun } from "./reply.ts";

type RunPlan = (run: QueryRun, plan: RowsPlan) => Promise<Rows>;
type TimeOf = (point: Point) => bigint;

/** Each attempt for a column reads this many times as much as the one before. */
const GROWTH = 8n;
/** A request reads the same range for all its columns, so their distances from the range differ by at most this factor. */
const MAX_DISTANCE_RATIO = 4n;
/** A search that has to go back more than a year reads all remaining statistics at once. */
const MAX_PARTIAL_MS = 365n * 86_400_000n;
const MAX_WINDOWS_PER_REQUEST = 2048;
/** An upper estimate of the memory for one window of one series. */
export const WINDOW_BYTES = 288;

/** The search for the value of one column in one partition. */
interface Search {
  readonly partition: string;
  readonly position: number;
  /** Earlier points are beyond the maximum distance, or outside WHERE. */
  readonly floor: bigint;
  /** There is no value after this time. */
  end: bigint;
  attempts: bigint;
  point: Point | undefined;
}

/** The last non-null point of each column, by partition and by an id of the column. */
type LastPoints = ReadonlyMap<string, ReadonlyMap<string, Point>>;

/**
 * Reads the last earlier point of each series, which is often the answer. Otherwise it runs the statement over the rows
 * or the window at that point, and further back only for columns that WHERE, HAVING or an expression leaves null there.
 */
export class EarlierValues {
  readonly #query: QueryRun;
  readonly #lookBack: LookBack;
  readonly #plans: EarlierPlans;
  readonly #columns: readonly RowColumn[];
  readonly #ids: readonly string[];
  readonly #floors: readonly bigint[];
  readonly #runPlan: RunPlan;
  readonly #windows: EarlierWindows;

  constructor(
    query: QueryRun,
    lookBack: LookBack,
    { columns, fills }: { readonly columns: readonly RowColumn[]; readonly fills: readonly (ColumnFill | undefined)[] },
    runPlan: RunPlan,
  ) {
    const { range } = lookBack;
    this.#query = query;
    this.#lookBack = lookBack;
    this.#plans = new EarlierPlans(lookBack);
    this.#columns = columns;
    this.#ids = columns.map(columnIdOf);
    this.#runPlan = runPlan;
    this.#windows = earlierWindowsOf(lookBack, query.options);
    this.#floors = fills.map((rule) =>
      rule?.before === undefined ? range.from : later(range.from, this.#windows.origin - rule.before),
    );
  }

  /** Returns a point for each partition and wanted column, if there is one. */
  async find(wanted: ReadonlyMap<string, readonly boolean[]>): Promise<Map<string, (Point | undefined)[]>> {
    const end = this.#lookBack.range.to;
    const all: Search[] = [];
    for (const [partition, flags] of wanted)
      for (const [position, floor] of this.#floors.entries())
        if (flags[position] === true && this.#columns[position]?.isMissing !== true)
          all.push({ partition, position, floor, end, attempts: 0n, point: undefined });
    for (let open = all.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
      await this.#skipToLastPoints(open);
      const nearest = this.#nearest(open.filter(isOpen));
      if (nearest.length === 0) break;
      await (this.#lookBack.select.timeWindows === undefined ? this.#readRows(nearest) : this.#readWindows(nearest));
    }
    const found = new Map(Array.from(wanted.keys(), (partition) => [partition, [] as (Point | undefined)[]]));
    for (const { partition, position, point } of all) (found.get(partition) as (Point | undefined)[])[position] = point;
    return found;
  }

  /** Moves each search back to the last point of its series, whether or not that passes WHERE. */
  async #skipToLastPoints(searches: readonly Search[]): Promise<void> {
    const range = this.#rangeOf(searches, ({ floor }) => floor);
    const items = this.#itemsOf(searches);
    if (!this.#plans.readsLastPoints(items)) return await this.#skipByStatistics(searches, range);
    const partitions = partitionsOf(searches);
    const points = await this.#read((context) => this.#plans.lastPoints(items, partitions, range, context), keyOf);
    for (const search of searches) {
      const column = this.#columns[search.position] as RowColumn;
      const own = points.get(search.partition);
      search.end = earlier(search.end, this.#lastTimeOf(column, own, ownTimeOf) ?? range.from - 1n);
      if (!this.#plans.isLastPoint(column.item)) continue;
      const point = own?.get(seriesOf(column)[0] as string);
      if (point !== undefined) this.#complete(search, { time: this.#windows.labelAt(point.time), value: point.value });
    }
  }

  /** Asks for `max_time` in a growing part of the range, because it reads the statistics of all blocks there. */
  async #skipByStatistics(searches: readonly Search[], range: TimeRange): Promise<void> {
    const maxTicks = MAX_PARTIAL_MS * TICKS_PER_MS[this.#query.options.precision];
    let missing = searches;
    for (let ticks = this.#windows.unitTicks * GROWTH ** 2n; missing.length > 0; ticks *= GROWTH ** 2n) {
      const from = ticks > maxTicks ? range.from : later(range.from, range.to - ticks);
      missing = await this.#skipToLastTimes(missing, { from, to: range.to }, false);
    }
  }

  /** Moves each search back to the `max_time` of its series in the range. Returns the open ones that have none. */
  async #skipToLastTimes(searches: readonly Search[], range: TimeRange, filters: boolean): Promise<readonly Search[]> {
    const items = this.#itemsOf(searches);
    const partitions = partitionsOf(searches);
    const times = await this.#read(
      (context) => this.#plans.lastTimes(items, partitions, range, filters, context),
      keyOf,
      maxTimeOf,
    );
    const missing: Search[] = [];
    for (const search of searches) {
      const column = this.#columns[search.position] as RowColumn;
      const time = this.#lastTimeOf(column, times.get(search.partition), maxTimeOf);
      search.end = earlier(search.end, time ?? range.from - 1n);
      if (time === undefined && isOpen(search)) missing.push(search);
    }
    return missing;
  }

  /** Returns the items whose series tell where the columns may have a value. */
  #itemsOf(searches: readonly Search[]): readonly Expression[] {
    const { items } = this.#lookBack;
    const own = Array.from(new Set(searches.map(({ position }) => this.#columns[position]?.item as number)));
    const expressions = own.map((item) => items[item] as Expression);
    return expressions.some(hasValueWithoutPoints) ? items : expressions;
  }

  /** Returns a time after whose row or window the column is null, given the last points of the series. */
  #lastTimeOf(column: RowColumn, points: ReadonlyMap<string, Point> | undefined, timeOf: TimeOf): bigint | undefined {
    if (points === undefined) return undefined;
    const expression = this.#lookBack.items[column.item] as Expression;
    const needsAll = needsAllSeries(expression);
    const isOwn = !hasValueWithoutPoints(expression) && (needsAll || !hidesSeries(column));
    const own = isOwn ? seriesOf(column).map((key) => points.get(key)) : Array.from(points.values());
    const times = own.filter((point) => point !== undefined).map(timeOf);
    if (times.length === 0 || (needsAll && times.length < own.length)) return undefined;
    return times.reduce(needsAll ? earlier : later);
  }

  /** Returns the searches for the next request, the nearest first. */
  #nearest(searches: readonly Search[]): readonly Search[] {
    const sorted = searches.toSorted((a, b) => Number(b.end - a.end));
    const { to } = this.#lookBack.range;
    const distance = later(to - (sorted[0]?.end ?? to), GROWTH * this.#windows.unitTicks);
    return sorted.filter(({ end }) => to - end <= MAX_DISTANCE_RATIO * distance);
  }

  #nextRange(searches: readonly Search[]): TimeRange {
    return this.#rangeOf(searches, ({ floor, end, attempts }) =>
      later(floor, end - this.#windows.unitTicks * GROWTH ** attempts),
    );
  }

  /** It includes the last window whole, because the series of a column may have their points anywhere in it. */
  #rangeOf(searches: readonly Search[], fromOf: (search: Search) => bigint): TimeRange {
    const last = searches.map(({ end }) => end).reduce(later);
    return { from: searches.map(fromOf).reduce(earlier), to: this.#windows.at(last).to };
  }

  async #readRows(searches: readonly Search[]): Promise<void> {
    const range = this.#nextRange(searches);
    const partitions = partitionsOf(searches);
    const points = await this.#read((context) => this.#plans.rows(partitions, range, undefined, context), columnIdOf);
    for (const search of searches) this.#advance(search, points, range.from);
  }

  async #readWindows(nearest: readonly Search[]): Promise<void> {
    let searches = nearest;
    // Unlike windows, one `max_time` can cover any time in which no row passes WHERE.
    if (this.#plans.hasFilter && searches.some(({ attempts }) => attempts > 0n)) {
      const missing = new Set(await this.#skipToLastTimes(searches, this.#nextRange(searches), true));
      for (const search of missing) search.attempts++;
      searches = searches.filter((search) => isOpen(search) && !missing.has(search));
    }
    if (searches.length === 0) return;
    const { windows, starts } = this.#nextWindows(searches);
    const hull = windows.reduce(hullOf);
    const range = { from: later(hull.from, this.#lookBack.range.from), to: hull.to };
    const partitions = partitionsOf(Array.from(starts.keys()));
    const points = await this.#read((context) => this.#plans.rows(partitions, range, windows, context), columnIdOf);
    for (const [search, start] of starts) this.#advance(search, points, start);
  }

  /** Returns the ascending windows of a request, and where they start for each search that fits into it. */
  #nextWindows(searches: readonly Search[]): {
    readonly windows: readonly TimeRange[];
    readonly starts: ReadonlyMap<Search, bigint>;
  } {
    const affordable = this.#query.budget.maxBytes / 8 / WINDOW_BYTES / this.#columns.length;
    const maxWindows = Math.max(1, Math.min(MAX_WINDOWS_PER_REQUEST, Math.floor(affordable)));
    const share = BigInt(Math.ceil(maxWindows / searches.length));
    const windows = new Map<bigint, TimeRange>();
    const starts = new Map<Search, bigint>();
    for (const search of searches) {
      let start = search.end + 1n;
      for (let left = earlier(GROWTH ** search.attempts, share); left > 0n && start > search.floor; left--) {
        const window = this.#windows.at(start - 1n);
        if (windows.size === maxWindows && !windows.has(window.from)) break;
        windows.set(window.from, window);
        start = window.from;
        starts.set(search, start);
      }
    }
    return { windows: Array.from(windows.values()).sort((a, b) => Number(a.from - b.from)), starts };
  }

  /** The request has read everything of the search from `start` on, but before that only parts, for other searches. */
  #advance(search: Search, points: LastPoints, start: bigint): void {
    const point = points.get(search.partition)?.get(this.#ids[search.position] as string);
    if (point !== undefined && point.time >= start)
      this.#complete(search, { time: this.#windows.labelAt(point.time), value: point.value });
    search.end = start - 1n;
    search.attempts++;
  }

  /** A column that several series share may have a wider type than those of the request. */
  #complete(search: Search, { time, value }: Point): void {
    search.point = { time, value: valueAs(value, (this.#columns[search.position] as RowColumn).type) };
  }

  #read(
    planOf: (context: PlanContext) => RowsPlan,
    idOf: (column: RowColumn) => string,
    timeOf: TimeOf = ownTimeOf,
  ): Promise<LastPoints> {
    return this.#query.followUp(async (run) => await lastPointsOf(await this.#runPlan(run, planOf(run)), idOf, timeOf));
  }
}

function ownTimeOf({ time }: Point): bigint {
  return time;
}

function maxTimeOf({ value }: Point): bigint {
  return value as bigint;
}

/** Takes rows that ascend within each partition. Of several columns with the same id, the latest point counts. */
async function lastPointsOf(
  { columns, batches }: Rows,
  idOf: (column: RowColumn) => string,
  timeOf: TimeOf,
): Promise<LastPoints> {
  const ids = columns.map(idOf);
  const found = new Map<string, Map<string, Point>>();
  for await (const input of batches) {
    const batch = partitioned(input);
    for (const [at, partition] of batch.partitions.entries()) {
      const points = found.get(partition) ?? new Map<string, Point>();
      found.set(partition, points);
      const start = startOf(batch, at);
      for (const [position, id] of ids.entries()) {
        let row = (batch.ends[at] as number) - 1;
        while (row >= start && !isPresent(columnAt(batch, position), row)) row--;
        if (row < start) continue;
        const point = { time: timeAt(batch.times, row), value: valueAt(columnAt(batch, position), row) as Value };
        if (timeOf(point) >= timeOf(points.get(id) ?? point)) points.set(id, point);
      }
    }
  }
  return found;
}

function isOpen({ point, end, floor }: Search): boolean {
  return point === undefined && end >= floor;
}

function partitionsOf(searches: readonly Search[]): readonly string[] {
  return Array.from(new Set(searches.map(({ partition }) => partition)));
}

function keyOf(column: RowColumn): string {
  return seriesOf(column)[0] as string;
}

/** True if the column names only the first of its series, as an aggregate of an expression by level does. */
function hidesSeries({ operands = [], source }: OperandColumn): boolean {
  return source !== undefined || operands.some(hidesSeries);
}

/** True if an expression is null wherever one of its series has no point. */
function needsAllSeries(expression: Expression): boolean {
  if (hasValueWithoutPoints(expression)) return false;
  if (seriesIn(expression).length === 1) return true;
  return callsIn(expression).every((call) => !TAKES_NULL.includes(call.function) && !isCount(call));
}

/** True if an expression may have a value in the rows of other series. */
function hasValueWithoutPoints(expression: Expression): boolean {
  const paths = seriesIn(expression);
  if (paths.length === 0 || paths.some(({ isTag }) => isTag === true)) return true;
  return callsIn(expression).some((call) => call.function === "is null");
}
