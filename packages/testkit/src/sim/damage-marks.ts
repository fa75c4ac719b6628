import { ByteReader, crc32c, type GroupNumber } from "@ringtide/common";
import type { SimNode } from "./sim-node.ts";

/** packages/raftlog/src/truncation-file.ts describes the layout of this file. */
const TRUNCATIONS = "/data/log/cuts";
const CRC_BYTES = 4;
/** The magic number, the version and five positions. */
const HEADER_BYTES = 46;
const LOG_START_BYTES = 16;
const RANGE_BYTES = 16;

/**
 * True if the node's disk marks the log of this group as damaged. A replica that has caught up votes before it clears
 * the mark. After a crash in between, it may not vote until it has caught up again.
 */
export function isMarkedDamaged({ machine: { disk } }: SimNode, group: GroupNumber): boolean {
  if (disk.tree.find(TRUNCATIONS) === undefined) return false;
  const bytes = disk.content(TRUNCATIONS);
  const checksum = new ByteReader(bytes.subarray(-CRC_BYTES), TRUNCATIONS).u32();
  if (checksum !== crc32c(bytes.subarray(0, -CRC_BYTES))) return true;
  const reader = new ByteReader(bytes.subarray(HEADER_BYTES), TRUNCATIONS);
  reader.text();
  for (let left = reader.u32(); left > 0; left--) {
    const isOfGroup = reader.u32() === group;
    reader.skip(LOG_START_BYTES);
    const isDamaged = reader.u8() === 1;
    if (isOfGroup) return isDamaged;
    reader.skip(reader.u8() * RANGE_BYTES);
  }
  return false;
}
