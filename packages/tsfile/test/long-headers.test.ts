import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32c } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { abridgedHeader } from "../src/block/abridged-headers.ts";
import { BlockHeader } from "../src/block/header.ts";
import {
  checkBlock,
  columnFromValues,
  DataType,
  encodeBlock,
  FileReader,
  FileWriter,
  type Range,
  salvageFile,
  selectColumns,
  timesFromBigints,
} from "../src/index.ts";
import { ownBlocks } from "./own-blocks.ts";

const META = { group: 16, index: 1, encoderVersion: 3 } as const;
const TYPES = [DataType.DOUBLE, DataType.TEXT, DataType.BLOB, DataType.TEXT];
const DEVICE = 9;
const disk = unsyncedDisk();

/** Has long, short and missing texts. Together, the headers exceed what a writer keeps whole. */
const BLOCKS = Array.from({ length: 8 }, (_, i) => {
  const long = `é${i}`.padEnd(i === 5 ? 3 : 400_000, "x");
  const columns = [
    columnFromValues(DataType.DOUBLE, [1, undefined, i]),
    columnFromValues(DataType.TEXT, [undefined, long, i % 2 === 0 ? "short" : undefined]),
    columnFromValues(DataType.BLOB, ["0x", "0x01", `0x${"ff".repeat(50)}`]),
    columnFromValues(DataType.TEXT, [undefined, undefined, undefined]),
  ];
  return encodeBlock({ rows: 3, times: timesFromBigints([0, 1, 2].map((row) => BigInt(3 * i + row))), columns });
});

async function written() {
  const directory = mkdtempSync(join(tmpdir(), "tsfile-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const writer = await FileWriter.create(disk, directory, "file", META);
  await writer.addDevice(5, DEVICE, [1, 2, 3, 4], TYPES, BLOCKS);
  const finished = await writer.finish();
  const path = join(directory, "file");
  const reader = await FileReader.open(disk, path);
  onTestFinished(() => reader.close());
  return { directory, path, finished, reader, range: reader.indexOf(DEVICE) as Range };
}

it("a long index is read without its texts, and gives back the original blocks", async () => {
  const { reader, range } = await written();
  expect(range.length).toBeGreaterThan(3_000_000);
  expect((await reader.readIndex(range)).length).toBeLessThan(3000);
  const refs = await ownBlocks(reader, DEVICE);
  expect(refs.map(({ sizeBytes }) => sizeBytes)).toEqual(BLOCKS.map(({ length }) => length));
  for (const [i, ref] of refs.entries()) {
    const block = BLOCKS[i] as Uint8Array;
    expect(Buffer.compare(await reader.read(ref), block)).toBe(0);
    expect(Buffer.compare(await reader.readColumns(ref, [2, 1]), selectColumns(block, [2, 1]))).toBe(0);
  }
});

it("damage to a text that is skipped is still found", async () => {
  const { path, reader, range } = await written();
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill("y", range.start + 100_000, range.start + 100_001));
  await expect(reader.readIndex(range)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
});

it("salvage restores the headers", async () => {
  const { directory, path, finished } = await written();
  const owners = { seriesIds: Uint32Array.of(1), deviceIds: Uint32Array.of(DEVICE), slots: Uint32Array.of(5) };
  const input = {
    paths: [path],
    sizeBytes: finished.sizeBytes,
    owners,
    target: { directory, name: "made", meta: META },
  };
  expect((await salvageFile(input, { disk, clock: systemClock })).lost).toEqual([]);
  const reader = await FileReader.open(disk, join(directory, "made"));
  onTestFinished(() => reader.close());
  const made = await Promise.all((await ownBlocks(reader, DEVICE)).map((ref) => reader.read(ref)));
  expect(Buffer.concat(made).equals(Buffer.concat(BLOCKS))).toBe(true);
});

it("a block with an abridged header is refused, even with a matching checksum", () => {
  const block = BLOCKS[0] as Uint8Array;
  const { sizeBytes } = new BlockHeader(block, true);
  const header = Buffer.from(abridgedHeader(block.subarray(0, sizeBytes)));
  header.writeUInt32LE(crc32c(header.subarray(0, -4)), header.length - 4);
  expect(() => checkBlock(Buffer.concat([header, block.subarray(sizeBytes)]))).toThrow("end past the directory");
});
