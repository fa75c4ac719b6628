/**
 * Lists the names of the tree as databases, measurements, tags and fields. The first node below root is the database,
 * and the second the measurement. `columns` is SHOW MEASUREMENT COLUMNS. The other lists have no syntax, and are for
 * InfluxQL. Their tag `device` is that of `DEVICE_TAG`.
 */
export interface Summary<Condition> {
  readonly kind: "summary";
  readonly of: "databases" | "names" | "tag values" | "series" | "columns";
  /** Paths such as `root.a`. For `databases`, it is `root`. For `columns`, it is one path, which may be `root`. */
  readonly databases: readonly string[];
  /** Restricts the list of `databases` to one. */
  readonly databaseName?: string | undefined;
  /** Names, not nodes. Default: all. */
  readonly measurements?: readonly string[] | undefined;
  /** The tags of `tag values`. */
  readonly keys?: readonly string[];
  readonly tagCondition?: Condition | undefined;
  /** Lists only the series with a point between these ticks, inclusive. */
  readonly range?: { readonly from: bigint; readonly to: bigint } | undefined;
  /** The number of values of each tag or series of each measurement; for `columns`, of measurements of each policy. */
  readonly limit?: number | undefined;
}
