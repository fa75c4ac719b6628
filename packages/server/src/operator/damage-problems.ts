import type { NodeRecord } from "@ringtide/cluster";
import { groupName, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { Statuses } from "../readiness.ts";
import { type CommandFacts, nodetool } from "./commands.ts";
import type { ClusterFacts } from "./facts.ts";

type Facts = CommandFacts & Pick<ClusterFacts, "statuses">;

const DAY_MS = 24 * 60 * 60 * 1000;
/** The Prometheus alert uses the same threshold. */
const SCRUB_LATE_MS = 7 * DAY_MS;

/** Finds problems with stored data that nodes have detected but cannot repair automatically. */
export function damageProblems(facts: Facts): readonly Problem[] {
  const { nodes, statuses } = facts;
  const known = nodes.filter(({ isLost }) => isLost !== true);
  return known.flatMap(({ id }) => [
    ...olderCopy(id, facts),
    ...(statuses.get(id)?.replicas ?? []).flatMap(({ group, differs }) =>
      differs === "out" ? [replicaOut(groupName(group), id, facts)] : [],
    ),
    ...lateScrub(id, facts),
  ]);
}

/** True if the node is down because its data directory is a stale copy. */
export function hasOlderCopy({ id }: Pick<NodeRecord, "id">, statuses: Statuses): boolean {
  if (statuses.get(id) !== undefined) return false;
  return Array.from(statuses.values()).some((status) => status?.olderCopies?.includes(id));
}

function olderCopy(id: NodeId, facts: Facts): readonly Problem[] {
  if (!hasOlderCopy({ id }, facts.statuses)) return [];
  return [
    {
      problem: "node-stale",
      text: `node ${id} cannot start: its data directory is a stale copy (DATA_DIR_STALE)`,
      advice:
        "restore its current data directory. Only if that is lost, start the node with add-node.sh --replace: it reuses the valid data files, and changes nothing unless the other nodes have all data",
      commands: [nodetool(facts, "status")],
    },
  ];
}

function replicaOut(group: string, node: NodeId, facts: Facts): Problem {
  return {
    problem: "replica-out",
    text: `the replica of ${group} on node ${node} diverged from the majority twice within a day and stays out of service`,
    advice: `test that machine's memory, and file a bug report with the node's log. Then rebuild its replicas: nodetool repair --full --node ${node}`,
    commands: [nodetool(facts, `repair --full --node ${node}`)],
  };
}

function lateScrub(node: NodeId, facts: Facts): readonly Problem[] {
  const { scrubBehindMs = 0 } = facts.statuses.get(node) ?? {};
  if (scrubBehindMs < SCRUB_LATE_MS) return [];
  return [
    {
      problem: "scrub-behind",
      text: `node ${node} is ${Math.floor(scrubBehindMs / DAY_MS)} days late with its scrub (the check for damaged data files)`,
      advice:
        "the scrub pauses while a disk is slow or nearly full, or the machine is too busy: fix that, or increase scrub_days",
      commands: [nodetool(facts, "status")],
    },
  ];
}

/** Returns the same problems, and the repairs in progress, as warnings for `nodetool status`. */
export function damageRemarks(facts: Facts): readonly string[] {
  const remarks = damageProblems(facts).map(({ text }) => `${text}: see nodetool doctor`);
  for (const [node, status] of facts.statuses) {
    for (const { group, damagedFiles = 0, differs } of status?.replicas ?? []) {
      const where = `${groupName(group)} on node ${node}`;
      if (damagedFiles > 0) remarks.push(`${where} has damaged data files, which are being repaired: ${damagedFiles}`);
      if (differs === "mending") remarks.push(`${where} diverged from the majority and is being rebuilt`);
    }
    if (status?.statesAside !== undefined)
      remarks.push(
        `node ${node} keeps diverged replica states in aside/: ${status.statesAside}. Please file a bug report`,
      );
  }
  return remarks;
}
