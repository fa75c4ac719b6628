import { type Call, callsIn, type Expression, type GroupByClock, type SelectStatement } from "@ringtide/sql";
import { valueIn } from "../expressions.ts";
import { isChosen } from "../random-tags.ts";
import { matching, type Series, seriesTexts } from "../selects.ts";
import { type Window, wallOf } from "../windows.ts";
import { Unspecified } from "./unspecified.ts";

/** The value of now() in the tests of the query package. */
const NOW = 1000n;
const HOUR = 3_600_000n;
/** In zones other than UTC, all intervals, offsets and clock changes are multiples of this. */
const QUARTER = HOUR / 4n;
const MOST_WINDOWS = 150;

/** Both ends are inclusive, and undefined if open. */
interface Range {
  readonly from: bigint | undefined;
  readonly to: bigint | undefined;
}

/**
 * Returns the windows of GROUP BY time(), truncated to the range of WHERE. Without a start, the range begins with
 * the window of the first point. Without an end, it ends at `end`.
 */
export function clockWindows(
  statement: SelectStatement,
  zone: string,
  firstPoint: bigint | undefined,
  end = NOW,
): Window[] {
  const range = rangeOf(statement.where);
  const ofParts = conjunctsOf(statement.where).map(rangeOf);
  // `time IN (1, 9) AND time > 3` may begin at 4 or at 9.
  const isStated = (side: keyof Range) =>
    range?.[side] === undefined || ofParts.some((one) => one?.[side] === range[side]);
  if (!isStated("from") || !isStated("to") || (range === undefined && overlap(ofParts)))
    throw new Unspecified("the range depends on how tests of time are combined");
  const { from = firstPoint, to = end } = range ?? {};
  if (range === undefined || from === undefined || from > to || statement.groupByClock === undefined) return [];
  const windows: Window[] = [];
  let label: bigint | undefined;
  for (const boundary of boundariesFrom(from, statement.groupByClock, zone)) {
    if (label !== undefined && boundary > from) {
      const isCut = range.from !== undefined && label < from;
      windows.push({ label, start: isCut ? from : label, stop: boundary > to ? to + 1n : boundary, isCut });
    }
    if (boundary > to) break;
    if (windows.length > MOST_WINDOWS) throw new Unspecified("the model would be too slow");
    label = boundary;
  }
  return windows;
}

/** Where a statement without an upper bound ends: at now(), or without any time range at its devices' last point. */
export function endOf({ items, having, from, where, tagCondition }: SelectStatement, all: readonly Series[]): bigint {
  const comparesTime = ({ function: name, inputs }: Call) => RANGES.includes(name) && inputs.some(isTime);
  if (where !== undefined && callsIn(where).some(comparesTime)) return NOW;
  const texts = [...items.map(({ expression }) => expression), ...(having ? [having] : [])].flatMap(seriesTexts);
  const isOfDevices = (one: Series) =>
    from.some((path) => matching([one], path.text, texts.includes("*") ? "*" : one.measurement).length > 0);
  const series = all.filter((one) => isChosen(tagCondition, one) && isOfDevices(one));
  const times = series.flatMap(({ points }) => [...points.keys()].filter((time) => time <= NOW));
  return times.sort((a, b) => (a < b ? -1 : 1)).at(-1) ?? NOW;
}

const RANGES: readonly string[] = ["<", "<=", ">", ">=", "=", "between", "in"];

function isTime({ kind }: Expression): boolean {
  return kind === "time";
}

/** Yields the starts of windows without end, beginning at or before the time. */
function* boundariesFrom(time: bigint, { interval, offset }: GroupByClock, zone: string): Generator<bigint> {
  const { months, ticks } = interval;
  if (zone === "UTC" && months === 0)
    for (let start = floored(time - offset, ticks) + offset; ; start += ticks) yield start;
  // Clocks change at whole hours.
  const localOf = (at: bigint) => BigInt(wallOf(Number(floored(at, HOUR)), zone)) + at - floored(at, HOUR) - offset;
  const numberOf = (local: bigint) => {
    if (months === 0) return floored(local, ticks);
    const date = new Date(Number(local));
    return floored(BigInt((date.getUTCFullYear() - 1970) * 12 + date.getUTCMonth()), BigInt(months));
  };
  const begin = floored(time - ticks - BigInt(months * 31 * 24 + 3) * HOUR, QUARTER);
  let reached = numberOf(localOf(begin));
  for (let at = begin; ; at += QUARTER) {
    const local = localOf(at);
    // When the clock goes back by an hour, short windows occur twice, and a longer window lasts an hour more.
    if (months === 0 && ticks <= HOUR) {
      if (local % ticks === 0n) yield at;
    } else if (numberOf(local) > reached) {
      // A start that the clock skips is moved by the length of the gap.
      const wasSkipped = numberOf(local - 1n) > reached;
      let start = at;
      while (wasSkipped && numberOf(local - HOUR + start - at) <= reached) start += QUARTER;
      reached = numberOf(local);
      yield start;
    }
  }
}

function floored(value: bigint, step: bigint): bigint {
  return value - (((value % step) + step) % step);
}

/** Returns the shortest range that contains all times at which the condition can hold, or undefined if there are none. */
export function rangeOf(where: Expression | undefined): Range | undefined {
  const far = 2n ** 64n;
  const near = (where === undefined ? [] : boundsIn(where)).flatMap((time) => [time - 1n, time, time + 1n]);
  const times = [-far, ...near, far].filter((time) => where === undefined || canBe(true, where, time));
  times.sort((a, b) => (a < b ? -1 : 1));
  const [from, to] = [times[0], times.at(-1)];
  return times.length === 0 ? undefined : { from: from === -far ? undefined : from, to: to === far ? undefined : to };
}

function overlap(ranges: readonly (Range | undefined)[]): boolean {
  return ranges.every((a) =>
    ranges.every((b) => a && b && (a.from === undefined || b.to === undefined || a.from <= b.to)),
  );
}

export function conjunctsOf(where: Expression | undefined): readonly Expression[] {
  if (where === undefined) return [];
  return where.kind === "call" && where.function === "and" ? where.inputs.flatMap(conjunctsOf) : [where];
}

const LOGICAL: readonly string[] = ["and", "or", "not"];

function boundsIn(part: Expression): readonly bigint[] {
  if (part.kind !== "call" || !hasTime(part)) return [];
  if (LOGICAL.includes(part.function)) return part.inputs.flatMap(boundsIn);
  const [first, ...others] = part.inputs;
  return others.length === 0 || first?.kind !== "time" ? computed() : others.map(boundOf);
}

function boundOf(part: Expression): bigint {
  const isBound = part.kind === "constant" && (part.value.kind === "integer" || part.value.kind === "ticks");
  return isBound && part.value.value < 2n ** 60n && part.value.value > -(2n ** 60n) ? part.value.value : computed();
}

function computed(): never {
  throw new Unspecified("a computation with the time may or may not limit the range");
}

function hasTime(part: Expression): boolean {
  return part.kind === "time" || (part.kind === "call" && part.inputs.some(hasTime));
}

/** A test of values can have either outcome. */
function canBe(outcome: boolean, part: Expression, time: bigint): boolean {
  if (part.kind !== "call" || !hasTime(part)) return true;
  if (!LOGICAL.includes(part.function)) return valueIn(part, { time, series: new Map() }).value === outcome;
  const test = (input: Expression) => canBe(part.function === "not" ? !outcome : outcome, input, time);
  return (part.function === "and") === outcome ? part.inputs.every(test) : part.inputs.some(test);
}
