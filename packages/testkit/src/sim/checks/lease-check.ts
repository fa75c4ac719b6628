import { type Clock, type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { ReplicaView } from "./replica-view.ts";
import { Violation } from "./violation.ts";

/** A lease under which a process may serve reads. It ends by the process's own clock. */
interface Lease {
  readonly term: number;
  readonly untilMs: number;
  readonly clock: Clock;
}

/**
 * Checks that no node is elected while the leader of an earlier term holds a lease. That leader could serve reads that
 * miss entries committed by the new one.
 */
export class LeaseCheck {
  readonly #elected = new Map<GroupNumber, { readonly node: NodeId; readonly term: number }>();
  readonly #leases = new Map<GroupNumber, Map<NodeId, Lease>>();

  observe({ node, group, status, clock }: ReplicaView): void {
    const { role, term, leaseUntilMs } = status;
    if (role !== "leader") {
      this.forget(node, group);
      return;
    }
    let leases = this.#leases.get(group);
    if (leases === undefined) {
      leases = new Map();
      this.#leases.set(group, leases);
    }
    leases.set(node, { term, untilMs: leaseUntilMs, clock });
    const elected = this.#elected.get(group);
    if (elected !== undefined && term < elected.term) this.#check(node, group, elected);
    else if (elected?.term !== term) {
      this.#elected.set(group, { node, term });
      for (const other of leases.keys()) if (other !== node) this.#check(other, group, { node, term });
    }
  }

  /** Call when the replica no longer leads, or its process has ended. */
  forget(node: NodeId, group: GroupNumber): void {
    this.#leases.get(group)?.delete(node);
  }

  /** Call when a quorum is forced. The survivor knows neither the terms nor the leases of the lost nodes. */
  forced(group: GroupNumber): void {
    this.#elected.delete(group);
    this.#leases.delete(group);
  }

  /** Call when the process of a node has ended. Its leases end with it. */
  ended(node: NodeId): void {
    for (const leases of this.#leases.values()) leases.delete(node);
  }

  #check(node: NodeId, group: GroupNumber, elected: { readonly node: NodeId; readonly term: number }): void {
    const lease = this.#leases.get(group)?.get(node);
    if (lease === undefined) return;
    const leftMs = lease.untilMs - lease.clock.monotonicMs();
    if (leftMs > 0)
      throw new Violation(
        "no election under a lease",
        `node ${node} may serve reads of ${groupName(group)} for ${leftMs.toFixed(1)} ms by its lease of term ${lease.term}, and node ${elected.node} was elected in term ${elected.term}`,
      );
  }
}
