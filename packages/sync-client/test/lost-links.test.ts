import { existsSync, rmSync } from "node:fs";
import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICES = Array.from({ length: 12 }, (_, i) => `root.sg.d${i}`);
const ELSEWHERE = { state: "elsewhere", note: "", epoch: 0, splits: [] };

it("relinks a range when the node has released its hard links, and resumes", async () => {
  const { source, target, settings } = await start();
  for (const device of DEVICES) source.group.write(device, 0, 500, Math.sin);
  const links: string[] = [];
  source.onLink = (directory) => links.push(directory);
  target.fault = () => {
    const [first] = links;
    if (target.chunks.length === 8 && links.length === 1 && first !== undefined) {
      expect(existsSync(first)).toBe(true);
      rmSync(first, { recursive: true });
    }
    return undefined;
  };
  const sender = await Sender.open(portsOf(), { ...settings, chunkBytes: 1, maxFailures: 1 });
  await sender.round(signal);
  expect(links).toHaveLength(2);
  for (const device of DEVICES) expect(await target.group.rows(device)).toHaveLength(500);
  // One series chunk and one row chunk per device, without duplicates.
  expect(target.chunks).toHaveLength(2 * DEVICES.length);
  sender.close();
});

it("completes a device even though the hard links are released repeatedly", async () => {
  const { source, target, settings } = await start();
  const device = "root.sg.d";
  for (let from = 0; from < 40_000; from += 4000) source.group.write(device, from, 4000, Math.sin);
  let links = 0;
  let directory = "";
  source.onLink = (at) => {
    links++;
    directory = at;
  };
  let expired = 0;
  source.intercept = async (command) => {
    if (command.do !== "link" || links === 0) return undefined;
    // Delete expired points, which is why the node released the hard links.
    const to = BigInt(expired++);
    expect(source.group.apply({ kind: "expireData", devices: [device], from: 0n, to, lackedBy: [] })).toMatchObject({
      ok: true,
    });
    await source.group.close({ feedPosition: 0, news: [], gone: [], flushedMs: 0 });
    return undefined;
  };
  let rows = 0;
  target.fault = ({ chunk }) => {
    if (chunk === null) return undefined;
    if (++rows % 4 === 0) rmSync(directory, { recursive: true, force: true });
    return rows > 100 ? { refuses: new RingtideError("OVERLOADED", "enough") } : undefined;
  };
  const sender = await Sender.open(portsOf(), { ...settings, chunkBytes: 1, maxFailures: 1 });
  await sender.round(signal);
  expect(links).toBeGreaterThan(1);
  sender.close();
});

it("leaves a group that moves away in the middle of a range", async () => {
  const { source, target, settings } = await start();
  for (const device of DEVICES) source.group.write(device, 0, 500, Math.sin);
  const links: string[] = [];
  source.onLink = (directory) => links.push(directory);
  let isAway = false;
  source.intercept = (command) => {
    if (!isAway) return undefined;
    if (command.do === "next") return ELSEWHERE;
    if (command.do === "link") throw new RingtideError("NOT_LEADER", "no replica here");
    return undefined;
  };
  target.fault = () => {
    const [first] = links;
    if (target.chunks.length === 18 && !isAway && first !== undefined) {
      isAway = true;
      rmSync(first, { recursive: true });
    }
    return undefined;
  };
  const sender = await Sender.open(portsOf(), { ...settings, chunkBytes: 1, maxFailures: 5 });
  await sender.round(signal);
  expect(isAway).toBe(true);
  sender.close();
});
