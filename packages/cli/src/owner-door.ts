import { readFileSync } from "node:fs";
import type { OwnerDoor } from "@ringtide/proto";

export const ownerDoorFile = (dataDirectory: string): string => `${dataDirectory}/owner-door.json`;

/** Reads how to reach the node of a data directory. A node records that at each start. */
export function ownerDoorOf(dataDirectory: string): OwnerDoor {
  return JSON.parse(readFileSync(ownerDoorFile(dataDirectory), "utf8")) as OwnerDoor;
}
