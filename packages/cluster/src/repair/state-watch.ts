import { asRingtideError, type GroupNumber, groupName, type NodeId, RingtideError, sleep } from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import {
  differenceText,
  firstContradiction,
  lastAgreement,
  type ReportedStates,
  type Standing,
  type States,
  standingOf,
  stateDifference,
} from "../base/state-difference.ts";
import { UnfitReason } from "../base/unfit-reason.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import type { MetaState } from "../meta/state.ts";
import type { Snapshots } from "../snapshot/snapshots.ts";
import type { Comparison } from "./comparison.ts";
import type { Quarantine } from "./quarantine.ts";
import type { StateReports } from "./state-reports.ts";
import type { SuspectReplicas } from "./suspect-replicas.ts";

interface StateWatchParts extends TaskPorts {
  readonly self: NodeId;
  readonly replicas: Replicas;
  readonly reports: Pick<StateReports, "own" | "ask">;
  readonly comparison: Pick<Comparison, "last">;
  readonly peers: Pick<Peers, "isAlive">;
  readonly replicaHealth: ReplicaHealth;
  readonly snapshots: Pick<Snapshots, "replaceState">;
  readonly quarantine: Quarantine;
  readonly suspects: SuspectReplicas;
  readonly metaState: Pick<MetaState, "table" | "membersOf">;
}

interface Compared {
  /** `alone`: no majority is running. `late`: a majority is running but has not reached the checkpoint. */
  readonly is: "agrees" | "alone" | "late";
  /** The number of other voters that are not known to be wrong. */
  readonly peerCount: number;
}

const INTERVAL_MS = 60_000;
/** A new leader serves its own rows, so its state is compared soon. The delay batches groups that change together. */
const SOON_MS = 2000;
/** Short, because the other replicas write the same checkpoint at the same time, and a starting node responds soon. */
const CONFIRM_MS = 3000;
/** The first and the longest pause between polls. */
const CONFIRM_STEPS_MS = { first: 10, last: 200 };

/**
 * Compares the state of this node's replicas with those on other nodes, once per minute and after a leader change.
 * Files with correct checksums can still differ because of a bug or a bit flip in memory.
 *
 * A node judges only its own replicas. One that differs from a majority of the voters neither leads nor serves reads
 * until it has the majority's state. It keeps voting, because its log is correct. Without a majority, the nodes only
 * report the difference.
 */
export class StateWatch {
  readonly #parts: StateWatchParts;
  readonly #task: PeriodicTask;
  #differing: ReadonlySet<GroupNumber> = new Set();
  readonly #suspects: SuspectReplicas;
  /** Changes with every leader change, and when there are new content digests to compare. */
  #news = 0;
  /** Counts the requests for a state, to rotate through the nodes that have it. */
  #attempts = 0;

