import type { GroupNumber } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { ClusterVersion } from "./version.ts";

/** The liveness report in a heartbeat: the state of the sender's disks and event loop, and its versions. */
export interface ProofOfLife {
  /** The age of the oldest unfinished disk write or sync. */
  readonly oldestPendingSyncMs: number;
  /** The longest recent iteration of the event loop. */
  readonly longestTurnMs: number;
  readonly diskLevel: DiskLevel;
  /** The newest block encoder that the sender supports. The receiver caps it at its own newest. */
  readonly encoderVersion: EncoderVersion;
  /** The newest cluster version that the sender supports, capped in the same way. */
  readonly clusterVersion: ClusterVersion;
  /** The sender is draining: it transfers its leaderships to other nodes and accepts none. */
  readonly drains: boolean;
  /** The sender's unfit replicas, each with the sum of its `UnfitReason` values. Absent if all are fit. */
  readonly unfitReasons?: ReadonlyMap<GroupNumber, number>;
  /** The sender's max_series, if it has reached that limit. */
  readonly reachedMaxSeries?: number | undefined;
}

/**
 * How full a disk is. 0: enough free space. 1: less than disk_low_water_bytes. 2: less than disk_reserve_bytes, or a
 * write failed for lack of space.
 */
export type DiskLevel = 0 | 1 | 2;
