import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import { Violation } from "./violation.ts";

/**
 * Checks that group, index and term always identify the same entry (log matching, figure 3.2 of the Raft thesis), even
 * after replicas were deleted and recreated. Only durable entries count, because no other node has seen the rest.
 */
export class EntryCheck {
  readonly #known = new Map<string, { readonly crc: number; readonly node: NodeId }>();

  /** Call when a forced quorum may reuse the indexes after this one. */
  forgetAfter(group: GroupNumber, keptIndex: number): void {
    for (const key of this.#known.keys()) {
      const [ofGroup, index = 0] = key.split("/").map(Number);
      if (ofGroup === group && index > keptIndex) this.#known.delete(key);
    }
  }

  durable(node: NodeId, group: GroupNumber, { index, term, crc }: Record<"index" | "term" | "crc", number>): void {
    const key = `${group}/${index}/${term}`;
    const known = this.#known.get(key);
    if (known === undefined) this.#known.set(key, { crc, node });
    else if (known.crc !== crc)
      throw new Violation(
        "one entry at an index and term",
        `nodes ${known.node} and ${node} have different entries of ${groupName(group)} at ${index} of term ${term}`,
      );
  }
}
