import { readFileSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { scratchDirectory } from "../support/programs.ts";

export function csvScenarios(cluster: LocalCluster): void {
  it("exports rows, and imports the same rows and types from that file", async () => {
    const [db, cwd] = [await cluster.connect(), scratchDirectory()];
    const columns = [
      { name: "b", type: "BOOLEAN", values: [true, null, false] },
      { name: "l", type: "INT64", values: [2n ** 63n - 1n, -1n, null] },
      { name: "d", type: "DOUBLE", values: [null, 0.1, -2.5] },
      { name: "t", type: "TEXT", values: ['a, "b"\n温度', "", null] },
    ] as const;
    await db.session.insert({ device: "root.csv.d", times: [1, 2, 1_775_210_400_123], columns });
    const select = "SELECT b, l, d, t FROM root.csv.d";
    const [rows, series] = [await db.rows(select), await db.series("root.csv")];

    expect(await cluster.run("export-csv.sh", ["-td", "out", "-q", select], { cwd })).toMatchObject({ code: 0 });
    expect(readFileSync(`${cwd}/out/dump0.csv`, "utf8")).toBe(
      [
        "Time,root.csv.d.b(BOOLEAN),root.csv.d.l(INT64),root.csv.d.d(DOUBLE),root.csv.d.t(TEXT)\n",
        '1970-01-01T00:00:00.001Z,true,9223372036854775807,,"a, ""b""\n温度"\n',
        '1970-01-01T00:00:00.002Z,,-1,0.1,""\n',
        "2026-04-03T10:00:00.123Z,false,,-2.5,\n",
      ].join(""),
    );

    await db.run("DELETE STORAGE GROUP root.csv");
    expect(await cluster.run("import-csv.sh", ["out"], { cwd })).toMatchObject({
      code: 0,
      out: "imported 3 rows of out/dump0.csv\n",
    });
    expect([await db.rows(select), await db.series("root.csv")]).toEqual([rows, series]);
  });

  it("imports a spreadsheet's file, and saves the row that it rejects", async () => {
    const [db, cwd] = [await cluster.connect(), scratchDirectory()];
    await db.run("CREATE TIMESERIES root.spreadsheet.meter.kWh DOUBLE");
    const lines = [
      "Date;kWh;ok",
      "13.01.2026 10:00;1.234,5;true",
      "14.01.2026 10:00;two;true",
      "15.07.2026 10:00;0,25;",
    ];
    writeFileSync(`${cwd}/in.csv`, `${lines.join("\r\n")}\r\n`);
    const args = ["--into", "root.spreadsheet.meter", "-tz", "Europe/Berlin", "in.csv"];
    expect(await cluster.run("import-csv.sh", args, { cwd })).toMatchObject({
      code: 1,
      out: "imported 2 rows of in.csv; rejected: 1 row, in in.csv.failed.csv\n",
    });
    expect(readFileSync(`${cwd}/in.csv.failed.csv`, "utf8")).toContain("14.01.2026 10:00;two;true");
    expect(await db.rows("SELECT kWh, ok FROM root.spreadsheet.meter")).toEqual([
      [Date.parse("2026-01-13T09:00Z"), 1234.5, true],
      [Date.parse("2026-07-15T08:00Z"), 0.25, null],
    ]);
  });
}
