import { LAKE } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

it.each([
  ["conditional writes", 1],
  ["the case of names", 2],
])("a SyncTool that is stopped while it tests its destination for %s leaves no probe there", async (_, probe) => {
  const { site, cluster, store, sql, create, until } = await exporting({ starts: false });
  const stop = new AbortController();
  let probes = 0;
  store.onCreated = (url) => {
    if (url.includes("probe") && ++probes === probe) stop.abort();
  };
  await sql(insert("root.Plant.d", 1, 1), insert("root.plant.d", 1, 2));
  site.startCollectors();
  site.startTool(0, stop.signal);
  await cluster.run(3000);
  await create({ path: "root.**", destination: LAKE });
  await until("the SyncTool has exited", async () => site.toolMachines[0]?.process === undefined);
  expect([...store.objects.keys()].filter((url) => url.includes("probe"))).toEqual([]);
});
