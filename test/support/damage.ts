import { closeSync, openSync, readdirSync, readSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";

const TRAILER_BYTES = 48;

/** Flips one bit of the file in place, as a faulty disk would. */
export function flip(path: string, position: number): void {
  const file = openSync(path, "r+");
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, position);
  byte.writeUInt8(byte.readUInt8(0) ^ 4, 0);
  writeSync(file, byte, 0, 1, position);
  closeSync(file);
}

/** Where the parts of a data file begin; see docs/internals/file-format.md. The blocks come first. */
export function partsOf(bytes: Buffer) {
  const directory = Number(bytes.readBigUInt64LE(bytes.length - TRAILER_BYTES));
  return { index: Number(bytes.readBigUInt64LE(directory)), directory, trailer: bytes.length - TRAILER_BYTES };
}

/** Returns the data files of a node, largest first, as paths relative to `groups` in its data directory. */
export function dataFilesIn(dataDirectory: string): string[] {
  const groups = join(dataDirectory, "groups");
  const files = readdirSync(groups, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".tsfile"));
  const sizes = new Map(files.map((name) => [name, statSync(join(groups, name)).size]));
  return files.sort((a, b) => (sizes.get(b) ?? 0) - (sizes.get(a) ?? 0));
}
