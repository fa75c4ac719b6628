import type { Table } from "./tables.ts";

/** A table whose rows are the points of some devices. The `key` of a field is its node, as it is written in a path. */
export interface SeriesTable {
  readonly table: Table;
  /** The patterns for FROM, such as `root.plant.pumps` and `root.plant.pumps.**`. They do not overlap. */
  readonly devices: readonly string[];
  /** The keys of stored tags. A stored tag hides one in the path, so a condition on such a key cannot be pushed down. */
  readonly storedTags: ReadonlySet<string>;
}
