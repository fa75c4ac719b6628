/* The running queries of all nodes, and the last slow ones. */

import type { QueriesReport, ReportedQuery } from "@ringtide/proto";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { asCallError, type CallError, report } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { querySql, sqlText } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { bytesText, clockText, countText, durationText } from "../ui/format.ts";
import { Badge, Card, Empty, ErrorNotice, Loaded, Notes, Notice } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";

type Running = QueriesReport["running"][number];
type Slow = QueriesReport["slow"][number];

const COMMON: readonly TableColumn<ReportedQuery>[] = [
  {
    title: "Statement",
    kind: "wide",
    cell: ({ sql }) => (
      <a class="statement" href={href("sql", { q: sql })} title="Open in the SQL editor">
        {sql}
      </a>
    ),
  },
  {
    title: "User",
    cell: ({ user, from }) => (
      <>
        <span class="text">{user ?? "unknown"}</span>
        <small>{from}</small>
      </>
    ),
  },
  {
    title: "Node",
    cell: ({ node, port }) => (
      <>
        {node}
        <small>{port}</small>
      </>
    ),
  },
  { title: "Duration", kind: "number", cell: ({ elapsedMs }) => durationText(elapsedMs) },
];

export function QueriesPage(): JSX.Element {
  const polled = usePoll((signal) => report("queries", signal), 2000);
  return (
    <Loaded of={polled}>
      {(queries) => (
        <>
          <Notes notes={queries.notes} />
          <RunningQueries running={queries.running} onEnded={polled.refresh} />
          <SlowQueries report={queries} atMs={polled.atMs ?? 0} />
        </>
      )}
    </Loaded>
  );
}

function RunningQueries(props: { readonly running: readonly Running[]; readonly onEnded: () => void }): JSX.Element {
  const { may } = useConsole();
  // Rows move with each update, so a click could hit another query than the one that the user meant.
  const [asked, setAsked] = useState<Running | undefined>(undefined);
  const [outcome, setOutcome] = useState<Running | CallError | undefined>(undefined);
  const end = (query: Running): void => {
    setAsked(undefined);
    void querySql(`KILL QUERY ${sqlText(query.id)}`)
      .then(() => query, asCallError)
      .then(setOutcome)
      .then(props.onEnded);
  };
  const ask = (query: Running): void => {
    setOutcome(undefined);
    setAsked(query);
  };
  const action: TableColumn<Running> = {
    title: "Action",
    kind: "number",
    cell: (query) => (
      <button type="button" class="button danger" onClick={() => ask(query)}>
        End query
      </button>
    ),
  };
  const columns: readonly TableColumn<Running>[] = [
    ...COMMON,
    { title: "Memory", kind: "number", cell: ({ bytes }) => (bytes === undefined ? "unknown" : bytesText(bytes)) },
    ...(may.cancelQueries ? [action] : []),
  ];
  const rows = props.running.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0));
  return (
    <Card title="Running" aside="On all nodes, the largest first">
      {asked !== undefined && (
        <Confirmation query={asked} onEnd={() => end(asked)} onClose={() => setAsked(undefined)} />
      )}
      {outcome instanceof Error && <ErrorNotice error={outcome} />}
      {outcome !== undefined && "sql" in outcome && (
        <Notice tone="good" role="alert">
          Ended <code>{outcome.sql}</code>
        </Notice>
      )}
      {rows.length === 0 ? (
        <Empty icon="queries" title="No query is running" />
      ) : (
        <Table label="Running queries" columns={columns} rows={rows} keyOf={({ id }) => id} />
      )}
    </Card>
  );
}

function Confirmation(props: {
  readonly query: Running;
  readonly onEnd: () => void;
  readonly onClose: () => void;
}): JSX.Element {
  const { sql, user, node } = props.query;
  const open = (dialog: HTMLDialogElement | null): void => {
    if (dialog?.open === false) queueMicrotask(() => dialog.showModal());
  };
  return (
    <dialog ref={open} class="card" aria-label="End this query?" onClose={props.onClose}>
      <h2>End this query?</h2>
      <p class="statement">{sql}</p>
      <p class="text muted">
        It runs on node {node}
        {user !== undefined && ` for ${user}`}. Its client gets an error.
      </p>
      <form method="dialog" class="row">
        <button type="submit" class="button">
          Let it run
        </button>
        <button type="button" class="button danger" onClick={props.onEnd}>
          End it
        </button>
      </form>
    </dialog>
  );
}

function SlowQueries(props: { readonly report: QueriesReport; readonly atMs: number }): JSX.Element {
  const { zone } = useConsole();
  const { slow, slowQueryMs } = props.report;
  const columns: readonly TableColumn<Slow>[] = [
    ...COMMON,
    {
      title: "Rows",
      kind: "number",
      cell: ({ rows, error }) => (error === undefined ? countText(rows) : <Badge tone="bad">{error}</Badge>),
    },
    { title: "Ended", kind: "number", cell: ({ endedAgoMs }) => clockText(props.atMs - endedAgoMs, zone) },
  ];
  return (
    <Card title="Slow" aside={`The last 100 that took at least ${durationText(slowQueryMs)} (slow_query_ms)`}>
      {slow.length === 0 ? (
        <Empty icon="good" title="No slow query since the nodes started" />
      ) : (
        <Table label="Slow queries" columns={columns} rows={slow} />
      )}
    </Card>
  );
}
