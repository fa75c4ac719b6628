import {
  hasCode,
  isPrefixPath,
  knows,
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

/** Depth of the storage group that an insert creates: `root.a` for `root.a.b.c`. */
const AUTO_LEVEL = 2;

interface NewStorageGroupsParts {
  readonly options: Pick<ClusterOptions, "autoCreateSchema" | "defaultTtlMs">;
  readonly metaState: Pick<MetaState, "storageGroups" | "isReadOnly" | "clusterVersion">;
  readonly coordinator: Pick<Coordinator, "writeMeta" | "catchUpMetaForWrite">;
}

/** Creates storage groups, on request or automatically for devices that are in none. */
export class NewStorageGroups {
  readonly #parts: NewStorageGroupsParts;
  /** The creations in progress on this node. Writers that need the same storage group share one. */
  readonly #creating = new Map<string, Promise<void>>();

  constructor(parts: NewStorageGroupsParts) {
    this.#parts = parts;
  }

  /** Creates a storage group, with the default TTL unless `change` sets one. */
  async create(path: string, request: RequestId | undefined, change: StorageGroupChange = {}): Promise<number> {
    const { coordinator, options, metaState } = this.#parts;
    requireWritable(metaState);
    requireShortPath(path, "the storage group");
    const ttl = options.defaultTtlMs === undefined ? {} : { ttlMs: options.defaultTtlMs };
    return (await coordinator.writeMeta(request, { kind: "createStorageGroup", path, ...ttl, ...change })).affected;
  }

  /**
   * Creates the storage group for a device that is in none. Throws STORAGE_GROUP_NOT_FOUND if automatic creation is
   * off, and STORAGE_GROUP_EXISTS if another storage group is below the new one. `expiresSeries` is ignored until all
   * nodes support that setting.
   */
  async createFor(device: string, expiresSeries = false): Promise<void> {
    const nodes = splitPath(device);
    if (!this.#parts.options.autoCreateSchema) {
      throw new RingtideError(
        "STORAGE_GROUP_NOT_FOUND",
        `${device} is not in any storage group, and enable_auto_create_schema is off`,
      );
    }
    if (nodes.length < AUTO_LEVEL)
      throw new RingtideError("PATH_INVALID", `'${device}' is not a device: it needs a name below root`);
    const path = nodes.slice(0, AUTO_LEVEL).join(".");
    this.#refuseAbove(device, path);
    const pending = this.#creating.get(path);
    if (pending !== undefined) return pending;
    const expires = expiresSeries && knows(this.#parts.metaState, "seriesExpiry");
    const change = expires ? { settings: { EXPIRE_SERIES: 1 } } : {};
    const creation = this.#createOnce(device, path, change).finally(() => this.#creating.delete(path));
    this.#creating.set(path, creation);
    return creation;
  }

  async #createOnce(device: string, path: string, change: StorageGroupChange): Promise<void> {
    try {
      await this.create(path, undefined, change);
    } catch (error) {
      if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
      // Another node may have created the same group, which is fine, or a group below it.
      await this.#parts.coordinator.catchUpMetaForWrite();
      this.#refuseAbove(device, path);
    }
  }

  #refuseAbove(device: string, path: string): void {
    const below = this.#parts.metaState.storageGroups.find((name) => name !== path && isPrefixPath(path, name));
    if (below === undefined) return;
    throw new RingtideError(
      "STORAGE_GROUP_EXISTS",
      `${device} is not in any storage group, and ${path} cannot become one because ${below} is below it: create a storage group for the device`,
    );
  }
}
