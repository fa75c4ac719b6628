import { RingtideError } from "@ringtide/common";
import type { Write } from "./format.ts";
import { out } from "./output.ts";

/** Takes the answer of one statement and shows it. */
export interface Answer {
  write: Write;
  /** Aborts when the reader has left the answer. The statement can then end. */
  readonly left: AbortSignal;
  /** Call after the last text. Resolves when everything was shown; with true when a pager showed it. */
  end(): Promise<boolean>;
}

/** The error of a statement that the user has ended. */
export function interruption(): RingtideError {
  return new RingtideError("QUERY_CANCELLED", "interrupted");
}

/** Writes the answer to standard output unchanged. */
export function plainAnswer(): Answer {
  return { write: out, left: new AbortController().signal, end: () => Promise.resolve(false) };
}
