import { supports, tenantOf } from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import type { TenantBytes } from "../base/liveness-report.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { type DiskWatch, HYSTERESIS } from "./disk-watch.ts";

interface DiskSharesParts {
  readonly options: { readonly diskLowWaterBytes: number; readonly ports: TaskPorts };
  readonly diskWatch: Pick<DiskWatch, "freeBytes" | "rejectedTenant">;
  readonly metaState: { readonly clusterVersion: number; readonly storageGroups: readonly string[] };
  readonly replicas: Iterable<{
    readonly raft: { readonly stopped: unknown };
    readonly storage?: Pick<ReplicaStorage, "usage" | "memtableBytes"> | undefined;
  }>;
}

/** A tenant can be rejected below this multiple of disk_low_water_bytes. */
const LOW_WATER_MULTIPLE = 2;
const PAUSE_MS = 1000;

/**
 * Finds the tenant that would fill the disk for all others. It measures only while space is short and there are several
 * tenants. The engine caches the sizes in each file, and writes count nothing for it.
 */
export class DiskShares extends PeriodicTask {
  readonly #parts: DiskSharesParts;

  constructor(parts: DiskSharesParts) {
    super(parts.options.ports, {
      name: "disk_shares",
      failureMessage: "measuring the disk space of tenants failed; retrying later",
      pauseMs: PAUSE_MS,
      isWanted: () => this.#isShort || parts.diskWatch.rejectedTenant !== undefined,
      run: () => this.#update(),
    });
    this.#parts = parts;
  }

  /** A rejection ends only 10% above its thresholds, so that it does not flap. */
  get #margin(): number {
    return this.#parts.diskWatch.rejectedTenant === undefined ? 1 : HYSTERESIS;
  }

  get #isShort(): boolean {
    const { options, diskWatch, metaState } = this.#parts;
    const markBytes = LOW_WATER_MULTIPLE * options.diskLowWaterBytes * this.#margin;
    return diskWatch.freeBytes < markBytes && supports(metaState, "tenantLimits");
  }

  async #update(): Promise<void> {
    const { options, diskWatch, metaState } = this.#parts;
    const hasSeveral = new Set(metaState.storageGroups.map(tenantOf)).size > 1;
    const rejected = this.#isShort && hasSeveral ? this.#tooLarge(await this.#measure()) : undefined;
    const before = diskWatch.rejectedTenant;
    diskWatch.rejectedTenant = rejected;
    if (rejected?.tenant === before?.tenant) return;
    const { logger } = options.ports;
    const { freeBytes } = diskWatch;
    if (before !== undefined)
      logger.info("a tenant's inserts are accepted again", { tenant: before.tenant, freeBytes });
    if (rejected !== undefined)
      logger.warn("disk space is short; inserts of the largest tenant are rejected", {
        code: "DISK_FULL",
        ...rejected,
        freeBytes,
      });
  }

  /** Returns the bytes of each tenant that has series on this node. */
  async #measure(): Promise<ReadonlyMap<string, number>> {
    const { metaState, replicas } = this.#parts;
    const sizes = new Map<string, number>();
    for (const { raft, storage } of Array.from(replicas)) {
      if (storage === undefined || raft.stopped !== undefined) continue;
      const { storageGroups } = await storage.usage(metaState.storageGroups);
      // Rows that are not flushed yet take their space in the log.
      const unflushed = storageGroups.reduce((sum, [, { unflushedPoints }]) => sum + unflushedPoints, 0);
      const pointBytes = unflushed === 0 ? 0 : storage.memtableBytes / unflushed;
      for (const [name, { bytes, unflushedPoints }] of storageGroups) {
        const tenant = tenantOf(name);
        sizes.set(tenant, (sizes.get(tenant) ?? 0) + bytes + Math.round(unflushedPoints * pointBytes));
      }
    }
    return sizes;
  }

  /**
   * A tenant that is smaller than the space above disk_low_water_bytes has not caused the shortage, however large its
   * share is. It is rejected once it has taken half of that space.
   */
  #tooLarge(sizes: ReadonlyMap<string, number>): TenantBytes | undefined {
    const { options, diskWatch } = this.#parts;
    if (sizes.size < 2) return undefined;
    const totalBytes = sizes.values().reduce((sum, bytes) => sum + bytes, 0);
    const roomBytes = diskWatch.freeBytes - options.diskLowWaterBytes;
    for (const [tenant, bytes] of sizes)
      if (bytes > totalBytes / 2 && bytes * this.#margin > roomBytes) return { tenant, bytes };
    return undefined;
  }
}
