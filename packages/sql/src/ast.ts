import type { Precision, Privilege } from "@ringtide/common";
import type { TypeName } from "./data-types.ts";
import type { Comparison, FunctionName } from "./functions.ts";
import type { SchemaSearch } from "./search.ts";
import type { AlterTimeseriesStatement, CreateTimeseriesStatement } from "./series-statements.ts";
import type { Syntax } from "./syntax.ts";
import type { TemplateChange, TemplateListing } from "./template-statements.ts";

export type { SchemaSearch } from "./search.ts";

export type * from "./series-statements.ts";
export type * from "./template-statements.ts";

/** Where a piece of the statement stands, for messages that point at it: UTF-16 offset from the start, and length. */
export interface Place {
  readonly offset: number;
  readonly length: number;
}

/**
 * A value as written. A whole number beyond signed 64 bits becomes a decimal. `text` is what was typed. It is there
 * only in rows and in what is computed, and only where the value alone does not show it (`1.50`, `TRUE`).
 */
export type Literal =
  | { readonly kind: "boolean"; readonly value: boolean; readonly text?: string }
  | { readonly kind: "integer"; readonly value: bigint; readonly text?: string }
  | { readonly kind: "decimal"; readonly value: number; readonly text?: string }
  /** `ticks`: the time that the text reads as, if it does. */
  | { readonly kind: "text"; readonly value: string; readonly ticks?: bigint }
  /** `X'CAFE'` has the value `0xcafe`. */
  | { readonly kind: "blob"; readonly value: string; readonly text?: string }
  | { readonly kind: "null" };

/**
 * A time as written: ticks of the cluster's precision, or `now()` with an offset (`now() - 1d`), which the coordinator
 * fixes once for a statement. The parser turns dates (`2020-01-01T00:00:00+08:00`) and durations (`1d2h`) into ticks:
 * it is told the precision and the time zone.
 */
export type TimeExpression =
  | { readonly kind: "ticks"; readonly value: bigint }
  | { readonly kind: "now"; readonly offset: bigint };

/** A span: ticks, or calendar months (`1mo`, `1y`), whose length depends on where they start. */
export interface Duration {
  readonly months: number;
  readonly ticks: bigint;
  /**
   * How many days the days and weeks of the span have. `ticks` contains them, with 24 hours each; windows use calendar
   * days instead. Left out: none.
   */
  readonly days?: number;
}

/** A path (wildcards allowed) as written, with its place. */
export interface PathText {
  readonly text: string;
  readonly place: Place;
}

/** What SELECT and WHERE are made of. */
export type Expression =
  | { readonly kind: "constant"; readonly value: Literal | TimeExpression }
  /** The time of a row. */
  | { readonly kind: "time" }
  /** A suffix path (`s1`, `d1.s1`), which is joined to each FROM prefix, or in WHERE a full path from root. */
  | { readonly kind: "series"; readonly path: PathText }
  | Call;

/**
 * A function with what it takes. Comparisons and lists have the time or the series first, then constants: `5 < s` is
 * `s > 5`.
 */
export interface Call {
  readonly kind: "call";
  readonly function: FunctionName;
  /** The name as it was typed: `COUNT`. Operators always have the one of the catalogue. */
  readonly typed: string;
  readonly inputs: readonly Expression[];
  /** Only those that were written: `top_k(s, 'k'='2')`. */
  readonly parameters?: ReadonlyMap<string, string>;
  /** Where the call stands, for messages. Left out of comparisons and of what joins conditions. */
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
  /** Which ends belong to the range and to each window. */
  readonly bounds: "[)" | "(]";
  readonly interval: Duration;
  /** Equal to interval when left out. */
  readonly step: Duration;
  /**
   * Only in the runs of continuous queries: calendar windows are counted from this time, and `start` is where one of them
   * begins. Counted from a start on February 28, the months of a query from the 31st would stay on the 28th.
   */
  readonly origin?: bigint;
}

