import {
  type DroppedOwner,
  FOREVER_MS,
  findPrefix,
  isPrefixPath,
  RingtideError,
  splitPath,
  supports,
  type Ttl,
} from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import {
  checkedBy,
  FLAG,
  fields,
  ifValid,
  listOf,
  ofKind,
  PATH,
  POSITIVE,
  type Schema,
  verbatim,
} from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";
import { PathMap } from "./path-map.ts";
import { COPY_DEFAULT_COMMAND, POLICY_COMMAND, Policies, type PolicyCommand, type StoredPolicies } from "./policies.ts";
import { TTL_REACHES, Ttls } from "./ttls.ts";

/**
 * The settings of `CREATE DATABASE … WITH` other than the TTL, by upper-case name. Only EXPIRE_SERIES (1 or 0) has an
 * effect, and it requires the feature `seriesExpiry`.
 */
export type StorageGroupSettings = Readonly<Record<string, number>>;

const TTL_MS = v.exactOptional(POSITIVE);
const DATABASE_PATH = v.pipe(v.string(), checkedBy(checkPath));
const OWNER: Schema<DroppedOwner> = verbatim(fields({ database: v.string(), policy: v.optional(v.string()) }));

/** The values that a command sets for a storage group. All but `ttlMs` require the feature `ttlOfPaths`. */
const CHANGE = fields({
  ttlMs: TTL_MS,
  /** `ttlMs` was set by a user, and is not `default_ttl`. */
  isTtlChosen: FLAG,
  settings: v.exactOptional(v.custom<StorageGroupSettings>(areSettings)),
});
export type StorageGroupChange = v.InferOutput<typeof CHANGE>;

/** Throws PATH_INVALID for a path that cannot be a storage group. */
export const STORAGE_GROUP_COMMAND = v.variant("kind", [
  ofKind("createStorageGroup", { path: DATABASE_PATH, ...CHANGE.entries }),
  /** These two require the feature `ttlOfPaths`. */
  ofKind("alterStorageGroup", { path: DATABASE_PATH, ...CHANGE.entries }),
  ofKind("setTtlOfPath", { path: PATH, reach: v.picklist(TTL_REACHES), ttlMs: TTL_MS }),
  /**
   * Without `ttlMs`, the storage group's points do not expire. With `reachesBelow`, which only logs of cluster
   * versions 1 and 2 omit, the command applies to all storage groups at and below the path.
   */
  v.pipe(
    ofKind("setTtl", { path: v.string(), ttlMs: TTL_MS, reachesBelow: ifValid<boolean>(v.literal(true)) }),
    checkedBy(({ path, reachesBelow }) => (reachesBelow ? splitPath(path) : checkPath(path))),
  ),
  /** The storage groups disappear immediately. `dropDone` follows when every data group has dropped their series. */
  ofKind("deleteStorageGroups", {
    paths: listOf(DATABASE_PATH),
    /** Requires the feature `retentionPolicies`. */
    owner: v.exactOptional(OWNER),
  }),
  COPY_DEFAULT_COMMAND,
  POLICY_COMMAND,
  ofKind("dropDone", { path: DATABASE_PATH, number: v.number() }),
]);
export type StorageGroupCommand = v.InferOutput<typeof STORAGE_GROUP_COMMAND>;

function areSettings(value: unknown): value is StorageGroupSettings {
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).every(([key, number]) => /^[A-Z_]{1,64}$/.test(key) && Number.isSafeInteger(number));
}

function checkPath(path: string): void {
  if (splitPath(path).length < 2)
    throw new RingtideError("PATH_INVALID", `'${path}' is not a storage group: it needs a name below root`);
}

/**
 * A deleted storage group whose series the data groups still have to drop. `number` increases with each deletion, and
 * distinguishes two deletions of one path.
 */
export interface Drop {
  readonly path: string;
  readonly number: number;
  /** The TTLs that were set at and below it. Sync needs them to know which rows were visible. From cluster version 4 on. */
  readonly ttls?: readonly Ttl[];
}

interface StoredStorageGroups extends StoredPolicies {
  readonly storageGroups: readonly string[];
  readonly ttls: readonly Ttl[];
  readonly drops: readonly Drop[];
  readonly lastDrop: number;
  /** The settings by storage group. Absent while no storage group has any. */
  readonly storageGroupSettings?: readonly (readonly [path: string, settings: StorageGroupSettings])[];
}

function noStorageGroup(path: string): ApplyOutcome {
  return { ok: false, code: "STORAGE_GROUP_NOT_FOUND", message: `${path} is not a storage group` };
}

