import { tabletFromArrays } from "@ringtide/client";
import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";
import type { Sql } from "../../support/sql.ts";

export function queryScenarios(cluster: LocalCluster): void {
  /** Writes two devices. Some rows are in files and some in memory, so that every operator has to merge both. */
  async function sampleIn(group: string): Promise<Sql> {
    const db = await cluster.connect();
    await db.run(
      `INSERT INTO ${group}.a(time, v, state) VALUES (10, 4, 'on'), (20, 99, 'off'), (60, 10, 'open')`,
      `INSERT INTO ${group}.b(time, v) VALUES (10, 100)`,
      "FLUSH",
      `INSERT INTO ${group}.a(time, v, state) VALUES (20, -2, NULL), (30, 6, NULL), (70, NULL, 'on')`,
      `INSERT INTO ${group}.b(time, v) VALUES (25, 200)`,
    );
    return db;
  }

  it("filters, computes, orders and limits rows", async () => {
    const db = await sampleIn("root.filters");
    const select = (items: string, clauses: string) => db.rows(`SELECT ${items} FROM root.filters.a ${clauses}`);
    expect(await select("v, state", "WHERE time > 10 AND time <= 60")).toEqual([
      [20, -2, "off"],
      [30, 6, null],
      [60, 10, "open"],
    ]);
    expect(await select("v", "WHERE v >= 4 AND v < 10 AND NOT v = 6")).toEqual([[10, 4]]);
    expect(await select("v", "WHERE v > 6 OR state IN ('off', 'gone')")).toEqual([
      [20, -2],
      [60, 10],
    ]);
    expect(await select("state", "WHERE state LIKE 'o_e%'")).toEqual([[60, "open"]]);
    expect(await select("v * 2 - 1, abs(v), CASE WHEN v > 0 THEN 'up' ELSE 'down' END", "WHERE time = 20")).toEqual([
      [20, -5, 2, "down"],
    ]);
    expect(await select("v", "ORDER BY TIME DESC LIMIT 2 OFFSET 1")).toEqual([
      [30, 6],
      [20, -2],
    ]);
    expect((await select("v", "ORDER BY v DESC")).map(([time]) => time)).toEqual([60, 30, 10, 20]);
  });

  it("aligns series by time, or by device", async () => {
    const db = await sampleIn("root.joins");
    expect(await db.rows("SELECT v FROM root.joins.* WHERE time < 30")).toEqual([
      [10, 4, 100],
      [20, -2, null],
      [25, null, 200],
    ]);
    expect(await db.rows("SELECT v FROM root.joins.* WHERE v > 6 ALIGN BY DEVICE")).toEqual([
      [60, "root.joins.a", 10],
      [10, "root.joins.b", 100],
      [25, "root.joins.b", 200],
    ]);
  });

  it("aggregates whole series, windows and levels", async () => {
    const db = await sampleIn("root.aggregates");
    const all = "count(v), sum(v), avg(v), min_value(v), max_value(v), first_value(v), last_value(v), max_time(v)";
    expect(await db.rows(`SELECT ${all} FROM root.aggregates.a`)).toEqual([[4n, 18, 4.5, -2, 10, 4, 10, 60n]]);
    const windows = (clause: string) => db.rows(`SELECT count(v), sum(v) FROM root.aggregates.a GROUP BY ${clause}`);
    expect(await windows("([0, 80), 20ms)")).toEqual([
      [0, 1n, 4],
      [20, 2n, 4],
      [40, 0n, null],
      [60, 1n, 10],
    ]);
    expect(await windows("((0, 60], 20ms) HAVING count(v) > 1")).toEqual([[20, 2n, 2]]);
    expect(await db.rows("SELECT count(v), sum(v) FROM root.aggregates.* GROUP BY LEVEL = 1")).toEqual([[6n, 318]]);
  });

  it("queries a fleet by device, by level and for its last points", async () => {
    const db = await cluster.connect();
    const devices = Array.from({ length: 200 }, (_, at) => `root.hosts.d${at}`).sort();
    const send = (time: number, step: number) => {
      const rowOf = (device: string, at: number) =>
        tabletFromArrays({ device, times: [time], columns: [{ name: "v", type: "INT32", values: [at * step] }] });
      return db.session.insert(devices.map(rowOf));
    };
    await send(10, 7);
    await send(20, 2);
    await db.run("FLUSH");
    // A late row overwrites the first one.
    await send(10, 1);
    const select = (items: string, clauses = "") => db.rows(`SELECT ${items} FROM root.hosts.* ${clauses}`);
    expect(await select("sum(v)", "ALIGN BY DEVICE")).toEqual(devices.map((device, at) => [device, 3 * at]));
    expect(await select("v", "WHERE v >= 198 ORDER BY TIME DESC LIMIT 3 OFFSET 100 ALIGN BY DEVICE")).toEqual([
      [10, devices[198], 198],
      [20, devices[199], 398],
      [10, devices[199], 199],
    ]);
    expect(await select("count(v), sum(v)", "GROUP BY LEVEL = 1")).toEqual([[400n, 59_700]]);
    expect(await select("LAST v")).toEqual(devices.map((device, at) => [20, `${device}.v`, String(2 * at), "INT32"]));
  });

  it("fills missing values", async () => {
    const db = await sampleIn("root.fill");
    const filled = async (method: string) =>
      (await db.rows(`SELECT avg(v) FROM root.fill.a GROUP BY ([0, 80), 20ms) FILL(${method})`)).map(([, v]) => v);
    expect(await filled("previous")).toEqual([4, 2, 2, 10]);
    expect(await filled("linear")).toEqual([4, 2, 6, 10]);
    expect(await filled("-1")).toEqual([4, 2, -1, 10]);
    expect(await db.rows("SELECT v FROM root.fill.a WHERE time = 36 FILL(linear)")).toEqual([[36, 6.8]]);
  });

  it("finds the last point of each series, also after it has changed", async () => {
    const db = await sampleIn("root.latest");
    const last = () => db.rows("SELECT LAST v FROM root.latest.*");
    expect(await last()).toEqual([
      [60, "root.latest.a.v", "10.0", "DOUBLE"],
      [25, "root.latest.b.v", "200.0", "DOUBLE"],
    ]);
    await db.run("DELETE FROM root.latest.a.v WHERE time = 60", "INSERT INTO root.latest.b(time, v) VALUES (26, 1)");
    expect(await last()).toEqual([
      [30, "root.latest.a.v", "6.0", "DOUBLE"],
      [26, "root.latest.b.v", "1.0", "DOUBLE"],
    ]);
  });
}
