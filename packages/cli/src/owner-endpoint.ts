import { readFileSync, statSync } from "node:fs";
import type { OwnerEndpoint } from "@ringtide/proto";

export const ownerEndpointFile = (dataDirectory: string): string => `${dataDirectory}/owner-door.json`;

/** Reads how to reach the node of a data directory. A node records that at each start. */
export function ownerEndpointOf(dataDirectory: string): OwnerEndpoint {
  return JSON.parse(readFileSync(ownerEndpointFile(dataDirectory), "utf8")) as OwnerEndpoint;
}

/**
 * A node writes its endpoint file after it has opened its last port. Call this only after the node has reported its status.
 * By then it has replaced its owner key, so an older endpoint file is from an earlier run.
 */
export function hasOpenedAllPorts(dataDirectory: string): boolean {
  const writtenAt = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Number.NaN;
  return writtenAt(ownerEndpointFile(dataDirectory)) >= writtenAt(`${dataDirectory}/owner-key`);
}
