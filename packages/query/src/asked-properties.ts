import type { SchemaSearch } from "@ringtide/sql";

/** What a fragment asks of the properties of series. Replicas know it from cluster version 3 on. */
export interface AskedProperties {
  /** Aliases count, and lists have the properties of series and devices. The others need it. */
  readonly hasProperties?: boolean;
  /** SHOW and COUNT: only what this finds. */
  readonly search?: SchemaSearch;
  /** SHOW and COUNT: only what has a point in the range, at a time that passes the predicate. */
  readonly needsPoint?: boolean;
  /** The replica tells the values that the series have for these tags. */
  readonly tagKeys?: readonly string[] | undefined;
}
