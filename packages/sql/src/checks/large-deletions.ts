import { asRingtideError, splitSeries, withQuotedEnd } from "@ringtide/common";
import type { DeletionStatement, Statement } from "../ast/ast.ts";
import { isDeletion, tagConditionOf } from "./deletions.ts";

/* Decides which deletions the shell and the console confirm first. A path includes everything below it. */

/** The most series of one device that are deleted without confirmation. */
const MAX_SERIES = 1000;

/** Runs a query, and returns the values of its rows. */
type Query = (
  sql: string,
) => Promise<{ readonly rows: readonly (readonly unknown[])[]; readonly notes: readonly string[] }>;

interface Size {
  readonly devices: number;
  readonly series: number;
  /** Follows the description of the series. */
  readonly details: string;
}

/** True if the statement deletes by tag or by a condition on rows, or deletes every point of its paths. */
export function mayNeedConfirmation(statement: Statement): statement is DeletionStatement {
  return isDeletion(statement) && (!hasRange(statement) || tagConditionOf(statement) !== undefined);
}

function hasRange(deletion: DeletionStatement): boolean {
  return deletion.kind === "deleteData" && (deletion.from ?? deletion.to) !== undefined;
}

/** Describes such a statement if it affects several devices or many series. Returns undefined for any other. */
export async function warningBefore(statement: Statement, sql: string, query: Query): Promise<string | undefined> {
  if (!mayNeedConfirmation(statement)) return undefined;
  const paths = statement.paths.map(({ text }) => text);
  const isByTag = tagConditionOf(statement) !== undefined;
  const isByRow = statement.kind === "deleteData" && statement.rowCondition !== undefined;
  const place = `${isByTag ? "with these tags " : ""}at and below ${paths.join(", ")}`;
  try {
    const { series, devices, details } = await explainedSize(sql, query).catch((error: unknown) => {
      if (isByTag || isByRow) throw error;
      return listedSize(paths, query);
    });
    if (devices < 2 && series <= MAX_SERIES) return undefined;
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
  const [devices = 0, series = 0, points = 0] = rows.flat().map(Number);
  const counted = (count: number, noun: string) => `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
  const sentences = notes.map((note) => ` Note: ${note}${note.endsWith("?") ? "" : "."}`).join("");
  return { devices, series, details: ` (${counted(devices, "device")}, ${counted(points, "point")}).${sentences}` };
}

/** For points that take too long to count. */
async function listedSize(paths: readonly string[], query: Query): Promise<Size> {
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
