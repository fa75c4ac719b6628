/** Rows of a device that are intact in no copy. */
export interface LostRows {
  readonly deviceId: number;
  /** The times and point count of the lost rows. Unknown, and so undefined, if all of the device's rows are lost. */
  readonly known?: {
    readonly seriesIds: readonly number[];
    /** Both are inclusive. */
    readonly from: bigint;
    readonly to: bigint;
    /** An upper bound for the member of a pack, if the lost column has nulls: its null map is lost with it. */
    readonly points: number;
  };
}
