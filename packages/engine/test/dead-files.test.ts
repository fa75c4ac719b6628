import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { DeviceBlock, Expired } from "../src/api.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import { block, range, type TestColumn } from "./support/blocks.ts";
import { ALWAYS, DEVICE, expectedRows, insert, noise, rows, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();

/** Writes one file for each list of blocks, and returns the host with the files' indexes. */
async function withFiles(...files: readonly (readonly DeviceBlock[])[]) {
  const host = await start();
  for (const blocks of files) {
    insert(host, ...blocks);
    await host.flushMemtable();
  }
  return { host, indexes: host.engine.files().map(({ index }) => index) };
}

/** Files of `length` rows each, with consecutive times. */
const inOrder = (count: number, length = 1000) => range(0, count).map((i) => [rowsFrom(i * length, length)]);
const garbage = async (host: Host) => (await host.engine.findGarbage()).map(({ index }) => index);
const before = (from: number, path = "root.sg"): Expired => ({ path, from: BigInt(from) });
const expired = async (host: Host, ...ttls: readonly Expired[]) =>
  (await host.engine.findExpired(ttls)).files.map(({ index }) => index);

function remove(host: Host, from: number, to: number, pattern = DEVICE): void {
  host.apply({ kind: "deleteData", patterns: [pattern], from: BigInt(from), to: BigInt(to) });
}

async function deleteExpired(host: Host, ...ttls: readonly Expired[]): Promise<void> {
  for (const { devices, to } of (await host.engine.findExpired(ttls)).toDelete)
    host.append(encodeCommand(undefined, { kind: "expireData", devices, to, from: to, lackedBy: [] }));
}

describe("a file is worth rewriting", () => {
  it.each([100, 1000])("when deletions together cover half of its %d rows", async (length) => {
    const { host, indexes } = await withFiles(...inOrder(8, length));
    expect(await garbage(host)).toEqual([]);
    remove(host, 1.3 * length, 1.5 * length);
    remove(host, Math.round(1.1 * length), 1.4 * length);
    remove(host, 1.5 * length + 1, 1.6 * length - 2);
    expect(await garbage(host)).toEqual([]);
    remove(host, 2 * length - 1, 2 * length + 5);
    expect(await garbage(host)).toEqual([indexes[1]]);
    await host.compact(indexes.slice(1, 2));
    expect(await garbage(host)).toEqual([]);
    expect(await rows(host)).toHaveLength(7.5 * length - 6);
  });

  it("when 99% of it has expired, and the deletions for that do not reach into the next file", async () => {
    const { host, indexes } = await withFiles(...inOrder(20));
    expect(await expired(host)).toEqual([]);
    expect(await expired(host, before(5000, "root.other"))).toEqual([]);
    expect(await expired(host, before(989))).toEqual([]);
    expect(await expired(host, before(991))).toEqual([indexes[0]]);
    expect(await host.engine.findExpired([before(2700)])).toEqual({
      files: indexes.slice(0, 2).map((index) => ({ index, liveBytes: 0 })),
      toDelete: [{ devices: [DEVICE], to: 1999n }],
    });
    await deleteExpired(host, before(2700));
    expect(await garbage(host)).toEqual(indexes.slice(0, 2));
  });

  it("when a tenth of the group is dead, and it has the greatest share and at least a quarter", async () => {
    const both = (a: number, i: number) => [
      rowsFrom(i * 2000, a, "root.sg.a", noise()),
      rowsFrom(i * 2000, 2000 - a, "root.sg.b", noise()),
    ];
    const { host, indexes } = await withFiles(...[400, 800, 600, 400, 400, 400].map(both));
    expect(await expired(host, before(400, "root.sg.a"))).toEqual([]);
    expect(await expired(host, before(2600, "root.sg.a"))).toEqual([]);
    expect(await expired(host, before(5000, "root.sg.a"))).toEqual([indexes[1]]);
    const { host: single } = await withFiles(...inOrder(1));
    expect(await expired(single, before(240))).toEqual([]);
    expect(await expired(single, before(260))).toHaveLength(1);
  });

  it("for a new leader too, which deletes nothing again", async () => {
    const { host, indexes } = await withFiles(...inOrder(2));
    await deleteExpired(host, before(300));
    await host.restart();
    expect(await host.engine.findExpired([before(300)])).toMatchObject({
      files: [{ index: indexes[0] }],
      toDelete: [],
    });
    await host.compact(indexes.slice(0, 1));
    expect(await expired(host, before(300))).toEqual([]);
    expect(await rows(host)).toEqual(expectedRows(300, 1700));
  });

  it("when it has expired, also if each of its blocks has a small deletion", async () => {
    const { host, indexes } = await withFiles(range(0, 5).map((i) => rowsFrom(i * 1000, 1000)));
    for (const i of range(0, 5)) remove(host, i * 1000 + 10, i * 1000 + 12);
    expect(await expired(host, before(5000))).toEqual(indexes);
    await deleteExpired(host, before(5000));
    await host.compact(indexes);
    expect(host.engine.files()).toEqual([]);
  });

  it("by its rows, not by its time range", async () => {
    const at = (times: readonly number[]) => [block(DEVICE, times.map(BigInt), ["s", DataType.DOUBLE, times])];
    const late = await withFiles(at([0, ...range(1_000_000, 999)]));
    expect(await expired(late.host, before(999_000))).toEqual([]);
    const ahead = await withFiles(at([...range(0, 999), 1e12]));
    expect(await expired(ahead.host, before(1000))).toEqual(ahead.indexes);
  });

  it("because of one large device among many small ones", async () => {
    const small = range(0, 300).map((i) => rowsFrom(0, 1, `root.sg.small${i}`));
    const large = range(0, 40).map((i) => rowsFrom(i * 1000, 1000, DEVICE, noise()));
    const { host, indexes } = await withFiles([...small, ...large]);
    host.apply({ kind: "deleteData", patterns: ["root.sg.small*"], ...ALWAYS });
    expect(await garbage(host)).toEqual([]);
    host.apply({ kind: "deleteSeries", patterns: [`${DEVICE}.s`] });
    expect(await garbage(host)).toEqual(indexes);
  });
});

describe("the members of packs", () => {
  const fleet = (name: string, devices: number, rowsEach: number, from = 0) =>
    range(0, devices).map((i) => rowsFrom(from, rowsEach, `root.sg.${name}.d${i}`));
  const liveShare = async (host: Host, ...ttls: readonly Expired[]) =>
    ((await host.engine.findExpired(ttls)).files[0]?.liveBytes ?? Number.NaN) /
    (host.engine.files()[0]?.sizeBytes ?? 0);

  it("expire with their file, which then goes without a successor", async () => {
    const { host, indexes } = await withFiles(...range(0, 12).map((i) => fleet("a", 100, 10, i * 10)));
    expect(host.engine.files()[0]).toMatchObject({ points: 1000 });
    expect(await expired(host, before(9))).toEqual([]);
    expect(await expired(host, before(10))).toEqual([indexes[0]]);
    await deleteExpired(host, before(10));
    await host.compact(indexes.slice(0, 1));
    expect(host.engine.files().map(({ index }) => index)).toEqual(indexes.slice(1));
  });

  it("count by their rows, even if a few have most of them", async () => {
    const { host, indexes } = await withFiles([...fleet("small", 1000, 1), ...fleet("large", 6, 500)]);
    expect(await liveShare(host, before(500, "root.sg.large"))).toBeCloseTo(0.25, 1);
    host.apply({ kind: "deleteData", patterns: ["root.sg.large.*"], ...ALWAYS });
    expect(await garbage(host)).toEqual(indexes);
  });

  it("do not count by their empty cells", async () => {
    const times = range(0, 400);
    const column = (c: number): TestColumn => [
      `s${c}`,
      DataType.DOUBLE,
      times.map((t) => (t % 10 === c ? t : undefined)),
    ];
    const sparse = block("root.sg.sparse", times.map(BigInt), ...range(0, 10).map(column));
    const { host } = await withFiles([sparse, rowsFrom(0, 1200)]);
    expect(await liveShare(host, before(1200, DEVICE))).toBeCloseTo(0.25, 1);
  });
});

it("each device's points are deleted up to its own cutoff", async () => {
  const paths = ["root.sg.a", "root.sg.a.below", "root.sg.b", "root.kept.d"];
  const { host, indexes } = await withFiles(paths.map((path) => rowsFrom(0, 100, path)));
  await deleteExpired(host, before(80), before(20, "root.sg.a.**"));
  await host.compact(indexes);
  expect(await Promise.all(paths.map(async (path) => (await rows(host, path)).length))).toEqual([20, 80, 20, 100]);
});
