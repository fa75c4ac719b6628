import { beforeAll, describe, expect, it } from "vitest";
import type { BrowsableStore, Content } from "../src/api.ts";
import { readWhole, requireConditions } from "../src/index.ts";

import { bytesOf, namesIn } from "./support.ts";

const MIB = 1024 * 1024;

/** The tests that every store must pass. */
export function describeStore(kind: string, open: () => BrowsableStore): void {
  describe(kind, () => {
    let store: BrowsableStore;
    beforeAll(() => {
      store = open();
    });

    it("has nothing before something is stored", async () => {
      expect(await namesIn(store, "")).toEqual([]);
      expect(await store.read("a", 0, 10)).toBeUndefined();
      expect(await store.folders()).toEqual([]);
      await store.remove("a");
    });

    it("lets one of many create an object", async () => {
      const names = Array.from({ length: 20 }, (_, i) => `writer ${i}`);
      const won = await Promise.all(names.map((name) => store.create("log/0.json", bytesOf(name))));
      expect(won.filter(Boolean)).toHaveLength(1);
      const there = await readWhole(store, "log/0.json", 100);
      expect(new TextDecoder().decode(there)).toBe(names[won.indexOf(true)]);
      await requireConditions(store, "some-id");
      expect(await namesIn(store, "")).toEqual([`log/0.json ${there?.length}`]);
    });

    it("has large objects, of which parts can be read, and replaces them", async () => {
      const byteAt = (i: number) => (i * 7 + Math.floor(i / MIB)) % 251;
      const content = (sizeBytes: number): Content => ({
        sizeBytes,
        read: async (offset, length) => new Uint8Array(length).map((_, i) => byteAt(offset + i)),
      });
      for (const sizeBytes of [0, 5, 17 * MIB + 3]) {
        await store.put("data/month=2026-12/x.parquet", content(sizeBytes));
        expect(await namesIn(store, "data")).toEqual([`data/month=2026-12/x.parquet ${sizeBytes}`]);
      }
      const read = (offset: number, length: number) => store.read("data/month=2026-12/x.parquet", offset, length);
      for (const offset of [0, 8 * MIB - 2, 16 * MIB])
        expect(await read(offset, 5)).toEqual(Uint8Array.from({ length: 5 }, (_, i) => byteAt(offset + i)));
      expect(await read(17 * MIB, 100)).toHaveLength(3);
      expect(await read(18 * MIB, 100)).toEqual(new Uint8Array());
      await expect(readWhole(store, "data/month=2026-12/x.parquet", MIB)).rejects.toThrow("more than 1048576 bytes");
      await store.remove("data/month=2026-12/x.parquet");
      expect(await namesIn(store, "data")).toEqual([]);
    });

    it("leaves nothing of an object that could not be read to its end", async () => {
      const content: Content = {
        sizeBytes: 20 * MIB,
        read: async (offset, length) => {
          if (offset > 10 * MIB) throw new Error("the source is gone");
          return new Uint8Array(length);
        },
      };
      await expect(store.put("broken/x", content)).rejects.toThrow("the source is gone");
      expect(await namesIn(store, "broken")).toEqual([]);
    });

    it("lists its top-level directories", async () => {
      for (const name of ["root.a/x/1", "root.a/2", "root.b/1", "root.file"]) await store.create(name, bytesOf("x"));
      expect((await store.folders()).filter((name) => name.startsWith("root")).sort()).toEqual(["root.a", "root.b"]);
    });

    it("rejects names that escape from it", async () => {
      for (const name of ["../a", "a/../../b", "/etc/passwd", "a//b", "a b", "a%2fb", "", "ä"])
        await expect(store.create(name, bytesOf("x")), name).rejects.toMatchObject({ code: "PATH_INVALID" });
    });
  });
}
