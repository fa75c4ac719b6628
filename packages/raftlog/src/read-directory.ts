import { type Disk, RingtideError } from "@ringtide/common";
import { isFiller } from "./filler.ts";
import { type DecodedEntry, decodeEntry, RecordKind, readFields } from "./record.ts";
import { segmentSequence } from "./segment.ts";
import { findMark, scanRecords } from "./segment-walk.ts";

/** A stretch of a segment in which nothing can be read. */
export interface Unreadable {
  readonly path: string;
  readonly fromByte: number;
  readonly toByte: number;
}

/** So many bytes of entries are in memory at once, or one larger entry. */
const BATCH_BYTES = 1024 * 1024;

/**
 * Reads the entries of a log in the order in which they were written, also those that were replaced or cut later. It only
 * reads: a node may be using the directory. DISK_NOT_FOUND when that has no log.
 */
export async function* readLogDirectory(disk: Disk, directory: string): AsyncGenerator<DecodedEntry | Unreadable> {
  const names = (await disk.list(directory)).filter((name) => segmentSequence(name) !== undefined);
  if (names.length === 0) throw new RingtideError("DISK_NOT_FOUND", `${directory} has no segment-*.log of a node`);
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
        // The window is used again, and entries keep their bytes.
        else if (kind < RecordKind.HARD_STATE)
          entries.push(decodeEntry(new Uint8Array(view.buffer, at, length).slice(), 0));
        return true;
      });
      yield* entries;
      from = reached;
      if (left <= 0 || from >= sizeBytes) continue;
      if (await isFiller(file, from, sizeBytes)) return;
      // A mark behind the damage proves its own position. Without the position of the segment there is no such proof.
      const next = base === undefined ? undefined : await findMark(file, from, sizeBytes, base, -1);
      yield { path, fromByte: from, toByte: next ?? sizeBytes };
      from = next ?? sizeBytes;
    }
  } finally {
    await file.close();
  }
}
