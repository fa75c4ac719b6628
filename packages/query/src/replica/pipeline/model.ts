/* The plan that a replica runs for any SELECT of rows or aggregates, and the batches between its stages. */
import type { ReadMessage } from "@ringtide/common";
import type { Column, ColumnBatch, SeriesType } from "@ringtide/tsfile";
import type { AggregateColumn } from "../../model.ts";
import type { WindowGrid } from "../../operators/window-grid.ts";
import type { DeviceKind } from "../device-kinds.ts";
import type { DeviceList } from "../selection.ts";
import type { Shape, TagLookup } from "./shapes.ts";

/** Devices in the order of the result. A partition is consecutive devices, whose rows are ordered by time together. */
export interface PartitionedList extends DeviceList {
  readonly partitionOf: Uint32Array;
  /** The first device of each partition, followed by the number of devices. */
  readonly starts: ArrayLike<number>;
  readonly tagOf?: TagLookup;
  readonly encoder: Encoder;
}

/** The column types of result rows. Devices that have the same array share their batches. */
export type Layout = readonly SeriesType[];

export interface PlannedShape extends Shape {
  /** Empty for raw rows. */
  readonly aggregates: readonly AggregateColumn[];
  readonly layout: Layout;
  /** The columns of the layout that the shape has, in order, each with the position of its series or aggregate. */
  readonly outputs: readonly { readonly column: number; readonly source: number }[];
  /** If true, a count of type DOUBLE is 0 instead of null in a window without points. */
  readonly sendsZeros?: boolean;
  /** Gets the values of an output before they take the type of their column. */
  readonly beforeConversion?: (values: Column, column: number) => void;
}

export interface ReplicaPlan {
  /** Undefined if the result has no columns. */
  readonly list: PartitionedList | undefined;
  /** Set if the devices exceed one list. */
  readonly laterLists?: AsyncIterator<PartitionedList, undefined> | undefined;
  /** Throws if the filter or an aggregate does not suit the types of the series. */
  readonly shapeOf: (kind: DeviceKind) => PlannedShape;
  /** Undefined for raw rows. */
  readonly aggregation: PlannedAggregation | undefined;
  /** The row limits of each partition and of the whole response. They may be infinite. */
  readonly maxPartitionRows: number;
  readonly maxRows: number;
  /** True if the last point of each series is enough. */
  readonly needsOnlyLast: boolean;
}

export interface PlannedAggregation {
  readonly grid: WindowGrid;
  readonly keepsEmptyWindows: boolean;
  readonly pivot: Pivot | undefined;
}

/** For a result that is one partition, in which each kind of device contributes to columns of its own. */
export interface Pivot extends Pick<PlannedShape, "beforeConversion"> {
  readonly layout: Layout;
  /** For each aggregate of the kind's shape, its column in the layout, or −1. */
  readonly columnsOf: (kind: DeviceKind) => readonly number[];
  /** Yields all devices, if there are more than the plan's one list has. */
  readonly allLists: (() => AsyncIterable<DeviceList>) | undefined;
}

/** Rows of one era, in the order of the result. Run i is the next `rows[i]` rows of the part for `devices[i]`. */
export interface ResultBatch {
  /** For aggregates, the first device of the partition. */
  readonly devices: Uint32Array | readonly number[];
  readonly rows: Uint32Array | readonly number[];
  readonly parts: ReadonlyMap<Layout, ColumnBatch>;
  /** True if the parts share no memory with a cache or with a buffer that is used again. */
  readonly isCopy?: boolean;
}

/** Converts the results of one list to one of the released kinds of messages. */
export interface Encoder {
  encode(batch: ResultBatch): Iterable<ReadMessage>;
  /** Names the partitions after the last one with rows, if the message has a place for them. */
  finish(): Iterable<ReadMessage>;
}
