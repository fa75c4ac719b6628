import { type GroupNumber, hasCode, type RingtideError } from "@ringtide/common";
import { amount, seeds } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import type { RaftLog } from "../src/index.ts";
import { MemoryDisk, Seeded } from "./memory-disk.ts";
import { contentOf, entries, entry, ManualClock, openLog, Warnings } from "./support.ts";

const RUNS = amount(40, 150);
const DIRECTORY = "/log";

function usedBytes(disk: MemoryDisk): number {
  return disk.paths().reduce((sum, path) => sum + disk.contentOf(path).length, 0);
}

async function fullLog(segmentBytes = 1e6) {
  const disk = new MemoryDisk(new Seeded(1));
  const clock = new ManualClock();
  const failures: RingtideError[] = [];
  const warnings = new Warnings();
  const onFailure = (error: RingtideError) => void failures.push(error);
  const log = await openLog(DIRECTORY, { disk, clock, segmentBytes, onFailure, logger: warnings.logger });
  await log.append(16, { hardState: { term: 1, vote: 1 }, entries: entries(1, 3) });
  disk.budgetBytes = usedBytes(disk) + 60;
  return { disk, clock, failures, warnings, log };
}

describe("a full disk", () => {
  it("makes appends wait, is shown by `isDiskFull`, and lets them continue when there is space", async () => {
    const { disk, clock, failures, warnings, log } = await fullLog();
    let isDone = false;
    const append = log.append(16, { entries: entries(4, 6) }).then(() => (isDone = true));
    await clock.pass(150);
    expect([log.isDiskFull, isDone, log.group(16)?.durableIndex]).toEqual([true, false, 3]);
    await clock.pass(100);
    await clock.pass(5000);
    expect([log.isDiskFull, isDone]).toEqual([true, false]);
    expect(log.oldestPendingSyncMs()).toBeGreaterThanOrEqual(5250);
    expect(warnings.lines.map(({ code }) => code)).toEqual(["DISK_FULL"]);
    disk.budgetBytes = Number.POSITIVE_INFINITY;
    await clock.pass(1000);
    await append;
    expect([log.isDiskFull, failures]).toEqual([false, []]);
    expect(await contentOf(log, 16)).toEqual(entries(1, 6));
    await log.append(16, { entries: entries(7, 7) });
  });

  it("still accepts a hard state if the log has space for its record, because both slots are allocated", async () => {
    const { disk, log } = await fullLog();
    disk.budgetBytes = usedBytes(disk) + 2 * 48;
    await log.append(16, { hardState: { term: 2, vote: 3 }, entries: [] });
    expect(log.isDiskFull).toBe(false);
  });

  it("makes a new segment and a new group wait too", async () => {
    const { disk, clock, failures, log } = await fullLog(100);
    disk.budgetBytes = usedBytes(disk);
    const append = log.append(32, { entries: entries(1, 2) });
    await clock.pass(300);
    expect(log.isDiskFull).toBe(true);
    // There is space for the batch, but not for the new `cuts`.
    disk.budgetBytes = usedBytes(disk) + 300;
    await clock.pass(1000);
    expect([log.isDiskFull, log.group(32)?.durableIndex]).toEqual([true, 0]);
    disk.budgetBytes = Number.POSITIVE_INFINITY;
    await clock.pass(1000);
    await append;
    expect(failures).toEqual([]);
  });

  it("makes a truncation and a reset fail without harm, and both can be retried later", async () => {
    const { disk, clock, failures, log } = await fullLog();
    const append = log.append(16, { entries: entries(4, 6) });
    await clock.pass(10);
    for (const change of [log.truncatePrefix(16, 3), log.truncatePrefix(16, 5), log.reset(16, 9, 1)])
      await expect(change).rejects.toMatchObject({ code: "DISK_FULL" });
    disk.budgetBytes = Number.POSITIVE_INFINITY;
    await clock.pass(1000);
    await append;
    await log.truncatePrefix(16, 3);
    expect(await contentOf(log, 16)).toEqual(entries(3, 6));
    await log.reset(16, 9, 1);
    expect(log.group(16)).toMatchObject({ firstIndex: 9, lastIndex: 8 });
    expect(failures).toEqual([]);
  });

  it("leaves a truncation unfinished, and a retry finishes it", async () => {
    const { disk, log } = await fullLog(100);
    disk.budgetBytes = Number.POSITIVE_INFINITY;
    for (let index = 4; index <= 20; index++) await log.append(16, { entries: entries(index, index) });
    // This leaves the truncation no hard state to rewrite. That append would wait for disk space.
    await log.append(16, { hardState: { term: 2, vote: 1 }, entries: [] });
    const { length } = disk.paths();
    disk.budgetBytes = usedBytes(disk);
    for (let i = 0; i < 2; i++) await expect(log.truncatePrefix(16, 20)).rejects.toMatchObject({ code: "DISK_FULL" });
    expect(disk.paths()).toHaveLength(length);
    disk.budgetBytes = Number.POSITIVE_INFINITY;
    await log.truncatePrefix(16, 20);
    expect(disk.paths().length).toBeLessThan(length - 10);
    await log.close();
    expect(await contentOf(await openLog(DIRECTORY, { disk }), 16)).toEqual(entries(20, 20));
  });

  it("makes pending appends fail with SHUTTING_DOWN when the log closes, and onFailure is not called", async () => {
    const { clock, failures, log } = await fullLog();
    const append = log.append(16, { entries: entries(4, 6) });
    const read = log.read(16, 1, 5, 1e6);
    const ends = Promise.allSettled([append, read]);
    await clock.pass(10);
    await log.close();
    for (const end of await ends) expect(end).toMatchObject({ status: "rejected", reason: { code: "SHUTTING_DOWN" } });
    expect(failures).toEqual([]);
  });

  it("keeps a log from opening, with an error", async () => {
    const { disk, log } = await fullLog();
    await log.close();
    disk.budgetBytes = usedBytes(disk);
    await expect(openLog(DIRECTORY, { disk })).rejects.toMatchObject({ code: "DISK_FULL" });
    disk.budgetBytes = Number.POSITIVE_INFINITY;
    expect(await contentOf(await openLog(DIRECTORY, { disk }), 16)).toEqual(entries(1, 3));
  });

  it("leaves a prefix with every acknowledged entry, whenever it fills up and the power fails", async () => {
    for (const seed of seeds(RUNS))
      await fillAndCrash(seed).catch((error: unknown) => {
        throw new Error(`SEED=${seed} fails`, { cause: error });
      });
  });
});

