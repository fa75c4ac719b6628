import { describe, expect, it } from "vitest";
import { type RaftLog, readLogDirectory } from "../src/index.ts";
import { MemoryDisk, Seeded } from "./memory-disk.ts";
import { contentOf, entries, flipped, ManualClock, openLog, Warnings } from "./support.ts";

const DIRECTORY = "/log";
const FIRST = `${DIRECTORY}/segment-0000000001.log`;
const GROUP = 16;
const PAYLOAD_BYTES = 100;
/** A mark and an entry. */
const BATCH_BYTES = 2 * 48 + PAYLOAD_BYTES;

const upTo = (last: number) => entries(1, last, 1, PAYLOAD_BYTES);

async function appendEach(log: RaftLog, from: number, through: number, payloadBytes = PAYLOAD_BYTES): Promise<void> {
  for (const one of entries(from, through, 1, payloadBytes)) await log.append(GROUP, { entries: [one] });
}

/** An open log with 20 small batches. */
async function smallBatches(seed = 1, segmentBytes = 1e7) {
  const disk = new MemoryDisk(new Seeded(seed));
  const clock = new ManualClock();
  const log = await openLog(DIRECTORY, { disk, clock, segmentBytes });
  await appendEach(log, 1, 20);
  return { disk, clock, log, fillerBytes: () => disk.contentOf(FIRST).length - log.sizeBytes() };
}

/** Returns what recovery finds in the current files, optionally with a different first segment. */
async function restarted(disk: MemoryDisk, first = disk.contentOf(FIRST)) {
  const copy = new MemoryDisk(new Seeded(1));
  for (const path of disk.paths()) copy.damage(path, (path === FIRST ? first : disk.contentOf(path)).slice());
  const warnings = new Warnings();
  const log = await openLog(DIRECTORY, { disk: copy, logger: warnings.logger });
  const content = await contentOf(log, GROUP);
  return { content, damaged: log.group(GROUP)?.damaged, warnings: warnings.lines.map((line) => line["message"]) };
}

describe("filler", () => {
  it("saves most small batches from extending the file, and never exceeds what they have written", async () => {
    const { disk, log, fillerBytes } = await smallBatches();
    const sizes = new Set<number>();
    for (let index = 21; index <= 200; index++) {
      await appendEach(log, index, index);
      sizes.add(disk.contentOf(FIRST).length);
      expect(fillerBytes()).toBeLessThanOrEqual(log.sizeBytes());
    }
    expect(sizes.size).toBeLessThanOrEqual(5);
  });

  it("is not written among large batches", async () => {
    const { log, fillerBytes } = await smallBatches();
    for (let index = 21; index < 41; index += 4) {
      await appendEach(log, index, index, 20_000);
      await appendEach(log, index + 1, index + 3);
      expect(fillerBytes()).toBe(0);
    }
  });

  it("is in no segment but the last, and in no log that was closed", async () => {
    const { disk, log } = await smallBatches(1, 5000);
    await appendEach(log, 21, 110);
    const segments = () => disk.paths().filter((path) => path.endsWith(".log"));
    const fileBytes = () => segments().reduce((sum, path) => sum + disk.contentOf(path).length, 0);
    expect(segments().length).toBeGreaterThan(3);
    expect(fileBytes()).toBeGreaterThan(log.sizeBytes());
    await log.close();
    expect(fileBytes()).toBe(log.sizeBytes());
  });

  it("is not reported as damage, by recovery or by readLogDirectory", async () => {
    const { disk, fillerBytes } = await smallBatches();
    expect(fillerBytes()).toBeGreaterThan(0);
    expect(await restarted(disk)).toEqual({ content: upTo(20), damaged: false, warnings: [] });
    const found = await Array.fromAsync(readLogDirectory(disk, DIRECTORY));
    expect(found.map((one) => ("entry" in one ? one.entry.index : one))).toEqual(upTo(20).map(({ index }) => index));
  });

  it("does not hide that the last batch was zeroed", async () => {
    const { disk, log } = await smallBatches();
    const zeroed = disk
      .contentOf(FIRST)
      .slice()
      .fill(0, log.sizeBytes() - BATCH_BYTES, log.sizeBytes());
    expect(await restarted(disk, zeroed)).toMatchObject({
      content: upTo(19),
      warnings: ["torn tail of the log truncated"],
    });
  });

  it("does not hide damage before the last mark", async () => {
    const { disk, clock, log } = await smallBatches();
    await clock.pass(50);
    const found = await restarted(disk, flipped(disk.contentOf(FIRST), log.sizeBytes() - 60));
    expect(found).toMatchObject({ content: upTo(19), damaged: true });
  });

  it("is damage where `cuts` shows that records were durable, because the disk has lost a write", async () => {
    const { disk, log } = await smallBatches();
    const earlier = disk.contentOf(FIRST).slice();
    await appendEach(log, 21, 22);
    await log.truncatePrefix(GROUP, 2);
    expect((await restarted(disk, earlier)).damaged).toBe(true);
  });

  it("is omitted if the disk has space only for the batch", async () => {
    const { disk, log, fillerBytes } = await smallBatches();
    const batches = Math.ceil(fillerBytes() / BATCH_BYTES) + 2;
    disk.budgetBytes = disk.paths().reduce((sum, path) => sum + disk.contentOf(path).length, 3 * BATCH_BYTES);
    await appendEach(log, 21, 20 + batches);
    expect(await restarted(disk)).toEqual({ content: upTo(20 + batches), damaged: false, warnings: [] });
  });

  it("loses no acknowledged entry, wherever the power fails", async () => {
    for (let operations = 1; operations <= 80; operations++) {
      const { disk, log } = await smallBatches(operations, 8000);
      disk.operationsLeft = operations;
      await expect(appendEach(log, 21, 100)).rejects.toMatchObject({ code: "DISK_IO" });
      const acknowledged = log.group(GROUP)?.durableIndex ?? 0;
      disk.crash();
      const { content, damaged } = await restarted(disk);
      expect(content.length, `after ${operations} operations`).toBeGreaterThanOrEqual(acknowledged);
      expect([content, damaged], `after ${operations} operations`).toEqual([upTo(content.length), false]);
    }
  });
});
