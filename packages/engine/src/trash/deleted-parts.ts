import { ByteReader, ByteWriter } from "@ringtide/common";
import {
  blockBatch,
  encodeBlock,
  knownEncoderVersion,
  MAX_INSERT_DECODED_BYTES,
  openBlock,
  selectColumns,
  sliceBatch,
} from "@ringtide/tsfile";
import type { Series, TimeRange } from "../api.ts";
import { decodeDevice, encodeDevice } from "../store/records.ts";

/** A part of what one deletion removed from one device: a block of rows, or series that it dropped. */
export interface DeletedPart {
  /** The number and the log index of the deletion. */
  readonly number: number;
  readonly index: number;
  /** The device's position in its trash folder. */
  readonly position: number;
  readonly device: string;
  readonly isAligned: boolean;
  /** The series as they were at the deletion, one for each column of the block. */
  readonly series: readonly Series[];
  readonly block: Uint8Array | undefined;
}

const NO_BLOCK = new Uint8Array(0);

/** Encoded parts can be concatenated. */
export function encodePart({ number, index, position, device, isAligned, series, block }: DeletedPart): Uint8Array {
  const schema = encodeDevice({ id: 0, path: device, series, isAligned });
  const writer = new ByteWriter(32 + schema.length + (block?.length ?? 0));
  writer.u53(number).u53(index).u32(position).bytes(schema);
  return writer.bytes(block ?? NO_BLOCK).view();
}

export function decodeParts(bytes: Uint8Array): readonly DeletedPart[] {
  const reader = new ByteReader(bytes, "deleted rows");
  const parts: DeletedPart[] = [];
  while (reader.remaining > 0) {
    const place = { number: reader.u53(), index: reader.u53(), position: reader.u32() };
    const { path, isAligned, series } = decodeDevice(0, reader.bytes());
    const block = reader.bytes();
    parts.push({ ...place, device: path, isAligned, series, block: block.length === 0 ? undefined : block });
  }
  return parts;
}

export function timeRangeOf(block: Uint8Array): TimeRange {
  const { base, firstTime, lastTime } = openBlock(block);
  return { from: base + BigInt(firstTime), to: base + BigInt(lastTime) };
}

/** An upper estimate of a part's size in a log entry, where each new series has its whole path. */
export function loggedBytes({ device, series, block }: DeletedPart): number {
  const schemaBytes = encodeDevice({ id: 0, path: device, series, isAligned: true }).length;
  return schemaBytes + series.length * device.length + (block?.length ?? 0);
}

/** Divides a part until its pieces have at most `maxBytes`, or only one point. */
export function* partsWithin(part: DeletedPart, maxBytes: number): Generator<DeletedPart> {
  const halves = loggedBytes(part) > maxBytes || needsRoomToWiden(part) ? halvesOf(part, maxBytes) : undefined;
  if (halves === undefined) yield part;
  else for (const half of halves) yield* partsWithin(half, maxBytes);
}

/** The leader may convert the numbers to types of twice their size, and the block must then still be valid. */
function needsRoomToWiden({ block }: DeletedPart): boolean {
  const view = block && openBlock(block);
  return view !== undefined && view.rows > 1 && 2 * view.decodedBytes > MAX_INSERT_DECODED_BYTES;
}

/** Prefers to divide by rows, so that queries see each restored row whole. */
function halvesOf(part: DeletedPart, maxBytes: number): readonly DeletedPart[] | undefined {
  const { series, block } = part;
  if (block !== undefined && (block.length > maxBytes / 2 || needsRoomToWiden(part)) && openBlock(block).rows > 1) {
    const { rows, encoderVersion } = openBlock(block);
    const batch = blockBatch(block);
    return [sliceBatch(batch, 0, rows >> 1), sliceBatch(batch, rows >> 1, rows)].map((half) => ({
      ...part,
      block: encodeBlock(half, knownEncoderVersion(encoderVersion)),
    }));
  }
  if (series.length < 2) return undefined;
  const columns = Array.from(series.keys());
  return [columns.slice(0, series.length >> 1), columns.slice(series.length >> 1)].map((some) => ({
    ...part,
    series: some.map((column) => series[column] as Series),
    block: block && selectColumns(block, some),
  }));
}
