import { type GroupNumber, groupName, type NodeId, RingtideError } from "@ringtide/common";
import { UnfitReason } from "../base/unfit-reason.ts";
import type { Peers } from "./peers.ts";

/** Which replicas are fit to lead and to answer: what this node notes of its own, and what heartbeats tell of the others. */
export class Fitness {
  readonly #self: NodeId;
  readonly #peers: Pick<Peers, "proofOf">;
  /** Only those with a flaw. */
  readonly #own = new Map<GroupNumber, number>();

  constructor(self: NodeId, peers: Pick<Peers, "proofOf">) {
    this.#self = self;
    this.#peers = peers;
  }

  /** The flaws of this node's replicas, for its heartbeats. */
  get own(): ReadonlyMap<GroupNumber, number> {
    return this.#own;
  }

  /** This node's replica of the group has this flaw from now on, or has it no more. */
  note(group: GroupNumber, reason: UnfitReason, has: boolean): void {
    const before = this.#own.get(group) ?? 0;
    const unfitReasons = has ? before | reason : before & ~reason;
    if (unfitReasons === 0) this.#own.delete(group);
    else this.#own.set(group, unfitReasons);
  }

  /** This node gives up its replica of the group. */
  forget(group: GroupNumber): void {
    this.#own.delete(group);
  }

  /** This node's replica has another state than the majority. */
  differs(group: GroupNumber): boolean {
    return ((this.#own.get(group) ?? 0) & UnfitReason.DIFFERS) !== 0;
  }

  /** DISK_CORRUPT when this node's replica has another state than the majority: then nobody may get anything of it. */
  requireTrue(group: GroupNumber): void {
    if (!this.differs(group)) return;
    throw new RingtideError(
      "DISK_CORRUPT",
      `${groupName(group)} on node ${this.#self} differs from the majority, and gets its state`,
    );
  }

  /** The sum of a replica's flaws, as far as this node knows. 0: it is fit. Nodes before cluster version 3 tell none. */
  unfitReasonsOf(node: NodeId, group: GroupNumber): number {
    const unfitReasons = node === this.#self ? this.#own : this.#peers.proofOf(node)?.unfitReasons;
    return unfitReasons?.get(group) ?? 0;
  }
}
