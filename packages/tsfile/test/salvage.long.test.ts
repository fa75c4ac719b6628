import { copyFileSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import {
  type ColumnBatch,
  columnFromValues,
  DataType,
  encodeBlock,
  FileReader,
  FileWriter,
  type Salvaged,
  salvageFile,
  timesFromBigints,
} from "../src/index.ts";
import { ownBlocks } from "./own-blocks.ts";

const META = { group: 16, index: 1234, encoderVersion: 1 } as const;
const TYPES = [DataType.DOUBLE, DataType.INT64];
const disk = unsyncedDisk();
const ports = { disk, clock: systemClock };
/** Device 9 has series 1, 2 and 3, device 12 has 4 and 5, and device 2 has 6 and 7. */
const OWNERS = {
  seriesIds: Uint32Array.of(1, 2, 3, 4, 5, 6, 7),
  deviceIds: Uint32Array.of(9, 9, 9, 12, 12, 2, 2),
  slots: Uint32Array.of(5, 5, 5, 5, 5, 700, 700),
};
const BLOCK_ROWS = 40;

function blockAt(start: number): Uint8Array {
  const numbers = Array.from({ length: BLOCK_ROWS }, (_, i) => start + i);
  const batch: ColumnBatch = {
    rows: BLOCK_ROWS,
    times: timesFromBigints(numbers.map((n) => BigInt(n) * 1000n)),
    columns: [
      columnFromValues(DataType.DOUBLE, numbers.map(Math.sin)),
      columnFromValues(
        DataType.INT64,
        numbers.map((n) => BigInt(n * n) % 977n),
      ),
    ],
  };
  return encodeBlock(batch);
}

/** Writes an intact file, and returns where its parts begin and end. */
async function written() {
  const directory = mkdtempSync(join(tmpdir(), "tsfile-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const writer = await FileWriter.create(disk, directory, "whole", META);
  await writer.addDevice(5, 9, [1, 2], TYPES, [blockAt(0), blockAt(100), blockAt(200)]);
  await writer.addDevice(5, 9, [3, 1], TYPES, [blockAt(300)]);
  await writer.addDevice(5, 12, [4, 5], TYPES, [blockAt(0), blockAt(50)]);
  await writer.addDevice(700, 2, [6, 7], TYPES, [blockAt(7)]);
  const { points } = await writer.finish();
  const whole = join(directory, "whole");
  const bytes = readFileSync(whole);
  const trailer = bytes.length - 48;
  const directoryAt = Number(bytes.readBigUInt64LE(trailer));
  const index = Number(bytes.readBigUInt64LE(directoryAt));
  const parts = {
    header: [0, 28],
    blocks: [28, index],
    index: [index, directoryAt],
    directory: [directoryAt, trailer],
    trailer: [trailer, bytes.length],
  } as const;
  const damagedCopy = (name: string, damage: (copy: Buffer) => void) => {
    const copy = Buffer.from(bytes);
    damage(copy);
    rmSync(join(directory, name), { force: true }); // overwriting a file makes ext4 write it to the disk
    writeFileSync(join(directory, name), copy);
    return join(directory, name);
  };
  const salvage = (...paths: readonly string[]) =>
    salvageFile(
      { paths, sizeBytes: bytes.length, owners: OWNERS, target: { directory, name: "made", meta: META } },
      ports,
    );
  return { directory, whole, made: join(directory, "made"), bytes, parts, points, damagedCopy, salvage };
}

/** The columns of all blocks as text: with slot, device and series, and the first time. */
async function columnsIn(path: string): Promise<ReadonlySet<string>> {
  const columns = new Set<string>();
  const reader = await FileReader.open(disk, path);
  for (const { id, slot } of reader.devices())
    for (const ref of await ownBlocks(reader, id))
      for (const [c, series] of ref.seriesIds.entries()) {
        const column = Buffer.from(await reader.readColumns(ref, [c])).toString("base64");
        columns.add(`${slot}/${id}/${series} ${ref.base + BigInt(ref.firstTime)} ${column}`);
      }
  await reader.close();
  return columns;
}

/** Checks that the salvaged rows are in the intact file, and that exactly the others are reported as lost. */
async function expectHonest(whole: string, made: string, { file, points, lost }: Salvaged, all: number): Promise<void> {
  const there = await columnsIn(whole);
  const kept = file === undefined ? new Set<string>() : await columnsIn(made);
  expect(kept.isSubsetOf(there)).toBe(true);
  expect(points).toBe(kept.size * BLOCK_ROWS);
  expect(file?.points ?? 0).toBe(points);
  const missing = Array.from(there.difference(kept));
  const isNamed = (point: string) => {
    const [series = "", time = ""] = point.split(" ");
    const [, device, id] = series.split("/").map(Number);
    return lost.some(
      ({ deviceId, known }) =>
        deviceId === device &&
        (known === undefined ||
          (known.seriesIds.includes(id as number) && known.from <= BigInt(time) && BigInt(time) <= known.to)),
    );
  };
  expect(missing.filter((point) => !isNamed(point))).toEqual([]);
  expect(missing.length * BLOCK_ROWS).toBe(all - points);
}

it.each(["header", "directory", "trailer"] as const)("loses nothing to a byte changed in the %s", async (part) => {
  const { made, whole, parts, points, damagedCopy, salvage } = await written();
  for (let at = parts[part][0]; at < parts[part][1]; at++) {
    const damaged = damagedCopy("damaged", (copy) => copy.writeUInt8((copy[at] as number) ^ 4, at));
    const salvaged = await salvage(damaged);
    expect([at - parts[part][0], salvaged.lost, salvaged.points]).toEqual([at - parts[part][0], [], points]);
    await expectHonest(whole, made, salvaged, points);
  }
});

it.each(["blocks", "index"] as const)("reports what it loses to a byte changed in the %s", async (part) => {
  const { made, whole, parts, points, damagedCopy, salvage } = await written();
  for (let at = parts[part][0]; at < parts[part][1]; at += 31) {
    const damaged = damagedCopy("damaged", (copy) => copy.writeUInt8((copy[at] as number) ^ 16, at));
    const salvaged = await salvage(damaged);
    expect(salvaged.lost).toHaveLength(1);
    await expectHonest(whole, made, salvaged, points);
  }
});

it("combines the intact parts of all copies", async () => {
  const { made, whole, parts, points, damagedCopy, salvage } = await written();
  const [from, to] = [parts.blocks[0], parts.index[1] - 3];
  const half = Math.floor((to - from) / 2);
  for (let at = from; at < from + half; at += 97) {
    const first = damagedCopy("first", (copy) => copy.fill(1, at, at + 3));
    const second = damagedCopy("second", (copy) => copy.fill(2, at + half, at + half + 3));
    const salvaged = await salvage(first, second);
    await expectHonest(whole, made, salvaged, points);
    expect(salvaged).toMatchObject({ lost: [], points });
  }
});

it("salvages the verifiable part of a truncated file, and nothing of a missing one", async () => {
  const { directory, made, whole, parts, points, bytes, salvage } = await written();
  const cut = join(directory, "cut");
  for (const to of [bytes.length - 1, parts.trailer[0], parts.directory[1] - 20, parts.directory[0] + 32]) {
    copyFileSync(whole, cut);
    truncateSync(cut, to);
    const salvaged = await salvage(cut);
    const there = await columnsIn(whole);
    const kept = await columnsIn(made);
    expect(kept.isSubsetOf(there)).toBe(true);
    if (to >= parts.trailer[0]) expect(salvaged).toMatchObject({ lost: [], points });
    else expect(salvaged.points).toBeGreaterThan(0);
  }
  truncateSync(cut, parts.directory[0]);
  expect(await salvage(cut)).toEqual({ points: 0, lost: [], file: undefined });
  expect(await salvage(join(directory, "nowhere"))).toEqual({ points: 0, lost: [], file: undefined });
});
