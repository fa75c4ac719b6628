import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Ask, throughEndpoint } from "../../manuals/answers.ts";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/* Tests the maintenance statements that IoTDB clients send. */

/** A query that keeps running while its client does not read the result. */
const SLOW_SQL = "SELECT count(s) FROM root.a.d GROUP BY ([0, 10000000), 1ms)";
const CLOCK_TOLERANCE_MS = 60_000;

let state: LocalClusterState;
const clients: IotdbClient[] = [];
/** A session on node 2. The IoTDB clients connect to node 1. */
let session: Session;
let earlier: Ask;
let later: Ask;

async function client(release: string): Promise<Ask> {
  const opened = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", release);
  clients.push(opened);
  return throughEndpoint(opened);
}

async function table(ask: Ask, sql: string): Promise<readonly (readonly string[])[]> {
  const answer = await ask(sql);
  if ("error" in answer) throw new Error(`${sql}: ${answer.error}`);
  return [answer.columns, ...answer.rows];
}

const lines = async (ask: Ask, sql: string) => (await table(ask, sql)).map((row) => row.join(" "));

beforeAll(async () => {
  state = await startTestCluster({ nodes: 2 });
  session = await connect({ addresses: [state.nodes[1]?.rpc ?? ""] });
  [earlier, later] = [await client("V_0_13"), await client("V_1_0")];
  await table(later, "INSERT INTO root.a.d(time, s) VALUES (1, 1)");
  await eventually("the newest version is used", async () => !("error" in (await later("SET TTL TO root.x.** INF"))));
  await table(later, "UNSET TTL TO root.x.**");
});

afterAll(async () => {
  for (const one of clients) one.close();
  await session.close();
  await endTestCluster(state);
});

it("shows nodes, groups and settings in IoTDB's columns", async () => {
  const addresses = state.nodes.map(({ iotdb = "" }) => iotdb.replace(":", " "));
  // These lists are polled: they leave out, or show as unknown, a node that is slow to answer.
  await expect
    .poll(async () => (await lines(later, "SHOW AVAILABLE URLS")).toSorted())
    .toEqual([...addresses, "RpcAddress RpcPort"].toSorted());
  await expect
    .poll(() => lines(later, "SHOW CLUSTER"))
    .toEqual([
      "NodeID NodeType Status InternalAddress InternalPort Version BuildInfo",
      ...[1, 2].map((id) => expect.stringMatching(`^${id} DataNode Running 127.0.0.1 \\d+ 2.0.5 Ringtide `)),
    ]);
  const details = async () => (await table(later, "SHOW CLUSTER DETAILS")).slice(1);
  await expect
    .poll(async () => (await details()).map((row) => row.slice(6, 8).join(" ")).toSorted())
    .toEqual(addresses.toSorted());
  await expect
    .poll(async () => (await table(later, "SHOW CONFIGNODES")).map((row) => row[4]).toSorted())
    .toEqual(["Follower", "Leader", "Role"]);
  expect(await lines(later, "SHOW CLUSTERID")).toEqual(["ClusterId", expect.stringMatching(/^[0-9a-f-]{32,36}$/)]);
  expect(await lines(later, "SHOW VARIABLES")).toEqual(
    expect.arrayContaining([
      "Variable Value",
      "DataReplicationFactor 2",
      "SeriesSlotNum 10000",
      "TimestampPrecision ms",
    ]),
  );
  const [names, ...replicas] = await table(later, "SHOW DATA REGIONS OF DATABASE root.a ON NODEID 2");
  expect(names?.slice(0, 7)).toEqual([
    "RegionId",
    "Type",
    "Status",
    "Database",
    "SeriesSlotNum",
    "TimeSlotNum",
    "DataNodeId",
  ]);
  expect(replicas.reduce((slots, row) => slots + Number(row[4]), 0)).toBe(10_000);
  expect(await table(later, "SHOW REGIONS OF DATABASE root.none")).toHaveLength(1);
  await table(later, "CREATE DATABASE root.b WITH TIME_PARTITION_INTERVAL=1000");
  expect(await lines(later, "SHOW DATABASES")).toEqual([
    "Database SchemaReplicationFactor DataReplicationFactor TimePartitionOrigin TimePartitionInterval",
    "root.a 2 2 0 null",
    "root.b 2 2 0 1000",
  ]);
});

