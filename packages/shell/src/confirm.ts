import type { Session } from "@ringtide/client";
import { asRingtideError, splitSeries } from "@ringtide/common";
import { type ParseOptions, parse, type Statement } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";

/** How many series are checked for a second device. */
const SERIES_LOOKED_AT = 1000;
const TIMEOUT_MS = 5000;

/**
 * Returns the confirmation prompt for a statement that deletes all data of several devices or of many series, and
 * undefined for any other. A path in a DELETE includes everything below it, so a short path can delete a lot.
 */
export async function questionBefore(
  session: Session,
  sql: string,
  options: ParseOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const deletion = deletionOf(sql, options);
  if (deletion === undefined) return undefined;
  const below = deletion.paths.join(", ");
  try {
    const { series, devices } = await sizeOf(session, deletion.paths, signal);
    if (devices < 2 && series <= SERIES_LOOKED_AT) return undefined;
    const count = `${series.toLocaleString("en-US")} series at and below ${below}`;
    return `This deletes ${deletion.isData ? `every point of ${count}` : `${count} and all their points`}. Continue? [y/N] `;
  } catch (error) {
    signal.throwIfAborted();
    return `This deletes everything at and below ${below}; the series could not be counted (${asRingtideError(error).code}). Continue? [y/N] `;
  }
}

async function sizeOf(session: Session, paths: readonly string[], signal: AbortSignal) {
  let series = 0;
  const devices = new Set<string>();
  for (const path of paths) {
    const [names, [count]] = await Promise.all([
      firstColumn(session, `SHOW TIMESERIES ${path} LIMIT ${SERIES_LOOKED_AT}`, signal),
      firstColumn(session, `COUNT TIMESERIES ${path}`, signal),
    ]);
    series += Number(count ?? 0);
    for (const name of names) devices.add(splitSeries(name).device);
  }
  return { series, devices: devices.size };
}

function deletionOf(sql: string, options: ParseOptions): { paths: string[]; isData: boolean } | undefined {
  let statement: Statement;
  try {
    statement = parse(sql, options);
  } catch {
    return undefined; // the node reports the error
  }
  switch (statement.kind) {
    case "deleteData":
      if (statement.from !== undefined || statement.to !== undefined) return undefined;
      return { paths: statement.paths.map(({ text }) => text), isData: true };
    case "deleteTimeseries":
    case "deleteStorageGroup":
      return { paths: statement.paths.map(({ text }) => text), isData: false };
    default:
      return undefined;
  }
}

async function firstColumn(session: Session, sql: string, signal: AbortSignal): Promise<string[]> {
  const texts: string[] = [];
  for await (const { rows, columns } of (await session.execute(sql, { signal, timeoutMs: TIMEOUT_MS })).batches()) {
    const [column] = columns;
    for (let row = 0; column !== undefined && row < rows; row++) texts.push(String(valueAt(column, row)));
  }
  return texts;
}
