import type { BoundValue, DoubtfulBound, DroppedOwner, PolicyChange, Precision } from "@ringtide/common";
import type { TypeName } from "../catalogue/data-types.ts";
import type { Comparison, FunctionName } from "../catalogue/functions.ts";
import type { Syntax } from "../syntax.ts";
import type { AccessStatement, TokenStatement } from "./access-statements.ts";
import type { SchemaSearch } from "./search.ts";
import type {
  AlterDeviceStatement,
  AlterTimeseriesStatement,
  CreateTimeseriesStatement,
  WidenTimeseriesStatement,
} from "./series-statements.ts";
import type { Summary } from "./summary.ts";
import type { AlignByTags } from "./tag-sets.ts";
import type { TemplateChange, TemplateListing } from "./template-statements.ts";

export type * from "./access-statements.ts";
export type { SchemaSearch, SearchTerms } from "./search.ts";

export type * from "./series-statements.ts";
export type * from "./template-statements.ts";

/** A range of the statement's text, for error messages. Offset and length are in UTF-16 code units. */
export interface Place {
  readonly offset: number;
  readonly length: number;
}

/** The place of a part that the statement's text does not have, as in a tree that a program has built. */
export const NOWHERE: Place = { offset: 0, length: 0 };

/**
 * A literal. An integer beyond signed 64 bits becomes a decimal. `text` is the source text. It is set only in INSERT
 * rows and computed expressions, and only if it differs from the formatted value (`1.50`, `TRUE`).
 */
export type Literal =
  | { readonly kind: "boolean"; readonly value: boolean; readonly text?: string }
  | { readonly kind: "integer"; readonly value: bigint; readonly text?: string }
  | { readonly kind: "decimal"; readonly value: number; readonly text?: string }
  /** `ticks` is set if the string is also a valid timestamp. */
  | { readonly kind: "text"; readonly value: string; readonly ticks?: bigint }
  /** `X'CAFE'` has the value `0xcafe`. */
  | { readonly kind: "blob"; readonly value: string; readonly text?: string }
  | { readonly kind: "null" };

/**
 * A time: ticks of the cluster's precision, or `now()` with an offset (`now() - 1d`), which the coordinator resolves
 * once per statement. The parser converts dates (`2020-01-01T00:00:00+08:00`) and durations (`1d2h`) to ticks, using
 * the precision and time zone in `ParseOptions`.
 */
export type TimeExpression =
  /** `calendarZone` is set for a result of `date_trunc`. Days that are added to it follow the calendar of that zone. */
  | { readonly kind: "ticks"; readonly value: bigint; readonly calendarZone?: string }
  /** The steps are applied before the offset. */
  | {
      readonly kind: "now";
      readonly offset: bigint;
      readonly steps?: readonly CalendarStep[];
      readonly calendarZone?: string;
    };

export type TimeUnit = "second" | "minute" | "hour" | "day" | "week" | "month" | "quarter" | "year";

/** Adds `offset` ticks to a time, and then truncates it to a unit, or adds months and days. */
export interface CalendarStep {
  readonly offset: bigint;
  readonly change: TimeUnit | { readonly months: number; readonly days: number };
  readonly zone: string;
  readonly precision: Precision;
}

/** A duration in ticks, or in calendar months (`1mo`, `1y`), whose length depends on where they start. */
export interface Duration {
  readonly months: number;
  readonly ticks: bigint;
  /**
   * The part of the duration that was written in days and weeks, as a number of days. Absent if 0. `ticks` includes
   * them at 24 hours each, but windows use calendar days instead.
   */
  readonly days?: number;
}

