import { expect, it } from "vitest";
import { FOREVER_MS, nearestTtlFinder, nearestTtlPath, ttlFinder, ttlsFor } from "../src/index.ts";

const TTLS = Object.entries({
  "root.**": 1,
  "root.a": 2,
  "root.a.b.**": 3,
  "root.a.b.c!": 4,
  "root.k": FOREVER_MS,
}).map(([path, ttlMs]) => ({ path, ttlMs }));

it("finds the nearest time to live of a device", () => {
  const devices = ["root.x", "root.ab", "root.a", "root.a.b", "root.a.b.d", "root.a.b.c", "root.a.b.c.e", "root.k.d"];
  expect(devices.map(ttlFinder(TTLS))).toEqual([1, 1, 2, 2, 3, 4, 3, undefined]);
});

it("finds the same TTL for a device, whichever device was looked up before it", () => {
  const nodes = ["a", "ab", "b"];
  const below = (paths: readonly string[]) => paths.flatMap((path) => nodes.map((node) => `${path}.${node}`));
  const tops = [...below(["root"]), ...below(below(["root"]))];
  const devices = [...tops, ...below(below(below(["root"])))];
  for (const path of tops.flatMap((top) => [top, `${top}!`, `${top}.**`])) {
    const paths = new Set(["root.b", path]);
    const nearestOf = nearestTtlFinder(paths.entries());
    const pairs = devices.flatMap((before) => devices.flatMap((device) => [before, device]));
    expect(pairs.map(nearestOf).join(), path).toBe(pairs.map((device) => nearestTtlPath(paths, device)).join());
  }
});

it("lists those that let points of a tree expire", () => {
  const found = ["root", "root.a.b", "root.a.b.d", "root.k"].map((top) => ttlsFor(TTLS, top).map(({ ttlMs }) => ttlMs));
  expect(found).toEqual([[1, 2, 3, 4], [2, 3, 4], [3], []]);
});
