import {
  AUTOGEN,
  databaseAround,
  FOREVER_MS,
  isPrefixPath,
  isSitePath,
  type PolicyDatabase,
  pathAtSource,
  policyOfPath,
  type RetentionPolicy,
  type SourceTree,
  siteOf,
  withoutSite,
} from "@ringtide/common";
import { DEFAULT_SHARD_DURATION_MS } from "./policies.ts";
import type { Sources } from "./sources.ts";
import type { StorageGroups } from "./storage-groups.ts";

/**
 * The databases that InfluxQL reads. `plant` has the cluster's own retention policies, and those of each site, such as
 * `root.site:s07.plant/raw`. This is only a view: no entry of the meta log depends on it.
 */
export class SiteDatabases {
  readonly #storageGroups: StorageGroups;
  readonly #sources: Sources;
  readonly #isSupported: () => boolean;
  #indexed: readonly string[] = [];
  #byDatabase: ReadonlyMap<string, readonly string[]> = new Map();
  #changes = 0;

  /** `isSupported` is false while a replica may take the database of a site for a measurement. */
  constructor(storageGroups: StorageGroups, sources: Sources, isSupported: () => boolean) {
    this.#storageGroups = storageGroups;
    this.#sources = sources;
    this.#isSupported = isSupported;
  }

  /** The storage groups of all sites, by the name of their database. */
  get #siteGroups(): ReadonlyMap<string, readonly string[]> {
    this.#index();
    return this.#byDatabase;
  }

  #index(): void {
    const { names } = this.#storageGroups;
    if (names !== this.#indexed && this.#isSupported()) {
      this.#indexed = names;
      const ofSites = names.filter((path) => withoutSite(path) !== path);
      if (ofSites.length + this.#byDatabase.size > 0) this.#changes++;
      this.#byDatabase = Map.groupBy(ofSites, (path) => policyOfPath(withoutSite(path)).database);
    }
  }

  /** Grows on this node whenever the sites, their databases or their defaults may have changed. */
  get changes(): number {
    this.#index();
    return this.#changes + this.#sources.changes;
  }

  hasSites(database: string): boolean {
    return this.#siteGroups.has(database);
  }

  list(): readonly PolicyDatabase[] {
    const own = new Map(this.#storageGroups.policies.list().map((database) => [database.name, database]));
    const names = new Set([...own.keys(), ...Array.from(this.#siteGroups.keys()).sort()]);
    const treePaths = this.#treePaths();
    return Array.from(names).flatMap((name) => this.#describe(name, own.get(name), treePaths) ?? []);
  }

  find(name: string): PolicyDatabase | undefined {
    return this.#describe(name, this.#storageGroups.policies.find(name), this.#treePaths());
  }

  /** The target paths that are no sites, by the name of the database that holds them. */
  #treePaths(): ReadonlyMap<string, readonly string[]> {
    const paths = this.#sources.targetPaths.filter((path) => path !== "root" && !isSitePath(path));
    return Map.groupBy(paths, (path) => policyOfPath(withoutSite(path)).database);
  }

  /** A database is InfluxDB's if the source has reported its default policy, or if it has a named one. */
  #treeAt(path: string): SourceTree {
    const policyAt = (below: string) => policyOfPath(pathAtSource(below, path));
    const groups = this.#storageGroups.near(path).filter((group) => group !== path && isPrefixPath(path, group));
    const named = groups.map(policyAt).filter(({ policy }) => policy !== AUTOGEN);
    const known = [...this.#sources.defaultsOf(path).map(policyAt), ...named];
    return { path, influxDatabases: [...new Set(known.map(({ database }) => database))] };
  }

  #describe(
    name: string,
    stored: PolicyDatabase | undefined,
    treePaths: ReadonlyMap<string, readonly string[]>,
  ): PolicyDatabase | undefined {
    const sitePaths = stored?.policies.flatMap(({ paths }) => paths).filter(isSitePath) ?? [];
    // To the stored policies, a site is one database. The databases below it take its place.
    const isReplaced = this.#isSupported() && sitePaths.some((path) => this.#storageGroups.near(path)[0] !== path);
    const own = isReplaced ? undefined : stored;
    const groups = this.#siteGroups.get(name);
    const database = groups === undefined ? own : this.#withSites(name, own, groups);
    if (database === undefined) return undefined;
    const sourceTrees = treePaths.get(name)?.map((path) => this.#treeAt(path));
    return {
      ...database,
      ...(sitePaths.length > 0 && { unreadableSites: sitePaths }),
      ...(sourceTrees && { sourceTrees }),
    };
  }

  #withSites(name: string, own: PolicyDatabase | undefined, groups: readonly string[]): PolicyDatabase {
    const policies = new Map(own?.policies.map((policy) => [policy.name, policy]));
    for (const [policy, ofPolicy] of Map.groupBy(groups, policyAtSite))
      policies.set(policy, this.#extended(policy, policies.get(policy), ofPolicy));
    const bySite = Map.groupBy(groups, (path) => siteOf(path)?.path ?? path);
    const sites = Array.from(bySite, ([path, ofSite]) => ({
      path,
      defaultPolicy: this.#defaultOf(path, name, ofSite),
    }));
    const defaultPolicy = own?.defaultPolicy ?? sites[0]?.defaultPolicy ?? AUTOGEN;
    return { name, defaultPolicy, policies: Array.from(policies.values()), sites };
  }

  #extended(name: string, own: RetentionPolicy | undefined, groups: readonly string[]): RetentionPolicy {
    const storageGroups = [...(own?.storageGroups ?? []), ...groups];
    const ttlsMs = storageGroups.map((path) => this.#storageGroups.ttlMsOf(`${path}.*`) ?? FOREVER_MS);
    const longestMs = ttlsMs.reduce((longest, ttlMs) => Math.max(longest, ttlMs));
    return {
      name,
      paths: [...(own?.paths ?? []), ...new Set(groups.map(databaseAround))],
      storageGroups,
      ttlMs: longestMs === FOREVER_MS ? undefined : longestMs,
      shardDurationMs: own?.shardDurationMs ?? DEFAULT_SHARD_DURATION_MS,
      replication: own?.replication ?? 1,
      isDeclared: own?.isDeclared ?? false,
    };
  }

  /** Sync clients of 0.6.0, relays and SQL report no default. Only a single policy is then unambiguous. */
  #defaultOf(site: string, database: string, groups: readonly string[]): string | undefined {
    const reported = this.#sources.defaultsOf(site).map((path) => policyOfPath(withoutSite(path)));
    const [only, other] = new Set(groups.map(policyAtSite));
    return reported.find((one) => one.database === database)?.policy ?? (other === undefined ? only : undefined);
  }
}

function policyAtSite(path: string): string {
  return policyOfPath(withoutSite(path)).policy;
}
