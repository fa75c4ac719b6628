/** The simulator's modes besides the default one. Each has a flag of the same name, with this description. */
export const MODES = {
  availability: "hold one fault, and check that callers are served meanwhile",
  sync: "simulate sync from one cluster to another",
  compare: "compare replicas continuously in every seed",
  repair: "enumerate the faults of three replicas, and crash nodes during the repair",
  export: "simulate an export to tables",
  backup: "simulate creating, pruning and restoring backups",
  continuous: "simulate continuous queries",
  alerts: "simulate alert rules and their receivers",
  reads: "simulate reads at the default consistency level",
  expiry: "simulate late rows, deletions and changing TTLs",
  series: "simulate series that expire, and max_series",
  disks: "simulate nodes with several disks",
  fence: "simulate lost nodes that return after force-quorum",
  heal: "simulate dead nodes, maintenance, and nodes that come and go",
  growth: "simulate groups that split by size",
  batches: "simulate row batches among deletions, expiry, splits and elections",
  scans: "simulate aggregates on worker threads",
  undo: "simulate deletions and UNDO DELETION",
} as const;

export type Mode = keyof typeof MODES;

/** What a seed simulates. */
export type Scenario = "cluster" | Mode;
