import { readFileSync } from "node:fs";
import { hasCode } from "@ringtide/common";
import { asDiskError, type Credentials } from "@ringtide/common/node";

/**
 * Who may read the data directory of a running node owns the cluster: each node keeps a key there, and takes it as the
 * password of root. Another node does not know it. Undefined when there is none: an older node has no passwords.
 */
export function ownerOf(dataDirectory: string): Credentials | undefined {
  try {
    return { user: "root", password: readFileSync(`${dataDirectory}/owner-key`, "utf8").trim() };
  } catch (error) {
    const known = asDiskError(error);
    if (hasCode(known, "DISK_NOT_FOUND")) return undefined;
    throw known;
  }
}
