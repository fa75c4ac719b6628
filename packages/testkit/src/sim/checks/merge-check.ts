import { type Compute, type ComputeTask, groupName } from "@ringtide/common";
import { COMPACT_FILES } from "@ringtide/engine";
import type { SimNode } from "../sim-node.ts";
import { Violation } from "./violation.ts";

type MergeInput = typeof COMPACT_FILES extends ComputeTask<infer Input, unknown> ? Input : never;

/** Checks that the node never compacts files across the position of a change feed. */
export function watchCompactions(
  compute: Compute,
  node: SimNode,
  onViolation: (violation: Violation) => void,
): Compute {
  return {
    run: (task, input, options) => {
      const violation = task.name === COMPACT_FILES.name ? findViolation(node, input as MergeInput) : undefined;
      if (violation !== undefined) onViolation(violation);
      return compute.run(task, input, options);
    },
    close: () => compute.close(),
  };
}

function findViolation({ name, node }: SimNode, { group, index, inputs }: MergeInput): Violation | undefined {
  const storage = node?.cluster.replica(group)?.storage;
  // A compaction starts after its checkpoint, so this one belongs to another storage that is still being opened.
  if (storage === undefined || storage.checkpointIndex < index) return undefined;
  const merged = storage.files().filter((file) => inputs.some((input) => input.name === file.name));
  for (const { done, end } of storage.feeds())
    for (const feedPosition of [done, end]) {
      if (feedPosition === undefined) continue;
      const isBehind = merged.map(({ order }) => order > feedPosition.index);
      if (!isBehind.includes(true) || !isBehind.includes(false)) continue;
      return new Violation(
        "no compaction across a feed position",
        `${name}, ${groupName(group)}: files up to entries ${merged.map(({ order }) => order).join(", ")} span the feed position ${feedPosition.index}`,
      );
    }
  return undefined;
}
