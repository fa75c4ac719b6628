import { type Backup, metaOf } from "@ringtide/backup";
import {
  AUTOGEN,
  databasePath,
  inPolicy,
  isPrefixPath,
  omissionText,
  omittedPolicies,
  policyOfPath,
  splitPath,
  uncopiedAliasText,
} from "@ringtide/common";

/** The backup's data under `path` is written under `as`. */
export interface Part {
  readonly path: string;
  readonly as: string;
}

interface RestorePlan {
  readonly parts: readonly Part[];
  /** The default retention policies of the databases that are restored whole, with their paths in the target. */
  readonly defaults: readonly string[];
  readonly notes: readonly string[];
}

/** Extends a path in a database to all its retention policies. `root.db/autogen` selects only that policy. */
export function planRestore(asked: Part, backup: Backup): RestorePlan {
  const { policies, storageGroups } = metaOf(backup);
  const { path, as } = asked;
  const exists = (part: Part): boolean =>
    storageGroups.some((group) => isPrefixPath(group, part.path) || isPrefixPath(part.path, group));
  if (path === "root") {
    const defaults = as === "root" ? Array.from(policies.values(), ({ defaultPath }) => defaultPath) : [];
    const aliased = as === "root" ? Array.from(policies.values()).flatMap((database) => database.aliased ?? []) : [];
    return { parts: [asked], defaults, notes: aliased.map(uncopiedAliasText) };
  }
  if (!exists(asked) && withoutAutogen(path) !== path)
    return { parts: [{ path: withoutAutogen(path), as: withoutAutogen(as) }], defaults: [], notes: [] };
  const [omission] = omittedPolicies([path], policies);
  if (omission === undefined) return { parts: [asked], defaults: [], notes: [] };
  const target = policyOfPath(as);
  if (splitPath(as).length !== splitPath(path).length || target.policy !== AUTOGEN)
    return {
      parts: [asked],
      defaults: [],
      notes: [`${omissionText(omission)}: restore each with its own -sg and --as`],
    };
  const inTarget = (policyPath: string): string => databasePath(target.database, policyOfPath(policyPath).policy);
  const others = omission.omitted.map((other) => ({ path: inPolicy(path, other), as: inPolicy(as, inTarget(other)) }));
  const parts = [asked, ...others].filter(exists);
  const aliased = policies.get(policyOfPath(path).database)?.aliased;
  return {
    parts: parts.length === 0 ? [asked] : parts,
    defaults: path === omission.path ? [inTarget(omission.omittedDefault ?? path)] : [],
    notes: aliased === undefined ? [] : [uncopiedAliasText(inTarget(aliased))],
  };
}

function withoutAutogen(path: string): string {
  const { database, policy } = policyOfPath(path);
  return policy === AUTOGEN && splitPath(path)[1]?.includes("/") ? inPolicy(path, databasePath(database)) : path;
}
