import {
  AUTOGEN,
  type DroppedOwner,
  databasePath,
  FOREVER_MS,
  type PolicyChange,
  type PolicyDatabase,
  type PolicyMap,
  type PolicyPaths,
  policyOfPath,
  policyPathAmong,
  policyPathsOf,
  policyState,
  splitBucket,
  splitPath,
  supports,
} from "@ringtide/common";
import * as v from "valibot";
import { FLAG, ofKind, POSITIVE, textUpTo } from "../base/command-schema.ts";
import type { DatabaseRecord } from "../base/deletion-record.ts";

/** The shard duration of a new database in InfluxDB. */
export const DEFAULT_SHARD_DURATION_MS = 7 * 24 * 3_600_000;
const MAX_FORMER_DEFAULTS = 16;
const MAX_SOURCE_LENGTH = 4096;

const POLICY_PATH = v.pipe(
  v.string(),
  v.check((path) => splitPath(path).length === 2, "must have one name below root"),
);

/**
 * Applies a `PolicyChange`. Requires the feature `retentionPolicies`. Its outcome is 1, or 0 if the state was not the
 * expected one.
 */
export const POLICY_COMMAND = ofKind("setPolicy", {
  path: POLICY_PATH,
  ttlMs: v.optional(POSITIVE),
  /** `default_ttl`, for a new storage group without `ttlMs`. */
  defaultTtlMs: v.optional(POSITIVE),
  shardDurationMs: v.optional(POSITIVE),
  replication: v.optional(POSITIVE),
  isDefault: v.boolean(),
  scope: v.picklist(["database", "policy"]),
  expected: v.picklist(["missing", "implicit", "declared"]),
  isAliased: FLAG,
});
export type PolicyCommand = v.InferOutput<typeof POLICY_COMMAND>;

/** Requires the feature `policyDefaults`. Its outcome is 1, or 0 unless `takesDefault` holds. */
export const COPY_DEFAULT_COMMAND = ofKind("copyDefaultPolicy", {
  path: POLICY_PATH,
  /** The UUID of the source cluster. A restore has none, so that an older backup cannot change the default back. */
  source: v.optional(textUpTo(MAX_SOURCE_LENGTH)),
});
type CopyDefaultCommand = v.InferOutput<typeof COPY_DEFAULT_COMMAND>;

export interface StoredPolicies {
  /** Absent until InfluxQL has changed a database. */
  readonly retentionPolicies?: { readonly changes: number; readonly databases: readonly DatabaseRecord[] } | undefined;
}

/**
 * The storage groups as InfluxDB's databases and retention policies. A policy exists if it has a storage group or is in
 * its database's record. A database without a record has the default policy `autogen`, as in release 0.4.0.
 */
export class Policies {
  readonly #records = new Map<string, DatabaseRecord>();
  /** By database: its storage groups, each with the name of its policy. */
  readonly #groups = new Map<string, Map<string, string>>();
  readonly #ttlMsOf: (device: string) => number | undefined;
  readonly #clusterVersion: () => number;
  #changes = 0;
  /** Cached, because statements and checks of privileges read it. */
  #map: PolicyMap = new Map();
  /** The databases that have changed since `#map` was updated. */
  readonly #stale = new Set<string>();

  constructor(ttlMsOf: (device: string) => number | undefined, clusterVersion: () => number) {
    this.#ttlMsOf = ttlMsOf;
    this.#clusterVersion = clusterVersion;
  }

