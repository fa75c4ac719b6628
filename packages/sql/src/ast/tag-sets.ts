/**
 * ALIGN BY TAGS: the devices with the same values for `keys` form a tag set, and the result has the rows of one set after
 * the other. LIMIT and OFFSET apply to the rows of each set, and SLIMIT and SOFFSET to the sets. SQL has syntax only for
 * `keys`; the rest is for front ends that build the tree themselves.
 */
export interface AlignByTags<Select, Expression> {
  readonly keys: readonly string[];
  readonly subqueries?: Subqueries<Select>;
  readonly pick?: RowPick;
  /** Without windows, an aggregate or a constant that becomes the time of each set's row. */
  readonly rowTime?: Expression;
  /** The range of GROUP BY time(), in place of that of WHERE. Earlier rows of subqueries still get their windows. */
  readonly windowRange?: { readonly from: bigint; readonly to: bigint };
  /** Which windows without points have a row. By default, all have. */
  readonly emptyWindows?: "none" | "after the first point";
  /** A plain row is kept even if all its computed values are null. */
  readonly keepsNullRows?: true;
  /** With descending rows, FILL and functions of preceding rows use the row before in the result, not in time. */
  readonly followsRowOrder?: true;
  readonly reversesSets?: true;
  /** FILL, `integral` and functions of consecutive rows read a set as one series, instead of each device by itself. */
  readonly mixesDevices?: true;
  /** SLIMIT and SOFFSET count the sets of all devices in ascending order, whatever their series and points. */
  readonly countsEmptySets?: true;
}

/** Queries whose rows are read in place of the series of FROM. WHERE tests their columns and tags. */
export interface Subqueries<Select> {
  /** They have ALIGN BY TAGS, with keys that begin with those of the outer query. Their aliases name their columns. */
  readonly selects: readonly Select[];
  /** If true, rows of the same set and time become one row. Otherwise all rows are interleaved. */
  readonly joins: boolean;
  /** With a single subquery and plain rows, its rows stay in their order instead of being sorted by time. */
  readonly keepsOrder?: boolean;
}

/** Keeps only some of the plain rows in each window, or without windows in each set. */
export interface RowPick {
  /** The item that decides. Rows in which it is null are never kept. */
  readonly item: number;
  /** `distinct` keeps the first row with each value. Ties go to the earlier row, or else to the greater value. */
  readonly by: "least" | "greatest" | "earliest" | "latest" | "percentile" | "distinct" | "random";
  /** For `random`. The same seed picks the same rows of the same input. */
  readonly seed?: number;
  /** The number of rows to keep, or the percentile. */
  readonly amount: number;
  /** Only the best row of each combination of these items' values takes part. */
  readonly per: readonly number[];
  /** The kept rows get the time of their window, or without windows this time. Otherwise they keep their own. */
  readonly time?: bigint;
}

/** A key that stands for the tag `device`. Without that tag, a device of the tree has its path as the value. */
export const DEVICE_TAG = "\0device";

/** A key whose value is always the path of the device. */
export const PATH_TAG = "\0path";

/** The names of the key columns that come from a device's path. */
export const DEVICE_KEY = "Device";
export const LEVEL_KEY = "Level";

/** Followed by levels, as in `1,3`: a key whose value is the device's name at these levels. Requires `composedClauses`. */
export const LEVEL_TAG = "\0level ";
