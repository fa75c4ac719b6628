import type { GroupNumber, NodeId } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { GroupPort } from "./group-port.ts";
import { type ClusterVersion, MIN_CLUSTER_VERSION } from "./version.ts";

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
  /** Present if the sender has reached max_series. */
  readonly seriesLimit?: SeriesLimitReport | undefined;
  /** The tenant whose inserts the sender rejects, to leave the rest of its disk to the others. */
  readonly diskTenant?: TenantBytes | undefined;
  readonly links?: LinkReport | undefined;
  readonly speed?: SpeedReport | undefined;
  readonly time?: TimeReport | undefined;
}

/** Says whose new series a node rejects. */
export interface SeriesLimitReport {
  readonly maxSeries: number;
  /** The largest of the rejected tenants, largest first. */
  readonly tenants: readonly { readonly tenant: string; readonly series: number }[];
  /** False if the node rejects the new series of all tenants, as release 0.6.0 does. */
  readonly acceptsOthers: boolean;
}

/** The size of a tenant's data on one node. */
export interface TenantBytes {
  readonly tenant: string;
  readonly bytes: number;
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

/** Whether a member runs the oldest supported release, which would serve a still older member. False for a silent one. */
export function runsOldestRelease(report: LivenessReport | undefined): boolean {
  return report?.clusterVersion === MIN_CLUSTER_VERSION;
}
