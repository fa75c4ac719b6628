import type { Point, Value } from "@ringtide/tsfile";
import {
  ALL_TIME,
  aggregatesLocf,
  type Cell,
  type HeldQuery,
  type Item,
  intersection,
  isHeldAggregate,
  isWeighted,
  type SeriesUse,
  type Span,
  type Term,
} from "./held-query.ts";
import { type Machine, type Plant, sortedTimes, TICKS_PER_SECOND } from "./random-plant.ts";

/* The rules of docs/held-values.md, point by point. Each value is looked up in the whole history of its series. */

/** A timestamp, or the time between it and the next timestamp. */
interface Moment {
  readonly time: bigint;
  readonly isInterval: boolean;
}

interface Weighted {
  readonly value: number;
  readonly ticks: number;
}

export function cellOf(value: Value | null): Cell {
  return typeof value === "bigint" ? Number(value) : (value as Cell);
}

export function hasSeries(machine: Machine, { uses, needsFirstSeries }: Term): boolean {
  return (needsFirstSeries ? uses.slice(0, 1) : uses).some(({ measurement }) => machine.points.has(measurement));
}

function pointsOf(machine: Machine, use: SeriesUse | undefined): readonly Point[] {
  return machine.points.get(use?.measurement ?? "") ?? [];
}

function latestPoint(points: readonly Point[], time: bigint): Point | undefined {
  let low = 0;
  let high = points.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((points[middle] as Point).time <= time) low = middle + 1;
    else high = middle;
  }
  return points[low - 1];
}

