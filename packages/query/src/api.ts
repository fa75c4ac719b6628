import type {
  ByteCache,
  Deadline,
  GroupNumber,
  PathPattern,
  PolicyDatabase,
  Precision,
  ReadMessage,
  RingtideError,
  SentFragment,
} from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import type { Statement, TypeName } from "@ringtide/sql";
import type { ColumnBatch, LastNames, SeriesType, Typed } from "@ringtide/tsfile";
import type { ResultNotes } from "./note.ts";

/** The interface through which queries access the cluster. */
export interface QueryCluster {
  /** Returns the groups that may hold devices matching any of the patterns. An exact device path has one group. */
  groupsOf(devices: readonly PathPattern[]): readonly GroupNumber[];
  /**
   * Runs a fragment on one replica of the group, chosen by the consistency level. An abort or `return()` also ends it
   * on the replica. If the replica fails, the query calls `run` again with fragments for the rest, the first of them
   * with `resumes`. `damage` has all DISK_CORRUPT errors so far; if no replica is intact, the last one is thrown again.
   */
  run(
    group: GroupNumber,
    fragment: SentFragment,
    options: {
      readonly deadline: Deadline;
      readonly signal: AbortSignal;
      readonly damage: readonly RingtideError[];
      readonly resumes: Resumption | undefined;
    },
  ): AsyncIterable<ReadMessage>;
  /**
   * Runs a follow-up request of a query that has already started. `ask` receives the current view of the cluster, and
   * is called again if a group splits in the meantime. If omitted, groups never split.
   */
  askLater?<T>(ask: (cluster: QueryCluster) => Promise<T>): Promise<T>;
  /** True if `run` would most likely use a local replica. Rows are then sent unencoded rather than as blocks. */
  isLocal?(group: GroupNumber): boolean;
  /** The subtrees that the query may read; it behaves as if no other series existed. If omitted, all are visible. */
  readonly visible?: readonly string[] | undefined;
  /** Returns the storage groups that are visible to the query. Those not above, at or below `near` may be left out. */
  storageGroups(near?: string): readonly string[];
  /** Returns the same as InfluxQL's databases: all, or the named one. */
  databases?(name: string | undefined): readonly PolicyDatabase[];
  /** Returns at least the TTLs that concern these patterns: points before `from` are expired. If omitted, none are. */
  expired?(patterns: readonly string[]): readonly Expired[];
  /** Returns the TTL of a device's points, or undefined if they do not expire. */
  ttlMsOf?(device: string): number | undefined;
}

/** The failure after which a group's response continues. */
export interface Resumption {
  readonly error: RingtideError;
  /** The number of failures of this response, including this one. */
  readonly count: number;
}

/** Which series a SELECT reads, and what it does about missing ones. They apply to its subqueries too. */
export interface SeriesOptions {
  /** A path without series gives an empty column. Continuous queries and alerts must outlive their sources. */
  readonly keepsMissing?: boolean | undefined;
  /** If set, a wildcard for the measurement matches only series of these types. */
  readonly wildcardTypes?: readonly TypeName[] | undefined;
  /** Asks for notes on the series that `wildcardTypes` excludes, if other devices have them with a suitable type. */
  readonly reportsExcluded?: boolean | undefined;
}

