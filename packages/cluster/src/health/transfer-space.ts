/* Keeps incoming files from using the disk space that the node needs for its log and flushes. */

import { type Clock, type Disk, type GroupNumber, RingtideError, wrapDisk, wrapFile } from "@ringtide/common";
import type { GroupDisks } from "../base/group-disks.ts";
import type { SpaceShortage } from "../base/status.ts";
import { type DiskWatch, HYSTERESIS } from "./disk-watch.ts";

/**
 * Wraps a disk so that a write fails with DISK_FULL instead of leaving less than `floorBytes` free. It measures before
 * each write, because a transfer can use the whole reserve between two measurements of `DiskWatch`.
 */
export function keepingFree(inner: Disk, floorBytes: number, setting: string): Disk {
  // The measurement does not include the writes that other transfers have begun.
  let pendingBytes = 0;
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      const directory = path.slice(0, path.lastIndexOf("/"));
      return wrapFile(file, {
        write: async (parts, position) => {
          const bytes = parts.reduce((sum, part) => sum + part.length, 0);
          pendingBytes += bytes;
          const neededBytes = pendingBytes;
          try {
            const { freeBytes } = await inner.space(directory);
            if (freeBytes - neededBytes < floorBytes)
              throw new RingtideError(
                "DISK_FULL",
                `the transfer to ${path} was aborted, because the remaining ${freeBytes} bytes are too close to ${setting}: free some space`,
              );
            await file.write(parts, position);
          } finally {
            pendingBytes -= bytes;
          }
        },
      });
    },
  });
}

export interface TransferSpaceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly disks: Pick<GroupDisks, "directoryOf">;
  readonly diskWatch: Pick<DiskWatch, "freeBytesOf">;
  readonly reserveBytes: number;
  readonly hasReplica: (group: GroupNumber) => boolean;
  /** See `Trash.makeRoom`. */
  readonly makeRoom: (directory: string, wantedBytes: number) => Promise<number>;
}

/**
 * How long a shortage is reported. A replica that still needs its files asks again within seconds. After a reverted
 * move, the report keeps the planner from choosing this node again.
 */
const REPORT_MS = { withReplica: 30_000, withoutReplica: 600_000 } as const;

/** The space for snapshots and repairs. It remembers the transfers that did not fit. */
export class TransferSpace {
  /** All incoming files are written through this disk. */
  readonly disk: Disk;
  readonly #options: TransferSpaceOptions;
  /** Slightly above the reserve, because the node would stop accepting entries on reaching it. */
  readonly #floorBytes: number;
  readonly #refused = new Map<
    GroupNumber,
    { readonly directory: string; readonly neededBytes: number; readonly atMs: number }
  >();

  constructor(options: TransferSpaceOptions) {
    this.#options = options;
    this.#floorBytes = Math.ceil(options.reserveBytes * HYSTERESIS);
    this.disk = keepingFree(options.disk, this.#floorBytes, "disk_reserve_bytes");
  }

  /** Releases trash if `neededBytes` do not fit. Returns the free space that the group's incoming files may use. */
  async makeRoom(group: GroupNumber, neededBytes: number): Promise<number> {
    const { disks, clock, makeRoom } = this.#options;
    const directory = disks.directoryOf(group);
    const roomBytes = (await makeRoom(directory, neededBytes + this.#floorBytes)) - this.#floorBytes;
    if (neededBytes <= roomBytes) this.#refused.delete(group);
    else this.#refused.set(group, { directory, neededBytes, atMs: clock.monotonicMs() });
    return roomBytes;
  }

  /** The refused transfers that still would not fit. */
  get shortages(): readonly SpaceShortage[] {
    const { clock, diskWatch, hasReplica } = this.#options;
    return Array.from(this.#refused).flatMap(([group, { directory, neededBytes, atMs }]) => {
      const missingBytes = neededBytes + this.#floorBytes - diskWatch.freeBytesOf(directory);
      const reportMs = hasReplica(group) ? REPORT_MS.withReplica : REPORT_MS.withoutReplica;
      return missingBytes > 0 && clock.monotonicMs() - atMs < reportMs
        ? { group, directory, neededBytes, missingBytes }
        : [];
    });
  }
}
