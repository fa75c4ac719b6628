import type { DialectName } from "@ringtide/session";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import { TestCluster } from "./support/test-cluster.ts";

const cluster = TestCluster.naive(
  ["a.v", "b.v", "b.w"].map((path) => ({
    device: `root.s.${path.slice(0, 1)}`,
    measurement: path.slice(2),
    type: DataType.INT32,
    points: [{ time: 1n, value: path.charCodeAt(0) }],
  })),
  ["root.s"],
);

async function last(sql: string, dialect: DialectName = "ringtide") {
  const { rows, result } = await cluster.rows(`SELECT LAST ${sql}`, "UTC", dialect);
  return { rows: rows.map(({ values }) => values.slice(0, 2).join(" ")), notes: result.notes?.map(noteText) };
}

describe.each<DialectName>(["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"])(
  "SELECT LAST with aliases (%s)",
  (dialect) => {
    const rowsOf = async (sql: string) => (await last(sql, dialect)).rows;

    it("names the row of the series", async () => {
      expect(await rowsOf("v AS x FROM root.s.a")).toEqual(["x 97"]);
      expect(await rowsOf("w AS x, v FROM root.s.b")).toEqual(expect.arrayContaining(["x 98", "root.s.b.v 98"]));
      expect(await rowsOf("w AS x FROM root.s.*")).toEqual(["x 98"]);
    });

    it("has a row for each name of a series, and only one if it is selected twice without an alias", async () => {
      expect(await rowsOf("v AS x, v AS y FROM root.s.a")).toEqual(["x 97", "y 97"]);
      expect((await rowsOf("*, v AS x FROM root.s.a")).toSorted()).toEqual(["root.s.a.v 97", "x 97"]);
      expect(await rowsOf("v, v FROM root.s.a")).toEqual(["root.s.a.v 97"]);
    });

    it("keeps the paths where one alias would name several rows", async () => {
      expect((await rowsOf("v AS x FROM root.s.*")).toSorted()).toEqual(["root.s.a.v 97", "root.s.b.v 98"]);
    });
  },
);

it("notes that an alias matching several series was not used", async () => {
  expect((await last("v AS x FROM root.s.*")).notes).toEqual(["alias x matches 2 series, so they keep their paths"]);
});
