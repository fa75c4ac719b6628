/* Caches what is derived from the schema, such as summaries, and extends it as the schema grows. */

import { isPrefixPath, PathPattern } from "@ringtide/common";
import type { SchemaView } from "@ringtide/engine";
import type { ReplicaContext } from "./resolve.ts";

const DEVICES_PER_STEP = 16;

export type DeviceSource = Pick<SchemaView, "hasStoredTags" | "ofDevice">;

/** Something that is derived from the series of many devices, such as a summary. */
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

/** Names what the fragment may see of these paths. All users who may read them entirely share their entries of a cache. */
export function viewOf({ fragment: { visible } }: ReplicaContext, paths: readonly string[]): string {
  const seesAll = visible === undefined || paths.every((path) => visible.some((top) => isPrefixPath(top, path)));
  return seesAll ? "" : JSON.stringify(visible);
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
  const key = `${context.reader.group} ${viewOf(context, [path])} ${path.length} ${path} ${name}`;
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
