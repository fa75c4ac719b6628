import type { GroupNumber } from "@ringtide/common";
import type { Expired, TimeRange } from "@ringtide/engine";
import type { AggregateName, Comparison, Expression, FillItem, Literal, RowWindows } from "@ringtide/sql";
import type { ColumnBatch, EncoderVersion, LastNames, SeriesType, SeriesTypeName } from "@ringtide/tsfile";
import type { AnswerStyle, ResultSet } from "./api.ts";
import type { AskedProperties } from "./asked-properties.ts";
import type { FillRule } from "./fill-rule.ts";
import type { SentNames, TakesPoints } from "./last-points.ts";
import type { PlannedWindows, WindowSpec } from "./window-spec.ts";

/** A series that a group has for the fragment's patterns. */
export interface ResolvedSeries {
  /** Device and measurement joined. Made once, because it is used to compare, sort and show series. */
  readonly path: string;
  readonly device: string;
  readonly measurement: string;
  readonly type: SeriesType;
  /**
   * The patterns that the series matches: indexes into `patterns`, and from patterns.length on into `filterPatterns`.
   */
  readonly patterns: readonly number[];
  /** Series that were created later have a higher number. Only where the fragment asks for it. */
  readonly number?: number;
  /** The path of the series, if `measurement` is its alias. */
  readonly storedPath?: string;
  /** GROUP BY TAGS: its values for the keys, as a list in JSON. It takes the place of its name by level. */
  readonly tags?: string;
}

/** One function of one series: a column of an aggregate's answer. */
export interface AggregateColumn {
  readonly name: AggregateName;
  /** The item of the SELECT clause that the column is a part of; WHOLE for a finished value that serves all items. */
  readonly item: number;
  /** Index into the series that the answer named; in ALIGN BY DEVICE, into the series of the device. */
  readonly series: number;
  readonly type: SeriesType;
}

export const WHOLE = -1;

export interface RowsMessage {
  readonly kind: "rows";
  /** In ALIGN BY DEVICE, the number of the device among the group's devices in path order. Else 0. */
  readonly device: number;
  /**
   * The names of the columns. They come with the first rows of an aggregate (in ALIGN BY DEVICE: of each device) when
   * the fragment asks for them.
   */
  readonly columns: readonly AggregateColumn[] | undefined;
  readonly batch: ColumnBatch;
  /** The batch has last points without their names. */
  readonly named?: SentNames;
}

/** The resolved series of one device. */
export interface DeviceSeries {
  readonly device: string;
  readonly series: readonly ResolvedSeries[];
}

/**
 * A WHERE clause as operators run it. `not` is pushed into the leaves, and times are fixed. Series are full paths, or
 * measurements of the device in ALIGN BY DEVICE. A comparison is false at a time at which its series has no value. When a
 * leaf stands for several series, the comparison must hold for `every` one of them, or for `some` where a `not` has
 * inverted the leaf.
 */
export type Predicate =
  | { readonly kind: "and" | "or"; readonly operands: readonly Predicate[] }
  | { readonly kind: "time"; readonly comparison: Comparison; readonly time: bigint }
  | { readonly kind: "timeIn"; readonly times: readonly bigint[]; readonly negated: boolean }
  | {
      readonly kind: "value";
      readonly series: readonly string[];
      readonly quantifier: Quantifier;
      readonly comparison: Comparison;
      readonly literal: Literal;
    }
  | {
      readonly kind: "valueIn";
      readonly series: readonly string[];
      readonly quantifier: Quantifier;
      readonly literals: readonly Literal[];
      readonly negated: boolean;
    }
  | ExpressionLeaf;

/** Holds where the expression is true, for `every` combination of the series of its operands, or for `some`. */
export interface ExpressionLeaf {
  readonly kind: "expression";
  readonly expression: Expression;
  /** The series of each operand, in the order in which they stand. */
  readonly operands: readonly (readonly string[])[];
  readonly quantifier: Quantifier;
}

type Quantifier = "every" | "some";

/** An item of the SELECT clause. */
export interface PlannedItem {
  readonly aggregate: AggregateName | undefined;
  /** The name of the function in the result's columns. */
  readonly called: string;
  /** As written: ALIGN BY DEVICE names columns after it. */
  readonly text: string;
  readonly alias: string | undefined;
  /** Indexes into the plan's patterns, one for each FROM prefix. */
  readonly patterns: readonly number[];
}

