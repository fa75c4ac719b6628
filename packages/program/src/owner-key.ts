import { readFileSync } from "node:fs";
import { hasCode } from "@ringtide/common";
import { asDiskError, type Credentials } from "@ringtide/common/node";

/**
 * Returns the credentials of root from a node's data directory. Each running node stores a key there, which it alone
 * accepts as the password of root, so anyone who can read the directory owns the cluster. Returns undefined if there is
 * no key.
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