/** A path as written (wildcards allowed), with its position. */
export interface PathText {
  readonly text: string;
  readonly place: Place;
  /** Set for `TAGS(key)`, whose `text` is the key. Outside a `tagCondition`, it needs ALIGN BY TAGS. */
  readonly isTag?: true;
  /** Set for a full path that all devices of ALIGN BY DEVICE or TAGS share. See `checks/references.ts`. */
  readonly isReference?: true;
  /** Set by a front end that knows that the series differ in type. Series of other types than these are skipped. */
  readonly types?: readonly TypeName[];
  /** Set by the planner for a series that is read as held values, instead of points. */
  readonly holding?: Holding;
  /** Set by the planner for a measurement that is also read from the devices below those of FROM. */
  readonly findsNested?: true;
}

export interface Holding {
  /**
   * `step` is the increase of a counter since its previous point. `meter` is the consumption in a row's interval, and
   * `defect` is the reason why that ignores a reading.
   */
  readonly kind: "value" | "step" | "meter" | "defect";
  /** The most that a meter can count per tick. */
  readonly maxRate?: number;
  /** In ticks. It may be infinite. */
  readonly maxAge: number;
  /** The value at which a counter wraps around to 0, or 0 if it does not. */
  readonly rollover: number;
  /** Set if the statement calls `locf`, which column names then show. */
  readonly shownParameters?: readonly string[];
  /** Set in the argument of an aggregate over held values, which combines only series of the same device. */
  readonly isPerDevice?: true;
  /** Set in the argument of an aggregate such as `max(locf(x))`, which also reads the rows that only begin an interval. */
  readonly isOverTime?: true;
}

export type Expression =
  /** In a deletion, a time that is an input of a call has the `literal` that it comes from. */
  | { readonly kind: "constant"; readonly value: Literal | TimeExpression; readonly literal?: TimeLiteral }
  /** The row's timestamp. With `isWindowEnd`, the last timestamp of the time window that the row stands for. */
  | { readonly kind: "time"; readonly isWindowEnd?: true }
  /** A suffix path (`s1`, `d1.s1`), which is appended to each FROM prefix, or in WHERE a full path from root. */
  | { readonly kind: "series"; readonly path: PathText }
  | Call;

/**
 * A function or operator with its inputs. Comparisons and IN lists have the time or series first, and then the
 * constants: `5 < s` becomes `s > 5`.
 */
export interface Call {
  readonly kind: "call";
  readonly function: FunctionName;
  /** The name as typed, such as `COUNT`. For operators, it is the name in the catalog. */
  readonly typed: string;
  readonly inputs: readonly Expression[];
  /** The parameters that were written, without defaults: `top_k(s, 'k'='2')`. */
  readonly parameters?: ReadonlyMap<string, string>;
  /** The parameters as column names show them, if the function has a positional one: `1h` in `integral(s, 1h)`. */
  readonly shownParameters?: readonly string[];
  /** The position of the call, for error messages. Absent for simple comparisons and logical operators. */
  readonly place?: Place;
}

export interface SelectItem {
  readonly expression: Expression;
  readonly alias: string | undefined;
}

/** GROUP BY ([start, end), interval[, step]), or (start, end]. */
export interface GroupByTime {
  readonly start: TimeExpression;
  readonly end: TimeExpression;
  /** Which end of the range, and of each window, is inclusive. */
  readonly bounds: "[)" | "(]";
  readonly interval: Duration;
  /** Defaults to `interval`. */
  readonly step: Duration;
  /**
   * Set only in runs of continuous queries. Calendar windows are counted from this time, and `start` is the start of
   * one of them. Otherwise a monthly query that began on the 31st would stay on the 28th after February.
   */
  readonly origin?: bigint;
}

/** GROUP BY time(interval[, offset]): adjacent windows that follow the local clock, over the range of WHERE. */
export interface GroupByClock {
  readonly interval: Duration;
  /** The ticks from 1970-01-01T00:00 on the local clock to the start of one of the windows. */
  readonly offset: bigint;
  /** For an interval of months: the months from January 1970 to the start of one of the windows. */
  readonly offsetMonths?: number;
  /**
   * Defaults to the session's time zone. If set, `offset` is elapsed time, as in InfluxDB: on the day of a clock change,
   * a window with an offset of 6 hours starts at 5:00 or 7:00.
   */
  readonly zone?: string;
}

