import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { Configuration } from "@ringtide/raft";
import { CatchUps } from "./catch-ups.ts";
import { ConfigurationCheck } from "./configuration-check.ts";
import { LeaseCheck } from "./lease-check.ts";
import type { LogImage } from "./log-image.ts";
import { ReadCheck } from "./read-check.ts";
import { type ReplicaView, where } from "./replica-view.ts";
import { RequestCheck } from "./request-check.ts";
import { TrustCheck } from "./trust-check.ts";
import { Violation } from "./violation.ts";

/** How far a learner may lag when it is promoted, with a margin for entries appended in the meantime. */
const CAUGHT_UP_ENTRIES = 300;

function membersOf(configuration: Configuration | undefined): readonly NodeId[] {
  const { voters = [], votersOutgoing = [], learners = [] } = configuration ?? {};
  return [...voters, ...votersOutgoing, ...learners];
}

interface Floor {
  readonly incarnation: number;
  readonly isLeader: boolean;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  /** Committed entries were compared up to this index. */
  readonly compared: number;
}

/** The committed entries of a group: checksum and term at each index. */
interface Committed {
  readonly crcs: (number | undefined)[];
  readonly terms: (number | undefined)[];
  /** The term in which the entry was committed. */
  readonly committedIn: (number | undefined)[];
  last: number;
}

/**
 * Checks the properties in figure 3.2 of the Raft thesis, and Ringtide's own invariants, across all replicas of a
 * cluster. `observe` is called after each event of a node for every replica that changed, and examines only the
 * changes.
 */
export class ConsensusChecks {
  readonly #images: ReadonlyMap<NodeId, LogImage>;
  readonly #leaders = new Map<string, NodeId>();
  readonly #floors = new Map<string, Floor>();
  readonly #committed = new Map<GroupNumber, Committed>();
  readonly configurations = new ConfigurationCheck();
  /** The highest checkpoint index seen for each replica. */
  readonly #checkpoints = new Map<string, number>();
  /** Number of terms with a leader, for the coverage table. */
  leaderChanges = 0;
  readonly catchUps = new CatchUps();
  readonly leases = new LeaseCheck();
  readonly reads: ReadCheck;
  readonly requests = new RequestCheck();
  readonly #trust = new TrustCheck();
  /** Replicas that were members since their group began. */
  readonly #constant = new Set<string>();
  /** Groups that `force-quorum` has started again without their rows and terms. */
  readonly #recreated = new Set<GroupNumber>();

