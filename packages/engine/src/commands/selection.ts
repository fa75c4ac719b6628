import { isPrefixPath, type PathPattern, splitPath } from "@ringtide/common";
import { blockBatch, encodeBlock, knownEncoderVersion, lowerBound, sliceBatch } from "@ringtide/tsfile";
import type { ImportItem, TimeRange } from "../api.ts";
import { withOnlyColumns } from "./divide.ts";

/** Chooses a part of a range. */
export interface Selection {
  readonly takes: (device: string) => boolean;
  /** Returns the part of an item to send, or undefined to send nothing of it. */
  readonly partOf: (item: ImportItem) => ImportItem | undefined;
}

/** Chooses the rows of some series and times, with the series, and what was deleted of them. */
export function selectionOf(pattern: PathPattern, range: TimeRange, encoderVersion: number): Selection {
  const prefix = pattern.prefixPath;
  const matches = (device: string, name: string) => pattern.matchesPrefixOf(splitPath(`${device}.${name}`));
  return {
    takes: (device) => isPrefixPath(prefix, device) || isPrefixPath(device, prefix),
    partOf(item) {
      if (item.kind === "begin") return undefined;
      const { device } = item;
      const kept = item.measurements.flatMap((name, i) => (matches(device, name) ? [i] : []));
      if (kept.length === 0 || item.kind === "series") return kept.length === 0 ? undefined : item;
      const measurements = kept.map((i) => item.measurements[i] ?? "");
      if (item.kind === "deletion") return deletionWithin({ ...item, measurements }, range);
      const block = rowsWithin(item.block, range, encoderVersion);
      if (block === undefined || kept.length === item.measurements.length) return block && { ...item, block };
      return withOnlyColumns({ ...item, block }, kept);
    },
  };
}

/** A series is dropped only if the range has all times: what was written at others since then is not chosen, and must stay. */
function deletionWithin(item: Extract<ImportItem, { kind: "deletion" }>, range: TimeRange): ImportItem | undefined {
  const [beginsBefore, endsAfter] = [item.from < range.from, item.to > range.to];
  if (!beginsBefore && !endsAfter) return item;
  const [from, to] = [beginsBefore ? range.from : item.from, endsAfter ? range.to : item.to];
  return from > to ? undefined : { ...item, from, to, dropsSeries: false };
}

/** Returns a block's rows in the range, or undefined if none. A block entirely in the range is not encoded again. */
function rowsWithin(block: Uint8Array, { from, to }: TimeRange, encoderVersion: number): Uint8Array | undefined {
  const batch = blockBatch(block);
  const { times, rows } = batch;
  if (times === undefined) return block;
  const rowAt = (time: bigint) => lowerBound(times.offsets, Number(time - times.base), 0, rows);
  const [first, end] = [rowAt(from), rowAt(to + 1n)];
  if (first === 0 && end === rows) return block;
  return first === end ? undefined : encodeBlock(sliceBatch(batch, first, end), knownEncoderVersion(encoderVersion));
}