export interface QueryOptions extends SeriesOptions {
  /** The value of `now()` in this query, in ticks. */
  readonly now: bigint;
  /** The memory limit, applied separately on the coordinator and on each replica. */
  readonly maxMemoryBytes: number;
  /** Decides which fragments the replicas understand. If omitted, they support all features. */
  readonly clusterVersion?: number;
  /** The user whom the replicas charge for the memory. Undefined until all nodes support `fragmentUsers`. */
  readonly user?: string | undefined;
  /** The deadline of the whole query, shared by every wait inside it. */
  readonly deadline: Deadline;
  /** Aborted with a RingtideError (QUERY_CANCELLED, QUERY_TIMEOUT), which the query then throws. */
  readonly signal: AbortSignal;
  readonly precision: Precision;
  /** The session's time zone, which determines the boundaries of calendar days and months. */
  readonly zone: string;
  /** The text that the statement was parsed from. If set, the result may have a hint that suggests another statement. */
  readonly sql?: string | undefined;
  /** Set for an alert or a continuous query. Its hints also consider future devices and points. */
  readonly isStored?: boolean;
  /** Adds a column with the stored settings to SHOW TIMESERIES, for the statements that change tags. */
  readonly listsSettings?: boolean;
  /** Defaults to `OWN_RULES`. */
  readonly rules?: DialectRules;
  /** Whether to count the blocks read, and the rows and elapsed time of each step. */
  readonly traces?: boolean;
  readonly progress?: QueryProgress;
  /** The coordinator's `lastNamesCache`. If omitted, replicas send the series names with every SELECT LAST. */
  readonly lastNames?: ByteCache<unknown> | undefined;
  /** The coordinator's `tableCopiesCache`. If omitted, remote groups name the devices of their rows in every query. */
  readonly tableCopies?: ByteCache<unknown> | undefined;
  /** Whether the caller accepts a result with names and points separated (see `ResultSet.lastNames`). */
  readonly takesPoints?: boolean;
  /** Whether the caller needs `sources` with ALIGN BY DEVICE. The query then lists all its series, which takes memory. */
  readonly listsDevices?: boolean;
  /** Whether the caller accepts batches with the rows of several devices. See `ResultSet.timesOrdered`. */
  readonly mixesDevices?: boolean;
  /** Whether the caller accepts the rows of ALIGN BY TAGS as `PartitionedBatch`es, without columns for the keys. */
  readonly takesSets?: boolean;
  /** Like `takesSets`, for ALIGN BY DEVICE and its Device column. */
  readonly takesDevices?: boolean;
  /** Makes replicas send raw rows and the coordinator do all other work. Slower, with the same results. */
  readonly computesHere?: boolean;
  /** With ALIGN BY TAGS, a FLOAT or DOUBLE series of one of these measurements fails the query with TYPE_CHANGED. */
  readonly integerSources?: readonly string[] | undefined;
  /** Replaces the number of columns above which a query streams, so that tests cover both forms. See `plan/streaming.ts`. */
  readonly maxFleetColumns?: number | undefined;
}

/** What a query has done so far. It is current from the query's start, unlike a result, which needs the columns. */
interface QueryProgress {
  bufferedBytes: () => number;
  /** The number of result rows that were read. */
  rows: number;
}

export interface ResultColumn extends Typed {
  readonly name: string;
}

export interface ResultSet extends ResultNotes {
  readonly columns: readonly ResultColumn[];
  /** False if the batches have no timestamps. */
  readonly hasTime: boolean;
  readonly descending: boolean;
  /**
   * True if timestamps strictly ascend or descend within a batch. False for SELECT LAST, whose rows are in path order.
   * With ALIGN BY DEVICE, timestamps restart with each device, and a batch holds rows of one device unless the caller
   * has set `mixesDevices`.
   */
  readonly timesOrdered: boolean;
  /** After the last row: times before the range from which `consumption` depends on readings within it. */
  readonly revisedFrom?: () => readonly bigint[];
  readonly operation: "QUERY" | "AGGREGATION" | "GROUPBYTIME" | "GROUP_BY_FILL" | "FILL" | "LAST" | "SHOW";
  /** Set only with `takesPoints`. The single batch then holds the points for these names; see `lastRowsOf`. */
  readonly lastNames?: LastNames;
  /** At least one of the selected series for each measurement and type. Those that only WHERE reads may be missing. */
  readonly namedSeries?: () => readonly { readonly measurement: string; readonly type: SeriesType }[];
  /** Can be iterated once. Reaching the end or calling `return()` releases the query's resources in the cluster. */
  readonly batches: AsyncIterable<ColumnBatch>;
}

export interface QueryResult extends ResultSet {
  /** The series that were skipped because of their type, in the form of `PathTags.skipped`. */
  readonly skipped?: ReadonlySet<string>;
  /** The bytes that the coordinator currently holds for the query, excluding the batch last returned. */
  bufferedBytes(): number;
  /** What the replicas have sent so far. */
  received(): Received;
  /** Statistics of the coordinator's steps so far. Empty unless the query is traced. */
  steps(): readonly StepFigures[];
  /** Set only for SELECT. With ALIGN BY DEVICE, it is complete only if the caller has set `listsDevices`. */
  readonly sources?: () => ResultSources;
}

