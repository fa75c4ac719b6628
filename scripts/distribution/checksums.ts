import { createRequire } from "node:module";
import { crc32c as ofShort } from "@ringtide/common";

type Crc32c = (bytes: Uint8Array, before: number) => number;

const PIECE_BYTES = 128;

/** The fallback: applies the CRC function of `common` in pieces short enough for its JavaScript implementation. */
function inPieces(bytes: Uint8Array, before: number): number {
  let crc = before;
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) crc = ofShort(bytes.subarray(at, at + PIECE_BYTES), crc);
  return crc;
}

function load(): Crc32c {
  try {
    return (createRequire(import.meta.url)("@node-rs/crc32") as { crc32c: Crc32c }).crc32c;
  } catch {
    return inPieces;
  }
}

/**
 * Replaces @node-rs/crc32 in published packages, where it may be missing: npm skips it with --omit=optional and on
 * unsupported platforms.
 */
export const crc32c = load();
