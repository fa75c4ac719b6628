import type { ClusterApi } from "@ringtide/cluster";
import { findPrefix, isPrefixPath, type Ttl, ttlsNear, ttlTopOf } from "@ringtide/common";
import type { StatementOf } from "../access/needs.ts";

/** A TTL change by SET TTL, UNSET TTL, CREATE DATABASE or ALTER DATABASE, with the context for its notes. */
export interface TtlChange extends Omit<StatementOf<"setTtl">, "kind"> {
  readonly zone: string;
  /** False for a user who may not learn which devices and series exist below the path. */
  readonly mayRead: boolean;
}

export interface TtlScope {
  /** The paths whose TTL it changes, written as in `Ttl`. */
  readonly paths: readonly string[];
  /** TTLs on more specific paths, which take precedence for their devices. */
  readonly nearer: readonly Ttl[];
  /** The storage groups strictly below the path of the statement. */
  readonly groupsBelow: readonly string[];
}

/** The maximum number of paths or names that a message lists. */
export const MAX_LISTED = 5;

/** Follows the rules by which the meta group applies the change; see `cluster/src/meta/storage-groups.ts`. */
export function scopeOf({ path, reach }: TtlChange, metaState: ClusterApi["metaState"]): TtlScope {
  const storageGroups = metaState.storageGroupsNear(path);
  const ttls = ttlsNear(metaState.ttls, path);
  const groupsBelow = storageGroups.filter((group) => group !== path && isPrefixPath(path, group));
  const own = storageGroups.includes(path)
    ? path
    : reach === "below"
      ? `${path}.**`
      : reach === "device"
        ? `${path}!`
        : path;
  const paths = reach !== "below" && groupsBelow.length > 0 ? groupsBelow : [own];
  const changed = new Set(paths);
  const isNearer = (other: string) => {
    const top = ttlTopOf(other);
    const covers = (prefix: string) => changed.has(prefix) || (prefix !== top && changed.has(`${prefix}.**`));
    return !changed.has(other) && findPrefix(top, covers) !== undefined;
  };
  return { paths, groupsBelow, nearer: ttls.filter((ttl) => isNearer(ttl.path)) };
}
