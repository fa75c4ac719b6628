import type { GroupNumber, NodeId } from "@ringtide/common";

/**
 * `verify` reads all data. `partial` also waits until the damage is repaired. `full` replaces replicas from scratch
 * with those of other nodes.
 */
type JobKind = "verify" | "partial" | "full";
export const JOB_KINDS: readonly JobKind[] = ["verify", "partial", "full"];

/** A verification or repair that runs in the background on several nodes. All nodes have the same description. */
export interface Job {
  readonly id: string;
  /** Higher than the number of every earlier job that any node remembers. */
  readonly number: number;
  readonly kind: JobKind;
  /** The nodes whose replicas the job works on. */
  readonly nodes: readonly NodeId[];
  /** All data groups if absent. */
  readonly groups?: readonly GroupNumber[];
  /** The node whose replicas an operator has declared good. */
  readonly from?: NodeId;
  /** The replicas of `from` are copied even if they have damaged files. */
  readonly allowsDamaged?: boolean;
  /** The rate limit for what each node reads or receives. Unlimited if absent. */
  readonly bytesPerSecond?: number;
  /** The start time, by the wall clock. */
  readonly sinceMs: number;
}

/** Damage that a job has found on a node. */
export interface Finding {
  readonly what: "file" | "store" | "log";
  /** The group of a data file. */
  readonly group?: GroupNumber;
  /** The name of a data file. For the store and the log, a description of the damage and its location. */
  readonly text: string;
  /** For the store and the log: true if the node has restarted since, which repairs them. */
  readonly isMended?: boolean;
}

/** A finding with its current repair status. */
export interface Damage extends Finding {
  readonly isMended: boolean;
  /** Why a data file cannot be repaired at the moment. */
  readonly trouble?: string;
}

export type JobState = "runs" | "done" | "stopped";

/** A node's report on its part of a job. */
export interface JobPart {
  readonly job: Job;
  readonly state: JobState;
  /** True if the job was stopped, possibly after this part had finished. No node may continue it. */
  readonly isEnded: boolean;
  /** Bytes read or received since the job began. */
  readonly doneBytes: number;
  readonly leftBytes: number;
  /** 0 until it is known. */
  readonly bytesPerSecond: number;
  readonly damages: readonly Damage[];
  /** Why the work is blocked at the moment. */
  readonly waitsFor?: string;
}

/** A position in a job: a data file, ordered by group and name. The store and the log come after all files. */
export interface Place {
  readonly group: GroupNumber;
  readonly name: string;
}

export function isAfter(place: Place, other: Place | undefined): boolean {
  if (other === undefined || place.group !== other.group) return place.group > (other?.group ?? -1);
  return place.name > other.name;
}

/** The context through which the steps of a job read and report progress. */
export interface Work {
  readonly job: Job;
  readonly signal: AbortSignal;
  /** Everything up to this position is done. */
  readonly through: Place | undefined;
  /** Reports the remaining bytes. `begunBytes` is the finished part of the current file or replica. */
  left(bytes: number, begunBytes?: number): void;
  /** Reports why the work is blocked, or undefined if it continues. */
  waitsFor(reason: string | undefined): void;
  /** Reports that everything up to this position is done, so that a restart does not repeat it. */
  passed(place: Place, doneBytes: number, found?: Finding): Promise<void>;
}
