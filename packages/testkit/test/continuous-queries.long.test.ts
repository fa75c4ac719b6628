import { describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { EPOCH_MS, type SimCluster, type SimClusterOptions } from "../src/index.ts";
import { amount } from "../src/testing/index.ts";
import { dropAsReleased, HELD } from "./support/orphans.ts";

const MINUTE_MS = 60_000;
const counting = (name: string, resample = "", interval = "1s") =>
  `CREATE CQ ${name} ${resample} BEGIN SELECT count(s) INTO root.t.${name}(n) FROM root.a.d0 GROUP BY (${interval}) END`;

/** A simulated cluster that has `root.a.d0.s`. */
async function running(options: Partial<SimClusterOptions> = { nodes: 1 }) {
  const at = await backingUp(options);
  const { cluster, during } = at;
  await cluster.run(2000);
  const show = async (as = {}, of: SimCluster = cluster) => {
    const result = await during((await during(of.connect(as))).session.execute("SHOW CONTINUOUS QUERIES"));
    const rows = await during(result.toArray());
    return rows.map(({ values }) => Object.fromEntries(result.columns.map(({ name }, i) => [name, values[i]])));
  };
  /** The starts of the windows that a query of `counting` has written. */
  const windows = async (name: string, of: SimCluster = cluster) => {
    const rows = await (await at.connect(of)).rows(`SELECT n FROM root.t.${name}`);
    return rows.map((row) => Number(row.split(" ")[0]));
  };
  const nowMs = () => EPOCH_MS + cluster.world.nowMs;
  const expectAll = async (name: string, intervalMs = 1000, of: SimCluster = cluster) => {
    const untilMs = nowMs() - 2 * intervalMs - 1000;
    const starts = await windows(name, of);
    expect(starts).toEqual(starts.map((_, i) => (starts[0] ?? 0) + i * intervalMs));
    expect(starts.at(-1)).toBeGreaterThan(untilMs);
    return starts;
  };
  const switchOff = async (forMs: number) => {
    for (const node of cluster.nodes) node.kill();
    await cluster.run(forMs);
    await cluster.form();
  };
  const doctor = async () => (await at.problems()).filter(({ problem }) => problem.startsWith("continuous"));
  const metaIndex = () => cluster.node(0).node?.cluster.metaState.appliedIndex ?? 0;
  return { ...at, show, windows, nowMs, expectAll, switchOff, doctor, metaIndex };
}

describe("continuous queries", () => {
  it("copy the rows of each range, and end when they are dropped", async () => {
    const at = await running();
    const startMs = Math.ceil(at.nowMs() / 1000) * 1000;
    const rows = [0, 1, 2, 9].map((second) => `(${startMs + second * 1000}, ${second})`);
    await at.sql(
      `INSERT INTO root.a.d0(time, s) VALUES ${rows.join()}`,
      "CREATE CQ c RESAMPLE EVERY 1s BEGIN SELECT s *2 INTO root.t.c(twice) FROM root.a.d0 WHERE s > 0 END",
    );
    expect(await refusal(at.sql(counting("c")))).toMatch(/^CONTINUOUS_QUERY_EXISTS/);
    await at.cluster.run(5000);
    expect(await at.show()).toMatchObject([
      {
        "cq name": "c",
        "every interval": 1000n,
        state: "active",
        node: 1,
        "last window": expect.stringMatching(/^\[202.*\)$/),
      },
    ]);
    await at.sql("DROP CQ c");
    await at.cluster.run(10_000);
    expect(await at.rows("SELECT twice FROM root.t.c")).toEqual([`${startMs + 1000} 2`, `${startMs + 2000} 4`]);
    expect(await refusal(at.sql("DROP CQ c"))).toMatch(/^CONTINUOUS_QUERY_NOT_FOUND/);
  });

  it("count late rows with FOR, and have the time of a late run as now()", async () => {
    const at = await running();
    const hour = (number: number) => EPOCH_MS + number * 60 * MINUTE_MS;
    await at.sql(
      `INSERT INTO root.a.d1(time, s1) VALUES (${hour(0)}, 1)`,
      "CREATE TIMESERIES root.b.d.due TIMESTAMP",
      `INSERT INTO root.b.d(time, due) VALUES (${hour(0)}, ${hour(1) - 1}), (${hour(0) + 1}, ${hour(1)})`,
      "CREATE CONTINUOUS QUERY hourly RESAMPLE EVERY 1h FOR 3h BEGIN SELECT avg(s1) INTO mean FROM root.a.* GROUP BY time(1h) END",
      "CREATE CQ overdue BEGIN SELECT count(due) INTO n FROM root.b.d WHERE due < now() GROUP BY (1h) END",
    );
    await at.switchOff(90 * MINUTE_MS);
    await at.cluster.run(3000);
    expect(await at.rows("SELECT mean FROM root.a.d1")).toEqual([`${hour(0)} 1`]);
    expect(await at.rows("SELECT n FROM root.b.d")).toEqual([`${hour(0)} 1`]);
    await at.sql(`INSERT INTO root.a.d1(time, s1) VALUES (${hour(0) + 1}, 3)`);
    await at.switchOff(60 * MINUTE_MS);
    await at.cluster.run(3000);
    expect(await at.rows("SELECT mean FROM root.a.d1")).toEqual([`${hour(0)} 2`]);
  });

  it("catch up after a day, also with rows that have expired meanwhile, or discard", async () => {
    const minutes = amount(4, 1);
    const [interval, intervalMs, runs] = [`${minutes}m`, minutes * MINUTE_MS, 1440 / minutes];
    const at = await running();
    await at.sql(
      counting("every", "", interval),
      counting("other", "", interval),
      counting("third", "", interval),
      counting("newest", "TIMEOUT POLICY DISCARD", interval),
      "INSERT INTO root.short.d(time, s) VALUES (now(), 1)",
      `SET TTL TO root.short ${10 * intervalMs}`,
      counting("short", "", interval).replace("root.a.d0", "root.short.d"),
    );
    await at.switchOff(24 * 60 * MINUTE_MS);
    await at.confirmTime();
    await at.cluster.run(15_000);
    for (const name of ["every", "other", "third", "short"])
      expect(await at.expectAll(name, intervalMs)).toHaveLength(runs);
    expect(await at.windows("newest")).toHaveLength(1);
    expect(await at.rows("SELECT sum(n) FROM root.t.short")).toEqual(["1"]);
    expect((await at.show()).map((row) => Number(row["skipped"]))).toEqual([0, runs - 1, 0, 0, 0]);
  });

  it("stall while their target has the wrong type, report why, and resume automatically", async () => {
    const at = await running();
    await at.sql("CREATE TIMESERIES root.t.c.n TEXT", counting("c"));
    await at.cluster.run(15_000);
    const index = at.metaIndex();
    await at.cluster.run(MINUTE_MS);
    expect(at.metaIndex()).toBe(index);
    expect(await at.show()).toMatchObject([
      { state: "standing still", "last error": expect.stringMatching(/^TYPE_M/) },
    ]);
    expect(await at.doctor()).toMatchObject([
      { text: expect.stringMatching(/query c is stalled: .*root.t.c.n is TEXT/) },
    ]);
    await at.sql("DELETE TIMESERIES root.t.c.n");
    await at.cluster.run(35_000);
    expect((await at.expectAll("c")).length).toBeGreaterThan(105);
    expect(await at.doctor()).toEqual([]);
  });

  it("use their creator's current privileges in each run, never those of a later user with that name", async () => {
    const at = await running({ nodes: 1, ...HELD });
    const ann = { user: "ann", password: "secret" };
    const all = "READ_TIMESERIES, INSERT_TIMESERIES, CREATE_CONTINUOUS_QUERY";
    const hire = () => at.sql("CREATE USER ann 'secret'", `GRANT USER ann PRIVILEGES ${all} ON root`);
    await hire();
    await at.sql(counting("roots"));
    await (await at.connect(at.cluster, ann)).sql(counting("c"));
    await at.cluster.run(3000);
    await at.sql("REVOKE USER ann PRIVILEGES INSERT_TIMESERIES ON root");
    await at.cluster.run(5000);
    const lacks = expect.stringContaining("needs the privilege INSERT_TIMESERIES");
    expect(await at.show(ann)).toMatchObject([{ "cq name": "c", state: "standing still", "last error": lacks }]);
    await at.sql("GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root", "ALTER USER ann SET PASSWORD 'other'");
    await at.cluster.run(10_000);
    await at.expectAll("c");
    await dropAsReleased(at, "ann");
    await hire();
    const written = await at.windows("c");
    await at.switchOff(10_000);
    await at.cluster.run(10_000);
    expect(await at.windows("c")).toEqual(written);
    expect(await at.show(ann)).toEqual([]);
    expect(await at.doctor()).toMatchObject([{ text: expect.stringContaining("its creator ann was dropped") }]);
  });

  it("are refused when they name a target twice", async () => {
    const at = await running();
    const twice = "CREATE CQ c BEGIN SELECT count(s), sum(s) INTO root.t.c(n, n) FROM root.a.d0 GROUP BY (1h) END";
    expect(await refusal(at.sql(twice))).toMatch(/^SQL_SEMANTIC: INTO names root.t.c.n twice/);
  });

  it("wait while the cluster is read-only", async () => {
    const at = await running();
    await at.sql(counting("c"));
    await at.cluster.run(3000);
    await at.sql("SET SYSTEM TO READONLY");
    const written = await at.windows("c");
    await at.cluster.run(70_000);
    expect(await at.windows("c")).toEqual(written);
    expect(await at.show()).toMatchObject([{ state: "read-only", "last error": null }]);
    await at.sql("SET SYSTEM TO WRITABLE");
    await at.cluster.run(3000);
    await at.expectAll("c");
  });

  it("run two at a time in the process list, are retried when killed, and are reported when they fall behind", async () => {
    const at = await running();
    await at.sql(...["a", "b", "c"].map((name) => counting(name)));
    await at.cluster.run(3000);
    const { device } = at.cluster.node(0).machine.disk;
    device.stall();
    await at.cluster.run(1500);
    const listed = await at.rows("SHOW QUERY PROCESSLIST");
    expect(listed).toEqual([expect.stringContaining("CREATE CQ"), expect.stringContaining("CREATE CQ")]);
    await at.sql("KILL QUERY");
    device.release();
    await at.cluster.run(3000);
    for (const name of ["a", "b", "c"]) await at.expectAll(name);
    await at.switchOff(12 * 60 * MINUTE_MS);
    expect(await at.doctor()).toMatchObject(Array(3).fill({ problem: "continuous-query-behind" }));
    // The present comes first.
    expect(await at.rows("SELECT count(n) FROM root.t.* WHERE time > now() - 1m")).not.toContain("0 0 0");
  });

  it("continue immediately when all clocks are set back", async () => {
    const at = await running();
    await at.sql(counting("c", "TIMEOUT POLICY DISCARD"));
    const { machine } = at.cluster.node(0);
    machine.jumpWall(60 * MINUTE_MS);
    await at.cluster.run(5000);
    machine.jumpWall(-60 * MINUTE_MS);
    await at.cluster.run(5000);
    expect(await at.windows("c")).toContain(Math.floor(at.nowMs() / 1000) * 1000 - 2000);
  });

  it("are spread over the nodes, write the meta log by time, not per window, and resume in a restored cluster", async () => {
    const at = await running({ nodes: 3 });
    const names = ["a", "b", "c", "d", "e", "f"];
    await at.sql("CREATE DATABASE root.t", ...names.map((name) => counting(name)));
    await at.cluster.run(3000);
    expect((await at.show()).map(({ node }) => node).sort()).toEqual([1, 1, 2, 2, 3, 3]);
    const index = at.metaIndex();
    await at.cluster.run(30_000);
    expect(at.metaIndex() - index).toBeLessThanOrEqual(9);
    const [first] = await at.windows("a");
    await at.backUp();
    for (const node of at.cluster.nodes) node.kill();
    const restored = await at.restored(1);
    await restored.run(10_000);
    expect((await at.expectAll("a", 1000, restored))[0]).toBe(first);
    for (const name of names) await at.expectAll(name, 1000, restored);
  });

  it("write no log entry while 1,000 wait for their hour, and no more can be created", async () => {
    const at = await running();
    await at.sql(...Array.from({ length: 1000 }, (_, i) => counting(`q${i}`, "", "1h")));
    expect(await refusal(at.sql(counting("more")))).toMatch(/^CONTINUOUS_QUERY_LIMIT/);
    // They save their position until it has stopped moving.
    await at.cluster.run(90_000);
    const indexes = () =>
      at.cluster
        .node(0)
        .node?.cluster.localStatus()
        .replicas.map(({ lastIndex }) => lastIndex);
    const before = indexes();
    await at.cluster.run(2 * MINUTE_MS);
    expect(indexes()).toEqual(before);
  });
});
