import {
  asRingtideError,
  type Clock,
  type GroupNumber,
  groupName,
  type Logger,
  type NodeId,
  RingtideError,
  sleep,
} from "@ringtide/common";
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
import type { GroupReplica } from "../group/group-replica.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Fitness } from "../health/fitness.ts";
import type { Peers } from "../health/peers.ts";
import type { MetaState } from "../meta/state.ts";
import type { Snapshots } from "../snapshot/snapshots.ts";
import type { Comparison } from "./comparison.ts";
import type { SetAside } from "./set-aside.ts";
import type { StateReports } from "./state-reports.ts";
import type { SuspectReplicas } from "./suspect-replicas.ts";

interface StateWatchParts {
  readonly self: NodeId;
  readonly replicas: Replicas;
  readonly reports: Pick<StateReports, "own" | "ask">;
  readonly comparison: Pick<Comparison, "last" | "now">;
  readonly peers: Pick<Peers, "isAlive">;
  readonly fitness: Fitness;
  readonly snapshots: Pick<Snapshots, "replaceState">;
  readonly aside: SetAside;
  readonly suspects: SuspectReplicas;
  readonly metaState: Pick<MetaState, "table" | "membersOf">;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Compared {
  /** `alone`: no majority runs. `late`: it runs, and has not got to the checkpoint. */
  readonly is: "agrees" | "alone" | "late";
  /** How many other voters are not known to be wrong. */
  readonly witnesses: number;
}

const INTERVAL_MS = 60_000;
/** A new leader has other rows to give, so its state is compared soon. Not at once: many groups may change together. */
const SOON_MS = 2000;
/** The others write the same checkpoint at the same time. A node that starts answers soon. */
const CONFIRM_MS = 3000;
/** All of a replica is compared within this time before it is in service again. */
const AGAIN_MS = 10_000;
/** Longer each time. */
const CONFIRM_STEPS_MS = { first: 10, last: 200 };

/**
 * Compares the state of this node's replicas with those of the other nodes: once a minute, and after a change of leader.
 * Their files may all have the right checksums, and yet differ by a bug, or by a bit that flipped in memory.
 *
 * A node judges only its own replicas. One that differs from a majority of the voters neither leads nor answers until it
 * has the state of the majority. It goes on voting, because its log is right. Without a majority, all only say so.
 */
export class StateWatch {
  readonly #parts: StateWatchParts;
  #differing: ReadonlySet<GroupNumber> = new Set();
  readonly #suspects: SuspectReplicas;
  /** Changes with each change of a leader, and when something new can be compared. */
  #news = 0;
  #nextMs: number;
  #isComparing = false;
  /** How often a state was asked for. The nodes that have it take turns. */
  #attempts = 0;
  /** When all of a replica that is out may be compared again. */
  readonly #nextContentMs = new Map<GroupNumber, number>();

  constructor(parts: StateWatchParts) {
    this.#parts = parts;
    this.#suspects = parts.suspects;
    this.#nextMs = parts.clock.monotonicMs() + SOON_MS;
    for (const group of parts.aside.unusable) parts.fitness.note(group, UnfitReason.DIFFERS, true);
  }

  /** Groups whose replicas differed when they were last compared, on any node. */
  get differing(): ReadonlySet<GroupNumber> {
    return this.#differing;
  }

  /** Brings the next comparison forward. */
  compareSoon(): void {
    this.#nextMs = Math.min(this.#nextMs, this.#parts.clock.monotonicMs() + SOON_MS);
  }

  /** Called often. */
  tick(): void {
    const { clock, logger, replicas } = this.#parts;
    const nowMs = clock.monotonicMs();
    let news = 0;
    for (const { raft, storage } of replicas)
      news +=
        raft.leaderChanges + (storage?.contentDigests.findLast(({ content }) => content !== undefined)?.index ?? 0);
    if (news !== this.#news) this.compareSoon();
    this.#news = news;
    if (this.#isComparing || nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    this.#isComparing = true;
    this.#compare()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("replicas were not compared", { code, reason: message });
      })
      .finally(() => {
        this.#isComparing = false;
      });
  }

