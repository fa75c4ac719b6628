import { asRingtideError, type RingtideError } from "@ringtide/common";
import { fencedError } from "../base/fenced.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { IdentityFile } from "./identity.ts";

/** The error with which a fenced node exits. */
export function ownFenceError({ dataDirectory }: ClusterOptions): RingtideError {
  return fencedError(`the node of ${dataDirectory}`);
}

/**
 * Records that this node is fenced, because its next start may reach no survivor. Never rejects: the node has to exit
 * even if its disk fails.
 */
export async function recordOwnFence({ ports }: ClusterOptions, identity: IdentityFile): Promise<void> {
  try {
    await identity.change({ isRemoved: true, isFenced: true });
  } catch (error) {
    ports.logger.error("failed to record that this node is fenced", { reason: asRingtideError(error).message });
  }
}