/** What a SELECT reads: paths are joined, and times are fixed. */
export interface Source {
  readonly answers: AnswerStyle;
  readonly items: readonly PlannedItem[];
  /** Full series patterns, without duplicates. */
  readonly patterns: readonly string[];
  /** Full series patterns that only the filter uses. Empty in ALIGN BY DEVICE. */
  readonly filterPatterns: readonly string[];
  readonly range: TimeRange;
  /** The part of the WHERE clause that is left to check inside the range. */
  readonly predicate: Predicate | undefined;
  /** Replicas only send rows. The asked node filters and aggregates them. */
  readonly isDoneAbove: boolean;
  /** The series of each comparison in it, as full patterns. Empty in ALIGN BY DEVICE, where it names measurements. */
  readonly compared: readonly (readonly string[])[];
  readonly windows: WindowSpec | undefined;
  /** The windows, and how they continue outside the range. */
  readonly grid: PlannedWindows | undefined;
  /** Groups that can have series of any of the patterns, including those of the filter. */
  readonly groups: readonly GroupNumber[];
  /** The group that certainly has all series of the filter, if there is one. */
  readonly filterGroup: GroupNumber | undefined;
  /** ALIGN BY DEVICE. */
  readonly byDevice: boolean;
  /** Devices come in the order of the FROM paths. */
  readonly ordersByFrom: boolean;
  /** GROUP BY LEVEL. */
  readonly levels: readonly number[] | undefined;
  /** GROUP BY TAGS. Series are joined as by level, but by the values of these tags. */
  readonly tagKeys: readonly string[] | undefined;
}

/** The part of a query that one data group runs. */
export interface Fragment extends AskedProperties {
  /** Full patterns of the selected series; for SHOW and COUNT, patterns of paths. */
  readonly patterns: readonly string[];
  /** Full series patterns that only the filter reads. */
  readonly filterPatterns: readonly string[];
  readonly range: TimeRange;
  readonly predicate: Predicate | undefined;
  /** ALIGN BY DEVICE: rows come one device after the other, and the predicate names measurements. */
  readonly byDevice: boolean;
  readonly descending: boolean;
  readonly maxMemoryBytes: number;
  /** Expired points, which are not read. */
  readonly expired: readonly Expired[];
  /** The replica answers as if it had only the series at and below these paths. Undefined: all that it has. */
  readonly visible: readonly string[] | undefined;
  /**
   * Rows travel as blocks of this encoder version or an earlier one. Blocks have an eighth of the bytes, for some work
   * at both ends. Undefined: rows travel as they lie in memory.
   */
  readonly compact: EncoderVersion | undefined;
  /** The replica names the columns of an aggregate. Replicas of the first release cannot. */
  readonly namesColumns: boolean;
  /** The replica says in which order the series were created. Replicas of the first release cannot. */
  readonly numbersSeries: boolean;
  /** The replica says how many blocks it has read. Replicas know it from cluster version 3 on. */
  readonly countsBlocks: boolean;
  readonly takesPoints?: TakesPoints | undefined;
  readonly operation: Operation;
}

/** What a replica does, in the form that all nodes know. */
export type Operation =
  | {
      readonly kind: "raw";
      /**
       * `here`: the replica leaves out rows that fail the predicate. `mark`: the same, but rows without a selected
       * value stay, and a last BOOLEAN column says that the row has passed. The coordinator uses that for the rows of
       * other groups. `later`: the coordinator filters, so the replica also sends the series of the filter.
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
  | { readonly kind: "last" }
  | { readonly kind: "fill"; readonly time: bigint; readonly rules: readonly FillRule[] }
  | { readonly kind: "listSeries" | "listDevices"; readonly limit: number | undefined }
  | { readonly kind: "listChildren" }
  | { readonly kind: "count"; readonly level: number | undefined };

export interface AggregateItem {
  readonly name: AggregateName;
  /** Index into `patterns`. */
  readonly pattern: number;
  /** Number of the item in the SELECT clause. */
  readonly item: number;
}

/** A SELECT as data: what replicas do, how their rows come together, and what the asked node does with them. */
export interface RowsPlan {
  readonly source: Source;
  readonly below: readonly StepBelow[];
  /** `time`: one row for each time. `path`: a row for each series. `device`: the rows of one device after the other. */
  readonly merge: "time" | "path" | "device";
  /** True when the merged rows begin with the last time. */
  readonly descending: boolean;
  readonly above: readonly Step[];
}

