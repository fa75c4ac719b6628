/* Reads the points or windows of one series, and turns them into a curve. */

import type { Cell, Row } from "../api/sql.ts";
import {
  type Curve,
  firstDrawn,
  holds,
  isBand,
  lastValueEnd,
  OUTAGE_FACTOR,
  outagesOf,
  pointCurve,
  type Reading,
  type Style,
  valuesOf,
} from "../plot/curve.ts";
import { floorTo, parseTime, ticksOf } from "../plot/time.ts";
import { barCurve } from "../plot/time-bars.ts";
import { counted, countText } from "../ui/format.ts";
import {
  DETECTION_POINTS,
  earlierSql,
  MAX_RAW_POINTS,
  pointsSql,
  type Summary,
  type Windows,
  windowsSql,
} from "./statements.ts";

/** A point, or a window that has points. */
interface Sample {
  readonly time: bigint;
  readonly count: number;
  /** A window of texts has its first value here, and its last value or OTHER_VALUES in `high`. */
  readonly low: Cell;
  readonly high: Cell;
  /** Null in the windows of a line, which does not need it. */
  readonly last: Cell;
  /** The NaN and infinite values among `count`. */
  readonly skipped: number;
}

export interface Samples {
  readonly isRaw: boolean;
  readonly isHeld: boolean;
  readonly list: readonly Sample[];
  /** The last points before the range, if they were needed. */
  readonly earlier: readonly Sample[] | undefined;
}

export interface Source extends Windows {
  readonly path: string;
  readonly kind: Curve["kind"];
  readonly style: Style;
  /** No value holds beyond this time. */
  readonly now: bigint;
  readonly hasEarlierPoints: boolean;
  readonly query: (sql: string) => Promise<readonly Row[]>;
}

/** A repeated read starts this long before the last known point, to find rows that arrived out of order. */
const OVERLAP_MS = 10_000;
/** Marks a window that has more texts than its first and last, so that a short state is not hidden. */
const OTHER_VALUES = "(brief changes)";

function isSpecial(cell: Cell = null): boolean {
  return cell !== null && !Number.isFinite(Number(cell));
}

async function readPoints({ kind, clock, query }: Source, sql: string): Promise<Sample[]> {
  return (await query(sql)).map(([text, value = null]) => {
    const time = parseTime(String(text), clock) ?? 0n;
    return { time, count: 1, low: value, high: value, last: value, skipped: Number(!isBand(kind) && isSpecial(value)) };
  });
}

/** The rows of the windows that have points, by the text of their time. */
async function summarize(source: Source, of: Summary): Promise<ReadonlyMap<Cell | undefined, Row>> {
  return new Map((await source.query(windowsSql(source.path, source, of))).map((row) => [row[0], row]));
}

async function readBooleans(source: Source): Promise<Sample[]> {
  const [all, trues] = [await summarize(source, "booleans"), await summarize(source, "trues")];
  return Array.from(all.values(), ([text, points, last = null]) => {
    const [count, trueCount] = [Number(points), Number(trues.get(text)?.[1] ?? 0)];
    const time = parseTime(String(text), source.clock) ?? 0n;
    return { time, count, low: trueCount >= count, high: trueCount > 0, last, skipped: 0 };
  });
}

async function readTexts(source: Source): Promise<Sample[]> {
  return Array.from(
    (await summarize(source, "texts")).values(),
    ([text, count, first = null, last = null, distinct]) => {
      const time = parseTime(String(text), source.clock) ?? 0n;
      const hasOthers = Number(distinct) > (first === last ? 1 : 2);
      return { time, count: Number(count), low: first, high: hasOthers ? OTHER_VALUES : last, last, skipped: 0 };
    },
  );
}

async function readWindows(source: Source, isHeld: boolean): Promise<Sample[]> {
  if (source.kind === "boolean") return readBooleans(source);
  if (source.kind === "text") return readTexts(source);
  const rows = [...(await summarize(source, isHeld ? "steps" : "numbers")).values()];
  // An infinity hides the finite extreme of its window. A filter finds it, but must read every point.
  const finite = rows.some(([, , , , sum]) => isSpecial(sum)) ? await summarize(source, "finite") : undefined;
  return rows.map((row) => {
    const [text, all, , , sum, last = null] = row;
    const [, count = 0, low = null, high = null] = isSpecial(sum) ? (finite?.get(text) ?? []) : row;
    const time = parseTime(String(text), source.clock) ?? 0n;
    return { time, count: Number(all), low, high, last, skipped: Math.max(0, Number(all) - Number(count)) };
  });
}

function offsetsOf(samples: readonly Sample[], { range }: Source): number[] {
  return samples.map(({ time }) => Number(time - range.from));
}

function pointsHold(points: readonly Sample[], source: Source): boolean {
  const cells = points.map(({ last }) => last);
  return holds(source.kind, offsetsOf(points, source), cells, source.style);
}

async function readEarlier(source: Source, known: Samples | undefined): Promise<readonly Sample[]> {
  const { path, range, clock } = source;
  if (!source.hasEarlierPoints) return [];
  // They stay the same until a point leaves the range.
  if (known?.earlier !== undefined && known.list.every(({ time }) => time >= range.from)) return known.earlier;
  return (await readPoints(source, earlierSql(path, range, clock, DETECTION_POINTS))).reverse();
}

