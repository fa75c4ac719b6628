import { type ClusterFront, requireFeature } from "@ringtide/cluster";
import { knows, type RequestId, RingtideError } from "@ringtide/common";
import type { Statement } from "@ringtide/sql";
import { knownEverywhere } from "./known-everywhere.ts";

/** SET SYSTEM TO READONLY and WRITABLE. Returns once all living nodes know it: 1, or 0 when it was so before. */
export async function setMode(
  cluster: ClusterFront,
  request: RequestId | undefined,
  { isReadOnly, isLocal }: Extract<Statement, { kind: "setMode" }>,
): Promise<number> {
  const { metaState, coordinator } = cluster;
  if (isReadOnly && isLocal && metaState.members.length > 1)
    throw new RingtideError(
      "UNSUPPORTED",
      "one node cannot be read-only by itself: leave out ON LOCAL for the whole cluster, or use nodetool drain",
    );
  if (!knows(metaState, "mode")) await coordinator.catchUpMetaForWrite();
  // A cluster with older nodes always takes writes.
  if (!isReadOnly && !knows(metaState, "mode")) return 0;
  await requireFeature(cluster, "mode", "the cluster can be made read-only");
  const { index, affected } = await coordinator.writeMeta(request, { kind: "setMode", isReadOnly });
  await knownEverywhere(cluster, index, `the cluster is ${isReadOnly ? "read-only" : "writable"}`);
  return affected;
}
