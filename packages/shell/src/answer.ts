import { RingtideError } from "@ringtide/common";
import type { Write } from "./format.ts";
import { out } from "./output.ts";

/** The destination for the output of one statement: standard output, a file or a pager. */
export interface Answer {
  write: Write;
  /** Aborts when the user quits the pager, so that the statement can be canceled. */
  readonly left: AbortSignal;
  /** Call after the last write. Resolves once everything is shown, with true if a pager showed it. */
  end(): Promise<boolean>;
}

/** Returns the error for a statement that the user canceled. */
export function interruption(): RingtideError {
  return new RingtideError("QUERY_CANCELLED", "interrupted");
}

/** Writes the output to standard output unchanged. */
export function plainAnswer(): Answer {
  return { write: out, left: new AbortController().signal, end: () => Promise.resolve(false) };
}
