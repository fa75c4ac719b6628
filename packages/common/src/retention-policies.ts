/* InfluxDB's databases and retention policies, as the meta state describes them to the other packages. */

export interface RetentionPolicy {
  readonly name: string;
  /** Nodes below root, or below a site. SQL may have written the same name with and without quotes. */
  readonly paths: readonly string[];
  /** The storage groups at or below `paths`. Only `autogen` can be without any. */
  readonly storageGroups: readonly string[];
  /** The longest TTL of the storage groups. Undefined if their points do not expire. */
  readonly ttlMs: number | undefined;
  /** These two are shown, and have no effect. */
  readonly shardDurationMs: number;
  readonly replication: number;
  /** False for an implicit policy: one that a write, SQL or an earlier release created, and InfluxQL has not altered. */
  readonly isDeclared: boolean;
}

export interface PolicyDatabase {
  readonly name: string;
  /** As in InfluxDB, it can name a policy that was dropped. */
  readonly defaultPolicy: string;
  readonly policies: readonly RetentionPolicy[];
  /** The sites that have this database, each with its own default policy if that is known. */
  readonly sites?: readonly { readonly path: string; readonly defaultPolicy: string | undefined }[];
  /** Those of its paths that denote a site, but whose databases cannot be read as that site's. */
  readonly unreadableSites?: readonly string[];
  readonly sourceTrees?: readonly SourceTree[];
}

/** The copy of another cluster's tree below a target path that is no site. One measurement here holds several of its own. */
export interface SourceTree {
  readonly path: string;
  /** The names of its databases that are known to be InfluxDB's. */
  readonly influxDatabases: readonly string[];
}

type PolicyState = "missing" | "implicit" | "declared";

/** Creates or alters the policy at `path`. Omitted values stay as they are. It is stored in the meta group's log. */
export interface PolicyChange {
  readonly path: string;
  /** `FOREVER_MS` removes the TTL. */
  readonly ttlMs?: number | undefined;
  readonly shardDurationMs?: number | undefined;
  readonly replication?: number | undefined;
  readonly isDefault: boolean;
  /** Makes the path of a new database an alias of this policy, in SQL and in grants. Requires `policyDefaults`. */
  readonly isAliased?: true;
  /** The change has no effect unless the `scope` is still in the `expected` state, on which it was decided. */
  readonly scope: "database" | "policy";
  readonly expected: PolicyState;
}

/** The policy, or without one the database, that is dropped together with its storage groups. */
export interface DroppedOwner {
  readonly database: string;
  readonly policy?: string | undefined;
}

/** Returns the state of a policy, or without one, the furthest state of any policy of the database. */
export function policyState(database: PolicyDatabase | undefined, policy?: string): PolicyState {
  const policies = database?.policies.filter(({ name }) => policy === undefined || name === policy) ?? [];
  if (policies.length === 0) return "missing";
  return policies.some(({ isDeclared }) => isDeclared) ? "declared" : "implicit";
}
