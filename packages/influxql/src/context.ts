import type { Pacer, Precision } from "@ringtide/common";
import type { FieldSeries, PartitionedBatch, QueryStatement, ResultSet } from "@ringtide/query";
import type { Caller, EndpointHost, Session, StatementResult } from "@ringtide/session";
import type { Statement as SqlStatement, TypeName } from "@ringtide/sql";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { MeasurementSource, Pattern } from "./ast.ts";

/** What a statement runs in. There is one for each request. */
export interface Context {
  /** The parameters `db` and `rp`. Empty if the request has none. */
  readonly database: string;
  readonly policy: string;
  readonly precision: Precision;
  /** The cluster's time in ticks when the request began. */
  readonly now: bigint;
  readonly names: Names;
  /** Runs a query as the request's user. The result of ALIGN BY TAGS has `PartitionedBatch`es. */
  query(statement: QueryStatement): Promise<ResultSet>;
  /** Its `pace` throws if the statement was killed or has timed out. */
  readonly pacer: Pick<Pacer, "isDue" | "pace">;
}

/** The context of a client's statement, which may also write. */
export interface StatementContext extends Context {
  readonly host: EndpointHost;
  readonly caller: Caller;
  readonly session: Session;
  /** The statement as lists and logs show it, without a password. */
  readonly text: string;
  /** Aborted if the statement was killed, has timed out or has lost its client. */
  readonly signal: AbortSignal;
  /**
   * Runs a statement of SQL, given as a tree or as text, as the request's user. Its notes on UNDO are passed to `note`.
   * Its other notes are in terms of SQL, and are left to the caller. `shownAs` replaces `text` in lists and logs.
   */
  perform(statement: SqlStatement | string, shownAs?: string): Promise<StatementResult>;
  /** Adds a warning to the `messages` of the result. */
  warn(text: string): void;
  /** Adds a note to the header Ringtide-Notes, which leaves the body as InfluxDB sends it. */
  note(text: string): void;
}

/** A measurement, as far as the user may see it. */
export interface Measurement {
  readonly name: string;
  /** The patterns of its devices, for FROM. */
  readonly devices: readonly string[];
  /** The patterns of its devices in all policies of the sites whose default is unknown. They are not in `devices`. */
  readonly undecided?: readonly string[];
  /** The target paths below which it holds the measurements of another cluster. */
  readonly mergedTrees?: readonly string[];
  readonly tags: ReadonlySet<string>;
  readonly fields: ReadonlyMap<string, FieldSeries>;
}

export interface Names {
  /**
   * Returns the measurements that a source matches, ordered by name. An answer of the last seconds is reused if it has
   * all of `expected` as tags or fields; without `expected`, the answer is current. Throws if the database or the
   * policy does not exist.
   */
  measurements(source: MeasurementSource, expected?: readonly string[]): Promise<readonly Measurement[]>;
  /** Returns the measurement if `measurements` would reuse it. */
  cached(source: MeasurementSource, expected: readonly string[] | undefined): Measurement | undefined;
  /** Makes all later answers current. Returns false if the earlier ones were, too. */
  stopReusing(): boolean;
  /** Returns the names that a pattern matches. It yields to the event loop, because a pattern may be slow. */
  matching(pattern: Pattern, names: Iterable<string>): Promise<ReadonlySet<string>>;
}

/** Series of a result that have the same name and columns. A series without rows is left out. */
export interface Table {
  readonly name: string | undefined;
  /** Includes the name of the time column, which comes first, if the batches have times. */
  readonly columns: readonly string[];
  /** The types of the batches' columns. */
  readonly types: readonly TypeName[];
  /** Which of these columns are integers in InfluxQL. Arithmetic and `fill` return them as DOUBLE. */
  readonly isInteger?: readonly boolean[];
  /** The tags that the `sets` of the batches have values for. If undefined, all rows are one series. */
  readonly keys?: readonly string[];
  /** The zone in which times are printed. Default: UTC. */
  readonly zone?: string | undefined;
  /** Set for SHOW statements whose series is printed even without rows. */
  readonly keepsEmpty?: true;
  /** The caller reads them to the end or calls `return()`, before it asks for the next table. */
  readonly batches: AsyncIterable<ColumnBatch | PartitionedBatch> | Iterable<ColumnBatch>;
}
