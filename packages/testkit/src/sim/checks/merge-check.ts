import { type ComputeTask, groupName } from "@ringtide/common";
import { COMPACT_FILES } from "@ringtide/engine";
import type { SimNode } from "../sim-node.ts";
import { Violation } from "./violation.ts";

type MergeInput = typeof COMPACT_FILES extends ComputeTask<infer Input, unknown> ? Input : never;

/** Checks that nodes never compact files across the position of a change feed. */
export class MergeCheck {
  #violation: Violation | undefined;

  /** Checks each compaction that the node starts. */
  watch(node: SimNode): void {
    node.computeOf = (compute) => ({
      run: (task, input, options) => {
        if (task.name === COMPACT_FILES.name) this.#look(node, input as MergeInput);
        return compute.run(task, input, options);
      },
      close: () => compute.close(),
    });
  }

  #look({ name, node }: SimNode, { group, index, inputs }: MergeInput): void {
    const storage = node?.cluster.replica(group)?.storage;
    // A compaction starts after its checkpoint, so this one belongs to another storage that is still being opened.
    if (storage === undefined || storage.checkpointIndex < index) return;
    const merged = storage.files().filter((file) => inputs.some((input) => input.name === file.name));
    for (const { done, end } of storage.feeds())
      for (const border of [done, end]) {
        if (border === undefined) continue;
        const isBehind = merged.map(({ order }) => order > border.index);
        if (!isBehind.includes(true) || !isBehind.includes(false)) continue;
        this.#violation ??= new Violation(
          "no compaction across a feed position",
          `${name}, ${groupName(group)}: files up to entries ${merged.map(({ order }) => order).join(", ")} span the feed position ${border.index}`,
        );
      }
  }

  /** Throws the first violation found. */
  judge(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }
}
