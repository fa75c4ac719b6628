import { FOREVER_MS, isPrefixPath, nearestTtl, type Ttl, ttlFinder, ttlsNear, ttlTopOf } from "@ringtide/common";
import fc from "fast-check";
import { expect, it } from "vitest";
import { PathMap } from "../../src/meta/path-map.ts";
import { shorteningChanges } from "../../src/meta/ttl-changes.ts";
import { Ttls } from "../../src/meta/ttls.ts";
import { RecentTtls } from "../../src/tasks/recent-ttls.ts";

/** These names sort before, between and after a path and the paths below it. */
const PATH = fc
  .array(fc.constantFrom("a", "a-b", "a0", '"a.b"'), { maxLength: 3 })
  .map((nodes) => ["root", ...nodes].join("."));
const TTL_PATH = fc.tuple(PATH, fc.constantFrom("", "!", ".**")).map((parts) => parts.join(""));
const CHANGES = fc.array(fc.tuple(TTL_PATH, fc.constantFrom(undefined, 1, 2, 3, FOREVER_MS)), {
  maxLength: 30,
  size: "max",
});

const isNear = (one: string, other: string): boolean => isPrefixPath(one, other) || isPrefixPath(other, one);

/** The list of TTLs before the first change, and after each. */
function listsOf(changes: readonly (readonly [string, number | undefined])[], ttls: Ttls): (readonly Ttl[])[] {
  const lists = [ttls.list];
  for (const [path, ttlMs] of changes) {
    if (ttlMs === undefined) ttls.remove(path);
    else ttls.add(path, ttlMs);
    lists.push(ttls.list);
  }
  return lists;
}

it("a PathMap finds the same paths as a scan", () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(PATH, fc.boolean())), PATH, (changes, top) => {
      const map = new PathMap<string>();
      const model = new Set<string>();
      for (const [path, isSet] of changes) {
        if (isSet) map.set(path, path);
        else expect(map.delete(path)).toBe(model.delete(path));
        if (isSet) model.add(path);
        expect(map.values).toEqual([...model].sort());
      }
      expect(map.paths).toEqual([...model].sort());
      expect(map.within(top)).toEqual(map.paths.filter((path) => isPrefixPath(top, path)));
      expect(map.near(top)).toEqual(map.paths.filter((path) => isNear(top, path)));
    }),
  );
});

it("the searches of TTLs find the same as a scan", () => {
  fc.assert(
    fc.property(CHANGES, PATH, (changes, top) => {
      const ttls = new Ttls(new Set());
      listsOf(changes, ttls);
      const { list } = ttls;
      expect(ttlsNear(list, top)).toEqual(list.filter(({ path }) => isNear(top, ttlTopOf(path))));
      expect(ttls.within(top)).toEqual(list.filter(({ path }) => isPrefixPath(top, ttlTopOf(path))));
      expect(ttls.ttlMsOf(top)).toBe(ttlFinder(list)(top));
      expect(nearestTtl(list, top)?.ttlMs ?? FOREVER_MS).toBe(ttlFinder(list)(top) ?? FOREVER_MS);
    }),
  );
});

it("changes of TTLs are the same for a restored list, and the recent TTLs are the longest", () => {
  fc.assert(
    fc.property(CHANGES, PATH, (changes, device) => {
      const lists = listsOf(changes, new Ttls(new Set()));
      const first = lists.length >> 1;
      const recent = new RecentTtls(lists[first] ?? [], 8000);
      for (const [i, list] of lists.entries()) {
        const before = lists[Math.max(0, i - 2)] ?? [];
        expect(shorteningChanges(before, list)).toEqual(shorteningChanges(structuredClone(before), list));
        if (i > first) recent.observe(list, i * 60);
      }
      const ttlMsIn = (list: readonly Ttl[]): number => ttlFinder(list)(device) ?? FOREVER_MS;
      expect(ttlMsIn(recent.longest)).toBe(Math.max(...lists.slice(first).map(ttlMsIn)));
    }),
  );
});
