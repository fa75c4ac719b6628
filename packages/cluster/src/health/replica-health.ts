import { type GroupNumber, groupName, type NodeId, RingtideError } from "@ringtide/common";
import { UnfitReason } from "../base/unfit-reason.ts";
import type { Peers } from "./peers.ts";

/** Tracks which replicas are fit to lead and serve reads: this node's own, and those of peers from their heartbeats. */
export class ReplicaHealth {
  readonly #self: NodeId;
  readonly #peers: Pick<Peers, "livenessOf">;
  /** Contains only unfit replicas. */
  readonly #own = new Map<GroupNumber, number>();

  constructor(self: NodeId, peers: Pick<Peers, "livenessOf">) {
    this.#self = self;
    this.#peers = peers;
  }

  /** The unfit reasons of this node's replicas, for its heartbeats. */
  get own(): ReadonlyMap<GroupNumber, number> {
    return this.#own;
  }

  /** Sets or clears an unfit reason of this node's replica. */
  note(group: GroupNumber, reason: UnfitReason, has: boolean): void {
    const before = this.#own.get(group) ?? 0;
    const unfitReasons = has ? before | reason : before & ~reason;
    if (unfitReasons === 0) this.#own.delete(group);
    else this.#own.set(group, unfitReasons);
  }

  /** Called when this node removes its replica of the group. */
  forget(group: GroupNumber): void {
    this.#own.delete(group);
  }

  /** Whether the state of this node's replica differs from the majority's. */
  differs(group: GroupNumber): boolean {
    return ((this.#own.get(group) ?? 0) & UnfitReason.DIFFERS) !== 0;
  }

  /** Throws DISK_CORRUPT if this node's replica differs from the majority: none of its data may be served then. */
  requireTrue(group: GroupNumber): void {
    if (!this.differs(group)) return;
    throw new RingtideError(
      "DISK_CORRUPT",
      `${groupName(group)} on node ${this.#self} differs from the majority and is being replaced with the majority's state`,
    );
  }

  /** The sum of a replica's known unfit reasons, or 0 if it is fit. */
  unfitReasonsOf(node: NodeId, group: GroupNumber): number {
    const unfitReasons = node === this.#self ? this.#own : this.#peers.livenessOf(node)?.unfitReasons;
    return unfitReasons?.get(group) ?? 0;
  }
}
