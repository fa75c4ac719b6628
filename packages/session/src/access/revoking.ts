import type { Access, PrivilegeChange } from "@ringtide/cluster";
import { isPrefixPath, pathOfScope, policyAround } from "@ringtide/common";
import { needsToListPrivileges } from "./needs.ts";

/** True if a grant covers all or part of a path. */
export function overlaps(access: Access, granted: string, path: string): boolean {
  const aliased = access.aliasOfGrant(granted);
  if (aliased !== undefined && overlaps(access, aliased, path)) return true;
  return isPrefixPath(granted, path) || isPrefixPath(path, granted) || policyAround(path)?.scope === granted;
}

/**
 * Returns the granted paths that a REVOKE affects: those at or below its paths. The command lists each of them, so that
 * replicas of all versions apply it identically.
 */
export function pathsToRevoke(
  access: Access,
  { grantee, name, privileges, paths }: PrivilegeChange,
): readonly string[] {
  const granted = access
    .grantsTo(grantee, name)
    .filter((grant) => grant.privileges.some((each) => privileges.includes(each)))
    .map(({ path }) => path)
    .filter((path) => paths.some((above) => isPrefixPath(above, pathOfScope(path))));
  // Send the command even if nothing matches: it may be a retry, which must get its original outcome.
  return granted.length === 0 ? paths : granted;
}

/**
 * Returns a note if the user or role still has one of the privileges, from a parent path or through a role. Returns
 * undefined if not, or if the user `asking` may not list those privileges.
 */
export function leftAfterRevoke(
  access: Access,
  { grantee, name, privileges, paths }: PrivilegeChange,
  asking: string,
): string | undefined {
  const listing = needsToListPrivileges({ kind: "listPrivileges", grantee, name, paths }, asking);
  if (!listing.every(({ privilege }) => access.may(asking, privilege))) return undefined;
  const roles = grantee === "role" ? [] : access.rolesOf(name).map((role) => ["role", role] as const);
  for (const [kind, holder] of [[grantee, name] as const, ...roles])
    for (const grant of access.grantsTo(kind, holder)) {
      const privilege = grant.privileges.find((each) => privileges.includes(each));
      const isAround = paths.some((path) => overlaps(access, grant.path, path));
      if (privilege !== undefined && isAround)
        return `${grantee} ${name} still has ${privilege}, because ${kind} ${holder} was granted it on ${grant.path}`;
    }
  return undefined;
}
