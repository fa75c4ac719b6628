/* Nobody reads the notes of an alert's or a continuous query's runs, so CREATE runs the query once for its hints. */
import type { DialectRules } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";
import type { WorkingQuery } from "./queries.ts";

function isHint(note: string): boolean {
  return note.startsWith("hint: ");
}

/** Yields the hints of a query as they become known, so that a timeout loses only those about its points. */
export async function* hintsOnStoredQuery(
  query: WorkingQuery,
  select: SelectStatement,
  sql: string,
  rules: DialectRules,
): AsyncGenerator<string> {
  const result = await query.open(select, { sql, rules, isStored: true, mixesDevices: true });
  yield* result.notes?.filter(isHint) ?? [];
  for await (const _ of result.batches) query.check();
  yield* result.finalNotes?.() ?? [];
}
