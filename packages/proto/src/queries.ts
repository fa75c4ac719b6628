/** The running and the most recent slow queries of all nodes. */
export interface QueriesReport {
  /** Oldest first. */
  readonly running: readonly (ReportedQuery & {
    /** The id for KILL QUERY. */
    readonly id: string;
    /** The memory that the query holds on all nodes together. */
    readonly bytes?: number;
  })[];
  /** Newest first. */
  readonly slow: readonly (ReportedQuery & {
    readonly endedAgoMs: number;
    readonly rows: number;
    /** The error code, if the query failed. */
    readonly error?: string;
  })[];
  /** `slow_query_ms` of the responding node. */
  readonly slowQueryMs: number;
  /** What the lists leave out, such as the queries of a node that does not respond. */
  readonly notes: readonly string[];
}

export interface ReportedQuery {
  readonly node: number;
  /** Without passwords, and possibly truncated. */
  readonly sql: string;
  /** For a slow query, this excludes the time in which it waited for admission or for its client. */
  readonly elapsedMs: number;
  /**
   * The user, the configuration key of the port, and the client's address. A
   * query without a client has no port, and `from` is `continuous query NAME` or `internal`.
   */
  readonly user?: string;
  readonly port?: string;
  readonly from?: string;
}
