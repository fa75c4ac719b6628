import { concatBytes } from "@ringtide/common";
import fc from "fast-check";
import { expect, it } from "vitest";
import { type Labels, seriesField } from "../../../test/support/prometheus-messages.ts";
import { NameCache } from "../src/lines/name-cache.ts";
import { WriteRequestReader } from "../src/prometheus/write-request.ts";

function devicesOf(series: readonly Labels[], cache: NameCache): readonly string[] {
  const message = concatBytes(series.map((labels) => seriesField({ labels, samples: [[1, 1]] })));
  const reader = new WriteRequestReader(message, {
    cache,
    database: "root.p",
    salt: 0,
    precision: "ms",
    refuse: (reason) => expect.unreachable(reason.message),
  });
  Array.from(reader.steps());
  return reader.batch.devices;
}

it("a series has the same path whatever the cache holds", () => {
  const value = fc.constantFrom(
    "",
    "1",
    "2",
    "11",
    "\n",
    "é",
    "\0".repeat(16),
    `${"\0".repeat(15)}\x01`,
    "x".repeat(200),
  );
  const labels = fc
    .array(fc.tuple(fc.constantFrom("a", "b", "ab", "instance"), value), { maxLength: 4 })
    .map((pairs): Labels => ({ __name__: "m", ...Object.fromEntries(pairs) }));
  const messages = fc.array(fc.array(labels, { maxLength: 12, size: "max" }), { maxLength: 4 });
  fc.assert(
    fc.property(messages, fc.constantFrom(2000, 30_000, 4_000_000), (all, cacheBytes) => {
      const cache = new NameCache(cacheBytes);
      for (const series of [...all, ...all])
        expect(devicesOf(series, cache)).toEqual(series.flatMap((one) => devicesOf([one], new NameCache(0))));
    }),
  );
});

it("a series is found again after a line has left a large page in the cache", () => {
  const cache = new NameCache();
  const series = Array.from({ length: 5000 }, (_, i) => ({ __name__: "m", pod: String(i) }));
  cache.add("root.db", 0, new Uint8Array(1_000_000), "");
  const devices = series.map(({ pod }) => `root.p.m.pod:${pod}`);
  expect(devicesOf(series, cache)).toEqual(devices);
  const { usedBytes } = cache;
  expect(devicesOf(series, cache)).toEqual(devices);
  expect(cache.usedBytes).toBe(usedBytes);
});

it("labels that many series share take little of the cache", () => {
  const cache = new NameCache();
  const shared = { __name__: "node_cpu_seconds_total", instance: "10.0.0.7:9100", job: "node", region: "eu-west-1" };
  const series = Array.from({ length: 5000 }, (_, i) => ({ ...shared, cpu: String(i % 100), mode: String(i % 51) }));
  const textBytes = devicesOf(series, cache).join("").length;
  expect((cache.usedBytes - textBytes) / series.length).toBeLessThan(220);
});
