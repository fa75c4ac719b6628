import type { Session } from "@ringtide/client";
import { printable } from "@ringtide/common";
import { type ParseOptions, parse, type Statement, warningBefore, withNecessaryOperators } from "@ringtide/sql";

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
    statement = parse(withNecessaryOperators(sql), options);
  } catch {
    return undefined; // the node reports the error
  }
  const warning = await warningBefore(statement, sql, async (query) => {
    const result = await session.execute(query, { signal, timeoutMs: TIMEOUT_MS });
    return { rows: (await result.toArray()).map(({ values }) => values), notes: result.notes };
  });
  if (warning === undefined) return undefined;
  signal.throwIfAborted();
  return `${printable(warning)} Continue? [y/N] `;
}