/** Where the values of a result come from. */
export interface ResultSources {
  /** Excludes the Device column. */
  readonly columns: readonly SourcedColumn[];
  /** With ALIGN BY DEVICE, the devices in result order, including those without rows. */
  readonly devices: readonly string[] | undefined;
  /** The paths of all series that the query reads. */
  readonly series: readonly string[];
}

export interface SourcedColumn extends ResultColumn {
  /** The column's first input series: its path, its level name, or its measurement with ALIGN BY DEVICE. */
  readonly series: string;
  /** True if no device has this series, in which case the type is only a placeholder. */
  readonly isMissing: boolean;
}

export interface Received {
  /** A group counts once, however many requests it has received. */
  readonly groups: number;
  readonly series: number;
  readonly bytes: number;
  /** Set only if the query is traced. */
  readonly blocks: ReadBlocks | undefined;
}

/** Counts the data file blocks that a query could have needed. */
export interface ReadBlocks {
  readonly inRange: number;
  /** How many of the blocks in range were decoded. */
  readonly decoded: number;
  readonly rows: number;
  readonly files: number;
}

/** The statistics of one step, for EXPLAIN ANALYZE and tracing. */
export interface StepFigures {
  readonly name: string;
  /** The number of output rows. */
  readonly rows: number;
  /** The time spent in this step, excluding earlier steps. */
  readonly ms: number;
}

export type QueryStatement = Extract<
  Statement,
  {
    kind:
      | "select"
      | "explain"
      | "explainDeletion"
      | "showStorageGroup"
      | "showTimeseries"
      | "showDevices"
      | "showChildPaths"
      | "showChildNodes"
      | "showTags"
      | "summary"
      | "countTimeseries"
      | "countNodes"
      | "countDevices"
      | "countStorageGroups";
  }
>;

interface NamedSeries {
  readonly path: string;
  /** Increases in order of series creation. */
  readonly number?: number | undefined;
}

/** Sorts series into the order that the client expects. */
export type SeriesOrder = <Series extends NamedSeries>(series: readonly Series[]) => readonly Series[];

/** A series' values for the keys of GROUP BY TAGS. */
export type TagValues = readonly (string | null)[];

