import type { GroupNumber } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import type { ColumnBatch, SeriesType, TaggedRows, TimeVector } from "@ringtide/tsfile";
import type { SentNames } from "./last-points.ts";
import type { WindowSpec } from "./window-spec.ts";

/* What replicas send to the coordinator. `wire` has the encoding. */

/** A series of a group that matches the fragment's patterns. */
export interface ResolvedSeries {
  /** Device and measurement, joined once because the path is used to compare, sort and display series. */
  readonly path: string;
  readonly device: string;
  readonly measurement: string;
  readonly type: SeriesType;
  /** The matching patterns, as indexes into the concatenation of `patterns` and `filterPatterns`. */
  readonly patterns: readonly number[];
  /** Increases in order of series creation. Set only if the fragment requests it. */
  readonly number?: number;
  /** The real path of the series, if `measurement` is an alias. */
  readonly storedPath?: string;
  /** With GROUP BY TAGS, the series' tag values as a JSON array. Used in place of its level name. */
  readonly tags?: string;
}

/** A column of an aggregate response: one function applied to one series. */
export interface AggregateColumn {
  readonly name: AggregateName;
  /** The SELECT item that this partial result belongs to, or WHOLE for a final value shared by all items. */
  readonly item: number;
  /** An index into the series listed in the response, or with ALIGN BY DEVICE into the device's series. */
  readonly series: number;
  readonly type: SeriesType;
}

export const WHOLE = -1;

export interface RowsMessage {
  readonly kind: "rows";
  /** With ALIGN BY DEVICE, the index of the device among the group's devices in path order; otherwise 0. */
  readonly device: number;
  /**
   * Identifies the columns. Sent with the first rows of an aggregate (of each device with ALIGN BY DEVICE) if the
   * fragment requests it.
   */
  readonly columns: readonly AggregateColumn[] | undefined;
  readonly batch: ColumnBatch;
  /** Set if the batch holds last points without their names. */
  readonly named?: SentNames;
}

/** The resolved series of one device. */
export interface DeviceSeries {
  readonly device: string;
  readonly series: readonly ResolvedSeries[];
}

/** A selected series of a device, without the device. */
export type PartSeries = Pick<ResolvedSeries, "measurement" | "type" | "patterns">;

/** The rows of some devices that have the same selected series. */
export interface DevicePart extends Pick<RowsMessage, "columns" | "batch"> {
  readonly series: readonly PartSeries[];
}

/** Consecutive rows of one device: rows [from, from + rows) of a part. A device without rows has one empty run. */
export interface DeviceRun {
  readonly device: string;
  readonly part: number;
  readonly from: number;
  readonly rows: number;
}

/** The rows of several devices for ALIGN BY DEVICE. The runs are in path order. A device may span messages. */
export interface DevicesMessage {
  readonly kind: "devices";
  readonly parts: readonly DevicePart[];
  readonly runs: readonly DeviceRun[];
}

/** A run at the coordinator. */
export interface MergedRun extends Omit<DeviceRun, "part"> {
  readonly group: GroupNumber;
  readonly part: DevicePart;
}

/** A replica's work for ALIGN BY TAGS. */
export interface SetsOperation {
  readonly kind: "sets";
  readonly keys: readonly string[];
  /** Either all items have an aggregate, or none has. */
  readonly items: readonly SetItem[];
  /** The keys of the tags that are sent as columns, after those of `items`. */
  readonly tags: readonly string[];
  readonly windows: WindowSpec | undefined;
  /** Only this many first rows of each set are sent. */
  readonly maxRows: number | undefined;
  readonly reversesSets: boolean;
  readonly keepsEmptySets: boolean;
  /**
   * Asks for what GROUP BY TAGS needs. Requires the feature `tagGroupSets`.
   * - The sets tell an empty value from a missing tag. See `markedValue`.
   * - With a count, each set has a row in every window. The count is null only if the set lacks the measurement.
   * - The named series include the first of each measurement in path order, with and without tags in the path.
   */
  readonly isForTagGroups?: boolean;
  /**
   * Asks to name each device only once. The numbers start again after about this many bytes of names and tags, which the
   * coordinator keeps. Requires the feature `numberedDevices`.
   */
  readonly maxNameBytes?: number;
  /** Offers to keep a copy of the group's table of devices, which then replaces those numbers. Requires `maxNameBytes`. */
  readonly table?: CopiedTable | undefined;
  /**
   * For one set whose items are all `min_time`: any point up to this time may take the place of the first, and the other
   * items may then be null. Requires the feature `earlyEnoughTime`.
   */
  readonly earlyEnough?: bigint | undefined;
}

/** What the coordinator has of a group's table of devices. */
export interface CopiedTable {
  /** No other table has it, on any node or after a restart. It is 0 if there is no copy. */
  readonly id: number;
  /** The copy has this many first rows. */
  readonly count: number;
  /** The most memory that a copy may take. */
  readonly roomBytes: number;
}

/** What a path takes in a copy, besides its characters. */
export const COPIED_PATH_BYTES = 48;

/** One pattern of an item of the SELECT clause. */
export interface SetItem {
  readonly name: AggregateName | undefined;
  readonly pattern: number;
  readonly item: number;
}

/**
 * The rows of consecutive tag sets: points, or one row of partial aggregates per window. They are ordered by set, time
 * and device, and no two rows of a group agree in all three. A set may span messages.
 */
export interface SetsMessage {
  readonly kind: "sets";
  readonly sets: readonly string[];
  /** For each set, the row after its last one. */
  readonly ends: readonly number[];
  /** Names of devices. It may have others than those of the rows, and be the same array in several messages. */
  readonly devices: readonly string[];
  /** Set if later queries may get the same array of `devices`. It is not encoded. */
  readonly keepsDevices?: boolean;
  /** Each row's position in `devices`. Both are empty for aggregates. */
  readonly deviceOfRow: Uint32Array;
  readonly batch: ColumnBatch & { readonly times: TimeVector };
  /**
   * Set if the group names each device once. `devices` then follows the `known` ones of its earlier messages, and
   * `deviceOfRow` counts those too. `tags` has a row for each of `devices`, and the columns that `batch` then lacks.
   *
   * With `tableId`, the numbers are the rows of that table, and `tags` is empty because the paths have them. The paths
   * that the coordinator's copy lacks come first, in messages without sets.
   */
  readonly numbering?: { readonly known: number; readonly tags: ColumnBatch; readonly tableId?: number | undefined };
  /** The values of the sets in the selection of a local group that has many, or in the copy of a remote group's table. */
  readonly setTags?: PartitionTags | undefined;
}

/** The keys of some partitions, as the tags of one device of each. `rows` has a row for each partition. */
export interface PartitionTags {
  readonly rows: TaggedRows;
  readonly keys: readonly string[];
}
