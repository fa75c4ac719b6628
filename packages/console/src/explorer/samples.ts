/* Reads the points or windows of one series, and turns them into a curve. */

import type { Cell, Row } from "../api/sql.ts";
import { type Curve, OUTAGE_FACTOR, outagesOf, pointCurve, valuesOf } from "../plot/curve.ts";
import { floorTo, parseTime, ticksOf } from "../plot/time.ts";
import { counted } from "../ui/format.ts";
import { MAX_RAW_POINTS, pointsSql, type Windows, windowsSql } from "./statements.ts";

/** A point, or a window that has points. */
interface Sample {
  readonly time: bigint;
  readonly count: number;
  readonly low: Cell;
  readonly high: Cell;
  /** The fourth value of `windowsSql`. */
  readonly extra: Cell;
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

function isSpecial(cell: Cell): boolean {
  return cell !== null && !Number.isFinite(Number(cell));
}

async function readPoints({ path, range, clock, query }: Source): Promise<Sample[]> {
  return (await query(pointsSql(path, range, clock))).map(([text, value = null]) => {
    const time = parseTime(String(text), clock) ?? 0n;
    return { time, count: 1, low: value, high: value, extra: value, skipped: Number(isSpecial(value)) };
  });
}

async function readWindows(source: Source): Promise<Sample[]> {
  const { path, kind, clock, query } = source;
  const rows = await query(windowsSql(path, source, kind === "boolean" ? "booleans" : "numbers"));
  // An infinity hides the finite extreme of its window. A filter finds it, but must read every point.
  const hasSpecial = rows.some((row) => isSpecial(row[4] ?? null));
  const finite = new Map(
    (hasSpecial ? await query(windowsSql(path, source, "finite")) : []).map((row) => [row[0], row]),
  );
  return rows.map((row) => {
    const [text, all, , , extra = null] = row;
    const [, count = 0, low = null, high = null] = isSpecial(extra) ? (finite.get(text) ?? []) : row;
    const time = parseTime(String(text), clock) ?? 0n;
    return { time, count: Number(all), low, high, extra, skipped: Math.max(0, Number(all) - Number(count)) };
  });
}

/** With `known` samples of the same step, it reads only the end of the range. */
export async function readSamples(source: Source, known: Samples | undefined): Promise<Samples> {
  const { range, step, clock } = source;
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

/** The statement that returns what is drawn. */
export function sqlOf(source: Source, { isRaw, list }: Samples): string {
  const { path, range, clock, kind } = source;
  if (isRaw) return pointsSql(path, range, clock);
  const numbers = list.some(({ skipped }) => skipped > 0) ? "finite" : "numbers";
  return windowsSql(path, source, kind === "boolean" ? "booleans" : numbers);
}

function windowText({ count, low, high, skipped }: Sample, kind: Curve["kind"]): string {
  const [least, most] = [low, high].map((cell) => String(kind === "boolean" ? cell === 1 : cell));
  const values = low === null ? "no finite value" : least === most ? least : `${least} to ${most}`;
  return `${values} (${counted(count, "point")}${skipped > 0 ? `, ${skipped} not finite` : ""})`;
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
  const cells = list.flatMap(({ low, high, extra, count }, at) => {
    const before = list[at - 1];
    // Between windows that are full of points, even a single empty window is an outage.
    const empty = before === undefined ? 0 : Number((list[at]?.time ?? 0n) - before.time - step) / Number(step);
    const density = Math.min(count, before?.count ?? 0);
    if (density > 2 && empty * density > OUTAGE_FACTOR && kind !== "boolean") outages.add(at);
    // As for single points, a BOOLEAN that changes with each point keeps its value.
    if (kind === "boolean" && (before?.low !== before?.high || before?.extra !== list[at - 2]?.extra))
      outages.delete(at);
    const isFalling = kind === "boolean" ? extra === false : Number(high) < Number(before?.high);
    return isFalling ? [high, low] : [low, high];
  });
  return {
    ...head,
    ...valuesOf(cells, kind),
    xs: xs.flatMap((x) => [x, x]),
    breaks: new Set([...outages].map((at) => 2 * at)),
    read: (at) => {
      const sample = list[at >> 1];
      return sample === undefined ? [0n, ""] : [sample.time, windowText(sample, kind)];
    },
  };
}
