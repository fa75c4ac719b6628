import type { GroupNumber } from "@ringtide/common";
import type { Expired, TimeRange } from "@ringtide/engine";
import type {
  AggregateName,
  Call,
  Expression,
  FillItem,
  Holding,
  RowPick,
  RowWindows,
  SelectItem,
} from "@ringtide/sql";
import type { ColumnBatch, EncoderVersion, LastNames, SeriesType, SeriesTypeName } from "@ringtide/tsfile";
import type { DialectRules, ResultSet } from "./api.ts";
import type { AskedProperties } from "./asked-properties.ts";
import type { BoundSelect, OperandPlace } from "./bound-select.ts";
import type { FillRule } from "./fill-rule.ts";
import type { HeldAggregation, RawMeters, TimelineSpec } from "./held-model.ts";
import type { TakesPoints } from "./last-points.ts";
import type { DeviceSeries, MergedRun, ResolvedSeries, RowsMessage, SetsOperation } from "./messages.ts";
import type { Predicate } from "./predicate.ts";
import type { Resumed } from "./resumed.ts";
import type { TimeShift } from "./time-shift.ts";
import type { PlannedWindows, WindowSpec } from "./window-spec.ts";

export * from "./messages.ts";
export type * from "./predicate.ts";

/** How a query uses tags. With it, the nodes `key:value` of a device's path are tags. */
export interface PathTags {
  /** Chooses the series. Its `series` are tag keys, and a missing tag is the empty text. */
  readonly condition: Predicate | undefined;
  /** The filter patterns that were written from root. They are read whatever their tags. */
  readonly fullPatterns: readonly string[];
  /** If true, the predicate refers to measurements, and each device is filtered by its own rows. */
  readonly filtersDevices: boolean;
  /** If set, a selected pattern whose measurement is a wildcard matches only series of these types. */
  readonly wildcardTypes?: readonly SeriesType[] | undefined;
  /**
   * The `skipKey`s of the series that are not read. Even if it is empty, the replica checks the predicate's types before
   * its first message, while the coordinator can still restart the query.
   */
  readonly skipped?: ReadonlySet<string> | undefined;
  /**
   * Selected measurements that are read with the other series of their device, whatever tags they store. Requires the
   * feature `heldValues`.
   */
  readonly companions?: readonly string[];
  /** See `SeriesInput`. */
  readonly rowMarker?: string;
}

/** An item of the SELECT clause. */
export interface PlannedItem {
  readonly aggregate: AggregateName | undefined;
  /** The function name as it appears in column names. */
  readonly called: string;
  /** Set for an aggregate of held values, whose columns are named by its whole argument. */
  readonly heldCall?: Call;
  /** The path as written in the statement. ALIGN BY DEVICE derives column names from it. */
  readonly text: string;
  readonly alias: string | undefined;
  /** Indexes into the plan's patterns, one for each FROM prefix. */
  readonly patterns: readonly number[];
}

/** Describes what a SELECT reads, with paths joined to their FROM prefixes and time expressions resolved. */
export interface Source {
  readonly rules: DialectRules;
  readonly items: readonly PlannedItem[];
  /** Full series patterns, without duplicates. */
  readonly patterns: readonly string[];
  /** Full series patterns that only the filter uses, or with a tag condition all of its own. Empty in ALIGN BY DEVICE. */
  readonly filterPatterns: readonly string[];
  readonly range: TimeRange;
  /** The part of the WHERE clause that must still be evaluated within the range. */
  readonly predicate: Predicate | undefined;
  /** True if replicas send only raw rows, which the coordinator filters and aggregates. */
  readonly runsOnCoordinator: boolean;
  /** The full patterns of each comparison in the predicate. Empty with ALIGN BY DEVICE, which uses measurements. */
  readonly compared: readonly (readonly string[])[];
  readonly windows: WindowSpec | undefined;
  /** The windows, and how they continue outside the range. */
  readonly grid: PlannedWindows | undefined;
  /** The groups that may hold series matching any pattern, including the filter patterns. */
  readonly groups: readonly GroupNumber[];
  /** The group that is certain to hold all series of the filter, if there is one. */
  readonly filterGroup: GroupNumber | undefined;
  /** ALIGN BY DEVICE. */
  readonly byDevice: boolean;
  /** True if devices are ordered by FROM path. */
  readonly ordersByFrom: boolean;
  /** GROUP BY LEVEL. */
  readonly levels: readonly number[] | undefined;
  /** GROUP BY TAGS. Series are grouped as with GROUP BY LEVEL, but by the values of these tags. */
  readonly tagKeys: readonly string[] | undefined;
  readonly pathTags: PathTags | undefined;
  /** See `BoundSelect`. */
  readonly keepsMissing?: true;
  readonly held?: HeldAggregation;
  /** See `Fragment`. */
  readonly onlyLastBefore?: bigint;
  /** The paths of FROM, if the columns of relative names need their `Match`. */
  readonly matchedPaths?: readonly string[] | undefined;
  /** True if the filter is only right if no selected device lies below those of FROM. */
  readonly assumesFlat?: boolean | undefined;
  /** Takes the place of `predicate` if the coordinator tests each match. */
  readonly matchFilter?: MatchFilter | undefined;
  /** The patterns of each name that replicas test in each device, without reporting whether any has it. */
  readonly unreportedNames?: readonly (readonly string[])[] | undefined;
}

