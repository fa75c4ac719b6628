import { LAKE } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

/** Exports root.a with a table per measurement. */
async function splitExport() {
  const all = await exporting({ settings: { tablePerMeasurement: true } });
  const { sql, create, until, table, store, cluster } = all;
  const has = (folder: string, ...rows: string[]) =>
    until(`${folder} has ${rows.join()}`, async () => (await table(folder)).join() === rows.join());
  await sql(insert("root.a.cpu.h", 1, 1), insert("root.a.mem", 1, 2), insert("root.a", 1, 3));
  await create();
  await has("root.a.cpu", "root.a.cpu.h 1000 s=1");
  await has("root.a.mem", "root.a.mem 1000 s=2");
  await has("root.a", "root.a 1000 s=3");
  await cluster.run(5000);
  const folders = () => [...new Set(store.objects.keys().map((url) => url.split("/")[3]))].sort();
  return { ...all, has, folders };
}

it("keeps the layout without the setting, also for properties and for a dropped storage group", async () => {
  const { site, sql, has, folders, table, until } = await splitExport();
  site.toolMachines[0]?.kill();
  site.settings = {};
  site.startTool(0);
  await sql("ALTER TIMESERIES root.a.cpu.h.s ADD TAGS unit=m");
  await until("the tag is exported", async () => (await table("series.root.a.cpu")).length === 1);
  await sql(insert("root.a.disk", 1, 4), "ALTER TIMESERIES root.a.cpu.h.s DROP unit");
  await has("series.root.a.cpu");
  await has("root.a.disk", "root.a.disk 1000 s=4");
  expect(folders().filter((name) => name?.startsWith("series."))).toEqual(["series.root.a", "series.root.a.cpu"]);

  site.toolMachines[0]?.kill();
  await sql("DELETE FROM root.a.cpu.h.s", "DELETE STORAGE GROUP root.a");
  site.startTool(0);
  await has("root.a.cpu");
  await has("root.a.mem", "root.a.mem 1000 s=2");
});

it("completes a round after a crash between the commits of two tables", async () => {
  const { site, store, sql, has, until } = await splitExport();
  site.toolMachines[0]?.kill();
  await sql("DELETE FROM root.a.**", insert("root.a.cpu.h", 2, 5), insert("root.a.mem", 2, 6));
  store.onCreated = (url) => {
    if (url.includes("_delta_log")) site.toolMachines[0]?.kill();
  };
  site.startTool(0);
  await until("one table has committed", async () => site.toolMachines[0]?.process === undefined);
  store.onCreated = () => undefined;
  site.startTool(0);
  await has("root.a");
  await has("root.a.cpu", "root.a.cpu.h 2000 s=5");
  await has("root.a.mem", "root.a.mem 2000 s=6");
});

it("reports the removed table of a measurement, and fills it again on request", async () => {
  const { site, store, task, ask, has } = await splitExport();
  site.toolMachines[0]?.kill();
  for (const url of store.objects.keys()) if (url.startsWith(`${LAKE}/root.a.mem/`)) store.objects.delete(url);
  site.startTool(0);
  await task("the loss is reported", ({ failure }) => failure?.text.includes("root.a.mem is missing") === true);
  await ask({ do: "retryExport", path: "root.a" });
  await has("root.a.mem", "root.a.mem 1000 s=2");
});
