import { join } from "node:path";
import { nullLogger, utf8Bytes } from "@ringtide/common";
import { createCompute, createDisk, createMetrics, openLevelKv, systemClock } from "@ringtide/common/node";
import { type Engine, IndexCache } from "@ringtide/engine";

/** Returns the options of one replica without a cluster. The caller closes `kv`. */
export async function loneEngineOptions(directory: string): Promise<Parameters<typeof Engine.open>[0]> {
  return {
    group: 16,
    directory: join(directory, "files"),
    kv: await openLevelKv(join(directory, "kv")),
    kvPrefix: utf8Bytes("g/"),
    disk: createDisk(),
    compute: createCompute({ threads: 1 }),
    clock: systemClock,
    logger: nullLogger,
    metrics: createMetrics(),
    indexCache: new IndexCache(64 << 20),
    slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
    autoCreateSeries: true,
    maxEntryBytes: 16 * 1024 * 1024,
  };
}
