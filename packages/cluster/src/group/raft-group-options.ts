import type { Clock, GroupNumber, Logger, NodeId } from "@ringtide/common";
import type { Configuration, EntryKind, RaftCore } from "@ringtide/raft";
import type { RaftLog } from "@ringtide/raftlog";
import type { Transport } from "../transport/transport.ts";
import type { StateMachine } from "./applier.ts";
import type { TurnQueue } from "./turn-queue.ts";

/** An entry to be added to the group's log. */
export interface Proposal {
  readonly kind: EntryKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
  /** Called with the entry's index in this replica's log, or with 0 when the entry was refused. */
  readonly placed?: (index: number) => void;
}

export interface SnapshotOffer {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

export interface RaftGroupOptions {
  readonly group: GroupNumber;
  readonly core: RaftCore;
  readonly log: RaftLog;
  readonly machine: StateMachine;
  /** Bytes of commands that a replica still takes when its disk is nearly full; see EntryAdmission. */
  readonly refusalGraceBytes: number;
  readonly transport: Pick<Transport, "send" | "isSending" | "leaderChanged">;
  /**
   * The checkpoint to offer when a follower needs entries that are cut from the log. Undefined before the first one.
   */
  readonly snapshotToOffer: () => SnapshotOffer | undefined;
  /** A leader offers this replica a snapshot, at `index` or later. */
  readonly onSnapshotOffer: (group: GroupNumber, from: NodeId, index: number) => void;
  /** The node cannot go on: its log failed. */
  readonly onFatal: (error: Error) => void;
  /** Shared by the groups of a node. */
  readonly turns: TurnQueue;
  readonly clock: Clock;
  readonly logger: Logger;
}
