import type { GroupNumber, NodeId } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { GroupPort } from "./group-port.ts";
import type { ClusterVersion } from "./version.ts";

/** The liveness report in a heartbeat: the state of the sender's disks and event loop, and its versions. */
export interface LivenessReport {
  /** The age of the oldest unfinished disk write or sync. */
  readonly oldestPendingSyncMs: number;
  /** The longest recent iteration of the event loop. */
  readonly longestTurnMs: number;
  readonly diskLevel: DiskLevel;
  /** The log has no space even for the entry of a deletion. Release 0.6.0 does not report this. */
  readonly isLogFull?: true | undefined;
  /** The newest block encoder that the sender supports. The receiver caps it at its own newest. */
  readonly encoderVersion: EncoderVersion;
  /** The newest cluster version that the sender supports, capped in the same way. */
  readonly clusterVersion: ClusterVersion;
  /** The cluster version at which the sender holds an upgrade. */
  readonly heldVersion?: ClusterVersion | undefined;
  /** The sender is draining: it transfers its leaderships to other nodes and accepts none. */
  readonly drains: boolean;
  /** The sender's unfit replicas, each with the sum of its `UnfitReason` values. Absent if all are fit. */
  readonly unfitReasons?: ReadonlyMap<GroupNumber, number>;
  /** The sender's max_series, if it has reached that limit. */
  readonly reachedMaxSeries?: number | undefined;
  readonly links?: LinkReport | undefined;
  readonly speed?: SpeedReport | undefined;
  readonly time?: TimeReport | undefined;
}

/** A node's trusted time; see `ClusterTime`. */
export interface TimeReport {
  readonly trustedMs: number;
  /** An operator has confirmed the time at this node. */
  readonly isConfirmed: boolean;
}

/** For each port: the peers that a node does not hear, and those to which its link is broken; see `Links`. */
export type LinkReport = Readonly<
  Record<GroupPort, { readonly unheard: readonly NodeId[]; readonly broken: readonly NodeId[] }>
>;

/** A node's median latencies. Each is undefined without a recent measurement. */
export interface Latencies {
  readonly syncMs: number | undefined;
  readonly roundTripMs: number | undefined;
}

export interface SpeedReport extends Latencies {
  readonly isSlow: boolean;
}

/**
 * How full a disk is. 0: enough free space. 1: less than disk_low_water_bytes. 2: less than disk_reserve_bytes, or a
 * write failed for lack of space.
 */
export type DiskLevel = 0 | 1 | 2;
