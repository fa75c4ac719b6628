import { type Clock, Deadline, type GroupNumber, groupName, META_GROUP, type NodeId, sleep } from "@ringtide/common";
import {
  firstContradiction,
  lastAgreement,
  type ReportedStates,
  type States,
  standingOf,
  stateDifference,
} from "../base/state-difference.ts";
import { UnfitReason } from "../base/unfit-reason.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import type { Snapshots } from "../snapshot/snapshots.ts";
import type { Work } from "./job.ts";
import type { Quarantine } from "./quarantine.ts";
import type { SuspectReplicas } from "./suspect-replicas.ts";

export interface ReplacingParts {
  readonly self: NodeId;
  readonly replicas: Replicas;
  readonly snapshots: Pick<Snapshots, "replaceState" | "incoming" | "pullTrouble">;
  readonly coordinator: Pick<Coordinator, "flush">;
  readonly quarantine: Quarantine;
  readonly replicaHealth: ReplicaHealth;
  readonly peers: Pick<Peers, "isAlive">;
  readonly clock: Clock;
  /** Makes this node compare its replicas with the others within seconds. */
  readonly compareSoon: () => void;
  readonly suspects: Pick<SuspectReplicas, "calledGood">;
  /** The state digests of replicas. */
  readonly reports: {
    readonly own: (groups: Iterable<GroupNumber>) => ReportedStates;
    readonly ask: (groupsOf: ReadonlyMap<NodeId, readonly GroupNumber[]>) => Promise<States>;
  };
}

const LOOK_MS = 200;
const COMPARE_MS = 1000;
/** If a source sends nothing for this long, the next one is tried. */
const SOURCE_MS = 10_000;
/** A replica that cannot be compared with the good one within this time lags too far, and is replaced as well. */
const COMPARABLE_WITHIN_MS = 20_000;
/** Long enough for several comparisons. The wait is limited because none can succeed without a running majority. */
const BACK_WITHIN_MS = 30_000;

/**
 * Replaces this node's replicas from scratch with those of other nodes, one at a time and without comparing them. A
 * replica keeps its log and its vote, and keeps its old state until the new one is complete.
 */
export async function replaceAll(work: Work, parts: ReplacingParts): Promise<void> {
  const { job } = work;
  let { through } = work;
  for (;;) {
    // List the replicas again each time, because a split creates new replicas with the old files.
    const [replica, ...later] = replicasAfter({ job, through }, parts);
    if (replica === undefined) break;
    const laterBytes = later.reduce((sum, one) => sum + sizeOf(one), 0);
    const bytes = sizeOf(replica);
    await replace(work, parts, replica, (missingBytes) => work.left(laterBytes + missingBytes, bytes - missingBytes));
    through = { group: replica.raft.group, name: "" };
    await work.passed(through, bytes);
    await untilBack(work, parts, replica);
  }
  work.left(0);
}

/** Keeps the files that were already received for the next replica. Call it at startup, before other work. */
export function expectNext(at: Pick<Work, "job" | "through">, parts: ReplacingParts): void {
  const [next] = replicasAfter(at, parts);
  if (next !== undefined) parts.snapshots.replaceState(next.raft.group, undefined, { isAnew: true });
}

function replicasAfter({ job, through }: Pick<Work, "job" | "through">, { replicas }: ReplacingParts) {
  const done = through?.group ?? META_GROUP;
  return replicas.all().filter(({ raft: { group } }) => group > done && job.groups?.includes(group) !== false);
}