  constructor(parts: StateWatchParts) {
    this.#parts = parts;
    this.#suspects = parts.suspects;
    for (const group of parts.quarantine.unusable) parts.replicaHealth.note(group, UnfitReason.DIFFERS, true);
    this.#task = new PeriodicTask(parts, {
      name: "compare_replicas",
      failureMessage: "failed to compare replicas",
      firstDelayMs: SOON_MS,
      intervalMs: INTERVAL_MS,
      run: () => this.#compare(),
    });
  }

  /** Groups in which the last comparison found a difference between any replicas. */
  get differing(): ReadonlySet<GroupNumber> {
    return this.#differing;
  }

  /** Brings the next comparison forward. */
  compareSoon(): void {
    this.#task.runSoon(SOON_MS);
  }

  tick(): void {
    const { replicas } = this.#parts;
    let news = 0;
    for (const { raft, storage } of replicas)
      news +=
        raft.leaderChanges + (storage?.contentDigests.findLast(({ content }) => content !== undefined)?.index ?? 0);
    if (news !== this.#news) this.compareSoon();
    this.#news = news;
    this.#task.tick();
  }

  async #compare(): Promise<void> {
    const { replicas, quarantine, logger } = this.#parts;
    const differing = new Set<GroupNumber>();
    const groups = new Set(Array.from(replicas, ({ raft }) => raft.group));
    const comparable = Array.from(replicas).flatMap((replica) => {
      const { voters, votersOutgoing } = replica.raft.status().configuration;
      // Skip groups that are changing members, which have two majorities, and those without digests (older clusters).
      const hasState = (replica.storage?.stateDigests.length ?? 0) > 0;
      return hasState && votersOutgoing.length === 0 ? [{ replica, group: replica.raft.group, voters }] : [];
    });
    const reported = await this.#ask(comparable);
    for (const { replica, group, voters } of comparable) {
      const states = this.#withOwn(group, reported.get(group));
      if (states === undefined || replica.storage === undefined) continue;
      if (this.#report(states, group, voters)) differing.add(group);
      await this.#judge(states, replica.storage, voters).catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("replica state repair failed; retrying", { group: groupName(group), code, reason: message });
      });
    }
    // The parts of a very recent split are in neither the table nor `replicas` yet, and keep their records.
    for (const { group } of this.#parts.metaState.table.groups)
      if (replicas.get(group) === undefined && !this.#parts.metaState.membersOf(group).includes(this.#parts.self))
        this.#suspects.drop(group);
    await this.#suspects.save();
    await quarantine.forgetOthers(groups);
    this.#differing = differing;
  }

  /** Sends one request per node, for the groups that both nodes have. Returns the responses by group. */
  async #ask(comparable: readonly { readonly group: GroupNumber; readonly voters: readonly NodeId[] }[]) {
    const { self, reports } = this.#parts;
    const groupsOf = new Map<NodeId, GroupNumber[]>();
    for (const { group, voters } of comparable)
      for (const voter of voters) if (voter !== self) groupsOf.set(voter, [...(groupsOf.get(voter) ?? []), group]);
    const byGroup = new Map<GroupNumber, Map<NodeId, ReportedStates>>();
    for (const [node, reported] of await reports.ask(groupsOf))
      for (const replica of reported?.replicas ?? []) {
        const states = byGroup.get(replica.group) ?? new Map<NodeId, ReportedStates>();
        byGroup.set(replica.group, states.set(node, { replicas: [replica] }));
      }
    return byGroup;
  }

  /** Adds this node's state. Returns undefined while its replica is not running. */
  #withOwn(group: GroupNumber, others: States = new Map()): States | undefined {
    const own = this.#parts.reports.own([group]);
    if (own.replicas.length === 0) return undefined;
    const all = new Map([...others, [this.#parts.self, own] as const]);
    // Sort by node, so that messages are stable.
    return new Map(Array.from(all).sort(([a], [b]) => a - b));
  }

  /** Returns whether any replicas of the group differ, and logs a new difference. */
  #report(states: States, group: GroupNumber, voters: readonly NodeId[]): boolean {
    const difference = stateDifference(states, group, voters);
    if (difference === undefined) return false;
    if (!this.#differing.has(group))
      this.#parts.logger.error("replicas differ, though they have applied the same log", {
        group: groupName(group),
        since: difference.since,
        nodes: differenceText(difference),
      });
    return true;
  }

  /** Takes this node's replica out of service while it differs from the majority, and fetches the correct state. */
  async #judge(states: States, storage: ReplicaStorage, voters: readonly NodeId[]): Promise<void> {
    const { replicaHealth, snapshots, quarantine } = this.#parts;
    const { group } = storage;
    const telling = this.#weigh(states, group, voters);
    await this.#suspects.save();
    const standing = await this.#standing(telling, storage, voters);
    if (standing.is === "agrees") {
      this.#suspects.forget(group);
      replicaHealth.note(group, UnfitReason.DIFFERS, false);
      await quarantine.finish(group);
      return;
    }
    if (standing.is === "unknown") return;
    replicaHealth.note(group, UnfitReason.DIFFERS, true);
    if (!(await quarantine.begin(group, storage))) return;
    this.#task.reschedule(SOON_MS);
    if (standing.from.length > 0) snapshots.replaceState(group, standing.from[this.#attempts++ % standing.from.length]);
  }

  /** The other voters, except those that a majority has found wrong, whose states prove nothing. */
  #comparablePeers(states: States, group: GroupNumber, voters: readonly NodeId[]): readonly NodeId[] {
    const { self, replicaHealth } = this.#parts;
    const isWrong = (node: NodeId) =>
      (replicaHealth.unfitReasonsOf(node, group) & UnfitReason.DIFFERS) !== 0 ||
      standingOf(node, states, group, voters).is === "differs";
    return voters.filter((node) => node !== self && !isWrong(node));
  }

  /** Updates whether this node's replica is suspect, and omits its digests from before the suspect index. */
  #weigh(states: States, group: GroupNumber, voters: readonly NodeId[]): States {
    const { self, replicaHealth } = this.#parts;
    const suspects = this.#suspects;
    for (const node of this.#comparablePeers(states, group, voters)) {
      const index = firstContradiction([self, node], states, group);
      if (index !== undefined) suspects.raise(group, index);
    }
    const own = states.get(self)?.replicas.find((replica) => replica.group === group);
    const { stateDigests: all = [] } = own ?? {};
    // A replica that is out of service stays suspect, even if the nodes that contradicted it are unreachable now.
    if (replicaHealth.differs(group) && suspects.since(group) === undefined)
      suspects.raise(group, all.at(-1)?.index ?? 0);
    suspects.allAgreed(group, lastAgreement(voters, states, group) ?? 0);
    // A contradiction by a majority is final.
    if (standingOf(self, states, group, voters).is === "differs") return states;
    return ownFrom(suspects.since(group) ?? 0, self, states);
  }

  /**
   * A replica that applied the same entries as the others may still have lost or changed data later. `verify
   * --advanced` detects that, and the replica then invalidates its state digest. The finding thus survives restarts and
   * splits, and ends atomically with the installation of a snapshot.
   */
  async #standing(states: States, storage: ReplicaStorage, voters: readonly NodeId[]): Promise<Standing> {
    const { self, quarantine, comparison, replicaHealth, logger } = this.#parts;
    const { group } = storage;
    const standing = standingOf(self, states, group, voters, this.#suspects.since(group) !== undefined);
    if (standing.is === "differs") return standing;
    // Replicas copied from one state also have the same content, so comparing it would prove nothing.
    if (standing.is === "unknown" && stateDifference(states, group, voters)?.hasMajority === false) return standing;
    if (!quarantine.hasOldMark(group)) {
      const content = await comparison.last(group, voters);
      if (content?.is !== "differs" || content.from.length === 0) return standing;
      logger.error("replica content differs from the majority", {
        group: groupName(group),
        differs: content.in.join(),
      });
    }
    replicaHealth.note(group, UnfitReason.DIFFERS, true);
    await storage.invalidateStateDigest(self);
    // The next comparison finds the sources. By then, other replicas with wrong content have invalidated theirs too.
    return { is: "differs", from: [] };
  }

  /**
   * Compares a replica before a backup, sync or export gets its files, because they would keep wrong data. Returns
   * false if a majority is running but does not reach the replica's newest checkpoint within `timeoutMs`. Returns true
   * if no majority is running, since no comparison is possible. Throws DISK_CORRUPT while the replica is suspect.
   */
  async confirm(group: GroupNumber, timeoutMs: number): Promise<boolean> {
    return (await this.#untilCompared(group, timeoutMs)).is !== "late";
  }

  /**
   * Compares a replica before another node gets its snapshot. The group may be stalled until then, so the snapshot is
   * sent even if no majority can confirm it. Sender and receiver then do not count as a majority against a third
   * replica. Throws DISK_CORRUPT while the replica is suspect.
   */
  async beforeSnapshot(group: GroupNumber): Promise<void> {
    const { replicas, logger } = this.#parts;
    const { is, peerCount } = await this.#untilCompared(group, CONFIRM_MS);
    // If the receiver is the only other voter, there is no third replica that the two could wrongly outvote.
    if (is === "agrees" || replicas.require(group).raft.status().configuration.voters.length < 3) return;
    logger.warn("sending a snapshot not compared with a majority of replicas; any divergence is copied too", {
      group: groupName(group),
    });
    // A third replica that is known to be wrong needs the two as a majority, or it could never be replaced.
    if (peerCount < 2) return;
    this.#suspects.noteGiven(group, replicas.get(group)?.storage?.checkpointIndex ?? 0);
    await this.#suspects.save();
  }

  /**
   * Returns those of `nodes` whose snapshot may repair this replica's files: they respond, and do not contradict it.
   * Otherwise the repair would replace a differing state without reporting it or keeping it aside.
   */
  async withoutDiffering(group: GroupNumber, nodes: readonly NodeId[]): Promise<readonly NodeId[]> {
    const { self, replicas, reports } = this.#parts;
    if (replicas.get(group)?.storage?.stateDigests.length === 0) return nodes;
    const others = await reports.ask(new Map(nodes.map((node) => [node, [group]])));
    const states: States = new Map([...others, [self, reports.own([group])]]);
    return nodes.filter(
      (node) => others.get(node) !== undefined && firstContradiction([self, node], states, group) === undefined,
    );
  }

  /** Waits for a majority to reach the newest checkpoint of this node's replica. */
  async #untilCompared(group: GroupNumber, timeoutMs: number): Promise<Compared> {
    const { self, replicas, reports, peers, clock, replicaHealth } = this.#parts;
    const newest = replicas.require(group).storage?.stateDigests.at(-1)?.index;
    // The meta group and the states of older clusters have no digests.
    if (newest === undefined) return { is: "agrees", peerCount: 0 };
    const beganMs = clock.monotonicMs();
    for (let stepMs = CONFIRM_STEPS_MS.first; ; stepMs = Math.min(stepMs * 2, CONFIRM_STEPS_MS.last)) {
      const { voters } = replicas.require(group).raft.status().configuration;
      const asked = voters.filter((node) => node !== self && peers.isAlive(node));
      const others = await reports.ask(new Map(asked.map((node) => [node, [group]])));
      replicaHealth.requireTrue(group);
      const states: States = new Map([...others, [self, reports.own([group])]]);
      const isCleared = standingOf(self, this.#weigh(states, group, voters), group, voters, true).is === "agrees";
      if (isCleared) this.#suspects.forget(group);
      await this.#suspects.save();
      if (this.#suspects.since(group) !== undefined)
        throw new RingtideError("DISK_CORRUPT", `${groupName(group)} on node ${self} differs from another replica`);
      const peerCount = this.#comparablePeers(states, group, voters).length;
      // Each digest covers the earlier ones, so agreement at a later checkpoint is sufficient.
      if (standingOf(self, ownFrom(newest, self, states), group, voters).is === "agrees")
        return { is: "agrees", peerCount };
      const running = voters.filter((node) => (states.get(node)?.replicas.length ?? 0) > 0).length;
      const waitedMs = clock.monotonicMs() - beganMs;
      if (running <= voters.length / 2 && waitedMs >= CONFIRM_MS) return { is: "alone", peerCount };
      if (waitedMs >= timeoutMs) return { is: "late", peerCount };
      await sleep(clock, stepMs);
    }
  }
}

/** Returns the states without this node's digests from before the log index `first`. */
function ownFrom(first: number, self: NodeId, states: States): States {
  const replicas = (states.get(self)?.replicas ?? []).map((replica) => ({
    ...replica,
    stateDigests: (replica.stateDigests ?? []).filter(({ index }) => index >= first),
  }));
  return new Map([...states, [self, { replicas }]]);
}
