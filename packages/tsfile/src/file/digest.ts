import type { Disk } from "@ringtide/common";
import xxhash from "xxhash-wasm";
import { readInto } from "./checked-reads.ts";

/** The digest of a file: XXH64 (seed 0) of all its bytes, as 16 hexadecimal digits. */
export interface Digest {
  update(bytes: Uint8Array): void;
  hex(): string;
}

/** The WebAssembly module, compiled once per process. */
let loading: ReturnType<typeof xxhash> | undefined;

export async function createDigest(): Promise<Digest> {
  loading ??= xxhash();
  const { create64 } = await loading;
  const state = create64();
  return {
    update: (bytes) => {
      state.update(bytes);
    },
    hex: () => state.digest().toString(16).padStart(16, "0"),
  };
}

/** XXH64 (seed 0) of some bytes. */
export async function digestOf(bytes: Uint8Array): Promise<bigint> {
  loading ??= xxhash();
  const { h64Raw } = await loading;
  return h64Raw(bytes);
}

/** The bytes that are read and hashed in one step, which takes well under 1 ms. */
const SLICE_BYTES = 256 * 1024;

/**
 * Reads any file completely and returns its size and digest. `pause` is called after each slice; it can limit the rate,
 * or throw to abort. Throws DISK_CORRUPT with file and offset if a part cannot be read.
 */
export async function digestFile(
  disk: Disk,
  path: string,
  pause: (bytes: number) => Promise<void>,
): Promise<{ readonly sizeBytes: number; readonly digest: string }> {
  const digest = await createDigest();
  const file = await disk.open(path, "read");
  try {
    const sizeBytes = await file.sizeBytes();
    const slice = new Uint8Array(Math.min(SLICE_BYTES, sizeBytes));
    for (let at = 0; at < sizeBytes; at += slice.length) {
      const part = slice.subarray(0, Math.min(slice.length, sizeBytes - at));
      await readInto(file, path, at, part);
      digest.update(part);
      await pause(part.length);
    }
    return { sizeBytes, digest: digest.hex() };
  } finally {
    await file.close();
  }
}
