import type { Consistency, ExpiredRows, Served } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { Note, QueryResult, ResultSet } from "@ringtide/query";
import type { Fallback } from "./read-places.ts";

/** A request's number in its session, so that a retry takes effect only once. Callers that never retry omit it. */
export interface Numbering {
  readonly sequence: number;
  readonly acknowledged: number;
  readonly retry: boolean;
}

/** The live figures of one query. */
export interface QueryFigures {
  bufferedBytes: () => number;
  rows: number;
  /** The execution time, without the waits for admission and for the client. */
  readonly workedMs: () => number;
}

/** A statement in the list of running queries. If a listener runs it as several queries, one KILL QUERY ends all. */
export interface ListedStatement {
  /** Identifies it on this node. */
  readonly number: number;
  /** Counts one of its queries. Returns the function to call, once, when that query has ended. */
  addQuery(figures: QueryFigures): (error?: unknown) => void;
  /** Only the first call counts. */
  end(error?: unknown): void;
}

export interface EditedAlert {
  readonly name: string;
  /** As SHOW ALERTS listed it. Undefined if the user knows that the alert was dropped. */
  readonly statement: string | undefined;
}

export interface StatementRequest {
  readonly sql: string;
  /** Identifies the statement for `cancel`, within the session. */
  readonly statementId: number;
  readonly numbering: Numbering | undefined;
  /** 0 selects the node's default. */
  readonly timeoutMs: number;
  /** The read consistency, or undefined for the node's default. */
  readonly consistency: Consistency | undefined;
  /** True if the listener accepts a SELECT LAST result with `lastNames`. */
  readonly takesPoints?: boolean;
  /** Whether a batch of ALIGN BY DEVICE may have the rows of several devices. */
  readonly mixesDevices?: boolean;
  /** See `QueryOptions`. */
  readonly takesSets?: boolean;
  /** Hints are optional, because they may vary, and a client may need a repeated query to have the same notes. */
  readonly takesHints?: boolean;
  /** Set if a person reads the outcome. A deletion then counts its points first. */
  readonly takesSummary?: boolean;
  /** Set by callers that have chosen the retention policies: paths follow no alias, and get no note on other policies. */
  readonly hasChosenPolicies?: boolean;
  /** Set by exports: a query names the retention policies that it omits, even if none is the default. */
  readonly namesOmittedPolicies?: boolean;
  /** Set if the query is listed as part of this statement. */
  readonly partOf?: ListedStatement;
  /** For a query without a client: what the list of running queries shows instead of an address. */
  readonly origin?: string;
  /** If set, a query sees no series outside these subtrees. */
  readonly within?: readonly string[] | undefined;
  /** Whether a query also reads the rows that a TTL hides, as long as they are stored. */
  readonly showsExpired?: boolean;
  /** The value of `now()`, for a caller that must know it, or that repeats a query over the same range. */
  readonly now?: bigint | undefined;
  /** Set if CREATE OR REPLACE ALERT saves a form, and so may replace only what the user has seen. */
  readonly editedAlert?: EditedAlert;
  /** Aborted when the client disconnects, which ends a query. */
  readonly signal: AbortSignal;
}

/** The statistics that a query reports about itself. */
export type Told = Pick<QueryResult, "received" | "steps">;

export type StatementResult =
  /** The caller must read `batches` to the end or call its `return()`. `served` is known after that. */
  | {
      readonly kind: "rows";
      readonly rows: ResultSet;
      readonly served: () => Served | "";
      /** How far the read fell back to unconfirmed replicas. Absent if no replicated data was read. */
      readonly fallback?: Fallback;
      /** Only for TRACING SELECT. */
      readonly told?: Told;
      /** Only for SELECT INTO; see `Written`. */
      readonly expired?: ExpiredRows | undefined;
    }
  | {
      readonly kind: "done";
      readonly affected: number;
      /** Set if `affected` alone does not tell what was done; see `summaryOfStatement`. */
      readonly summary?: string;
      /** For SELECT INTO with `asLines`: how many of the affected rows had the target and time of an earlier one. */
      readonly mergedRows?: number;
      /** See `Written`. */
      readonly redirect: NodeId | undefined;
      readonly expired?: ExpiredRows | undefined;
      readonly notes?: readonly Note[];
    };

/** Appends notes to those of a result. */
export function withNotes(result: StatementResult, notes: readonly Note[]): StatementResult {
  if (notes.length === 0) return result;
  if (result.kind === "done") return { ...result, notes: [...(result.notes ?? []), ...notes] };
  return { ...result, rows: { ...result.rows, notes: [...(result.rows.notes ?? []), ...notes] } };
}