/** A WHERE clause that the step `compute` applies to each match of FROM. */
export interface MatchFilter {
  /** Its series are the names as written. */
  readonly predicate: Predicate;
  /** For each name, its index among the patterns and filter patterns for each FROM path. A full path has one. */
  readonly patterns: ReadonlyMap<string, readonly number[]>;
}

/** The item of the columns that only a `MatchFilter` reads. */
export const FILTER_ITEM = -5;

/** The part of a query that one data group runs. */
export interface Fragment extends AskedProperties {
  /** Full patterns of the selected series; for SHOW and COUNT, patterns of paths. */
  readonly patterns: readonly string[];
  /** Full series patterns that only the filter reads. */
  readonly filterPatterns: readonly string[];
  readonly range: TimeRange;
  readonly predicate: Predicate | undefined;
  /** With ALIGN BY DEVICE, rows are sent device by device, and the predicate refers to measurements. */
  readonly byDevice: boolean;
  readonly descending: boolean;
  readonly maxMemoryBytes: number;
  /** The user who is charged for that memory. */
  readonly user?: string | undefined;
  /** The TTL cutoffs. Expired points are not read. */
  readonly expired: readonly Expired[];
  /** The replica behaves as if it had only the series in these subtrees. If undefined, all series are visible. */
  readonly visible: readonly string[] | undefined;
  /**
   * Rows are sent as blocks of at most this encoder version, which costs CPU at both ends and takes an eighth of the
   * bytes. If undefined, rows are sent unencoded.
   */
  readonly compact: EncoderVersion | undefined;
  /** Asks the replica for the creation order of the series. */
  readonly numbersSeries: boolean;
  /** Asks the replica to count the blocks that it reads. */
  readonly countsBlocks: boolean;
  readonly takesPoints?: TakesPoints | undefined;
  /**
   * With `byDevice`, whether the replica sends `DevicesMessage`s. It then names only one device of each kind. For SELECT
   * LAST, whether it may send rows as `LastByDevice`.
   */
  readonly streamsDevices?: boolean;
  readonly pathTags?: PathTags | undefined;
  readonly resumed?: Resumed | undefined;
  readonly held?: HeldAggregation | undefined;
  /**
   * For ascending raw rows without a filter: before this time, only the last point of each series is needed. More may be
   * sent.
   */
  readonly onlyLastBefore?: bigint | undefined;
  /** Replaces `onlyLastBefore`. */
  readonly meters?: RawMeters | undefined;
  readonly operation: Operation;
}

