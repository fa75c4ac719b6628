/**
 * Lists the names of the tree as databases, measurements, tags and fields. It has no syntax, and is for front ends. The
 * first node below root is the database, and the second the measurement. The tag `device` is that of `DEVICE_TAG`.
 */
export interface Summary<Condition> {
  readonly kind: "summary";
  readonly of: "databases" | "names" | "tag values" | "series";
  /** Paths such as `root.a`. For `databases`, it is `root`. */
  readonly databases: readonly string[];
  /** Restricts the list of `databases` to one. */
  readonly databaseName?: string | undefined;
  /** Names, not nodes. Default: all. */
  readonly measurements?: readonly string[] | undefined;
  /** The tags of `tag values`. */
  readonly keys?: readonly string[];
  readonly tagCondition?: Condition | undefined;
  /** Lists only the series with a point between these ticks, inclusive. Requires the feature `influxqlReads`. */
  readonly range?: { readonly from: bigint; readonly to: bigint } | undefined;
  /** Only this many first values of each tag, or series, are needed for each measurement. */
  readonly limit?: number | undefined;
}
