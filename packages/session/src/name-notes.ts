import { hasCode, RingtideError } from "@ringtide/common";
import { type Note, plainNote, warningNote } from "@ringtide/query";
import type { ParsedStatement } from "@ringtide/sql";
import type { StatementResult } from "./requests.ts";

/** Tells the user how a name was read, where it may have been meant otherwise. */
export async function withNotesOnNames(
  { kind, ambiguity }: ParsedStatement,
  running: Promise<StatementResult>,
): Promise<StatementResult> {
  const { note, isWarning = false, hint, unknownNames } = ambiguity ?? {};
  try {
    const result = await running;
    const foundNothing = kind.startsWith("delete") && result.kind === "done" && result.affected === 0;
    const text = note ?? (foundNothing ? hint : undefined);
    const noted = unknownNames === undefined ? result : withNote(result, plainNote(unknownNames));
    return text === undefined ? noted : withNote(noted, isWarning ? warningNote(text) : plainNote(text));
  } catch (error) {
    if (!hasCode(error, "PATH_NOT_FOUND", "NO_PERMISSION", "SQL_SEMANTIC")) throw error;
    const reasons = [unknownNames, error.code === "PATH_NOT_FOUND" ? hint : undefined].filter(
      (one) => one !== undefined,
    );
    if (reasons.length === 0) throw error;
    throw new RingtideError(error.code, [error.message, ...reasons].join(". "), { details: error.details });
  }
}

function withNote(result: StatementResult, note: Note): StatementResult {
  if (result.kind === "done") return { ...result, notes: [note, ...(result.notes ?? [])] };
  return { ...result, rows: { ...result.rows, notes: [note, ...(result.rows.notes ?? [])] } };
}
