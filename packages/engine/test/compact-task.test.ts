import { type Disk, wrapDisk, wrapFile } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { DataType, encodeBlock, FileWriter } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { fileName } from "../src/files/directory.ts";
import { compactFiles } from "../src/writing/compact-task.ts";
import { HastyClock } from "./support/clocks.ts";
import { noise, useDirectories } from "./support/fixtures.ts";

const MIB = 1024 * 1024;
const GROUP = 1;
const ROWS = 16_384;

const makeDirectory = useDirectories();

/** A disk that reports how many bytes each sync has to write. */
function watched(inner: Disk, onSync: (unsyncedBytes: number) => void): Disk {
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      let unsyncedBytes = 0;
      return wrapFile(file, {
        write: async (parts, position) => {
          for (const part of parts) unsyncedBytes += part.length;
          await file.write(parts, position);
        },
        datasync: async () => {
          onSync(unsyncedBytes);
          unsyncedBytes = 0;
          await file.datasync();
        },
      });
    },
  });
}

async function writeFile(disk: Disk, directory: string, index: number, blocks: number): Promise<void> {
  const writer = await FileWriter.create(disk, directory, fileName(GROUP, index), {
    group: GROUP,
    index,
    encoderVersion: 1,
  });
  for (let i = 0; i < blocks; i++) {
    const first = (index * blocks + i) * ROWS;
    const offsets = Float64Array.from({ length: ROWS }, (_, row) => first + row);
    const values = Float64Array.from({ length: ROWS }, noise());
    const columns = [{ type: DataType.DOUBLE, values, present: undefined }];
    await writer.addDevice(
      0,
      1,
      [1],
      [DataType.DOUBLE],
      [encodeBlock({ rows: ROWS, times: { base: 0n, offsets }, columns })],
    );
  }
  await writer.finish();
}

function inputOf(directory: string, bytesPerSecond: number) {
  return {
    group: GROUP,
    directory,
    index: 3,
    inputs: [1, 2].map((index) => ({ index, name: fileName(GROUP, index) })),
    slots: undefined,
    deletions: new Uint8Array(0),
    blockRows: ROWS,
    encoderVersion: 1 as const,
    bytesPerSecond,
    stop: new Int32Array(new SharedArrayBuffer(4)),
  };
}

it("syncs a compacted file in small steps, so that syncs of the log do not wait long", async () => {
  const directory = makeDirectory();
  const disk = unsyncedDisk();
  for (const index of [1, 2]) await writeFile(disk, directory, index, 50);
  const synced: number[] = [];
  const merged = await compactFiles(inputOf(directory, 1e9), {
    disk: watched(disk, (bytes) => synced.push(bytes)),
    clock: systemClock,
  });
  expect(merged?.sizeBytes).toBeGreaterThan(12 * MIB);
  expect(Math.max(...synced)).toBeLessThanOrEqual(8 * MIB);
  expect(synced.reduce((sum, bytes) => sum + bytes, 0)).toBe(merged?.sizeBytes);
});

it("shares the node's rate limit with the other running tasks", async () => {
  const directory = makeDirectory();
  const [disk, clock] = [unsyncedDisk(), new HastyClock({ isStill: true })];
  for (const index of [1, 2]) await writeFile(disk, directory, index, 8);
  const merged = await compactFiles(inputOf(directory, MIB), { disk, clock, runningTasks: () => 4 });
  const bytesPerSecond = (merged?.sizeBytes ?? 0) / (clock.monotonicMs() / 1000);
  expect(bytesPerSecond / MIB).toBeCloseTo(1 / 4, 1);
});