/** Windows whose boundaries depend on the rows. */
export type RowWindows =
  /** Consecutive values that differ from the window's first value by at most `delta`. */
  | { readonly kind: "variation"; readonly delta: number; readonly ignoresNull: boolean }
  /** Consecutive rows that satisfy a condition, if their number satisfies `keep`. */
  | {
      readonly kind: "condition";
      readonly keep: { readonly comparison: Comparison; readonly rows: number };
      readonly ignoresNull: boolean;
    }
  /** The periods in which the decider and all other group keys keep their values, or in which a condition is true. */
  | { readonly kind: "episode"; readonly isCondition: boolean }
  /** Consecutive rows that are at most `gap` ticks apart. */
  | { readonly kind: "session"; readonly gap: bigint }
  /** A fixed number of rows per window. An incomplete last window is dropped. */
  | { readonly kind: "count"; readonly rows: number; readonly ignoresNull: boolean };

/** GROUP BY VARIATION, CONDITION, SESSION, COUNT or EPISODE. */
export interface GroupByRows {
  readonly windows: RowWindows;
  /** The expression that determines where windows end. Undefined if only the time does. */
  readonly decider: Expression | undefined;
}

/** An item of FILL: `type[method]`. `ALL` in place of a type fills every type, and so does a method alone. */
export interface FillItem {
  readonly type: TypeName | "ALL";
  /** `untilLast` is like `previous`, but fills only up to the last value of the series. */
  readonly method: "previous" | "untilLast" | "linear" | "value";
  /** How far before (and after) the filled time to look for a value. Undefined means no limit. */
  readonly before: Duration | undefined;
  readonly after: Duration | undefined;
  /** Only for the method `value`. */
  readonly value?: Literal;
}

interface FilledRows {
  readonly windows: "range" | "clock" | undefined;
  readonly isSingleTime: boolean;
  readonly hasTagSets: boolean;
}

/**
 * True if FILL repeats earlier values, and needs a query of its own to find those before the range. Single times, and
 * GROUP BY a range without tag sets, search on both sides instead.
 */
export function fillNeedsLookBack(
  { fill, groupByRows }: Pick<SelectStatement, "fill" | "groupByRows">,
  { windows, isSingleTime, hasTagSets }: FilledRows,
): boolean {
  if (groupByRows !== undefined || !fill.some(({ method }) => method === "previous" || method === "untilLast"))
    return false;
  return windows === undefined ? !isSingleTime : windows === "clock" || hasTagSets;
}

export interface OrderItem {
  /** May also name a column that is not a series: `device`, or a column of SELECT LAST. */
  readonly expression: Expression;
  readonly descending: boolean;
  readonly nullsFirst: boolean;
  readonly place: Place;
}

/** WITHOUT NULL drops the rows in which any, or all, of the columns are null. */
export interface WithoutNull {
  readonly quantifier: "any" | "all";
  /** Empty means all columns of the result. */
  readonly columns: readonly { readonly expression: Expression; readonly place: Place }[];
}

/** The clauses of a SELECT that have the same form before and after binding. */
export interface SelectClauses {
  readonly last: boolean;
  readonly items: readonly SelectItem[];
  /** A call with a boolean result. */
  readonly where: Expression | undefined;
  readonly groupByRows?: GroupByRows | undefined;
  /** A boolean filter on the aggregated rows. */
  readonly having?: Expression | undefined;
  readonly fill: readonly FillItem[];
  /** FILL takes no value from before the range of WHERE. Only callers that build or bound the tree set it. */
  readonly fillsWithinRange?: true | undefined;
  readonly withoutNull?: WithoutNull | undefined;
  readonly orderBy?: readonly OrderItem[] | undefined;
  /** SLIMIT and SOFFSET, which limit the columns of the result. */
  readonly columnLimit?: number | undefined;
  readonly columnOffset?: number | undefined;
  /** The rows of each device are in descending time order. */
  readonly descending: boolean;
  readonly limit: number | undefined;
  readonly offset: number;
}