/** A replica's work, in the wire form. */
export type Operation =
  | {
      readonly kind: "raw";
      /**
       * Where the predicate is applied.
       * - `here`: the replica drops the rows that fail it.
       * - `mark`: the replica drops those rows too, but keeps rows without a selected value and appends a BOOLEAN
       *   column, which the coordinator uses to filter the rows of other groups.
       * - `later`: the coordinator filters, so the replica also sends the series that the predicate reads.
       */
      readonly filter: "here" | "mark" | "later";
      readonly offset: number;
      readonly limit: number | undefined;
    }
  | {
      readonly kind: "aggregate";
      readonly items: readonly AggregateItem[];
      readonly windows: WindowSpec | undefined;
      readonly levels: readonly number[] | undefined;
    }
  | SetsOperation
  | { readonly kind: "last" }
  | { readonly kind: "fill"; readonly time: bigint; readonly rules: readonly FillRule[] }
  | { readonly kind: "listSeries" | "listDevices"; readonly limit: number | undefined }
  | { readonly kind: "listChildren" }
  /** Names the first series of each measurement and type, with the count of such series as its `number`. */
  | { readonly kind: "countTypes" }
  /** Counts what a deletion of the patterns would remove. */
  | { readonly kind: "countDeleted"; readonly maxDevices: number }
  /** The same for the output of `encodeRanges`. */
  | { readonly kind: "countDeletedRanges"; readonly maxDevices: number; readonly ranges: string }
  /** Lists the series that a deletion matches. */
  | { readonly kind: "listDeleted" }
  /** Counts those that match only because they lack a tag of older series. */
  | { readonly kind: "countUntagged" }
  /** Lists the values of a tag, or without `key` the keys. */
  | { readonly kind: "listTags"; readonly key: string | undefined; readonly limit: number | undefined }
  /** See `SummaryStatement`. */
  | {
      readonly kind: "summary";
      readonly of: "names" | "tag values" | "series" | "columns";
      readonly keys: readonly string[];
      readonly limit: number | undefined;
    }
  | { readonly kind: "count"; readonly level: number | undefined };

export interface AggregateItem {
  readonly name: AggregateName;
  /** Index into `patterns`. */
  readonly pattern: number;
  /** Index of the item in the SELECT clause. */
  readonly item: number;
}

/** A SELECT plan: the replicas' steps, the merge of their rows, and the coordinator's steps. */
export interface RowsPlan {
  readonly source: Source;
  readonly replicaSteps: readonly ReplicaStep[];
  readonly merge: Merge;
  /** True if the merged rows are in descending time order. */
  readonly descending: boolean;
  readonly steps: readonly Step[];
  /** Another way to compute the first steps, which the coordinator takes for a large fleet. */
  readonly streaming?: Streaming | undefined;
}

/** Replaces the merge of a plan, and its steps up to and including `lastStep`. See `plan/streaming.ts`. */
export type Streaming =
  | { readonly of: "tag sets"; readonly lastStep: TagsStep }
  | { readonly of: "devices"; readonly compute: ComputeStep; readonly lastStep: AggregateLevelsStep };

/** `time` yields one row per timestamp, `path` one row per series, and `device` a partition for each device. */
export type Merge = { readonly by: "time" | "path" } | DevicesMerge | SetsMerge | ResultsMerge;

interface DevicesMerge {
  readonly by: "device";
  /** Set if the devices are streamed even for a caller that asks for their list. */
  readonly alwaysStreams?: true;
}

/** Yields a partition for each tag set. */
export interface SetsMerge {
  readonly by: "tag set";
  /** The source has those of the items that are not tags. */
  readonly items: readonly SelectItem[];
  readonly operation: SetsOperation;
}

/** An inner query whose result an outer one reads. */
export interface ResultInput {
  readonly select: BoundSelect;
  readonly plan: Plan;
  readonly shift?: TimeShift | undefined;
  /** True if the input has a row for each device of a group, and the join adds up their values. */
  readonly addsDevices?: boolean;
}

/** What the names in an outer query refer to. */
export type ResultNames =
  /** The columns of a SQL subquery. With `levels`, the key `Level` is derived from its devices. */
  | { readonly of: "columns"; readonly levels: readonly number[] | undefined }
  /** The items of the queries into which a statement was split. */
  | { readonly of: "operands"; readonly operands: ReadonlyMap<string, OperandPlace> }
  /** The fields and tags of InfluxQL's subqueries, each of which may lack them. */
  | { readonly of: "fields" };

/** Reads the rows of other plans instead of those of replicas. */
export interface ResultsMerge {
  readonly by: "results";
  readonly inputs: readonly ResultInput[];
  readonly names: ResultNames;
  readonly items: readonly { readonly text: string; readonly alias: string | undefined; readonly isTag?: boolean }[];
  /** If true, rows with the same partition and time become one. Otherwise the inputs are interleaved. */
  readonly joins: boolean;
  /** If true, partitions that become one follow each other, instead of being sorted by time. */
  readonly keepsOrder?: boolean;
  readonly descending?: boolean;
  readonly reversesSets?: boolean;
  /** The columns that form the partitions. The first `resultKeys` of them also partition the outer query's result. */
  readonly keys: readonly string[];
  readonly resultKeys: number;
  readonly needsTimeOrder: boolean;
  /** Later rows are dropped, because the step `hold` expects none after its range. */
  readonly lastTime?: bigint | undefined;
  /** The function or clause that needs each partition to be one series, if there is one. */
  readonly perSeriesPart: string | undefined;
}

