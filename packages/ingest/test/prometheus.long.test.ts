import { concatBytes } from "@ringtide/common";
import type { Caller } from "@ringtide/session";
import { expect, it } from "vitest";
import { type Sample, seriesField } from "../../../test/support/prometheus-messages.ts";
import { NameCache } from "../src/lines/name-cache.ts";
import { MessageWrite } from "../src/prometheus/message-write.ts";
import { BatchWriter } from "../src/rows/batch-writer.ts";
import { TestNode } from "./mqtt/support.ts";

const PODS = 50;

/** `write` sends one sample for each of these pods. Its value is the pod's number, unless it is a stale marker. */
async function started(cache: NameCache, flags: Readonly<Record<string, string>> = {}) {
  const node = await TestNode.start(1, flags);
  const serving = node.host.serving();
  const logIn = serving.sessions.logIn({ user: "root", password: "root", from: "client:1", endpoint: "influx" });
  const caller: Caller = { node: serving, principal: await node.run(logIn) };
  const parts = { host: node.host, cache, writer: new BatchWriter(node.host, "prometheus") };
  const write = async (first: number, count: number, marker?: "stale"): Promise<void> => {
    const timeMs = Math.floor(serving.cluster.time.nowMs);
    const fields = Array.from({ length: count }, (_, i) => {
      const sample: Sample = [timeMs, marker ?? first + i];
      return seriesField({ labels: { __name__: "load", pod: String(first + i) }, samples: [sample] });
    });
    const outcome = await node.run(new MessageWrite(parts, caller, "root.p").run(concatBytes(fields)));
    expect(outcome).toEqual({ samples: count, written: count, losses: new Map() });
    await node.cluster.run(10);
  };
  return { node, write };
}

it("with a short TTL, ten generations of series leave no more in memory than three", async () => {
  const { node, write } = await started(new NameCache(), { undo_hours: "0", expiry_interval_ms: "1000" });
  await node.sql("SET TTL TO root.p.** 5s");
  const counts: number[] = [];
  for (let generation = 0; generation < 10; generation++) {
    await write(generation * PODS, PODS);
    await write(generation * PODS, PODS, "stale");
    await node.cluster.run(6000);
    counts.push(Number((await node.sql("COUNT TIMESERIES root.p.**")).rows[0]?.values[0]));
  }
  // Each pod has a series for its values, and one for its stale marker.
  expect(counts[0]).toBe(2 * PODS);
  expect(counts[9]).toBeLessThanOrEqual(counts[2] as number);
  expect(Math.max(...counts)).toBeLessThanOrEqual(3 * 2 * PODS);
});

it("series that outgrow the cache still reach their paths, and many of them stay cached", async () => {
  class CountingCache extends NameCache {
    misses = 0;

    override addParts(...name: Parameters<NameCache["addParts"]>): ReturnType<NameCache["addParts"]> {
      this.misses++;
      return super.addParts(...name);
    }
  }
  const cache = new CountingCache(128 * 1024);
  const { node, write } = await started(cache);
  for (let scrape = 0; scrape < 3; scrape++) {
    cache.misses = 0;
    await write(0, 1000);
  }
  expect(cache.misses).toBeGreaterThan(0);
  expect(cache.misses).toBeLessThan(700);
  const expected = Array.from({ length: 1000 }, (_, pod) => [`load.pod:${pod}.value`, [pod, pod, pod]]);
  expect(await node.values("root.p")).toEqual(Object.fromEntries(expected));
});
