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
  for (const name of ["a", "b", "c"]) columns.put(name, "x", 100);
  const held = () => ["a", "b", "c"].filter((name) => columns.get(name) !== undefined);
  expect(held()).toEqual(["b", "c"]);
  indexes.put(1, "x", 850);
  expect(held()).toEqual(["c"]);
  columns.put("d", "x", 200);
  expect(columns.get("d")).toBeUndefined();
  expect(indexes.get(1)).toBe("x");
  columns.put("a", "x", 100);
  cache.clear();
  expect(held()).toEqual([]);
});
