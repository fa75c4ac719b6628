import { readFile } from "node:fs/promises";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { hasInfluxDb } from "../../compat/influxql/servers.ts";
import { rpcAddresses } from "../../support/cluster.ts";
import { startInflux } from "../../support/influxdb.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { basic, send, urlOf } from "../http/support.ts";
import { POLICY_STATEMENTS } from "./policy-statements.ts";
import { InfluxClient } from "./support.ts";

let cluster: LocalClusterState;
let session: Session;

beforeAll(async () => {
  cluster = await sharedCluster();
  session = await connect({ addresses: rpcAddresses(cluster).slice(0, 1) });
});
afterAll(() => session.close());

const policies = async (client: InfluxClient) =>
  (await client.rows("SHOW RETENTION POLICIES")).map((row) => row.join(" "));
const values = async (client: InfluxClient, from = "m") =>
  (await client.rows(`SELECT v FROM ${from}`)).map(([, v]) => v);

/** Undoes the deletions of a statement, and returns the notes. */
async function undo(statement: string): Promise<string> {
  const rows = await Array.fromAsync((await session.execute("SHOW DELETIONS")).objects());
  const own = rows.filter((row) => String(row["Statement"]).includes(statement) && row["State"] !== "undone");
  const result = await session.execute(`UNDO DELETION ${own.map((row) => row["Number"]).join(", ")}`);
  await result.toArray();
  return result.notes.join("\n");
}

