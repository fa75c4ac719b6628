import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

/* Tests what the source cluster's operators see when the target cluster has its own rows and properties. */

let source: LocalClusterState;
let target: LocalClusterState;
let from: Session;
let to: Session;

beforeAll(async () => {
  [source, target] = await Promise.all([
    startTestCluster({ nodes: 1 }),
    startTestCluster({ nodes: 1, flags: { cluster_name: "centre" } }),
  ]);
  [from, to] = [await connect({ addresses: rpcAddresses(source) }), await connect({ addresses: rpcAddresses(target) })];
  await to.execute("SET STORAGE GROUP TO root.f7.line");
});
afterAll(async () => {
  for (const session of [from, to]) await session.close();
  await Promise.all([source, target].map(endTestCluster));
});

const SENT = ["--target_path", "root.f7", "--sync_storage_groups", "root.line"];

function client(...flags: string[]) {
  const own = ["--data_dirs", source.nodes[0]?.dataDirectory ?? "", "--home", source.directory];
  const { port } = addressOf(target.nodes[0]?.sync ?? "");
  return runScript("start-sync-client.sh", [...own, "--server_port", `${port}`, ...flags]);
}

const rowsOf = async (sql: string) => (await to.execute(sql)).toArray();
const timesOf = async (path: string) => (await rowsOf(`SELECT * FROM ${path}`)).map(({ time }) => Number(time));

it("verifies with the path and the settings that sent the rows", async () => {
  await from.execute("INSERT INTO root.line.m1(time, s) VALUES (1, 1), (2, 2)");
  await from.execute("INSERT INTO root.private.m1(time, s) VALUES (1, 1)");
  expect(await client(...SENT, "--sync_deletes", "false", "--once")).toMatchObject({ code: 0 });
  await from.execute("INSERT INTO root.line.m1(time, s) VALUES (3, 3)");
  expect(await client("--verify")).toMatchObject({
    code: 0,
    out: "",
    err: expect.stringContaining("equal: 1 devices"),
  });
  expect(await timesOf("root.f7.private")).toEqual([]);
  // The sync round of --verify must not send a deletion that the regular client withholds.
  await from.execute("DELETE FROM root.line.m1.s WHERE time = 2");
  expect(await client("--verify")).toMatchObject({ code: 1 });
  expect(await timesOf("root.f7.line.m1")).toEqual([1, 2, 3]);
  expect(await client("--verify", "--target_path", "root.f8")).toMatchObject({
    code: 2,
    err: expect.stringContaining("CONFIG_CONFLICT: the rows were sent to root.f7"),
  });
});

it("widens a series on the target when the source has widened it", async () => {
  await from.execute("CREATE TIMESERIES root.line.wide.w INT64");
  await from.execute("INSERT INTO root.line.wide(time, w) VALUES (1, 1)");
  expect(await client(...SENT, "--once")).toMatchObject({ code: 0 });
  await from.execute("ALTER TIMESERIES root.line.wide.w SET DATA TYPE DOUBLE");
  await from.execute("INSERT INTO root.line.wide(time, w) VALUES (2, 2.5)");
  expect(await client("--verify", "root.line.wide")).toMatchObject({ code: 0 });
  expect((await rowsOf("SELECT w FROM root.f7.line.wide")).flatMap(({ values }) => values)).toEqual([1, 2.5]);
});

