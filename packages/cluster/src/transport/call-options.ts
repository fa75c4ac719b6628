import { type NodeId, seedText } from "@ringtide/common";
import { MAX_BODY_BYTES } from "@ringtide/raftlog";
import type { ClusterOptions } from "../base/options.ts";

/** Headroom for the framing of an entry, and for several entries in a batch. */
const BATCH_ROOM_BYTES = 4 * 1024 * 1024;

/**
 * The largest message on the internal ports. It is independent of the configured entry size, so all nodes agree on it.
 */
export const MAX_MESSAGE_BYTES = MAX_BODY_BYTES + BATCH_ROOM_BYTES;

/** The metadata key with the UUID of the node that a call is meant for. Releases before 0.6.0 omit it. */
export const RECEIVER_KEY = "ringtide-receiver";

/** Identifies this node in each internal call. */
export function callMetadata(
  clusterUuid: string,
  self: NodeId,
  nodeUuid: string,
  { addresses }: Pick<ClusterOptions, "addresses">,
): Record<string, string> {
  return {
    "ringtide-cluster": clusterUuid,
    "ringtide-node": String(self),
    "ringtide-uuid": nodeUuid,
    "ringtide-address": seedText(addresses),
  };
}
