import { RingtideError } from "./errors.ts";
import { plainNode } from "./path-tags.ts";

/* The mapping from InfluxDB's databases to paths. Paths are stored, so it must never change. */

/** The retention policies that stand for the database itself. */
const DEFAULT_POLICIES: readonly string[] = ["", "autogen"];
/** Leaves room in a path for the other names. */
const MAX_DATABASE_LENGTH = 512;

/** Returns the storage group for a database and its retention policy, or for a bucket such as `db/rp`. */
export function databasePath(database: string, policy = ""): string {
  const name = DEFAULT_POLICIES.includes(policy)
    ? database.replace(/(?<=.)\/(?:autogen)?$/s, "")
    : `${database}/${policy}`;
  const path = `root.${plainNode(name)}`;
  if (path.length <= MAX_DATABASE_LENGTH) return path;
  throw new RingtideError("PATH_INVALID", `the database name is longer than ${MAX_DATABASE_LENGTH} characters`);
}
