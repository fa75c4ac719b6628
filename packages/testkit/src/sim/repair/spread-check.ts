import { groupName } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import { watchLogs } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import { CORRECT, GROUP, stateOf } from "./faulty-group.ts";

/** Checks each change of a replica's state: a wrong one may spread only in the ways that docs/failures.md describes. */
export class SpreadCheck {
  /** Wrong states that a majority has reached independently, or that the operator had to choose. */
  readonly accepted = new Set<string | undefined>();
  readonly #cluster: SimCluster;
  readonly #states = new Map<SimNode, string>();
  /** The states that were sent with a warning, while no replica that could contradict them was reachable. */
  readonly #sentUnverified = new Set<string | undefined>();
  readonly #behind = new Set<SimNode>();
  readonly #keptAside = new Set<SimNode>();

  constructor(cluster: SimCluster, mayBeUnreachable: () => boolean) {
    this.#cluster = cluster;
    watchLogs(cluster, ({ process, message, fields }) => {
      const node = cluster.nodes.find(({ name }) => name === process);
      if (node === undefined || fields["group"] !== groupName(GROUP)) return;
      if (message.startsWith("the state of a replica")) this.#keptAside.add(node);
      if (message.startsWith("sending a snapshot not compared") && mayBeUnreachable())
        this.#sentUnverified.add(stateOf(node) ?? this.#states.get(node));
    });
  }

  /** Notes the state of a replica that cannot be observed now. Undefined if it has none that could be compared. */
  assume(node: SimNode, state: string | undefined): void {
    if (state === undefined) this.#states.delete(node);
    else this.#states.set(node, state);
  }

  /** A replica that needs a snapshot can no longer be compared, so its state has no protection. */
  assumeBehind(node: SimNode): void {
    this.#behind.add(node);
  }

  check(): void {
    for (const node of this.#cluster.nodes) {
      const before = this.#states.get(node);
      const state = stateOf(node);
      if (state === undefined || state === before) continue;
      this.#states.set(node, state);
      const change = `${node.name} went from state ${before ?? "none"} to ${state}`;
      const wasComparable = before !== undefined && !this.#behind.has(node);
      const isAnnounced = !(wasComparable && before === CORRECT) && this.#sentUnverified.has(state);
      if (state !== CORRECT && !this.accepted.has(state) && !isAnnounced)
        throw new Violation("a wrong state does not spread silently", change);
      if (wasComparable && !this.#keptAside.has(node)) throw new Violation("a replaced state is kept aside", change);
    }
  }
}
