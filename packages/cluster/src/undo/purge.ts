import { asRingtideError, type NodeId, type RequestId, RingtideError } from "@ringtide/common";
import { placementOf } from "./purge-node.ts";
import type { TrashCalls, TrashCallsParts } from "./trash-calls.ts";

/**
 * Empties the list of deletions, and returns its former length once no node has a file with points that were deleted
 * before the call. Otherwise throws PURGE_INCOMPLETE. Repeating it continues the work. Requires the feature `deletions`.
 */
export async function purgeDeletions(
  parts: TrashCallsParts,
  calls: TrashCalls,
  request: RequestId | undefined,
  signal: AbortSignal,
): Promise<number> {
  const { coordinator, metaState } = parts;
  const { affected } = await coordinator.writeMeta(request, { kind: "purgeDeletions" });
  const placement = placementOf(metaState);
  const problemsOf = (node: NodeId): Promise<string[]> =>
    calls.purge(node, signal).then(
      () => [],
      (error: unknown) => [`Node ${node}: ${asRingtideError(error).message}`],
    );
  const problems = (await Promise.all(metaState.members.map(({ id }) => problemsOf(id)))).flat();
  signal.throwIfAborted();
  if (problems.length === 0) {
    // A node that had finished may have received old files since.
    await coordinator.confirmMeta();
    if (placementOf(metaState) === placement) return affected;
    problems.push("A group has split or moved meanwhile");
  }
  throw new RingtideError(
    "PURGE_INCOMPLETE",
    `the deletions can no longer be undone, but deleted points may remain on disk. ${problems.join(". ")}. Run PURGE DELETIONS again when that is resolved`,
  );
}
