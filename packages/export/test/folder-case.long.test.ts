import type { BrowsableStore } from "@ringtide/object-store";
import { LAKE } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

/** Behaves like a directory on Windows: a top-level name keeps the case with which it was created. */
function ignoringCase(inner: BrowsableStore, existing: () => readonly string[]): BrowsableStore {
  const actual = (name: string) =>
    name.replace(/^[^/]+/, (top) => existing().find((one) => one.toLowerCase() === top.toLowerCase()) ?? top);
  return {
    url: inner.url,
    read: (name, offset, length) => inner.read(actual(name), offset, length),
    create: (name, bytes) => inner.create(actual(name), bytes),
    put: (name, content) => inner.put(actual(name), content),
    remove: (name) => inner.remove(actual(name)),
    folders: () => inner.folders(),
    async *list(folder) {
      for await (const found of inner.list(actual(folder)))
        yield { ...found, name: folder + found.name.slice(folder.length) };
    },
  };
}

async function twins(destination: { ignoresCase: boolean }) {
  const all = await exporting({ starts: false });
  const { site, store, cluster, table, until } = all;
  const folders = () => [...new Set(store.objects.keys().map((url) => url.split("/")[3] ?? ""))].sort();
  const open = store.open.bind(store);
  store.open = (...given) => (destination.ignoresCase ? ignoringCase(open(...given), folders) : open(...given));
  site.startCollectors();
  site.startTool(0);
  await cluster.run(3000);
  const has = (folder: RegExp, ...rows: string[]) =>
    until(`${folder} has ${rows.join()}`, async () => {
      const found = folders().find((name) => folder.test(name));
      return found !== undefined && (await table(found)).join() === rows.join();
    });
  const restart = () => {
    site.toolMachines[0]?.kill();
    site.startTool(0);
  };
  return { ...all, folders, has, restart, start: () => all.create({ path: "root.**", destination: LAKE }) };
}

it("keeps the usual directories of names that differ in case, if the destination distinguishes them", async () => {
  const { sql, start, has, folders } = await twins({ ignoresCase: false });
  await sql(insert("root.Plant.d", 1, 1), insert("root.plant.d", 1, 2));
  await start();
  await has(/^root\.Plant$/, "root.Plant.d 1000 s=1");
  await has(/^root\.plant$/, "root.plant.d 1000 s=2");
  expect(folders()).toEqual(["root.Plant", "root.plant"]);
});

it("gives one of two new tables a suffix if the destination ignores case, and keeps it after a move", async () => {
  const destination = { ignoresCase: true };
  const { sql, start, has, folders, restart } = await twins(destination);
  await sql(insert("root.Plant.d", 1, 1), insert("root.plant.d", 1, 2));
  await start();
  await has(/^root\.Plant$/, "root.Plant.d 1000 s=1");
  await has(/^root\.plant-[\da-f]{16}$/, "root.plant.d 1000 s=2");
  const before = folders();

  destination.ignoresCase = false;
  restart();
  await sql(insert("root.plant.d", 2, 3));
  await has(/^root\.plant-/, "root.plant.d 1000 s=2", "root.plant.d 2000 s=3");
  expect(folders()).toEqual(before);
});

it("leaves an existing table in its directory, although the later name sorts first", async () => {
  const { sql, start, has, restart, problems } = await twins({ ignoresCase: true });
  await sql(insert("root.plant.d", 1, 1));
  await start();
  await has(/^root\.plant$/, "root.plant.d 1000 s=1");
  await sql(insert("root.Plant.d", 1, 2));
  await has(/^root\.Plant-[\da-f]{16}$/, "root.Plant.d 1000 s=2");

  restart();
  await sql(insert("root.plant.d", 2, 3), insert("root.Plant.d", 2, 4));
  await has(/^root\.plant$/, "root.plant.d 1000 s=1", "root.plant.d 2000 s=3");
  await has(/^root\.Plant-/, "root.Plant.d 1000 s=2", "root.Plant.d 2000 s=4");
  expect(await problems()).toEqual([]);
});
