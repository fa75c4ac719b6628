import type { ClusterApi } from "@ringtide/cluster";
import { type RequestId, RingtideError } from "@ringtide/common";
import type { Statement } from "@ringtide/sql";
import { knownEverywhere } from "./known-everywhere.ts";

/** Sets READONLY or WRITABLE mode, and waits for all live nodes. Returns 1, or 0 if the mode was unchanged. */
export async function setMode(
  cluster: ClusterApi,
  request: RequestId | undefined,
  { isReadOnly, isLocal }: Extract<Statement, { kind: "setMode" }>,
): Promise<number> {
  const { metaState, coordinator } = cluster;
  if (isReadOnly && isLocal && metaState.members.length > 1)
    throw new RingtideError(
      "UNSUPPORTED",
      "a single node cannot be made read-only: omit ON LOCAL to affect the whole cluster, or use nodetool drain",
    );
  const { index, affected } = await coordinator.writeMeta(request, { kind: "setMode", isReadOnly });
  await knownEverywhere(cluster, index, `the cluster is ${isReadOnly ? "read-only" : "writable"}`);
  return affected;
}
