import { hasCode, isPrefixPath, type RequestId, RingtideError, splitPath } from "@ringtide/common";
import type { ClusterOptions } from "../base/options.ts";
import { requireWritable } from "../base/writable.ts";
import type { MetaState } from "../meta/state.ts";
import type { StorageGroupChange } from "../meta/storage-groups.ts";
import type { Coordinator } from "./coordinator.ts";

/** Depth of the storage group that an insert creates: `root.a` for `root.a.b.c`. */
const AUTO_LEVEL = 2;

interface NewStorageGroupsParts {
  readonly options: Pick<ClusterOptions, "autoCreateSchema" | "defaultTtlMs">;
  readonly metaState: Pick<MetaState, "storageGroups" | "isReadOnly">;
  readonly coordinator: Pick<Coordinator, "writeMeta" | "catchUpMetaForWrite">;
}

/** Creates storage groups: as asked for, or for devices that lie in none. */
export class NewStorageGroups {
  readonly #parts: NewStorageGroupsParts;
  /** Creations under way on this node. Writers that need the same new group share one. */
  readonly #creating = new Map<string, Promise<void>>();

  constructor(parts: NewStorageGroupsParts) {
    this.#parts = parts;
  }

  /** Its points expire after the default time to live, if there is one and `change` has no other. */
  async create(path: string, request: RequestId | undefined, change: StorageGroupChange = {}): Promise<number> {
    const { coordinator, options, metaState } = this.#parts;
    requireWritable(metaState);
    const ttl = options.defaultTtlMs === undefined ? {} : { ttlMs: options.defaultTtlMs };
    return (await coordinator.writeMeta(request, { kind: "createStorageGroup", path, ...ttl, ...change })).affected;
  }

  /**
   * Creates the storage group of a device that lies in none. STORAGE_GROUP_NOT_FOUND when creation is off,
   * STORAGE_GROUP_EXISTS when another storage group lies below the new one.
   */
  async createFor(device: string): Promise<void> {
    const nodes = splitPath(device);
    if (!this.#parts.options.autoCreateSchema) {
      throw new RingtideError(
        "STORAGE_GROUP_NOT_FOUND",
        `${device} lies in no storage group, and enable_auto_create_schema is off`,
      );
    }
    if (nodes.length < AUTO_LEVEL)
      throw new RingtideError("PATH_INVALID", `'${device}' is no device: it needs a name below root`);
    const path = nodes.slice(0, AUTO_LEVEL).join(".");
    this.#refuseAbove(device, path);
    const pending = this.#creating.get(path);
    if (pending !== undefined) return pending;
    const creation = this.#createOnce(device, path).finally(() => this.#creating.delete(path));
    this.#creating.set(path, creation);
    return creation;
  }

  async #createOnce(device: string, path: string): Promise<void> {
    try {
      await this.create(path, undefined);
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
      `${device} lies in no storage group, and ${path} cannot become one: ${below} lies below it. Create one for the device`,
    );
  }
}
