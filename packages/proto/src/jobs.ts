/**
 * `verify` rereads every byte. `partial` also waits until the damage is repaired. `full` replaces a node's replicas
 * with copies from the other nodes.
 */
export type JobKind = "verify" | "partial" | "full";

export interface JobOrder {
  readonly kind: JobKind;
  /** Restricts the job to this Raft group. */
  readonly group?: string;
  /** Restricts the job to the Raft groups that hold devices of this storage group. */
  readonly storageGroup?: string;
  /** Restricts the job to this node's replicas. Required for `full`. */
  readonly node?: number;
  /** The node whose replicas are treated as correct where there is no majority. */
  readonly from?: number;
  /** The replicas of `from` are copied even if they have damaged files. */
  readonly allowsDamaged?: boolean;
  /** The rate limit for reading or receiving, per node. */
  readonly bytesPerSecond?: number;
}

export interface JobPlan {
  readonly kind: JobKind;
  readonly nodes: readonly {
    readonly node: number;
    /** False if the node does not respond or its release is too old. */
    readonly isPresent: boolean;
    /** The bytes that it must read or receive. */
    readonly bytes: number;
  }[];
  /** The estimated total duration. The nodes work concurrently. */
  readonly ms: number;
  /** Groups whose replicas differ without a majority. They are left unchanged unless the order has `from`. */
  readonly contested: readonly string[];
}

export interface JobReport {
  /** `none`: the nodes have no record of a job. */
  readonly state: "none" | "runs" | "done" | "stopped";
  readonly kind?: JobKind;
  readonly since?: string;
  readonly nodes: readonly {
    readonly node: number;
    /** `unknown`: the node does not respond, runs too old a release, or was down. It continues when it returns. */
    readonly state: "runs" | "done" | "stopped" | "unknown";
    readonly doneBytes: number;
    readonly leftBytes: number;
    readonly bytesPerSecond: number;
    readonly msLeft: number;
    /** Why the node is stalled. */
    readonly waitsFor?: string;
  }[];
  /** The damage that the job found. */
  readonly damages: readonly {
    readonly node: number;
    readonly what: "file" | "store" | "log";
    /** The group of a data file. */
    readonly group?: string;
    /** The name of a data file, or otherwise a description of the damage and its location. */
    readonly text: string;
    readonly isMended: boolean;
    /** Why a data file cannot be repaired. */
    readonly trouble?: string;
  }[];
}