export interface SelectStatement extends SelectClauses {
  readonly kind: "select";
  readonly from: readonly PathText[];
  /** `FROM (SELECT …)`. `from` is then empty, and series name the subquery's columns. */
  readonly subquery?: { readonly select: SelectStatement };
  /** The part of WHERE that chooses series: tests of tags against strings, joined by AND, OR and NOT. */
  readonly tagCondition?: Expression;
  readonly groupBy: GroupByTime | undefined;
  /** GROUP BY LEVEL = n, m, in ascending order and without duplicates. Requires aggregates. */
  readonly groupByLevels: readonly number[] | undefined;
  readonly groupByClock?: GroupByClock;
  /** The keys of GROUP BY TAGS. Requires aggregates of series. */
  readonly groupByTags?: readonly string[];
  readonly alignByDevice: boolean;
  /** `ALIGN BY DEVICE ALL AS name`: a virtual BOOLEAN series with a point wherever any series of its device has one. */
  readonly rowMarker?: string;
  readonly alignByTags?: AlignByTags<SelectStatement, Expression>;
  /** Set if `alignByTags` stands for other clauses. Says whether it has the keys `Level` and `Device`. */
  readonly pathKeys?: { readonly levels: readonly number[] | undefined; readonly hasDevice: boolean };
  /** DISABLE ALIGN: each series has its own time column, and LIMIT and OFFSET apply per series. */
  readonly disableAlign?: true;
  /** Set by the keyword TRACING: the result includes execution statistics. */
  readonly traces?: true;
}

/** A SELECT without any optional clause, for programs that build their own trees. */
export const PLAIN_SELECT: Omit<SelectStatement, "items" | "from"> = {
  kind: "select",
  last: false,
  where: undefined,
  groupBy: undefined,
  groupByLevels: undefined,
  fill: [],
  alignByDevice: false,
  descending: false,
  limit: undefined,
  offset: 0,
};

/** A target device of INTO, with its measurements. Nodes and measurements may contain `${n}`, or be `::`. */
export interface IntoDevice {
  readonly isAligned: boolean;
  readonly device: readonly string[];
  readonly measurements: readonly string[];
}

/** Where SELECT INTO writes. */
export type Into =
  /** `INTO a, root.b.${2}.c`: the nodes of each series, from root on. */
  | { readonly form: "series"; readonly isAligned: boolean; readonly series: readonly (readonly string[])[] }
  /** `INTO root.b.d(s1, s2)`. */
  | { readonly form: "devices"; readonly devices: readonly IntoDevice[] };

export interface SelectIntoStatement {
  readonly kind: "selectInto";
  /** Set for a continuous query: whether `d*` matched `"d 1"` when its targets were listed. */
  readonly ignoresQuotes?: boolean;
  readonly select: SelectStatement;
  readonly into: Into;
  /** WITH TAGS: the targets get the tags and attributes of their sources. */
  readonly copiesTags?: true;
  /**
   * Set by InfluxQL, with ALIGN BY TAGS: each row is written as line protocol would write it. Of two values with the same
   * target and time, the later one wins. The last columns are the values of the tags `tagColumns`.
   */
  readonly asLines?: {
    readonly tagColumns: readonly string[];
    /** The measurements that the translation treats as integers. */
    readonly integerSources: readonly string[];
    /** For each field, whether integers pass through a DOUBLE on their way to it. */
    readonly mayRound: readonly boolean[];
  };
}

/** EXPLAIN shows the plan of a query. EXPLAIN ANALYZE runs it and shows statistics for each step. */
export interface ExplainStatement {
  readonly kind: "explain";
  readonly analyze: boolean;
  readonly select: SelectStatement;
}

