import { wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { CleaningTurns } from "../src/index.ts";
import { HastyClock } from "./support/clocks.ts";
import { insert, noise, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { HostOptions } from "./support/host.ts";
import { PausedCompaction } from "./support/paused-compaction.ts";

const startHost = useHosts();

/** Starts a host that must compact two files but has no disk space for it yet. */
async function startFull(keepFreeBytes: number, options: HostOptions = {}) {
  const clock = new HastyClock();
  const room = { freeBytes: 0, totalBytes: 100_000 };
  const disk = wrapDisk(unsyncedDisk(), { space: () => Promise.resolve(room) });
  const host = await startHost({ clock, disk, keepFreeBytes, ...options });
  for (let i = 0; i < 2; i++) {
    insert(host, rowsFrom(i * 200, 200, "root.sg.d", noise()));
    await host.flushMemtable();
  }
  const files = host.engine.files();
  host.append({ compact: files.map(({ index }) => index) });
  await host.flushMemtable();
  const attempts = async () => {
    const before = clock.waits.length;
    await expect.poll(() => clock.waits.length, { interval: 5 }).toBeGreaterThan(before + 3);
  };
  return { host, room, attempts, sizeBytes: files.reduce((bytes, file) => bytes + file.sizeBytes, 0) };
}

it("uses reserved disk space for a compaction only in a group that splits", async () => {
  const { host, room, attempts, sizeBytes } = await startFull(10_000);
  room.freeBytes = sizeBytes + 5000;
  await attempts();
  expect(host.engine.pendingCompactions).toBe(1);
  await host.engine.compacted({ mayUseReserve: true });
  expect(host.engine.files()).toHaveLength(1);
});

it("never fills the disk for a group that splits", async () => {
  const { host, room, attempts, sizeBytes } = await startFull(1000);
  room.freeBytes = sizeBytes + 499;
  const compacted = host.engine.compacted({ mayUseReserve: true });
  await attempts();
  expect(host.engine.pendingCompactions).toBe(1);
  room.freeBytes++;
  await compacted;
  expect(host.engine.files()).toHaveLength(1);
});

it("does not count on the disk space that a running compaction of another group will fill", async () => {
  const cleaningTurns = new CleaningTurns();
  const paused = new PausedCompaction();
  const first = await startFull(1000, { cleaningTurns, ...paused.options });
  const second = await startFull(1000, { cleaningTurns });
  // Enough for either, but not for both.
  const freeBytes = first.sizeBytes + second.sizeBytes + 999;
  first.room.freeBytes = freeBytes;
  await paused.meanwhile(async () => {
    second.room.freeBytes = freeBytes;
    await second.attempts();
    expect(second.host.engine.pendingCompactions).toBe(1);
  });
  await Promise.all([first.host.engine.compacted(), second.host.engine.compacted()]);
  expect(cleaningTurns.claimedBytes).toBe(0);
});
