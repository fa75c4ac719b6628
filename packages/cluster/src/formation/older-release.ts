/* Keeps nodes of releases before `MIN_CLUSTER_VERSION` out of the cluster. */

import { type Connection, hasCode, isNodeDown, RingtideError, VERSION } from "@ringtide/common";
import { encodeMessage, Nothing, OLDEST_NODE_RELEASE } from "@ringtide/proto";
import { addressText, type NodeAddresses } from "../base/members.ts";

const ECHO_TIMEOUT_MS = 1000;

export function olderReleaseError(node: string): RingtideError {
  return new RingtideError(
    "UNSUPPORTED",
    `${node} runs a release before ${OLDEST_NODE_RELEASE}, which cannot run beside ${VERSION}. Stop all nodes of such releases, and then start them with ${VERSION}. To upgrade without a stop, upgrade all nodes to ${OLDEST_NODE_RELEASE} first`,
  );
}

/**
 * Throws UNSUPPORTED if the node at the other end of a meta connection is too old. Hello does not name the release, but
 * only supported releases serve Echo. A node that does not respond passes, because its calls are checked too.
 */
export async function requireSupportedRelease(connection: Connection, address: NodeAddresses): Promise<void> {
  try {
    await connection.unary("Echo", encodeMessage(Nothing, {}), { timeoutMs: ECHO_TIMEOUT_MS });
  } catch (error) {
    if (hasCode(error, "UNSUPPORTED")) throw olderReleaseError(`the node at ${addressText(address)}`);
    if (!isNodeDown(error)) throw error;
  }
}