export interface InsertStatement {
  readonly kind: "insert";
  readonly isAligned?: boolean;
  readonly device: string;
  readonly measurements: readonly string[];
  /** Values are in the order of `measurements`. A row without a time gets a distinct time at or after now(). */
  readonly rows: readonly {
    readonly time: TimeExpression | undefined;
    readonly values: readonly (Literal | Extract<TimeExpression, { kind: "now" }>)[];
    readonly place: Place;
  }[];
}

export type DeletionStatement =
  | DeleteDataStatement
  | ({ readonly kind: "deleteTimeseries" } & DeletedSeries)
  | { readonly kind: "deleteStorageGroup"; readonly paths: readonly PathText[]; readonly owner?: DroppedOwner };

/** Counts what a deletion would remove. */
export interface ExplainDeletionStatement {
  readonly kind: "explainDeletion";
  readonly deletion: DeletionStatement;
  /** Returns the notes without counting. It has no syntax: a deletion by tag uses it to check its keys. */
  readonly onlyNotes?: true;
}

export interface DeletedSeries {
  readonly paths: readonly PathText[];
  /** Chooses among the series of the paths, as in SELECT. */
  readonly tagCondition?: Expression;
  /** Set by InfluxQL, which checks the tag keys itself, because a statement may become several deletions. */
  readonly allowsUnknownKeys?: boolean;
}

export interface DeleteDataStatement extends DeletedSeries {
  readonly kind: "deleteData";
  /** Also removes the devices that are left without points, where EXPIRE_SERIES is set. It has no syntax. */
  readonly removesEmpty?: true;
  /** The times in WHERE that may be mistyped. The stored points decide. */
  readonly doubtfulBounds?: readonly DoubtfulBound[];
  /** Replaces the bounds if WHERE tests values or has several time ranges. It is evaluated for each device. */
  readonly rowCondition?: Expression;
  /** Both bounds are inclusive. Undefined means unbounded. */
  readonly from: TimeExpression | undefined;
  readonly to: TimeExpression | undefined;
}

export interface CreateContinuousQueryStatement {
  readonly kind: "createContinuousQuery";
  readonly name: string;
  readonly every: Duration;
  /** How long before a run's scheduled time its range starts and ends. */
  readonly startBefore: Duration;
  readonly endBefore: Duration;
  /** The scheduled time of one run, from which the others are counted. No run is earlier. */
  readonly boundary: TimeExpression;
  /** Set unless `boundary` is the default. */
  readonly hasBoundary?: true;
  /** If true, `boundary` is instead the start of that run's range, as in IoTDB 0.13. */
  readonly boundaryBeginsRange: boolean;
  /** TIMEOUT POLICY DISCARD: if several runs are due, only the newest is executed. */
  readonly discards: boolean;
  /** Set by WITH LOCAL TIME. Each run uses these windows instead of the `groupBy` of the body. */
  readonly clock?: GroupByClock;
  /** The query has no time range of its own. Each run supplies one. */
  readonly body: SelectIntoStatement;
  /** The query as IoTDB 0.13 displays it. Undefined if that release cannot express it. */
  readonly earlierText: string | undefined;
}

export interface CreateAlertStatement {
  readonly kind: "createAlert";
  readonly orReplace?: true;
  readonly name: string;
  /** Patterns of devices. */
  readonly paths: readonly PathText[];
  /** The condition of WHERE, which chooses series by their tags. */
  readonly tagCondition: Expression | undefined;
  /** The keys of BY TAGS. If undefined, each device is an instance. */
  readonly tagKeys: readonly string[] | undefined;
  /** A condition on aggregates of measurements. `SILENT(x)` is `count(x) = 0`. */
  readonly when: Expression;
  readonly until: Expression | undefined;
  readonly overTicks: bigint;
  /** How long WHEN must hold before an instance fires. */
  readonly forTicks: bigint | undefined;
  readonly everyTicks: bigint;
  readonly labels: Readonly<Record<string, string>>;
  readonly receiver: string | undefined;
}

