import { type Disk, RingtideError } from "@ringtide/common";
import { isFiller } from "./filler.ts";
import { type DecodedEntry, decodeEntry, RecordKind, readFields } from "./record.ts";
import { segmentSequence } from "./segment.ts";
import { findMark, scanRecords } from "./segment-walk.ts";

/** A byte range of a segment that cannot be read. */
export interface Unreadable {
  readonly path: string;
  readonly fromByte: number;
  readonly toByte: number;
}

/** At most this many bytes of entries are in memory at a time, or one larger entry. */
const BATCH_BYTES = 1024 * 1024;

/**
 * Reads a log's entries in the order in which they were written, including those that were later replaced or truncated.
 * It writes nothing, so a node may be using the directory. Throws DISK_NOT_FOUND if there is no log.
 */
export async function* readLogDirectory(disk: Disk, directory: string): AsyncGenerator<DecodedEntry | Unreadable> {
  const names = (await disk.list(directory)).filter((name) => segmentSequence(name) !== undefined);
  if (names.length === 0) throw new RingtideError("DISK_NOT_FOUND", `${directory} has no segment-*.log files`);
  for (const name of names) yield* readSegment(disk, `${directory}/${name}`);
}

async function* readSegment(disk: Disk, path: string): AsyncGenerator<DecodedEntry | Unreadable> {
  const file = await disk.open(path, "read");
  try {
    const sizeBytes = await file.sizeBytes();
    let base: number | undefined;
    for (let from = 0; from < sizeBytes; ) {
      const entries: DecodedEntry[] = [];
      let left = BATCH_BYTES;
      const reached = await scanRecords(file, from, sizeBytes, (view, at, _offset, length) => {
        if (left <= 0) return false;
        left -= length;
        const { kind, index } = readFields(view, at);
        if (kind === RecordKind.SEGMENT) base = index;
        // Copy the record, because the read window is reused while the entry still refers to its bytes.
        else if (kind < RecordKind.HARD_STATE)
          entries.push(decodeEntry(new Uint8Array(view.buffer, at, length).slice(), 0));
        return true;
      });
      yield* entries;
      from = reached;
      if (left <= 0 || from >= sizeBytes) continue;
      if (await isFiller(file, from, sizeBytes)) return;
      // A mark after the damage is verified by its own position, which requires the segment's base position.
      const next = base === undefined ? undefined : await findMark(file, from, sizeBytes, base, -1);
      yield { path, fromByte: from, toByte: next ?? sizeBytes };
      from = next ?? sizeBytes;
    }
  } finally {
    await file.close();
  }
}
