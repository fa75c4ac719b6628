import { type BatchRows, bytesOfRows, type ColumnBatch, hasFullColumn, MAX_PACK_COLUMNS } from "@ringtide/tsfile";
import { rowsOfWidth } from "../sources/merge.ts";
import {
  areSameSeries,
  decodeInMemory,
  haveSameTypes,
  type Source,
  type StoredBlock,
  withoutEmptyRows,
} from "../sources/source.ts";
import { isLarge, type MadeBlock, memoryOf } from "./blocks-for-file.ts";
import type { MemberRows } from "./open-packs.ts";
import { StoredMember } from "./stored-packs.ts";

/*
 * A device is the member of a pack if all that a file gets of it is one block that is not large. `memberOfBlock` is that
 * rule. The other functions reach the same result for the usual cases without building the block, and return undefined
 * if they cannot tell.
 */

/** Decoding rows to see whether they are large is worthwhile up to this estimate of their memory. */
const MAX_ESTIMATE_BYTES = 1024 * 1024;

function mayBeMember(rows: number, columns: number, blockRows: number): boolean {
  return columns <= MAX_PACK_COLUMNS && !isLarge(rows, 0, rowsOfWidth(blockRows, columns));
}

function memberOf(
  seriesIds: readonly number[],
  parts: readonly BatchRows[],
  blockRows: number,
): MemberRows | undefined {
  let rows = 0;
  let bytes = 0;
  for (const part of parts) {
    rows += part.to - part.from;
    bytes += bytesOfRows(part);
  }
  const isMember = rows > 0 && !isLarge(rows, bytes, rowsOfWidth(blockRows, seriesIds.length));
  return isMember ? { seriesIds, parts, rows, bytes } : undefined;
}

const allOf = (batch: ColumnBatch): BatchRows => ({ batch, from: 0, to: batch.rows });

/** `block` is the only one that the file gets of its device. */
export async function memberOfBlock(block: MadeBlock, blockRows: number): Promise<MemberRows | undefined> {
  const { rows, seriesIds, memoryBytes } = block;
  if (!mayBeMember(rows, seriesIds.length, blockRows) || memoryBytes > MAX_ESTIMATE_BYTES) return undefined;
  return memberOf(seriesIds, [allOf(withoutEmptyRows(await block.load()))], blockRows);
}

/** For a device that has only buffered rows, which no deletion touches. */
export function memberOfBuffered(
  source: Source,
  decoded: BatchRows | undefined,
  blockRows: number,
): MemberRows | undefined {
  const { rows, seriesIds } = source;
  if (!mayBeMember(rows, seriesIds.length, blockRows)) return undefined;
  if (decoded !== undefined) return memberOf(seriesIds, [decoded], blockRows);
  const batch = decodeInMemory(
    source,
    seriesIds.map((_, column) => column),
  );
  return hasFullColumn(batch) ? memberOf(seriesIds, [allOf(batch)], blockRows) : undefined;
}

/** For blocks that no deletion touches. It joins them if they have the same series, and follow each other in time. */
export async function memberOfBlocks(
  blocks: readonly StoredBlock[],
  blockRows: number,
): Promise<MemberRows | undefined> {
  const [first] = blocks;
  if (first === undefined) return undefined;
  const { seriesIds, base } = first;
  let rows = 0;
  let end = -1;
  for (const block of blocks) {
    if (block.base !== base || block.first <= end || !areSameSeries(block.seriesIds, seriesIds)) return undefined;
    if (block !== first && !haveSameTypes(block, first)) return undefined;
    rows += block.rows;
    end = block.last;
  }
  if (!mayBeMember(rows, seriesIds.length, blockRows)) return undefined;
  // A merge would copy a large block instead of joining it with the others.
  const memoryBytes = blocks.reduce((bytes, block) => bytes + memoryOf(block), 0);
  if (isLarge(0, memoryBytes, blockRows)) return undefined;
  const parts: BatchRows[] = [];
  for (const block of blocks) {
    // A pack has no row without a value.
    const found =
      block instanceof StoredMember
        ? block.view()
        : allOf(withoutEmptyRows(await block.load(seriesIds.map((_, column) => column))));
    const part = found instanceof Promise ? await found : found;
    if (part.to > part.from) parts.push(part);
  }
  return memberOf(seriesIds, parts, blockRows);
}
