/* The nodes, the Raft groups and their replicas. */

import type { ConsoleCluster, ConsoleGroup, ConsoleLogin, ConsoleNode } from "@ringtide/proto";
import type { JSX } from "preact";
import { report } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { nodetool } from "../ui/commands.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { ageText, bytesText, clockText, counted, countText } from "../ui/format.ts";
import { Badge, Card, Loaded, Notice, type Tone } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";
import { Moves } from "./moves.tsx";
import { nodeColor, Ring, slotCount } from "./ring.tsx";

const TONES: Readonly<Record<ConsoleNode["state"] | ConsoleGroup["replicas"][number]["state"], Tone>> = {
  up: "good",
  down: "bad",
  joining: "info",
  leaving: "warning",
  drained: "warning",
  leader: "info",
  follower: "neutral",
  learner: "neutral",
  "catching up": "warning",
  stopped: "bad",
};

export function ClusterPage(): JSX.Element {
  const login = useConsole();
  const polled = usePoll((signal) => report("cluster", signal), 2000);
  return (
    <Loaded of={polled}>
      {(cluster) => (
        <>
          {cluster.problems.length > 0 && (
            <Notice tone="warning">
              The cluster has {counted(cluster.problems.length, "problem")}.{" "}
              <a href={href("overview")}>See what to do</a>
            </Notice>
          )}
          <div class="with-ring">
            <Card title="Ring">
              <Ring cluster={cluster} />
            </Card>
            <Card title="Nodes">
              <Nodes cluster={cluster} atMs={polled.atMs ?? 0} />
              <Changes login={login} cluster={cluster} />
            </Card>
          </div>
          <Moves report={cluster.moves} />
          <Card title="Groups" aside={`${counted(cluster.replicas, "replica")} of each slot`}>
            <Table label="Groups" columns={GROUP_COLUMNS} rows={cluster.groups} />
          </Card>
        </>
      )}
    </Loaded>
  );
}

function Nodes({ cluster, atMs }: { readonly cluster: ConsoleCluster; readonly atMs: number }): JSX.Element {
  const { zone } = useConsole();
  const size = (bytes: number | undefined): string => (bytes === undefined ? "" : bytesText(bytes));
  const columns: readonly TableColumn<ConsoleNode>[] = [
    {
      title: "Node",
      cell: ({ node, address, release }) => (
        <>
          <strong class="of-node" style={{ "--color": nodeColor(node) }}>
            Node {node}
          </strong>
          <small>{[address, release].filter(Boolean).join(" · ")}</small>
        </>
      ),
    },
    {
      title: "State",
      cell: ({ node, state, silentMs, isSilentLonger }) => (
        <>
          <Badge tone={TONES[state]}>{state}</Badge>
          {cluster.moves.notices
            ?.filter((notice) => notice.node === node && notice.state !== "silent")
            .map((notice) => (
              <small key={notice.state}>
                <Badge tone={notice.state === "dead" ? "bad" : "warning"}>{notice.state}</Badge>
              </small>
            ))}
          {silentMs !== undefined && (
            <small>
              since {isSilentLonger && "before "}
              {clockText(atMs - silentMs, zone)} ({ageText(silentMs)})
            </small>
          )}
        </>
      ),
    },
    {
      title: "Leads",
      kind: "number",
      cell: ({ leads, replicas }) => (leads === undefined ? "" : `${leads} of ${replicas}`),
    },
    { title: "Data files", kind: "number", cell: ({ fileBytes }) => size(fileBytes) },
    { title: "Log", kind: "number", cell: ({ logBytes }) => size(logBytes) },
    {
      title: "Free",
      kind: "number",
      cell: ({ diskFreeBytes, disk = "ok" }) => (
        <>
          {disk !== "ok" && <Badge tone={disk === "low" ? "warning" : "bad"}>{disk}</Badge>} {size(diskFreeBytes)}
        </>
      ),
    },
  ];
  return <Table label="Nodes" columns={columns} rows={cluster.nodes} />;
}

function Changes({ login, cluster }: { readonly login: ConsoleLogin; readonly cluster: ConsoleCluster }): JSX.Element {
  return (
    <details class="commands">
      <summary>Add or remove a node</summary>
      <p>
        On the new machine, set <code>cluster_rpc_ip</code>, and copy <code>seed_nodes</code> and{" "}
        <code>cluster_name</code> from a member. Set <code>internal_secret</code> to what this prints on a member:
      </p>
      <Code text="sbin/secret.sh --data DATA_DIRECTORY" />
      <p>Then run on the new machine:</p>
      <Code text="sbin/add-node.sh" />
      <p>For a cluster that runs on one machine:</p>
      <Code text="sbin/local-cluster.sh add --dir DIRECTORY" />
      <p>To move the replicas of a node to the others and remove it:</p>
      <Code text={nodetool(login, "remove NODE")} />
      <p>To change the number of replicas, which is {cluster.replicas}:</p>
      <Code text={nodetool(login, "replicas NUMBER")} />
    </details>
  );
}

const GROUP_COLUMNS: readonly TableColumn<ConsoleGroup>[] = [
  { title: "Group", cell: ({ group }) => <code>{group}</code> },
  {
    title: "Leader",
    cell: ({ leader }) =>
      leader === 0 ? (
        <Badge tone="bad">no leader</Badge>
      ) : (
        <span class="of-node" style={{ "--color": nodeColor(leader) }}>
          Node {leader}
        </span>
      ),
  },
  {
    title: "Replicas",
    kind: "wide",
    cell: ({ replicas }) => (
      <span class="row">
        {replicas.map(({ node, state, behind = 0 }) => (
          <Badge key={node} tone={TONES[state]}>
            node {node}
            {state !== "leader" && state !== "follower" && ` ${state}`}
            {state === "catching up" && behind > 0 && `, ${counted(behind, "entry", "entries")} behind`}
          </Badge>
        ))}
      </span>
    ),
  },
  { title: "Slots", kind: "number", cell: (group) => group.slots.length > 0 && countText(slotCount(group)) },
  { title: "Data files", kind: "number", cell: ({ slots, bytes }) => slots.length > 0 && bytesText(bytes) },
];
