import { expect, it } from "vitest";
import type { RaftLog } from "../src/index.ts";
import { MemoryDisk, Seeded } from "./memory-disk.ts";
import { contentOf, entries, openLog, Warnings } from "./support.ts";

const DIRECTORY = "/log";
const SIZES = { segmentBytes: 1e7, rotateBytes: 3000 };
const GROUP = 16;
const OTHER = 17;

/** Small batches, so that the segment ends with filler. */
async function appendEach(log: RaftLog, from: number, through: number): Promise<void> {
  for (const one of entries(from, through, 1, 100)) await log.append(GROUP, { entries: [one] });
}

function segmentSizes(disk: MemoryDisk): number[] {
  const segments = disk.paths().filter((path) => path.endsWith(".log"));
  return segments.map((path) => disk.contentOf(path).length);
}

it("a truncation frees a segment above rotateBytes, and keeps a smaller one", async () => {
  const disk = new MemoryDisk(new Seeded(1));
  const log = await openLog(DIRECTORY, { disk, ...SIZES });
  await log.append(GROUP, { hardState: { term: 1, vote: 2 }, entries: [] });
  await appendEach(log, 1, 5);
  const smallBytes = log.sizeBytes();
  await log.truncatePrefix(GROUP, 6);
  expect(log.sizeBytes()).toBe(smallBytes);

  await appendEach(log, 6, 40);
  await log.truncatePrefix(GROUP, 41);
  expect(log.sizeBytes()).toBeLessThan(500);
  await log.close();
  expect(segmentSizes(disk)).toEqual([log.sizeBytes()]);
  const again = await openLog(DIRECTORY, { disk, ...SIZES });
  expect(again.group(GROUP)).toMatchObject({ firstIndex: 41, hardState: { term: 1, vote: 2 }, damaged: false });
});

it("reports the group that pins the old segments, which go when it is truncated", async () => {
  const log = await openLog(DIRECTORY, { disk: new MemoryDisk(new Seeded(1)), ...SIZES });
  await log.append(OTHER, { entries: entries(1, 1) });
  await appendEach(log, 1, 40);
  expect(log.bytesPinnedBy(OTHER, 1)).toBe(0);
  const oldBytes = log.sizeBytes();
  await log.truncatePrefix(GROUP, 41);
  await appendEach(log, 41, 41);
  expect([log.bytesPinnedBy(OTHER, 1), log.bytesPinnedBy(OTHER, 2), log.bytesPinnedBy(GROUP, 41)]).toEqual([
    oldBytes,
    0,
    0,
  ]);
  await log.truncatePrefix(OTHER, 2);
  expect(log.sizeBytes()).toBeLessThan(1000);
});

it("a rotation loses no entry and leaves no damage, wherever the power fails", async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 100; seed++) {
    const disk = new MemoryDisk(new Seeded(seed));
    const log = await openLog(DIRECTORY, { disk, ...SIZES });
    await appendEach(log, 1, 20);
    expect(segmentSizes(disk)[0]).toBeGreaterThan(log.sizeBytes());
    disk.operationsLeft = seed % 20;
    const outcome = await log.truncatePrefix(GROUP, 11).then(
      () => "finished",
      (error: { code: string }) => error.code,
    );
    outcomes.add(outcome);
    disk.crash();
    const warnings = new Warnings();
    const again = await openLog(DIRECTORY, { disk, logger: warnings.logger, ...SIZES });
    expect((await contentOf(again, GROUP)).slice(-10), `seed ${seed}`).toEqual(entries(11, 20, 1, 100));
    const damage = warnings.lines.filter(({ message }) => !String(message).startsWith("torn "));
    expect([again.group(GROUP)?.damaged, damage], `seed ${seed}`).toEqual([false, []]);
  }
  expect([...outcomes].sort()).toEqual(["DISK_IO", "finished"]);
});

it("rotate ends a segment of any size, which goes once every group is truncated or forgotten", async () => {
  const disk = new MemoryDisk(new Seeded(1));
  const log = await openLog(DIRECTORY, { disk, ...SIZES });
  await log.append(OTHER, { entries: entries(1, 1) });
  await appendEach(log, 1, 2);
  const position = await log.rotate();
  await appendEach(log, 3, 3);
  await log.truncatePrefix(GROUP, 3);
  expect(await log.unlinkBefore(position)).toBe(false);
  await log.forget(OTHER);
  expect(await log.unlinkBefore(position)).toBe(true);
  await log.close();
  expect(segmentSizes(disk)).toHaveLength(1);
  const again = await openLog(DIRECTORY, { disk, ...SIZES });
  expect(again.group(GROUP)).toMatchObject({ firstIndex: 3, lastIndex: 3 });
});