it("follows series that the source creates again with other numeric types, or alters", async () => {
  const post = async (route: string, body: string) =>
    expect(
      (await fetch(`http://${source.nodes[0]?.influx}/${route}&db=line&u=root&p=root`, { method: "POST", body })).ok,
    ).toBe(true);
  await post("write?precision=ms", "again w=1i,x=0.5 1");
  await from.execute("ALTER DATABASE root.line WITH EXPIRE_SERIES=true");
  await from.execute("CREATE ALIGNED TIMESERIES root.line.altered(i INT32, f FLOAT)");
  await from.execute("INSERT INTO root.line.altered(time, i, f) VALUES (1, -1, 0.5)");
  expect(await client(...SENT, "--once")).toMatchObject({ code: 0 });
  await post("query?q=DELETE+FROM+again", "");
  await post("write?precision=ms", "again w=1.5,x=7i 2");
  expect(await client(...SENT, "--once")).toMatchObject({ code: 0 });
  const valuesOf = async (sql: string) => (await rowsOf(sql)).flatMap(({ values }) => values);
  expect(await valuesOf("SELECT w, x FROM root.f7.line.again")).toEqual([1.5, 7]);
  await from.execute("ALTER TIMESERIES root.line.altered.i SET DATA TYPE INT64");
  await from.execute("ALTER TIMESERIES root.line.altered.f SET DATA TYPE DOUBLE");
  await from.execute("INSERT INTO root.line.altered(time, i, f) VALUES (2, 9007199254740993, 0.1)");
  for (const device of ["again", "altered"])
    expect(await client("--verify", `root.line.${device}`)).toMatchObject({ code: 0 });
  expect(await valuesOf("SELECT i, f FROM root.f7.line.altered")).toEqual([-1n, 0.5, 2n ** 53n + 1n, 0.1]);
});

it("the target finds a meter's consumption across rounds, a widening and a deletion", async () => {
  const total = async () =>
    (await rowsOf("SELECT consumption(kwh) FROM root.f7.line.meter WHERE time >= 2"))[0]?.values;
  await from.execute("CREATE TIMESERIES root.line.meter.kwh INT32");
  await from.execute("INSERT INTO root.line.meter(time, kwh) VALUES (1, 8000), (3, 8002), (4, 8003), (5, 0)");
  expect(await client(...SENT, "--once")).toMatchObject({ code: 0 });
  expect(await total()).toEqual([2]);
  await from.execute("ALTER TIMESERIES root.line.meter.kwh SET DATA TYPE DOUBLE");
  await from.execute("INSERT INTO root.line.meter(time, kwh) VALUES (6, 8005.5)");
  await from.execute("DELETE FROM root.line.meter.kwh WHERE time = 1");
  expect(await client(...SENT, "--once")).toMatchObject({ code: 0 });
  expect(await total()).toEqual([3.5]);
});

it("reports held-back deletions and conflicts in the client and in nodetool", async () => {
  await to.execute("CREATE TIMESERIES root.f7.line.m2.s WITH DATATYPE=DOUBLE TAGS(unit=rpm)");
  await to.execute("INSERT INTO root.f7.line.m2(time, s) VALUES (1, 1), (2, 2)");
  await from.execute("CREATE TIMESERIES root.line.m2.s WITH DATATYPE=DOUBLE TAGS(unit=hz)");
  await from.execute("INSERT INTO root.line.m2(time, s) VALUES (10, 1), (11, 1)");
  const conflict = "tag unit stays 'rpm' in the target cluster, but the source cluster has set 'hz'";
  expect(await client(...SENT, "--once")).toMatchObject({ code: 0, err: expect.stringContaining(conflict) });
  await from.execute("DELETE FROM root.line.m2.s WHERE time <= 10");
  const { code, err } = await client("--verify", "root.line.m2");
  expect([code, await timesOf("root.f7.line.m2")], err).toEqual([0, [1, 2, 11]]);
  expect(err).toContain("the target cluster keeps 2 rows in the deleted time range");
  expect(err).toContain("the target cluster also has 2 points");
  const { out } = await runScript("nodetool.sh", ["-p", `${addressOf(source.nodes[0]?.rpc ?? "").port}`, "sync"]);
  expect(out).toContain(`root.line.m2.s: ${conflict}`);
  expect(out).toContain("series in which a deletion was held back: 1 so far");
  expect(out).toContain("do not repeat the statement on the target");
});
