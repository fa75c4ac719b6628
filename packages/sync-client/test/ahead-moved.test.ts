import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { BUSY, DEVICES, passBacklog } from "./support/backlog.ts";
import { portsOf, useClusters } from "./support/clusters.ts";

const start = useClusters();
const { signal } = new AbortController();
const ELSEWHERE = { state: "elsewhere", note: "", epoch: 0, splits: [] };

/* Tests what happens to rows that were sent ahead of a backlog when their feed ends or their group moves. */

it("remembers what was sent ahead when the group moves away before the next range", async () => {
  const world = await start();
  const { source, target } = world;
  const sender = await passBacklog(world, () => {
    for (const device of DEVICES) source.group.write(device, 5000, 10);
  });
  const newest = async (device: string) => (await target.group.rows(device)).filter(([time]) => time >= 5000n).length;
  for (const device of DEVICES) expect(await newest(device)).toBe(10);
  target.group.apply({ kind: "deleteData", patterns: ["root.**"], from: 5000n, to: 5004n });
  const aheadFeed = source.feeds.find(({ settings: { kind } }) => kind === "ahead");
  expect(aheadFeed).toBeDefined();
  // The backlog arrives. The group then moves between the requests for the main feed and for the ahead feed.
  let isAway = false;
  const usual = source.feeds.find(({ settings: { kind } }) => kind === "sync");
  let first: number | undefined;
  source.intercept = (command) => {
    if (command.do === "next" && command.feed === usual?.id) {
      const { end } = source.group.engine.feeds().find(({ id }) => id === usual.id) ?? {};
      first ??= end?.index;
    }
    if (command.do === "next" && command.feed === aheadFeed?.id && command.everyMs > 0) {
      const { done } = source.group.engine.feeds().find(({ id }) => id === usual?.id) ?? {};
      if (done !== undefined && done.index === first) isAway = true;
    }
    if (!isAway) return undefined;
    if (command.do === "next") return ELSEWHERE;
    if (command.do === "link") throw new RingtideError("NOT_LEADER", "no replica here");
    return undefined;
  };
  for (let round = 0; round < 3; round++) await sender.round(signal);
  expect(isAway).toBe(true);
  // Another node's sync client continues.
  source.intercept = () => undefined;
  for (let round = 0; round < 5; round++) await sender.round(signal);
  for (const device of DEVICES) expect([device, await newest(device)]).toEqual([device, 5]);
  sender.close();
});

it("loses no row of a device that is partly sent when the ahead feed is dropped", async () => {
  const { source, target, settings } = await start();
  const [device = ""] = DEVICES;
  const first = await passBacklog({ source, target, settings }, () => {
    for (const at of [5000, 100_000]) source.group.write(device, at, 1);
  });
  first.close();
  const ofUsual = () => source.group.engine.feeds().find(({ id }) => id === source.feeds[0]?.id);
  const backlog = ofUsual()?.end?.index;
  // Write later rows into separate files.
  for (let i = 0; i < 14; i++) {
    source.group.write(device, 6000 + 600 * i, 600);
    await source.group.close({ feedPosition: 0, news: [], gone: [], flushedMs: 0 });
  }
  let count = 0;
  let index = 0;
  target.fault = ({ range, chunk }) => {
    index = range?.end?.index ?? index;
    if (chunk !== null && index !== backlog) count++;
    return count > 4 ? BUSY : undefined;
  };
  const open = () => Sender.open(portsOf(), { ...settings, chunkBytes: 1, maxFailures: 1 });
  const second = await open();
  let failed = 0;
  for (let round = 0; round < 3 && failed === 0; round++) await second.round(signal).catch(() => failed++);
  second.close();
  expect(failed).toBe(1);
  const arrived = (await target.group.rows(device)).length;
  expect(arrived).toBeLessThan((await source.group.rows(device)).length);
  source.feeds = source.feeds.filter(({ settings: { kind } }) => kind === "sync");
  target.fault = () => undefined;
  const third = await open();
  for (let round = 0; round < 3; round++) await third.round(signal);
  third.close();
  expect((await target.group.rows(device)).length).toBe((await source.group.rows(device)).length);
});