/** The storage groups, their TTLs, and the deletions in progress. */
export class StorageGroups implements MetaPart<StorageGroupCommand, StoredStorageGroups> {
  readonly policies: Policies = new Policies(
    (device) => this.ttlMsOf(device),
    () => this.#clusterVersion(),
  );
  readonly #names = new PathMap<true>();
  readonly #ttls = new Ttls(this.#names);
  readonly #settings = new Map<string, StorageGroupSettings>();
  /** The storage groups with EXPIRE_SERIES. */
  readonly #expiringSeries = new Set<string>();
  /** The deletions that the data groups still have to carry out, by path. */
  readonly #drops = new Map<string, Drop>();
  readonly #clusterVersion: () => number;
  #lastDrop = 0;

  constructor(clusterVersion: () => number) {
    this.#clusterVersion = clusterVersion;
  }

  /** Sorted by code unit. */
  get names(): readonly string[] {
    return this.#names.paths;
  }

  /** Returns the storage groups above, at and below a path, sorted. */
  near(path: string): readonly string[] {
    return this.#names.near(path);
  }

  /** Sorted by path. */
  get ttls(): readonly Ttl[] {
    return this.#ttls.list;
  }

  get ttlLowerBoundMs(): number {
    return this.#ttls.lowerBoundMs;
  }

  ttlMsOf(device: string): number | undefined {
    return this.#ttls.ttlMsOf(device);
  }

  /** Gives one entry of `ttls` a former value. */
  restoreTtl(path: string, ttlMs: number | undefined): void {
    if (ttlMs === undefined) this.#ttls.remove(path);
    else this.#ttls.add(path, ttlMs);
  }

  settingsOf(storageGroup: string): StorageGroupSettings {
    return this.#settings.get(storageGroup) ?? {};
  }

  get hasSeriesExpiry(): boolean {
    return this.#expiringSeries.size > 0;
  }

  /** True if the storage group that contains the path has EXPIRE_SERIES. */
  expiresSeries(path: string): boolean {
    return this.#expiringSeries.has(this.groupOf(path) ?? "");
  }

  /** The deletions in progress, oldest first. */
  get drops(): readonly Drop[] {
    return Array.from(this.#drops.values()).sort((a, b) => a.number - b.number);
  }

  /**
   * Returns the storage group that contains the path. Every write calls this, so it looks up the path's prefixes
   * instead of scanning all storage groups.
   */
  groupOf(path: string): string | undefined {
    return findPrefix(path, (prefix) => this.#names.has(prefix));
  }

  /** Returns a rejection if the command must wait for a deletion to finish, and otherwise undefined. */
  whileDropping(command: { readonly kind: string; readonly path?: string }): ApplyOutcome | undefined {
    const { kind, path } = command;
    if ((kind !== "createStorageGroup" && kind !== "setPolicy") || path === undefined) return undefined;
    const busy = Array.from(this.#drops.keys()).find((drop) => isPrefixPath(drop, path) || isPrefixPath(path, drop));
    return busy === undefined
      ? undefined
      : {
          ok: false,
          code: "OVERLOADED",
          message: `${busy} is still being deleted (${this.#drops.size} databases in total): retry shortly`,
        };
  }

  execute(command: StorageGroupCommand): ApplyOutcome {
    switch (command.kind) {
      case "createStorageGroup":
        return this.#create(command);
      case "alterStorageGroup":
        if (!this.#names.has(command.path)) return noStorageGroup(command.path);
        return this.#change({ ...command, isTtlChosen: true });
      case "setTtlOfPath":
        return this.#setTtlOfPath(command);
      case "setTtl":
        return this.#setTtl(command);
      case "deleteStorageGroups":
        return this.#delete(command.paths, command.owner);
      case "setPolicy":
        return this.#setPolicy(command);
      case "copyDefaultPolicy":
        return { ok: true, affected: this.policies.copyDefault(command) ? 1 : 0 };
      case "dropDone":
        return { ok: true, affected: this.#dropDone(command) };
    }
  }

  #create(command: { readonly path: string } & StorageGroupChange): ApplyOutcome {
    const { path } = command;
    const [existing] = this.near(path);
    if (existing !== undefined) {
      return {
        ok: false,
        code: "STORAGE_GROUP_EXISTS",
        // This imitates IoTDB's wording. Do not change it.
        message: `${existing} has already been set to storage group`,
      };
    }
    this.#names.set(path, true);
    this.#ttls.groupCreated(path);
    this.policies.groupCreated(path);
    return this.#change(command);
  }

  #setPolicy(command: PolicyCommand): ApplyOutcome {
    const { path, ttlMs, defaultTtlMs } = command;
    if (!this.policies.set(command)) return { ok: true, affected: 0 };
    const groups = [...this.#names.within(path)];
    if (groups.length === 0) {
      this.#create({
        path,
        settings: { EXPIRE_SERIES: 1 },
        ...(defaultTtlMs !== undefined && { ttlMs: defaultTtlMs }),
      });
      groups.push(path);
    }
    if (ttlMs !== undefined)
      for (const group of groups) this.#ttls.replace(group, ttlMs === FOREVER_MS ? undefined : ttlMs);
    if (ttlMs === FOREVER_MS) {
      // An infinite duration needs an entry only to override the TTL of an ancestor.
      for (const group of groups) if (this.ttlMsOf(group) !== undefined) this.#ttls.add(group, FOREVER_MS);
    }
    return { ok: true, affected: 1 };
  }

  /** `default_ttl` does not override a TTL that was set for `path.**` before the storage group existed. */
  #change({ path, ttlMs, isTtlChosen, settings }: { readonly path: string } & StorageGroupChange): ApplyOutcome {
    if (ttlMs !== undefined && isTtlChosen) this.#ttls.replace(path, ttlMs);
    else if (ttlMs !== undefined) this.#ttls.add(path, ttlMs);
    if (settings !== undefined) this.#setSettings(path, { ...this.settingsOf(path), ...settings });
    return { ok: true, affected: 1 };
  }

  #setSettings(path: string, settings: StorageGroupSettings): void {
    this.#settings.set(path, settings);
    if (settings["EXPIRE_SERIES"] === 1) this.#expiringSeries.add(path);
    else this.#expiringSeries.delete(path);
  }

