/* The table of alert rules. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Row } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { clockText, counted, countText, sentence } from "../ui/format.ts";
import { Badge, type Tone } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";

export type Rule = Readonly<
  Record<"name" | "statement" | "user" | "state" | "lastRun" | "firing" | "undelivered" | "error" | "skipped", string>
>;

const TONES: Readonly<Record<string, Tone>> = {
  active: "good",
  behind: "warning",
  retrying: "warning",
  failing: "bad",
};

/** Reads a row of SHOW ALERTS. */
export function ruleOf(row: Row): Rule {
  const [name = "", statement = "", user = "", , state = "", lastRun = "", firing = "", undelivered = "", error = ""] =
    row.map((cell) => String(cell ?? ""));
  return { name, statement, user, state, lastRun, firing, undelivered, error, skipped: String(row[10] ?? 0) };
}

function describe({ name, user, statement, error, skipped }: Rule): JSX.Element {
  return (
    <>
      <strong>{name}</strong> <span class="muted">by {user}</span>
      <a class="statement" title="Open in the SQL page" href={href("sql", { q: statement })}>
        {statement}
      </a>
      {error !== "" && <small class="loss">{sentence(error)}</small>}
      {skipped !== "0" && (
        <small>Never sent, because earlier messages were undelivered: {counted(Number(skipped), "episode")}.</small>
      )}
    </>
  );
}

function countBadge(count: string, tone: Tone): JSX.Element | string {
  return Number(count) > 0 ? <Badge tone={tone}>{countText(Number(count))}</Badge> : count;
}

interface RuleTableProps {
  readonly rules: readonly Rule[];
  readonly isBusy: boolean;
  readonly onTest: (rule: Rule) => void;
  readonly onDrop: (rule: Rule) => void;
}

export function RuleTable({ rules, isBusy, onTest, onDrop }: RuleTableProps): JSX.Element {
  const { zone, alerts } = useConsole();
  const [dropping, setDropping] = useState<Rule | undefined>(undefined);
  const actions = (rule: Rule): JSX.Element => (
    <>
      <button type="button" class="button" disabled={isBusy || !alerts.mayCreate} onClick={() => onTest(rule)}>
        Test
      </button>{" "}
      <button type="button" class="button" disabled={isBusy || !alerts.mayDrop} onClick={() => setDropping(rule)}>
        Drop
      </button>
    </>
  );
  const columns: readonly TableColumn<Rule>[] = [
    { title: "Rule", kind: "wide", cell: describe },
    { title: "State", cell: ({ state }) => <Badge tone={TONES[state] ?? "neutral"}>{state}</Badge> },
    { title: "Last run", cell: ({ lastRun }) => (lastRun === "" ? "not yet" : clockText(Date.parse(lastRun), zone)) },
    { title: "Firing", kind: "number", cell: ({ firing }) => countBadge(firing, "bad") },
    { title: "Undelivered", kind: "number", cell: ({ undelivered }) => countBadge(undelivered, "warning") },
    { title: "Actions", kind: "number", cell: actions },
  ];
  const open = (dialog: HTMLDialogElement | null): void => {
    if (dialog?.open === false) queueMicrotask(() => dialog.showModal());
  };
  const drop = (rule: Rule): void => {
    setDropping(undefined);
    onDrop(rule);
  };
  return (
    <>
      <Table label="Rules" columns={columns} rows={rules} keyOf={({ name }) => name} />
      {dropping !== undefined && (
        <dialog ref={open} class="card" aria-label="Drop this rule?" onClose={() => setDropping(undefined)}>
          <h2 class="text">Drop {dropping.name}?</h2>
          <p class="statement">{dropping.statement}</p>
          <p class="muted">The receiver is told that the rule's firing alerts are resolved.</p>
          <form method="dialog" class="row">
            <button type="submit" class="button">
              Cancel
            </button>
            <button type="button" class="button danger" onClick={() => drop(dropping)}>
              Drop rule
            </button>
          </form>
        </dialog>
      )}
    </>
  );
}
