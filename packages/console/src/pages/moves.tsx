/* The replicas that are moving to other nodes. */

import type { MovesReport, NewReplica, PlannedMove } from "@ringtide/proto";
import type { JSX } from "preact";
import { nodetool } from "../ui/commands.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { ageText, bytesText, counted, nodesText } from "../ui/format.ts";
import { Badge, Card, Notice, Progress } from "../ui/parts.tsx";
import { Table, type TableColumn } from "../ui/table.tsx";

/** `replicas` is absent for a move that has not started. */
type Move = PlannedMove & { readonly replicas?: readonly NewReplica[] };

function progressOf({ node, state, bytes, missingBytes, behind }: NewReplica): JSX.Element | string {
  switch (state) {
    case "down":
      return <Badge tone="bad">node {node} is down</Badge>;
    case "stopped":
      return <Badge tone="bad">the replica on node {node} has stopped</Badge>;
    case "log":
      return `Node ${node} is ${counted(behind, "entry", "entries")} behind`;
    case "ready":
      return `Node ${node} has caught up`;
    default:
      return (
        <>
          Node {node} <Progress label={`Data files on node ${node}`} done={bytes - missingBytes} total={bytes} />
        </>
      );
  }
}

const COLUMNS: readonly TableColumn<Move>[] = [
  { title: "Group", cell: ({ group }) => <code>{group}</code> },
  { title: "From", cell: ({ from }) => nodesText(from) },
  { title: "To", cell: ({ to }) => nodesText(to) },
  {
    title: "Progress",
    kind: "wide",
    cell: ({ replicas }) => {
      if (replicas === undefined) return "Not started";
      return replicas.length === 0
        ? "Removing a replica"
        : replicas.map((its) => <p key={its.node}>{progressOf(its)}</p>);
    },
  },
  { title: "Size", kind: "number", cell: ({ bytes }) => bytesText(bytes) },
];

/** Shows nothing while there is nothing to say. */
export function Moves({ report }: { readonly report: MovesReport }): JSX.Element | null {
  const login = useConsole();
  const { isPaused, moves, waiting, splitting, leaving, notices = [], missingBytes, msLeft } = report;
  const rows = [...moves, ...waiting];
  if (!isPaused && rows.length + splitting.length + leaving.length + notices.length === 0) return null;
  const left = `${bytesText(missingBytes)} to copy${isPaused ? "" : `, about ${ageText(msLeft)}`}`;
  return (
    <Card title="Moves" aside={missingBytes > 0 && left}>
      {isPaused && (
        <Notice tone="warning">
          <p>Moves are paused. To resume them:</p>
          <Code text={nodetool(login, "moves --resume")} />
        </Notice>
      )}
      {notices.map(({ node, text }) => (
        <p key={node}>{text.replace(/^node/, "Node")}.</p>
      ))}
      {leaving.length > 0 && <p>Leaving the cluster: {nodesText(leaving)}.</p>}
      {splitting.length > 0 && (
        <p>These groups split first, so that their replicas spread evenly: {splitting.join(", ")}.</p>
      )}
      {rows.length > 0 && <Table label="Moves" columns={COLUMNS} rows={rows} keyOf={({ group }) => group} />}
    </Card>
  );
}