export type SummaryStatement = Summary<Expression>;

export type Statement =
  | AccessStatement
  | TokenStatement
  | SummaryStatement
  | SelectStatement
  | SelectIntoStatement
  | ExplainStatement
  | InsertStatement
  | CreateTimeseriesStatement
  | AlterTimeseriesStatement
  | WidenTimeseriesStatement
  | AlterDeviceStatement
  | TemplateChange
  | TemplateListing
  | DeletionStatement
  | ExplainDeletionStatement
  | CreateContinuousQueryStatement
  | { readonly kind: "dropContinuousQuery"; readonly name: string }
  /** Recomputes the windows that overlap [from, to). */
  | {
      readonly kind: "refreshContinuousQuery";
      readonly name: string;
      readonly from: TimeExpression;
      readonly to: TimeExpression;
    }
  | { readonly kind: "alterContinuousQuery"; readonly name: string; readonly repairs: boolean }
  | { readonly kind: "showContinuousQueries" }
  /** Gives the continuous queries, alert rules and subscriptions of one user to another. */
  | { readonly kind: "reassignOwned"; readonly from: string; readonly to: string }
  | CreateAlertStatement
  /** `instance` is a device or tag set, as SHOW FIRING ALERTS prints it. */
  | {
      readonly kind: "pauseAlert";
      readonly name: string;
      readonly instance: string | undefined;
      readonly until: TimeExpression;
    }
  | { readonly kind: "resumeAlert"; readonly name: string; readonly instance: string | undefined }
  | { readonly kind: "dropAlert" | "testAlert"; readonly name: string }
  | { readonly kind: "showAlertHistory"; readonly name: string | undefined; readonly limit: number | undefined }
  | { readonly kind: "showAlerts" | "showFiringAlerts" | "showPendingAlerts" }
  | {
      readonly kind: "createSubscription";
      readonly name: string;
      readonly path: PathText;
      readonly isFromStart: boolean;
    }
  | { readonly kind: "dropSubscription"; readonly name: string }
  | { readonly kind: "showSubscriptions" }
  /** Series of one device. They are created atomically, and stored like any other series. */
  | { readonly kind: "createAlignedTimeseries"; readonly series: readonly CreateTimeseriesStatement[] }
  | {
      readonly kind: "createStorageGroup" | "alterStorageGroup";
      readonly path: string;
      readonly ttlMs?: number;
      /** The other settings after WITH, by upper-case name. True and false are 1 and 0. */
      readonly settings?: Readonly<Record<string, number>>;
    }
  | {
      /** These have no syntax in SQL: InfluxQL builds them. */
      readonly kind: "createPolicy" | "alterPolicy";
      readonly change: PolicyChange;
      /** Set for a CREATE DATABASE without a TTL, for which the privilege to insert is enough. */
      readonly isByWriter: boolean;
    }
  | {
      readonly kind: "showStorageGroup";
      readonly path: PathText | undefined;
      /** Name of the result's column. SHOW DATABASES uses the name that IoTDB gives it. */
      readonly column: "storage group" | "Database";
      readonly hasDetails?: true;
      /** Set by the keyword SETTINGS: the result has the settings that have an effect. */
      readonly hasSettings?: true;
    }
  | {
      readonly kind: "showTimeseries";
      /** Set by SHOW CHILD TIMESERIES: nothing below a match of `path` is listed. */
      readonly hasFixedDepth?: true;
      /** Set by the keyword LATEST: series are ordered by the time of their last point, newest first. */
      readonly isLatestFirst?: true;
      /** Set by the keyword DETAILS: the result has additional columns. */
      readonly isDetailed?: true;
      readonly path: PathText | undefined;
      readonly where?: Search;
      readonly limit: number | undefined;
      readonly offset: number;
    }
  | {
      readonly kind: "showDevices";
      readonly isDetailed?: true;
      readonly path: PathText | undefined;
      readonly where?: Search;
      /** WITH DATABASE: adds a column of this name with each device's storage group. */
      readonly groupColumn?: "Database" | "storage group";
      readonly limit: number | undefined;
      readonly offset: number;
    }
  | {
      readonly kind: "showChildPaths" | "showChildNodes";
      readonly path: PathText | undefined;
      readonly limit?: number | undefined;
      readonly offset?: number;
    }
  | {
      readonly kind: "showTags";
      readonly path: PathText | undefined;
      /** The key of SHOW TAG VALUES. Undefined for SHOW TAG KEYS. */
      readonly key: string | undefined;
      readonly tagCondition?: Expression;
      readonly limit: number | undefined;
      readonly offset: number;
    }
  | {
      readonly kind: "countTimeseries";
      readonly path: PathText | undefined;
      readonly where?: Search;
      readonly level: number | undefined;
    }
  | { readonly kind: "countNodes"; readonly path: PathText | undefined; readonly level: number }
  | { readonly kind: "countDevices"; readonly path: PathText | undefined; readonly where?: Search }
  | { readonly kind: "countStorageGroups"; readonly path: PathText | undefined }
  | { readonly kind: "showVersion" | "showDataNodes" }
  /** IoTDB's extension points. Ringtide has only built-in functions, and no triggers. */
  | { readonly kind: "showFunctions" | "showTriggers" }
  /** `ttlMs` is undefined for UNSET. A final `.**` is removed from `path`, and `reach` is then `below`. */
  | {
      readonly kind: "setTtl";
      readonly path: string;
      readonly reach: Syntax["ttlReach"] | "below";
      readonly ttlMs: number | undefined;
    }
  /** If `paths` is undefined, shows all storage groups. */
  | { readonly kind: "showTtl"; readonly paths: readonly PathText[] | undefined }
  | { readonly kind: "flush"; readonly storageGroups: readonly string[] }
  /** Compacts the data files that are due, or all of them. */
  | { readonly kind: "merge"; readonly all: boolean }
  | { readonly kind: "clearCache" }
  /** `isLocal` is ON LOCAL: only the connected node changes its mode. */
  | { readonly kind: "setMode"; readonly isReadOnly: boolean; readonly isLocal: boolean }
  /** The connected node, or with `isForAll` every node, reloads its configuration. */
  | { readonly kind: "loadConfiguration"; readonly isForAll?: true }
  /** No-ops: the schema is always on disk, and the tree model is the only one. */
  | { readonly kind: "snapshotSchema" | "useTreeModel" }
  | { readonly kind: "exportSchema"; readonly directory: string }
  | {
      readonly kind: "showCluster";
      readonly what: "nodes" | "details" | "id" | "meta group" | "variables" | "closes" | "compactions" | "locks";
    }
  /** An empty `paths` or `nodes` means no filter. */
  | {
      readonly kind: "showRegions";
      readonly isSchema: boolean;
      readonly paths: readonly PathText[];
      readonly nodes: readonly number[];
    }
  | { readonly kind: "showDeletions" }
  | { readonly kind: "purgeDeletions" }
  | {
      readonly kind: "undoDeletion";
      /** The numbers of the deletions. Ranges are inclusive, and may overlap. */
      readonly ranges: readonly { readonly first: number; readonly last: number }[];
      readonly into: string | undefined;
    }
  | { readonly kind: "showUsage"; readonly path: PathText | undefined }
  | { readonly kind: "showSession"; readonly what: "time" | "model" | "user" | "addresses" }
  /** The connected node logs its queries with their execution statistics. */
  | { readonly kind: "setTracing"; readonly on: boolean }
  /** These cover the queries of the connected node. */
  | { readonly kind: "showQueries" | "showQueryMemory" }
  /** Lists the queries of all nodes. Series names in the expressions refer to columns of the list. */
  | {
      readonly kind: "showAllQueries";
      readonly where: Expression | undefined;
      readonly orderBy: readonly OrderItem[];
      readonly limit: number | undefined;
      readonly offset: number;
    }
  /** Kills a query on any node, by its id in SHOW QUERIES, or all queries if `id` is undefined. */
  | { readonly kind: "killQueries"; readonly id: string | undefined }
  /** Kills a query on the connected node, or all of them if `id` is undefined. */
  | { readonly kind: "killQuery"; readonly id: number | undefined };

