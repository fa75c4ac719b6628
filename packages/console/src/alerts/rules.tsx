/* The table of alert rules. */

import type { JSX } from "preact";
import { useConsole } from "../ui/context.ts";
import { clockText, counted, countText, sentence } from "../ui/format.ts";
import { Badge, type Tone } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";
import { ActionButton, type Actions } from "./actions.tsx";
import type { Rule } from "./rule.ts";

const TONES: Readonly<Record<string, Tone>> = {
  active: "good",
  behind: "warning",
  retrying: "warning",
  failing: "bad",
};

function describe({ name, user, statement, isHidden, receiver, error, blindSpots, skipped }: Rule): JSX.Element {
  return (
    <>
      <strong>{name}</strong>{" "}
      <span class="muted">
        by {user}
        {receiver === "" && ", notifies nobody"}
      </span>
      {isHidden ? (
        <small>The statement is hidden, because you may not read its data.</small>
      ) : (
        <a class="statement" title="Open in the SQL page" href={href("sql", { q: statement })}>
          {statement}
        </a>
      )}
      {error !== "" && !blindSpots.includes(error) && <small class="loss">{sentence(error)}</small>}
      {blindSpots !== "" && <small class="loss">{sentence(blindSpots)}</small>}
      {skipped > 0 && (
        <small>Never sent, because earlier messages were undelivered: {counted(skipped, "episode")}.</small>
      )}
    </>
  );
}

function coverageWarning({ matchesNothing, blind, blindSpots }: Rule): string | undefined {
  if (matchesNothing) return "matches nothing";
  if (blind > 0) return `${counted(blind, "device")} not fully seen`;
  return blindSpots === "" ? undefined : "may miss points";
}

function stateBadges(rule: Rule): JSX.Element {
  const warning = coverageWarning(rule);
  // A green badge would suggest that all devices are watched.
  const showsState = rule.state !== "active" || warning === undefined;
  return (
    <span class="rule-state">
      {showsState && <Badge tone={TONES[rule.state] ?? "neutral"}>{rule.state}</Badge>}
      {warning !== undefined && <Badge tone="warning">{warning}</Badge>}
    </span>
  );
}

function countBadge(count: number, tone: Tone): JSX.Element | number {
  return count > 0 ? <Badge tone={tone}>{countText(count)}</Badge> : count;
}

interface RuleTableProps {
  readonly rules: readonly Rule[];
  readonly actions: Actions;
}

export function RuleTable({ rules, actions }: RuleTableProps): JSX.Element {
  const { zone } = useConsole();
  const buttons = (rule: Rule): JSX.Element => (
    <span class="rule-actions">
      <ActionButton kind="Test" rule={rule} actions={actions} />
      <ActionButton kind="Pause" rule={rule} actions={actions} />
      <ActionButton kind="Edit" rule={rule} actions={actions} />
      <ActionButton kind="Drop" rule={rule} actions={actions} />
    </span>
  );
  const columns: readonly TableColumn<Rule>[] = [
    { title: "Rule", kind: "wide", cell: describe },
    { title: "State", cell: stateBadges },
    { title: "Last run", cell: ({ lastRun }) => (lastRun === "" ? "not yet" : clockText(Date.parse(lastRun), zone)) },
    { title: "Firing", kind: "number", cell: ({ firing }) => countBadge(firing, "bad") },
    { title: "Undelivered", kind: "number", cell: ({ undelivered }) => countBadge(undelivered, "warning") },
    { title: "Actions", kind: "number", cell: buttons },
  ];
  return <Table label="Rules" columns={columns} rows={rules} keyOf={({ name }) => name} />;
}
