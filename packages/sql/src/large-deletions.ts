import { asRingtideError, splitSeries, withQuotedEnd } from "@ringtide/common";
import type { Statement } from "./ast.ts";

/* Decides which deletions the shell and the console confirm first. A path includes everything below it. */

/** How many series are checked for a second device. */
const SERIES_LOOKED_AT = 1000;

/** Runs a query, and returns the values of its first column. */
type FirstColumn = (sql: string) => Promise<readonly string[]>;

/** Returns the paths of which a statement deletes every point. */
export function pathsEmptiedBy(statement: Statement): readonly string[] {
  const deletesAll =
    statement.kind === "deleteTimeseries" ||
    statement.kind === "deleteStorageGroup" ||
    (statement.kind === "deleteData" && statement.from === undefined && statement.to === undefined);
  return deletesAll ? statement.paths.map(({ text }) => text) : [];
}

/** Describes a statement that deletes all data of several devices or of many series. Returns undefined for any other. */
export async function warningBefore(statement: Statement, firstColumn: FirstColumn): Promise<string | undefined> {
  const paths = pathsEmptiedBy(statement);
  const below = paths.join(", ");
  try {
    const { series, devices } = await sizeOf(paths, firstColumn);
    if (devices < 2 && series <= SERIES_LOOKED_AT) return undefined;
    const count = `${series.toLocaleString("en-US")} series at and below ${below}`;
    return `This deletes ${statement.kind === "deleteData" ? `every point of ${count}` : `${count} and all their points`}.`;
  } catch (error) {
    return `This deletes everything at and below ${below}; the series could not be counted (${asRingtideError(error).code}).`;
  }
}

async function sizeOf(
  paths: readonly string[],
  firstColumn: FirstColumn,
): Promise<{ series: number; devices: number }> {
  let series = 0;
  const devices = new Set<string>();
  for (const path of paths) {
    const [names, [count]] = await Promise.all([
      firstColumn(`SHOW TIMESERIES ${withQuotedEnd(path)} LIMIT ${SERIES_LOOKED_AT}`),
      firstColumn(`COUNT TIMESERIES ${path}`),
    ]);
    series += Number(count ?? 0);
    for (const name of names) devices.add(splitSeries(name).device);
  }
  return { series, devices: devices.size };
}
