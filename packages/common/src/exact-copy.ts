import { RingtideError } from "./errors.ts";

/**
 * Ends the notes of a result that lacks series or digits because devices share a column. The tools of other releases
 * match this text, so do not reword it.
 */
export const OTHER_TYPE_REASON = "other devices have this measurement with another type. Query them separately";

/** Throws TYPE_MISMATCH if the notes of a result say that it is not an exact copy of the selected series. */
export function requireExactCopy(notes: readonly string[]): void {
  const note = notes.find((one) => one.endsWith(OTHER_TYPE_REASON));
  if (note === undefined) return;
  throw new RingtideError("TYPE_MISMATCH", `the result is not exact, because the query ${note}, or without ALIGN BY`);
}
