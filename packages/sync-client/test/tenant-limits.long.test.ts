import { expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import { Site } from "./support/sites.ts";

const LOW_WATER_BYTES = 4 * 1024 * 1024;

it("sync creates the series of a small tenant at a full target, but not those of the large one", async () => {
  const { edge, centre } = await Site.startWith({ flags: { max_series: "30" } }, "edge", "centre");
  for (let i = 0; i < 30; i++) await centre.write(`root.big.d${i}.s`, [1]);
  await edge.write("root.small.d.s", [1]);
  await edge.send(centre);
  expect(await centre.times("root.small.d.s")).toEqual([1]);
  await edge.write("root.big.new.s", [1]);
  expect(await refusal(edge.send(centre))).toContain("root.big holds 30 series");
  expect(await centre.times("root.big.new.s")).toBeUndefined();
});

it("sync adds no rows to a tenant without disk space, and sends them once there is room", async () => {
  const flags = { disk_low_water_bytes: String(LOW_WATER_BYTES), disk_reserve_bytes: "1024" };
  const { edge, centre } = await Site.startWith({ flags, changes: {} }, "edge", "centre");
  for (let time = 0; time < 40; time++)
    await centre.run(`INSERT INTO root.big.d(time, text) VALUES (${time}, '${"x".repeat(20_000)}')`);
  await centre.write("root.small.d.s", [1]);
  const { disk } = centre.cluster.node(0).machine;
  disk.totalBytes = disk.usedBytes + LOW_WATER_BYTES + 200_000;
  await centre.cluster.run(3000);
  await edge.write("root.small.d.s", [2]);
  await edge.send(centre);
  expect(await centre.times("root.small.d.s")).toEqual([1, 2]);
  await edge.write("root.big.d.s", [2]);
  expect(await refusal(edge.send(centre))).toContain("root.big holds");
  expect((await centre.times("root.big.d.s")) ?? []).toEqual([]);
  disk.totalBytes += 2 * LOW_WATER_BYTES;
  await centre.cluster.run(3000);
  await edge.send(centre);
  expect(await centre.times("root.big.d.s")).toEqual([2]);
});
