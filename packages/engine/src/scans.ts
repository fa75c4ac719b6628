import type { SharedFile } from "@ringtide/common";
import type { ColumnBatch, ColumnStatistics, SeriesType, TimeVector, Value } from "@ringtide/tsfile";
import type { BlockCounts, StatisticsOf, TimeRange } from "./reads.ts";

/**
 * A series that a scan reads from a device. It has no values if the device lacks it, or has it with another type. If it
 * was widened from this type, the scan fails with TYPE_CHANGED.
 */
export interface ScannedSeries {
  readonly measurement: string;
  readonly type: SeriesType;
  /**
   * Only its times are needed. Its rows are returned, but its column may be empty or absent.
   * Such series come last, and never first. Not with `descending`.
   */
  readonly isOptional?: boolean;
}

/** Divides the rows of a batch. Run i is the rows [from[i], to[i]), which belong to `ids[i]`. No run is empty. */
export interface Runs {
  readonly count: number;
  readonly ids: Uint32Array;
  readonly from: Uint32Array;
  readonly to: Uint32Array;
}

/** A read of many devices. Its callbacks identify a device by its position in `devices`. */
export interface DevicesRequest {
  /** Their ids, or the paths of a few. A device that does not exist is empty. The array must not change later. */
  readonly devices: Uint32Array | readonly string[];
  readonly seriesOf: (device: number) => readonly ScannedSeries[];
  readonly range: TimeRange;
  /** For the path of each TTL, the time before which points have expired. The nearest path applies to a device. */
  readonly floors?: readonly { readonly path: string; readonly from: bigint }[] | undefined;
  readonly signal: AbortSignal;
  readonly blocks?: BlockCounts | undefined;
}

/** The devices at some positions of a request. */
export function devicesAt({ devices }: DevicesRequest, positions: readonly number[]): DevicesRequest["devices"] {
  if (devices instanceof Uint32Array) return Uint32Array.from(positions, (at) => devices[at] as number);
  return positions.map((at) => devices[at] as string);
}

/** Says where the statistics of a block can replace its points. */
export interface StatisticsUse {
  /** `series` is a position in `seriesOf(device)`. */
  takesSeries(device: number, series: number): boolean;
  /** `first` and `last` are offsets from `base`. */
  takesSpan(base: bigint, first: number, last: number): boolean;
  /** Accepts any span within the range, even that of a whole file. */
  readonly isOneWindow: boolean;
  /** Allows statistics and separate series only where the first series has a point in every row. */
  readonly countsRows?: boolean;
  /** Returns false if `first` and `last` are not used, so that long texts need not be read. Called after `takesSeries`. */
  needsValues?(): boolean;
}

export interface ScanRequest extends DevicesRequest {
  /** The rows of a device may then come in any order, but they ascend within a run. Not with `descending` or `maxRows`. */
  readonly isUnordered?: boolean | undefined;
  /** Each device's rows then descend, within runs too. Not with `statistics`. */
  readonly descending?: boolean | undefined;
  /** A hint that only this many first rows of each device are needed. More may come. */
  readonly maxRows?: number | undefined;
  /** A hint that is asked again before further reads of a device. Once it is false, it must stay false. */
  readonly needsDevice?: ((device: number) => boolean) | undefined;
  /**
   * Returns false for a block that may be skipped. `statisticsOf` takes the position of a series, and returns undefined
   * if there are no statistics. They may be of several blocks together, and still count points that have been deleted
   * or overwritten since.
   */
  readonly needsBlock?: ((device: number, statisticsOf: StatisticsOf) => boolean) | undefined;
  /** Like `needsBlock`, for the rows of many devices with the series of this one. `first` and `last` are offsets from `base`. */
  readonly needsPack?:
    | ((device: number, statisticsOf: StatisticsOf, base: bigint, first: number, last: number) => boolean)
    | undefined;
  /** Set for aggregates without a filter. Series may then arrive separately, and a block counts once per series. */
  readonly statistics?: StatisticsUse | undefined;
  /** For several scans of one device: all that pass the same object see the points that the first one saw. */
  readonly sharedState?: object | undefined;
  /** For a scan of one device: skips files that are known to be damaged instead of failing. */
  readonly skipsDamaged?: boolean | undefined;
}