/** Appends to two groups while the disk fills up and is freed again. Finally the power fails. */
async function fillAndCrash(seed: number): Promise<void> {
  const random = new Seeded(seed);
  const disk = new MemoryDisk(random);
  const clock = new ManualClock();
  const acknowledged = new Map<GroupNumber, number>([
    [16, 0],
    [32, 0],
  ]);
  const log = await openLog(DIRECTORY, { disk, clock, segmentBytes: 1500 });
  const waiting: Promise<unknown>[] = [];
  for (let step = 0; step < 25; step++) {
    if (random.chance(40)) disk.budgetBytes = usedBytes(disk) + random.below(600);
    if (random.chance(30)) disk.budgetBytes = Number.POSITIVE_INFINITY;
    const append = appendTo(log, random.oneOf([16, 32]), random, acknowledged);
    waiting.push(append.catch((reason: unknown) => reason));
    if (random.chance(60)) await clock.pass(random.oneOf([1, 200, 1000]));
  }
  const isFull = log.isDiskFull;
  disk.operationsLeft = random.below(4);
  await clock.pass(1000);
  await log.close();
  for (const reason of await Promise.all(waiting))
    expect(reason === undefined || hasCode(reason, "DISK_IO", "SHUTTING_DOWN"), String(reason)).toBe(true);
  disk.crash();
  disk.budgetBytes = Number.POSITIVE_INFINITY;
  const again = await openLog(DIRECTORY, { disk, segmentBytes: 1500 });
  for (const [group, index] of acknowledged) {
    const found = again.group(group);
    expect(found?.lastIndex ?? 0, `group ${group}, full: ${isFull}`).toBeGreaterThanOrEqual(index);
    expect(found?.damaged ?? false).toBe(false);
    for (const { index: at, payload } of await contentOf(again, group)) expect(payload[0]).toBe(at % 256);
  }
  await again.close();
}

async function appendTo(
  log: RaftLog,
  group: GroupNumber,
  random: Seeded,
  acknowledged: Map<GroupNumber, number>,
): Promise<void> {
  const next = (log.group(group)?.lastIndex ?? 0) + 1;
  const added = [0, 1, 2].map((i) => entry(next + i, 1, new Uint8Array(1 + random.below(300)).fill(next + i)));
  await log.append(group, { ...(random.chance(20) && { hardState: { term: 1, vote: 0 } }), entries: added });
  acknowledged.set(group, next + 2);
}
