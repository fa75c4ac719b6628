import { readFileSync } from "node:fs";
import type { OwnerEndpoint } from "@ringtide/proto";

export const ownerEndpointFile = (dataDirectory: string): string => `${dataDirectory}/owner-door.json`;

/** Reads how to reach the node of a data directory. A node records that at each start. */
export function ownerEndpointOf(dataDirectory: string): OwnerEndpoint {
  return JSON.parse(readFileSync(ownerEndpointFile(dataDirectory), "utf8")) as OwnerEndpoint;
}
