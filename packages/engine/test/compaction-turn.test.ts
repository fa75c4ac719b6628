import { createInlineCompute } from "@ringtide/common";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { HastyClock } from "./support/clocks.ts";
import { insert, noise, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

/** A block of random numbers, eight bytes each: 128 KiB. */
const ROWS = 16_384;
/** The replica's turn to compact two files comes after two seconds. */
const BYTES_PER_SECOND = ROWS * 8;
/** Time that a compaction may take for other reasons. */
const OTHER_WAITS_MS = 100;

const startHost = useHosts();

/**
 * Compacts two files, `times` over. Calls `meanwhile` when all COMPACTs are in the log. Returns how long the engine
 * waited.
 */
async function waitedMs(
  compactionTurn: number,
  {
    times = 1,
    files = 2,
    meanwhile,
  }: { times?: number; files?: number; meanwhile?: (host: Host) => Promise<void> } = {},
): Promise<number> {
  const clock = new HastyClock({ isStill: true });
  // The compaction has a clock of its own, so that the pauses of its rate limit do not count.
  const compute = createInlineCompute({ disk: unsyncedDisk(), clock: new HastyClock() });
  const host = await startHost({ clock, compute, compactionTurn, compactionBytesPerSecond: BYTES_PER_SECOND });
  for (let i = 0; i < files; i++) {
    insert(host, rowsFrom(i * ROWS, ROWS, "root.sg.d", noise()));
    await host.flushMemtable();
  }
  const compact = host.engine.files().map(({ index }) => index);
  for (let i = 0; i < times; i++) host.append({ compact });
  await host.flushMemtable();
  await meanwhile?.(host);
  await expect.poll(() => host.engine.pendingCompactions, { interval: 5 }).toBe(0);
  expect(host.engine.files()).toHaveLength(1);
  return clock.waits.reduce((sum, waitMs) => sum + waitMs, 0);
}

it("compacts files after the replicas whose turn is earlier", async () => {
  expect(await waitedMs(0)).toBeLessThan(OTHER_WAITS_MS);
  expect(await waitedMs(1)).toBeGreaterThan(1500);
  expect(await waitedMs(2)).toBeGreaterThan(3500);
});

it("does not wait for its turn when a caller waits, the next compaction is due, or disk space is to be freed", async () => {
  expect(await waitedMs(2, { meanwhile: (host) => host.engine.compacted() })).toBeLessThan(OTHER_WAITS_MS + 100);
  expect(await waitedMs(2, { times: 2 })).toBeLessThan(OTHER_WAITS_MS);
  expect(await waitedMs(2, { files: 1 })).toBeLessThan(OTHER_WAITS_MS);
});