/** Windows whose borders come from rows. */
export type RowWindows =
  /** Values that differ from the first one by `delta` at most. */
  | { readonly kind: "variation"; readonly delta: number; readonly ignoresNull: boolean }
  /** Neighbours for which a condition holds, if there are as many as `keep` says. */
  | {
      readonly kind: "condition";
      readonly keep: { readonly comparison: Comparison; readonly rows: number };
      readonly ignoresNull: boolean;
    }
  /** Rows that follow each other within `gap` ticks. */
  | { readonly kind: "session"; readonly gap: bigint }
  /** So many rows each. Those that are left at the end are no window. */
  | { readonly kind: "count"; readonly rows: number; readonly ignoresNull: boolean };

/** GROUP BY VARIATION, CONDITION, SESSION or COUNT. */
export interface GroupByRows {
  readonly windows: RowWindows;
  /** What decides where windows end. Undefined: the time alone. */
  readonly decider: Expression | undefined;
}

/** An item of FILL: `type[method]`. `ALL` in place of a type fills every type, and so does a method alone. */
export interface FillItem {
  readonly type: TypeName | "ALL";
  /** `untilLast`: the value before, for rows that have a value behind them, too. */
  readonly method: "previous" | "untilLast" | "linear" | "value";
  /** How far before (and after) the filled time a value may be taken from. Undefined: any distance. */
  readonly before: Duration | undefined;
  readonly after: Duration | undefined;
  /** Only for the method `value`. */
  readonly value?: Literal;
}

/** A key of ORDER BY. */
export interface OrderItem {
  /** Also the name of a column that is no series: `device`, and those of SELECT LAST. */
  readonly expression: Expression;
  readonly descending: boolean;
  /** Rows without a value come first. */
  readonly nullsFirst: boolean;
  readonly place: Place;
}

/** WITHOUT NULL leaves out rows in which any of the columns has no value, or all of them. */
export interface WithoutNull {
  readonly quantifier: "any" | "all";
  /** None: all columns of the result. */
  readonly columns: readonly { readonly expression: Expression; readonly place: Place }[];
}

export interface SelectStatement {
  readonly kind: "select";
  readonly last: boolean;
  readonly items: readonly SelectItem[];
  readonly from: readonly PathText[];
  /** A call that is true or false. */
  readonly where: Expression | undefined;
  readonly groupBy: GroupByTime | undefined;
  /** GROUP BY LEVEL = n, m. Ascending, each once. Only with aggregates. */
  readonly groupByLevels: readonly number[] | undefined;
  readonly groupByRows?: GroupByRows;
  /** GROUP BY TAGS: the keys. Only with aggregates of series. */
  readonly groupByTags?: readonly string[];
  /** Which rows of aggregates stay. It is true or false. */
  readonly having?: Expression;
  readonly fill: readonly FillItem[];
  readonly alignByDevice: boolean;
  readonly withoutNull?: WithoutNull;
  readonly orderBy?: readonly OrderItem[];
  /** SLIMIT and SOFFSET: which columns the result has. */
  readonly columnLimit?: number;
  readonly columnOffset?: number;
  /** Each series has its own times in the result, and LIMIT and OFFSET count its own points. */
  readonly disableAlign?: true;
  /** Figures about the query come with its rows. */
  readonly traces?: true;
  /** The rows of each device begin with the last time. */
  readonly descending: boolean;
  readonly limit: number | undefined;
  readonly offset: number;
}

/** A target of INTO with its measurements. Nodes and measurements may have `${n}`, or be `::`. */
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
  readonly select: SelectStatement;
  readonly into: Into;
}

/** EXPLAIN shows the plan of a query. ANALYZE runs it, and shows what each step did. */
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
  /** Values are in the order of `measurements`. A row without a time gets a time of its own, at or after now(). */
  readonly rows: readonly {
    readonly time: TimeExpression | undefined;
    readonly values: readonly (Literal | Extract<TimeExpression, { kind: "now" }>)[];
    readonly place: Place;
  }[];
}

