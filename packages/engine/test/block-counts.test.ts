import { expect, it } from "vitest";
import { scanDevice, statisticsOfDevice } from "../../../test/support/device-reads.ts";
import type { BlockCounts } from "../src/api.ts";
import { collect } from "./support/blocks.ts";
import { ALWAYS, DEVICE, insert, rowsFrom, useHosts } from "./support/fixtures.ts";

const { signal } = new AbortController();
const start = useHosts();

/** Three blocks of 1000 rows in a file, and rows in memory, which do not count. */
async function startWithBlocks() {
  const host = await start({ blockRows: 1000 });
  for (const from of [0, 1000, 2000]) insert(host, rowsFrom(from, 1000));
  await host.flushMemtable();
  insert(host, rowsFrom(3000, 10));
  return host.engine;
}

const none = (): BlockCounts => ({ inRange: 0, decoded: 0, rows: 0, files: new Set() });

it("counts the blocks in the range of a scan, and those that it decodes", async () => {
  const engine = await startWithBlocks();
  const request = { device: DEVICE, measurements: ["s"], range: ALWAYS, descending: false, signal };
  const all = none();
  await collect(scanDevice(engine, { ...request, blocks: all }));
  expect(all).toMatchObject({ inRange: 3, decoded: 3, rows: 3000 });
  expect(all.files.size).toBe(1);
  const part = none();
  await collect(scanDevice(engine, { ...request, range: { from: 1500n, to: 2500n }, blocks: part }));
  expect(part).toMatchObject({ inRange: 2, decoded: 2 });
  const needed = none();
  const needsBlock: Parameters<typeof engine.scan>[0]["needsBlock"] = (_, statisticsOf) =>
    (statisticsOf(0)?.lastTime ?? 0) >= 2000;
  await collect(scanDevice(engine, { ...request, needsBlock, blocks: needed }));
  expect(needed).toMatchObject({ inRange: 3, decoded: 1 });
});

it("counts the blocks that statistics replace as not decoded", async () => {
  const engine = await startWithBlocks();
  const blocks = none();
  const whole = { device: DEVICE, measurements: ["s"], range: { from: 0n, to: 2999n }, blocks };
  expect(await statisticsOfDevice(engine, whole)).not.toContain(undefined);
  expect(blocks).toMatchObject({ inRange: 3, decoded: 0 });
  const range = { from: 500n, to: 2999n };
  const cut = none();
  expect(await statisticsOfDevice(engine, { ...whole, range, blocks: cut })).toEqual([undefined]);
  expect(cut).toMatchObject({ inRange: 3, decoded: 1 });
});
