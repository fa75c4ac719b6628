import type { ByteCache, Deadline, GroupNumber, PathPattern, Precision, RingtideError } from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import type { Statement } from "@ringtide/sql";
import type { ColumnBatch, LastNames, Typed } from "@ringtide/tsfile";

/** How queries see the cluster. */
export interface QueryCluster {
  /** The groups that can hold devices matching one of the patterns. An exact device has one group. */
  groupsOf(devices: readonly PathPattern[]): readonly GroupNumber[];
  /**
   * Runs a fragment at one replica of the group, chosen by the consistency level. An abort or `return()` ends it there
   * too. When the replica meets damage (DISK_CORRUPT), the query runs the fragment again with all such errors so far in
   * `damage`. Another replica then answers from the beginning, or the last error comes again: no other can answer.
   */
  run(
    group: GroupNumber,
    fragment: Uint8Array,
    options: {
      readonly deadline: Deadline;
      readonly signal: AbortSignal;
      readonly damage: readonly RingtideError[];
    },
  ): AsyncIterable<Uint8Array>;
  /**
   * For what a query asks after it has begun. `ask` gets the cluster as it is then, and is called again when a group
   * has split meanwhile. Left out: groups never split.
   */
  askLater?<T>(ask: (cluster: QueryCluster) => Promise<T>): Promise<T>;
  /**
   * True when `run` would most likely ask a replica on this node. Rows then travel as they lie in memory, not as
   * encoded blocks.
   */
  isLocal?(group: GroupNumber): boolean;
  /**
   * The version of the cluster. At 1, nodes of the first release may be members, and queries answer as those nodes do.
   * Left out: all members know what this node knows.
   */
  readonly clusterVersion?: number;
  /**
   * The paths whose series the query may see, with all below them: it answers as if there were no others. Left out: it
   * may see all.
   */
  readonly visible?: readonly string[] | undefined;
  /** Those that the query may see. */
  storageGroups(): readonly string[];
  /**
   * Storage groups with expired points at the time `now`: points before `from` are expired. Left out: nothing expires.
   */
  expired?(now: bigint): readonly Expired[];
  /** The time to live of a device's points, in milliseconds. Undefined: they do not expire. */
  ttlMsOf?(device: string): number | undefined;
}

export interface QueryOptions {
  /** What `now()` means in this query, in ticks. */
  readonly now: bigint;
  /** The limit at the coordinator, and again at each replica. */
  readonly maxMemoryBytes: number;
  /** The deadline of the whole query. Every wait inside the query takes from the time that is left. */
  readonly deadline: Deadline;
  /** Aborted with a RingtideError (QUERY_CANCELLED, QUERY_TIMEOUT), which the query then throws. */
  readonly signal: AbortSignal;
  readonly precision: Precision;
  /** The session's time zone, in which windows of calendar days and months are cut. */
  readonly zone: string;
  /** Left out: our own. */
  readonly answers?: AnswerStyle;
  /** Counts the blocks that are read, and the rows and the time of each step. */
  readonly traces?: boolean;
  /** The `lastNamesCache` of the asked node. Left out: replicas send the names of SELECT LAST each time. */
  readonly lastNames?: ByteCache<unknown> | undefined;
  /** The caller takes a result with `lastNames`. */
  readonly takesPoints?: boolean;
  /** Replicas only send rows, and the asked node does everything else. Slower, with the same answers. */
  readonly computesHere?: boolean;
  /** Paths without wildcards that stand for the series below them. See `selectsBelow`. */
  readonly parentPaths?: ReadonlySet<string>;
}

export interface ResultColumn extends Typed {
  readonly name: string;
}

