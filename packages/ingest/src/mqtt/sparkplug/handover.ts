/* An edge node that continues on a new connection may have sent a rebirth through its previous one, to any node. */
import type { ClusterApi } from "@ringtide/cluster";
import { type Clock, type NodeId, RingtideError, sleep } from "@ringtide/common";
import { STALL_MS } from "../message.ts";

const POLL_MS = 500;

/**
 * Waits until the nodes that respond have written the MQTT messages of all batches that began before `sinceMs`. The oldest batch
 * waits for no other, so nodes cannot block each other. Throws WRITE_TIMEOUT once the waiting batch has stalled.
 */
export async function awaitEarlierBatches(cluster: ClusterApi, clock: Clock, sinceMs: number): Promise<void> {
  let slow = await slowNodes(cluster, clock, sinceMs);
  if (slow.length === 0) return;
  while (slow.length > 0) {
    if (clock.monotonicMs() - sinceMs >= STALL_MS)
      throw new RingtideError(
        "WRITE_TIMEOUT",
        `node ${slow.join(", ")} has not written earlier MQTT messages, which may redefine Sparkplug aliases: run nodetool doctor`,
      );
    await sleep(clock, POLL_MS);
    slow = await slowNodes(cluster, clock, sinceMs);
  }
  // A slow queue reads no messages, so more of them may have been left in its sockets.
  await sleep(clock, POLL_MS);
}

/** Asks each node by itself, so that one that does not respond cannot make the ages of the others outdated. */
async function slowNodes(cluster: ClusterApi, clock: Clock, sinceMs: number): Promise<readonly NodeId[]> {
  const answers = cluster.metaState.members.map(async ({ id }) => {
    const ageMs = (await cluster.clusterStatus([id])).get(id)?.messageBatchMs ?? 0;
    // The response has taken time, so only a batch that is certainly older counts.
    return ageMs > Math.ceil(clock.monotonicMs() - sinceMs) ? [id] : [];
  });
  return (await Promise.all(answers)).flat();
}
