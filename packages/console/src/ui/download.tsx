/* Saves the result of a statement as a file. The node writes it, so that text stays text in a spreadsheet. */

import type { ConsoleDownload } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { asCallError, type CallError, call } from "../api/calls.ts";
import { Icon } from "./icon.tsx";
import { ErrorNotice } from "./parts.tsx";

/** Before a download for Excel, the node runs the query to count its rows. Its query timeout usually comes first. */
const COUNT_ROWS_MS = 600_000;

export function Download({ sql, zone }: { readonly sql: string; readonly zone: string }): JSX.Element {
  const [error, setError] = useState<CallError | undefined>(undefined);
  const [pending, setPending] = useState<"csv" | "xlsx" | undefined>(undefined);
  useEffect(() => {
    if (pending === undefined) return undefined;
    const abort = new AbortController();
    const { signal } = abort;
    const body = { q: sql, zone, format: pending };
    setError(undefined);
    call<ConsoleDownload>("download", { body, signal, ...(pending === "xlsx" && { timeoutMs: COUNT_ROWS_MS }) }).then(
      ({ url }) => {
        setPending(undefined);
        Object.assign(document.createElement("a"), { href: url, download: "" }).click();
      },
      (thrown: unknown) => {
        if (signal.aborted) return;
        setPending(undefined);
        setError(asCallError(thrown));
      },
    );
    return () => abort.abort();
  }, [pending]);
  const title = "Runs the query again, and saves all rows";
  return (
    <>
      <button type="button" class="button" title={title} onClick={() => setPending("csv")}>
        <Icon name="download" /> Download CSV
      </button>
      <button type="button" class="button" title={title} onClick={() => setPending("xlsx")}>
        <Icon name="download" /> {pending === "xlsx" ? "Counting rows…" : "Download Excel"}
      </button>
      {error !== undefined && <ErrorNotice error={error} />}
    </>
  );
}
