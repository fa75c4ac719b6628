import type { NodeStatus } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import { nodetool } from "./commands.ts";
import type { Evidence } from "./facts.ts";
import { passwordProblems } from "./password-problems.ts";
import { nodesText } from "./reports.ts";
import { secretProblems, secretRemarks } from "./secret.ts";

/** Finds unsafe or inconsistent settings, and mixed versions. */
export function settingProblems(evidence: Evidence): readonly Problem[] {
  return [
    ...readOnly(evidence),
    ...passwordProblems(evidence),
    ...secretProblems(evidence),
    ...tlsDiffers(evidence),
    ...replicasDiffer(evidence),
    ...versionsDiffer(evidence),
    ...holdTooLate(evidence),
  ];
}

export function settingRemarks(evidence: Evidence): readonly Remark[] {
  return [...heldUpgrade(evidence), ...secretRemarks(evidence)];
}

/** A held upgrade is easy to forget. */
function heldUpgrade(evidence: Evidence): readonly Remark[] {
  return holdsOf(evidence)
    .filter(({ isEffective }) => isEffective)
    .map(({ ids }) => ({
      remark: "upgrade-held",
      text: `the upgrade is held by hold_upgrade_at on ${nodesText(ids)}: new formats and features are disabled, and you can return to the earlier release`,
      advice: "to finish the upgrade, remove that key and run LOAD CONFIGURATION on each such node (docs/upgrading.md)",
    }));
}

function holdTooLate(evidence: Evidence): readonly Problem[] {
  return holdsOf(evidence)
    .filter(({ isEffective }) => !isEffective)
    .map(({ ids }) => ({
      problem: "upgrade-not-held",
      text: `hold_upgrade_at has no effect on ${nodesText(ids)}: the cluster has already switched to newer formats`,
      advice: "remove that key. To return to the earlier release, restore a backup from before the switch",
      commands: [nodetool(evidence, "config", ids[0])],
    }));
}

/** Groups the nodes by the cluster version at which they hold an upgrade. */
function holdsOf(evidence: Evidence): readonly { readonly ids: readonly NodeId[]; readonly isEffective: boolean }[] {
  const { clusterVersion = 1 } = evidence;
  const holders = nodesBy(evidence, ({ heldVersion }) => heldVersion);
  return Array.from(holders, ([held, ids]) => ({ ids, isEffective: clusterVersion <= held }));
}

/** Groups the nodes by `value`, and omits those for which it is undefined. */
function nodesBy<V>({ statuses }: Evidence, value: (status: NodeStatus) => V | undefined): ReadonlyMap<V, NodeId[]> {
  const nodes = new Map<V, NodeId[]>();
  for (const [id, status] of statuses) {
    const found = status === undefined ? undefined : value(status);
    if (found !== undefined) nodes.set(found, [...(nodes.get(found) ?? []), id]);
  }
  return nodes;
}

function readOnly({ isReadOnly = false }: Evidence): readonly Problem[] {
  if (!isReadOnly) return [];
  return [
    {
      problem: "read-only",
      text: "the cluster is read-only: it rejects all writes, and continuous queries are waiting",
      advice: "to allow writes again, run: SET SYSTEM TO WRITABLE",
      commands: ["SET SYSTEM TO WRITABLE"],
    },
  ];
}

function tlsDiffers(evidence: Evidence): readonly Problem[] {
  const modes = nodesBy(evidence, ({ settings }) => (settings === undefined ? undefined : (settings.tls ?? "off")));
  if (modes.size < 2) return [];
  const list = Array.from(modes, ([mode, ids]) => `${mode} on ${nodesText(ids)}`);
  return [
    {
      problem: "tls-differs",
      text: `the switch to TLS is not finished: tls is ${list.join("; ")}`,
      advice: "restart the nodes one at a time with tls=optional, then again with tls=required (docs/security.md)",
      commands: Array.from(modes.values(), ([node]) => nodetool(evidence, "config", node)),
    },
  ];
}

function replicasDiffer(evidence: Evidence): readonly Problem[] {
  const { replicas, nodes } = evidence;
  const configured = nodesBy(evidence, ({ settings }) => settings?.replicas);
  // A cluster that began as a single node cannot have more replicas until enough nodes have joined.
  const isTooEarly = (number: number | undefined) => replicas === 1 && nodes.length < (number ?? 0);
  return Array.from(configured)
    .filter(([number]) => number !== replicas && !isTooEarly(number))
    .map(([number, ids]) => ({
      problem: "replicas-differ",
      text: `default_replica_num is ${number} on ${nodesText(ids)}, but the cluster has ${replicas} replicas of each slot`,
      advice: `if ${replicas} is correct, set default_replica_num=${replicas} in the configuration. Otherwise run: nodetool replicas ${number}`,
      commands: [nodetool(evidence, "config", ids[0])],
    }));
}

function versionsDiffer(evidence: Evidence): readonly Problem[] {
  const versions = nodesBy(evidence, ({ version }) => version);
  if (versions.size < 2) return [];
  const list = Array.from(versions, ([version, ids]) => `${version} on ${nodesText(ids)}`);
  return [
    {
      problem: "versions-differ",
      text: `the nodes run different versions: ${list.join("; ")}`,
      advice: "upgrade all nodes to the newest version, one at a time. Its new features are disabled until then",
      commands: [nodetool(evidence, "status")],
    },
  ];
}