  async #compare(): Promise<void> {
    const { replicas, aside, logger } = this.#parts;
    const differing = new Set<GroupNumber>();
    const groups = new Set(Array.from(replicas, ({ raft }) => raft.group));
    const comparable = Array.from(replicas).flatMap((replica) => {
      const { voters, votersOutgoing } = replica.raft.status().configuration;
      // While members change, two majorities count. Without a digest, as in older clusters, there is nothing to compare.
      const hasState = (replica.storage?.stateDigests.length ?? 0) > 0;
      return hasState && votersOutgoing.length === 0 ? [{ replica, group: replica.raft.group, voters }] : [];
    });
    const reported = await this.#ask(comparable);
    for (const { replica, group, voters } of comparable) {
      const states = this.#withOwn(group, reported.get(group));
      if (states === undefined) continue;
      if (this.#report(states, group, voters)) differing.add(group);
      await this.#judge(states, replica, voters).catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("a replica that differs is mended later", { group: groupName(group), code, reason: message });
      });
    }
    // Parts that a split has just made are in neither list yet.
    for (const { group } of this.#parts.metaState.table.groups)
      if (replicas.get(group) === undefined && !this.#parts.metaState.membersOf(group).includes(this.#parts.self))
        this.#suspects.drop(group);
    await this.#suspects.save();
    await aside.forgetOthers(groups);
    this.#differing = differing;
  }

  /** Asks each node once, for the groups of which both have a replica. Returns the answers by group. */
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

  /** Undefined while this node's replica does not run. */
  #withOwn(group: GroupNumber, others: States = new Map()): States | undefined {
    const own = this.#parts.reports.own([group]);
    if (own.replicas.length === 0) return undefined;
    const all = new Map([...others, [this.#parts.self, own] as const]);
    // Each time the same text for people.
    return new Map(Array.from(all).sort(([a], [b]) => a - b));
  }

  /** True when some replicas of the group differ. The log says it once. */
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

  /** Takes this node's replica out of service while it differs from the majority, and gets it the right state. */
  async #judge(
    states: States,
    { raft: { group }, snapshot }: Pick<GroupReplica, "raft" | "snapshot">,
    voters: readonly NodeId[],
  ): Promise<void> {
    const { fitness, snapshots, aside, clock } = this.#parts;
    const telling = this.#weigh(states, group, voters);
    await this.#suspects.save();
    const standing = await this.#standing(telling, group, voters);
    if (standing.is === "agrees") {
      this.#suspects.forget(group);
      this.#nextContentMs.delete(group);
      fitness.note(group, UnfitReason.DIFFERS, false);
      await aside.finish(group);
      return;
    }
    if (standing.is === "unknown") return;
    fitness.note(group, UnfitReason.DIFFERS, true);
    if (!(await aside.begin(group, snapshot.exporter))) return;
    this.#nextMs = clock.monotonicMs() + SOON_MS;
    snapshots.replaceState(group, standing.from[this.#attempts++ % standing.from.length] ?? 0);
  }

  /** The other voters, without those that a majority has found wrong: these say nothing about others. */
  #comparablePeers(states: States, group: GroupNumber, voters: readonly NodeId[]): readonly NodeId[] {
    const { self, fitness } = this.#parts;
    const isWrong = (node: NodeId) =>
      (fitness.unfitReasonsOf(node, group) & UnfitReason.DIFFERS) !== 0 ||
      standingOf(node, states, group, voters).is === "differs";
    return voters.filter((node) => node !== self && !isWrong(node));
  }

  /** Notes what these states say for and against this node's replica. Returns them without what it had before a doubt. */
  #weigh(states: States, group: GroupNumber, voters: readonly NodeId[]): States {
    const { self, fitness } = this.#parts;
    const suspects = this.#suspects;
    for (const node of this.#comparablePeers(states, group, voters)) {
      const index = firstContradiction([self, node], states, group);
      if (index !== undefined) suspects.raise(group, index);
    }
    const own = states.get(self)?.replicas.find((replica) => replica.group === group);
    const { stateDigests: all = [] } = own ?? {};
    // It is out of service, and whoever has contradicted it may not be heard now.
    if (fitness.differs(group) && suspects.since(group) === undefined) suspects.raise(group, all.at(-1)?.index ?? 0);
    suspects.allAgreed(group, lastAgreement(voters, states, group) ?? 0);
    // A majority that contradicts it once does so for ever.
    if (standingOf(self, states, group, voters).is === "differs") return states;
    return ownFrom(suspects.since(group) ?? 0, self, states);
  }

  /**
   * A replica that has applied all as the others may still have lost or changed something later. An advanced verification
   * finds that: then what this replica had at that log position is compared, too. After a restart that is forgotten, so a
   * replica that was out of service before is compared again.
   */
  async #standing(states: States, group: GroupNumber, voters: readonly NodeId[]): Promise<Standing> {
    const { self, aside, logger } = this.#parts;
    const standing = standingOf(self, states, group, voters, this.#suspects.since(group) !== undefined);
    if (standing.is === "differs") return standing;
    // Copies of one state have the same content too.
    if (standing.is === "unknown" && stateDifference(states, group, voters)?.hasMajority === false) return standing;
    const wasOut = aside.unusable.includes(group);
    const content = await this.#content(group, voters, wasOut);
    if (content === undefined) return standing;
    const { is, in: kinds, from } = content;
    // The state digests may agree, and say nothing of why it is out.
    if (wasOut && (is === "unknown" || from.length === 0)) return { is: "unknown" };
    if (is !== "differs" || from.length === 0) return standing;
    logger.error("a replica has not what the majority has", { group: groupName(group), differs: kinds.join() });
    return { is, from };
  }

  /**
   * Nodes forget what they had at a log position when they start. So a replica that is out is compared at a new one, while
   * no majority knows the last. That closes a file: once a minute is enough.
   */
  async #content(group: GroupNumber, voters: readonly NodeId[], wasOut: boolean) {
    const { comparison, clock } = this.#parts;
    const last = await comparison.last(group, voters);
    const isEarly = clock.monotonicMs() < (this.#nextContentMs.get(group) ?? 0);
    if (!wasOut || (last !== undefined && (last.from.length > 0 || isEarly))) return last;
    this.#nextContentMs.set(group, clock.monotonicMs() + INTERVAL_MS);
    return comparison.now(group, voters, AGAIN_MS);
  }

  /**
   * Compares a replica before a program gets its files: a copy outside would keep what is wrong. False when a majority runs
   * and has not got to its newest checkpoint within `timeoutMs`. True without a majority that runs, because nobody can tell
   * then. DISK_CORRUPT while the replica is in doubt.
   */
  async confirm(group: GroupNumber, timeoutMs: number): Promise<boolean> {
    return (await this.#untilCompared(group, timeoutMs)).is !== "late";
  }

  /**
   * Compares a replica before another node gets its snapshot. The group may stand still until then, so the snapshot also
   * goes when no majority can tell. The two replicas then count as no majority against a third one. DISK_CORRUPT while the
   * replica is in doubt.
   */
  async beforeSnapshot(group: GroupNumber): Promise<void> {
    const { replicas, logger } = this.#parts;
    const { is, witnesses } = await this.#untilCompared(group, CONFIRM_MS);
    // With the receiver alone, there is nobody whom the two could outvote wrongly.
    if (is === "agrees" || witnesses < 2) return;
    logger.warn("a snapshot goes out that no majority could compare", { group: groupName(group) });
    this.#suspects.noteGiven(group, replicas.get(group)?.storage?.checkpointIndex ?? 0);
    await this.#suspects.save();
  }

  /** Waits for a majority to have the newest checkpoint of this node's replica. */
  async #untilCompared(group: GroupNumber, timeoutMs: number): Promise<Compared> {
    const { self, replicas, reports, peers, clock, fitness } = this.#parts;
    const newest = replicas.require(group).storage?.stateDigests.at(-1)?.index;
    // The meta group, and a state of an older cluster.
    if (newest === undefined) return { is: "agrees", witnesses: 0 };
    const beganMs = clock.monotonicMs();
    for (let stepMs = CONFIRM_STEPS_MS.first; ; stepMs = Math.min(stepMs * 2, CONFIRM_STEPS_MS.last)) {
      const { voters } = replicas.require(group).raft.status().configuration;
      const asked = voters.filter((node) => node !== self && peers.isAlive(node));
      const others = await reports.ask(new Map(asked.map((node) => [node, [group]])));
      fitness.requireTrue(group);
      const states: States = new Map([...others, [self, reports.own([group])]]);
      const isCleared = standingOf(self, this.#weigh(states, group, voters), group, voters, true).is === "agrees";
      if (isCleared) this.#suspects.forget(group);
      await this.#suspects.save();
      if (this.#suspects.since(group) !== undefined)
        throw new RingtideError("DISK_CORRUPT", `${groupName(group)} on node ${self} differs from another replica`);
      const witnesses = this.#comparablePeers(states, group, voters).length;
      // A digest includes the ones before it, so a later checkpoint says as much.
      if (standingOf(self, ownFrom(newest, self, states), group, voters).is === "agrees")
        return { is: "agrees", witnesses };
      const running = voters.filter((node) => (states.get(node)?.replicas.length ?? 0) > 0).length;
      const waitedMs = clock.monotonicMs() - beganMs;
      if (running <= voters.length / 2 && waitedMs >= CONFIRM_MS) return { is: "alone", witnesses };
      if (waitedMs >= timeoutMs) return { is: "late", witnesses };
      await sleep(clock, stepMs);
    }
  }
}

/** The states without what this node had before a log index. */
function ownFrom(first: number, self: NodeId, states: States): States {
  const replicas = (states.get(self)?.replicas ?? []).map((replica) => ({
    ...replica,
    stateDigests: (replica.stateDigests ?? []).filter(({ index }) => index >= first),
  }));
  return new Map([...states, [self, { replicas }]]);
}