export interface ResultSet {
  readonly columns: readonly ResultColumn[];
  /** False: the batches have no times. */
  readonly hasTime: boolean;
  readonly descending: boolean;
  /**
   * True when the times within a batch strictly ascend, or descend. False for SELECT LAST, whose rows are in path
   * order. With ALIGN BY DEVICE a batch has rows of one device, and the times start again with the next device.
   */
  readonly timesOrdered: boolean;
  /** Remarks for people, such as names that found nothing. */
  readonly notes?: readonly string[];
  readonly operation: "QUERY" | "AGGREGATION" | "GROUPBYTIME" | "GROUP_BY_FILL" | "FILL" | "LAST" | "SHOW";
  /** Only if the caller `takesPoints`: there is one batch, with the points of these names. `lastRowsOf` joins them. */
  readonly lastNames?: LastNames;
  /** Can be read once: to its end, or to `return()`. Either releases what the query holds in the cluster. */
  readonly batches: AsyncIterable<ColumnBatch>;
}

/** The result of a running query. */
export interface QueryResult extends ResultSet {
  /** Bytes that the coordinator holds for the query now, without the batch that was read last. */
  heldBytes(): number;
  /** What the replicas have sent so far. */
  received(): Received;
  /** What the steps of the asked node have done so far. Empty if the query is not traced. */
  steps(): readonly StepFigures[];
  /** Only for SELECT. */
  readonly sources?: () => ResultSources;
}

/** Where the values of a result come from. */
export interface ResultSources {
  /** Without the column of devices. */
  readonly columns: readonly SourcedColumn[];
  /** With ALIGN BY DEVICE: the devices in their order, also those without rows. */
  readonly devices: readonly string[] | undefined;
  /** The paths of all series that the query reads. */
  readonly series: readonly string[];
}

export interface SourcedColumn extends ResultColumn {
  /** The first series that it is made of: its path, its name by level, or with ALIGN BY DEVICE its measurement. */
  readonly series: string;
  /** No device has such a series, so the type says nothing. */
  readonly isMissing: boolean;
}

export interface Received {
  readonly groups: number;
  readonly series: number;
  readonly bytes: number;
  /** They are counted only if the query is traced, and if all replicas can. */
  readonly blocks: ReadBlocks | undefined;
}

/** The blocks of data files that a query could use. */
export interface ReadBlocks {
  readonly inRange: number;
  /** Those of them that were decoded. */
  readonly decoded: number;
  readonly rows: number;
  readonly files: number;
}

/** What a step has done. */
export interface StepFigures {
  readonly name: string;
  /** The rows that it gave. */
  readonly rows: number;
  /** The time that it took for them. */
  readonly ms: number;
}

/** The statements that are queries. */
export type QueryStatement = Extract<
  Statement,
  {
    kind:
      | "select"
      | "explain"
      | "showStorageGroup"
      | "showTimeseries"
      | "showDevices"
      | "showChildPaths"
      | "showChildNodes"
      | "countTimeseries"
      | "countNodes"
      | "countDevices"
      | "countStorageGroups";
  }
>;

interface NamedSeries {
  readonly path: string;
  /** Series that were created later have a higher number. */
  readonly number?: number | undefined;
}

/** Puts series in the order in which clients expect them. */
export type SeriesOrder = <Series extends NamedSeries>(series: readonly Series[]) => readonly Series[];

/** The values that a series has for the keys of GROUP BY TAGS. */
export type TagValues = readonly (string | null)[];