  /** Has only the databases with a policy other than `autogen`. A change replaces the map. */
  get map(): PolicyMap {
    if (this.#stale.size === 0) return this.#map;
    let changed: Map<string, PolicyPaths> | undefined;
    for (const database of this.#stale) {
      const paths = this.#pathsOf(database);
      if (paths === undefined && !this.#map.has(database)) continue;
      changed ??= new Map(this.#map);
      if (paths === undefined) changed.delete(database);
      else changed.set(database, paths);
    }
    this.#stale.clear();
    this.#map = changed ?? this.#map;
    return this.#map;
  }

  #pathsOf(database: string): PolicyPaths | undefined {
    const groups = this.#groups.get(database);
    if (groups === undefined) return undefined;
    const {
      defaultPolicy = AUTOGEN,
      formerDefaults = [],
      policies = [],
      hadAutogen,
    } = this.#records.get(database) ?? {};
    if ([defaultPolicy, ...formerDefaults, ...groups.values()].every((name) => name === AUTOGEN)) return undefined;
    const paths = policyPathsOf([...groups.keys()]);
    const pathOf = (policy: string): string => policyPathAmong(paths, database, policy);
    const aliased = policies.find(({ isAliased }) => isAliased);
    return {
      paths,
      defaultPath: pathOf(defaultPolicy),
      formerDefaults: formerDefaults.map(pathOf),
      aliased: aliased && pathOf(aliased.name),
      hadAutogen,
    };
  }

  /** Returns the path of the policy for which `path` is an alias, if it is one. */
  aliasOf(path: string): string | undefined {
    if (this.map.size === 0) return undefined;
    const { database } = policyOfPath(path);
    const aliased = this.map.get(database)?.aliased;
    return aliased !== undefined && path === databasePath(database) ? aliased : undefined;
  }

  /** Increases whenever a record changes. New policies take their numbers from it. */
  get changes(): number {
    return this.#changes;
  }

  defaultOf(database: string): string {
    return this.#records.get(database)?.defaultPolicy ?? AUTOGEN;
  }

  /** Returns the path to write to. `database` may be a bucket such as `db/rp`. An empty policy is the default one. */
  pathOf(database: string, policy = ""): string {
    const bucket = splitBucket(database);
    if (policy !== "" || bucket.policy !== "") return databasePath(database, policy);
    return databasePath(bucket.database, this.defaultOf(bucket.database));
  }

  find(name: string): PolicyDatabase | undefined {
    return this.#exists(name) ? this.#describe(name) : undefined;
  }

  /** Lists the databases in the order of their storage groups' paths, which released programs rely on. */
  list(): readonly PolicyDatabase[] {
    const paths = Array.from(new Set([...this.#groups.keys(), ...this.#records.keys()]), (name) => {
      const [path = databasePath(name)] = Array.from(this.#groups.get(name)?.keys() ?? []).sort();
      return { name, path };
    });
    return paths.sort((a, b) => (a.path < b.path ? -1 : 1)).map(({ name }) => this.#describe(name));
  }

  #exists(database: string): boolean {
    return this.#groups.has(database) || this.#records.has(database);
  }

  #describe(database: string): PolicyDatabase {
    const record = this.#completeRecord(database);
    const groups = this.#groups.get(database);
    const byPolicy = Map.groupBy(Array.from(groups?.keys() ?? []).sort(), (path) => groups?.get(path));
    const policies = record.policies.map(({ name, declared }) => {
      const storageGroups = byPolicy.get(name) ?? [];
      const longestMs = storageGroups.reduce((ms, path) => Math.max(ms, this.#ttlMsOf(`${path}.*`) ?? FOREVER_MS), 0);
      return {
        name,
        paths: policyPathsOf(storageGroups),
        storageGroups,
        ttlMs: longestMs === 0 || longestMs === FOREVER_MS ? undefined : longestMs,
        shardDurationMs: declared?.shardDurationMs ?? DEFAULT_SHARD_DURATION_MS,
        replication: declared?.replication ?? 1,
        isDeclared: declared !== undefined,
      };
    });
    return { name: database, defaultPolicy: record.defaultPolicy, policies };
  }

  /** Returns the record of an existing database, including the policies that only have storage groups. */
  #completeRecord(name: string): DatabaseRecord {
    const record = this.#records.get(name) ?? {
      name,
      defaultPolicy: AUTOGEN,
      policies: [{ name: AUTOGEN, number: 0 }],
    };
    const unlisted = new Set(this.#groups.get(name)?.values());
    for (const policy of record.policies) unlisted.delete(policy.name);
    const added = Array.from(unlisted)
      .sort()
      .map((policy) => ({ name: policy, number: this.#changes }));
    return { ...record, policies: [...record.policies, ...added] };
  }

  #put(record: DatabaseRecord): void {
    this.#records.set(record.name, record);
    this.#changes++;
    this.#stale.add(record.name);
  }

  /** Records a change, and returns true, if the state is the expected one. The caller changes the storage groups. */
  set(change: PolicyChange): boolean {
    const { database, policy } = policyOfPath(change.path);
    const found = this.find(database);
    if (change.scope === "policy" && found === undefined) return false;
    if (policyState(found, change.scope === "policy" ? policy : undefined) !== change.expected) return false;
    const number = this.#changes + 1;
    const record: DatabaseRecord =
      found === undefined ? { name: database, defaultPolicy: policy, policies: [] } : this.#completeRecord(database);
    const former = record.policies.find(({ name }) => name === policy);
    const declared = {
      shardDurationMs: change.shardDurationMs ?? former?.declared?.shardDurationMs ?? DEFAULT_SHARD_DURATION_MS,
      replication: change.replication ?? former?.declared?.replication ?? 1,
    };
    // An alias of an existing policy would extend grants to its points.
    const alias = found === undefined && change.isAliased && { isAliased: change.isAliased };
    const policies =
      former === undefined
        ? [...record.policies, { name: policy, number, declared, ...alias }]
        : record.policies.map((one) => (one === former ? { ...one, declared } : one));
    this.#put({ ...(change.isDefault ? this.#withDefault(record, policy) : record), policies });
    return true;
  }

  #withDefault({ defaultSource: _, ...record }: DatabaseRecord, defaultPolicy: string): DatabaseRecord {
    const former = [...(record.formerDefaults ?? []), record.defaultPolicy].filter((name) => name !== defaultPolicy);
    const isRecorded = former.length > 0 && supports({ clusterVersion: this.#clusterVersion() }, "policyDefaults");
    return { ...record, defaultPolicy, ...(isRecorded && { formerDefaults: former.slice(-MAX_FORMER_DEFAULTS) }) };
  }

  /** True if the policy at `path` exists, and nobody but `source` has chosen the default of its database. */
  takesDefault(path: string, source: string | undefined): boolean {
    const { database, policy } = policyOfPath(path);
    if (policyState(this.find(database), policy) === "missing") return false;
    const { defaultPolicy, formerDefaults, defaultSource } = this.#completeRecord(database);
    if (defaultSource !== undefined) return defaultSource === source;
    return defaultPolicy === AUTOGEN && formerDefaults === undefined;
  }

  /** The policy stays implicit, so that CREATE RETENTION POLICY can still give it a duration. */
  copyDefault({ path, source }: CopyDefaultCommand): boolean {
    if (!this.takesDefault(path, source)) return false;
    const { database, policy } = policyOfPath(path);
    this.#put({
      ...this.#withDefault(this.#completeRecord(database), policy),
      ...(source && { defaultSource: source }),
    });
    return true;
  }

  groupCreated(path: string): void {
    const { database, policy } = policyOfPath(path);
    this.#stale.add(database);
    this.#groups.set(database, (this.#groups.get(database) ?? new Map<string, string>()).set(path, policy));
  }

  /** A policy ends with its last storage group. So does a database, unless only a policy of it is being dropped. */
  groupsDropped(paths: readonly string[], owner: DroppedOwner | undefined): void {
    const keepsDatabase = owner?.policy !== undefined;
    if (keepsDatabase && this.#exists(owner.database)) this.#put(this.#completeRecord(owner.database));
    const byDatabase = Map.groupBy(paths, (path) => policyOfPath(path).database);
    if (owner !== undefined && !byDatabase.has(owner.database)) byDatabase.set(owner.database, []);
    for (const [database, dropped] of byDatabase) {
      this.#stale.add(database);
      const groups = this.#groups.get(database) ?? new Map<string, string>();
      const affected = new Set([owner?.policy, ...dropped.map((path) => groups.get(path))]);
      for (const path of dropped) groups.delete(path);
      if (groups.size === 0) this.#groups.delete(database);
      const record = this.#records.get(database);
      if (record === undefined) continue;
      const ended = affected.difference(new Set(groups.values()));
      const policies = record.policies.filter(({ name }) => !ended.has(name));
      const hadAutogen = dropped.length > 0 && ended.has(AUTOGEN) && policies.some(({ isAliased }) => isAliased);
      this.#put({ ...record, policies, ...(hadAutogen && { hadAutogen }) });
      if (groups.size === 0 && !keepsDatabase) this.#records.delete(database);
    }
  }

  /** Returns what `undoDrop` needs for a storage group: the record of its database, with only its own policy. */
  recordFor(path: string): DatabaseRecord | undefined {
    const { database, policy } = policyOfPath(path);
    const record = this.#records.get(database);
    return record && { ...record, policies: record.policies.filter(({ name }) => name === policy) };
  }

  /** What InfluxQL has declared since the drop, including the default policy, stays as it is. */
  undoDrop(saved: DatabaseRecord): void {
    const record = this.#records.get(saved.name) ?? saved;
    const missing = saved.policies.filter(({ name }) => !record.policies.some((one) => one.name === name));
    this.#put({ ...record, policies: [...record.policies, ...missing].sort((a, b) => a.number - b.number) });
  }

  store(): StoredPolicies {
    if (this.#changes === 0) return {};
    return { retentionPolicies: { changes: this.#changes, databases: Array.from(this.#records.values()) } };
  }

  restore({ retentionPolicies }: StoredPolicies, storageGroups: readonly string[]): void {
    this.#records.clear();
    this.#map = new Map();
    this.#groups.clear();
    this.#changes = retentionPolicies?.changes ?? 0;
    for (const record of retentionPolicies?.databases ?? []) this.#records.set(record.name, record);
    for (const path of storageGroups) this.groupCreated(path);
  }
}
