/* The queries of the explorer. Each reads one series, so that a missing or forbidden series does not fail the others. */

import { CallError } from "../api/calls.ts";
import { type Clock, floorTo, LAST_TIME, type Range, ticksOf, timeText, validRange } from "../plot/time.ts";
import { nodesOf, sqlPath } from "./tree/listings.ts";

/** A series with more points in the range is read in windows. */
export const MAX_RAW_POINTS = 1000;
/** This many points are enough to tell a periodic series from one that is sent on change. */
export const DETECTION_POINTS = 20;

const NAME = String.raw`(?:(?:[\w:@#$%&+/-]|[^\0-\x7f])+|"(?:[^"\\\n]|""|\\[^"])+")`;
const PATH = new RegExp(String.raw`^(root(?:\.${NAME})+)\.(${NAME})$`);
const RESERVED =
  /^(and|as|between|case|distinct|false|from|in|into|is|last|like|nan|not|null|or|regexp|select|time|timestamp|true|values|where)$/i;

export function isSeriesPath(path: string): boolean {
  return PATH.test(path);
}

/** Paths come from links, so anything but the path of one series is refused before it reaches a statement. */
export function partsOf(path: string): { readonly device: string; readonly name: string } {
  const [, device, name] = PATH.exec(path) ?? [];
  if (device === undefined || name === undefined)
    throw new CallError({ code: "PATH_INVALID", message: "this is not the path of a series; choose one in the tree" });
  if (name.toLowerCase() !== "root") return { device: sqlPath(device), name: spelled(name) };
  // Even in quotes, this name would begin a full path.
  const nodes = nodesOf(device);
  return { device: sqlPath(nodes.slice(0, -1).join(".")), name: `${spelled(nodes.at(-1) ?? "")}.${name}` };
}

function spelled(name: string): string {
  const isBare = name.startsWith('"') || (/^[a-z_]\w*$/i.test(name) && !RESERVED.test(name));
  return isBare ? name : `\`${name}\``;
}

function timeLiteral(time: bigint, { precision }: Clock): string {
  const text = timeText(time, { precision, zone: "UTC" });
  // A time after the year 9999 is a number. Without a sign, it could be refused as a time in a finer unit.
  return /^\d+$/.test(text) ? `+${text}` : text.replace(/ (.*)/, "T$1Z");
}

/** Splits a step into a count and a unit of SQL. Days are left out, because they would follow the calendar. */
export function stepParts(step: bigint, clock: Clock): readonly [count: bigint, unit: string] {
  const nanos = (step * 1_000_000n) / ticksOf(1, clock);
  const units = Object.entries({ h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, us: 1e3 });
  const [unit, size] = units.find(([, each]) => nanos % BigInt(each) === 0n) ?? ["ns", 1];
  return [nanos / BigInt(size), unit];
}

export function extentSql(path: string): string {
  const { device, name } = partsOf(path);
  return `SELECT min_time(${name}), max_time(${name}), last_value(${name}) FROM ${device}`;
}

function during({ from, to }: Range, clock: Clock): string {
  return `time >= ${timeLiteral(from, clock)} AND time < ${timeLiteral(to, clock)}`;
}

export function pointsSql(path: string, range: Range, clock: Clock): string {
  const { device, name } = partsOf(path);
  return `SELECT ${name} FROM ${device}\nWHERE ${during(range, clock)}\nLIMIT ${MAX_RAW_POINTS + 1}`;
}

export function earlierSql(path: string, { from }: Pick<Range, "from">, clock: Clock, limit: number): string {
  const { device, name } = partsOf(path);
  return `SELECT ${name} FROM ${device}\nWHERE time < ${timeLiteral(from, clock)}\nORDER BY time DESC LIMIT ${limit}`;
}

/** Selects the points or an aggregate of exactly these series. A dashboard's panel has no bounds of its own. */
export function selectionSql(
  paths: readonly string[],
  aggregate?: { readonly name: string; readonly interval: { readonly name: string } },
  bounds?: { readonly range: Range; readonly clock: Clock },
): string {
  const devices = paths.map((path) => nodesOf(path).slice(0, -1));
  const [first = []] = devices;
  const differing = first.findIndex((node, at) => devices.some((nodes) => nodes[at] !== node));
  let shared = differing < 0 ? first.length : differing;
  // An item that begins with `root` would be a full path.
  while (shared > 1 && paths.some((path) => nodesOf(path)[shared]?.toLowerCase() === "root")) shared--;
  const items = paths.map((path) => nodesOf(path).slice(shared).map(spelled).join("."));
  const lines = [
    `SELECT ${items.map((item) => (aggregate ? `${aggregate.name}(${item})` : item)).join(", ")}`,
    `FROM ${sqlPath(first.slice(0, shared).join("."))}`,
  ];
  if (bounds) lines.push(`WHERE ${during(bounds.range, bounds.clock)}`);
  if (aggregate) lines.push(`GROUP BY time(${aggregate.interval.name})`);
  return lines.join("\n");
}

/** Selects the count, first time and last time of the points in each window of an aggregate. */
export function coverageSql(
  path: string,
  interval: { readonly name: string },
  { range, clock }: Pick<Windows, "range" | "clock">,
): string {
  const { device, name } = partsOf(path);
  return [
    `SELECT count(${name}), min_time(${name}), max_time(${name}) FROM ${device}`,
    `WHERE ${during(range, clock)}`,
    `GROUP BY time(${interval.name})`,
  ].join("\n");
}

export interface Windows {
  readonly range: Range;
  readonly step: bigint;
  readonly clock: Clock;
}

/**
 * The aggregates of a window, and the condition on its points. The replicas compute all of these, which they would not
 * do for a BOOLEAN that is cast to a number. The sum is not finite if a point is not.
 */
const SUMMARIES = {
  numbers: [["count", "min", "max", "sum"], ""],
  steps: [["count", "min", "max", "sum", "last_value"], ""],
  finite: [["count", "min", "max"], `BETWEEN ${-Number.MAX_VALUE} AND ${Number.MAX_VALUE}`],
  booleans: [["count", "last_value"], ""],
  texts: [["count", "first_value", "last_value", "count_distinct"], ""],
  trues: [["count"], "= true"],
} as const;

export type Summary = keyof typeof SUMMARIES;

/** Windows start at multiples of the step, so they stay the same when time passes. */
export function windowsSql(path: string, { range, step, clock }: Windows, of: Summary): string {
  const { device, name } = partsOf(path);
  const [aggregates, condition] = SUMMARIES[of];
  const { from } = validRange({ from: floorTo(range.from, step), to: range.to });
  // The node refuses a window that ends after the last 64-bit time.
  const to = range.to + step > LAST_TIME ? from + floorTo(range.to - from, step) : range.to;
  const conditions = condition === "" ? [] : [`${sqlPath(path)} ${condition}`];
  // A peak of last December must not appear in "This year".
  if (from < range.from) conditions.push(`time >= ${timeLiteral(range.from, clock)}`);
  return [
    `SELECT ${aggregates.map((each) => `${each}(${name})`).join(", ")}`,
    `FROM ${device}${conditions.length === 0 ? "" : ` WHERE ${conditions.join(" AND ")}`}`,
    `GROUP BY ([${timeLiteral(from, clock)}, ${timeLiteral(to, clock)}), ${stepParts(step, clock).join("")})`,
    `HAVING count(${name}) > 0`,
  ].join("\n");
}
