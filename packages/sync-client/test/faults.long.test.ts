import { RingtideError, wrapDisk } from "@ringtide/common";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { fasterClock, portsOf, useClusters } from "./support/clusters.ts";
import { GROUP, Group } from "./support/group.ts";
import { expectSameRows } from "./support/same-rows.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICE = "root.sg.d";

/** Incompressible values, so that the rows need several chunks. */
const noise = (random: SeededRandom) => () => random.below(2 ** 32) / 7;

it("never resends an acknowledged chunk, whatever breaks", async () => {
  const random = new SeededRandom(SEED);
  const { source, target, settings } = await start();
  const answered = new Set<number>();
  target.fault = ({ chunk }) => {
    if (chunk === null) return random.below(100) < 5 ? "breaks before" : undefined;
    expect(answered.has(chunk.checksum), `SEED=${SEED}`).toBe(false);
    if (random.below(100) < 15) return "breaks before";
    if (random.below(100) < 10) return "breaks after";
    if (random.below(100) < 5) return { refuses: new RingtideError("OVERLOADED", "busy") };
    answered.add(chunk.checksum);
    return undefined;
  };
  const sender = await Sender.open(portsOf(), { ...settings, maxFailures: 1000 });
  for (let round = 0; round < 2; round++) {
    for (let device = 0; device < 6; device++)
      source.group.write(`root.sg.d${device}`, round * 10_000, 20_000, noise(random));
    await sender.round(signal);
    for (let device = 0; device < 6; device++) await expectSameRows(target.group, source.group, `root.sg.d${device}`);
  }
  expect(answered.size).toBeGreaterThan(5);
  sender.close();
});

it("resumes from sync.log after a restart, even within a device", async () => {
  const { source, target, settings } = await start();
  const random = new SeededRandom(1);
  for (let from = 0; from < 200_000; from += 50_000) source.group.write(DEVICE, from, 50_000, noise(random));
  const isGone = new RingtideError("OVERLOADED", "busy");
  target.fault = () => (target.chunks.length >= 4 ? { refuses: isGone } : undefined);
  const first = await Sender.open(portsOf(), { ...settings, maxFailures: 2 });
  await expect(first.round(signal)).rejects.toMatchObject({ code: "OVERLOADED" });
  first.close();
  expect(target.chunks).toHaveLength(4);
  target.fault = () => undefined;
  const second = await Sender.open(portsOf(), settings);
  await second.round(signal);
  expect(new Set(target.chunks.map(({ checksum }) => checksum)).size).toBe(target.chunks.length);
  await expectSameRows(target.group, source.group, DEVICE);
  second.close();
});

it("ends a round after too many consecutive failures, and resumes in the next", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  let attempts = 0;
  target.fault = () => {
    attempts++;
    return "breaks before";
  };
  const sender = await Sender.open(portsOf(), { ...settings, maxFailures: 3 });
  await expect(sender.round(signal)).rejects.toMatchObject({ code: "NET_CLOSED" });
  expect(attempts).toBe(3);
  target.fault = () => undefined;
  expect(await sender.round(signal)).toMatchObject({ rows: 10 });
  sender.close();
});

it("continues with the other groups when the target rejects data of one, and reports that group", async () => {
  const { source, target, settings } = await start();
  const others = [GROUP + 1, GROUP + 2];
  for (const number of others) source.groups.set(number, await Group.start(number));
  const write = (round: number) =>
    source.groups.forEach((group, number) => {
      group.write(`${DEVICE}${number}`, round * 10, 10);
    });
  let refusals = 0;
  let refused: number | undefined;
  target.fault = ({ range, chunk }) => {
    if (range !== null) refused = range.group === GROUP + 1 ? range.group : undefined;
    if (refused === undefined || chunk === null) return undefined;
    refusals++;
    return { refuses: new RingtideError("VALUE_OUT_OF_RANGE", "no such value") };
  };
  const sender = await Sender.open(portsOf(), settings);
  for (let round = 0; round < 2; round++) {
    write(round);
    await expect(sender.round(signal)).rejects.toMatchObject({
      code: "VALUE_OUT_OF_RANGE",
      message: "data(1,1) is stalled, other groups continue: no such value",
    });
    for (const number of [GROUP, GROUP + 2])
      expect(await target.group.rows(`${DEVICE}${number}`)).toHaveLength(10 * (round + 1));
  }
  // A rejected part is retried once, in case it was corrupted in transit.
  expect(refusals).toBe(4);
  target.fault = () => undefined;
  expect(await sender.round(signal)).toMatchObject({ rows: 20 });
  sender.close();
});

