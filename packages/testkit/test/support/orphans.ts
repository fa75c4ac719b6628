import { assert } from "@ringtide/common";
import { OLDEST_NODE_RELEASE } from "@ringtide/proto";
import type { backingUp } from "../../../../test/support/backing-up.ts";

/** The options of a cluster in which `dropAsReleased` works. */
export const HELD = { flags: { hold_upgrade_at: OLDEST_NODE_RELEASE } } as const;

/** Drops a user as a node of 0.6.0 does, which leaves the user's queries and rules without an owner. */
export async function dropAsReleased(
  { cluster, during }: Pick<Awaited<ReturnType<typeof backingUp>>, "cluster" | "during">,
  user: string,
): Promise<void> {
  const { node } = cluster.node(0);
  assert(node !== undefined, "the first node runs");
  await during(node.cluster.coordinator.writeMeta(undefined, { kind: "dropUser", user }));
}
