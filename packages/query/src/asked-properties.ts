import type { SchemaSearch } from "@ringtide/sql";

/** The fragment fields that concern series properties. */
export interface AskedProperties {
  /** Restricts SHOW and COUNT to the matches of this search. */
  readonly search?: SchemaSearch;
  /** Restricts SHOW and COUNT to series and devices with a point in the range whose time passes the predicate. */
  readonly needsPoint?: boolean;
  /** The tag keys whose values the replica reports for each series. */
  readonly tagKeys?: readonly string[] | undefined;
  /** Asks the replica to send its `Findings`. */
  readonly reportsFindings?: boolean;
  /** A SELECT that would name more series fails with QUERY_TOO_LARGE before it reads points. */
  readonly maxSeries?: number | undefined;
}
