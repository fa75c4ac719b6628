import { RingtideError } from "./errors.ts";

/** Throws TYPE_MISMATCH if a result has `losses`, and so is not an exact copy of the selected series. */
export function requireExactCopy([loss]: readonly string[]): void {
  if (loss === undefined) return;
  throw new RingtideError(
    "TYPE_MISMATCH",
    `the result is not exact, because the query ${loss}, or without ALIGN BY, LEVEL and TAGS`,
  );
}
