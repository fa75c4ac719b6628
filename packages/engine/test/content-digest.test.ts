import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Content } from "../src/api.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import { insert, rowsFrom, useDirectories, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand } from "./support/workload.ts";

const start = useHosts();
const directory = useDirectories();

/** Waits for the digest at the last entry of the log. */
async function contentOf({ engine, log }: Host): Promise<Content> {
  const found = () => engine.contentDigests.find(({ index }) => index === log.length);
  await engine.settled();
  await expect.poll(() => found()?.content, { interval: 5 }).toBeDefined();
  return found()?.content as Content;
}

async function expectSame(hosts: readonly Host[]): Promise<void> {
  for (const host of hosts) host.append("compare");
  const [first, ...others] = await Promise.all(hosts.map(contentOf));
  for (const other of others) expect(other).toEqual(first);
}

it.each(seeds(amount(1, 20)))("is the same whenever a replica restarts and compacts (SEED=%i)", async (seed) => {
  const random = new SeededRandom(seed);
  const model = new Model();
  const hosts = [await start(), await start()] as const;
  for (let round = 0; round < 12; round++) {
    for (let i = 0; i < 12; i++) {
      const payload = encodeCommand(undefined, randomCommand(random, model));
      for (const host of hosts) host.append(payload);
    }
    for (const host of hosts) host.append("close");
    await hosts[0].engine.settled();
    const files = hosts[0].engine.files().map(({ index }) => index);
    if (files.length > 2 && random.chance(60)) for (const host of hosts) host.append({ compact: files });
    if (random.chance(50)) await expectSame(hosts);
    // From here on, one of them compacts before the next entries, and the other one later.
    if (random.chance(30)) await hosts[1].restart();
    if (random.chance(50)) await hosts[random.below(2)]?.engine.compacted();
  }
});

it("reflects its log position, even if the replica applies more entries meanwhile", async () => {
  const hosts = [await start(), await start()] as const;
  for (const host of hosts) {
    for (let i = 0; i < 3; i++) {
      insert(host, rowsFrom(100 * i, 10));
      await host.flushMemtable();
    }
    host.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 5n });
    host.append("compare");
  }
  const { length } = hosts[0].log;
  const [busy, idle] = hosts;
  busy.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 500n });
  busy.append({ compact: busy.engine.files().map(({ index }) => index) });
  busy.append("close");
  const at = (host: Host) => host.engine.contentDigests.find(({ index }) => index === length)?.content;
  for (const host of hosts) await expect.poll(() => at(host)).toBeDefined();
  expect(at(busy)).toEqual(at(idle));
  await busy.engine.compacted();
  expect(busy.engine.files()).toHaveLength(0);
});

it("shows which category differs", async () => {
  const [good, bad] = [await start(), await start()];
  for (const host of [good, bad]) {
    insert(host, rowsFrom(0, 10));
    await host.flushMemtable();
  }
  const differing = async () => {
    for (const host of [good, bad]) host.append("compare");
    const [right, wrong] = [await contentOf(good), await contentOf(bad)];
    return (Object.keys(right) as (keyof Content)[]).filter((kind) => right[kind] !== wrong[kind]);
  };
  expect(await differing()).toEqual([]);
  good.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 5n });
  bad.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 4n });
  expect(await differing()).toEqual(["deletions"]);
  insert(good, rowsFrom(50, 1));
  insert(bad, rowsFrom(50, 2));
  expect(await differing()).toEqual(["files", "deletions"]);
});

it("is the same for a replica that got its state from another one", async () => {
  const hosts = [await start(), await start()] as const;
  const at = directory();
  insert(hosts[0], rowsFrom(0, 10));
  await hosts[0].flushMemtable();
  const manifest = await hosts[0].engine.exportSnapshot(at);
  await hosts[1].stop();
  await hosts[1].install(at, manifest);
  hosts[1].follow(hosts[0]);
  await hosts[1].open();
  await expectSame(hosts);
});

it("stops when the engine closes, also while it waits for a compaction", async () => {
  const host = await start({ compactionTurn: 1000, compactionBytesPerSecond: 1 });
  for (let i = 0; i < 2; i++) {
    insert(host, rowsFrom(100 * i, 10));
    await host.flushMemtable();
  }
  host.append({ compact: host.engine.files().map(({ index }) => index) });
  host.append("compare");
  await host.engine.settled();
  expect(host.engine.contentDigests).toEqual([{ index: host.log.length, content: undefined }]);
  await host.restart();
  expect(host.engine.contentDigests).toEqual([]);
});