it("moves to the next range when another node's client has advanced the feed", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  const here = await Sender.open(portsOf(), settings);
  await here.round(signal);
  const there = await Sender.open(portsOf(), { ...settings, targetName: "there" });
  for (let round = 1; round < 4; round++) {
    source.group.write(DEVICE, round * 10, 10);
    await there.round(signal);
  }
  source.group.write(DEVICE, 40, 10);
  await here.round(signal);
  await expectSameRows(target.group, source.group, DEVICE);
  here.close();
  there.close();
});

it("sends from a full disk, where sync.log cannot be written", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  const ports = portsOf();
  let refused = 0;
  const disk = wrapDisk(ports.disk, {
    replaceFile: () => {
      refused++;
      return Promise.reject(new RingtideError("DISK_FULL", "no room"));
    },
  });
  const sender = await Sender.open({ ...ports, disk }, settings);
  expect(await sender.round(signal)).toMatchObject({ rows: 10 });
  expect(refused).toBeGreaterThan(0);
  expect(await target.group.rows(DEVICE)).toHaveLength(10);
  sender.close();
});

it("relinks the files when the group splits while a range is sent", async () => {
  const { source, target, settings } = await start();
  for (let device = 0; device < 100; device++) source.group.write(`${DEVICE}${device}`, 0, 2000, Math.sin);
  source.onLink = () => {
    source.epoch = 7;
  };
  const sender = await Sender.open(portsOf(), { ...settings, maxBytesPerSecond: 40_000 });
  expect(await sender.round(signal)).toMatchObject({ ranges: 1 });
  sender.close();
  expect(source.asked.filter((command) => command === "link")).toHaveLength(2);
  for (let device = 0; device < 100; device++) await expectSameRows(target.group, source.group, `${DEVICE}${device}`);
});

it("drops queued chunks when the group splits during an outage", async () => {
  const { source, target, settings } = await start();
  source.group.write(`${DEVICE}0`, 0, 2000, Math.sin);
  let linksOfFirst = 0;
  let notesBeforeSplit: number | undefined;
  const links = () => source.asked.filter((command) => command === "link").length;
  target.fault = ({ chunk }) => {
    if (chunk === null) return undefined;
    source.epoch = 7;
    notesBeforeSplit ??= source.notes.length;
    // The connection stays down until the node has reported the split, in its response to a note.
    if (source.notes.length === notesBeforeSplit) return "breaks before";
    linksOfFirst ||= links();
    return undefined;
  };
  const sender = await Sender.open(portsOf({ clock: fasterClock(200) }), { ...settings, maxFailures: 1000 });
  expect(await sender.round(signal)).toMatchObject({ ranges: 1 });
  sender.close();
  expect(linksOfFirst).toBe(2);
  expect(await target.group.rows(`${DEVICE}0`)).toHaveLength(2000);
});

it("reads a range again when the target reports that its group has split", async () => {
  const { source, target, settings } = await start();
  source.group.write(`${DEVICE}0`, 0, 2000, Math.sin);
  let refusals = 2;
  target.fault = ({ chunk }) =>
    chunk !== null && refusals-- > 0 ? { refuses: new RingtideError("SOURCE_SPLIT", "read too early") } : undefined;
  const sender = await Sender.open(portsOf(), settings);
  expect(await sender.round(signal)).toMatchObject({ ranges: 1 });
  sender.close();
  expect(source.asked.filter((command) => command === "link")).toHaveLength(3);
  expect(await target.group.rows(`${DEVICE}0`)).toHaveLength(2000);
});
