import { asRingtideError, hasCode, splitSeries, withQuotedEnd } from "@ringtide/common";
import type { DeletionStatement, Statement } from "../ast/ast.ts";
import { isDeletion, tagConditionOf } from "./deletions.ts";

/* Decides which deletions the shell and the console confirm first. A path includes everything below it. */

/** The most series and points of one device that are deleted without confirmation. */
const MAX_SERIES = 1000;
const MAX_POINTS = 1000;

/** Runs a query, and returns the values of its rows. */
type Query = (
  sql: string,
) => Promise<{ readonly rows: readonly (readonly unknown[])[]; readonly notes: readonly string[] }>;

interface Size {
  readonly devices: number;
  readonly series: number;
  /** Infinity if there are too many to count, and undefined if the node cannot count them. */
  readonly points: number | undefined;
  /** Follows the description of the series. */
  readonly details: string;
}

function hasRange(deletion: DeletionStatement): boolean {
  return deletion.kind === "deleteData" && (deletion.from ?? deletion.to) !== undefined;
}

function isLarge(deletion: DeletionStatement, { devices, series, points }: Size): boolean {
  if (deletion.kind === "deleteData" && points === 0) return false;
  return devices > 1 || series > MAX_SERIES || (points ?? 0) > MAX_POINTS;
}

/** Describes a deletion that affects several devices, or many series or points. Returns undefined for anything else. */
export async function warningBefore(statement: Statement, sql: string, query: Query): Promise<string | undefined> {
  if (!isDeletion(statement)) return undefined;
  const paths = statement.paths.map(({ text }) => text);
  const isByTag = tagConditionOf(statement) !== undefined;
  const isByRow = statement.kind === "deleteData" && statement.rowCondition !== undefined;
  const place = `${isByTag ? "with these tags " : ""}at and below ${paths.join(", ")}`;
  try {
    const size = await explainedSize(sql, query).catch(async (error: unknown): Promise<Size> => {
      if (isByTag || isByRow) throw error;
      const points = hasCode(error, "QUERY_TIMEOUT") ? Number.POSITIVE_INFINITY : undefined;
      return { ...(await listedSize(paths, query)), points };
    });
    if (!isLarge(statement, size)) return undefined;
    const { series, details } = size;
    const count = `${series.toLocaleString("en-US")} series ${place}`;
    if (statement.kind !== "deleteData") return `This deletes ${count} and all their points${details}`;
    if (isByRow) return `This deletes the matching rows of ${count}${details}`;
    return `This deletes ${hasRange(statement) ? "a time range" : "every point"} of ${count}${details}`;
  } catch (error) {
    if (isByRow)
      return `This deletes the matching rows ${place}; they could not be counted (${asRingtideError(error).code}).`;
    const what = hasRange(statement) ? "a time range of everything" : "everything";
    return `This deletes ${what} ${place}; the series could not be counted (${asRingtideError(error).code}).`;
  }
}

async function explainedSize(sql: string, query: Query): Promise<Size> {
  const { rows, notes } = await query(`EXPLAIN ${sql}`);
  const [devices = 0, series = 0, points = 0, complete] = rows.flat().map(Number);
  const counted = (count: number, noun: string) => `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
  const sentences = notes.map((note) => ` Note: ${note}${note.endsWith("?") ? "" : "."}`).join("");
  const details = ` (${counted(devices, "device")}, ${counted(points, "point")}).${sentences}`;
  return { devices, series, points: complete === 0 ? Number.POSITIVE_INFINITY : points, details };
}

/** For points that take too long to count. */
async function listedSize(paths: readonly string[], query: Query): Promise<Omit<Size, "points">> {
  let series = 0;
  const devices = new Set<string>();
  for (const path of paths) {
    const [names, count] = await Promise.all([
      query(`SHOW TIMESERIES ${withQuotedEnd(path)} LIMIT ${MAX_SERIES}`),
      query(`COUNT TIMESERIES ${withQuotedEnd(path)}`),
    ]);
    series += Number(count.rows[0]?.[0] ?? 0);
    for (const [name] of names.rows) devices.add(splitSeries(String(name)).device);
  }
  return { series, devices: devices.size, details: "." };
}
