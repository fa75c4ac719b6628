import { assert, sleep } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Site } from "./support/sites.ts";

const SITES = amount(4, 30);
const PERIOD_MS = 10_000;

function runningOf({ cluster }: Site) {
  const running = cluster.node(0).node?.cluster;
  assert(running !== undefined, "the node runs");
  return running;
}

it(`${SITES} sites sync at once, and the center knows the lag of those that are idle, paused and silent`, async () => {
  const names = Array.from({ length: SITES }, (_, i) => `s${String(i).padStart(2, "0")}`);
  const all: Record<string, Site> = await Site.start("center", ...names);
  const site = (name: string) => all[name] as Site;
  const center = site("center");
  for (const [i, name] of names.entries())
    await site(name).run(`INSERT INTO root.plant.oven(time, temp) VALUES (1, ${i}.5)`);
  const stops = names.map((name) =>
    site(name).keepSending(center, { targetPath: `root.site:${name}`, periodMs: PERIOD_MS }),
  );
  const { clock } = center.cluster.addClientProcess();
  const pass = (ms: number) => center.cluster.runFor(sleep(clock, ms), 2 * ms);
  await pass(2 * PERIOD_MS);
  const rows = await center.rows("SELECT avg(temp) FROM root.site:*.plant.oven ALIGN BY TAGS(site)");
  expect(rows.map(({ values }) => values)).toEqual(names.map((name, i) => [name, i + 0.5]));

  stops[0]?.();
  const pause = { kind: "pauseFeed", name: "center", isPaused: true } as const;
  await center.cluster.runFor(runningOf(site("s01")).coordinator.writeMeta(undefined, pause), PERIOD_MS);
  await site("s01").write("root.plant.oven.temp", [2]);
  await pass(6 * PERIOD_MS);
  const isOld = (timeMs = 0) => runningOf(center).time.nowMs - timeMs > 4 * PERIOD_MS;
  const { sources, sourceContacts } = runningOf(center).metaState;
  const states = Array.from(sources.values(), ({ feed, clusterName }) => {
    const { atMs, completeMs } = sourceContacts.get(feed) ?? {};
    return [clusterName, { isSilent: isOld(atMs), isBehind: isOld(completeMs) }];
  });
  expect(Object.fromEntries(states)).toEqual(
    Object.fromEntries(names.map((name, i) => [name, { isSilent: i === 0, isBehind: i <= 1 }])),
  );
});
