import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const { INT32, TEXT } = DataType;

/** Series in the order in which they were created, each with its time as the value. */
function clusterWith(...paths: readonly string[]): TestCluster {
  const series = paths.map((path) => {
    const at = path.lastIndexOf(".");
    const isText = path.endsWith(".tx");
    return {
      device: path.slice(0, at),
      measurement: path.slice(at + 1),
      type: isText ? TEXT : INT32,
      points: [1, 2, 5].map((time) => ({ time: BigInt(time), value: isText ? `t${time}` : time })),
    };
  });
  return TestCluster.naive(series, ["root.a", "root.b"]);
}

const weather = () => clusterWith("root.a.d1.i64", "root.a.d1.fl", "root.a.d1.tx", "root.a.d2.fl", "root.a.d3.x.fl");

const names = async (sql: string, dialect: "iotdb-0.12" | "iotdb-0.13" | "iotdb-1", cluster = weather()) =>
  (await cluster.rows(sql, "UTC", dialect)).names;

describe("a query for IoTDB clients", () => {
  it("takes `*` at the end as any depth in 0.12, and as one level from 0.13 on", async () => {
    const all = ["root.a.d1.tx", "root.a.d1.i64", "root.a.d1.fl", "root.a.d2.fl", "root.a.d3.x.fl"];
    expect(await names("SELECT * FROM root.a", "iotdb-0.12")).toEqual(all);
    expect(await names("SELECT * FROM root.a", "iotdb-0.13")).toEqual([]);
    expect(await names("SELECT ** FROM root.a", "iotdb-0.13")).toEqual(all);
    expect(await names("SELECT fl FROM root.a.d*", "iotdb-0.13")).toEqual(["root.a.d1.fl", "root.a.d2.fl"]);
  });

  it("has columns in IoTDB's order: by hash table position, then by creation", async () => {
    for (const dialect of ["iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const)
      expect(await names("SELECT * FROM root.a.d1", dialect)).toEqual([
        "root.a.d1.tx",
        "root.a.d1.i64",
        "root.a.d1.fl",
      ]);
  });

  it("shows the node type of each child, from release 1.0 on", async () => {
    const show = async (path: string) =>
      (await weather().rows(`SHOW CHILD PATHS ${path}`, "UTC", "iotdb-1")).rows.map(({ values }) => values);
    expect(await show("root")).toEqual([
      ["root.a", "DATABASE"],
      ["root.b", "DATABASE"],
    ]);
    expect(await show("root.a")).toEqual([
      ["root.a.d1", "DEVICE"],
      ["root.a.d2", "DEVICE"],
      ["root.a.d3", "INTERNAL"],
    ]);
    expect(await show("root.a.d2")).toEqual([["root.a.d2.fl", "TIMESERIES"]]);
  });

  it("leaves out series that do not exist", async () => {
    expect(await names("SELECT fl, nothing FROM root.a.d1", "iotdb-0.13")).toEqual(["root.a.d1.fl"]);
    expect(await names("SELECT LAST nothing FROM root.a.d1", "iotdb-0.12")).toEqual([
      "timeseries",
      "value",
      "dataType",
    ]);
    await expect(names("SELECT fl FROM root.a.d1 WHERE nothing > 1", "iotdb-0.13")).rejects.toThrow(/nothing/);
  });

  it("counts all measurements together by level, and keeps the spelling of COUNT", async () => {
    const { names: columns, rows } = await weather().rows(
      "SELECT COUNT(*) FROM root.a GROUP BY LEVEL = 1",
      "UTC",
      "iotdb-0.12",
    );
    expect(columns).toEqual(["COUNT(root.a.*.*)", "COUNT(root.a.*.*.*)"]);
    expect(rows.map(({ values }) => values)).toEqual([[12n, 3n]]);
  });

  it("orders the columns by level as their names or as their series", async () => {
    const cluster = clusterWith("root.a.d1.z", "root.a.d2.b", "root.a.d2.a");
    const measurements = async (dialect: "iotdb-0.12" | "iotdb-0.13") => {
      const { names } = await cluster.rows(
        "SELECT sum(*), sum(* + 1) FROM root.a.* GROUP BY LEVEL = 1",
        "UTC",
        dialect,
      );
      return names.map((name) => /\.(\w)\b[^.]*$/.exec(name)?.[1]).join("");
    };
    expect([await measurements("iotdb-0.13"), await measurements("iotdb-0.12")]).toEqual(["abzabz", "zabzab"]);
  });

  it("fills series of other types, too", async () => {
    const sql = "SELECT fl, tx FROM root.a.d1 WHERE time = 3 FILL(int32[previous])";
    expect((await weather().rows(sql, "UTC", "iotdb-0.12")).rows.map(({ values }) => values)).toEqual([[2, "t2"]]);
    expect((await weather().rows(sql)).rows.map(({ values }) => values)).toEqual([[2, null]]);
  });

  it("has the devices of ALIGN BY DEVICE in the order of FROM, also when their rows come in another order", async () => {
    const cluster = clusterWith(...Array.from({ length: 20 }, (_, i) => `root.a.d${i}.fl`));
    const from = [17, 3, 12, 3, 5].map((i) => `root.a.d${i}`);
    const { rows } = await cluster.rows(
      `SELECT fl FROM ${from.join(", ")} LIMIT 11 OFFSET 1 ALIGN BY DEVICE`,
      "UTC",
      "iotdb-0.13",
    );
    const expected = ["root.a.d17", "root.a.d3", "root.a.d12", "root.a.d5"].flatMap((name) => [name, name, name]);
    expect(rows.map(({ values }) => values[0])).toEqual(expected.slice(1));
  });

  it("is a FILL at a single timestamp, even if no series matches", async () => {
    const operation = async (where: string) => {
      const { result } = await weather().rows(
        `SELECT none FROM root.a.d1 ${where} FILL(ALL[previous])`,
        "UTC",
        "iotdb-0.12",
      );
      return result.operation;
    };
    expect(await operation("WHERE time = 5")).toBe("FILL");
    expect(await operation("WHERE time > 5")).toBe("QUERY");
  });

  it("has IoTDB's columns in SHOW and COUNT", async () => {
    expect(await names("SHOW DEVICES root.a.**", "iotdb-0.13")).toEqual(["devices", "isAligned"]);
    const { names: columns, rows } = await weather().rows(
      "SHOW DEVICES root.a.d3.** WITH STORAGE GROUP",
      "UTC",
      "iotdb-0.13",
    );
    expect([columns, rows[0]?.values]).toEqual([
      ["devices", "storage group", "isAligned"],
      ["root.a.d3.x", "root.a", "false"],
    ]);
    expect(await names("SHOW TIMESERIES", "iotdb-1")).toHaveLength(11);
    const count = async (sql: string, dialect: "iotdb-0.12" | "iotdb-1") => {
      const { names: columns, rows, result } = await weather().rows(sql, "UTC", dialect);
      return [columns, result.columns.at(-1)?.type, rows.map(({ values }) => values)];
    };
    expect(await count("COUNT DEVICES root.a", "iotdb-0.12")).toEqual([["devices"], INT32, [[3]]]);
    expect(await count("COUNT TIMESERIES root.a.**", "iotdb-1")).toEqual([
      ["count(timeseries)"],
      DataType.INT64,
      [[5n]],
    ]);
    expect(await count("COUNT TIMESERIES root.a GROUP BY LEVEL = 2", "iotdb-0.12")).toEqual([
      ["column", "count"],
      INT32,
      [
        ["root.a.d1", 3],
        ["root.a.d2", 1],
        ["root.a.d3", 1],
      ],
    ]);
  });
});
