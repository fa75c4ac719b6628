/* The work that the cluster does in the background, and how far behind it is. */

import type { ConsoleTasks, JobReport, SubscriptionReport, TaskReport } from "@ringtide/proto";
import type { JSX } from "preact";
import { report } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { commandLine, nodetool } from "../ui/commands.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { ageText, bytesText, clockText, compareNames, counted, countText, sentence } from "../ui/format.ts";
import { Badge, Card, Loaded, Notice, Progress, type Tone } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";
import { Losses, lagText, Sync } from "./sync.tsx";

export function TasksPage(): JSX.Element {
  const tasks = usePoll((signal) => report("tasks", signal), 3000);
  return (
    <Loaded of={tasks}>
      {(data) => (
        <>
          <div class="columns">
            <Backup tasks={data} />
            <Repair job={data.job} />
          </div>
          <ContinuousQueries queries={data.continuousQueries} />
          <Subscriptions tasks={data} />
          <Sync report={data.sync} />
          <Exports tasks={data.exports.tasks} />
        </>
      )}
    </Loaded>
  );
}

function Backup({ tasks: { lastBackup, nowMs } }: { readonly tasks: ConsoleTasks }): JSX.Element {
  const login = useConsole();
  return (
    <Card title="Last backup">
      <p class="figure">{lastBackup === undefined ? "None" : `${ageText(nowMs - lastBackup.beganMs)} ago`}</p>
      <p class="muted">
        {lastBackup === undefined
          ? "Replicas do not protect against a wrong DELETE, or the loss of a site. To make a backup:"
          : `It has all writes up to ${clockText(lastBackup.beganMs, login.zone)}, in ${bytesText(lastBackup.sizeBytes)}. To make another:`}
      </p>
      <Code text={commandLine(login, "sbin/backup.sh", "--to /mnt/backups")} />
    </Card>
  );
}

const JOB_STATES = { none: "None", runs: "Running", done: "Done", stopped: "Stopped", unknown: "Unknown" };
const JOB_KINDS = { verify: "verification", partial: "repair", full: "full repair" };

function Repair({ job: { state, kind, since, nodes, damages } }: { readonly job: JobReport }): JSX.Element {
  const login = useConsole();
  const open = damages.filter(({ isMended }) => !isMended).length;
  const started = since !== undefined && `started ${clockText(Date.parse(since), login.zone)}`;
  return (
    <Card title="Last repair" aside={started}>
      <p class="figure">
        <span>
          {JOB_STATES[state]} <small>{kind !== undefined && JOB_KINDS[kind]}</small>
        </span>
      </p>
      {state === "none" && (
        <p class="muted">Nodes check and repair their files by themselves. To check them all now:</p>
      )}
      {state === "done" && damages.length === 0 && <p class="muted">It found no damage. To check all files again:</p>}
      {nodes
        .filter((node) => node.state !== "done")
        .map(({ node, doneBytes, leftBytes, msLeft, waitsFor, ...its }) => (
          <p key={node} class="row">
            Node {node} <Progress label={`Node ${node}`} done={doneBytes} total={doneBytes + leftBytes} />
            <span class="muted">
              {waitsFor ?? (its.state === "runs" ? `${ageText(msLeft)} left` : JOB_STATES[its.state])}
            </span>
          </p>
        ))}
      {damages.length > 0 && (
        <Notice tone={open > 0 ? "bad" : "good"}>
          It found damage in {counted(damages.length, "place")}, of which {countText(damages.length - open)} repaired.
        </Notice>
      )}
      <Code text={nodetool(login, state === "runs" || damages.length > 0 ? "repair --status" : "verify --deep")} />
    </Card>
  );
}

type ContinuousQuery = ConsoleTasks["continuousQueries"][number];

const QUERY_TONES: Readonly<Record<string, Tone>> = { active: "good", waiting: "neutral", "standing still": "bad" };

/** An error stays after the query has recovered. */
function LastError({ query: { error, errorMs } }: { readonly query: ContinuousQuery }): JSX.Element {
  const { zone } = useConsole();
  return (
    <small>
      Last error{errorMs !== undefined && `, at ${clockText(errorMs, zone)}`}: {error}
    </small>
  );
}

const QUERY_COLUMNS: readonly TableColumn<ContinuousQuery>[] = [
  { title: "Name", cell: ({ name }) => <strong class="text">{name}</strong> },
  {
    title: "Statement",
    kind: "wide",
    cell: (query) => (
      <>
        <span class="statement">{query.sql}</span>
        {query.error !== undefined && <LastError query={query} />}
      </>
    ),
  },
  { title: "State", cell: ({ state }) => <Badge tone={QUERY_TONES[state] ?? "warning"}>{state}</Badge> },
  { title: "Node", kind: "number", cell: ({ node }) => node },
  { title: "Lag", kind: "number", cell: ({ lagMs }) => lagText(lagMs / 1000) },
];

