import { ByteCache } from "@ringtide/common";
import { expect, it } from "vitest";

it("a cache evicts the least recently used entries, and stores no value larger than itself", () => {
  const cache = new ByteCache<number>(3500);
  for (const [value, key] of ["a", "b", "c"].entries()) cache.put(key, value, 1000);
  cache.get("a");
  cache.put("d", 3, 1000);
  expect(["a", "b", "c", "d"].map((key) => cache.get(key))).toEqual([0, undefined, 2, 3]);
  cache.put("a", 4, 4000);
  expect(["a", "c", "d"].map((key) => cache.get(key))).toEqual([undefined, 2, 3]);
  expect(cache.usedBytes).toBeLessThan(2500);
});
