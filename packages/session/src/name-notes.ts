import { hasCode, RingtideError } from "@ringtide/common";
import type { ParsedStatement } from "@ringtide/sql";
import type { StatementResult } from "./requests.ts";

/** Tells the user how a name was read, where it may have been meant otherwise. */
export async function withNotesOnNames(
  { kind, ambiguity }: ParsedStatement,
  running: Promise<StatementResult>,
): Promise<StatementResult> {
  const { note, hint } = ambiguity ?? {};
  try {
    const result = await running;
    const foundNothing = kind.startsWith("delete") && result.kind === "done" && result.affected === 0;
    return withNote(result, note ?? (foundNothing ? hint : undefined));
  } catch (error) {
    if (!hasCode(error, "PATH_NOT_FOUND") || hint === undefined) throw error;
    throw new RingtideError(error.code, `${error.message}. ${hint}`, { details: error.details });
  }
}

function withNote(result: StatementResult, note: string | undefined): StatementResult {
  if (note === undefined) return result;
  if (result.kind === "done") return { ...result, notes: [note, ...(result.notes ?? [])] };
  return { ...result, rows: { ...result.rows, notes: [note, ...(result.rows.notes ?? [])] } };
}
