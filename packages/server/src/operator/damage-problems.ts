import type { NodeRecord } from "@ringtide/cluster";
import { groupName, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { Statuses } from "../readiness.ts";
import type { ClusterFacts } from "./facts.ts";

const DAY_MS = 24 * 60 * 60 * 1000;
/** The alert for it begins here too. */
const SCRUB_LATE_MS = 7 * DAY_MS;

/** What nodes found wrong with what they have on their disks, and do not mend by themselves. */
export function damageProblems({ nodes, statuses }: Pick<ClusterFacts, "nodes" | "statuses">): readonly Problem[] {
  const known = nodes.filter(({ isLost }) => isLost !== true);
  return known.flatMap(({ id }) => [
    ...olderCopy(id, statuses),
    ...(statuses.get(id)?.replicas ?? []).flatMap(({ group, differs }) =>
      differs === "out" ? [replicaOut(groupName(group), id)] : [],
    ),
    ...lateScrub(id, statuses),
  ]);
}

/** The node does not answer, because its data directory is an older copy. */
export function hasOlderCopy({ id }: Pick<NodeRecord, "id">, statuses: Statuses): boolean {
  if (statuses.get(id) !== undefined) return false;
  return Array.from(statuses.values()).some((status) => status?.olderCopies?.includes(id));
}

function olderCopy(id: NodeId, statuses: Statuses): readonly Problem[] {
  if (!hasOlderCopy({ id }, statuses)) return [];
  return [
    {
      problem: "node-stale",
      text: `node ${id} does not start: its data directory is an older copy (DATA_DIR_STALE)`,
      advice:
        "put its newest data directory back. If that is lost, start it with add-node.sh --replace: it joins again, and keeps the data files that are still good",
    },
  ];
}

function replicaOut(group: string, node: NodeId): Problem {
  return {
    problem: "replica-out",
    text: `the replica of ${group} on node ${node} has differed from the majority twice within a day, and stays out of service`,
    advice: `test the memory of that machine, and report it with the log of the node. Then have it get the state of the others once more: nodetool repair --full --node ${node}`,
  };
}

function lateScrub(node: NodeId, statuses: Statuses): readonly Problem[] {
  const { scrubBehindMs = 0 } = statuses.get(node) ?? {};
  if (scrubBehindMs < SCRUB_LATE_MS) return [];
  return [
    {
      problem: "scrub-behind",
      text: `node ${node} is ${Math.floor(scrubBehindMs / DAY_MS)} days late with looking for damaged data files`,
      advice:
        "it pauses while a disk is slow or nearly full, and while the machine is too busy: see to that, or give it more time with scrub_days",
    },
  ];
}

/** The same for `nodetool status`, and what is being mended: a sentence each. */
export function damageRemarks(facts: Pick<ClusterFacts, "nodes" | "statuses">): readonly string[] {
  const remarks = damageProblems(facts).map(({ text }) => `${text}: see nodetool doctor`);
  for (const [node, status] of facts.statuses) {
    for (const { group, damagedFiles = 0, differs } of status?.replicas ?? []) {
      const where = `${groupName(group)} on node ${node}`;
      if (damagedFiles > 0) remarks.push(`${where} has damaged data files, which are being repaired: ${damagedFiles}`);
      if (differs === "mending") remarks.push(`${where} differs from the majority, and gets its state`);
    }
    if (status?.statesAside !== undefined)
      remarks.push(
        `node ${node} keeps former states of replicas in aside/, because they differed from the others: ${status.statesAside}. Report it`,
      );
  }
  return remarks;
}
