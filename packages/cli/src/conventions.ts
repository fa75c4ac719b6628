import { RingtideError } from "@ringtide/common";

/* What the programs of this package do alike. */

/** As shells report a program that Ctrl-C has ended. */
export const EXIT_INTERRUPTED = 130;
export const HELP_COLUMNS = 110;

/** The first Ctrl-C or SIGTERM from now on aborts with QUERY_CANCELLED. */
export function abortOnInterrupt(abort: AbortController): void {
  for (const name of ["SIGINT", "SIGTERM"])
    process.once(name, () => abort.abort(new RingtideError("QUERY_CANCELLED", "interrupted")));
}
