/* Reads the points or windows of one series, and turns them into a curve. */

import type { Cell, Row } from "../api/sql.ts";
import { type Curve, OUTAGE_FACTOR, outagesOf, pointCurve, type Reading, valuesOf } from "../plot/curve.ts";
import { floorTo, parseTime, ticksOf } from "../plot/time.ts";
import { counted, countText } from "../ui/format.ts";
import { MAX_RAW_POINTS, pointsSql, type Summary, type Windows, windowsSql } from "./statements.ts";

/** A point, or a window that has points. */
interface Sample {
  readonly time: bigint;
  readonly count: number;
  readonly low: Cell;
  readonly high: Cell;
  /** The last value in a window of a BOOLEAN. */
  readonly last?: Cell;
  /** The NaN and infinite values among `count`. */
  readonly skipped: number;
}

export interface Samples {
  readonly isRaw: boolean;
  readonly list: readonly Sample[];
}

export interface Source extends Windows {
  readonly path: string;
  readonly kind: Curve["kind"];
  readonly query: (sql: string) => Promise<readonly Row[]>;
}

/** A repeated read starts this long before the last known point, to find rows that arrived out of order. */
const OVERLAP_MS = 10_000;

function isSpecial(cell: Cell = null): boolean {
  return cell !== null && !Number.isFinite(Number(cell));
}

async function readPoints({ path, range, clock, query }: Source): Promise<Sample[]> {
  return (await query(pointsSql(path, range, clock))).map(([text, value = null]) => {
    const time = parseTime(String(text), clock) ?? 0n;
    return { time, count: 1, low: value, high: value, skipped: Number(isSpecial(value)) };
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

async function readNumbers(source: Source): Promise<Sample[]> {
  const rows = [...(await summarize(source, "numbers")).values()];
  // An infinity hides the finite extreme of its window. A filter finds it, but must read every point.
  const finite = rows.some(([, , , , sum]) => isSpecial(sum)) ? await summarize(source, "finite") : undefined;
  return rows.map((row) => {
    const [text, all, , , sum] = row;
    const [, count = 0, low = null, high = null] = isSpecial(sum) ? (finite?.get(text) ?? []) : row;
    const time = parseTime(String(text), source.clock) ?? 0n;
    return { time, count: Number(all), low, high, skipped: Math.max(0, Number(all) - Number(count)) };
  });
}

/** With `known` samples of the same step, it reads only the end of the range. */
export async function readSamples(source: Source, known: Samples | undefined): Promise<Samples> {
  const { range, step, clock } = source;
  const readWindows = source.kind === "boolean" ? readBooleans : readNumbers;
  const last = known?.list.at(-1)?.time ?? range.from;
  const from = floorTo(last - ticksOf(OVERLAP_MS, clock), step);
  const isPartial = known !== undefined && from > range.from && from < range.to;
  const rest = isPartial ? { ...source, range: { from, to: range.to } } : source;
  const first = known?.isRaw ? range.from : floorTo(range.from, step);
  const kept = isPartial ? known.list.filter(({ time }) => time >= first && time < from) : [];
  if (known?.isRaw === false) return { isRaw: false, list: [...kept, ...(await readWindows(rest))] };
  const list = [...kept, ...(await readPoints(rest))];
  return list.length <= MAX_RAW_POINTS ? { isRaw: true, list } : { isRaw: false, list: await readWindows(source) };
}

/** The SQL that returns what is drawn. */
export function sqlOf(source: Source, { isRaw, list }: Samples): string {
  const { path, range, clock, kind } = source;
  if (isRaw) return pointsSql(path, range, clock);
  if (kind === "boolean") return `${windowsSql(path, source, "booleans")};\n\n${windowsSql(path, source, "trues")}`;
  return windowsSql(path, source, list.some(({ skipped }) => skipped > 0) ? "finite" : "numbers");
}

function readingOf({ time, count, low, high, skipped }: Sample): Reading {
  const values = low === null ? "no finite value" : low === high ? String(low) : `${low} to ${high}`;
  return [time, values, `${counted(count, "point")}${skipped > 0 ? `, ${countText(skipped)} not finite` : ""}`];
}

/** A window becomes two points with the same time. The page sets the color. */
export function curveOf({ path, kind, range, step }: Source, { isRaw, list }: Samples): Curve {
  const head = { label: path, color: "", kind };
  const xs = list.map(({ time }) => Math.max(0, Number(time - range.from)));
  if (isRaw)
    return pointCurve(
      { ...head, xs },
      list.map(({ low }) => low),
      (at) => list[at]?.time ?? 0n,
    );
  const outages = outagesOf(xs);
  const cells = list.flatMap(({ low, high, last, count }, at) => {
    const before = list[at - 1];
    // Between windows that are full of points, even a single empty window is an outage.
    const empty = before === undefined ? 0 : Number((list[at]?.time ?? 0n) - before.time - step) / Number(step);
    const density = Math.min(count, before?.count ?? 0);
    if (density > 2 && empty * density > OUTAGE_FACTOR && kind !== "boolean") outages.add(at);
    // As for single points, a BOOLEAN that changes with each point keeps its value.
    if (kind === "boolean" && (before?.low !== before?.high || before?.last !== list[at - 2]?.last)) outages.delete(at);
    const isFalling = kind === "boolean" ? last === false : Number(high) < Number(before?.high);
    return isFalling ? [high, low] : [low, high];
  });
  return {
    ...head,
    ...valuesOf(cells, kind),
    xs: xs.flatMap((x) => [x, x]),
    breaks: new Set([...outages].map((at) => 2 * at)),
    read: (at) => {
      const sample = list[at >> 1];
      return sample === undefined ? [0n, ""] : readingOf(sample);
    },
  };
}
