import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readSealedJson, sealedJson, utf8Bytes } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";

const VALUE = { format: 1, node: "ä", age: 41, heard: { b: 3, 7: 1 } };

function file() {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-sealed-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "file.json");
  const disk = createDisk();
  const read = (bytes: Uint8Array, isOld = false) => {
    rmSync(path, { force: true }); // overwriting a file makes ext4 write it to the disk
    writeFileSync(path, bytes);
    return readSealedJson(disk, path, { isOld }).catch((error: { readonly code: string }) => error.code);
  };
  return { path, disk, read };
}

it("detects every flipped bit and every truncation", async () => {
  const { read } = file();
  const bytes = sealedJson(VALUE);
  expect(await read(bytes)).toEqual(VALUE);
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const damaged = Uint8Array.from(bytes);
    damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7));
    // White space may change into other white space.
    expect(["DISK_CORRUPT", VALUE]).toContainEqual(await read(damaged));
  }
  // Without the line feed at the end, nothing is missing.
  for (let length = 0; length < bytes.length - 1; length++)
    expect(await read(bytes.subarray(0, length))).toBe("DISK_CORRUPT");
});

it("reads a file without a checksum only where released versions wrote one", async () => {
  const { read, disk, path } = file();
  const old = utf8Bytes(JSON.stringify(VALUE));
  expect(await read(old, true)).toEqual(VALUE);
  expect(await read(old)).toBe("DISK_CORRUPT");
  rmSync(path);
  expect(await readSealedJson(disk, path)).toBeUndefined();
});
