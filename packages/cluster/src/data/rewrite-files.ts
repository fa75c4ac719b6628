import { ByteReader, ByteWriter, groupName, RingtideError } from "@ringtide/common";
import { encodeCompaction, type ReplicaStorage, rewriteRoomBytes } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import type { Applied } from "../base/request.ts";
import type { FileMaintenanceParts } from "./file-maintenance.ts";

type RewriteParts = Pick<
  FileMaintenanceParts,
  "raft" | "metaState" | "diskWatch" | "peers" | "policy" | "logger" | "writeTimeoutMs"
>;

/** Other compactions and splits get their turn between two requests. */
const FILES_AT_ONCE = 16;

/** Encodes a REWRITE request for the first of these files. */
export function encodeRewrite(indexes: readonly number[]): Uint8Array {
  const writer = new ByteWriter();
  for (const index of indexes.slice(0, FILES_AT_ONCE)) writer.u53(index);
  return writer.finish();
}

/**
 * Proposes to compact each requested file on its own, whatever its size. Does nothing while another compaction or a
 * split is pending, so the caller repeats the request until the files are gone.
 */
export async function rewriteFiles(
  { raft, metaState, diskWatch, peers, policy, logger, writeTimeoutMs }: RewriteParts,
  storage: ReplicaStorage,
  request: Uint8Array,
): Promise<Applied> {
  const group = groupName(raft.group);
  const reader = new ByteReader(request, "request to rewrite files");
  const isBusy = storage.pendingCompactions > 0 || metaState.partsOf(raft.group) !== undefined;
  while (!isBusy && reader.remaining > 0) {
    const input = reader.u53();
    const sizeBytes = storage.files().find(({ index }) => index === input)?.sizeBytes;
    if (sizeBytes === undefined) continue;
    // A compaction that waits for disk space would hold up those that free some.
    const isPeerFuller = raft
      .status()
      .peers.some(({ id, recentActive }) => recentActive && peers.diskLevelOf(id) > diskWatch.level);
    if (isPeerFuller || sizeBytes > rewriteRoomBytes(diskWatch.freeBytes, policy.diskLowWaterBytes))
      throw new RingtideError("DISK_FULL", `${group} lacks the disk space to rewrite a file of ${sizeBytes} bytes`);
    const payload = encodeCompaction({ inputs: [input], encoderVersion: metaState.encoderVersion });
    const { index } = await raft.propose({ kind: EntryKind.COMPACT, session: 0, sequence: 0, payload }, writeTimeoutMs);
    logger.info("compaction scheduled", { group, index, reason: "purge", files: 1, sizeBytes });
  }
  return { index: storage.appliedIndex, affected: 0 };
}
