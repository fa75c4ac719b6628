import { ByteCache } from "@ringtide/common";
import { type ColumnBatch, columnFromValues, DataType, TagColumn, timesFromBigints } from "@ringtide/tsfile";
import { expect, it } from "vitest";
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

it("the cached texts of tags equal those of ordinary columns, and follow ALTER", () => {
  const cache = new ByteCache<unknown>(1 << 20);
  const deviceOfRow = Uint32Array.of(2, 1, 1, 0);
  for (const [id, site] of ["a", 'größe "1"\\\n\u2028😀', "x".repeat(5000)].entries()) {
    const value = (device: number, key: string) =>
      key !== "site" ? `${key}${device}` : device === 1 ? site : undefined;
    const rows = { tags: { id, count: 3, value }, deviceOfRow, cache, cacheKey: "selection" };
    const tag = (key: string) => new TagColumn(rows, key);
    const columns = [tag("host"), tag("site"), columnFromValues(DataType.DOUBLE, [1, 2, 3, 4]), tag("rack")];
    const batches = [{ rows: 4, times: timesFromBigints([1n, 2n, 3n, 4n]), columns }];
    const expected = print(structuredClone(batches));
    expect(JSON.parse(expected).results[0].series[0].values[1]).toEqual([2, "host1", site, 2, "rack1"]);
    expect([print(batches), print(batches)]).toEqual([expected, expected]);
  }
});
