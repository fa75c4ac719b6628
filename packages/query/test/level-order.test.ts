import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { NaiveReader } from "./support/naive-reader.ts";
import { GROUPS, TestCluster } from "./support/test-cluster.ts";

/** Returns the columns of a query over series that are all in one group. */
async function namesOf(paths: readonly string[], sql: string): Promise<string[]> {
  const series = paths.map((path) => {
    const end = path.lastIndexOf(".");
    return { device: path.slice(0, end), measurement: path.slice(end + 1), type: DataType.DOUBLE, points: [] };
  });
  const readers = GROUPS.map((group, at) => new NaiveReader(group, at === 0 ? series : [], 7));
  return (await new TestCluster(readers, ["root.a"]).rows(sql)).names;
}

it("orders the columns of GROUP BY LEVEL by their first series, also if another device has the first path", async () => {
  const paths = ["root.a.d.s", "root.a.d-a.s", "root.a.d-b.x.s"];
  expect(await namesOf(paths, "SELECT count(s) FROM root.** GROUP BY LEVEL = 1")).toEqual([
    "count(root.a.*.s)",
    "count(root.a.*.*.s)",
  ]);
});

it("orders the columns of GROUP BY TAGS by their first series, also if that is in a nested device", async () => {
  const paths = ["root.a.d.b", "root.a.d.g.b", "root.a.d.g.t", "root.a.d.h.i", "root.a.d.t"];
  expect(await namesOf(paths, "SELECT count(*) FROM root.** GROUP BY TAGS(hall)")).toEqual([
    "hall",
    "count(b)",
    "count(t)",
    "count(i)",
  ]);
});
