/* What filters and aggregates decode of a history of many files, with old rows among the current ones. */

import { MAX_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { range } from "./support/blocks.ts";
import { DEVICE, useHosts } from "./support/fixtures.ts";
import { HIGH, History, NAMES } from "./support/history.ts";

const start = useHosts();
/** Enough for a block of its own. */
const BLOCK_ROWS = 600;
const BLOCKS = 40;
const END = 2 * BLOCK_ROWS * BLOCKS;

/** Four files of ten blocks, with the even times before `END`. */
async function longHistory(devices?: readonly string[]): Promise<History> {
  const history = new History(await start({ blockRows: BLOCK_ROWS }), devices);
  for (const n of range(0, BLOCKS)) {
    history.write(range(n * BLOCK_ROWS, BLOCK_ROWS).map((row) => 2 * row));
    if (n % 10 === 9) await history.host.flushMemtable();
  }
  return history;
}

describe.each([
  ["a device", [DEVICE]],
  ["a fleet", [DEVICE, ...range(0, 1001).map((n) => `root.sg.other${n}`)]],
])("an old row of %s among current ones", (_, devices) => {
  it.each(["in memory", "in a file"])("makes reads decode only the block that it overlaps: %s", async (place) => {
    const history = await longHistory(devices);
    history.write([5, ...range(END, BLOCK_ROWS - 1)], () => HIGH + 1);
    if (place === "in a file") await history.host.flushMemtable();
    expect(await history.checkFilter()).toBeLessThanOrEqual(2);
    const { decoded, statistics } = await history.checkAggregate();
    expect(decoded).toBeLessThanOrEqual(2 * NAMES.length);
    expect(statistics).toBeLessThanOrEqual(14 * NAMES.length);
  });
});

describe("a filter", () => {
  it("does not skip a block that hides an older value", async () => {
    const history = new History(await start({ blockRows: BLOCK_ROWS }));
    for (const value of [HIGH + 1, 1]) {
      history.write(range(0, BLOCK_ROWS), () => value);
      await history.host.flushMemtable();
    }
    await history.checkFilter();
  });

  it("finds a row that passes only when it is merged", async () => {
    const history = new History(await start({ blockRows: BLOCK_ROWS }));
    for (const high of NAMES) {
      history.write(range(0, BLOCK_ROWS), (name) => (name === high ? HIGH + 1 : undefined));
      await history.host.flushMemtable();
    }
    expect(await history.checkFilter()).toBe(2);
  });

  it("skips overlapping blocks of which none has a passing value", async () => {
    const history = await longHistory();
    history.write(range(0, BLOCK_ROWS).map((row) => 2 * BLOCKS * row + 1));
    await history.host.flushMemtable();
    expect(await history.checkFilter()).toBe(0);
  });
});

it("the parts of a divided source keep its version and its deletions", async () => {
  const history = await longHistory();
  history.remove("a", 4, 4);
  history.write([4, 6, 8, END], () => HIGH + 1);
  history.remove("a", 8, 8);
  await history.checkFilter();
  await history.checkAggregate();
});

describe("an aggregate", () => {
  it("takes a few summaries for a file that the range cuts", async () => {
    const history = await longHistory();
    await history.host.compact(history.host.engine.files().map(({ index }) => index));
    // Blocks 1 to 15, a summary of 16 blocks, and 8 more blocks.
    expect(await history.checkAggregate({ from: 100n, to: MAX_TIME })).toEqual({ decoded: 2, statistics: 2 * 24 });
  });

  it.each([
    ["regular", (row: number) => 4 * row],
    ["irregular", (row: number) => 4 * row + (row % 2)],
  ])("adds many late rows to the statistics of a block with %s times", async (_, timeOf) => {
    const history = new History(await start({ blockRows: BLOCK_ROWS }));
    history.write(range(0, BLOCK_ROWS).map(timeOf));
    await history.host.flushMemtable();
    // Together with the block, these are too many rows for one merge.
    for (const offset of [2, 3])
      history.write(
        range(0, 350).map((row) => 4 * row + offset),
        () => HIGH + offset,
      );
    expect(await history.checkAggregate()).toEqual({ decoded: 0, statistics: 2 });
    await history.checkAggregate({ from: 100n, to: MAX_TIME });
    const changes = [() => history.remove("a", 2, 2), () => history.widen(), () => history.write([8], () => HIGH)];
    for (const change of changes) {
      change();
      await history.checkAggregate();
    }
  });

  it("that ends early leaves no partial statistics in the cache", async () => {
    const history = await longHistory();
    for (const asks of range(0, 6)) {
      history.remove("a", 100 + 2 * asks, 100 + 2 * asks);
      await history.interruptAggregate(asks);
      await history.checkAggregate();
    }
  });

  it("corrects the statistics for late rows once, until the data changes", async () => {
    const history = await longHistory();
    const writeLate = async (offset: number) => {
      history.write(range(0, BLOCK_ROWS).map((row) => 2 * BLOCKS * row + offset));
      await history.host.flushMemtable();
    };
    await writeLate(1);
    const changes = [() => writeLate(3), async () => history.remove("b", 5000, 5010), async () => history.widen()];
    for (const change of changes) {
      await history.checkAggregate();
      expect(await history.checkAggregate()).toEqual({ decoded: 0, statistics: 2 });
      await change();
    }
    await history.checkAggregate();
    // A TTL moves the start of the range. Only the block that it cuts, and the late rows in it, are read again.
    await history.checkAggregate({ from: 100n, to: MAX_TIME });
    expect((await history.checkAggregate({ from: 102n, to: MAX_TIME })).statistics).toBe(2);
  });
});
