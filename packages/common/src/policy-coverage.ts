/*
 * `root.db` looks like a whole InfluxDB database, but is only its retention policy `autogen`. Every statement and tool
 * that takes paths asks here which policies they omit, and then either adds those or names them.
 */
import { AUTOGEN, policyOfPath } from "./database-path.ts";
import { listed } from "./listed.ts";
import { findPrefix, isWildcard, PathPattern, splitPath } from "./names.ts";
import { plainNode } from "./path-tags.ts";

const MAX_LISTED = 10;

/** A sync client reports this in place of an error code if it works, but does not send a default policy. */
export const DEFAULT_POLICY_OMITTED = "DEFAULT_POLICY_OMITTED";

/** The retention policies of one database, as paths. */
export interface PolicyPaths {
  /** The policies that have storage groups. */
  readonly paths: readonly string[];
  readonly defaultPath: string;
  readonly formerDefaults: readonly string[];
  /** The policy for which the database's own path is an alias; see `PolicyChange.isAliased`. */
  readonly aliased?: string | undefined;
  /** Set if `autogen` has existed beside `aliased`, and was dropped. */
  readonly hadAutogen?: true | undefined;
}

/** By the name of the database. Databases that have only ever had `autogen` are left out. */
export type PolicyMap = ReadonlyMap<string, PolicyPaths>;

export interface PolicyOmission {
  /** The policy that the patterns include. */
  readonly path: string;
  readonly omitted: readonly string[];
  /** Set if one of `omitted` is the default policy. */
  readonly omittedDefault: string | undefined;
}

/** Returns the sorted paths of the policies that contain the storage groups. */
export function policyPathsOf(storageGroups: readonly string[]): readonly string[] {
  return [...new Set(storageGroups.toSorted().map((path) => `root.${splitPath(path)[1]}`))];
}

/** Prefers the spelling in `paths`. Unlike `databasePath`, it accepts every name that SQL can create. */
export function policyPathAmong(paths: readonly string[], database: string, policy: string): string {
  const name = policy === AUTOGEN ? database : `${database}/${policy}`;
  return paths.findLast((path) => policyOfPath(path).policy === policy) ?? `root.${plainNode(name)}`;
}

function isAutogen(path: string): boolean {
  return policyOfPath(path).policy === AUTOGEN;
}

/** Returns the same path or pattern in another policy. */
export function inPolicy(pattern: string, policyPath: string): string {
  const [root = "", policy = ""] = new PathPattern(pattern).nodes;
  return policyPath + pattern.slice(`${root}.${policy}`.length);
}

/** Returns the policies that the patterns omit although they name the database. `root.db/rp` omits none. */
export function omittedPolicies(patterns: readonly string[], map: PolicyMap): readonly PolicyOmission[] {
  return omissions(patterns, map, (path, { paths }) => (isAutogen(path) ? paths.filter((one) => !isAutogen(one)) : []));
}

/** For stored patterns, which miss new points if they name a former default policy but not the current one. */
export function omittedDefaults(patterns: readonly string[], map: PolicyMap): readonly PolicyOmission[] {
  return omissions(patterns, map, (path, { defaultPath, formerDefaults }) => {
    const wasDefault = isAutogen(path) ? !isAutogen(defaultPath) : formerDefaults.includes(path);
    return wasDefault ? [defaultPath] : [];
  });
}

function omissions(
  texts: readonly string[],
  map: PolicyMap,
  expectedWith: (path: string, database: PolicyPaths) => readonly string[],
): readonly PolicyOmission[] {
  if (map.size === 0) return [];
  const scopes = new Set(texts.map((text) => text.replace(/(?:\.\*\*)*!?$/, "")));
  const patterns = Array.from(scopes, (text) => new PathPattern(text));
  const acrossDatabases = patterns.filter(({ exactPrefix }) => exactPrefix.length < 2);
  const isCovered = (text: string): boolean =>
    findPrefix(text, (prefix) => scopes.has(prefix)) !== undefined ||
    acrossDatabases.some((pattern) => pattern.matchesPrefixOf(new PathPattern(text).nodes));
  const found = new Map<string, PolicyOmission>();
  for (const pattern of patterns)
    for (const path of policiesNamedBy(pattern, map)) {
      const database = map.get(policyOfPath(path).database);
      if (database === undefined) continue;
      const known = found.get(path)?.omitted ?? [];
      const omitted = expectedWith(path, database).filter(
        (other) => known.includes(other) || !isCovered(inPolicy(pattern.text, other)),
      );
      const omittedDefault = omitted.find((other) => other === database.defaultPath);
      if (omitted.length > 0) found.set(path, { path, omitted, omittedDefault });
    }
  return [...found.values()];
}

function policiesNamedBy(pattern: PathPattern, map: PolicyMap): readonly string[] {
  const [root, node] = pattern.nodes;
  if (root === "**" || node === undefined || node === "*" || node === "**") return [];
  if (!isWildcard(node)) return [`root.${node}`];
  const all = Array.from(map.values()).flatMap(({ paths }) => paths);
  return all.filter((path) => pattern.matchesNode(1, path.slice("root.".length)));
}

export function omissionText({ path, omitted, omittedDefault }: PolicyOmission): string {
  const others = omitted.filter((one) => one !== omittedDefault);
  const names = omittedDefault === undefined ? others : [`${omittedDefault} (the default)`, ...others];
  return `${path} does not include the retention ${names.length === 1 ? "policy" : "policies"} ${listed(names, MAX_LISTED)}`;
}

/** A copy creates no alias, because that would extend the target's grants and deletions to the policy at `path`. */
export function uncopiedAliasText(path: string): string {
  const database = policyPathAmong([], policyOfPath(path).database, AUTOGEN);
  return `the alias ${database} of the retention policy ${path} is not copied: use ${path} in the target's SQL and grants, unless CREATE DATABASE WITH NAME has created the database there`;
}

/** Says why a copy did not make the policy at `path` the default of its target. */
export function uncopiedDefaultText(path: string, reason: string): string {
  const { database, policy } = policyOfPath(path);
  const statement = `ALTER RETENTION POLICY ${JSON.stringify(policy)} ON ${JSON.stringify(database)} DEFAULT`;
  return `the default retention policy ${path} was not copied: ${reason}. To set it, run in InfluxQL: ${statement}`;
}
