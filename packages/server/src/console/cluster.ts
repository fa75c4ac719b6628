/* The report on nodes, groups and problems. */

import { type NodeRecord, type RunningCluster, votingMembers } from "@ringtide/cluster";
import { type GroupNumber, groupName, type NodeId, sleep } from "@ringtide/common";
import type { ConsoleCluster, ConsoleGroup, ConsoleNode } from "@ringtide/proto";
import { toleranceOf } from "../health/sites.ts";
import { evidenceOf, PAUSE_MS, problemsOf, remarksOf } from "../operator/doctor.ts";
import {
  allGroups,
  bytesOf,
  type ClusterFacts,
  collectFacts,
  type EarlierFacts,
  leaderOf,
  replicaOf,
  replicasOf,
  type Sample,
} from "../operator/facts.ts";
import { suspectNodes } from "../operator/group-problems.ts";
import { movesReport } from "../operator/moves.ts";
import { loadOf, placeOf } from "../operator/reports.ts";
import type { Serving } from "../readiness.ts";

/** An older sample says too little about whether a replica is stuck now. */
const MAX_EARLIER_MS = 10_000;
/** By DiskLevel. */
const DISK_STATES = ["ok", "low", "full"] as const;

export class ClusterReports {
  readonly #serving: Serving;
  #previous: Sample | undefined;

  constructor(serving: Serving) {
    this.#serving = serving;
  }

  async of(sample: Sample): Promise<ConsoleCluster> {
    const { cluster } = this.#serving;
    const slots = new Map(cluster.metaState.table.store().map((plan) => [plan.group, plan.slots]));
    const { facts, earlier } = await this.#withEarlier(sample);
    const evidence = await evidenceOf(this.#serving, facts, earlier);
    return {
      problems: problemsOf(evidence),
      remarks: remarksOf(evidence),
      ...toleranceOf(evidence),
      replicas: facts.replicas,
      slots: cluster.record.slotStrategy.slotCount,
      nodes: facts.nodes.filter(({ id }) => facts.statuses.has(id)).map((node) => nodeOf(cluster, facts, node)),
      groups: allGroups(facts).map(({ group, members }) => groupOf(facts, group, members, slots.get(group) ?? [])),
      moves: movesReport(facts),
    };
  }

  /**
   * `doctor` needs two samples to tell a stuck replica from a slow one. The previous report supplies the first. Without
   * one, only the nodes that may have such a problem are asked again, so a silent node is not awaited twice.
   */
  async #withEarlier(sample: Sample): Promise<{ readonly facts: ClusterFacts; readonly earlier: EarlierFacts }> {
    const { cluster, clock } = this.#serving;
    const { facts, atMs } = sample;
    const previous = this.#previous;
    this.#previous = sample;
    if (previous !== undefined && atMs - previous.atMs <= MAX_EARLIER_MS) return { facts, earlier: previous.facts };
    const suspects = suspectNodes(facts);
    // The groups that a split has just created elect their leaders within a moment.
    const mayBeForming =
      facts.statuses.values().every((status) => status !== undefined) &&
      facts.groups.some(({ group }) => leaderOf(facts, group) === 0);
    if (suspects.length === 0 && !mayBeForming) return { facts, earlier: { ...facts, statuses: new Map() } };
    await sleep(clock, Math.max(0, atMs + PAUSE_MS - clock.monotonicMs()));
    if (mayBeForming) return { facts: await collectFacts(cluster), earlier: facts };
    const statuses = new Map([...facts.statuses, ...(await cluster.clusterStatus(suspects))]);
    return { facts: { ...facts, statuses }, earlier: facts };
  }
}

function nodeOf(
  { peers }: RunningCluster,
  { statuses, groups, starting }: ClusterFacts,
  record: NodeRecord,
): ConsoleNode {
  const { id, addresses } = record;
  const named = { node: id, address: `${addresses.host}:${addresses.clientPort}` };
  const status = statuses.get(id);
  if (status === undefined) {
    if (starting?.includes(id)) return { ...named, state: "joining" };
    const silentMs = peers.downtimeMs(id);
    if (silentMs !== undefined) return { ...named, state: "down", silentMs };
    return { ...named, state: "down", silentMs: peers.silentMs(id), isSilentLonger: true };
  }
  const { version, diskFreeBytes, diskLevel } = status;
  const { isLeaving, isJoining } = placeOf(record, groups);
  const { drains, replicas, leads, fileBytes, logBytes } = loadOf(status);
  return {
    ...named,
    state: isLeaving ? "leaving" : isJoining ? "joining" : drains === true ? "drained" : "up",
    ...(version !== undefined && { release: version }),
    ...(diskFreeBytes !== null && { diskFreeBytes }),
    disk: DISK_STATES[diskLevel] ?? "full",
    replicas,
    leads,
    fileBytes,
    ...(logBytes !== undefined && { logBytes }),
  };
}

function groupOf(
  facts: ClusterFacts,
  group: GroupNumber,
  members: readonly NodeId[],
  slots: ConsoleGroup["slots"],
): ConsoleGroup {
  const leader = leaderOf(facts, group);
  const committed = Math.max(0, ...replicasOf(facts, group).map(({ commitIndex }) => commitIndex));
  const voters = votingMembers(facts.statuses, { group, members });
  const replicas = members.map((node): ConsoleGroup["replicas"][number] => {
    const replica = replicaOf(facts, group, node);
    if (replica === undefined) return { node, state: facts.statuses.get(node) === undefined ? "down" : "catching up" };
    if (replica.stopped !== "") return { node, state: "stopped" };
    const role = voters.includes(node) ? "follower" : "learner";
    const state = node === leader ? "leader" : replica.serves ? role : "catching up";
    return { node, state, behind: committed - replica.appliedIndex };
  });
  return { group: groupName(group), leader, slots, bytes: bytesOf(facts, group), replicas };
}
