import { ByteReader, ByteWriter, crc32c } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { isLogicalType } from "@ringtide/tsfile";

interface OfDevice {
  /** The name of the storage group, or of its properties table. */
  readonly table: string;
  readonly device: string;
  readonly measurements: readonly string[];
}

/** Marks a slot batch as complete. A batch without this entry is discarded. */
export interface SlotBatchEnd {
  readonly kind: "end";
  /** The batch is complete for the slots before this one. */
  readonly untilSlot: number;
  readonly isLast: boolean;
  /** The number of entries before this one. */
  readonly entries: number;
  /** Bytes read from the range's data files. */
  readonly doneBytes: number;
  readonly totalBytes: number;
}

/** One element of the stream that a collector sends for a range. */
export type Entry =
  | (OfDevice & { readonly kind: "rows" } & Pick<DeviceBlock, "block" | "meanings">)
  | (OfDevice & { readonly kind: "deletion"; readonly from: bigint; readonly to: bigint })
  | SlotBatchEnd;

const VERSION = 1;
const CODES = { rows: 1, deletion: 2, end: 3 } as const;
const CHECKSUM_BYTES = 4;
/** A pack ends with the entry that makes it reach `max_pack_size`, so it may exceed that by one block. */
export const MAX_PACK_BYTES = 256 * 1024 * 1024;

/** Encodes entries as packs: messages of about `wantedBytes`, each with a version and a checksum. */
export async function* packsOf(entries: AsyncIterable<Entry>, wantedBytes: number): AsyncGenerator<Uint8Array> {
  let writer: ByteWriter | undefined;
  for await (const entry of entries) {
    writer ??= new ByteWriter().u8(VERSION);
    writeEntry(writer, entry);
    if (entry.kind !== "end" && writer.view().length < wantedBytes) continue;
    yield writer.u32(crc32c(writer.view())).view();
    writer = undefined;
  }
}

function writeEntry(writer: ByteWriter, entry: Entry): void {
  writer.u8(CODES[entry.kind]);
  if (entry.kind === "end") {
    const { untilSlot, isLast, entries, doneBytes, totalBytes } = entry;
    writer.u32(untilSlot).u8(Number(isLast)).u53(entries).u53(doneBytes).u53(totalBytes);
    return;
  }
  writer.text(entry.table).text(entry.device).u32(entry.measurements.length);
  for (const name of entry.measurements) writer.text(name);
  if (entry.kind === "deletion") {
    writer.i64(entry.from).i64(entry.to);
    return;
  }
  const { block, meanings = [] } = entry;
  writer.bytes(block).u32(meanings.length);
  for (const meaning of meanings) writer.text(meaning ?? "");
}

/** Decodes a pack. The blocks are views of it. Throws FRAME_MALFORMED if it is corrupted. */
export function entriesOf(pack: Uint8Array): readonly Entry[] {
  const body = pack.subarray(0, -CHECKSUM_BYTES);
  const reader = new ByteReader(body, "pack from a collector");
  if (new ByteReader(pack.subarray(-CHECKSUM_BYTES), "checksum of a pack").u32() !== crc32c(body))
    reader.fail("checksum mismatch");
  const version = reader.u8();
  if (version !== VERSION) reader.fail(`unknown version ${version}`);
  const entries: Entry[] = [];
  while (reader.remaining > 0) entries.push(readEntry(reader));
  return entries;
}

function readEntry(reader: ByteReader): Entry {
  const code = reader.u8();
  if (code === CODES.end) {
    const [untilSlot, isLast] = [reader.u32(), reader.u8() === 1];
    return { kind: "end", untilSlot, isLast, entries: reader.u53(), doneBytes: reader.u53(), totalBytes: reader.u53() };
  }
  const [table, device] = [reader.text(), reader.text()];
  const of = { table, device, measurements: Array.from({ length: reader.count(4) }, () => reader.text()) };
  if (code === CODES.rows) {
    const block = reader.bytes();
    const names = Array.from({ length: reader.count(4) }, () => reader.text());
    return { kind: "rows", ...of, block, meanings: names.map((name) => (isLogicalType(name) ? name : undefined)) };
  }
  if (code === CODES.deletion) return { kind: "deletion", ...of, from: reader.i64(), to: reader.i64() };
  return reader.fail(`unknown entry ${code}`);
}