const EXAMPLE_QUERY = `CREATE CONTINUOUS QUERY hourly
BEGIN
  SELECT avg(temperature) INTO root.hourly.::(::) FROM root.plant.** GROUP BY time(1h)
END`;

function ContinuousQueries({ queries }: { readonly queries: readonly ContinuousQuery[] }): JSX.Element {
  return (
    <Card title="Continuous queries">
      {queries.length > 0 ? (
        <Table
          label="Continuous queries"
          columns={QUERY_COLUMNS}
          rows={queries.toSorted((a, b) => compareNames(a.name, b.name))}
        />
      ) : (
        <p class="muted">
          None. A continuous query keeps aggregates up to date, such as hourly means.{" "}
          <a href={href("sql", { q: EXAMPLE_QUERY })}>Open an example</a>
        </p>
      )}
    </Card>
  );
}

const SUBSCRIPTION_STATES: Readonly<Record<SubscriptionReport["state"], readonly [string, Tone]>> = {
  new: ["never read", "neutral"],
  active: ["active", "good"],
  behind: ["behind", "warning"],
  denied: ["denied", "bad"],
};

function subscriptionColumns(nowMs: number): readonly TableColumn<SubscriptionReport>[] {
  return [
    { title: "Name", cell: ({ name }) => <strong class="text">{name}</strong> },
    {
      title: "Pattern",
      kind: "wide",
      cell: ({ pattern, state, lastGapMs }) => (
        <>
          <code>{pattern}</code>
          {state === "denied" && <small>Its owner lacks READ_TIMESERIES on the pattern.</small>}
          {lastGapMs !== undefined && <small>Last gap: {ageText(nowMs - lastGapMs)} ago</small>}
        </>
      ),
    },
    { title: "Owner", cell: ({ user }) => <span class="text">{user}</span> },
    {
      title: "State",
      cell: ({ state }) => <Badge tone={SUBSCRIPTION_STATES[state][1]}>{SUBSCRIPTION_STATES[state][0]}</Badge>,
    },
    { title: "Lag", kind: "number", cell: ({ lagMs }) => lagText(lagMs / 1000) },
  ];
}

function Subscriptions({ tasks: { subscriptions, nowMs } }: { readonly tasks: ConsoleTasks }): JSX.Element {
  return (
    <Card title="Subscriptions">
      {subscriptions.length > 0 ? (
        <Table
          label="Subscriptions"
          columns={subscriptionColumns(nowMs)}
          rows={subscriptions.toSorted((a, b) => compareNames(a.name, b.name))}
        />
      ) : (
        <p class="muted">
          None. A subscription lets a program fetch all new, late and deleted rows.{" "}
          <a href={href("sql", { q: "CREATE SUBSCRIPTION billing ON root.plant.**" })}>Open an example</a>
        </p>
      )}
    </Card>
  );
}

const EXPORT_STATES: Readonly<Record<TaskReport["state"], readonly [string, Tone]>> = {
  INIT: ["not started", "neutral"],
  RUNNING: ["running", "good"],
  REASSIGNING: ["reassigning", "warning"],
  SUCCESS: ["done", "good"],
  FAILED: ["failed", "bad"],
};

const EXPORT_COLUMNS: readonly TableColumn<TaskReport>[] = [
  {
    title: "Path and destination",
    kind: "wide",
    cell: (task) => {
      const reason = task.failure?.text ?? task.subtasks.find((subtask) => subtask.reason !== undefined)?.reason;
      return (
        <>
          <code>{task.path}</code>
          <small>{task.destination}</small>
          {reason !== undefined && <small>{sentence(reason)}</small>}
          <Losses of={task} />
        </>
      );
    },
  },
  { title: "State", cell: ({ state }) => <Badge tone={EXPORT_STATES[state][1]}>{EXPORT_STATES[state][0]}</Badge> },
  {
    title: "Rows",
    kind: "number",
    cell: ({ subtasks }) => countText(subtasks.reduce((sum, { rows }) => sum + rows, 0)),
  },
  { title: "Lag", kind: "number", cell: ({ lagSeconds }) => lagText(lagSeconds) },
];

function Exports({ tasks }: { readonly tasks: readonly TaskReport[] }): JSX.Element {
  const login = useConsole();
  const command = tasks.length > 0 ? "status" : 'create -t "root.plant.**" -m 2 -d /mnt/lake';
  return (
    <Card title="Exports">
      {tasks.length > 0 ? (
        <Table label="Exports" columns={EXPORT_COLUMNS} rows={tasks} />
      ) : (
        <p class="muted">
          None. An export keeps Delta Lake tables up to date. With a collector and a SyncTool running:
        </p>
      )}
      <Code text={commandLine(login, "sbin/synctool-helper.sh", command)} />
    </Card>
  );
}
