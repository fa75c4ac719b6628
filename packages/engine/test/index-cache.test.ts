import { expect, it } from "vitest";
import { IndexCache } from "../src/files/index-cache.ts";

it("an index cache keeps the entries that were used last, within its size limit", () => {
  const cache = new IndexCache(1000);
  const [a, b] = [cache.part<string>(), cache.part<string>()];
  for (const device of [1, 2, 3]) a.put(device, "x", 300);
  expect(a.get(1)).toBe("x");
  expect(b.get(1)).toBeUndefined();
  b.put(1, "x", 400);
  const held = () => [a.get(1), a.get(2), a.get(3), b.get(1)].map((one) => one !== undefined);
  expect(held()).toEqual([true, false, true, true]);
  b.put(1, "x", 400);
  expect(held()).toEqual([true, false, true, true]);
  b.put(2, "x", 1001);
  expect(held()).toEqual([false, false, false, false]);
  a.put(1, "x", 1000);
  cache.clear();
  expect(a.get(1)).toBeUndefined();
  a.put(1, "x", 1000);
  expect(a.get(1)).toBe("x");
});

it("columns use at most a quarter of the cache, and never evict indexes", () => {
  const cache = new IndexCache(1000);
  const [indexes, columns] = [cache.part<string>(), cache.columnPart<string>()];
  for (const key of [1, 2, 3]) columns.put(key, "x", 100);
  const held = () => [1, 2, 3].filter((key) => columns.get(key) !== undefined);
  expect(held()).toEqual([2, 3]);
  indexes.put(1, "x", 850);
  expect(held()).toEqual([3]);
  columns.put(4, "x", 200);
  expect(columns.get(4)).toBeUndefined();
  expect(indexes.get(1)).toBe("x");
  columns.put(1, "x", 100);
  cache.clear();
  expect(held()).toEqual([]);
});

it("clearing a partition frees its space and keeps the others", () => {
  const cache = new IndexCache(1000);
  const [a, b] = [cache.part<string>(), cache.part<string>()];
  a.put(1, "a", 400);
  b.put(1, "b", 600);
  b.clear();
  a.put(2, "a", 600);
  expect([a.get(1), a.get(2), b.get(1)]).toEqual(["a", "a", undefined]);
});
