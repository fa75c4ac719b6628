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
  /** Called with the entry's index in this replica's log, or with 0 if the entry was rejected. */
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
  /** Bytes of commands that a follower still accepts when its disk is nearly full; see EntryAdmission. */
  readonly refusalGraceBytes: number;
  readonly transport: Pick<Transport, "send" | "isSending" | "leaderChanged">;
  /** Returns the checkpoint to offer to a follower that needs truncated entries, if there is one. */
  readonly snapshotToOffer: () => SnapshotOffer | undefined;
  /** A leader offers this replica a snapshot, at `index` or later. */
  readonly onSnapshotOffer: (group: GroupNumber, from: NodeId, index: number) => void;
  /** Called when the log has failed and the node cannot continue. */
  readonly onFatal: (error: Error) => void;
  /** Shared by the groups of a node. */
  readonly turns: TurnQueue;
  readonly clock: Clock;
  readonly logger: Logger;
}