export interface Plan extends RowsPlan {
  readonly answer: Pick<ResultSet, "hasTime" | "descending" | "timesOrdered" | "operation">;
}

/** Leaves the rows for which the condition of the source holds. */
interface FilterStep {
  readonly kind: "filter";
}

/** Functions of the series: one row, or one for each window. With a level, they are parts that are still to be folded. */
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

/** What replicas do. `wire/fragment.ts` has the form in which it travels. */
export type StepBelow =
  | FilterStep
  /** Marks the times at which the condition holds. Only the group that has all series of the condition does so. */
  | { readonly kind: "mark" }
  | WindowsStep
  | LimitStep
  /** The last point of each series. */
  | { readonly kind: "lastPoints" }
  /** One row at that time, with values from the points around it. */
  | { readonly kind: "fillAt"; readonly time: bigint; readonly rules: readonly FillRule[] };

/** Columns that are computed from those of what was read: one for each combination of the columns of its operands. */
export interface ComputedItem {
  readonly expression: Expression;
  /** For each operand of the expression, in the order in which they stand: the item that was read for it. */
  readonly operands: readonly number[];
  readonly alias: string | undefined;
  /** Later steps use it, and the result does not show it. */
  readonly isHidden: boolean;
  /** The type of a series that no device has. Left out: that of its column. */
  readonly typeIfMissing?: SeriesTypeName;
}

export interface ComputeStep {
  readonly kind: "compute";
  readonly items: readonly ComputedItem[];
  /** The item that has to be true, in all of its columns. Other rows are left out. */
  readonly condition?: number;
  /** The condition is that of WHERE. Rows that only its own series have are left out, too. */
  readonly isWhere?: true;
  /** Rows in which no column of the result has a value are left out. Constants do not count. */
  readonly needsValue: boolean;
}

/** Puts rows that ascend in time into descending order. */
export interface TurnStep {
  readonly kind: "turn";
  /** Only so many of the last rows are needed. Left out: all. */
  readonly mostRows?: number;
}

/** An aggregate of computed columns. */
export interface AggregateOfComputed {
  readonly name: AggregateName;
  /** The name of the function in the result's columns. */
  readonly called: string;
  /** Items of the compute step before. */
  readonly inputs: readonly number[];
  readonly parameters: ReadonlyMap<string, string>;
  /** What stands between the parentheses, if that is a name for several series. */
  readonly text: string | undefined;
}

/** Aggregates of computed columns: one row, or one for each window. */
export interface AggregateStep {
  readonly kind: "aggregate";
  readonly items: readonly AggregateOfComputed[];
  readonly windows: WindowSpec | RowWindows | undefined;
  /** The item of the compute step before that decides where windows of rows end. */
  readonly decider: number | undefined;
  readonly descending: boolean;
}

/** GROUP BY LEVEL: the columns with the same name at the levels are joined. */
export interface AggregateLevelsStep extends AggregateStep {
  readonly windows: WindowSpec | undefined;
  readonly levels: readonly number[];
  /** What the columns are computed from, by item. Their names are made of it. */
  readonly computed: readonly Expression[];
}

/** The columns that a clause names. */
export interface PlannedColumn {
  readonly item: number;
  /** As written, for messages. */
  readonly text: string;
}

/** A key of ORDER BY: the time, the column of an item, or one that has the name of the key, such as `device`. */
export interface PlannedKey {
  readonly by: "time" | PlannedColumn | { readonly name: string };
  readonly descending: boolean;
  readonly nullsFirst: boolean;
}

