import {
  databaseAround,
  hasCode,
  isPrefixPath,
  type RequestId,
  RingtideError,
  requireShortPath,
  splitPath,
} from "@ringtide/common";
import type { ClusterOptions } from "../base/options.ts";
import { requireWritable } from "../base/writable.ts";
import type { MetaState } from "../meta/state.ts";
import type { StorageGroupChange } from "../meta/storage-groups.ts";
import type { Coordinator } from "./coordinator.ts";

interface NewStorageGroupsParts {
  readonly options: Pick<ClusterOptions, "autoCreateSchema" | "defaultTtlMs">;
  readonly metaState: Pick<MetaState, "storageGroupsNear" | "storageGroupOf" | "isReadOnly">;
  readonly coordinator: Pick<Coordinator, "writeMeta" | "catchUpMetaForWrite">;
}

/** Creates storage groups, on request or automatically for devices that are in none. */
export class NewStorageGroups {
  readonly #parts: NewStorageGroupsParts;
  /** The attempts in progress on this node. Writers that need the same storage group share one. */
  readonly #creating = new Map<string, Promise<void>>();

  constructor(parts: NewStorageGroupsParts) {
    this.#parts = parts;
  }

  /** Creates a storage group, with the default TTL unless `change` sets one. */
  async create(path: string, request: RequestId | undefined, change: StorageGroupChange = {}): Promise<number> {
    const { coordinator, options, metaState } = this.#parts;
    requireWritable(metaState);
    requireShortPath(path, "the database");
    const ttl = options.defaultTtlMs === undefined ? {} : { ttlMs: options.defaultTtlMs };
    return (await coordinator.writeMeta(request, { kind: "createStorageGroup", path, ...ttl, ...change })).affected;
  }

  /**
   * Creates the storage group for a device that is in none. Throws STORAGE_GROUP_NOT_FOUND if automatic creation is
   * off, and STORAGE_GROUP_EXISTS if another storage group is below the new one. `expiresSeries` is ignored until all
   * nodes support that setting.
   */
  async createFor(device: string, expiresSeries = false): Promise<void> {
    const { metaState } = this.#parts;
    const path = databaseAround(device);
    let attempt = this.#creating.get(path);
    if (attempt === undefined) {
      attempt = this.#tryToCreate(path, expiresSeries).finally(() => this.#creating.delete(path));
      this.#creating.set(path, attempt);
    }
    await attempt;
    const refusal = metaState.storageGroupOf(device) === undefined ? this.#refusalFor(device) : undefined;
    if (refusal !== undefined) throw refusal;
  }

  /** Like `createFor`, but refuses only after catching up: another node may just have created their storage groups. */
  async createForAll(devices: readonly string[]): Promise<void> {
    const paths = new Set(devices.map(databaseAround));
    if (paths.values().some((path) => this.#refusalFor(path) !== undefined))
      await this.#parts.coordinator.catchUpMetaForWrite();
    await Promise.all(devices.map((device) => this.createFor(device)));
  }

  async #tryToCreate(path: string, expiresSeries: boolean): Promise<void> {
    const { coordinator } = this.#parts;
    if (this.#refusalFor(path) !== undefined) return;
    try {
      await this.create(path, undefined, expiresSeries ? { settings: { EXPIRE_SERIES: 1 } } : {});
    } catch (error) {
      if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
      // Another node has created the same group, or one below it.
      await coordinator.catchUpMetaForWrite();
    }
  }

  /** Says why no storage group can be created for the device, as far as this node knows. */
  #refusalFor(device: string): RingtideError | undefined {
    const { options, metaState } = this.#parts;
    if (!options.autoCreateSchema)
      return new RingtideError(
        "STORAGE_GROUP_NOT_FOUND",
        `${device} is not in any database, and enable_auto_create_schema is off`,
      );
    if (splitPath(device).length < 2)
      return new RingtideError("PATH_INVALID", `'${device}' is not a device: it needs a name below root`);
    const path = databaseAround(device);
    const below = metaState.storageGroupsNear(path).find((name) => name !== path && isPrefixPath(path, name));
    if (below === undefined) return undefined;
    return new RingtideError(
      "STORAGE_GROUP_EXISTS",
      `${device} is not in any database, and ${path} cannot become one because ${below} is below it: create a database for the device`,
    );
  }
}