/** What the partitions of a result are: devices, or the tag sets of these keys. */
export type PartitionKey = "device" | readonly string[];

export interface Plan extends RowsPlan {
  /** Undefined if the last step yields a single partition. */
  readonly partitionKey: PartitionKey | undefined;
  readonly answer: Pick<ResultSet, "hasTime" | "descending" | "timesOrdered" | "operation">;
}

/** Keeps the rows that satisfy the source's predicate. */
interface FilterStep {
  readonly kind: "filter";
}

/** Aggregates series into one row, or one per window. With `levels`, it yields partial results to be folded. */
export interface WindowsStep {
  readonly kind: "windows";
  readonly items: readonly AggregateItem[];
  readonly windows: WindowSpec | undefined;
  readonly levels: readonly number[] | undefined;
  readonly descending: boolean;
}

export interface LimitStep {
  readonly kind: "limit";
  readonly offset: number;
  readonly limit: number | undefined;
}

/** A step that runs on the replicas. `wire/fragment.ts` converts these steps to their wire form. */
export type ReplicaStep =
  | FilterStep
  /** Marks the timestamps at which the predicate holds. Runs only in the group that has all its series. */
  | { readonly kind: "mark" }
  | WindowsStep
  | LimitStep
  /** Finds the last point of each series. */
  | { readonly kind: "lastPoints" }
  /** Produces one row at `time`, filled from the surrounding points. */
  | { readonly kind: "fillAt"; readonly time: bigint; readonly rules: readonly FillRule[] };

/** An expression over the columns that were read. It yields one column per combination of its operands' columns that agree in their `Match`. */
export interface ComputedItem {
  readonly expression: Expression;
  /** The index of the item that was read for each operand, in order of appearance. */
  readonly operands: readonly number[];
  readonly alias: string | undefined;
  /** True if the item serves later steps and does not appear in the result. */
  readonly isHidden: boolean;
  /** The type to assume for a series that no device has. Defaults to the type of its column. */
  readonly typeIfMissing?: SeriesTypeName;
  /** If set, the item is null in the rows that a `hold` step has inserted. */
  readonly isOnlyAtPoints?: boolean;
  /** If set, a device that lacks some of the operands has a column too, in which they are null. */
  readonly allowsMissingOperands?: boolean;
  /** An earlier item. This one has no relative name, and is repeated for each match of that one, in its rows. */
  readonly followsItem?: number | undefined;
}

/** Replaces points with held values, and drops the rows before the range. */
export interface HoldStep {
  readonly kind: "hold";
  /** By item. An item without one keeps its points. */
  readonly holdings: readonly (Holding | undefined)[];
  readonly timeline: TimelineSpec;
  /** If set, the interval at this time has the length 0. See `SelectParameters.lastPoint`. */
  readonly lastPoint?: bigint | undefined;
  /** The reference series, which are first joined to each device. With `isSampled`, they matter only in its own rows. */
  readonly references?: { readonly paths: readonly string[]; readonly isSampled: boolean };
}

/** Converts durations to seconds, and divides each rate by the part of its window that is within `range`. */
export interface SecondsStep {
  readonly kind: "seconds";
  readonly ticksPerSecond: number;
  readonly range: TimeRange;
  readonly windows: WindowSpec | undefined;
  /** If set, these replace the range. See `SelectParameters.rateSpans`. */
  readonly rateSpans?: ReadonlyMap<string, number> | undefined;
}

export interface ComputeStep {
  readonly kind: "compute";
  readonly items: readonly ComputedItem[];
  /** The item that filters rows. It holds for a match if all the item's columns within that are true. */
  readonly condition?: number;
  /** Set if the step applies the WHERE clause: its condition, or the source's `matchFilter`. */
  readonly isWhere?: true;
  /** True if the rows are points, and not windows. Each match then has only the rows in which it has a point. */
  readonly ofPoints?: boolean;
  /** Whether to drop input rows that have values only in the condition's series. */
  readonly needsSelectedValue?: boolean;
  /** Whether to drop rows in which all result columns are null, other than those of constants and `tagItems`. */
  readonly needsValue: boolean;
  /** The input items that are tags. */
  readonly tagItems?: readonly number[];
  /** If set, a step without result columns still yields its rows. Otherwise the query has found nothing. */
  readonly allowsNoColumns?: boolean;
  /** False if the rows have no timestamps, so that `time` is null. */
  readonly hasTime?: boolean;
  /** True if the rows descend in time. */
  readonly descending?: boolean;
  /**
   * True if a partition interleaves the rows of several devices, so that times may repeat. Functions of preceding rows
   * then follow the order of the rows, and functions of a whole series are not supported.
   */
  readonly isInterleaved?: boolean;
}

