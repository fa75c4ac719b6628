/* Saves the result of a statement as a file. The node writes it, so that text stays text in a spreadsheet. */

import type { ConsoleDownload, DownloadRange, DownloadState } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { asCallError, CallError, call } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { Icon } from "./icon.tsx";
import { ErrorNotice, Notice } from "./parts.tsx";

/** Before a download for Excel, the node runs the query to count its rows. Its query timeout usually comes first. */
const COUNT_ROWS_MS = 600_000;
const POLL_MS = 1000;

interface DownloadProps {
  readonly sql: string;
  readonly zone: string;
  readonly range?: () => DownloadRange;
}

export function Download({ sql, zone, range }: DownloadProps): JSX.Element {
  const [tickets, setTickets] = useState<readonly string[]>([]);
  const [error, setError] = useState<CallError | undefined>(undefined);
  const [pending, setPending] = useState<"csv" | "xlsx" | undefined>(undefined);
  useEffect(() => {
    if (pending === undefined) return undefined;
    const abort = new AbortController();
    const { signal } = abort;
    const body = { q: sql, zone, format: pending, ...range?.() };
    setError(undefined);
    call<ConsoleDownload>("download", { body, signal, ...(pending === "xlsx" && { timeoutMs: COUNT_ROWS_MS }) }).then(
      ({ url, ticket }) => {
        setPending(undefined);
        setTickets((others) => [...others, ticket]);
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
  const end = (ticket: string, failure: CallError | undefined): void => {
    setTickets((all) => all.filter((other) => other !== ticket));
    if (failure !== undefined) setError(failure);
  };
  const title = "Runs the query again, and saves all rows";
  return (
    <>
      <button type="button" class="button" title={title} onClick={() => setPending("csv")}>
        <Icon name="download" /> Download CSV
      </button>
      <button type="button" class="button" title={title} onClick={() => setPending("xlsx")}>
        <Icon name="download" /> {pending === "xlsx" ? "Counting rows…" : "Download Excel"}
      </button>
      {tickets.map((ticket) => (
        <Running key={ticket} ticket={ticket} onEnd={(failure) => end(ticket, failure)} />
      ))}
      {error !== undefined && <ErrorNotice error={error} />}
    </>
  );
}

interface RunningProps {
  readonly ticket: string;
  readonly onEnd: (failure: CallError | undefined) => void;
}

/** Asks the node how a download ends, because the browser does not tell. */
function Running({ ticket, onEnd }: RunningProps): JSX.Element | null {
  const { data, error } = usePoll(
    (signal) => call<DownloadState>("download-state", { body: { ticket }, signal }),
    POLL_MS,
  );
  useEffect(() => {
    if (data?.state === "done") onEnd(undefined);
    if (data?.state === "failed")
      onEnd(new CallError({ code: data.error.code, message: `the download failed: ${data.error.message}` }));
  }, [data]);
  // The first request may overtake the download on its way to another node.
  const lastKnownMs = useRef(Date.now());
  if (data?.state === "running") lastKnownMs.current = Date.now();
  const isLost = data?.state === "unknown" && Date.now() - lastKnownMs.current > 2 * POLL_MS;
  if (error === undefined && !isLost) return null;
  return (
    <Notice tone="warning" role="alert">
      The download may have failed, because no node reports on it. Check the browser's list of downloads.
    </Notice>
  );
}