function contains({ from, to }: Span, time: bigint): boolean {
  return time >= from && time < to;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** The last point of the machines that is not after now. A query without a time range ends there. */
export function lastPointOf(machines: readonly Machine[], now: bigint): bigint | undefined {
  const series = machines.flatMap(({ points }) => [...points.values()]);
  return sortedTimes(series.flatMap((points) => latestPoint(points, now)?.time ?? [])).at(-1);
}

function stepOf({ maxAge, rollover }: Item, previous: Point | undefined, point: Point): number {
  if (previous === undefined || (maxAge !== undefined && point.time - previous.time > maxAge)) return 0;
  const difference = Number(point.value) - Number(previous.value);
  if (difference >= 0) return difference;
  return rollover === undefined ? Number(point.value) : rollover + difference;
}

/** Computes the values of one query. */
export class HeldModel {
  readonly machines: readonly Machine[];
  readonly #plant: Plant;
  readonly #query: HeldQuery;
  /** Set if the query has no time range. Values hold at this time, but for no duration. */
  readonly #end: bigint | undefined;
  /** The times of the rows, before WHERE. */
  readonly #rowTimes = new Map<Machine, readonly bigint[]>();
  /** The times at which a held value or WHERE may change. */
  readonly #changes = new Map<Machine, readonly bigint[]>();

  constructor(plant: Plant, query: HeldQuery) {
    this.#plant = plant;
    this.#query = query;
    this.machines = query.layout === "one device" ? plant.machines.slice(0, 1) : plant.machines;
    const { items, filter, range, hole, windows } = query;
    const isOpen = range.from === ALL_TIME.from && range.to === ALL_TIME.to;
    const hasRange = !isOpen || hole !== undefined || windows?.isClock === false;
    this.#end = hasRange ? undefined : lastPointOf(this.machines, plant.now);
    const selected = items.flatMap(({ term, maxAge }) =>
      term.uses.map((use) => ({ ...use, maxAge: use.maxAge ?? maxAge })),
    );
    const uses = [...selected, ...(filter?.uses ?? [])];
    for (const machine of this.machines) {
      const timesOf = (use: SeriesUse): bigint[] => pointsOf(machine, use).map(({ time }) => time);
      const times = sortedTimes(uses.flatMap(timesOf));
      const expiries = uses.flatMap((use) => timesOf(use).map((time) => time + (use.maxAge ?? 0n)));
      const holeEnds = hole === undefined ? [] : [hole.from, hole.to];
      this.#rowTimes.set(machine, range.to === range.from + 1n ? [range.from] : times);
      this.#changes.set(machine, sortedTimes([...times, ...expiries, ...holeEnds, this.#end ?? plant.now]));
    }
  }

  /** The times of a machine's rows that satisfy WHERE. */
  rowTimes(machine: Machine, window: Span): bigint[] {
    const times = this.#rowTimes.get(machine) ?? [];
    return times.filter((time) => contains(window, time) && this.passesAt(machine, time));
  }

  passesAt(machine: Machine, time: bigint): boolean {
    return this.#passes(machine, { time, isInterval: false });
  }

  /** True if an operand of the item has a value in a row. */
  reads(machine: Machine, { term }: Item, time: bigint): boolean {
    return term.uses.some((use) => this.#read(machine, use, { time, isInterval: false }) !== null);
  }

  rowValue(machine: Machine, { term }: Item, time: bigint): Cell {
    return term.evaluate(term.uses.map((use) => this.#read(machine, use, { time, isInterval: false })));
  }

  aggregate(machines: readonly Machine[], item: Item, window: Span): Cell {
    if (!isWeighted(item)) return this.#plainAggregate(machines, item, window);
    const intervals = machines.flatMap((machine) => this.#intervals(machine, item, window));
    if (item.aggregate === "increase" || item.aggregate === "rate") {
      const steps = machines.flatMap((machine) => this.#steps(machine, item, window));
      if (steps.length === 0 && intervals.length === 0) return null;
      const divisor = item.aggregate === "rate" ? this.#rateSeconds(machines, window) : 1;
      return divisor > 0 ? sum(steps) / divisor : null;
    }
    const duration = this.#area(intervals.map(({ ticks }) => ({ value: 1, ticks })));
    if (duration === 0) return null;
    if (item.aggregate === "duration") return duration;
    const area = this.#area(intervals);
    return item.aggregate === "duration_if" || item.aggregate === "integral" ? area : area / duration;
  }

  #plainAggregate(machines: readonly Machine[], item: Item, window: Span): Cell {
    const isOverTime = aggregatesLocf(item);
    const intervals = isOverTime ? machines.flatMap((machine) => this.#intervals(machine, item, window)) : [];
    // Over time, a value has expired at its maximum age. In a row, it is still valid then.
    const uses = item.term.uses.map((use) => (isOverTime && use.maxAge ? { ...use, maxAge: use.maxAge - 1n } : use));
    const ofRows = { ...item, term: { ...item.term, uses } };
    const values = machines
      .flatMap((machine) => this.rowTimes(machine, window).map((time) => this.rowValue(machine, ofRows, time)))
      .concat(intervals.map(({ value }) => value))
      .filter((value) => typeof value === "number");
    if (item.aggregate === "count") {
      const isOfSet = this.#query.layout === "tag sets" || this.#query.layout === "one set";
      return isOfSet || machines.some((machine) => hasSeries(machine, item.term)) ? values.length : null;
    }
    if (values.length === 0) return null;
    return item.aggregate === "avg" ? sum(values) / values.length : Math.max(...values);
  }

  #read(
    machine: Machine,
    use: SeriesUse,
    { time, isInterval }: Moment,
    holds = use.hasLocf,
    maxAge = use.maxAge,
  ): Cell {
    const point = latestPoint(pointsOf(machine, use), time);
    if (point === undefined) return null;
    const until = isInterval ? time + 1n : time;
    const isHeld = holds && until <= this.#plant.now && (maxAge === undefined || until - point.time <= maxAge);
    return isHeld || point.time === until ? cellOf(point.value) : null;
  }

  #passes(machine: Machine, moment: Moment): boolean {
    const { range, hole, filter, items } = this.#query;
    if (!contains(range, moment.time) || (hole !== undefined && contains(hole, moment.time))) return false;
    if (filter === undefined) return true;
    const holdsAll = items.every(isHeldAggregate);
    return (
      filter.evaluate(filter.uses.map((use) => this.#read(machine, use, moment, holdsAll || use.hasLocf))) === true
    );
  }

  /** The part of a window that is within the range, and before now or the given end. */
  #elapsed(window: Span, end: bigint | undefined): Span {
    const to = end !== undefined && end < this.#plant.now ? end : this.#plant.now;
    return intersection(intersection(window, this.#query.range), { from: ALL_TIME.from, to });
  }

  /** The terms of an integral grow with the time between points. They may cancel, but their rounding does not. */
  scaleOf({ aggregate }: Item): number {
    return aggregate === "integral" ? Math.max(1, this.#seconds({ from: 0n, to: this.#plant.unit })) : 1;
  }

  /** Divides last, because the rounding of seconds would dominate a sum whose large terms cancel. */
  #area(intervals: readonly Weighted[]): number {
    return sum(intervals.map(({ value, ticks }) => value * ticks)) / Number(TICKS_PER_SECOND[this.#plant.precision]);
  }

  #seconds({ from, to }: Span): number {
    return Math.max(0, Number(to - from)) / Number(TICKS_PER_SECOND[this.#plant.precision]);
  }

  /** The intervals that satisfy WHERE, and in which the item's argument has a value. */
  #intervals(machine: Machine, { term, maxAge }: Item, window: Span): Weighted[] {
    const { from, to } = this.#elapsed(window, this.#end === undefined ? undefined : this.#end + 1n);
    if (from >= to || !hasSeries(machine, term)) return [];
    const starts = [from, ...(this.#changes.get(machine) ?? []).filter((time) => time > from && time < to)];
    return starts.flatMap((time, at) => {
      if (!term.uses.some((use) => latestPoint(pointsOf(machine, use), time) !== undefined)) return [];
      const moment = { time, isInterval: true };
      const value = term.evaluate(term.uses.map((use) => this.#read(machine, use, moment, true, maxAge)));
      if (value === null || !this.#passes(machine, moment)) return [];
      return [{ value: Number(value), ticks: time === this.#end ? 0 : Number((starts[at + 1] ?? to) - time) }];
    });
  }

  #steps(machine: Machine, item: Item, window: Span): number[] {
    const points = pointsOf(machine, item.term.uses[0]);
    return points.flatMap((point, at) =>
      contains(window, point.time) && this.passesAt(machine, point.time) ? [stepOf(item, points[at - 1], point)] : [],
    );
  }

  #rateSeconds(machines: readonly Machine[], window: Span): number {
    const { range, windows } = this.#query;
    if (windows !== undefined || range.from !== ALL_TIME.from) return this.#seconds(this.#elapsed(window, this.#end));
    const points = machines.flatMap((machine) => machine.points.get("kwh") ?? []);
    const times = sortedTimes(points.map(({ time }) => time).filter((time) => contains(range, time)));
    return this.#seconds({ from: times[0] ?? 0n, to: times.at(-1) ?? 0n });
  }
}
