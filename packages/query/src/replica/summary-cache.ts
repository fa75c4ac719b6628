import { isPrefixPath, PathPattern } from "@ringtide/common";
import type { SchemaView } from "@ringtide/engine";
import type { ReplicaContext } from "./resolve.ts";

export type DeviceSource = Pick<SchemaView, "hasStoredTags" | "ofDevice">;

/** Something that is derived from the series of many devices, such as an index. */
export interface Derived {
  /** The estimated memory. */
  readonly bytes: number;
  /** Adds a device. It is added again when it has more series. */
  add(device: string, schema: DeviceSource): void;
}

interface Entry<T> {
  readonly derived: T;
  /** The schema version that `derived` reflects once nothing is pending. */
  version: symbol;
  /** The devices that remain to be added. Concurrent queries share this work, and any of them may be aborted. */
  readonly pending: Iterator<string>[];
}

const DEVICES_PER_STEP = 16;

/**
 * Returns what `create` derives from the visible devices at and below `path`. It is cached under `name`, and extended
 * when series are added. It is built again if series were altered or removed. If it outgrows the query's memory limit,
 * it is returned incomplete, so the caller must check `bytes`.
 */
export async function derivedFrom<T extends Derived>(
  { reader: { group, schema }, fragment: { visible }, budget, pacer, derived: cache }: ReplicaContext,
  path: string,
  name: readonly unknown[],
  create: () => T,
): Promise<T> {
  // All users who may read the whole path share one entry.
  const view = visible?.some((top) => isPrefixPath(top, path)) === true ? undefined : visible;
  const key = JSON.stringify([group, path, view, name]);
  const { version } = schema;
  let entry = cache.get(key) as Entry<T> | undefined;
  if (entry?.version === version && entry.pending.length === 0) return entry.derived;
  const grown = entry?.version === version ? [] : entry && schema.grownSince(entry.version);
  if (entry === undefined || grown === undefined) {
    entry = { derived: create(), version, pending: [schema.matchDevices(new PathPattern(path))[Symbol.iterator]()] };
    cache.put(key, entry, 0);
  } else {
    entry.version = version;
    entry.pending.push(grown.filter((device) => isPrefixPath(path, device)).values());
  }
  const { derived, pending } = entry;
  try {
    for (let steps = 1; pending[0] !== undefined && derived.bytes <= budget.maxBytes; steps++) {
      const { done, value: device } = pending[0].next();
      if (done === true) pending.shift();
      else derived.add(device, schema);
      if (steps % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    }
  } finally {
    if (derived.bytes > budget.maxBytes) cache.delete(key);
    else cache.put(key, entry, derived.bytes);
  }
  return derived;
}