  /** `observe` throws most violations. Those found between two calls go to `onViolation`. */
  constructor(images: ReadonlyMap<NodeId, LogImage>, onViolation: (violation: Violation) => void) {
    this.#images = images;
    const mustSee = (group: GroupNumber, node: NodeId): number =>
      images.get(node)?.abandoned.has(group) ? 0 : (this.#committed.get(group)?.last ?? 0);
    this.reads = new ReadCheck(mustSee, onViolation);
  }

  /** Call when the process of a node has ended. */
  ended(node: NodeId): void {
    this.leases.ended(node);
    for (const [group, { last }] of this.#committed) this.#trust.ended(node, group, last);
  }

  /** Call when a node has joined, before it has any replica. */
  joined(node: NodeId): void {
    for (const group of this.#committed.keys()) this.absent(node, group);
  }

  /** Call while a node has no replica of the group. */
  absent(node: NodeId, group: GroupNumber): void {
    this.#trust.absent(node, group, this.#committed.get(group)?.last ?? 0);
  }

  /** Call when a node deletes its replica of a group. Checks that it is no longer a voter. */
  deleted(node: NodeId, group: GroupNumber): void {
    this.#images.get(node)?.deleted(group);
    this.#checkpoints.delete(`${node}/${group}`);
    this.#trust.deleted(node, group);
    const { voters = [] } = this.configurations.last(group) ?? {};
    if (this.#countsOn(node, group))
      throw new Violation(
        "no replica is deleted that its group counts on",
        `node ${node} deletes its replica of ${groupName(group)}, whose voters are ${voters}`,
      );
  }

  /** Call before a group without a survivor is started again, empty. */
  recreated(group: GroupNumber): void {
    this.#recreated.add(group);
  }

  /**
   * Call before `survivor` makes itself the only voter. Forgets the committed entries that it lacks, and checks that only
   * lost nodes knew them to be committed. Returns the index of the last committed entry that remains.
   */
  forced(survivor: NodeId, group: GroupNumber, lost: readonly NodeId[]): number {
    const isRecreated = this.#recreated.has(group);
    const committed = this.#committedOf(group);
    const lacking = committed.crcs.findIndex((crc, at) => crc !== undefined && !this.#has(survivor, group, at, crc));
    const keptIndex = lacking < 0 ? committed.last : lacking - 1;
    for (const node of this.#images.keys()) {
      const { commit = 0 } = this.#floors.get(`${node}/${group}`) ?? {};
      if (lacking >= 0 && commit >= lacking && !isRecreated && !lost.includes(node) && this.#countsOn(node, group))
        throw new Violation(
          "a forced quorum keeps what survivors committed",
          `node ${survivor} forces ${groupName(group)} without entry ${lacking}, which node ${node} has committed`,
        );
    }
    committed.last = keptIndex;
    for (const list of [committed.crcs, committed.terms, committed.committedIn]) list.splice(keptIndex + 1);
    for (const [key, leader] of this.#leaders)
      if (key.startsWith(`${group}/`) && (isRecreated || lost.includes(leader))) this.#leaders.delete(key);
    const lastIndex = Math.max(keptIndex, this.#images.get(survivor)?.lastDurable(group) ?? 0);
    this.configurations.forced(group, survivor, lastIndex + 1, keptIndex);
    this.leases.forced(group);
    this.#trust.forced(group, keptIndex);
    return keptIndex;
  }

  /**
   * True if the replica has been a member since its group began. Any other replica starts without a vote, and can lose
   * it again by crashing before its catch-up is recorded on disk.
   */
  wasAlwaysMember(node: NodeId, group: GroupNumber): boolean {
    return this.#constant.has(`${node}/${group}`);
  }

  /** True if the node's log files have a different entry at this index than the one that the group committed. */
  isOvertaken(node: NodeId, group: GroupNumber, index: number): boolean {
    const committed = this.#committed.get(group)?.crcs[index];
    const own = this.#images.get(node)?.crc(group, index);
    return committed !== undefined && own !== undefined && own !== committed;
  }

  observe(view: ReplicaView): void {
    const { status, group } = view;
    const key = `${view.node}/${group}`;
    const floor = this.#floors.get(key);
    const isNew = floor === undefined || floor.incarnation !== view.incarnation;
    this.catchUps.observe(view, this.#committed.get(group)?.last ?? 0);
    if (this.configurations.begin(group, status))
      for (const founder of status.configuration.voters) {
        this.#trust.founded(founder, group);
        this.#constant.add(`${founder}/${group}`);
      }
    if (!isNew) this.#checkOnlyGrows(view, floor);
    this.#checkOrder(view);
    this.#checkDurable(view);
    this.#checkHardState(view);
    this.#trust.observe(view, (through) => this.#lacking(view, through));
    this.#checkCheckpoint(view, this.#checkpoints.get(key) ?? 0);
    this.#checkpoints.set(key, Math.max(this.#checkpoints.get(key) ?? 0, view.checkpointIndex));
    // A single voter elects itself immediately. No other node learns of this before the term is durable, and after a
    // crash it may win the same term again.
    if (this.#leadsInSecret(view)) this.leases.forget(view.node, group);
    else {
      if (status.role === "leader") this.#observeLeader(view);
      this.leases.observe(view);
    }
    // Below its first index, a log on disk may still have entries that a snapshot has replaced.
    const from = Math.max(isNew ? view.checkpointIndex : floor.compared, status.firstIndex - 1);
    // An entry that is not yet durable may differ between disk and memory. Only a leader's commits of such entries are
    // checked.
    const compared = Math.max(
      from,
      status.role === "leader" ? status.commit : Math.min(status.commit, status.durableIndex),
    );
    if (compared > from) this.#observeCommit(view, from, compared);
    if (!isNew && floor.isLeader && status.role === "leader" && status.term === floor.term)
      this.#checkOwnTerm(view, floor.commit);
    const image = this.#images.get(view.node);
    if (image !== undefined) this.configurations.check(view.node, group, status, image);
    this.#floors.set(key, {
      compared,
      incarnation: view.incarnation,
      isLeader: status.role === "leader",
      term: status.term,
      commit: status.commit,
      applied: status.applied,
    });
  }

  #checkOnlyGrows(view: ReplicaView, floor: Floor): void {
    const { term, commit, applied } = view.status;
    if (term < floor.term || commit < floor.commit || applied < floor.applied)
      throw new Violation(
        "term, commit and applied only grow",
        `${where(view)}: ${JSON.stringify(floor)} → term ${term}, commit ${commit}, applied ${applied}`,
      );
  }

  /** True when the last committed configuration of the group names the node as a voter. */
  #countsOn(node: NodeId, group: GroupNumber): boolean {
    const { voters = [], votersOutgoing = [] } = this.configurations.last(group) ?? {};
    return voters.includes(node) || votersOutgoing.includes(node);
  }

  /**
   * Checks that the checkpoint never moves back, unless the replica is damaged or being removed, and that a part starts
   * at the split point of its parent group.
   */
  #checkCheckpoint(view: ReplicaView, before: number): void {
    const { checkpointIndex, origin, status, hasRotted, hasDiffered } = view;
    if (checkpointIndex < before && !hasRotted && !hasDiffered && this.#countsOn(view.node, view.group))
      throw new Violation("no checkpoint is lost", `${where(view)}: it was ${before}, and is ${checkpointIndex}`);
    if (origin === undefined || checkpointIndex === 0 || this.#recreated.has(view.group)) return;
    const { group, index } = origin;
    const term = this.#committed.get(group)?.terms[index] ?? 0;
    if (checkpointIndex < index || status.term < term)
      throw new Violation(
        "a part goes on where its group has split",
        `${where(view)}, checkpoint ${checkpointIndex}: ${groupName(group)} has split at ${index} of term ${term}`,
      );
  }

  /** Checks against the log files that everything a replica reports as durable has been synced. */
  #checkDurable(view: ReplicaView): void {
    const { node, group, checkpointIndex } = view;
    const { durableIndex } = view.status;
    const image = this.#images.get(node);
    const crc = image?.crc(group, durableIndex);
    if (image === undefined || crc === undefined || durableIndex <= checkpointIndex) return;
    if (!image.hasDurable(group, durableIndex, crc))
      throw new Violation("durable means synced", `${where(view)} reports unsynced entry ${durableIndex} as durable`);
  }

  /** Checks that a replica keeps its term and vote across restarts, unless both copies of them were damaged. */
  #checkHardState(view: ReplicaView): void {
    const promised = this.#images.get(view.node)?.promised(view.group);
    if (promised === undefined) return;
    const { term, vote } = view.status;
    if (term < promised.term || (term === promised.term && promised.vote !== 0 && vote !== promised.vote))
      throw new Violation(
        "no vote is forgotten",
        `${where(view)}, vote for ${vote}: term ${promised.term} and a vote for ${promised.vote} were durable`,
      );
  }

  /**
   * Returns the first committed entry up to `through` that is missing from the replica's disk. Ignores entries
   * committed in later terms.
   */
  #lacking({ node, group, status, checkpointIndex }: ReplicaView, through: number): number | undefined {
    const { crcs, committedIn } = this.#committed.get(group) ?? { crcs: [], committedIn: [] };
    for (let index = checkpointIndex + 1; index <= through; index++) {
      const crc = crcs[index];
      if (crc === undefined || (committedIn[index] ?? 0) > status.term) continue;
      if (this.#images.get(node)?.hasDurable(group, index, crc) === false) return index;
    }
    return undefined;
  }

  /** Checks that truncated ≤ checkpoint ≤ applied ≤ committed ≤ last. */
  #checkOrder(view: ReplicaView): void {
    const { firstIndex, applied, commit, lastIndex, ignored } = view.status;
    const { checkpointIndex } = view;
    if (firstIndex - 1 > checkpointIndex || checkpointIndex > applied || applied > commit || commit > lastIndex)
      throw new Violation(
        "truncated ≤ checkpoint ≤ applied ≤ committed ≤ last",
        `${where(view)}: ${firstIndex - 1}, ${checkpointIndex}, ${applied}, ${commit}, ${lastIndex}`,
      );
    if (ignored.contradictions > 0)
      throw new Violation("no contradiction", `${where(view)} dropped a message that contradicts its state`);
  }

  /** Checks that a term has one leader, that durable votes elected it, and that it has all committed entries. */
  #observeLeader(view: ReplicaView): void {
    const { node, group, status } = view;
    const key = `${group}/${status.term}`;
    const known = this.#leaders.get(key);
    if (known === node) return;
    if (known !== undefined)
      throw new Violation(
        "election safety",
        `nodes ${known} and ${node} lead ${groupName(group)} in term ${status.term}`,
      );
    this.#leaders.set(key, node);
    this.leaderChanges++;
    if (!status.mayVote)
      throw new Violation("no vote by a damaged log", `${where(view)} is leader although it may not vote`);
    this.#checkVotes(view);
    this.#checkCompleteness(view);
  }

  #leadsInSecret({ node, group, status }: ReplicaView): boolean {
    const { voters, votersOutgoing } = status.configuration;
    const isAlone = voters.length === 1 && votersOutgoing.length === 0;
    return status.role === "leader" && isAlone && this.#images.get(node)?.vote(group, status.term) !== node;
  }

  /**
   * Checks that a majority of durable votes elected the leader. Votes are durable before they are sent; only a single
   * voter need not wait for its own. A node that votes and immediately moves to a later term may have only that term on
   * disk, which also prevents a second vote.
   */
  #checkVotes({ node, group, status }: ReplicaView): void {
    const { voters, votersOutgoing } = status.configuration;
    for (const set of [voters, votersOutgoing]) {
      const having = set.filter((id) => {
        const image = this.#images.get(id);
        const vote = image?.vote(group, status.term);
        return vote === node || (vote === undefined && image?.isPast(group, status.term) === true);
      });
      if (set.length > 1 && having.length * 2 <= set.length)
        throw new Violation(
          "elected by durable votes",
          `node ${node} leads ${groupName(group)} in term ${status.term} by votes of ${having} of ${set}`,
        );
    }
  }

  #checkCompleteness(view: ReplicaView): void {
    const committed = this.#committed.get(view.group);
    const image = this.#images.get(view.node);
    if (committed === undefined || image === undefined) return;
    const { durableIndex, lastIndex } = view.status;
    for (let index = view.checkpointIndex + 1; index <= committed.last; index++) {
      const crc = committed.crcs[index];
      if (crc === undefined || (index > durableIndex && index <= lastIndex)) continue;
      // A leader that does not know it was deposed may lack entries that later leaders committed.
      if ((committed.committedIn[index] ?? 0) >= view.status.term) continue;
      if (image.crc(view.group, index) !== crc)
        throw new Violation(
          "leader completeness",
          `${where(view)} leads with term ${image.term(view.group, index) ?? "(none)"} at ${index} of ${lastIndex}, committed was term ${committed.terms[index]}`,
        );
    }
  }

