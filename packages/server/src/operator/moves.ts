import {
  CAUGHT_UP_ENTRIES,
  type DataGroupPlan,
  duePlacements,
  MOVES_PER_NODE,
  type RunningCluster,
} from "@ringtide/cluster";
import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { CancelReport, MovesReport, NewReplica, NewReplicaState, PlannedMove } from "@ringtide/proto";
import type { Statuses } from "../readiness.ts";
import { bytesOf, type ClusterFacts, leaderOf, replicaOf, replicasOf } from "./facts.ts";

export function movesReport(facts: ClusterFacts): MovesReport {
  const moves = facts.groups.flatMap((plan) =>
    plan.wanted === undefined ? [] : [groupMove(facts, plan, plan.wanted)],
  );
  const waiting = duePlacements(facts, facts.statuses).flatMap(({ group, members }) =>
    plannedMove(facts, group, members),
  );
  const missing = moves.flatMap(({ replicas }) => replicas.map(({ missingBytes }) => missingBytes));
  return {
    isPaused: facts.isPaused,
    moves,
    waiting,
    splitting: facts.groups.flatMap(({ group, parts }) => (parts === undefined ? [] : [groupName(group)])),
    leaving: facts.nodes.filter(({ isLeaving }) => isLeaving).map(({ id }) => id),
    ...(facts.notices.length > 0 && { notices: facts.notices }),
    missingBytes: sum([...missing, ...waiting.map(({ bytes, to }) => bytes * to.length)]),
    msLeft: msOf(facts, [...moves, ...waiting]),
  };
}

/** The fixed cost of a move besides copying: two membership changes and the update of the plan. */
const MOVE_MS = 2000;
const DEFAULT_BYTES_PER_SECOND = 64 * 1024 * 1024;
/** A shorter transfer is no reliable measurement of the rate. */
const MEASURED_MS = 1000;

/** Estimates the total duration of the moves. They run in parallel, so the busiest sender or receiver decides. */
export function msOf(facts: ClusterFacts, moves: readonly (PlannedMove & { readonly msLeft?: number })[]): number {
  const rate = bytesPerMs(facts.statuses);
  const numbers = new Map(facts.groups.map(({ group }) => [groupName(group), group]));
  const shares = moves.flatMap(({ group, to, bytes, msLeft }) => {
    const ms = msLeft === undefined ? bytes / rate : msLeft - MOVE_MS;
    const sent = { queue: `from ${leaderOf(facts, numbers.get(group) as GroupNumber)}`, ms: ms * to.length };
    return [sent, ...to.map((node) => ({ queue: `to ${node}`, ms }))];
  });
  const totals = Array.from(
    Map.groupBy(shares, ({ queue }) => queue).values(),
    (queued) => sum(queued.map(({ ms }) => ms)) + Math.ceil(queued.length / MOVES_PER_NODE) * MOVE_MS,
  );
  return Math.ceil(Math.max(0, ...totals));
}

function bytesPerMs(statuses: Statuses): number {
  const paces = Array.from(statuses.values()).flatMap((status) => status?.settings?.snapshotBytesPerSecond ?? []);
  return (paces.length === 0 ? DEFAULT_BYTES_PER_SECOND : Math.min(...paces)) / 1000;
}

/** Returns the move that gives the group the members `wanted`, or an empty list if it already has them. */
export function plannedMove(
  facts: ClusterFacts,
  group: GroupNumber,
  wanted: readonly NodeId[],
): readonly PlannedMove[] {
  const members = facts.groups.find((plan) => plan.group === group)?.members ?? [];
  const from = members.filter((id) => !wanted.includes(id));
  const to = wanted.filter((id) => !members.includes(id));
  if (from.length + to.length === 0) return [];
  return [{ group: groupName(group), from, to, bytes: bytesOf(facts, group) }];
}

function groupMove(facts: ClusterFacts, { group, members }: DataGroupPlan, wanted: readonly NodeId[]) {
  const bytes = bytesOf(facts, group);
  const replicas = wanted.filter((id) => !members.includes(id)).map((node) => newReplica(facts, group, node, bytes));
  const msLeft = MOVE_MS + Math.max(0, ...replicas.map((replica) => copyMs(facts, group, replica)));
  const from = members.filter((id) => !wanted.includes(id));
  const to = replicas.map(({ node }) => node);
  return { group: groupName(group), from, to, bytes, replicas, msLeft };
}

function copyMs(facts: ClusterFacts, group: GroupNumber, { node, missingBytes }: NewReplica): number {
  const { receivedBytes = 0, ms = 0 } = replicaOf(facts, group, node)?.incoming ?? {};
  const pace = ms >= MEASURED_MS && receivedBytes > 0 ? receivedBytes / ms : bytesPerMs(facts.statuses);
  return Math.ceil(missingBytes / pace);
}

function newReplica(facts: ClusterFacts, group: GroupNumber, node: NodeId, bytes: number): NewReplica {
  const replica = replicaOf(facts, group, node);
  const committed = Math.max(0, ...replicasOf(facts, group).map(({ commitIndex }) => commitIndex));
  const behind = committed - (replica?.appliedIndex ?? 0);
  const is = (state: NewReplicaState, missingBytes = 0): NewReplica => ({ node, state, bytes, missingBytes, behind });
  if (facts.statuses.get(node) === undefined) return is("down", bytes);
  if (replica === undefined) return is("waits", bytes);
  if (replica.stopped !== "") return is("stopped", bytes);
  if (replica.incoming !== undefined && replica.incoming.sizeBytes > 0)
    return { ...is("files", replica.incoming.missingBytes), bytes: replica.incoming.sizeBytes };
  if (replica.appliedIndex === 0 && needsFiles(facts, group)) return is("waits", bytes);
  return is(behind <= CAUGHT_UP_ENTRIES && replica.serves ? "ready" : "log");
}

/** True if the leader's log is truncated, so that a new replica needs a snapshot. */
function needsFiles(facts: ClusterFacts, group: GroupNumber): boolean {
  return (replicaOf(facts, group, leaderOf(facts, group))?.firstIndex ?? 1) > 1;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Resets every moving group to its current members. Pauses moves first, or the same ones would start again. */
export async function cancelMoves({ coordinator, metaState }: RunningCluster): Promise<CancelReport> {
  await coordinator.writeMeta(undefined, { kind: "pauseMoves", isPaused: true });
  const cancelled: string[] = [];
  for (const { group, home, members, wanted } of metaState.table.groups) {
    if (wanted === undefined) continue;
    const back = members.includes(home) ? home : (members[0] as NodeId);
    await coordinator.writeMeta(undefined, { kind: "moveGroup", group, home: back, wanted: members });
    cancelled.push(groupName(group));
  }
  return { cancelled };
}
