import { slotOf } from "@ringtide/common";
import { expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { BUSY, DEVICES, passBacklog } from "./support/backlog.ts";
import { portsOf, useClusters } from "./support/clusters.ts";
import { GROUP, SLOT_STRATEGY } from "./support/group.ts";

/* Changes made on the target must survive when a source group splits while it is being sent. */

const start = useClusters();
const { signal } = new AbortController();
const PART = GROUP + 1;

it("does not resend devices that had arrived before the split", async () => {
  const { source, target, settings } = await start();
  for (const device of DEVICES) source.group.write(device, 0, 500, Math.sin);
  target.fault = () => (target.chunks.length > 18 ? BUSY : undefined);
  const options = { ...settings, chunkBytes: 1, maxFailures: 1 };
  const sender = await Sender.open(portsOf(), options);
  await expect(sender.round(signal)).rejects.toMatchObject({ code: "OVERLOADED" });
  const rowsOf = async (device: string) =>
    target.group.engine.schema.find(device, "s") === undefined ? 0 : (await target.group.rows(device)).length;
  const arrived: string[] = [];
  for (const device of DEVICES) if ((await rowsOf(device)) > 0) arrived.push(device);
  expect(arrived.length).toBeGreaterThan(3);
  expect(arrived.length).toBeLessThan(DEVICES.length);
  target.group.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 99n });

  const part = await source.split(PART);
  const inPart = arrived.filter((device) => part.engine.schema.find(device, "s") !== undefined);
  expect(inPart.length).toBeGreaterThan(0);
  expect(inPart.length).toBeLessThan(arrived.length);
  target.fault = () => undefined;
  for (let round = 0; round < 2; round++) await sender.round(signal);
  for (const device of DEVICES)
    expect([device, await rowsOf(device)]).toEqual([device, arrived.includes(device) ? 400 : 500]);
  sender.close();
});

it("does not resend rows that were sent ahead of a backlog before the split", async () => {
  const world = await start();
  const { source, target } = world;
  const sender = await passBacklog(world, () => {
    for (const device of DEVICES) source.group.write(device, 5000, 10);
  });
  const newest = async (device: string) => (await target.group.rows(device)).filter(([time]) => time >= 5000n).length;
  for (const device of DEVICES) expect(await newest(device)).toBe(10);
  target.group.apply({ kind: "deleteData", patterns: ["root.**"], from: 5000n, to: 5004n });

  await source.split(PART);
  target.fault = () => undefined;
  for (let round = 0; round < 5; round++) await sender.round(signal);
  for (const device of DEVICES) expect([device, await newest(device)]).toEqual([device, 5]);
  expect(source.feeds.map(({ settings: { kind } }) => kind)).toEqual(["sync"]);
  sender.close();
});

it.each(["stays with its group", "goes to the new part"])("resumes within a device that %s", async (where) => {
  const { source, target, settings } = await start();
  const isInPart = (name: string) => slotOf(name, SLOT_STRATEGY) >= SLOT_STRATEGY.slotCount / 2;
  const device = DEVICES.find((name) => isInPart(name) === (where === "goes to the new part")) ?? "";
  for (let from = 0; from < 20_000; from += 2000) source.group.write(device, from, 2000, Math.sin);
  target.fault = () => (target.chunks.length > 4 ? BUSY : undefined);
  const sender = await Sender.open(portsOf(), { ...settings, chunkBytes: 1, maxFailures: 1 });
  await expect(sender.round(signal)).rejects.toMatchObject({ code: "OVERLOADED" });
  const arrived = (await target.group.rows(device)).length;
  expect(arrived).toBeGreaterThan(3000);
  expect(arrived).toBeLessThan(15_000);
  target.group.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 2999n });

  await source.split(PART);
  target.fault = () => undefined;
  for (let round = 0; round < 2; round++) await sender.round(signal);
  expect((await target.group.rows(device)).length).toBe(17_000);
  sender.close();
});
