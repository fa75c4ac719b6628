import { hasCode, type NodeId, RingtideError } from "@ringtide/common";

/** The details of a NODE_REMOVED response: which node is meant, and which says so. */
export interface RemovalEvidence {
  readonly nodeUuid: string;
  readonly senderId: NodeId;
  readonly senderUuid: string;
}

export function removedError(node: NodeId, evidence: RemovalEvidence): RingtideError {
  return new RingtideError("NODE_REMOVED", `node ${node} was removed from the cluster`, { details: { ...evidence } });
}

/** The response to a lost node. */
export function fencedError(subject: string, evidence?: RemovalEvidence): RingtideError {
  return new RingtideError(
    "NODE_REMOVED",
    `${subject} is fenced: it was declared lost by force-quorum or a replacement, and the cluster has continued without it. Its files are kept, and may contain rows that the cluster lacks. To reuse the machine, move its data and log directories away, then run add-node.sh, with --replace unless the node was already removed`,
    { details: { isFenced: true, ...evidence } },
  );
}

export function isFencedError(error: unknown): boolean {
  return hasCode(error, "NODE_REMOVED") && error.details["isFenced"] === true;
}
