import { closeSync, openSync, writeFileSync } from "node:fs";
import { bytesText, type RingtideError } from "@ringtide/common";
import { diskError } from "@ringtide/common/node";
import { unreadable } from "../parsing/text-file.ts";

const MIB = 1024 * 1024;
const MAX_BYTES = 4096 * MIB;
/** A file may expand to `FREE_BYTES` plus `MAX_RATIO` times its size. Tables reach about 30, and zeros 1,030. */
const FREE_BYTES = 64 * MIB;
const MAX_RATIO = 200;

/** The state that the steps of unpacking one file share. */
export interface Unpacking {
  /** The name of the file in messages. */
  readonly path: string;
  /** The limit on the unpacked size. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
  readonly say: (what: string) => void;
}

export function maxUnpackedBytes(packedBytes: number): number {
  return Math.min(MAX_BYTES, FREE_BYTES + MAX_RATIO * packedBytes);
}

export function tooLarge({ path, maxBytes }: Unpacking): RingtideError {
  return unreadable(
    path,
    `unpacked, it exceeds ${bytesText(maxBytes)}, the limit for this file: unpack it or save it as CSV, and import that`,
  );
}

/** Writes the pieces to a new file, up to the limit. */
export async function writeUnpacked(
  target: string,
  pieces: AsyncIterable<Uint8Array>,
  unpacking: Unpacking,
): Promise<void> {
  const onDisk = <T>(act: () => T): T => {
    try {
      return act();
    } catch (error) {
      throw diskError("write", target, error);
    }
  };
  const file = onDisk(() => openSync(target, "wx", 0o600));
  let bytes = 0;
  try {
    for await (const piece of pieces) {
      unpacking.signal.throwIfAborted();
      bytes += piece.length;
      if (bytes > unpacking.maxBytes) throw tooLarge(unpacking);
      onDisk(() => writeFileSync(file, piece));
    }
  } finally {
    closeSync(file);
  }
}
