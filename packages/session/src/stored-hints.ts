/* Nobody reads the notes of an alert's or a continuous query's runs, so CREATE runs the query once for its hints. */
import type { DialectRules, Note } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";
import type { WorkingQuery } from "./queries.ts";

/** Yields the hints of a query as they become known, so that a timeout loses only those about its points. */
export async function* hintsOnStoredQuery(
  query: WorkingQuery,
  select: SelectStatement,
  sql: string,
  rules: DialectRules,
): AsyncGenerator<Note> {
  const result = await query.open(select, { sql, rules, isStored: true, mixesDevices: true });
  yield* result.notes?.filter(({ level }) => level === "hint") ?? [];
  for await (const _ of result.batches) query.check();
  yield* result.finalNotes?.() ?? [];
}