/** What the asked node does with the merged rows. Each kind has a file in `operators`. */
export type Step =
  | FilterStep
  | WindowsStep
  | LimitStep
  /** Folds the parts of all groups by level. */
  | { readonly kind: "level" }
  /** Makes rows of the columns of GROUP BY TAGS. `aliases` are those of the items. */
  | { readonly kind: "tags"; readonly keys: readonly string[]; readonly aliases: readonly (string | undefined)[] }
  /** Adds remarks on names that found nothing. */
  | { readonly kind: "notes" }
  /** The columns of the result, in the order of the SELECT clause. */
  | { readonly kind: "columns"; readonly levels: readonly number[] | undefined; readonly hasTime: boolean }
  /** The same with ALIGN BY DEVICE: a column for each measurement. */
  | {
      readonly kind: "measurements";
      readonly items: readonly AggregateItem[];
      readonly hasTime: boolean;
      /** Devices come in the order of the FROM paths. */
      readonly ordersByFrom: boolean;
    }
  | ComputeStep
  | TurnStep
  | AggregateStep
  | AggregateLevelsStep
  /** The rows of SELECT LAST. */
  | {
      readonly kind: "last";
      readonly names: readonly string[];
      /** Leaves out series whose last point is later. */
      readonly until: bigint | undefined;
      readonly ordersNames: boolean;
      /** Adds a hidden column, by which values can be put in order: their texts cannot. */
      readonly numbersValues: boolean;
    }
  /** SLIMIT and SOFFSET. With `needsValue`, rows without a value in any column that is left are left out, too. */
  | {
      readonly kind: "choose";
      readonly offset: number;
      readonly limit: number | undefined;
      readonly needsValue: boolean;
      /** Items that ORDER BY names. Where their columns are not chosen, they stay, hidden. */
      readonly sortedBy: readonly number[];
    }
  /** Columns of the items in `counts` are not filled. */
  | {
      readonly kind: "fill";
      readonly items: readonly FillItem[];
      readonly counts: readonly number[];
      readonly descending: boolean;
      /** What makes the columns of windows. Undefined: it cannot be repeated for windows outside of the range. */
      readonly above: readonly Step[] | undefined;
    }
  /** Looks at the columns of these items. Undefined: at all columns of the result. */
  | {
      readonly kind: "withoutNull";
      readonly quantifier: "any" | "all";
      readonly items: readonly PlannedColumn[] | undefined;
    }
  | { readonly kind: "sort"; readonly keys: readonly PlannedKey[]; readonly mostRows: number | undefined }
  /** Leaves out the hidden columns. */
  | { readonly kind: "hide" };

/** Rows on their way to the client. */
export interface Rows {
  readonly columns: readonly RowColumn[];
  readonly batches: AsyncGenerator<ColumnBatch>;
  /** No series was found, so no further step has anything to do. */
  readonly foundNothing?: true;
  /** SELECT LAST: the batch has the points of these names, in their final order. `staysApart`: up to the client. */
  readonly last?: { readonly names: LastNames; readonly staysApart: boolean };
  /** With ALIGN BY DEVICE, until `measurements` has made one stream of them. */
  readonly devices?: readonly DeviceRows[];
  /** With ALIGN BY DEVICE, the devices in the order of their rows, also those without any. */
  readonly aligned?: readonly DeviceSeries[];
}

/** A device, and its rows as its group sends them. Devices have to be read in their order. */
export interface DeviceRows extends DeviceSeries {
  readonly group: GroupNumber;
  next(): Promise<RowsMessage | undefined>;
}

/** A column of a partial result, found by item, function and key. */
export interface KeyedColumn {
  /** Undefined: the values of a series. */
  readonly aggregate: AggregateName | undefined;
  /** The item of the SELECT clause that the column is a part of; WHOLE: it serves all items. */
  readonly item: number;
  /** The path of the series; in GROUP BY LEVEL its name by level; in ALIGN BY DEVICE its measurement. */
  readonly key: string;
  readonly type: SeriesType;
}

export interface RowColumn extends KeyedColumn {
  readonly name: string;
  /** The series that the column has the values of. */
  readonly series?: ResolvedSeries;
  /** It is no column of the batches, but collected from some. */
  readonly collected?: {
    readonly name: AggregateName;
    /** Positions of the columns. */
    readonly inputs: readonly number[];
    readonly parameters: ReadonlyMap<string, string>;
  };
  /** The number of the path after FROM, or of the combination of paths, that the column belongs to. Left out: 0. */
  readonly prefix?: number;
  /** What it is computed from. */
  readonly operands?: readonly Pick<KeyedColumn, "item" | "key">[];
  /** ALIGN BY DEVICE: no device has such a series, so there is no value, and the type is open. */
  readonly isMissing?: boolean;
  /** Later steps use it, and the result does not show it. */
  readonly isHidden?: boolean;
  /** Its values say nothing of whether there is a row. */
  readonly isConstant?: boolean;
}