  /**
   * Checks that a leader counts replicas only for entries of its own term. Earlier entries are committed along with
   * them (thesis section 3.6.2).
   */
  #checkOwnTerm(view: ReplicaView, before: number): void {
    const { commit, term } = view.status;
    const entryTerm = this.#committed.get(view.group)?.terms[commit];
    if (commit > before && entryTerm !== undefined && entryTerm !== term)
      throw new Violation("leaders commit in their own term", `${where(view)} commits ${commit} of term ${entryTerm}`);
  }

  #committedOf(group: GroupNumber): Committed {
    let committed = this.#committed.get(group);
    if (committed === undefined) {
      committed = { crcs: [], terms: [], committedIn: [], last: 0 };
      this.#committed.set(group, committed);
    }
    return committed;
  }

  #observeCommit(view: ReplicaView, from: number, through: number): void {
    const image = this.#images.get(view.node);
    if (image === undefined) return;
    const committed = this.#committedOf(view.group);
    for (let index = from + 1; index <= through; index++) {
      const known = committed.crcs[index];
      if (index > view.status.durableIndex) {
        if (known === undefined) this.#commit(view, committed, index, this.#crcOfMajority(view, index));
        continue;
      }
      const crc = image.crc(view.group, index);
      // The entry is already flushed; the file digests are compared instead.
      if (crc === undefined) continue;
      if (known === undefined) this.#commit(view, committed, index, crc);
      else if (known !== crc)
        throw new Violation(
          "state-machine safety",
          `${where(view)} commits ${index} of term ${image.term(view.group, index)}, elsewhere term ${committed.terms[index]} was committed there`,
        );
    }
  }

  /**
   * Checksum of an entry that a leader committed before its own disk has it. Undefined when no majority has the same
   * entry.
   */
  #crcOfMajority(view: ReplicaView, index: number): number | undefined {
    for (const image of this.#images.values()) {
      const crc = image.crc(view.group, index);
      if (crc !== undefined && this.#quorumHas(view, index, crc)) return crc;
    }
    return undefined;
  }

  /**
   * Records a committed entry and checks that a quorum has it on disk. The first replica to commit an index is a
   * leader, or learned of the commit from a leader that has since died.
   */
  #commit(view: ReplicaView, committed: Committed, index: number, crc: number | undefined): void {
    const { group } = view;
    if (crc === undefined || !this.#quorumHas(view, index, crc))
      throw new Violation(
        "committed means durable on a quorum",
        `${where(view)}, ${view.status.role}, commits ${index}: ${this.#holders(view, index, crc)}`,
      );
    committed.crcs[index] = crc;
    const image = this.#imageWith(group, index, crc);
    committed.terms[index] = image?.term(group, index);
    const configuration = image?.configuration(group, index);
    if (configuration !== undefined) {
      this.#checkNewVoters(group, index, configuration);
      const members = membersOf(configuration);
      for (const node of membersOf(this.configurations.last(group)))
        if (!members.includes(node)) this.#constant.delete(`${node}/${group}`);
      this.configurations.committed(group, index, configuration);
    }
    committed.committedIn[index] = view.status.term;
    committed.last = Math.max(committed.last, index);
  }

  /** Checks that a replica that began as a learner has nearly caught up when it becomes a voter. */
  #checkNewVoters(group: GroupNumber, index: number, { voters }: Configuration): void {
    const { voters: before = [] } = this.configurations.last(group) ?? {};
    for (const node of voters) {
      if (before.includes(node) || !this.#trust.isNew(node, group)) continue;
      const checkpoint = this.#checkpoints.get(`${node}/${group}`) ?? 0;
      const last = Math.max(checkpoint, this.#images.get(node)?.lastDurable(group) ?? 0);
      if (last === 0 || last < index - CAUGHT_UP_ENTRIES)
        throw new Violation(
          "new voters have caught up",
          `node ${node} becomes a voter of ${groupName(group)} at ${index}, but its log ends at ${last}`,
        );
    }
  }

  #imageWith(group: GroupNumber, index: number, crc: number): LogImage | undefined {
    for (const image of this.#images.values()) if (image.crc(group, index) === crc) return image;
    return undefined;
  }

  #quorumHas(view: ReplicaView, index: number, crc: number): boolean {
    const hasMajority = (set: readonly NodeId[]) => {
      const having = set.filter((node) => this.#has(node, view.group, index, crc));
      return set.length === 0 || having.length * 2 > set.length;
    };
    return this.#inForceAt(view, index).some(
      ({ voters, votersOutgoing }) => hasMajority(voters) && hasMajority(votersOutgoing),
    );
  }

  #inForceAt({ node, group, status }: ReplicaView, index: number): readonly Configuration[] {
    const image = this.#images.get(node);
    return image === undefined ? [status.configuration] : this.configurations.inForceAt(group, index, status, image);
  }

  #has(node: NodeId, group: GroupNumber, index: number, crc: number): boolean {
    if ((this.#checkpoints.get(`${node}/${group}`) ?? 0) >= index) return true;
    return this.#images.get(node)?.hasDurable(group, index, crc) === true;
  }

  #holders(view: ReplicaView, index: number, crc: number | undefined): string {
    const has = (node: NodeId) => crc !== undefined && this.#has(node, view.group, index, crc);
    const text = (set: readonly NodeId[]) =>
      set.map((node) => `${node} ${has(node) ? "has it" : "lacks it"}`).join(", ");
    return this.#inForceAt(view, index)
      .map(({ voters, votersOutgoing }) =>
        votersOutgoing.length === 0 ? text(voters) : `${text(voters)}; outgoing voters: ${text(votersOutgoing)}`,
      )
      .join("; or ");
  }
}
