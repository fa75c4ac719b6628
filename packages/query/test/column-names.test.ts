import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { projectColumns } from "../src/columns.ts";
import type { RowsMessage } from "../src/model.ts";
import { encodeDevices } from "../src/wire/devices.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { encodeRows } from "../src/wire/rows.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const SERIES: readonly NaiveSeries[] = ["root.a.d1", "root.a.d2", "root.a.d3", "root.b.d4"].flatMap((device, d) =>
  ["x", "y"].map((measurement, m) => ({
    device,
    measurement,
    type: DataType.DOUBLE,
    points: Array.from({ length: 200 }, (_, i) => ({ time: BigInt(i), value: 1000 * d + 300 * m + i })),
  })),
);

const QUERIES = [
  "select max_value(x), min_value(*), count(y) from root.a.*",
  "select sum(*), first_value(x) from root.** group by ([0, 200), 1ms)",
  "select avg(*), last_value(y), count(*) from root.** group by ([0, 200), 20ms), level = 1",
  "select max_value(y), min_value(*) from root.** group by ([0, 200), 1ms) align by device",
];

/** `change` may alter each message with rows of an aggregate on its way to the coordinator. */
function clusterWith(change: (rows: RowsMessage) => RowsMessage): TestCluster {
  const cluster = TestCluster.naive(SERIES, ["root.a", "root.b"], 50);
  const run = cluster.run.bind(cluster);
  cluster.run = async function* (group, fragment, options) {
    for await (const bytes of run(group, fragment, options)) {
      const message = decodeMessage(bytes);
      if (message.kind === "devices") {
        const parts = message.parts.map((part) => ({ ...part, ...change({ kind: "rows", device: 0, ...part }) }));
        yield* encodeDevices(parts, message.runs);
      } else if (message.kind !== "rows") yield bytes;
      else {
        const { device, columns, batch } = change(message);
        yield* encodeRows(device, batch, undefined, columns);
      }
    }
  };
  return cluster;
}

describe("the columns of an aggregate response", () => {
  it.each(QUERIES)("are matched by name, in whatever order a replica sends them: %s", async (sql) => {
    const expected = await TestCluster.naive(SERIES, ["root.a", "root.b"]).rows(sql);
    let named = 0;
    const turned = clusterWith((rows) => {
      if (rows.columns !== undefined) named++;
      const order = Array.from(rows.batch.columns.keys()).reverse();
      return { ...rows, columns: rows.columns?.toReversed(), batch: projectColumns(rows.batch, order) };
    });
    const { names, rows } = await turned.rows(sql);
    expect(names).toEqual(expected.names);
    expect(rows).toEqual(expected.rows);
    expect(named).toBeGreaterThan(0);
  });

  it("are named once, not with each batch", async () => {
    const named: boolean[] = [];
    const cluster = clusterWith((rows) => {
      named.push(rows.columns !== undefined);
      return rows;
    });
    await cluster.rows("select count(x) from root.a.d1 group by ([0, 40000), 1ms)");
    expect(named).toEqual([true, false, false]);
  });

  it.each(QUERIES)("fail the query if they are missing: %s", async (sql) => {
    const shortened = clusterWith((rows) => ({ ...rows, columns: rows.columns?.slice(1) }));
    await expect(shortened.rows(sql)).rejects.toMatchObject({
      code: "FRAME_MALFORMED",
      message: expect.stringMatching(/^group \d+ responded to a query without \w+\(.+\) as (DOUBLE|INT32|INT64)$/),
    });
    const unnamed = clusterWith((rows) => ({ ...rows, columns: undefined }));
    await expect(unnamed.rows(sql)).rejects.toMatchObject({
      code: "FRAME_MALFORMED",
      message: expect.stringMatching(/^group \d+ responded to a query without naming its columns$/),
    });
  });

  it("fail the query if they have another type", async () => {
    const cluster = clusterWith((rows) => ({
      ...rows,
      columns: rows.columns?.map((column) => ({ ...column, type: DataType.TEXT })),
    }));
    await expect(cluster.rows("select max_value(x) from root.a.d1")).rejects.toMatchObject({
      code: "FRAME_MALFORMED",
      message: expect.stringMatching(/without max_value\(root\.a\.d1\.x\) as DOUBLE; it sent TEXT$/),
    });
  });
});