/** How answers look, and what statements mean, where clients differ. */
export interface AnswerStyle {
  /** A path names its own depth only: `*` is one level, also at the end, and a path does not stand for what is below. */
  readonly fixesDepth: boolean;
  /** Only in SELECT, `d*` stands for several names. */
  readonly partialNamesInSelectOnly: boolean;
  /** A name in SELECT or WHERE that is no series, such as that of a device, stands for all series below it. */
  readonly selectsBelow: boolean;
  /** ALIGN BY DEVICE: a path after FROM also stands for the devices below it, at any depth. */
  readonly findsDeepDevices: boolean;
  /** ALIGN BY DEVICE: a name in single quotes that no device has is a column with that text in each row. */
  readonly hasConstantColumns: boolean;
  /** `min_value` and `max_value` also take TEXT and BOOLEAN. */
  readonly ranksAnyType: boolean;
  /** A name without wildcards that finds nothing is an error. Otherwise it is left out, like one with wildcards. */
  readonly requiresSeries: boolean;
  /** Remarks for people stand beside the result. */
  readonly hasNotes: boolean;
  /** A result has its columns also when nothing was found for them. */
  readonly keepsColumns: boolean;
  /** Columns have the names of functions as they were typed. */
  readonly namesAsTyped: boolean;
  /** Names of computed columns have parentheses only where they are needed, and the words of SQL: `CAST(s AS INT32)`. */
  readonly namesInShort: boolean;
  /** `count(*)` by level is one number for all measurements. */
  readonly countsMeasurementsTogether: boolean;
  /** By level, the columns of an item come in the order of their names, not in that of their series. */
  readonly ordersLevelsByName: boolean;
  /** Left out: series come in the order of their paths. */
  readonly order?: SeriesOrder;
  /** ALIGN BY DEVICE: devices come in the order of the paths after FROM, not in that of their names. */
  readonly ordersByFrom: boolean;
  /** ALIGN BY DEVICE: ORDER BY TIME puts the rows of all devices in one order, not those of each device. */
  readonly mixesDevices: boolean;
  /** With ORDER BY TIME DESC, GROUP BY COUNT and VARIATION start at the last row, and so give other windows. */
  readonly cutsBackwards: boolean;
  /**
   * Whether FILL takes values from outside of the result, too. `within a distance`: with GROUP BY, only if the statement
   * says how far away they may be. `last points`: always, and windows of `last_value` follow the rules of IoTDB 0.12
   * (`coordinator/last-value-fill.ts`).
   */
  readonly fillsFromOutside: "always" | "last points" | "within a distance" | "never";
  /** FILL at one time: `previousUntilLast` is `previous`, and needs no later point. */
  readonly fillsPastLast: boolean;
  /** FILL at one time also fills series of types that it does not name. */
  readonly fillsOtherTypes: boolean;
  /** SELECT LAST takes conditions like `time < 5`, which leave out series whose last point is later. */
  readonly lastHasEnd: boolean;
  /** The columns of SELECT LAST: path, value, type. */
  readonly lastColumns: readonly string[];
  /** SELECT LAST shows a series under its alias where the statement names it so. */
  readonly lastShowsAliases: boolean;
  /** A search for a tag that no series has is an error. */
  readonly requiresTagKey: boolean;
  /** GROUP BY TAGS takes no condition on values, and no LIMIT. */
  readonly restrictsTags: boolean;
  /** Left out: the rows of GROUP BY TAGS come in the order of the values. */
  readonly tagOrder?: <Group extends { readonly values: TagValues }>(groups: readonly Group[]) => readonly Group[];
  /** SHOW TIMESERIES and SHOW DEVICES always have the columns of DETAILS. */
  readonly showsDetails: boolean;
  /** SHOW CHILD PATHS says what each child is. */
  readonly hasChildTypes: boolean;
  /** Gives the result of SHOW or COUNT other columns. Left out: they stay. */
  readonly show?: (
    kind: QueryStatement["kind"],
    result: ResultSet,
    ttlMsOf: (device: string) => number | undefined,
  ) => ResultSet;
}

/** How Ringtide itself answers. */
export const OWN_ANSWERS: AnswerStyle = {
  fixesDepth: false,
  partialNamesInSelectOnly: false,
  selectsBelow: false,
  findsDeepDevices: false,
  hasConstantColumns: false,
  ranksAnyType: false,
  requiresSeries: true,
  hasNotes: true,
  keepsColumns: false,
  namesAsTyped: false,
  namesInShort: false,
  countsMeasurementsTogether: false,
  ordersLevelsByName: false,
  ordersByFrom: false,
  mixesDevices: false,
  cutsBackwards: false,
  fillsFromOutside: "always",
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
