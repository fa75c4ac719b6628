import type { GroupNumber, NodeId } from "@ringtide/common";

/**
 * `verify`: read everything again. `partial`: also wait until what is damaged is mended. `full`: get replicas anew from
 * other nodes.
 */
type JobKind = "verify" | "partial" | "full";
export const JOB_KINDS: readonly JobKind[] = ["verify", "partial", "full"];

/** Work on replicas of several nodes that goes on when nobody waits for it. The same on all nodes. */
export interface Job {
  readonly id: string;
  /** Higher than that of every earlier job that a node remembers. */
  readonly number: number;
  readonly kind: JobKind;
  /** The nodes on whose replicas it works. */
  readonly nodes: readonly NodeId[];
  /** Left out: all data groups. */
  readonly groups?: readonly GroupNumber[];
  /** The node whose replicas are good, as a person says. */
  readonly from?: NodeId;
  /** The most that each node reads or receives in a second. Left out: as much as it can. */
  readonly bytesPerSecond?: number;
  /** When it began, by the wall clock. */
  readonly sinceMs: number;
}

/** Damage that a job has found on a node. */
export interface Finding {
  readonly what: "file" | "store" | "log";
  /** The group of a data file. */
  readonly group?: GroupNumber;
  /** The name of a data file; else what is wrong, and where. */
  readonly text: string;
  /** Of store and log: the node has started since, which mends them. */
  readonly isMended?: boolean;
}

/** Damage, and what has become of it by now. */
export interface Damage extends Finding {
  readonly isMended: boolean;
  /** Why a data file cannot be mended at the moment. */
  readonly trouble?: string;
}

export type JobState = "runs" | "done" | "stopped";

/** What a node tells of its work for a job. */
export interface JobPart {
  readonly job: Job;
  readonly state: JobState;
  /** Somebody has ended the job, maybe after this part was done. Nobody is to go on with it. */
  readonly isEnded: boolean;
  /** Read or received since the job began. */
  readonly doneBytes: number;
  readonly leftBytes: number;
  /** 0: not known yet. */
  readonly bytesPerSecond: number;
  readonly damages: readonly Damage[];
  /** Why it stands still at the moment. */
  readonly waitsFor?: string;
}

/** A data file, in the order in which a job takes them. Store and log come behind them. */
export interface Place {
  readonly group: GroupNumber;
  readonly name: string;
}

export function isAfter(place: Place, other: Place | undefined): boolean {
  if (other === undefined || place.group !== other.group) return place.group > (other?.group ?? -1);
  return place.name > other.name;
}

/** What the steps of a job know of it, and tell. */
export interface Work {
  readonly job: Job;
  readonly signal: AbortSignal;
  /** Everything up to here is done. */
  readonly through: Place | undefined;
  /** So much is left to do. `begunBytes`: so much is done of the next place. */
  left(bytes: number, begunBytes?: number): void;
  /** The work stands still for this reason. Undefined: it goes on. */
  waitsFor(reason: string | undefined): void;
  /** Everything up to this place is done. It is not repeated after a restart. */
  passed(place: Place, doneBytes: number, found?: Finding): Promise<void>;
}
