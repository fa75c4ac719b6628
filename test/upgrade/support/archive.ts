import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";

const MAX_TAR_BYTES = 1024 * 1024 * 1024;

export function writeCompressed(path: string, content: Uint8Array): void {
  // Use the largest window, because the replicas' identical files are megabytes apart in the archive.
  writeFileSync(path, brotliCompressSync(content, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } }));
}

export function readCompressed(path: string): Buffer {
  return brotliDecompressSync(readFileSync(path));
}

/** Packs a directory, without names that match `exclude`. */
export function packDirectory(directory: string, archive: string, exclude: readonly string[]): void {
  const flags = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", ...exclude.map((e) => `--exclude=${e}`)];
  writeCompressed(archive, execFileSync("tar", ["-c", ...flags, "-C", directory, "."], { maxBuffer: MAX_TAR_BYTES }));
}

export function unpackDirectory(archive: string, directory: string): void {
  mkdirSync(directory, { recursive: true });
  // With their stored times, the files would tell a node that it has been down since the archive was made.
  execFileSync("tar", ["-x", "-m", "-C", directory], { input: readCompressed(archive) });
}