/** The rules for results and statement semantics that differ between Ringtide and the releases of IoTDB. */
export interface DialectRules {
  /** A path matches only at its own depth: `*` is one level, even at the end, and a path excludes its subtree. */
  readonly fixesDepth: boolean;
  /** Partial wildcards such as `d*` match only in SELECT. */
  readonly partialNamesInSelectOnly: boolean;
  /** A path in SELECT or WHERE that is not a series, such as a device, selects all series below it. */
  readonly selectsBelow: boolean;
  /** With ALIGN BY DEVICE, a FROM path also matches the devices below it, at any depth. */
  readonly findsDeepDevices: boolean;
  /** With ALIGN BY DEVICE, a single-quoted name that no device has becomes a constant text column. */
  readonly hasConstantColumns: boolean;
  /**
   * A relative name stands for the series of all devices at once: a condition must hold for all of them, and an
   * expression has a column for each combination. Otherwise it means the same device throughout a statement.
   */
  readonly joinsDevices: boolean;
  /** `min_value` and `max_value` also accept TEXT and BOOLEAN. */
  readonly ranksAnyType: boolean;
  /** A path without wildcards that matches nothing is an error. If false, it is omitted, like a wildcard path. */
  readonly requiresSeries: boolean;
  /** Results carry hints for the user (`ResultSet.notes`). */
  readonly hasNotes: boolean;
  /** `"flow"` finds the series `flow`, unless one was stored with the quotes. */
  readonly ignoresNeedlessQuotes: boolean;
  /** Series of unsuitable types are skipped with a note. */
  readonly mixesTypes: boolean;
  /**
   * Numbers of all types share a column of ALIGN BY DEVICE, unless that is `refused`. If rounding changes a result,
   * `noted` adds a note, `exact` fails the query, and `rounded` does neither. `exactByDevice` is `exact` for ALIGN BY
   * DEVICE, and `rounded` for levels and tags, whose results programs of earlier releases rely on.
   */
  readonly mixedNumbers: "noted" | "exact" | "exactByDevice" | "rounded" | "refused";
  /** A result keeps its columns even if no series matched them. */
  readonly keepsColumns: boolean;
  /** Column names spell function names as the statement does. */
  readonly namesAsTyped: boolean;
  /** Names of computed columns use minimal parentheses and SQL syntax, as in `CAST(s AS INT32)`. */
  readonly namesInShort: boolean;
  /** With GROUP BY LEVEL, `count(*)` returns a single count for all measurements. */
  readonly countsMeasurementsTogether: boolean;
  /** With GROUP BY LEVEL, the columns of an item are ordered by name rather than by series. */
  readonly ordersLevelsByName: boolean;
  /** If omitted, series are in path order. */
  readonly order?: SeriesOrder;
  /** With ALIGN BY DEVICE, devices are ordered by FROM path rather than by name. */
  readonly ordersByFrom: boolean;
  /** With ALIGN BY DEVICE, ORDER BY TIME sorts across all devices rather than within each one. */
  readonly mixesDevices: boolean;
  /** With ORDER BY TIME DESC, GROUP BY COUNT and VARIATION start at the last row, which changes the windows. */
  readonly cutsBackwards: boolean;
  /**
   * Whether FILL also uses values from outside the result. `within a distance`: with GROUP BY, only if the statement
   * gives a maximum distance. `last points`: always, and `last_value` windows follow the rules of IoTDB 0.12
   * (`coordinator/fill.ts`).
   */
  readonly fillsFromOutside: "always" | "last points" | "within a distance" | "never";
  /** Without any time range, windows and held values end at the last point of the statement's devices, instead of now. */
  readonly endsWithData: boolean;
  /** `avg` of `locf` is the mean over time, and an aggregate of `locf` that would depend on the rows is refused. */
  readonly weightsLocf: boolean;
  /** FILL at a single timestamp treats `previousUntilLast` as `previous`, so no later point is required. */
  readonly fillsPastLast: boolean;
  /** FILL at a single timestamp uses `previous` for data types that the clause omits. */
  readonly fillsOtherTypes: boolean;
  /** In SELECT LAST, an upper bound such as `time < 5` omits series whose last point is later. */
  readonly lastHasEnd: boolean;
  /** The column headers of SELECT LAST for path, value and type. */
  readonly lastColumns: readonly string[];
  /** SELECT LAST shows a series under its alias if the statement uses that alias. */
  readonly lastShowsAliases: boolean;
  /** Searching for a tag key that no series has is an error. */
  readonly requiresTagKey: boolean;
  /** GROUP BY TAGS rejects value filters and LIMIT. */
  readonly restrictsTags: boolean;
  /** If omitted, the rows of GROUP BY TAGS are ordered by tag values. */
  readonly tagOrder?: <Group extends { readonly values: TagValues }>(groups: readonly Group[]) => readonly Group[];
  /** SHOW TIMESERIES and SHOW DEVICES always include the DETAILS columns. */
  readonly showsDetails: boolean;
  /** SHOW CHILD PATHS includes the node type of each child. */
  readonly hasChildTypes: boolean;
  /** Converts a SHOW or COUNT result to the client's columns. If omitted, the result is unchanged. */
  readonly show?: (
    kind: QueryStatement["kind"],
    result: ResultSet,
    ttlMsOf: (device: string) => number | undefined,
  ) => ResultSet;
}

/** The rules of Ringtide's own dialect. */
export const OWN_RULES: DialectRules = {
  fixesDepth: false,
  partialNamesInSelectOnly: false,
  selectsBelow: false,
  findsDeepDevices: false,
  hasConstantColumns: false,
  joinsDevices: false,
  ranksAnyType: false,
  requiresSeries: true,
  hasNotes: true,
  ignoresNeedlessQuotes: true,
  mixesTypes: true,
  mixedNumbers: "noted",
  keepsColumns: false,
  namesAsTyped: false,
  namesInShort: false,
  countsMeasurementsTogether: false,
  ordersLevelsByName: false,
  ordersByFrom: false,
  mixesDevices: false,
  cutsBackwards: false,
  fillsFromOutside: "always",
  endsWithData: true,
  weightsLocf: true,
  fillsPastLast: false,
  fillsOtherTypes: false,
  lastHasEnd: false,
  lastColumns: ["timeseries", "value", "dataType"],
  lastShowsAliases: true,
  requiresTagKey: false,
  restrictsTags: false,
  showsDetails: false,
  hasChildTypes: false,
};
