import { DataType, MIN_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { DeviceBlock } from "../src/api.ts";
import { block, range } from "./support/blocks.ts";
import { DEVICE, insert, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
/** Enough rows for a block of its own. */
const ROWS = 600;

async function withFiles(...files: readonly (readonly DeviceBlock[])[]) {
  const host = await start();
  for (const blocks of files) {
    insert(host, ...blocks);
    await host.flushMemtable();
  }
  return { host, indexes: host.engine.files().map(({ index }) => index) };
}

const blocksFrom = (first: number, count: number, device = DEVICE) =>
  range(first, count).map((i) => rowsFrom(i * ROWS, ROWS, device));
const late = (times: readonly number[], name = "s") => [
  block(DEVICE, times.map(BigInt), [name, DataType.DOUBLE, times]),
];

function find(host: Host, maxBytes = Number.POSITIVE_INFINITY) {
  return host.engine.findSlowFiles([host.engine.files().map(({ index }) => index)], maxBytes);
}

describe("late rows", () => {
  const history = [blocksFrom(0, 2), blocksFrom(2, 2), blocksFrom(4, 2)];

  it("make a run from the oldest file that they overlap, until it is compacted", async () => {
    const { host, indexes } = await withFiles(...history, late([2 * ROWS + 5, 3 * ROWS + 5]), blocksFrom(6, 2));
    const inputs = indexes.slice(1, 4);
    expect(await find(host)).toEqual([{ cause: "late_rows", inputs, causedAt: indexes[3] }]);
    await host.compact(inputs);
    expect(await find(host)).toEqual([]);
  });

  it("make no run across a feed position, or above the size limit", async () => {
    const { host, indexes } = await withFiles(...history, late([5, 4 * ROWS + 5]));
    expect(await host.engine.findSlowFiles([indexes.slice(0, 3), indexes.slice(3)], 1e9)).toEqual([]);
    const [, , third = 0, fourth = 0] = host.engine.files().map(({ sizeBytes }) => sizeBytes);
    expect(await find(host, third + fourth)).toMatchObject([{ inputs: indexes.slice(2) }]);
    expect(await find(host, third + fourth - 1)).toEqual([]);
  });

  it("do not count for other series or devices, or in less than a 64th of the group", async () => {
    const others = await withFiles(...history, late([5], "other"), blocksFrom(0, 2, "root.sg.e"));
    expect(await find(others.host)).toEqual([]);
    const { host } = await withFiles(blocksFrom(0, 100), blocksFrom(100, 1), late([100 * ROWS + 5]));
    expect(await find(host)).toEqual([]);
    insert(host, ...blocksFrom(101, 1));
    await host.flushMemtable();
    insert(host, ...late([100 * ROWS + 6, 101 * ROWS + 5]));
    await host.flushMemtable();
    expect(await find(host)).toHaveLength(1);
  });

  it("do not rewrite the history for a few old rows among current ones", async () => {
    const backfill = late([5, 6, 7, ...range(20 * ROWS, ROWS)]);
    const { host } = await withFiles(blocksFrom(0, 10), blocksFrom(10, 10), backfill);
    expect(await find(host)).toEqual([]);
  });

  it("make a run of the recent files that they affect, without the history that one of them overlaps", async () => {
    const rows = late([5, ...range(20 * ROWS + 5, ROWS)]);
    const { host, indexes } = await withFiles(blocksFrom(0, 20), blocksFrom(20, 2), rows);
    expect(await find(host)).toMatchObject([{ inputs: indexes.slice(1) }]);
  });
});

describe("the members of packs", () => {
  const fleet = (from: number, rowsEach: number) => range(0, 100).map((i) => rowsFrom(from, rowsEach, `root.sg.d${i}`));

  it("count as late rows for the blocks that they overlap", async () => {
    const { host, indexes } = await withFiles(fleet(0, ROWS), fleet(5, 1));
    expect(await find(host)).toEqual([{ cause: "late_rows", inputs: indexes, causedAt: indexes[1] }]);
  });

  it("are not slowed by late rows or deletions, because they have no statistics", async () => {
    const { host } = await withFiles(fleet(0, 20), fleet(5, 1));
    host.apply({ kind: "deleteData", patterns: ["root.sg.*"], from: 7n, to: 8n });
    expect(await find(host)).toEqual([]);
  });
});

it("deletions count when they touch a 64th of a file, unless they start at the beginning of time", async () => {
  const { host, indexes } = await withFiles(blocksFrom(0, 100), blocksFrom(100, 1));
  const remove = (from: bigint, to: number) =>
    host.apply({ kind: "deleteData", patterns: [DEVICE], from, to: BigInt(to) });
  remove(MIN_TIME, 10 * ROWS);
  remove(BigInt(20 * ROWS), 20 * ROWS + 1);
  expect(await find(host)).toEqual([]);
  remove(BigInt(30 * ROWS), 30 * ROWS + 1);
  const inputs = indexes.slice(0, 1);
  expect(await find(host)).toEqual([{ cause: "deletions", inputs, causedAt: host.log.length }]);
  await host.compact(inputs);
  expect(await find(host)).toEqual([]);
});