function sizeOf({ storage }: GroupReplica): number {
  return (storage?.files() ?? []).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

async function replace(
  work: Work,
  parts: ReplacingParts,
  replica: GroupReplica,
  onProgress: (missingBytes: number) => void,
): Promise<void> {
  const { replicas, snapshots, replicaHealth, clock } = parts;
  const { group } = replica.raft;
  let old = replica.storage;
  const bytes = sizeOf(replica);
  const sinceMs = clock.monotonicMs();
  // The group may move to other nodes meanwhile.
  const isHere = () => replicas.get(group) === replica;
  try {
    while (isHere() && (replica.storage === old || !replica.raft.serves)) {
      await sleep(clock, LOOK_MS, work.signal);
      // A split reopens the old state, which must not be mistaken for the new one.
      if (replica.storage?.epoch !== old?.epoch) old = replica.storage;
      const sources = sourcesOf(work, parts, replica);
      const source = sources[Math.floor((clock.monotonicMs() - sinceMs) / SOURCE_MS) % sources.length];
      // Other replicas lead and serve meanwhile. Once it has the new state, the replica may campaign, because a
      // quiescent group sends it nothing otherwise.
      replicaHealth.note(group, UnfitReason.REPLACED, source !== undefined && replica.storage === old);
      if (replica.storage === old) snapshots.replaceState(group, source, { isAnew: true });
      const { voters } = replica.raft.status().configuration;
      const tooFew = `${groupName(group)} would not have an intact majority of its ${voters.length} replicas without this one`;
      const trouble = replica.raft.stopped ?? snapshots.pullTrouble(group);
      work.waitsFor(source === undefined ? tooFew : trouble?.message);
      // Only a checkpoint can be copied, and a group with few writes may never flush on its own.
      if (trouble?.code === "NO_CHECKPOINT" && replica.storage?.checkpointIndex === 0)
        await parts.coordinator.flush(group);
      onProgress(snapshots.incoming(group)?.missingBytes ?? bytes);
    }
  } finally {
    replicaHealth.note(group, UnfitReason.REPLACED, false);
  }
  work.waitsFor(undefined);
}

/** The nodes that may supply a group's state. Empty if the other intact replicas are not a majority. */
function sourcesOf(
  { job }: Work,
  { self, replicaHealth, peers }: ReplacingParts,
  { raft }: GroupReplica,
): readonly NodeId[] {
  if (job.from !== undefined) return [job.from];
  const { voters, votersOutgoing } = raft.status().configuration;
  const isWhole = (id: NodeId) =>
    id !== self && peers.isAlive(id) && replicaHealth.unfitReasonsOf(id, raft.group) === 0;
  const whole = voters.filter(isWhole);
  return votersOutgoing.length === 0 && whole.length > voters.length / 2 ? whole : [];
}

/**
 * Waits until this node's replicas agree with the others, as far as they can be compared. A replica that differs from
 * the majority is replaced automatically. Without a majority, the state of the node that the operator declared good
 * wins.
 */
export async function untilAgreed(work: Work, parts: ReplacingParts): Promise<void> {
  for (const replica of parts.replicas.all()) {
    const { group } = replica.raft;
    if (group === META_GROUP || work.job.groups?.includes(group) === false) continue;
    const waitDeadline = new Deadline(parts.clock, COMPARABLE_WITHIN_MS);
    while (!(await isSettled(work, parts, replica, waitDeadline))) await sleep(parts.clock, COMPARE_MS, work.signal);
    if (work.job.from !== undefined) await acceptCopies(parts, group, work.job.from);
    if (!parts.quarantine.isOut(group)) await untilBack(work, parts, replica);
    work.waitsFor(undefined);
  }
}

/** Lets the copies of this node's replica count again, as far as it has the state of the good node. */
async function acceptCopies(
  { self, reports, suspects }: ReplacingParts,
  group: GroupNumber,
  good: NodeId,
): Promise<void> {
  const others = await reports.ask(new Map(good === self ? [] : [[good, [group]]]));
  const reported: States = new Map([...others, [self, reports.own([group])]]);
  await suspects.calledGood(group, lastAgreement(Array.from(reported.keys()), reported, group) ?? 0);
}

/**
 * Waits until a replica that differed is back in service, which takes a new state and a comparison that agrees. A
 * verification right after the job then shows its outcome. State digests alone may not reveal the difference.
 */
async function untilBack(work: Work, parts: ReplacingParts, { raft: { group } }: GroupReplica): Promise<void> {
  const { replicaHealth, snapshots, clock } = parts;
  let waitDeadline = new Deadline(clock, BACK_WITHIN_MS);
  while (replicaHealth.differs(group) && !waitDeadline.isOver) {
    const trouble = snapshots.pullTrouble(group);
    const isComing = snapshots.incoming(group) !== undefined && trouble === undefined;
    if (isComing) waitDeadline = new Deadline(clock, BACK_WITHIN_MS);
    work.waitsFor(trouble?.message ?? `${groupName(group)} differed from the majority and is not back in service yet`);
    parts.compareSoon();
    await sleep(clock, LOOK_MS, work.signal);
  }
  work.waitsFor(undefined);
}

async function isSettled(
  work: Work,
  parts: ReplacingParts,
  replica: GroupReplica,
  waitDeadline: Deadline,
): Promise<boolean> {
  const { self, quarantine, reports } = parts;
  const { from } = work.job;
  const { group } = replica.raft;
  const { voters } = replica.raft.status().configuration;
  const others = await reports.ask(new Map(voters.filter((id) => id !== self).map((id) => [id, [group]])));
  const reported: States = new Map([...others, [self, reports.own([group])]]);
  // Without the good node, wrong replicas that agree with each other would seem to need no repair.
  if (from !== undefined && voters.includes(from) && (reported.get(from)?.replicas.length ?? 0) === 0) {
    work.waitsFor(`the replica of ${groupName(group)} on node ${from} does not respond`);
    return false;
  }
  const difference = stateDifference(reported, group, voters);
  if (difference === undefined) return true;
  if (difference.hasMajority) {
    if (standingOf(self, reported, group, voters).is !== "differs" || quarantine.isOut(group)) return true;
    work.waitsFor(`${groupName(group)} is fetching the state of the majority`);
    return false;
  }
  if (from === undefined || from === self) return true;
  const isWrong = (id: NodeId) => firstContradiction([id, from], reported, group) !== undefined;
  if (!isWrong(self)) {
    if ((lastAgreement([self, from], reported, group) ?? 0) >= difference.since) return true;
    work.waitsFor(`${groupName(group)} has no checkpoint yet at which it can be compared with node ${from}`);
    if (!waitDeadline.isOver) return false;
  }
  // Replace one replica at a time, because the first one may already create a majority.
  const earlier = voters.find((id) => id < self && work.job.nodes.includes(id) && isWrong(id));
  if (earlier !== undefined) {
    work.waitsFor(`node ${earlier} fetches ${groupName(group)} from node ${from} first`);
    return false;
  }
  await quarantine.keep(group, replica.snapshot.exporter);
  await replace(work, parts, replica, (missingBytes) => work.left(missingBytes));
  await untilBack(work, parts, replica);
  return true;
}
