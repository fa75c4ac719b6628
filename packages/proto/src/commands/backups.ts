import * as v from "valibot";
import { COUNT, POSITIVE_INTEGER, TEXT } from "./parse.ts";

/** A random id for one run of the program. */
const RUN = POSITIVE_INTEGER;

/** The requests that the backup program sends to a node. */
export const BACKUP_COMMAND = v.variant("do", [
  /** Returns `BackupPlan`. The first such request of a run is recorded in the audit log. */
  v.object({ do: v.literal("plan") }),
  /** Flushes the group's memtable, if it has rows. Returns `FlushedGroup`. */
  v.object({ do: v.literal("close"), group: POSITIVE_INTEGER }),
  /** Hard-links the files of this node's replica, once they reach the log index. Returns `LinkedGroup`. */
  v.object({ do: v.literal("link"), run: RUN, group: POSITIVE_INTEGER, epoch: COUNT, index: POSITIVE_INTEGER }),
  /** Keeps the run's hard links on this node from expiring. */
  v.object({ do: v.literal("keep"), run: RUN }),
  /** Reports that a linked file does not match the node's description of it. */
  v.object({ do: v.literal("distrust"), run: RUN, group: POSITIVE_INTEGER, name: TEXT }),
  /** Releases the run's hard links on this node. */
  v.object({ do: v.literal("unlink"), run: RUN }),
  /** Records a completed backup. */
  v.object({ do: v.literal("note"), beganMs: POSITIVE_INTEGER, sizeBytes: COUNT }),
]);

export type BackupCommand = v.InferOutput<typeof BACKUP_COMMAND>;
