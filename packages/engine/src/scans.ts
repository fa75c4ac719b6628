import type { ColumnBatch, ColumnStatistics, SeriesType, Value } from "@ringtide/tsfile";
import type { BlockCounts, StatisticsOf, TimeRange } from "./reads.ts";

/** A series that a scan reads from a device. It has no values if the device lacks it, or has it with another type. */
export interface ScannedSeries {
  readonly measurement: string;
  readonly type: SeriesType;
}

/** A read of many devices. Its callbacks identify a device by its position in `devices`. */
export interface DevicesRequest {
  /** A request that passes the same array again must have the same `seriesOf`. It then saves the schema lookups. */
  readonly devices: readonly string[];
  readonly seriesOf: (device: number) => readonly ScannedSeries[];
  readonly range: TimeRange;
  /** The time before which a device's points have expired, if it has a TTL. */
  readonly floorOf?: (path: string) => bigint | undefined;
  readonly signal: AbortSignal;
  readonly blocks?: BlockCounts;
}

/**
 * Receives the data of `scanDevices`, one device at a time, in an order that suits the files. Between `begin` and `end`
 * it gets the device's data in time order, merged and without deleted points.
 */
export interface DeviceVisitor {
  /**
   * Allows batches that also have rows of other devices. Their times ascend only within each device, and consecutive
   * devices get the same batch object. Without it, `rows` gets whole batches.
   */
  readonly takesSharedRows?: boolean;
  /** Returns true if statistics can replace the rows of a block with this time span. Offsets count from `base`. */
  takesStatistics?(device: number, base: bigint, first: number, last: number): boolean;
  /** Returns false for a block that may be skipped. See `ScanRequest.needsBlock`. */
  needsBlock?(device: number, statisticsOf: StatisticsOf): boolean;
  begin(device: number): void;
  /** `series` is a position in `seriesOf(device)`. */
  statistics?(series: number, base: bigint, statistics: ColumnStatistics): void;
  /**
   * Passes the rows [from, to) of a batch with a column for each series. None of them is without a value. The scan waits
   * for a returned promise.
   */
  rows(batch: ColumnBatch, from: number, to: number): Promise<void> | undefined;
  /** Returns false to stop the scan. */
  end(device: number): boolean;
  /** Called instead of all other methods for a device with much data, which the caller must then read by itself. */
  skipped(device: number): void;
}

/** Receives the results of `lastOfDevices`. */
export interface LastVisitor {
  /** The points of a device come one after another, in the order of its series. A series without points is left out. */
  point(device: number, series: number, time: bigint, value: Value): void;
  /** Called instead of `point` for a device whose statistics are not enough. The caller must use `last` for it. */
  skipped(device: number): void;
}
