import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { InfluxClient } from "../e2e/influxql/support.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { filesWith } from "../support/files-with.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const CREATE_ALERT = "CREATE ALERT quiet ON root.a.* WHEN SILENT(s) OVER 2s NOTIFY ops";
const MARKER = "secret-7f3a91";

it("deletions work beside nodes of 0.4.0, and can be undone and purged only after the last upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today");
    await caughtUp(nodes.map(({ rpc }) => rpc));
  };
  await upgrade(first);
  const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  const rows = async (sql = "SELECT s FROM root.a.* ALIGN BY DEVICE") => (await session.execute(sql)).toArray();
  const notes = async (sql: string) => (await session.execute(sql)).notes.join();
  const fill = async () => {
    for (let i = 0; i < DEVICES; i++) await session.execute(`INSERT INTO root.a.d${i}(time, s) VALUES (1, 1)`);
  };
  for (const sql of ["DELETE FROM root.a", "DELETE TIMESERIES root.a.**", "DROP DATABASE root.a"]) {
    await fill();
    expect(await notes(sql)).toBe("this statement cannot be undone: not all nodes have been upgraded");
    expect(await rows()).toEqual([]);
  }
  // Nodes of 0.4.0 write this value to their logs and data files.
  await session.execute(`INSERT INTO root.erased.d(time, t) VALUES (1, '${MARKER}'), (2, 'kept')`);
  await session.execute("FLUSH");
  await session.execute("DELETE FROM root.erased.d WHERE time = 1");
  await session.execute("CREATE DATABASE root.b");
  expect(await notes("SET TTL TO root.b 1d")).toContain("cannot be undone");
  expect(await notes("SET TTL TO root.b 2d")).not.toContain("undo");
  expect(await rows("SHOW DELETIONS")).toEqual([]);
  expect(await rows("SHOW ALERTS")).toEqual([]);
  expect(await rows("SHOW FIRING ALERTS")).toEqual([]);
  for (const sql of [
    CREATE_ALERT,
    "DROP ALERT quiet",
    "UNDO DELETION 1",
    "PURGE DELETIONS",
    "ALTER TIMESERIES root.a.** SET DATA TYPE DOUBLE",
    "DELETE FROM root.a WHERE TAGS(k) = ''",
    "EXPLAIN DELETE FROM root.a",
    "SHOW MEASUREMENT COLUMNS",
    "SELECT r FROM root.a.** ALIGN BY DEVICE ALL AS r",
  ])
    expect(await refusal(rows(sql))).toMatch(/^UNSUPPORTED/);

  const saveDashboard = async (): Promise<unknown> => {
    const dashboard = { name: "Hall", range: { lastMs: 1000 }, panels: [] };
    const body = JSON.stringify({ id: "hall", revision: 0, dashboard });
    return (await fetch(`http://${first.http}/console/save-dashboard`, { method: "POST", body })).json();
  };
  expect(await saveDashboard()).toMatchObject({ error: { code: "UNSUPPORTED" } });

  const setUp = "CREATE DATABASE early WITH NAME raw";
  const newDefault = "ALTER RETENTION POLICY raw ON early DEFAULT";
  const early = new InfluxClient(`http://${first.http}`, "early");
  await early.series(setUp);
  await early.write("m v=1 1");
  expect((await early.ask(newDefault)).error).toContain("UNSUPPORTED");
  const hourly = "CREATE CONTINUOUS QUERY q ON early BEGIN SELECT max(v) INTO n FROM m GROUP BY time(1h) END";
  expect((await early.ask(hourly)).error).toContain("UNSUPPORTED");
  expect(await early.rows("SELECT v INTO n FROM m")).toEqual([[0, 1]]);
  const emptying = "DELETE FROM emptied; SHOW SERIES FROM emptied";
  const grant = "GRANT READ ON early TO jo; SHOW GRANTS FOR jo";
  await early.write("emptied v=1 1");
  expect(await early.rows(emptying)).toEqual([["emptied"]]);
  await early.series("CREATE USER jo WITH PASSWORD 'secret' WITH ALL PRIVILEGES");
  expect((await early.ask(grant)).error).toContain("UNSUPPORTED");

  await fill();
  const read = async (q: string) =>
    (await fetch(`http://${first.http}/query?${new URLSearchParams({ db: "a", q })}`)).text();
  const bits = "SELECT s * 2 FROM /./ WHERE s::integer & 1 = 1";
  const recent = "SHOW MEASUREMENTS WHERE time > 1s";
  expect(await read(bits)).toContain("UNSUPPORTED");
  expect(await read(recent), "SHOW ignores time, as in 0.4.0").toBe(await read("SHOW MEASUREMENTS"));
  for (const node of others) await upgrade(node);
  await expect.poll(() => read(bits)).toContain('"values"');
  expect(await read(recent)).not.toContain('"values"');
  await expect.poll(() => refusal(rows("UNDO DELETION 1"))).toMatch(/^DELETION_NOT_FOUND/);
  expect(await saveDashboard()).toMatchObject({ revision: 1 });
  expect(await notes("DROP DATABASE root.a")).toContain("UNDO DELETION 1");
  await rows("UNDO DELETION 1");
  expect(await rows()).toHaveLength(DEVICES);
  expect(await rows("SHOW MEASUREMENT COLUMNS root.a")).toHaveLength(1 + DEVICES);
  expect(await rows("SELECT count(r) FROM root.a.** ALIGN BY DEVICE ALL AS r")).toHaveLength(DEVICES);
  await session.execute(CREATE_ALERT);

  expect(await early.rows(`${emptying}; ${grant}`)).toEqual([["early", "READ"]]);
  expect(await early.rows(`${setUp}; SELECT v FROM m`)).toEqual([[1, 1]]);
  expect(await early.rows(`${hourly}; SHOW CONTINUOUS QUERIES`)).toHaveLength(1);
  expect(await early.rows(`${newDefault}; SELECT v FROM m`)).toEqual([]);

  const storesMarker = ({ dataDirectory }: NodeProcess): boolean => filesWith(MARKER, dataDirectory).length > 0;
  expect(nodes.filter(storesMarker)).toHaveLength(nodes.length);
  await session.execute("PURGE DELETIONS");
  expect(await rows("SELECT t FROM root.erased.d")).toHaveLength(1);
  expect(nodes.filter(storesMarker)).toHaveLength(0);
  expect(await rows("SHOW DELETIONS")).toEqual([]);
  expect(await rows()).toHaveLength(DEVICES);
  await expect.poll(() => rows("SHOW FIRING ALERTS")).toHaveLength(DEVICES);
  await session.close();
});
