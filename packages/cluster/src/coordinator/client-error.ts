import { asRingtideError, RingtideError } from "@ringtide/common";

/**
 * Converts an error for the client. A node can learn from its peers in the middle of a call that it was removed. The
 * client sees that as a shutdown, so that it retries on another node. Convert it only after the last attempt: a retry
 * from this node is useless.
 */
export function asClientError(error: unknown): RingtideError {
  const known = asRingtideError(error);
  if (known.code !== "NODE_REMOVED") return known;
  return new RingtideError("SHUTTING_DOWN", `this node is stopping: ${known.message}`, { cause: known });
}