  /** A path without `.**` that has storage groups at or below it applies to each of them. */
  #setTtlOfPath({ path, reach, ...ttl }: Extract<StorageGroupCommand, { kind: "setTtlOfPath" }>): ApplyOutcome {
    if (reach === "below") return this.#ttls.set(path, reach, ttl.ttlMs);
    const outcome = this.#setTtl({ ...ttl, kind: "setTtl", path, reachesBelow: true });
    if (outcome.ok || (reach === "all" && this.groupOf(path) === undefined)) return outcome;
    return this.#ttls.set(path, reach, ttl.ttlMs);
  }

  #setTtl({ path, ttlMs, reachesBelow = false }: Extract<StorageGroupCommand, { kind: "setTtl" }>): ApplyOutcome {
    const groups = this.#names.within(path).filter((group) => reachesBelow || group === path);
    // Unsetting also removes the TTL of the path itself.
    const removed = ttlMs === undefined ? this.#ttls.replace(path, undefined) : 0;
    if (groups.length === 0) return removed === 0 ? noStorageGroup(path) : { ok: true, affected: 1 };
    for (const group of groups) this.#ttls.replace(group, ttlMs);
    return { ok: true, affected: groups.length };
  }

  #delete(paths: readonly string[], owner: DroppedOwner | undefined): ApplyOutcome {
    const missing = paths.find((path) => !this.#names.has(path));
    if (missing !== undefined) return noStorageGroup(missing);
    const keepsTtls = supports({ clusterVersion: this.#clusterVersion() }, "syncedChanges");
    const byGroup = new Map(paths.map((path) => [path, keepsTtls ? this.#ttls.within(path) : []]));
    for (const path of paths) {
      const ttls = byGroup.get(path) ?? [];
      this.#names.delete(path);
      this.#ttls.forget(path);
      this.#settings.delete(path);
      this.#expiringSeries.delete(path);
      this.#drops.set(path, { path, number: ++this.#lastDrop, ...(ttls.length > 0 && { ttls }) });
    }
    this.policies.groupsDropped(paths, owner);
    return { ok: true, affected: paths.length };
  }

  /** A late retry must not complete a later drop of a storage group that was recreated and deleted again. */
  #dropDone({ path, number }: Drop): number {
    return this.#drops.get(path)?.number === number && this.#drops.delete(path) ? 1 : 0;
  }

  store(): StoredStorageGroups {
    const settings = this.#settings.size > 0 && { storageGroupSettings: Array.from(this.#settings) };
    return {
      storageGroups: this.names,
      ttls: this.ttls,
      drops: this.drops,
      lastDrop: this.#lastDrop,
      ...settings,
      ...this.policies.store(),
    };
  }

  restore(stored: Partial<StoredStorageGroups>): void {
    const { storageGroups = [], ttls = [], drops = [], lastDrop = 0, storageGroupSettings = [] } = stored;
    this.#names.clear();
    this.#settings.clear();
    this.#expiringSeries.clear();
    this.#drops.clear();
    for (const name of storageGroups) this.#names.set(name, true);
    this.#ttls.restore(ttls);
    this.policies.restore(stored, storageGroups);
    for (const [path, settings] of storageGroupSettings) this.#setSettings(path, settings);
    for (const drop of drops) this.#drops.set(drop.path, drop);
    this.#lastDrop = lastDrop;
  }
}
