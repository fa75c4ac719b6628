/* The recent deletions, each with a button that undoes it. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { asCallError, type CallError } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { querySql, type Row, type SqlResult } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { countText } from "../ui/format.ts";
import { Badge, Card, Empty, ErrorNotice, Loaded, Notes, Notice, type Tone } from "../ui/parts.tsx";
import { Table, type TableColumn } from "../ui/table.tsx";

type Deletion = Readonly<Record<"number" | "time" | "user" | "statement" | "keptUntil" | "state" | "reason", string>>;

const TONES: Readonly<Record<string, Tone>> = { available: "good", restoring: "info", partial: "warning", gone: "bad" };

const COLUMNS: readonly TableColumn<Deletion>[] = [
  { title: "Number", kind: "number", cell: ({ number }) => number },
  {
    title: "Statement",
    kind: "wide",
    cell: ({ statement, reason }) => (
      <>
        <span class="statement">{statement}</span>
        <small>{reason}</small>
      </>
    ),
  },
  { title: "User", cell: ({ user }) => user },
  { title: "Time", kind: "number", cell: ({ time }) => timeText(time) },
  { title: "Kept until", kind: "number", cell: ({ keptUntil }) => timeText(keptUntil) },
  { title: "State", cell: ({ state }) => <Badge tone={TONES[state] ?? "neutral"}>{state}</Badge> },
];

/** `2026-01-01 00:00 +01:00`. */
function timeText(timestamp: string): string {
  return timestamp.replace(/T(\d\d:\d\d)[\d:.]*/, " $1 ").replace("Z", "UTC");
}

function deletionOf(row: Row): Deletion {
  const [number = "", time = "", user = "", statement = "", keptUntil = "", state = "", reason = ""] = row.map((cell) =>
    String(cell ?? ""),
  );
  return { number, time, user, statement, keptUntil, state, reason };
}

export function DeletionsPage(): JSX.Element {
  const { zone, may } = useConsole();
  const polled = usePoll((signal) => querySql("SHOW DELETIONS", { signal, parameters: { zone } }), 5000, zone);
  // A new deletion moves the rows, so a click could hit another one than the user meant.
  const [asked, setAsked] = useState<Deletion | undefined>(undefined);
  const [outcome, setOutcome] = useState<"running" | SqlResult | CallError | undefined>(undefined);
  const undo = ({ number }: Deletion): void => {
    setAsked(undefined);
    setOutcome("running");
    void querySql(`UNDO DELETION ${number}`).catch(asCallError).then(setOutcome).then(polled.refresh);
  };
  const action: TableColumn<Deletion> = {
    title: "Action",
    kind: "number",
    cell: (deletion) =>
      (deletion.state === "available" || deletion.state === "partial") && (
        <button type="button" class="button" disabled={outcome === "running"} onClick={() => setAsked(deletion)}>
          Undo
        </button>
      ),
  };
  return (
    <Card title="Recent deletions" aside={may.monitor ? "By all users, newest first" : "Your own, newest first"}>
      {asked !== undefined && (
        <Confirmation deletion={asked} onUndo={() => undo(asked)} onClose={() => setAsked(undefined)} />
      )}
      {outcome !== undefined && <Outcome outcome={outcome} />}
      <Loaded of={polled}>
        {({ rows }) =>
          rows.length === 0 ? (
            <Empty icon="deletions" title="There is no deletion to undo" />
          ) : (
            <Table
              label="Deletions"
              columns={[...COLUMNS, action]}
              rows={rows.map(deletionOf).reverse()}
              keyOf={({ number }) => number}
            />
          )
        }
      </Loaded>
    </Card>
  );
}

function Outcome({ outcome }: { readonly outcome: "running" | SqlResult | CallError }): JSX.Element {
  if (outcome === "running") return <Notice tone="info">Restoring. Closing or reloading this tab stops it.</Notice>;
  if (outcome instanceof Error) return <ErrorNotice error={outcome} />;
  const counts = outcome.columns.map(({ name }, i) => `${name}: ${countText(Number(outcome.rows[0]?.[i]))}.`);
  return (
    <>
      <Notice tone="good" role="alert">
        {counts.join(" ")}
      </Notice>
      <Notes notes={outcome.notes} />
    </>
  );
}

function Confirmation(props: {
  readonly deletion: Deletion;
  readonly onUndo: () => void;
  readonly onClose: () => void;
}): JSX.Element {
  const open = (dialog: HTMLDialogElement | null): void => {
    if (dialog?.open === false) queueMicrotask(() => dialog.showModal());
  };
  return (
    <dialog ref={open} class="card" aria-label="Undo this deletion?" onClose={props.onClose}>
      <h2>Undo deletion {props.deletion.number}?</h2>
      <p class="statement">{props.deletion.statement}</p>
      <p class="text muted">Newer values are kept, and later deletions still apply.</p>
      <form method="dialog" class="row">
        <button type="submit" class="button">
          Cancel
        </button>
        <button type="button" class="button primary" onClick={props.onUndo}>
          Restore
        </button>
      </form>
    </dialog>
  );
}
