import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import { Violation } from "./violation.ts";

/** The part of a group that confirms reads. */
interface Confirming {
  readIndex(timeoutMs: number): Promise<number>;
}

/**
 * Checks that an index confirmed for a read covers everything committed when the read began (thesis section 6.4). This
 * finds more errors than waiting for a client to read an old value.
 */
export class ReadCheck {
  readonly #committed: (group: GroupNumber, node: NodeId) => number;
  readonly #onViolation: (violation: Violation) => void;
  readonly #watched = new WeakSet<Confirming>();

  /**
   * `committed` returns the last index that the node must see. Violations go to `onViolation`, because the node would
   * treat a thrown one as its own error.
   */
  constructor(committed: (group: GroupNumber, node: NodeId) => number, onViolation: (violation: Violation) => void) {
    this.#committed = committed;
    this.#onViolation = onViolation;
  }

  /** Checks each read of the group from now on. Requests and answers are passed on unchanged. */
  watch(node: NodeId, group: GroupNumber, raft: Confirming): void {
    if (this.#watched.has(raft)) return;
    this.#watched.add(raft);
    const readIndex = raft.readIndex.bind(raft);
    raft.readIndex = (timeoutMs) => {
      const committed = this.#committed(group, node);
      const confirmed = readIndex(timeoutMs);
      confirmed.then(
        (index) => this.#check(node, group, index, committed),
        () => undefined, // the caller handles the rejection
      );
      return confirmed;
    };
  }

  #check(node: NodeId, group: GroupNumber, index: number, committed: number): void {
    if (index >= committed) return;
    this.#onViolation(
      new Violation(
        "reads see what was committed before them",
        `node ${node} confirms a read of ${groupName(group)} at ${index}, ${committed} was committed when the read began`,
      ),
    );
  }
}
