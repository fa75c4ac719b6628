import { policyOfPath } from "./database-path.ts";
import { isNode, isPrefixPath, MAX_PATH_LENGTH } from "./names.ts";
import { plainNode } from "./path-tags.ts";

/*
 * A privilege on an InfluxDB database covers all its retention policies, including later ones. It is stored like a
 * privilege on a path, under the database's path with a suffix. No path has that suffix, because it has a wildcard.
 */
const ALL_POLICIES = "/*";
const FIRST_NODE = /^root\.("(?:[^"]|"")+"|[^."]+)(?=\.|$)/;

/** Returns the scope under which the privileges on a database are stored. */
export function databaseScope(database: string): string {
  return `root.${plainNode(database)}${ALL_POLICIES}`;
}

/** Returns the path of the database if `granted` is the scope of one, and otherwise `granted` itself. */
export function pathOfScope(granted: string): string {
  return granted.endsWith(ALL_POLICIES) ? granted.slice(0, -ALL_POLICIES.length) : granted;
}

interface ScopedPolicy {
  readonly path: string;
  /** The scope of its database. */
  readonly scope: string;
}

/** An insert checks each of its devices, which are usually in the same policy. */
let lastPolicy: ScopedPolicy | undefined;

/** Returns the retention policy that contains a path. A pattern that may match several policies is in none. */
export function policyAround(path: string): ScopedPolicy | undefined {
  if (lastPolicy !== undefined && isPrefixPath(lastPolicy.path, path)) return lastPolicy;
  const [top, node] = FIRST_NODE.exec(path) ?? [];
  if (top === undefined || node === undefined || !isNode(node) || top.length > MAX_PATH_LENGTH) return undefined;
  lastPolicy = { path: top, scope: databaseScope(policyOfPath(top).database) };
  return lastPolicy;
}
