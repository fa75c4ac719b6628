/**
 * ALIGN BY TAGS: the devices with the same values for `keys` form a tag set, and the result has the rows of one set after
 * the other. LIMIT and OFFSET apply to the rows of each set, and SLIMIT and SOFFSET to the sets. SQL has syntax only for
 * `keys`; the rest is for front ends that build the tree themselves.
 */
export interface AlignByTags<Select> {
  readonly keys: readonly string[];
  /** Queries with ALIGN BY TAGS, whose rows are read in place of the series of FROM. */
  readonly sources?: readonly Select[];
}

/** A key that stands for the tag `device`. Without that tag, a device of the tree has its path as the value. */
export const DEVICE_TAG = "\0device";