/** With `known` samples of the same step, it reads only the end of the range. */
export async function readSamples(source: Source, known: Samples | undefined): Promise<Samples> {
  const { path, kind, range, step, clock } = source;
  const last = known?.list.at(-1)?.time ?? range.from;
  const from = floorTo(last - ticksOf(OVERLAP_MS, clock), step);
  const isPartial = known !== undefined && from > range.from && from < range.to;
  const rest = isPartial ? { ...source, range: { from, to: range.to } } : source;
  const first = known?.isRaw ? range.from : floorTo(range.from, step);
  const kept = isPartial ? known.list.filter(({ time }) => time >= first && time < from) : [];
  if (known?.isRaw === false) {
    const earlier = known.earlier && (await readEarlier(source, known));
    return { ...known, earlier, list: [...kept, ...(await readWindows(rest, known.isHeld))] };
  }
  const points = [...kept, ...(await readPoints(source, pointsSql(path, rest.range, clock)))];
  const isClear = points.length >= DETECTION_POINTS;
  const isLine = isClear && !isBand(kind) && !pointsHold(points, source);
  const earlier = isLine ? undefined : await readEarlier(source, known);
  const isHeld = pointsHold(isClear ? points : [...(earlier ?? []), ...points], source);
  const isRaw = points.length <= MAX_RAW_POINTS;
  return { isRaw, isHeld, earlier, list: isRaw ? points : await readWindows(source, isHeld) };
}

function summariesOf({ kind }: Source, { isHeld, list }: Samples): Summary[] {
  if (isBand(kind)) return kind === "text" ? ["texts"] : ["booleans", "trues"];
  if (list.some(({ skipped }) => skipped > 0)) return isHeld ? ["steps", "finite"] : ["finite"];
  return [isHeld ? "steps" : "numbers"];
}

/** The SQL that returns what is drawn. */
export function sqlOf(source: Source, samples: Samples): string {
  const { path, range, clock } = source;
  const statements = samples.isRaw
    ? [pointsSql(path, range, clock)]
    : summariesOf(source, samples).map((summary) => windowsSql(path, source, summary));
  if (samples.isHeld && source.hasEarlierPoints) statements.push(earlierSql(path, range, clock, 1));
  return statements.join(";\n\n");
}

function readingOf({ time, count, low, high, last, skipped }: Sample): Reading {
  const points = counted(count, "point");
  if (high === OTHER_VALUES) return [time, `${low} to ${last}`, `${points}; zoom in for the values between`];
  const values = low === null ? "no finite value" : low === high ? String(low) : `${low} to ${high}`;
  return [time, values, `${points}${skipped > 0 ? `, ${countText(skipped)} not finite` : ""}`];
}

function windowOutages(list: readonly Sample[], xs: readonly number[], step: bigint): Set<number> {
  const outages = outagesOf(xs);
  list.forEach(({ time, count }, at) => {
    const before = list[at - 1];
    // Between windows that are full of points, even a single empty window is an outage.
    const empty = before === undefined ? 0 : Number(time - before.time - step) / Number(step);
    const density = Math.min(count, before?.count ?? 0);
    if (density > 2 && empty * density > OUTAGE_FACTOR) outages.add(at);
  });
  return outages;
}

/** A window becomes several points with the same time: its extremes, then the value that holds. The page sets the color. */
export function curveOf(source: Source, { isRaw, isHeld, list, earlier = [] }: Samples): Curve {
  const { path, kind, range, step, now } = source;
  // The first window may begin before the range, and the times must ascend.
  const all = [...earlier.filter(({ time }) => time < (list[0]?.time ?? range.to)), ...list];
  const end = Math.min(Number(now - range.from), Number(range.to - range.from));
  const head = { label: path, color: "", kind, isHeld, xs: offsetsOf(all, source), end };
  if (isRaw && source.style === "bars" && !isBand(kind)) {
    const values = list.map(({ last }) => last);
    return barCurve({ ...head, xs: offsetsOf(list, source) }, values, (at) => list[at]?.time ?? 0n, undefined);
  }
  if (isRaw) {
    const values = all.map(({ last }) => last);
    return pointCurve(head, values, (at) => all[at]?.time ?? 0n);
  }
  const drawn = all.slice(Math.min(firstDrawn(head), all.length - list.length));
  const xs = offsetsOf(drawn, source).map((x) => Math.max(0, x));
  const size = isHeld || isBand(kind) ? 3 : 2;
  const cells = drawn.flatMap(({ low, high, last }, at) => {
    if (size === 3) return [low, high, last];
    return Number(high) < Number(drawn[at - 1]?.high) ? [high, low] : [low, high];
  });
  return {
    ...head,
    ...valuesOf(cells, kind),
    xs: cells.map((_, at) => xs[Math.floor(at / size)] ?? 0),
    end: lastValueEnd(head),
    breaks: new Set(isHeld ? [] : [...windowOutages(drawn, xs, step)].map((at) => size * at)),
    read: (at) => {
      const sample = drawn[Math.floor(at / size)];
      if (sample === undefined) return [0n, ""];
      return at % size === 2 ? [sample.time, String(sample.last)] : readingOf(sample);
    },
  };
}