it.runIf(hasInfluxDb() || process.env["INFLUXDB"] === "required")("answers as InfluxDB does", async () => {
  const ours = new InfluxClient(cluster, "");
  const theirs = new InfluxClient(await startInflux(), "");
  for (const statement of POLICY_STATEMENTS) {
    if (statement === "SHOW DATABASES") {
      // InfluxDB lists them in order of creation.
      expect.soft((await ours.rows(statement)).flat()).toEqual((await theirs.rows(statement)).map(String).sort());
      continue;
    }
    const actual = (await ours.ask(statement)).text.replace(/ \([A-Z_]+\)"/, '"');
    expect.soft(JSON.parse(actual), statement).toEqual(JSON.parse((await theirs.ask(statement)).text));
  }
});

it("every node and route uses a new default policy as soon as the statement returns", async () => {
  const clients = cluster.nodes.map((_, at) => new InfluxClient(urlOf(cluster, "influx", at), "d.b"));
  const first = clients[0] as InfluxClient;
  await first.series('CREATE DATABASE "d.b" WITH NAME raw');
  await first.write("m v=0 1", { rp: "raw" });
  for (const client of clients) expect(await values(client)).toEqual([0]);
  await first.series('CREATE RETENTION POLICY "a:b" ON "d.b" DURATION INF REPLICATION 1 DEFAULT');
  await Promise.all(clients.map((client, at) => client.write(`m v=1 ${at}`)));
  for (const client of clients) expect(await values(client)).toEqual(clients.map(() => 1));
  const routes = ["v2/write?bucket=d.b", "v2/write?bucket=d.b/", "v3/write_lp?db=d.b", "v2/write?bucket=d.b/autogen"];
  for (const [at, route] of routes.entries()) await send(`${first.url}/api/${route}&precision=s`, `n v=${at} ${at}`);
  expect(await values(first, '"a:b".n')).toEqual([0, 1, 2]);
  expect(await values(first, "autogen.n")).toEqual([3]);
});

it("of concurrent statements that create one database or policy, one wins", async () => {
  const client = new InfluxClient(cluster, "race");
  for (const statement of [
    "DATABASE race WITH DURATION 1d NAME p#",
    "RETENTION POLICY q ON race DURATION #d REPLICATION 1",
  ]) {
    const answers = await Promise.all(["1", "2", "3"].map((n) => client.ask(`CREATE ${statement.replace("#", n)}`)));
    expect(answers.filter(({ error }) => error === undefined)).toHaveLength(1);
  }
  expect(await policies(client)).toHaveLength(2);
});

it("CREATE hides no points that were written before it", async () => {
  const client = new InfluxClient(cluster, "early");
  await client.write("m v=1 1");
  await client.write("m v=2 1", { rp: "old" });
  await client.write("m v=3", { rp: "recent" });
  expect((await client.ask("CREATE DATABASE early WITH NAME old")).text).toContain("is still autogen");
  for (const options of ["DURATION 1d", "DURATION 1d NAME recent"])
    expect((await client.ask(`CREATE DATABASE early WITH ${options}`)).error).toContain("conflicts");
  const create = (name: string) => client.ask(`CREATE RETENTION POLICY ${name} ON early DURATION 1d REPLICATION 1`);
  expect((await create("old")).error).toContain("already exists: old may have points that would expire");
  expect((await create("recent")).error).toBeUndefined();
  expect(await policies(client)).toEqual([
    "autogen 0s 168h0m0s 1 true",
    "old 0s 168h0m0s 1 false",
    "recent 24h0m0s 1h0m0s 1 false",
  ]);
  expect(await values(client)).toEqual([1]);
  expect((await client.ask("ALTER RETENTION POLICY old ON early DEFAULT")).text).toContain("existing points stay");
  expect(await values(client)).toEqual([2]);
});

it("UNDO restores a duration, a policy and a database, with their options, order and default", async () => {
  const client = new InfluxClient(cluster, "u");
  await client.series("CREATE DATABASE u WITH REPLICATION 2 SHARD DURATION 2h NAME z");
  await client.series("CREATE RETENTION POLICY a ON u DURATION 9d REPLICATION 1");
  await client.write("m v=1 1");
  const before = await policies(client);
  const dropAll = "DROP DATABASE root.u/a, root.u/z";
  for (const statement of [
    "ALTER RETENTION POLICY z ON u DURATION 1d",
    "DROP RETENTION POLICY z ON u",
    "DROP DATABASE u",
    dropAll,
  ]) {
    await (statement === dropAll ? session.execute(statement) : client.series(statement));
    expect((await client.ask("SELECT v FROM m")).text).not.toContain("values");
    await undo(statement);
    expect(await policies(client)).toEqual(before);
    expect(await values(client)).toEqual([1]);
  }
  await session.execute(dropAll);
  await client.series("CREATE DATABASE u");
  expect(await undo(dropAll)).toContain('ALTER RETENTION POLICY "z" ON "u" DEFAULT');
});

it("a duration applies to all storage groups of a database that SQL has created", async () => {
  const client = new InfluxClient(cluster, "tree");
  for (const name of ["a", "b"]) await session.execute(`CREATE DATABASE root.tree.${name}`);
  await client.series("ALTER RETENTION POLICY autogen ON tree DURATION 1w");
  expect(await policies(client)).toEqual(["autogen 168h0m0s 168h0m0s 1 true"]);
  await expect(client.write("b v=1 1")).rejects.toThrow("points beyond retention policy");
});

it("a writer can create its database, but cannot set a duration or redirect others", async () => {
  await session.execute("CREATE USER writer 'correct-horse-42'");
  for (const path of ["root.own", "root.own/p", "root.other/p"])
    await session.execute(`GRANT USER writer PRIVILEGES INSERT_TIMESERIES ON ${path}`);
  await session.execute("GRANT USER writer PRIVILEGES SET_STORAGE_GROUP ON root.other/p");
  const writer = new InfluxClient(cluster, "own", basic("writer", "correct-horse-42"));
  await writer.series("CREATE DATABASE own WITH NAME p; CREATE DATABASE own; CREATE DATABASE other WITH NAME p");
  for (const statement of [
    "CREATE DATABASE own WITH DURATION 1d NAME p",
    "CREATE RETENTION POLICY p ON absent DURATION 1d REPLICATION 1",
    "ALTER RETENTION POLICY p ON own DURATION 1w",
    "ALTER RETENTION POLICY p ON other DEFAULT",
    "DROP RETENTION POLICY p ON own",
    "DROP RETENTION POLICY p ON absent",
  ])
    expect((await writer.ask(statement)).status, statement).toBe(403);
  expect(await policies(new InfluxClient(cluster, "own"))).toEqual(["p 0s 168h0m0s 1 true"]);
  expect(await policies(new InfluxClient(cluster, "other"))).toContain("autogen 0s 168h0m0s 1 true");
});

it("the audit log records who created a policy", async () => {
  const statement = "CREATE RETENTION POLICY p ON audited DURATION 1d REPLICATION 1 DEFAULT";
  await new InfluxClient(cluster, "audited").series(`CREATE DATABASE audited; ${statement}`);
  await eventually("the line is written", async () => {
    const lines = (await readFile(cluster.nodes[0]?.logFile ?? "", "utf8")).split("\n");
    return lines.some((line) => ["audit: deletes", '"user":"root"', statement].every((part) => line.includes(part)));
  });
});