it("shows the session, and what the nodes are doing", async () => {
  expect(await lines(later, "SHOW CURRENT_USER")).toEqual(["CurrentUser", "root"]);
  expect(await lines(later, "SHOW CURRENT_SQL_DIALECT")).toEqual(["CurrentSqlDialect", "TREE"]);
  const before = Date.now();
  const [, now] = await lines(later, "SHOW CURRENT_TIMESTAMP");
  expect(Number(now)).toBeGreaterThan(before - CLOCK_TOLERANCE_MS);
  expect(Number(now)).toBeLessThan(Date.now() + CLOCK_TOLERANCE_MS);
  expect(await lines(earlier, "SHOW FLUSH INFO")).toEqual([
    "item value",
    ...["total number of", "number of working", "number of waiting"].map((item) => `${item} flush tasks 0`),
  ]);
  expect(await lines(earlier, "SHOW MERGE INFO")).toEqual([
    "storage group task name created time progress cancelled done",
  ]);
  expect(await lines(earlier, "SHOW LOCK INFO root.a")).toEqual(["storage group lock holder"]);
  expect(await lines(earlier, "SHOW QUERY RESOURCE")).toEqual(["queryId statement bytes"]);
  for (const sql of ["SETTLE root.a", "CREATE SNAPSHOT FOR SCHEMA"]) await table(earlier, sql);
});

it("lists, chooses and ends the queries of another node", async () => {
  const [first, second] = [await session.execute(SLOW_SQL), await session.execute(`${SLOW_SQL} LIMIT 9999999`)];
  await expect.poll(() => table(later, "SHOW QUERIES")).toHaveLength(3);
  const [names, longer] = await table(
    later,
    "SHOW QUERIES WHERE elapsedTime >= 0 AND time <= now() + 1m ORDER BY Statement DESC LIMIT 1",
  );
  expect(names).toEqual(["QueryId", "DataNodeId", "ElapsedTime", "Statement"]);
  expect(longer?.[4]).toBe(`${SLOW_SQL} LIMIT 9999999`);
  await expect.poll(() => table(later, "SHOW QUERIES WHERE Statement LIKE '%LIMIT%'")).toHaveLength(2);
  expect(await later("SHOW QUERIES WHERE Size > 1")).toEqual({
    error: expect.stringMatching(/^701 .*Size is not a column/),
  });
  await table(later, `KILL QUERY '${longer?.[1]}'`);
  await expect(second.toArray()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
  expect(await later("KILL QUERY 'none'")).toEqual({ error: expect.stringMatching(/^714 No such query/) });
  await table(later, "KILL ALL QUERIES");
  await expect(first.toArray()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
});

it("from release 1.0 on, a TTL without .** applies to one device", async () => {
  for (const device of ["d", "d.below"]) await table(later, `INSERT INTO root.t.${device}(time, s) VALUES (1, 1)`);
  await table(later, "SET TTL TO root.t.d 3600000");
  expect(await lines(later, "SELECT s FROM root.t.** ALIGN BY DEVICE")).toEqual(["Device s", "1 root.t.d.below 1"]);
  expect(await lines(later, "SHOW TTL ON root.t.**")).toEqual(["Device TTL(ms)", "root.t.** INF", "root.t.d 3600000"]);
  expect((await table(later, "SHOW DEVICES root.t.**")).map((row) => row.at(-1))).toEqual([
    "TTL(ms)",
    "3600000",
    "INF",
  ]);
  expect(await lines(earlier, "SHOW TTL ON root.t")).toEqual(["storage group ttl(ms)", "root.t null"]);
  expect(await earlier("SET TTL TO root.t.d 1")).toEqual({ error: expect.stringContaining("not a storage group") });
});

it("a read-only cluster refuses with the status of each release, and tablets too", async () => {
  const insert = "INSERT INTO root.a.d(time, s) VALUES (2, 2)";
  const tablet = tabletFromArrays({
    device: "root.a.d",
    times: [3n],
    columns: [{ name: "s", type: "DOUBLE", values: [3] }],
  });
  await table(earlier, "SET SYSTEM TO READONLY");
  await expect(session.insert(tablet)).rejects.toMatchObject({ code: "READ_ONLY" });
  expect(await earlier(insert)).toEqual({ error: expect.stringMatching(/^502 Database is read-only/) });
  expect(await later(insert)).toEqual({ error: expect.stringMatching(/^600 .*read-only/) });
  await expect
    .poll(async () => (await table(later, "SHOW CLUSTER")).map((row) => row[2]))
    .toEqual(["Status", "ReadOnly", "ReadOnly"]);
  await table(later, "SET SYSTEM TO RUNNING ON CLUSTER");
  await session.insert(tablet);
});
