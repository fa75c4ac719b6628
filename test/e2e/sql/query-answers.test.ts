import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { ask } from "@ringtide/testkit/sql-model/model";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/*
 * Tests results that depend on where points are stored, on the calendar, or on points outside the time range. They must
 * be the same on every node.
 */
let state: LocalClusterState | undefined;
let sessions: readonly Session[] = [];

beforeAll(async () => {
  state = await sharedCluster();
  const addresses = rpcAddresses(state);
  sessions = await Promise.all(addresses.map((address) => connect({ addresses: [address], zone: "Europe/Berlin" })));
});

afterAll(() => Promise.all(sessions.map((session) => session.close())));

async function run(sql: string): Promise<void> {
  await sessions[0]?.execute(sql);
}

async function rowsEverywhere(sql: string, consistency?: "mid" | "weak") {
  const answers = await Promise.all(sessions.map((session) => ask(session, sql, consistency)));
  return answers.map(({ rows }) => rows);
}

it("FILL uses the last value before the range, across groups, and ignores deleted and expired points", async () => {
  await run("INSERT INTO root.fill.d1(time, v, t) VALUES (20, 3, 'a'), (24, 5, 'b'), (25, 6, 'c'), (39, 9, 'd')");
  await run("INSERT INTO root.fill.d2(time, v, t) VALUES (1, 7, 'x'), (60, 8, 'y')");
  await run("INSERT INTO root.gone.d(time, v) VALUES (20, 3), (now(), 4)");
  await run("DELETE FROM root.fill.d1.* WHERE time = 25");
  await run("SET TTL TO root.gone 3600000");
  // After this read, every node knows the TTL.
  await rowsEverywhere("SHOW ALL TTL");
  const sql =
    "SELECT last_value(v), last_value(t) FROM root.fill.d1, root.fill.d2, root.gone.d GROUP BY ([27, 48), 5ms) FILL(ALL[previous])";
  const expected = [
    [27n, 5, 7, null, "b", "x"],
    [32n, 5, 7, null, "b", "x"],
    [37n, 9, 7, null, "d", "x"],
    [42n, 9, 7, null, "d", "x"],
    [47n, 9, 7, null, "d", "x"],
  ];
  for (const rows of await rowsEverywhere(sql)) expect(rows).toEqual(expected);
  for (const rows of await rowsEverywhere(`${sql} ORDER BY TIME DESC`)) expect(rows).toEqual(expected.toReversed());
});

it("days have 23 hours where clocks go forward", async () => {
  const times = Array.from({ length: 96 }, (_, hour) => Date.parse("2024-03-29T23:00:00Z") + hour * 3_600_000);
  const columns = [{ name: "s", type: "INT32" as const, values: times.map((_, i) => i) }];
  await sessions[1]?.insert(tabletFromArrays({ device: "root.hours.d", times, columns }));
  const days = await rowsEverywhere("SELECT count(s) FROM root.hours.d GROUP BY ([2024-03-30, 2024-04-02), 1d)");
  for (const rows of days) expect(rows.map(([, count]) => count)).toEqual([24n, 23n, 24n]);
  const hours = await rowsEverywhere("SELECT count(s) FROM root.hours.d GROUP BY ([2024-03-30, 2024-04-02), 24h)");
  for (const rows of hours) expect(rows.map(([, count]) => count)).toEqual([24n, 24n, 23n]);
});

it("sum and avg are accurate to 1e-12 of the magnitudes on each node, before and after FULL MERGE", async () => {
  const cents = Array.from({ length: 12_000 }, (_, i) => (i % 5 === 0 ? -1 : 1) * ((i * 7919) % 100_003));
  for (let from = 0; from < cents.length; from += 700) {
    const values = cents.slice(from, from + 700).map((cent) => cent / 100);
    const times = values.map((_, i) => from + i);
    const columns = [{ name: "s", type: "DOUBLE" as const, values }];
    await sessions[2]?.insert(tabletFromArrays({ device: "root.sums.d", times, columns }));
  }
  const exact = cents.reduce((sum, cent) => sum + cent, 0) / 100;
  const magnitudes = cents.reduce((sum, cent) => sum + Math.abs(cent), 0) / 100;
  const check = async () => {
    await caughtUp(state === undefined ? [] : rpcAddresses(state));
    for (const consistency of ["mid", "weak"] as const)
      for (const [row] of await rowsEverywhere("SELECT sum(s), avg(s) FROM root.sums.d", consistency)) {
        expect(Math.abs(Number(row?.[0]) - exact)).toBeLessThan(1e-12 * magnitudes);
        expect(Math.abs(Number(row?.[1]) - exact / 12_000)).toBeLessThan((1e-12 * magnitudes) / 12_000);
      }
  };
  await check();
  await run("FLUSH");
  await check();
  await run("FULL MERGE");
  await check();
});

describe("a condition on several devices", () => {
  it("tests each device, or with a full path all of them at the same time", async () => {
    await run("INSERT INTO root.w.d1(time, v) VALUES (1, 60), (2, 70), (3, 10)");
    await run("INSERT INTO root.w.d2(time, v) VALUES (2, 80), (4, 90)");
    for (const rows of await rowsEverywhere("SELECT count(v) FROM root.w.* WHERE v > 50"))
      expect(rows).toEqual([[2n, 2n]]);
    for (const rows of await rowsEverywhere("SELECT count(v) FROM root.w.* WHERE root.w.*.v > 50"))
      expect(rows).toEqual([[1n, 1n]]);
    for (const rows of await rowsEverywhere("SELECT count(v) FROM root.w.* WHERE v > 50 ALIGN BY DEVICE"))
      expect(rows).toEqual([
        ["root.w.d1", 2n],
        ["root.w.d2", 2n],
      ]);
  });
});

it("a path that matches nothing returns an empty result with a note", async () => {
  for (const session of sessions) {
    const result = await session.execute("SELECT * FROM root.fil");
    expect(await result.toArray()).toEqual([]);
    expect(result.notes).toEqual(["no series below root.fil, did you mean root.fill?"]);
  }
});
