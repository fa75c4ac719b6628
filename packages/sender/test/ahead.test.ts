import { aheadNumber } from "@ringtide/engine";
import { amount } from "@ringtide/testkit/testing";
import { type Column, columnFromValues, DataType, encodeBlock, timesFromNumbers } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";
import { GROUP, type Group } from "./support/group.ts";
import { seededRandom } from "./support/random.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICES = Array.from({ length: 8 }, (_, i) => `root.sg.d${i}`);
/** The limit is reached at a twentieth of this, as the clock of the tests is faster. */
const SLOW = { periodMs: 20, chunkBytes: 2000, maxBytesPerSecond: 5000 };

async function rowsOf(group: Group, device: string) {
  return group.engine.schema.find(device, "s") !== undefined ? group.rows(device) : "no series";
}

it("brings the newest rows while most of a long backlog waits", async () => {
  const { edge, centre, settings } = await start();
  for (const device of DEVICES) edge.group.write(device, 0, 2000, Math.sin);
  const newest = DEVICES.at(-1) ?? "";
  /** By number of the group, as the chunks came. */
  const groups: number[] = [];
  let group = 0;
  centre.fault = ({ range, chunk }) => {
    group = range?.group ?? group;
    if (chunk !== null && groups.push(group) === 3) edge.group.write(newest, 5000, 1);
    return undefined;
  };
  const sender = await Sender.open(portsOf(), { ...settings, ...SLOW });
  await sender.round(signal);
  expect(await centre.group.rows(newest)).toContainEqual([5000n, 5000]);
  expect(groups.indexOf(aheadNumber(GROUP))).toBeGreaterThan(2);
  expect(groups.indexOf(aheadNumber(GROUP))).toBeLessThan(6);
  for (let round = 0; round < 2; round++) await sender.round(signal);
  for (const device of DEVICES) expect(await rowsOf(centre.group, device)).toEqual(await rowsOf(edge.group, device));
  expect(edge.feeds.map(({ settings: { kind } }) => kind)).toEqual(["sync"]);
  sender.close();
});

const replay = process.env["SENDER_SEED"];
const TYPES = [DataType.DOUBLE, DataType.INT64];
const seeds = replay === undefined ? Array.from({ length: amount(5, 50) }, (_, i) => i + 1) : [Number(replay)];

/** Newer rows mostly, but also late ones, deletions, and series that are made again with another type. */
function change(group: Group, random: ReturnType<typeof seededRandom>, now: number): void {
  const device = DEVICES[random(DEVICES.length)] ?? "";
  const kind = random(100);
  const from = BigInt(random(now));
  if (kind < 4) group.apply({ kind: "deleteData", patterns: [`${device}.*`], from, to: from + BigInt(random(500)) });
  else if (kind < 6) group.apply({ kind: "deleteSeries", patterns: [`${device}.s`] });
  else {
    const type = group.engine.schema.find(device, "s")?.type ?? TYPES[random(2)];
    const times = Array.from({ length: 1 + random(20) }, (_, i) => (kind < 15 ? Number(from) : now) + i);
    const column: Column =
      type === DataType.INT64
        ? columnFromValues(
            DataType.INT64,
            times.map(() => BigInt(random(1000))),
          )
        : columnFromValues(
            DataType.DOUBLE,
            times.map(() => random(1000)),
          );
    const block = encodeBlock({ rows: times.length, times: timesFromNumbers(times), columns: [column] });
    group.apply({ kind: "insertBlocks", blocks: [{ device, measurements: ["s"], block }] });
  }
}

describe.each(seeds)("rows that are sent ahead, seed %i", (seed) => {
  it("leave the centre with what the edge has in the end", async () => {
    const { edge, centre, settings } = await start();
    const random = seededRandom(seed);
    let now = 1000;
    for (const device of DEVICES) edge.group.write(device, 0, 1000, () => random(2 ** 32) / 7);
    let rangesAhead = 0;
    centre.fault = ({ range, chunk }) => {
      if (range?.group === aheadNumber(GROUP)) rangesAhead++;
      for (let count = chunk === null ? 0 : random(4); count > 0; count--) {
        now += 20;
        change(edge.group, random, now);
      }
      return random(100) < 2 ? "breaks before" : random(100) < 2 ? "breaks after" : undefined;
    };
    const sender = await Sender.open(portsOf(), { ...settings, ...SLOW, maxFailures: 1000 });
    for (let round = 0; round < 3; round++) await sender.round(signal);
    centre.fault = () => undefined;
    for (let round = 0; round < 4; round++) await sender.round(signal);
    for (const device of DEVICES) expect(await rowsOf(centre.group, device)).toEqual(await rowsOf(edge.group, device));
    expect(rangesAhead).toBeGreaterThan(0);
    sender.close();
  });
});
