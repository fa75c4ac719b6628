import type { Consistency, ExpiredRows, Served } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { QueryResult, ResultSet } from "@ringtide/query";
import type { Fallback } from "./read-places.ts";

/**
 * The number of a request within its session: a repeated request takes effect only once. Callers that do not repeat
 * requests leave it out.
 */
export interface Numbering {
  readonly sequence: number;
  readonly acknowledged: number;
  readonly retry: boolean;
}

export interface StatementRequest {
  readonly sql: string;
  /** Identifies the statement for `cancel`, within the session. */
  readonly statementId: number;
  readonly numbering: Numbering | undefined;
  /** 0: the node's default. */
  readonly timeoutMs: number;
  /** Undefined: the node's default. */
  readonly consistency: Consistency | undefined;
  /** The door takes a result of SELECT LAST that has `lastNames`. */
  readonly takesPoints?: boolean;
  /** Aborts when the caller goes away, which ends a query. */
  readonly signal: AbortSignal;
}

/** What a query tells of itself. */
export type Told = Pick<QueryResult, "received" | "steps">;

export type StatementResult =
  /** `batches` has to be read to its end or returned. `served` is known after that. */
  | {
      readonly kind: "rows";
      readonly rows: ResultSet;
      readonly served: () => Served | "";
      /** Left out when nothing that is replicated was read. */
      readonly fallback?: Fallback;
      /** Only for TRACING SELECT. */
      readonly told?: Told;
      /** Only for SELECT INTO; see `Written`. */
      readonly expired?: ExpiredRows | undefined;
    }
  | {
      readonly kind: "done";
      readonly affected: number;
      /** See `Written`. */
      readonly redirect: NodeId | undefined;
      readonly expired?: ExpiredRows | undefined;
      /** Remarks for people. */
      readonly notes?: readonly string[];
    };
