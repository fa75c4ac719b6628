import type { Session } from "@ringtide/client";
import { type ParseOptions, parse, type Statement, warningBefore } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";

const TIMEOUT_MS = 5000;

/** Returns the confirmation prompt for a large deletion, and undefined for any other statement. */
export async function questionBefore(
  session: Session,
  sql: string,
  options: ParseOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  let statement: Statement;
  try {
    statement = parse(sql, options);
  } catch {
    return undefined; // the node reports the error
  }
  const warning = await warningBefore(statement, (query) => firstColumn(session, query, signal));
  if (warning === undefined) return undefined;
  signal.throwIfAborted();
  return `${warning} Continue? [y/N] `;
}

async function firstColumn(session: Session, sql: string, signal: AbortSignal): Promise<string[]> {
  const texts: string[] = [];
  for await (const { rows, columns } of (await session.execute(sql, { signal, timeoutMs: TIMEOUT_MS })).batches()) {
    const [column] = columns;
    for (let row = 0; column !== undefined && row < rows; row++) texts.push(String(valueAt(column, row)));
  }
  return texts;
}