/** Rows of devices that have the same `seriesOf` array. It may decode its columns on demand, so do not spread it. */
export interface ScanBatch extends ColumnBatch {
  readonly kind: "rows";
  readonly times: TimeVector;
  /** Ids are positions in the request. Runs ascend and do not overlap. Rows outside them must be ignored. */
  readonly runs: Runs;
  /** If set, the only column is that of this series. Otherwise there is a column for each series. */
  readonly series: number | undefined;
}

/**
 * Statistics that replace points of a series, at least one. Those are consecutive, unless the scan `isUnordered`. They may arrive before or after the rows and other
 * statistics, whatever their times, which are offsets from `base`. A long first or last text is omitted if another entry has an
 * earlier or later point in the same windows, or if the request does not need values.
 */
export interface StatisticsEntry {
  readonly device: number;
  readonly series: number;
  readonly base: bigint;
  readonly statistics: ColumnStatistics;
}

export interface StatisticsBatch {
  readonly kind: "statistics";
  readonly entries: readonly StatisticsEntry[];
}

export type ScanOutput = ScanBatch | StatisticsBatch;

/** Receives the results of `EngineReader.last`. */
export interface LastVisitor {
  /** The points of a device come one after another, in the order of its series. A series without points is left out. */
  point(device: number, series: number, time: bigint, value: Value): void;
  /**
   * If set, a device may arrive here instead: as one row within the range, which has the last point of all its series.
   * The batch is valid during the call.
   */
  readonly rows?: ((batch: ScanBatch) => void) | undefined;
  /** If set, such a row may lack series. Their earlier points are then left out. */
  readonly takesPartialRows?: boolean | undefined;
  /** Called before a device is read by itself. If it returns true, the device is left out. */
  skips?(device: number): boolean;
}

/** Work is measured in values: the cost of decoding one, and aggregating it. */
export interface ScanCosts {
  readonly taskValues: number;
  /** A scan with less work is not divided. It is at least `taskValues`. */
  readonly minValues: number;
  /** The cost of a device's result. A scan that is cheaper than its results is not divided. */
  readonly resultValues: number;
  /** Each part then has all devices, and a slice of the time range. */
  readonly alignsDevices: boolean;
  /** For tests: creates tasks even if they are not worth their cost. */
  readonly isForced: boolean;
}

/** A part of a scan. The slices of a device are consecutive parts in ascending time order, and cover the whole range. */
export interface ScanPart {
  /** Positions in the request. */
  readonly devices: readonly number[];
  readonly range: TimeRange;
  /** Undefined if the caller must scan these devices itself. No other part has them. */
  readonly task: ScanTask | undefined;
}

/** What a worker thread needs to read some devices, apart from the open files. `TaskReader` reads it. */
export interface TaskData {
  readonly files: readonly {
    readonly index: number;
    readonly name: string;
    readonly path: string;
    readonly minTime: bigint;
    readonly maxTime: bigint;
  }[];
  /** The devices, with their deletions and the places of their rows. No one else uses the buffer, so it can be transferred. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly deviceCount: number;
  readonly range: TimeRange;
  /** Whether the task reads file after file, or device after device. */
  readonly order: "file" | "device";
  /** Rows that were not encoded, of many devices. */
  readonly batches: readonly ColumnBatch[];
  readonly limits: { readonly maxBatchRows: number; readonly targetRows: number };
}

/** `BlockCounts` of a task. Files are positions in `TaskData.files`. */
export interface TaskCounts extends Omit<BlockCounts, "files"> {
  readonly files: readonly number[];
}

/** A part of a read. The caller must hold the replica's files (`EngineReader.hold`) from planning until it has run. */
export interface ScanTask {
  /** The memory of its data, and of what the thread decodes at a time. */
  readonly sizeBytes: number;
  /** Keeps the files open while `work` runs. If that fails with DISK_CORRUPT, marks the file that the error names. */
  run<T>(work: (data: TaskData, files: readonly SharedFile[]) => Promise<T>): Promise<T>;
  addCounts(counts: TaskCounts, to: BlockCounts): void;
}
