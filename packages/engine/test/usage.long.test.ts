import { rmSync } from "node:fs";
import { join } from "node:path";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { Engine } from "../src/engine.ts";
import { block, range } from "./support/blocks.ts";
import { insert, noise, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
const NAMES = ["root.a", "root.ab", "root.empty"];

async function usageOf(engine: Engine, names = NAMES) {
  return Object.fromEntries((await engine.usage(names)).storageGroups);
}

function fileBytes(engine: Engine): number {
  return engine.files().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Writes 2,000 points to 20 devices of root.a, and 5 points to the two series of one device of root.ab. */
function write(host: Host, from: number): void {
  const value = noise();
  insert(host, ...range(0, 20).map((device) => rowsFrom(from, 100, `root.a.d${device}`, value)));
  const times = range(from, 3).map(BigInt);
  insert(
    host,
    block("root.ab.d", times, ["s", DataType.DOUBLE, [1, 2, 3]], ["t", DataType.TEXT, ["x", undefined, "z"]]),
  );
}

it("counts every point once, in memory, after a flush, after a compaction and after a restart", async () => {
  const host = await start();
  write(host, 0);
  expect(await usageOf(host.engine)).toEqual({
    "root.a": { devices: 20, series: 20, points: 2000, unflushedPoints: 2000, bytes: 0 },
    "root.ab": { devices: 1, series: 2, points: 5, unflushedPoints: 5, bytes: 0 },
  });
  await host.flushMemtable();
  write(host, 100);
  const [during] = await Promise.all([usageOf(host.engine), host.flushMemtable()]);
  expect(during).toMatchObject({ "root.a": { points: 4000 }, "root.ab": { points: 10 } });
  const isExact = async () => {
    const usage = await usageOf(host.engine);
    expect(usage).toMatchObject({ "root.a": { points: 4000, unflushedPoints: 0 }, "root.ab": { points: 10 } });
    const bytes = Object.values(usage).reduce((sum, counts) => sum + counts.bytes, 0);
    // The header, the trailer and the head of the directory belong to no storage group.
    expect(bytes).toBe(fileBytes(host.engine) - 88 * host.engine.files().length);
  };
  await isExact();
  await host.compact(host.engine.files().map(({ index }) => index));
  await isExact();
  await host.restart();
  await isExact();
});

it("counts the files of a storage group that an earlier caller did not know", async () => {
  const host = await start();
  write(host, 0);
  await host.flushMemtable();
  expect(Object.keys(await usageOf(host.engine, ["root.a"]))).toEqual(["root.a"]);
  expect(await usageOf(host.engine)).toMatchObject({ "root.a": { points: 2000 }, "root.ab": { points: 5 } });
});

it("counts a new storage group also if a concurrent caller does not know it yet", async () => {
  const host = await start();
  write(host, 0);
  const [knowing] = await Promise.all([usageOf(host.engine), usageOf(host.engine, ["root.a"])]);
  expect(knowing).toMatchObject({ "root.a": { points: 2000 }, "root.ab": { points: 5 } });
});

it("does not count the files of a dropped storage group for a new one of the same name", async () => {
  const host = await start();
  write(host, 0);
  await host.flushMemtable();
  await usageOf(host.engine);
  expect(host.apply({ kind: "dropStorageGroup", storageGroup: "root.a" }).ok).toBe(true);
  insert(host, rowsFrom(0, 7, "root.a.d0"));
  expect(await usageOf(host.engine)).toMatchObject({
    "root.a": { devices: 1, series: 1, points: 7, bytes: 0 },
    "root.ab": { points: 5 },
  });
});

it("the parts of a split add up to the whole, although they share its files", async () => {
  const host = await start();
  write(host, 0);
  await host.flushMemtable();
  const whole = (await usageOf(host.engine))["root.a"];
  const parts = await host.split([
    { group: 16, slots: [[0, 5000]] },
    { group: 1001, slots: [[5000, 10_000]] },
  ]);
  const shares = await Promise.all(parts.map(async (part) => (await usageOf(part))["root.a"]));
  for (const key of ["devices", "series", "points", "bytes"] as const)
    expect((shares[0]?.[key] ?? Number.NaN) + (shares[1]?.[key] ?? Number.NaN), key).toBe(whole?.[key]);
  for (const part of parts) await part.close();
});

it("leaves out a damaged file, and says so", async () => {
  const host = await start();
  for (const from of [0, 100]) {
    write(host, from);
    await host.flushMemtable();
  }
  rmSync(join(host.filesDirectory, host.engine.files()[0]?.name ?? ""));
  await host.restart();
  expect((await host.engine.usage(NAMES)).damagedFiles).toBe(1);
  expect(await usageOf(host.engine)).toMatchObject({ "root.a": { points: 2000 } });
});
