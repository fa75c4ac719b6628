import { type NodeId, RingtideError } from "@ringtide/common";
import type { DiskLevel } from "../base/liveness-report.ts";
import type { TrashCallsParts } from "./trash-calls.ts";

export interface LowSpaceParts extends Pick<TrashCallsParts, "self" | "metaState" | "replicas" | "trash"> {
  readonly diskLevelOf: (node: NodeId) => DiskLevel;
  readonly isLogFull: (node: NodeId) => boolean;
}

/** Throws DISK_FULL at once. A write would retry until its deadline, and delay the deletion that frees the space. */
export function requireMetaRoom({ replicas: { metaVoters }, isLogFull }: LowSpaceParts): void {
  const full = metaVoters.filter((node) => isLogFull(node));
  if (full.length > 0 && full.length >= metaVoters.length / 2)
    throw new RingtideError("DISK_FULL", `the disk is full on node ${full.join(", ")}`);
}

/** Says how low disk space affects undoing a deletion. Of other nodes, only the disk level is known without asking. */
export function lowSpaceNotes({ self, metaState, trash, diskLevelOf }: LowSpaceParts): {
  readonly obstacle?: string;
  readonly warning?: string;
} {
  const nodes = metaState.members.map(({ id }) => id);
  if (nodes.every((node) => diskLevelOf(node) > 0))
    return { obstacle: "free disk space is below disk_low_water_bytes" };
  const low = nodes.filter((node) => diskLevelOf(node) > 0 || (node === self && trash.isLimited));
  if (low.length === 0) return {};
  return {
    warning: `disk space is low on node ${low.join(", ")}, so the rows may be removed permanently before undo_hours have passed`,
  };
}
