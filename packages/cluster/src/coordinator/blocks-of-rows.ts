import { knows } from "@ringtide/common";
import { blockOfRow, type DeviceBlock, unencodedBlockOf } from "@ringtide/engine";
import type { PlainRow } from "@ringtide/tsfile";
import type { MetaState } from "../meta/state.ts";

/** Converts plain rows for the normal write path. They need encoding only while a node has an earlier release. */
export function* blocksOfRows(
  rows: readonly PlainRow[],
  metaState: MetaState,
): Generator<void, readonly DeviceBlock[]> {
  if (knows(metaState, "rowsAsBlocks")) return rows.map(unencodedBlockOf);
  const blocks: DeviceBlock[] = [];
  for (const row of rows) {
    blocks.push(blockOfRow(row, metaState.encoderVersion));
    yield;
  }
  return blocks;
}
