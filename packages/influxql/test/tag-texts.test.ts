import { TagColumn } from "@ringtide/query";
import { type ColumnBatch, DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { alter, clusterOf, devicesOfGroup, openEngines, write } from "../../query/test/fleet-support.ts";
import { ResultWriter } from "../src/http/results.ts";

function print(batches: readonly ColumnBatch[]): string {
  const writer = new ResultWriter("ms", { epochNs: 1e6, chunkRows: undefined });
  writer.beginStatement();
  writer.beginTable({ name: "m", columns: ["time", "host", "site", "v", "rack"], types: [], batches: [] });
  for (const batch of batches) Array.from(writer.write(batch));
  writer.endStatement([]);
  writer.end();
  return Buffer.from(writer.take()).toString();
}

it("the cached texts of tags equal those of ordinary columns, and follow ALTER", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(3, "root.g.m.rack:r1.host:h");
  for (const device of devices) write(engines, device, 0n, ["v", DataType.DOUBLE, [1, 2]]);
  const cluster = clusterOf(engines);
  const sql = "SELECT TAGS(host), TAGS(site), v, TAGS(rack) FROM root.g.m.** ALIGN BY TAGS()";
  for (const site of ["a", 'größe "1"\\\n\u2028😀', "x".repeat(5000)]) {
    alter(engines, devices[1] as string, "v", { tags: new Map([["site", site]]) });
    for (const _ of ["rendered", "cached"]) {
      const batches = await Array.fromAsync((await cluster.query(sql)).batches);
      expect(batches[0]?.columns[0]).toBeInstanceOf(TagColumn);
      const text = print(batches);
      const rows: unknown[][] = JSON.parse(text).results[0].series[0].values;
      expect(rows.map((row) => row[2]).filter((value) => value !== null)).toEqual([site, site]);
      expect(text).toBe(print(structuredClone(batches)));
    }
  }
});
