import type { GroupNumber, NodeId } from "@ringtide/common";
import { type ReplicaView, where } from "./replica-view.ts";
import { Violation } from "./violation.ts";

/** The last known state of a replica that has lost entries. */
interface Distrusted {
  readonly term: number;
  /** The replica's vote. Undefined after a restart, because a vote that was not durable was never sent. */
  readonly vote: NodeId | undefined;
}

/** The vote of a new replica is unknown: its node may have voted with an earlier replica. */
const BEGINS: Distrusted = { term: 0, vote: undefined };

/**
 * Checks that a replica that has lost entries does not vote until it again has every entry that it may have
 * acknowledged, even across restarts. The same holds for a replica created in a running group, because the node may
 * have had an earlier one.
 */
export class TrustCheck {
  /**
   * For each replica, the group's commit index when its last process that could vote ended. The replica may have
   * acknowledged all entries up to there.
   */
  readonly #committedBefore = new Map<string, number>();
  readonly #distrusted = new Map<string, Distrusted>();
  /** Replicas that were there when their group began, and those that have caught up since. */
  readonly #established = new Set<string>();

  /** Records the replica as an initial member of its group. */
  founded(node: NodeId, group: GroupNumber): void {
    this.#established.add(`${node}/${group}`);
  }

  /** Call while the node has no replica of the group. One created later must have everything that is committed now. */
  absent(node: NodeId, group: GroupNumber, committed: number): void {
    const key = `${node}/${group}`;
    if (!this.#established.has(key)) this.#committedBefore.set(key, committed);
  }

  /** Call when the node has deleted its replica. */
  deleted(node: NodeId, group: GroupNumber): void {
    this.#established.delete(`${node}/${group}`);
    this.#distrusted.delete(`${node}/${group}`);
  }

  /** Call when a forced quorum has discarded the entries after `keptIndex`. No replica has to recover them. */
  forced(group: GroupNumber, keptIndex: number): void {
    for (const [key, committed] of this.#committedBefore)
      if (key.endsWith(`/${group}`)) this.#committedBefore.set(key, Math.min(committed, keptIndex));
  }

  /** True for a replica that was created in a running group and has not caught up yet. */
  isNew(node: NodeId, group: GroupNumber): boolean {
    return !this.#established.has(`${node}/${group}`);
  }

  /** Call when the process of a replica has ended. */
  ended(node: NodeId, group: GroupNumber, committed: number): void {
    const key = `${node}/${group}`;
    const distrusted = this.#distrusted.get(key);
    if (distrusted === undefined && this.#established.has(key)) this.#committedBefore.set(key, committed);
    else if (distrusted !== undefined) this.#distrusted.set(key, { ...distrusted, vote: undefined });
  }

  /** `lacks` returns the first committed entry up to an index that the replica should have on its disk but does not. */
  observe(view: ReplicaView, lacks: (through: number) => number | undefined): void {
    const { node, group, status } = view;
    const { term, vote, mayVote } = status;
    const key = `${node}/${group}`;
    const before = this.#distrusted.get(key) ?? (this.#established.has(key) ? undefined : BEGINS);
    if (!mayVote) {
      const isKnown = before?.vote === undefined || (term === before.term && vote === before.vote);
      if (!isKnown && vote !== 0)
        throw new Violation(
          "no vote by a damaged log",
          `${where(view)} voted for node ${vote} although it may not vote`,
        );
      this.#distrusted.set(key, { term, vote });
      return;
    }
    if (before === undefined) return;
    this.#distrusted.delete(key);
    this.#established.add(key);
    const index = lacks(this.#committedBefore.get(key) ?? 0);
    if (index !== undefined)
      throw new Violation("no vote by a damaged log", `${where(view)} may vote although it is missing entry ${index}`);
  }
}