/** The context that the parser needs, mainly to convert dates and durations to ticks. */
export interface ParseOptions {
  readonly precision: Precision;
  /** IANA name or offset (`+08:00`) for dates without an offset. */
  readonly zone: string;
  /** Defaults to `OWN_SYNTAX`. */
  readonly syntax?: Syntax;
  /** A keyword in backquotes is a different name from the bare keyword, as in clusters formed by Ringtide 0.2. */
  readonly quotesKeywords?: boolean;
  /** Refuses times that were probably mistyped. It is not set for stored statements, which must keep their meaning. */
  readonly checksTimes?: boolean;
  /**
   * Refuses a local time that is skipped or occurs twice, and a duration without a unit. With `checksTimes`, the parser
   * sets it for INSERT and DELETE.
   */
  readonly needsUniqueTimes?: boolean;
  /** Called with the offset of each string that is read as a text. */
  readonly onText?: (offset: number) => void;
  /** Called with each time or tag value that is read from the literal at `place`. */
  readonly onLiteral?: (use: "compared time" | "time" | "tag value", place: Place, value: object) => void;
  /** The offsets of the tokens in double quotes that name a series or column. Such a token is refused as a text. */
  readonly seriesInQuotes?: readonly number[] | undefined;
  /** The values of the statement's parameters, from `bindParameters`. */
  readonly bound?: readonly BoundValue[] | undefined;
  /** Set by the parser, to learn of a number that is a mistake unless the data is counted from 0. */
  readonly onDoubtfulTime?: (message: string, place: Place) => void;
  /** Set by the parser for a deletion, to learn of each time that is compared, and of the literal that it comes from. */
  readonly onTimeBound?: ((ticks: bigint, literal: TimeLiteral) => void) | undefined;
}

