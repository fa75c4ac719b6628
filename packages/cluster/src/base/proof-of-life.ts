import type { GroupNumber } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { ClusterVersion } from "./version.ts";

/** What a heartbeat says about its sender's disks, main loop and versions. */
export interface ProofOfLife {
  /** Age of the oldest write or sync that a disk has not finished, in ms. */
  readonly oldestPendingSyncMs: number;
  /** Longest recent turn of the main loop, in ms. */
  readonly longestTurnMs: number;
  readonly diskLevel: DiskLevel;
  /** The newest block encoder that the sender knows. The receiver lowers it to the newest one that it knows itself. */
  readonly encoderVersion: EncoderVersion;
  /** The newest cluster version that the sender knows, lowered by the receiver in the same way. */
  readonly clusterVersion: ClusterVersion;
  /** The sender hands its leaderships to others, and takes none. */
  readonly drains: boolean;
  /** The sender's replicas that are not fit, each with the sum of its flaws. Left out: all are fit. */
  readonly unfitReasons?: ReadonlyMap<GroupNumber, number>;
}

/**
 * 0: there is room. 1: less free space than disk_low_water_bytes. 2: less than disk_reserve_bytes, or a write did not
 * fit.
 */
export type DiskLevel = 0 | 1 | 2;
