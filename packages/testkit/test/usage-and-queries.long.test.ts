import { type OperatorCommand, operate, type QueriesReport, type UsageReport } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

async function started(flags: Record<string, string> = {}) {
  const at = await backingUp({ flags });
  const { cluster, process, during } = at;
  const address = (node: number) => clientAddress(cluster.node(node).name);
  const ask = <T>(command: OperatorCommand, node = 0) =>
    during(operate<T>(parseAddress(address(node)), command, { net: process.net }));
  const timed = async <T>(work: () => Promise<T>) => {
    const sinceMs = process.clock.monotonicMs();
    return { result: await work(), ms: process.clock.monotonicMs() - sinceMs };
  };
  const sessionAt = async (node: number) => (await during(cluster.connect({ addresses: [address(node)] }))).session;
  return { ...at, address, ask, timed, sessionAt, usage: (node = 0) => ask<UsageReport>({ do: "usage" }, node) };
}

it("usage follows writes, flushes, deletions, drops and splits, and is the same on every node", async () => {
  const at = await started();
  await at.sql("CREATE DATABASE root.empty", "INSERT INTO root.b.d(time, s, t) VALUES (1, 1, 1), (2, 2, 2)");
  for (const node of [0, 1, 2])
    expect(await at.usage(node)).toEqual({
      storageGroups: [
        { storageGroup: "root.a", devices: 12, series: 12, points: 12, unflushedPoints: 12, bytes: 0 },
        { storageGroup: "root.b", devices: 1, series: 2, points: 4, unflushedPoints: 4, bytes: 0 },
        { storageGroup: "root.empty", devices: 0, series: 0, points: 0, unflushedPoints: 0, bytes: 0 },
      ],
      notes: [expect.stringMatching(/^the size of root.a, root.b is 0 because all points are still in memory/)],
    });
  await at.sql(
    "FLUSH",
    "DELETE DATABASE root.empty",
    "DELETE FROM root.a.d0.s",
    "DELETE TIMESERIES root.b.d.t",
    "FULL MERGE",
  );
  await at.cluster.run(10_000);
  const left = [
    { storageGroup: "root.a", devices: 12, series: 12, points: 11, unflushedPoints: 0 },
    { storageGroup: "root.b", devices: 1, series: 1, points: 2, unflushedPoints: 0 },
  ];
  expect(await at.usage()).toMatchObject({ storageGroups: left, notes: [] });

  const groups = () => at.cluster.node(0).node?.cluster.metaState.table.groups.length ?? 0;
  const before = groups();
  const added = at.cluster.addNode();
  added.renew({ replace: false });
  added.start();
  for (let step = 0; step < 100; step++) {
    const { storageGroups, notes } = await at.usage(step % 3);
    if (notes.length === 0) expect(storageGroups).toMatchObject(left);
    await at.cluster.run(100);
  }
  expect(groups()).toBeGreaterThan(before);
  expect(await at.usage()).toMatchObject({ storageGroups: left, notes: [] });
});

it("usage needs no majority, does not wait long for a silent node, and names the groups that it lacks", async () => {
  const at = await started();
  await at.cluster.run(1000);
  for (const node of [1, 2]) at.cluster.node(node).pause();
  const { result, ms } = await at.timed(at.usage);
  expect(result.storageGroups).toMatchObject([{ series: 12, points: 12 }]);
  expect(result.notes).toContainEqual(expect.stringContaining("has no majority"));
  expect(ms).toBeLessThan(2000);

  const single = await started({ default_replica_num: "1" });
  single.cluster.node(2).kill();
  await single.cluster.run(5000);
  const { storageGroups, notes } = await single.usage();
  expect(storageGroups[0]?.series).toBeLessThan(12);
  expect(notes[0]).toMatch(/is not counted, so the numbers are too low: none of its nodes \(\d\) responds$/);
});

it("SHOW USAGE shows a user without MONITOR only the storage groups that they may read entirely", async () => {
  const at = await started();
  await at.sql("INSERT INTO root.b.d(time, usage) VALUES (1, 1)", "CREATE USER ada 'secret'");
  await at.sql(
    "GRANT USER ada PRIVILEGES READ_TIMESERIES ON root.a.d0",
    "GRANT USER ada PRIVILEGES READ_TIMESERIES ON root.b",
  );
  const ada = await at.connect(at.cluster, { user: "ada", password: "secret" });
  expect(await ada.rows("SHOW USAGE")).toEqual(["root.b 1 1 1 1 0"]);
  expect(await ada.rows("SELECT usage FROM root.b.d")).toEqual(["1 1"]);
  await at.sql("GRANT USER ada PRIVILEGES MONITOR ON root");
  expect(await ada.rows("show usage root.*")).toEqual(["root.a 12 12 12 12 0", "root.b 1 1 1 1 0"]);
  expect(await ada.rows("SHOW USAGE root.a")).toEqual(["root.a 12 12 12 12 0"]);
});

it("a silent node delays the list of queries by at most a second, and KILL QUERY not at all", async () => {
  const at = await started({ slow_query_ms: "1" });
  const { cluster, during } = at;
  const [killer, session] = [await at.sessionAt(0), await at.sessionAt(1)];
  await cluster.run(5000);
  cluster.node(2).pause();
  // The query waits for the group that the silent node leads.
  const sql = "SELECT s FROM root.a.*";
  const outcome = refusal(session.execute(sql).then((result) => result.toArray()));
  await cluster.run(50);
  const [query] = cluster.node(1).node?.cluster.queries.own.report(0).running ?? [];
  expect((await at.timed(() => during(killer.execute(`KILL QUERY '${query?.id}'`)))).ms).toBeLessThan(100);
  const { result, ms } = await at.timed(() => at.ask<QueriesReport>({ do: "queries" }));
  expect(ms).toBeLessThan(1100);
  expect(result).toMatchObject({
    running: [],
    slow: [{ sql, error: "QUERY_CANCELLED" }],
    notes: [expect.stringMatching(/^the queries of node \d are not listed/)],
  });
  expect(await during(outcome)).toMatch(/^QUERY_CANCELLED/);
});

it("slow queries have their rows, and SELECT INTO and continuous queries have their origin", async () => {
  const at = await started({ slow_query_ms: "1" });
  await at.rows();
  await at.sql("SELECT s INTO root.a.copy(s) FROM root.a.d0");
  await at.sql(
    "CREATE CONTINUOUS QUERY counts RESAMPLE EVERY 1s BEGIN SELECT count(s) INTO root.a.counts(n) FROM root.a.d1 GROUP BY time(1s) END",
  );
  await at.cluster.run(5000);
  const { slow } = await at.ask<QueriesReport>({ do: "queries" });
  expect(slow.at(-1)).toMatchObject({ rows: 12, port: "cluster_rpc_port" });
  expect(slow.at(-2)).toMatchObject({ sql: expect.stringContaining("INTO root.a.copy"), rows: 1 });
  expect(slow[0]).toMatchObject({ user: "root", from: "continuous query counts" });
  await expect(at.ask({ do: "queries", slow: 1001 })).rejects.toMatchObject({ code: "CONFIG_INVALID_VALUE" });
  const newest = await at.ask<QueriesReport>({ do: "queries", slow: 1 });
  expect([newest.slow.length, newest.notes]).toEqual([1, [expect.stringMatching(/^the newest 1 of \d+ slow queries/)]]);
  const none = await at.ask<QueriesReport>({ do: "queries", slow: 0 });
  expect([none.slow, none.notes]).toEqual([[], []]);
});