/** Reverses the time order of each partition. Rows of one time keep their order. */
export interface ReverseStep {
  readonly kind: "reverse";
  /** If set, only this many first rows of each reversed partition are needed. */
  readonly maxRows?: number | undefined;
}

/** Adds a row of nulls for each window in which a partition has no row. */
export interface EmptyWindowsStep {
  readonly kind: "emptyWindows";
  readonly windows: WindowSpec;
  /** Empty windows that end before this time get no row. */
  readonly from: bigint;
  /** If true, neither do those before the first point of a partition. */
  readonly startsAtFirstPoint: boolean;
  /** The items that have one value in each partition, which the added rows repeat. */
  readonly keyItems?: readonly number[];
  readonly descending: boolean;
  /** If set, only this many first rows of each partition are needed. */
  readonly maxRows: number | undefined;
}

/** Applies FILL to each partition. */
export interface FillStep {
  readonly kind: "fill";
  readonly items: readonly FillItem[];
  /** The items whose columns keep their nulls, such as counts. */
  readonly unfilled: readonly number[];
  /** If true, the previous value is in a following row. */
  readonly descending: boolean;
  /** The steps that compute the window columns. Undefined if they cannot be rerun outside the range. */
  readonly windowSteps: readonly Step[] | undefined;
  readonly lookBack?: LookBack | undefined;
  /** If true, a column that a constant fills no longer counts as missing. */
  readonly definesMissing: boolean;
}

/** Where FILL(previous) searches for the values from before the range of WHERE. */
export interface LookBack {
  readonly select: BoundSelect;
  /** By `RowColumn.item`, including the hidden ones. */
  readonly items: readonly Expression[];
  /** The keys of the partitions, if these are tag sets. */
  readonly keys: readonly string[];
  /** The earlier times that the rest of WHERE allows. */
  readonly range: TimeRange;
}

/** Keeps the partitions [offset, offset + limit). */
export interface LimitPartitionsStep extends Omit<LimitStep, "kind"> {
  readonly kind: "limitPartitions";
  /** If set, the partitions of this plan are counted instead of those of the input. They ascend. */
  readonly counted: RowsPlan | undefined;
  /** True if the keys of the input's partitions descend. */
  readonly descending: boolean;
}

/** An aggregate of computed columns. */
export interface AggregateOfComputed {
  readonly name: AggregateName;
  /** The function name as it appears in column names. */
  readonly called: string;
  /** Set if the call stands for a group key, or for `__endTime`. */
  readonly role?: "key" | "end" | undefined;
  /** If true, only inputs of the same device are combined. */
  readonly isPerDevice?: boolean;
  /** Items of the preceding compute step. */
  readonly inputs: readonly number[];
  readonly parameters: ReadonlyMap<string, string>;
  /** The parameters as column names show them, if that differs from `"name"="value"`. */
  readonly shownParameters?: readonly string[] | undefined;
  /** The argument as written, for a function that takes all series of a path together (`count_time`). */
  readonly text: string | undefined;
}

/** A key of GROUP BY or DISTINCT. The clause and the names of its series are for messages. */
export interface GroupKey {
  /** An item of the preceding compute step. */
  readonly item: number;
  readonly clause: string;
  readonly names: readonly string[];
}

/** Aggregates computed columns into one row, or one per window. */
export interface AggregateStep {
  readonly kind: "aggregate";
  readonly items: readonly AggregateOfComputed[];
  readonly windows: WindowSpec | RowWindows | undefined;
  /** The item of the preceding compute step that determines the boundaries of data-driven windows. */
  readonly decider: number | undefined;
  /** If set, each combination of their values has its own rows. Except for episodes, the input may be in any order. */
  readonly keys?: readonly GroupKey[] | undefined;
  /** With `keys`: the input has a partition per device, and those that agree in this many first keys share groups. */
  readonly partitionKeys?: number | undefined;
  /** An episode that begins at this time has a row, although it has no length. See `HoldStep`. */
  readonly lastPoint?: bigint | undefined;
  /** If set, only windows with rows get a row, in ascending order. */
  readonly isSparse?: boolean;
  readonly descending: boolean;
  readonly oneDevice?: OneDeviceRule | undefined;
}

