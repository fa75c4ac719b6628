/** Three nodes with one replica each, so that the first learns the types of some devices only from their leaders. */
import { beforeAll, expect, it } from "vitest";
import { type LineWriter, lineWriter } from "./line-writer.ts";
import { TestNode } from "./mqtt/support.ts";

const HOSTS = ["a", "b", "c", "d", "e", "f"];

let node: TestNode;
let write: LineWriter;
beforeAll(async () => {
  node = await TestNode.start(3, { default_replica_num: "1" });
  write = await lineWriter(node);
});

function linesOf(value: string, time: number, rows = 1): readonly string[] {
  return HOSTS.flatMap((host) => Array.from({ length: rows }, (_, row) => `${host} w=${value} ${100 * time + row}`));
}

it.each([
  ["series", "INT32", 1, ["DELETE TIMESERIES root.series.*.w"]],
  ["tablets", "FLOAT", 40, ["DELETE TIMESERIES root.tablets.*.w"]],
  ["purged", "INT32", 1, ["DELETE TIMESERIES root.purged.*.w", "PURGE DELETIONS"]],
  ["dropped", "INT32", 1, ["DELETE DATABASE root.dropped"]],
])("a write does not restore the type of a deleted series (%s, %s)", async (database, type, rows, deletions) => {
  for (const host of HOSTS) await node.sql(`CREATE TIMESERIES root.${database}.${host}.w ${type}`);
  await write(database, ...linesOf("1", 0));
  await node.cluster.run(61_000);
  expect(await write(database, ...linesOf("1", 1, rows))).toEqual([]);
  for (const deletion of deletions) await node.sql(deletion);
  expect(await write(database, ...linesOf("2", 2, rows))).toEqual([]);
  expect(await write(database, ...linesOf("0.123456789012", 3))).toEqual([]);
  const stored = Object.values(await node.values(`root.${database}`));
  expect(stored).toEqual(HOSTS.map(() => [...Array(rows).fill(2), 0.123456789012]));
});

it("a series that replaces one which could not be widened is widened", async () => {
  for (const host of HOSTS) await node.sql(`CREATE TIMESERIES root.narrow.${host}.w INT64`);
  await write("narrow", ...linesOf("1i", 0));
  await node.cluster.run(61_000);
  expect(await write("narrow", ...linesOf("1.5", 1))).toHaveLength(HOSTS.length);
  await node.sql("DELETE TIMESERIES root.narrow.*.w");
  await write("narrow", ...linesOf("2i", 2));
  expect(await write("narrow", ...linesOf("2.5", 3))).toEqual([]);
});
