import { readFileSync, statSync } from "node:fs";
import type { OwnerEndpoint } from "@ringtide/proto";

export const ownerEndpointFile = (dataDirectory: string): string => `${dataDirectory}/owner-door.json`;

/** Reads how to reach the node of a data directory. A node records that at each start. */
export function ownerEndpointOf(dataDirectory: string): OwnerEndpoint {
  return JSON.parse(readFileSync(ownerEndpointFile(dataDirectory), "utf8")) as OwnerEndpoint;
}

/** A starting node writes a new owner key before it opens its ports, and its endpoint file after the last of them. */
export function hasOpenedAllPorts(dataDirectory: string): boolean {
  const writtenAt = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Number.NaN;
  return writtenAt(ownerEndpointFile(dataDirectory)) >= writtenAt(`${dataDirectory}/owner-key`);
}