/** A part of a statement that is refused if FROM has several matches. */
export interface OneDeviceRule {
  readonly part: string;
  /** True if WHERE tests each device. The wildcards of a name then count like those of FROM. */
  readonly isFiltered: boolean;
}

/** The GROUP BY LEVEL variant, which combines columns with the same level name. */
export interface AggregateLevelsStep extends AggregateStep {
  readonly windows: WindowSpec | undefined;
  readonly levels: readonly number[];
  /** The expression of each computed item, from which the column names are derived. */
  readonly computed: readonly Expression[];
}

/** Pivots the columns of GROUP BY TAGS into rows. */
export interface TagsStep {
  readonly kind: "tags";
  readonly keys: readonly string[];
  /** One entry per item. */
  readonly aliases: readonly (string | undefined)[];
}

/** The columns that a clause refers to. */
export interface PlannedColumn {
  readonly item: number;
  /** The reference as written, for error messages. */
  readonly text: string;
}

/** An ORDER BY key: the time, the column of an item, or a column identified by name, such as `device`. */
export interface PlannedKey {
  readonly by: "time" | PlannedColumn | { readonly name: string };
  readonly descending: boolean;
  readonly nullsFirst: boolean;
}

/** A step that the coordinator applies to the merged rows. `coordinator/execute.ts` has the operator of each kind. */
export type Step =
  | FilterStep
  | WindowsStep
  | LimitStep
  /** Folds the partial aggregates of all groups by level. */
  | { readonly kind: "level" }
  | TagsStep
  /** Adds notes about paths that matched no series. */
  | { readonly kind: "notes" }
  /** Adds the notes of ALIGN BY TAGS, before a sort dissolves the tag sets. */
  | { readonly kind: "setNotes"; readonly select: BoundSelect }
  /** Arranges the result columns in the order of the SELECT clause. */
  | { readonly kind: "columns"; readonly levels: readonly number[] | undefined }
  /** Like `columns`, but for ALIGN BY DEVICE: one column per measurement. */
  | {
      readonly kind: "measurements";
      /** True if devices without rows are listed, with their series. See `PartitionedBatch.series`. */
      readonly listsSeries: boolean;
      /** True if devices are ordered by FROM path. */
      readonly ordersByFrom: boolean;
    }
  | HoldStep
  | SecondsStep
  /** Joins the tag sets that agree in their first `keys` values, and may sort the rows of each by time. */
  | {
      readonly kind: "regroup";
      readonly keys: number;
      readonly sorts: boolean;
      readonly descending?: boolean;
      /** If set, only this many first rows of each sorted set are needed. */
      readonly maxRows?: number | undefined;
    }
  | ComputeStep
  | ReverseStep
  | AggregateStep
  | AggregateLevelsStep
  /** Produces the rows of SELECT LAST. */
  | {
      readonly kind: "last";
      readonly names: readonly string[];
      /** Omits series whose last point is after this time. */
      readonly until: bigint | undefined;
      readonly ordersNames: boolean;
      /** Adds a hidden numeric column for ORDER BY, because values do not sort correctly as text. */
      readonly numbersValues: boolean;
    }
  /** Applies SLIMIT and SOFFSET. With `needsValue`, also drops rows in which all remaining columns are null. */
  | {
      readonly kind: "choose";
      readonly offset: number;
      readonly limit: number | undefined;
      readonly needsValue: boolean;
      /** The items in ORDER BY. Their columns are kept as hidden columns if SLIMIT excludes them. */
      readonly sortedBy: readonly number[];
      /** The keys of GROUP BY, which stay and are not counted. */
      readonly keyItems?: readonly number[];
    }
  | FillStep
  | EmptyWindowsStep
  /** Replaces the nulls of counts with 0. */
  | { readonly kind: "zeroCounts" }
  | { readonly kind: "pick"; readonly pick: RowPick; readonly windows: WindowSpec | undefined }
  | LimitPartitionsStep
  /** Applies LIMIT and OFFSET to each partition. With `isSingle` there is only one, so reading stops at the limit. */
  | {
      readonly kind: "limitEach";
      readonly offset: number;
      readonly limit: number | undefined;
      readonly isSingle: boolean;
    }
  /** Sets the time of each partition's only row to a constant, or to the value of an item. */
  | { readonly kind: "rowTime"; readonly time: bigint | { readonly item: number } }
  /** Prepends the Device or tag columns, and joins all partitions into one. */
  | { readonly kind: "keyColumns"; readonly key: PartitionKey }
  /** Applies WITHOUT NULL to the columns of `items`, or to all result columns if that is undefined. */
  | {
      readonly kind: "withoutNull";
      readonly quantifier: "any" | "all";
      readonly items: readonly PlannedColumn[] | undefined;
      /** The keys of GROUP BY, which are checked only if `items` names them. */
      readonly keyItems?: readonly number[];
    }
  | { readonly kind: "sort"; readonly keys: readonly PlannedKey[]; readonly maxRows: number | undefined }
  /** Removes the hidden columns. */
  | { readonly kind: "hide" };

