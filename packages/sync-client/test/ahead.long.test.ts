import { aheadNumber } from "@ringtide/engine";
import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import { type Column, columnFromValues, DataType, encodeBlock, timesFromNumbers } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { pacedPorts, useClusters } from "./support/clusters.ts";
import { GROUP, type Group } from "./support/group.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICES = Array.from({ length: 8 }, (_, i) => `root.sg.d${i}`);
/** Each chunk takes longer than a period. */
const SLOW = { periodMs: 20, chunkBytes: 2000, maxBytesPerSecond: 5000 };

async function rowsOf(group: Group, device: string) {
  return group.engine.schema.find(device, "s") !== undefined ? group.rows(device) : "no series";
}

it("sends the newest rows while most of a long backlog waits", async () => {
  const { source, target, settings } = await start();
  for (const device of DEVICES) source.group.write(device, 0, 2000, Math.sin);
  const newest = DEVICES.at(-1) ?? "";
  /** The group number of each chunk, in arrival order. */
  const groups: number[] = [];
  let group = 0;
  target.fault = ({ range, chunk }) => {
    group = range?.group ?? group;
    if (chunk !== null && groups.push(group) === 3) source.group.write(newest, 5000, 1);
    return undefined;
  };
  const sender = await Sender.open(pacedPorts(), { ...settings, ...SLOW });
  await sender.round(signal);
  expect(await target.group.rows(newest)).toContainEqual([5000n, 5000]);
  expect(groups.indexOf(aheadNumber(GROUP))).toBeGreaterThan(2);
  expect(groups.indexOf(aheadNumber(GROUP))).toBeLessThan(6);
  for (let round = 0; round < 2; round++) await sender.round(signal);
  for (const device of DEVICES) expect(await rowsOf(target.group, device)).toEqual(await rowsOf(source.group, device));
  expect(source.feeds.map(({ settings: { kind } }) => kind)).toEqual(["sync"]);
  sender.close();
});

const TYPES = [DataType.DOUBLE, DataType.INT64];

/** Writes mostly newer rows, but also late rows, deletions, and series that are recreated with another type. */
function change(group: Group, random: SeededRandom, now: number): void {
  const device = DEVICES[random.below(DEVICES.length)] ?? "";
  const kind = random.below(100);
  const from = BigInt(random.below(now));
  if (kind < 4)
    group.apply({ kind: "deleteData", patterns: [`${device}.*`], from, to: from + BigInt(random.below(500)) });
  else if (kind < 6) group.apply({ kind: "deleteSeries", patterns: [`${device}.s`] });
  else {
    const type = group.engine.schema.find(device, "s")?.type ?? TYPES[random.below(2)];
    const times = Array.from({ length: 1 + random.below(20) }, (_, i) => (kind < 15 ? Number(from) : now) + i);
    const column: Column =
      type === DataType.INT64
        ? columnFromValues(
            DataType.INT64,
            times.map(() => BigInt(random.below(1000))),
          )
        : columnFromValues(
            DataType.DOUBLE,
            times.map(() => random.below(1000)),
          );
    const block = encodeBlock({ rows: times.length, times: timesFromNumbers(times), columns: [column] });
    group.apply({ kind: "insertBlocks", blocks: [{ device, measurements: ["s"], block }] });
  }
}

describe.each(seeds(amount(3, 50)))("rows that are sent ahead, seed %i", (seed) => {
  it("leave the target equal to the source in the end", async () => {
    const { source, target, settings } = await start();
    const random = new SeededRandom(seed);
    let now = 1000;
    for (const device of DEVICES) source.group.write(device, 0, 1000, () => random.below(2 ** 32) / 7);
    let rangesAhead = 0;
    target.fault = ({ range, chunk }) => {
      if (range?.group === aheadNumber(GROUP)) rangesAhead++;
      for (let count = chunk === null ? 0 : random.below(4); count > 0; count--) {
        now += 20;
        change(source.group, random, now);
      }
      return random.below(100) < 2 ? "breaks before" : random.below(100) < 2 ? "breaks after" : undefined;
    };
    const sender = await Sender.open(pacedPorts(), { ...settings, ...SLOW, maxFailures: 1000 });
    for (let round = 0; round < 3; round++) await sender.round(signal);
    target.fault = () => undefined;
    for (let round = 0; round < 4; round++) await sender.round(signal);
    for (const device of DEVICES)
      expect(await rowsOf(target.group, device)).toEqual(await rowsOf(source.group, device));
    expect(rangesAhead).toBeGreaterThan(0);
    sender.close();
  });
});