export interface DeleteDataStatement {
  readonly kind: "deleteData";
  readonly paths: readonly PathText[];
  /** Both bounds belong to the range. Undefined: no bound. */
  readonly from: TimeExpression | undefined;
  readonly to: TimeExpression | undefined;
}

export interface CreateContinuousQueryStatement {
  readonly kind: "createContinuousQuery";
  readonly name: string;
  readonly every: Duration;
  /** The range of a run begins and ends so long before its time. */
  readonly startBefore: Duration;
  readonly endBefore: Duration;
  /** The time of a run. None is earlier. */
  readonly boundary: TimeExpression;
  /** The boundary is where the range of that run begins, as in release 0.13. */
  readonly boundaryBeginsRange: boolean;
  /** TIMEOUT POLICY DISCARD: of the runs that are due, only the newest is done. */
  readonly discards: boolean;
  /** It says nothing of time: each run gives it its range. */
  readonly body: SelectIntoStatement;
  /** The query as release 0.13 shows it. Undefined when that release could not say it. */
  readonly earlierText: string | undefined;
}

/** A user or a role. */
export type Grantee = "user" | "role";

/** Statements about users, roles and their privileges. */
export type AccessStatement =
  | { readonly kind: "createUser" | "setPassword"; readonly user: string; readonly password: string }
  | { readonly kind: "dropUser"; readonly user: string }
  | { readonly kind: "createRole" | "dropRole"; readonly role: string }
  | {
      readonly kind: "grantPrivileges" | "revokePrivileges";
      readonly grantee: Grantee;
      readonly name: string;
      /** ALL stands for each of them. */
      readonly privileges: readonly Privilege[];
      /** Empty: root, which is every path. A path holds for everything below it. */
      readonly paths: readonly string[];
    }
  | { readonly kind: "grantRole" | "revokeRole"; readonly role: string; readonly user: string }
  /** `role` undefined: all users. Else those that have the role. */
  | { readonly kind: "listUsers"; readonly role: string | undefined }
  /** `user` undefined: all roles. Else those of the user. */
  | { readonly kind: "listRoles"; readonly user: string | undefined }
  /** `paths` empty: all privileges. Else those that matter for the paths. */
  | {
      readonly kind: "listPrivileges";
      readonly grantee: Grantee;
      readonly name: string;
      readonly paths: readonly string[];
    };