/** A number or a date as it was typed, and as it was read. */
export interface TimeLiteral {
  readonly text: string;
  readonly ticks: bigint;
}

export type ParsedStatement = Statement & {
  readonly ambiguity?: Ambiguity;
  /** Set for a condition such as `time > 2026`. It is the error if the statement's series have points after 1970. */
  readonly doubtfulTime?: string;
};

/** Set if a name in the statement may have been meant otherwise. */
interface Ambiguity {
  /** Set if the statement was parsed without `resolvesQuotedNames`, because of the series that exist. */
  readonly hasBackquotedTexts?: true;
  /** The text that was parsed and that positions refer to, if the catalog showed that some signs are operators. */
  readonly sql?: string;
  /** Names both readings of the texts such as `a-b` for which neither exists. */
  readonly unknownNames?: string | undefined;
  /** Tells the user about a guess that may be wrong. */
  readonly note?: string | undefined;
  /** True if the guess has lasting effects, or affects other names too. */
  readonly isWarning?: boolean;
  /** Says why a path may not exist. It is set exactly if a name contains what is a comment, an operator or a space elsewhere. */
  readonly hint?: string | undefined;
}

export interface Completion {
  readonly keywords: readonly string[];
  /** True when a path can follow. */
  readonly path: boolean;
}

/** The WHERE of SHOW and COUNT. `time` matches series or devices with a point whose time satisfies the condition. */
export type Search = SchemaSearch | { readonly kind: "time"; readonly condition: Expression };
