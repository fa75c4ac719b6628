import { RingtideError } from "./errors.ts";
import { nameOfNode, splitPath } from "./names.ts";
import { listedName, nodeFor, plainNode } from "./path-tags.ts";

/* The mapping from InfluxDB's databases to paths. Paths are stored, so it must never change. */

/** The retention policy whose path is that of the database itself. */
export const AUTOGEN = "autogen";
/** Leaves room in a path for the other names. */
const MAX_DATABASE_LENGTH = 512;
/** Heartbeats name tenants, so longer names are truncated. Those that begin alike are then one tenant. */
const MAX_TENANT_LENGTH = 128;
const FIRST_NAME = /^root\.(?:([^."][^./]*)|("(?:[^"\\]|""|\\.)+"))/s;

/**
 * Returns the storage group for a database and its retention policy, or for a bucket such as `db/rp`. No policy means
 * `autogen` here; `pathOf` of the meta state's policies knows the default one.
 */
export function databasePath(database: string, policy = ""): string {
  const name =
    policy === "" || policy === AUTOGEN ? database.replace(/(?<=.)\/(?:autogen)?$/s, "") : `${database}/${policy}`;
  const path = `root.${plainNode(name)}`;
  if (path.length <= MAX_DATABASE_LENGTH) return path;
  throw new RingtideError("PATH_INVALID", `the database name is longer than ${MAX_DATABASE_LENGTH} characters`);
}

/** Splits a name such as `db/rp`. The policy is empty if the name has none. */
export function splitBucket(name: string): { readonly database: string; readonly policy: string } {
  const slash = name.indexOf("/", 1);
  return slash < 0 ? { database: name, policy: "" } : { database: name.slice(0, slash), policy: name.slice(slash + 1) };
}

/** Returns the database and the retention policy that contain a path below root. */
export function policyOfPath(path: string): ReturnType<typeof splitBucket> {
  const { database, policy } = splitBucket(listedName(splitPath(path)[1] ?? ""));
  return { database, policy: policy || AUTOGEN };
}

/**
 * Returns the tenant of a path: its first name below root, without a retention policy. `root.db/year.cpu` belongs to
 * `root.db`. The path need not be valid.
 */
export function tenantOf(path: string): string {
  const [, plain, quoted] = FIRST_NAME.exec(path) ?? [];
  const name = quoted === undefined ? plain : nodeFor(splitBucket(nameOfNode(quoted)).database);
  if (name === undefined) return "root";
  return `root.${name.length > MAX_TENANT_LENGTH ? `${name.slice(0, MAX_TENANT_LENGTH)}...` : name}`.toWellFormed();
}
