import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { encodeCommand } from "../src/commands/commands.ts";
import type { FeedUpdate } from "../src/feeds/feed.ts";
import { insert, rowsFrom, useDirectories, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand } from "./support/workload.ts";

const start = useHosts();
const directory = useDirectories();

function newest({ engine }: Host): string | undefined {
  const { index, digest } = engine.stateDigests.at(-1) ?? {};
  return index === engine.checkpointIndex ? digest : undefined;
}

/** Replaces the state of a replica by a snapshot of another one, and lets it continue with the same log. */
async function install(target: Host, source: Host): Promise<void> {
  const at = directory();
  const manifest = await source.engine.exportSnapshot(at);
  await target.stop();
  await target.install(at, manifest);
  target.log.splice(0, target.log.length, ...source.log);
  await target.open();
}

it.each(seeds(amount(2, 20)))("depends on nothing but the log (SEED=%i)", async (seed) => {
  const random = new SeededRandom(seed);
  const model = new Model();
  const [steady, other] = [await start(), await start()];
  for (let round = 0; round < 8; round++) {
    for (let i = 0; i < 12; i++) {
      const command = randomCommand(random, model);
      const request = random.chance(50)
        ? undefined
        : { session: 1 + random.below(3), sequence: 1 + random.below(99), acknowledged: 0, retry: false };
      const payload = encodeCommand(request, command);
      const outcomes = [steady, other].map((host) => host.append(payload));
      expect(outcomes[1]).toEqual(outcomes[0]);
    }
    // The other replica restarts, compacts at another time, and installs snapshots.
    if (random.chance(30)) await other.restart();
    for (const host of [steady, other]) host.append("close");
    await steady.engine.settled();
    if (random.chance(30)) await other.restart();
    await other.engine.settled();
    expect(newest(other)).toBe(newest(steady));
    expect(newest(steady)).toMatch(/^[0-9a-f]{16}$/);
    if (random.chance(30)) await install(other, steady);
    const files = steady.engine.files().map(({ index }) => index);
    if (files.length < 3) continue;
    for (const host of [steady, other]) host.append({ compact: files });
    if (random.chance(50)) await steady.engine.compacted();
  }
});

it("differs permanently from the first checkpoint whose state differs", async () => {
  const [good, bad] = [await start(), await start()];
  for (const host of [good, bad]) {
    insert(host, rowsFrom(0, 10));
    await host.flushMemtable();
  }
  expect(newest(bad)).toBe(newest(good));
  good.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 5n });
  bad.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 4n });
  for (let i = 0; i < 3; i++) {
    for (const host of [good, bad]) {
      await host.flushMemtable();
      insert(host, rowsFrom(100 * i, 10));
    }
    expect(newest(bad)).not.toBe(newest(good));
  }
});

it("is computed only when the log requests it, and starts a new chain after a gap", async () => {
  const hosts = [await start({ digestVersionAt: (index) => (index < 5 ? 0 : 1) }), await start()];
  for (const host of hosts) {
    insert(host, rowsFrom(0, 10));
    await host.flushMemtable();
  }
  expect(hosts[0]?.engine.stateDigests).toEqual([]);
  expect(hosts[1]?.engine.stateDigests).toHaveLength(1);
});

const news = (id: number) => ({ id, has: undefined, note: undefined });

async function closeBoth(hosts: readonly Host[], update: Partial<FeedUpdate>): Promise<void> {
  for (const host of hosts) {
    host.append({ close: { feedPosition: 0, flushedMs: 1, news: [], gone: [], ...update } });
    await host.engine.settled();
  }
  expect(newest(hosts[1] as Host)).toBe(newest(hosts[0] as Host));
}

it("is the same after a restart, whatever order feeds came in", async () => {
  const hosts = [await start(), await start()];
  for (const host of hosts) insert(host, rowsFrom(0, 5));
  for (const id of [900, 500, 100]) await closeBoth(hosts, { feedPosition: id, news: [news(id)] });
  await hosts[1]?.restart();
  const expiry = { kind: "expireData", devices: ["root.sg.d"], from: 0n, to: 2n, lackedBy: [900, 500] } as const;
  for (const host of hosts) expect(host.append(encodeCommand(undefined, expiry))).toMatchObject({ ok: true });
  await closeBoth(hosts, { feedPosition: 77, news: [news(500)] });
});

it("is the same after a restart when a source is forgotten, whatever order its groups came in", async () => {
  const hosts = [await start(), await start()];
  const common = { kind: "import", feedPosition: { index: 100, name: 1 }, cut: 1, splits: [] } as const;
  const rows = { kind: "rows", place: { major: 2, minor: 1 }, ...rowsFrom(0, 3) } as const;
  for (const host of hosts)
    for (const group of [16, 2 ** 31 + 16, 17])
      expect(host.apply({ ...common, origin: { feed: 9, group }, items: [rows] })).toMatchObject({ ok: true });
  await closeBoth(hosts, {});
  await hosts[1]?.restart();
  await closeBoth(hosts, { gone: [9] });
});
