import type { Session } from "@ringtide/client";

export interface QueryPair {
  readonly name: string;
  readonly sql: string;
  readonly baseline: string;
  /** The target for the CPU time of `sql`, as a multiple of the baseline's. */
  readonly limit: number;
}

/** A data set, and the queries that are compared on it. */
export interface QueryPairs {
  readonly pairs: readonly QueryPair[];
  /** The CPU time for which each query runs before it is measured. */
  readonly warmUpMs: number;
  /** Rounds per repetition (`--repetitions`). */
  readonly turns: number;
  load(session: Session, flush: () => Promise<unknown>): Promise<void>;
}
