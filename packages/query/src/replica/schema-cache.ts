/* Caches what is derived from the schema, such as indexes and summaries, and extends it as the schema grows. */

import { isPrefixPath, PathPattern } from "@ringtide/common";
import type { SchemaView } from "@ringtide/engine";
import type { ReplicaContext } from "./resolve.ts";

const DEVICES_PER_STEP = 16;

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

export function derivedKey({ reader, fragment: { visible } }: ReplicaContext, path: string, name: string): string {
  // All users who may read the whole path share one entry.
  const view = visible === undefined || visible.some((top) => isPrefixPath(top, path)) ? "" : JSON.stringify(visible);
  return `${reader.group} ${view} ${path.length} ${path} ${name}`;
}

/**
 * Returns what `create` derives from the visible devices at and below `path`. It is cached under `name`, and extended
 * when series are added. It is built again if series were altered or removed. If it outgrows the query's memory limit,
 * it is returned incomplete, so the caller must check `bytes`.
 */
export async function derivedFrom<T extends Derived>(
  context: ReplicaContext,
  path: string,
  name: string,
  create: () => T,
): Promise<T> {
  const { budget, pacer, derived: cache } = context;
  const { schema } = context.reader;
  const key = derivedKey(context, path, name);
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

/** Returns the cached result of `derivedFrom`, if it is complete and current. */
export function cachedDerived<T extends Derived>(context: ReplicaContext, path: string, name: string): T | undefined {
  const entry = context.derived.get(derivedKey(context, path, name)) as Entry<T> | undefined;
  return entry?.version === context.reader.schema.version && entry.pending.length === 0 ? entry.derived : undefined;
}
