/* Continuous queries in InfluxQL. That package depends on this one, so the server passes its translator in. */

import type { QueryStatement, ResultSet } from "@ringtide/query";
import type { GroupByClock, SelectIntoStatement } from "@ringtide/sql";

/** Parses the stored text of a query. */
export type Translator = (text: string) => TranslatedQuery;

export interface TranslatedQuery {
  readonly windows: GroupByClock & { readonly zone: string };
  /** The ticks of RESAMPLE EVERY and FOR, or of their defaults. */
  readonly every: bigint;
  readonly span: bigint;
  /** The paths below which the query reads now, and those below which it writes. */
  sources(): readonly string[];
  readonly targets: readonly string[];
  /** Returns the patterns of `sources` at the sites that exist now. */
  siteSources(): readonly string[];
  /** True if a result depends on more than its window, for example on where the range of its run begins. */
  readonly dependsOnRun: boolean;
  /** How far a run reads before its range. */
  readonly lookBackTicks: bigint;
  /** True if the results of a series depend on other series, as with SLIMIT. */
  readonly joinsSeries: boolean;
  /** True if a written row can make a result disappear. */
  readonly hasCondition: boolean;
  /** Yields the statements of a run, for the names that exist now. */
  statementsOf(run: TranslatedRun): AsyncIterable<SelectIntoStatement>;
}

export interface TranslatedRun {
  /** The run covers the ticks [start, end). */
  readonly start: bigint;
  readonly end: bigint;
  readonly now: bigint;
  readonly user: string;
  /** Runs a query as that user. The result of ALIGN BY TAGS has `PartitionedBatch`es. */
  readonly query: (statement: QueryStatement) => Promise<ResultSet>;
}