export type Statement =
  | AccessStatement
  | SelectStatement
  | SelectIntoStatement
  | ExplainStatement
  | InsertStatement
  | CreateTimeseriesStatement
  | AlterTimeseriesStatement
  | TemplateChange
  | TemplateListing
  | DeleteDataStatement
  | CreateContinuousQueryStatement
  | { readonly kind: "dropContinuousQuery"; readonly name: string }
  | { readonly kind: "showContinuousQueries" }
  /** Series of one device. They are created together or not at all, and stored like others. */
  | { readonly kind: "createAlignedTimeseries"; readonly series: readonly CreateTimeseriesStatement[] }
  | {
      readonly kind: "createStorageGroup" | "alterStorageGroup";
      readonly path: string;
      readonly ttlMs?: number;
      /** What else stands behind WITH, by its names in upper case. */
      readonly settings?: Readonly<Record<string, number>>;
    }
  | { readonly kind: "deleteStorageGroup"; readonly paths: readonly PathText[] }
  | { readonly kind: "deleteTimeseries"; readonly paths: readonly PathText[] }
  | {
      readonly kind: "showStorageGroup";
      readonly path: PathText | undefined;
      /** Name of the result's column. SHOW DATABASES uses the name that IoTDB gives it. */
      readonly column: "storage group" | "Database";
      readonly hasDetails?: true;
    }
  | {
      readonly kind: "showTimeseries";
      /** LATEST: series come in the order of their last points, the latest first. */
      readonly isLatestFirst?: true;
      /** DETAILS: there are more columns. */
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
      /** WITH DATABASE: each device has that of its storage group beside it, under this name. */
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
      readonly kind: "countTimeseries";
      readonly path: PathText | undefined;
      readonly where?: Search;
      readonly level: number | undefined;
    }
  | { readonly kind: "countNodes"; readonly path: PathText | undefined; readonly level: number }
  | { readonly kind: "countDevices"; readonly path: PathText | undefined; readonly where?: Search }
  | { readonly kind: "countStorageGroups"; readonly path: PathText | undefined }
  | { readonly kind: "showVersion" | "showDataNodes" }
  /** What IoTDB can be extended by. Here there are only functions, and no others can be added. */
  | { readonly kind: "showFunctions" | "showTriggers" }
  /** `ttlMs` undefined: UNSET. `path` is without its `.**`, which `below` stands for. */
  | {
      readonly kind: "setTtl";
      readonly path: string;
      readonly reach: Syntax["ttlReach"] | "below";
      readonly ttlMs: number | undefined;
    }
  /** `paths` undefined: all storage groups. */
  | { readonly kind: "showTtl"; readonly paths: readonly PathText[] | undefined }
  | { readonly kind: "flush"; readonly storageGroups: readonly string[] }
  /** Merges data files: those that are due, or all. */
  | { readonly kind: "merge"; readonly all: boolean }
  | { readonly kind: "clearCache" }
  /** `isLocal`: ON LOCAL, for the asked node only. */
  | { readonly kind: "setMode"; readonly isReadOnly: boolean; readonly isLocal: boolean }
  /** The asked node reads its configuration again. */
  | { readonly kind: "loadConfiguration"; readonly isForAll?: true }
  /** They ask for what is always so: a schema that is on the disk, and the tree model. */
  | { readonly kind: "snapshotSchema" | "useTreeModel" }
  | { readonly kind: "exportSchema"; readonly directory: string }
  | {
      readonly kind: "showCluster";
      readonly what: "nodes" | "details" | "id" | "meta group" | "variables" | "closes" | "compactions" | "locks";
    }
  /** `paths` or `nodes` empty: all. */
  | {
      readonly kind: "showRegions";
      readonly isSchema: boolean;
      readonly paths: readonly PathText[];
      readonly nodes: readonly number[];
    }
  | { readonly kind: "showSession"; readonly what: "time" | "model" | "user" | "addresses" }
  /** The asked node logs its queries with their figures. */
  | { readonly kind: "setTracing"; readonly on: boolean }
  /** The queries of the asked node. */
  | { readonly kind: "showQueries" | "showQueryMemory" }
  /** Those of all nodes. Series in the expressions are columns of the list. */
  | {
      readonly kind: "showAllQueries";
      readonly where: Expression | undefined;
      readonly orderBy: readonly OrderItem[];
      readonly limit: number | undefined;
      readonly offset: number;
    }
  /** At any node. `id` is as SHOW QUERIES has it. Undefined: all queries. */
  | { readonly kind: "killQueries"; readonly id: string | undefined }
  /** `id` undefined: all queries. */
  | { readonly kind: "killQuery"; readonly id: number | undefined };

/** What the parser has to know to turn dates and durations into ticks. */
export interface ParseOptions {
  readonly precision: Precision;
  /** IANA name or offset (`+08:00`) for dates without an offset. */
  readonly zone: string;
  /** Left out: our own. */
  readonly syntax?: Syntax;
  /** Keywords in back quotes are other names than without, as in the clusters that release 0.2 formed. */
  readonly quotesKeywords?: boolean;
}

/** What can follow a piece of text, for the shell. */
export interface Completion {
  readonly keywords: readonly string[];
  /** True when a path can follow. */
  readonly path: boolean;
}

/** The WHERE of SHOW and COUNT. `time`: there is a point at a time for which the condition holds. */
export type Search = SchemaSearch | { readonly kind: "time"; readonly condition: Expression };
