import { hasCode, RingtideError } from "@ringtide/common";

/** The response to a lost node. It has the code NODE_REMOVED, on which nodes of earlier releases stop too. */
export function fencedError(subject: string): RingtideError {
  return new RingtideError(
    "NODE_REMOVED",
    `${subject} is fenced: it was declared lost by force-quorum or a replacement, and the cluster has continued without it. Its files are kept, and may contain rows that the cluster lacks. To reuse the machine, move its data and log directories away, then run add-node.sh, with --replace unless the node was already removed`,
    { details: { isFenced: true } },
  );
}

export function isFencedError(error: unknown): boolean {
  return hasCode(error, "NODE_REMOVED") && error.details["isFenced"] === true;
}