/** The stream of rows that passes from one step to the next. */
export interface Rows {
  readonly columns: readonly RowColumn[];
  /** Each is a `PartitionedBatch`, unless all rows belong to one partition. See `partitioned`. */
  readonly batches: AsyncGenerator<ColumnBatch>;
  /** Set if no series matched, in which case the remaining steps are skipped. */
  readonly foundNothing?: true;
  /** SELECT LAST: the batch has the points of `names`, in final order. With `staysApart`, the client joins them. */
  readonly last?: { readonly names: LastNames; readonly staysApart: boolean };
  /** With ALIGN BY DEVICE, the per-device streams, until the `measurements` step combines them. */
  readonly devices?: readonly DeviceRows[];
  /** Set if replicas stream their devices. `devices` then has only one device of each kind, and no rows. */
  readonly runs?: AsyncGenerator<readonly MergedRun[]>;
  /** With ALIGN BY DEVICE, the devices in result order, including those without rows. */
  readonly aligned?: readonly DeviceSeries[];
}

/** A device and its rows as received from its group. Devices must be read in order. */
export interface DeviceRows extends DeviceSeries {
  readonly group: GroupNumber;
  next(): Promise<RowsMessage | undefined>;
}

/** A column of an intermediate result, identified by item, function and key. */
export interface KeyedColumn {
  /** The aggregate function, or undefined for the raw values of a series. */
  readonly aggregate: AggregateName | undefined;
  /** The SELECT item that the column belongs to, or WHOLE if it is shared by all items. */
  readonly item: number;
  /** The series path, its level name with GROUP BY LEVEL, or its measurement with ALIGN BY DEVICE. */
  readonly key: string;
  readonly type: SeriesType;
}

/**
 * The path that FROM stands for in a column. It also has that of each wildcard in the device part of the column's name,
 * keyed by the name up to there. A column of full paths has no match, and agrees with all.
 */
export type Match = ReadonlyMap<string, string>;

export type OperandColumn = Pick<RowColumn, "item" | "key" | "series" | "operands" | "source" | "isMissing">;

export interface RowColumn extends KeyedColumn {
  readonly name: string;
  /** The series whose values the column holds. */
  readonly series?: ResolvedSeries;
  /** The index of the FROM path, or combination of FROM paths, that the column belongs to. Defaults to 0. */
  readonly prefix?: number;
  readonly match?: Match | undefined;
  /** For the held values of one of several matches, the position of a column with the series' points. */
  readonly pointsAt?: number;
  /** True for a DOUBLE column in which some devices have FLOAT values. */
  readonly hasFloats?: boolean | undefined;
  /** The columns that this one is computed from. */
  readonly operands?: readonly OperandColumn[];
  /** True if a device needs the first operand to have a result. Otherwise any operand is enough. */
  readonly needsFirstOperand?: boolean | undefined;
  /** For an aggregate over several series, the name that stands for them, such as their level name. */
  readonly source?: string;
  /** With ALIGN BY DEVICE, true if no device has this series. The column is then all null, of undetermined type. */
  readonly isMissing?: boolean;
  /** True if the column serves later steps and does not appear in the result. */
  readonly isHidden?: boolean;
  /** True for the Device column, and for the tags that identify a tag set. */
  readonly isPartitionKey?: boolean;
}
