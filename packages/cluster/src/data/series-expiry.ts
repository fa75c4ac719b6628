import { type Counter, type GroupNumber, groupName, nearestTtlFinder, supports } from "@ringtide/common";
import { type Expired, encodeCommand, later, type ReplicaStorage } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Applied } from "../base/request.ts";
import type { UnreadRows } from "./awaited-readers.ts";

export interface SeriesExpiryParts extends TaskPorts {
  readonly group: GroupNumber;
  readonly intervalMs: number;
  readonly storage: () => ReplicaStorage;
  readonly metaState: {
    readonly clusterVersion?: number;
    readonly isReadOnly: boolean;
    readonly feeds: readonly { readonly id: number }[];
    /** True if any storage group has EXPIRE_SERIES. */
    readonly hasSeriesExpiry: boolean;
    expiresSeries(device: string): boolean;
  };
  /** False if only CREATE statements create series. A removed device could then not come back. */
  readonly createsSeries: boolean;
  /** Returns the expiry cutoffs from a meta state that a majority has confirmed. */
  readonly expired: () => Promise<readonly Expired[]>;
  /** Finds the rows up to a time that a reader has not seen. */
  readonly unreadRows: (maxTime: bigint) => Promise<UnreadRows>;
  /** Flushes the memtable, and resolves when the file is written. */
  readonly flush: () => Promise<unknown>;
  /** Proposes the removal of these devices. */
  readonly remove: (payload: Uint8Array, devices: readonly string[]) => Promise<Applied>;
}

/**
 * Removes the devices whose points have all expired, in storage groups with EXPIRE_SERIES. Runs on the group's leader.
 * A device must be empty in two consecutive rounds, so one that was just created has time to get its first row.
 */
export class SeriesExpiry extends PeriodicTask {
  readonly #parts: SeriesExpiryParts;
  readonly #removed: Readonly<Record<"devices" | "series", Counter>>;
  /** The ids of the devices that the last round found and did not remove. */
  #foundBefore: ReadonlySet<number> = new Set();
  /** The oldest entry that was only in memory at the last round. */
  #unflushedIndex = 0;

  constructor(parts: SeriesExpiryParts) {
    super(parts, {
      name: "expire_series",
      failureMessage: "removing expired series failed; retrying later",
      logFields: () => ({ group: groupName(parts.group) }),
      firstDelayMs: parts.intervalMs,
      pauseMs: parts.intervalMs,
      run: () => this.#round(),
    });
    this.#parts = parts;
    const counter = (what: string) =>
      parts.metrics.counter({
        name: `ringtide_expired_${what}_total`,
        help: `Number of ${what} that this node removed as a leader, because all their points had expired (EXPIRE_SERIES)`,
      });
    this.#removed = { devices: counter("devices"), series: counter("series") };
  }

  /** Called periodically while this replica does not lead. It does not see what other leaders find meanwhile. */
  forget(): void {
    if (this.#foundBefore.size > 0) this.#foundBefore = new Set();
  }

  get #isOn(): boolean {
    const { metaState, createsSeries } = this.#parts;
    return metaState.hasSeriesExpiry && createsSeries && !metaState.isReadOnly;
  }

  /** Devices with rows in memory are never removed, and a quiet group would keep its memtable for months. */
  async #flushIfStale(): Promise<void> {
    const { storage, flush } = this.#parts;
    const before = this.#unflushedIndex;
    this.#unflushedIndex = storage().oldestIndexInMemory;
    if (before > 0 && before === this.#unflushedIndex) await flush();
  }

  async #round(): Promise<void> {
    if (!this.#isOn) return this.forget();
    const { metaState, expired, group, logger, remove } = this.#parts;
    const cutoffs = await expired();
    if (cutoffs.length === 0) return this.forget();
    const nearestOf = nearestTtlFinder(cutoffs.map(({ path, from }) => [path, from]));
    const cutoffOf = (device: string): bigint | undefined => {
      const from = metaState.expiresSeries(device) ? nearestOf(device) : undefined;
      return from === MIN_TIME ? undefined : from;
    };
    await this.#flushIfStale();
    const storage = this.#parts.storage();
    const found = new Set<number>();
    const removed = { devices: 0, series: 0, example: "" };
    const feeds = metaState.feeds.map(({ id }) => id);
    const takesBirthUnits = supports(metaState, "birthUnits");
    const maxTime = cutoffs.map(({ from }) => from).reduce(later);
    const unread = await this.#parts.unreadRows(maxTime);
    try {
      for await (const { devices, flushIndex } of storage.findEmptyDevices({ cutoffOf, feeds, takesBirthUnits })) {
        // A new feed may need the rows, and a snapshot or split replaces the storage.
        if (!this.#isOn || storage !== this.#parts.storage() || metaState.feeds.some(({ id }) => !feeds.includes(id)))
          break;
        const due = devices.filter(({ id, path }) => this.#foundBefore.has(id) && metaState.expiresSeries(path));
        const paths = due.map(({ path }) => path).filter((path) => !unread.mustStay(path, maxTime));
        if (paths.length > 0) {
          const command = { kind: "expireDevices", devices: paths, flushIndex } as const;
          removed.series += (await remove(encodeCommand(undefined, command, storage.epoch), paths)).affected;
        }
        for (const { id, path } of devices) {
          if (storage.schema.factsOf(path) !== undefined) found.add(id);
          else if (this.#foundBefore.has(id) && removed.devices++ === 0) removed.example = path;
        }
      }
      this.#foundBefore = found;
    } finally {
      unread.close();
      this.#removed.devices.add(removed.devices);
      this.#removed.series.add(removed.series);
      if (removed.series > 0) logger.info("expired series removed", { group: groupName(group), ...removed });
    }
  }
}
