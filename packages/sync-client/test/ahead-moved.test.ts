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
  const { edge, centre } = world;
  const sender = await passBacklog(world, () => {
    for (const device of DEVICES) edge.group.write(device, 5000, 10);
  });
  const newest = async (device: string) => (await centre.group.rows(device)).filter(([time]) => time >= 5000n).length;
  for (const device of DEVICES) expect(await newest(device)).toBe(10);
  centre.group.apply({ kind: "deleteData", patterns: ["root.**"], from: 5000n, to: 5004n });
  const aheadFeed = edge.feeds.find(({ settings: { kind } }) => kind === "ahead");
  expect(aheadFeed).toBeDefined();
  // The backlog arrives. The group then moves between the requests for the main feed and for the ahead feed.
  let isAway = false;
  const usual = edge.feeds.find(({ settings: { kind } }) => kind === "sync");
  let first: number | undefined;
  edge.intercept = (command) => {
    if (command.do === "next" && command.feed === usual?.id) {
      const { end } = edge.group.engine.feeds().find(({ id }) => id === usual.id) ?? {};
      first ??= end?.index;
    }
    if (command.do === "next" && command.feed === aheadFeed?.id && command.everyMs > 0) {
      const { done } = edge.group.engine.feeds().find(({ id }) => id === usual?.id) ?? {};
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
  edge.intercept = () => undefined;
  for (let round = 0; round < 5; round++) await sender.round(signal);
  for (const device of DEVICES) expect([device, await newest(device)]).toEqual([device, 5]);
  sender.close();
});

it("loses no row of a device that is partly sent when the ahead feed is dropped", async () => {
  const { edge, centre, settings } = await start();
  const [device = ""] = DEVICES;
  const first = await passBacklog({ edge, centre, settings }, () => {
    for (const at of [5000, 100_000]) edge.group.write(device, at, 1);
  });
  first.close();
  const ofUsual = () => edge.group.engine.feeds().find(({ id }) => id === edge.feeds[0]?.id);
  const backlog = ofUsual()?.end?.index;
  // Write later rows into separate files.
  for (let i = 0; i < 14; i++) {
    edge.group.write(device, 6000 + 600 * i, 600);
    await edge.group.close({ feedPosition: 0, news: [], gone: [], flushedMs: 0 });
  }
  let count = 0;
  let index = 0;
  centre.fault = ({ range, chunk }) => {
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
  const arrived = (await centre.group.rows(device)).length;
  expect(arrived).toBeLessThan((await edge.group.rows(device)).length);
  edge.feeds = edge.feeds.filter(({ settings: { kind } }) => kind === "sync");
  centre.fault = () => undefined;
  const third = await open();
  for (let round = 0; round < 3; round++) await third.round(signal);
  third.close();
  expect((await centre.group.rows(device)).length).toBe((await edge.group.rows(device)).length);
});
