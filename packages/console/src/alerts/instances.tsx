/* The lists of firing, pending and paused instances, and of recent episodes. */

import type { JSX } from "preact";
import type { Polled } from "../api/poll.ts";
import type { TextRow } from "../api/sql.ts";
import {
  type AlertList,
  compareInstances,
  FiringTable,
  INSTANCE_COLUMN,
  instanceKey,
  timeColumn,
  useAlertList,
  valuesColumn,
} from "../pages/firing-alerts.tsx";
import { useConsole } from "../ui/context.ts";
import { clockText } from "../ui/format.ts";
import { Badge, Card, Loaded, Notes, type Tone } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";
import { ActionButton, type Actions } from "./actions.tsx";
import type { Pause, Rule } from "./rule.ts";

const MAX_EPISODES = 100;
/** These stand for no device or tag set, so they cannot be paused separately. */
const RULE_INSTANCES = ["(rule failing)", "(overflow)"];
const DELIVERY_TONES: Readonly<Record<string, Tone>> = {
  delivered: "good",
  pending: "warning",
  skipped: "bad",
  abandoned: "bad",
};

interface ListProps {
  readonly rules: readonly Rule[];
  readonly actions: Actions;
}

function pauseColumn({ rules, actions }: ListProps): TableColumn<TextRow> {
  const cell = (row: TextRow): JSX.Element | null => {
    const rule = rules.find(({ name }) => name === row("name"));
    const instance = row("instance");
    if (rule === undefined || RULE_INSTANCES.includes(instance)) return null;
    const isPaused = rule.pauses.some((pause) => pause.instance === instance);
    return <ActionButton kind={isPaused ? "Resume" : "Pause"} rule={rule} instance={instance} actions={actions} />;
  };
  return { title: "Actions", kind: "number", cell };
}

export function Firing({ firing, ...props }: ListProps & { readonly firing: Polled<AlertList> }): JSX.Element {
  const { may } = useConsole();
  return (
    <Card title="Firing" aside={may.monitor ? "Newest first" : "Of the rules below, newest first"}>
      <Loaded of={firing}>{(list) => <FiringTable list={list} lastColumn={pauseColumn(props)} />}</Loaded>
    </Card>
  );
}

export function Pending(props: ListProps): JSX.Element {
  const { zone } = useConsole();
  const pending = useAlertList("SHOW PENDING ALERTS");
  const columns: readonly TableColumn<TextRow>[] = [
    { title: "Alert", cell: (row) => <Badge tone="warning">{row("name")}</Badge> },
    timeColumn("Since", "since", zone),
    timeColumn("Due", "due", zone),
    INSTANCE_COLUMN,
    valuesColumn("First values"),
    pauseColumn(props),
  ];
  return (
    <Card title="Pending" aside="These fire if their condition lasts until they are due">
      <Loaded of={pending}>
        {({ rows, notes }) => (
          <div class="stack alert-list">
            <Notes notes={notes} />
            <Table
              label="Pending alerts"
              columns={columns}
              rows={rows.toSorted(compareInstances)}
              keyOf={instanceKey}
            />
          </div>
        )}
      </Loaded>
    </Card>
  );
}

export function Paused({ rules, actions }: ListProps): JSX.Element | null {
  const { zone } = useConsole();
  const pauses = rules.flatMap((rule) => rule.pauses.map((pause) => ({ ...pause, rule })));
  if (pauses.length === 0) return null;
  const columns: readonly TableColumn<Pause & { readonly rule: Rule }>[] = [
    { title: "Alert", cell: ({ rule }) => <Badge tone="neutral">{rule.name}</Badge> },
    { title: "Until", cell: ({ until }) => clockText(Date.parse(until), zone) },
    {
      title: "Device or tags",
      kind: "wide",
      cell: ({ instance }) => (instance === undefined ? "the whole rule" : <code>{instance}</code>),
    },
    {
      title: "Actions",
      kind: "number",
      cell: ({ rule, instance }) => <ActionButton kind="Resume" rule={rule} instance={instance} actions={actions} />,
    },
  ];
  return (
    <Card title="Paused" aside="Resuming a whole rule ends all its pauses">
      <div class="alert-list">
        <Table
          label="Pauses"
          columns={columns}
          rows={pauses}
          keyOf={({ rule, instance }) => JSON.stringify([rule.name, instance])}
        />
      </div>
    </Card>
  );
}

function endOfEpisode(row: TextRow, zone: string): JSX.Element {
  if (row("end") === "") return <Badge tone="bad">firing</Badge>;
  return (
    <>
      {clockText(Date.parse(row("end")), zone)} <small>{row("reason")}</small>
    </>
  );
}

export function RecentEpisodes(): JSX.Element | null {
  const { zone } = useConsole();
  const history = useAlertList(`SHOW ALERT HISTORY LIMIT ${MAX_EPISODES}`);
  const { rows = [], notes = [] } = history.data ?? {};
  if (rows.length === 0 && notes.length === 0 && history.error === undefined) return null;
  const columns: readonly TableColumn<TextRow>[] = [
    { title: "Alert", cell: (row) => <Badge tone="neutral">{row("name")}</Badge> },
    timeColumn("Start", "start", zone),
    { title: "End", cell: (row) => endOfEpisode(row, zone) },
    INSTANCE_COLUMN,
    valuesColumn("Values when it fired"),
    {
      title: "Message",
      cell: (row) => <Badge tone={DELIVERY_TONES[row("delivery")] ?? "neutral"}>{row("delivery")}</Badge>,
    },
  ];
  const aside = (
    <>
      {rows.length === MAX_EPISODES && `The newest ${MAX_EPISODES} are listed. `}
      <a href={href("sql", { q: "SHOW ALERT HISTORY" })}>Open in the SQL page</a>
    </>
  );
  return (
    <Card title="Recent episodes" aside={aside}>
      <Loaded of={history}>
        {() => (
          <div class="stack alert-list">
            <Notes notes={notes} />
            {rows.length > 0 && <Table label="Episodes" columns={columns} rows={rows} />}
          </div>
        )}
      </Loaded>
    </Card>
  );
}
