/* Filters and aggregates over a random history of many files, with old rows among the current ones. */

import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import { MAX_TIME, MIN_TIME, NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { it } from "vitest";
import { range } from "./support/blocks.ts";
import { ALWAYS, DEVICE, useHosts } from "./support/fixtures.ts";
import { HIGH, History, NAMES } from "./support/history.ts";

const start = useHosts();

const CASES = seeds(amount(2, 100)).flatMap((seed) => [
  { seed, kind: "a device", devices: [DEVICE] },
  { seed, kind: "a fleet", devices: [DEVICE, DEVICE] },
]);

it.each(CASES)("filters and aggregates of $kind equal the model, seed $seed", async ({ seed, devices }) => {
  const random = new SeededRandom(seed);
  // Version 2 writes no packs, so that small blocks have statistics.
  const version = random.chance(0.7) ? 2 : NEWEST_ENCODER_VERSION;
  const host = await start({ blockRows: random.pick([4, 8]), encoderVersionAt: () => version });
  const history = new History(host, devices);
  const valuesWith = (highShare: number, nulls: number) => () =>
    random.chance(nulls) ? undefined : random.below(100) + (random.chance(highShare) ? HIGH + 1 : 0);
  const someTime = (): number => random.below(end);
  let end = 0;
  for (let step = 0; step < amount(12, 25); step++) {
    for (const _ of range(0, random.pick([1, 3, 20]))) {
      const current = range(0, 8).map((row) => end + 2 * row);
      end += 16;
      const old = range(0, random.chance(0.1) ? random.pick([1, 1, 6]) : 0).map(someTime);
      const times = Array.from(new Set([...old, ...current])).sort((a, b) => a - b);
      history.write(times, valuesWith(random.pick([0, 0, 0, 0.7]), random.pick([0, 0, 0.3])));
    }
    if (random.chance(0.2)) {
      const from = someTime();
      history.remove(random.pick(NAMES), from, from + random.pick([0, 3, 100]));
    }
    if (random.chance(0.7)) await host.flushMemtable();
    if (random.chance(0.05)) history.widen();
    const files = host.engine.files().map(({ index }) => index);
    if (random.chance(0.15) && files.length > 1) await host.compact(files.slice(random.below(files.length - 1)));
    const from = BigInt(someTime());
    const to = random.pick([MAX_TIME, from + BigInt(someTime())]);
    for (const times of [ALWAYS, { from, to }, { from: from + 1n, to }, { from: MIN_TIME, to: from }]) {
      await history.checkAggregate(times);
      await history.checkFilter(times, random.chance(0.3));
      await history.checkFirstRows(times, 1 + (step % 3) * 10);
    }
  }
});
