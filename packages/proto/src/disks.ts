/** The data directories of the nodes. Each directory is usually on a disk of its own. */
export interface DisksReport {
  readonly nodes: readonly NodeDisks[];
}

export interface NodeDisks {
  readonly node: number;
  /** Why `disks` is empty: the node is `down`. */
  readonly unknown?: "down";
  /** In the order of `data_dirs`. */
  readonly disks: readonly DiskReport[];
  /** The replica that is being copied to another directory. A node moves one at a time. */
  readonly move?: DiskMoveReport;
  /** The node's last move, if it failed. The replica stayed where it was. */
  readonly failedMove?: {
    readonly group: string;
    readonly to: string;
    readonly code: string;
    readonly message: string;
  };
  /** Directories that were removed from `data_dirs`, with the groups whose files are still being repaired. */
  readonly lost: readonly { readonly directory: string; readonly groups: readonly string[] }[];
}

export interface DiskReport {
  /** An absolute path on the node's machine. */
  readonly directory: string;
  /** The free space and the size of the file system, or null if unknown. */
  readonly freeBytes: number | null;
  readonly totalBytes: number | null;
  /** 0: enough space. 1: below `disk_low_water_bytes`. 2: below `disk_reserve_bytes`. */
  readonly level: number;
  /** `bytes` is the size of the replica's data files. */
  readonly replicas: readonly { readonly group: string; readonly bytes: number }[];
}

export interface DiskMoveReport {
  readonly group: string;
  readonly from: string;
  readonly to: string;
  readonly totalBytes: number;
  readonly copiedBytes: number;
  /** False if an operator requested the move. */
  readonly isAutomatic: boolean;
}

/** A move between data directories that a node has accepted. */
export interface DiskMoveOrder {
  readonly node: number;
  readonly group: string;
  readonly from: string;
  readonly to: string;
  /** The size of the replica's data files. */
  readonly bytes: number;
  /** False if the replica was already in that directory. */
  readonly changed: boolean;
}
