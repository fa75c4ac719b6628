import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/** Tests users and privileges with IoTDB clients, which keep one session per connection. */

let state: LocalClusterState | undefined;
let root: Session;
const node = () => state?.nodes[0];

beforeAll(async () => {
  // The node retries an insert beyond the user's limit until the write timeout, and the last test waits for that.
  const flags = { max_statements_per_user: "2", write_operation_timeout_ms: "10000" };
  state = await startTestCluster({ nodes: 1, flags });
  root = await connect({ addresses: [node()?.rpc ?? ""], user: "root", password: "root" });
  await root.execute("INSERT INTO root.a.d(time, s) VALUES (1, 1)");
});

afterAll(async () => {
  await root.close();
  await endTestCluster(state);
});

async function newUser(user: string): Promise<IotdbClient> {
  await root.execute(`CREATE USER ${user} 'secret'`);
  return as(user);
}

const as = (user: string) => IotdbClient.connect(node()?.iotdb ?? "", "V_0_13", { user, password: "secret" });

it("a node keeps running when clients of a dropped user disconnect, and does not log them in again", async () => {
  const [asking, leaving] = [await newUser("asking"), await newUser("leaving")];
  await root.execute("DROP USER asking");
  await root.execute("DROP USER leaving");
  for (let i = 0; i < 3; i++) expect((await asking.execute("SHOW VERSION")).status.code).toBe(601);
  asking.close();
  leaving.close();
  await new Promise((resolve) => leaving.socket.once("close", resolve));
  expect((await (await newUser("next")).execute("SHOW VERSION")).status.code).toBe(200);
  const logInsOf = (user: string) =>
    readFileSync(node()?.logFile ?? "", "utf8")
      .split("\n")
      .filter((line) => line.includes("audit: log-in") && line.includes(`"${user}"`));
  await eventually("the last log-in is in the log", () => logInsOf("next").length > 0);
  expect(logInsOf("asking")).toHaveLength(1);
});

it("lists are answers to queries", async () => {
  const client = await newUser("lister");
  const request = { sql: "LIST PRIVILEGES USER lister", statement: 1n, fetchSize: 10 };
  expect((await client.call("executeQueryStatement", { request })).columns).toEqual(["role", "privilege"]);
  expect((await client.call("executeUpdateStatement", { request })).status.code).toBe(400);
  client.close();
});

it("privileges are granted and listed in the words and columns of release 2", async () => {
  await newUser("later").then((client) => client.close());
  const client = await IotdbClient.connect(node()?.iotdb ?? "", "V_1_0");
  const ask = async (sql: string) => {
    const answer = await client.execute(sql);
    expect([sql, answer.status.code]).toEqual([sql, 200]);
    return answer;
  };
  await ask("GRANT READ, WRITE_SCHEMA ON root.ln.** TO USER later");
  await ask("GRANT MAINTAIN ON root.** TO USER later");
  const listed = await ask("LIST PRIVILEGES OF USER later");
  expect(listed.columns).toEqual(["Role", "Scope", "Privileges", "GrantOption"]);
  const [, scopes, names] = (listed.rows?.values ?? []).map((bytes) => Buffer.from(bytes).toString());
  expect(scopes?.match(/root[.a-z*]*/g)).toEqual(["root.ln.**", "root.ln.**", "root.ln.**"]);
  expect(names?.match(/[A-Z_]+/g)).toEqual(["MAINTAIN", "READ_DATA", "READ_SCHEMA", "WRITE_SCHEMA"]);
  await ask("REVOKE ALL ON root.** FROM USER later");
  await ask("REVOKE MAINTAIN ON root.** FROM USER later");
  expect((await ask("LIST PRIVILEGES OF USER later")).rows?.times).toHaveLength(0);
  expect([(await ask("LIST USER")).columns, (await ask("LIST ROLE")).columns]).toEqual([["User"], ["Role"]]);
  client.close();
});

it("a rejected part of a request does not block the other parts", async () => {
  const client = await newUser("writer");
  await root.execute("GRANT USER writer PRIVILEGES INSERT_TIMESERIES ON root.a");
  const codesOf = ({ parts }: { readonly parts?: readonly { readonly code: number }[] | undefined }) =>
    parts?.map(({ code }) => code);
  const statements = ["b", "a"].map((group) => `INSERT INTO root.${group}.d(time, s) VALUES (7, 7)`);
  expect(codesOf(await client.call("executeBatchStatement", { request: { statements } }))).toEqual([602, 200]);
  const records = { devices: ["root.a.d", "root.b.d"], measurements: [["s"], ["s"]], values: [["8"], ["8"]] };
  const request = { ...records, times: [8n, 8n] };
  expect(codesOf(await client.call("insertStringRecords", { request }))).toEqual([200, 602]);
  expect(await (await root.execute("SELECT s FROM root.a.d WHERE time > 1")).toArray()).toHaveLength(2);
  client.close();
});

it("inserts and open results count toward the same statement limit per user", async () => {
  const client = await newUser("busy");
  await root.execute("GRANT USER busy PRIVILEGES INSERT_TIMESERIES, READ_TIMESERIES ON root.a");
  const open = async () => {
    const request = { sql: "SELECT s FROM root.a.d", statement: 1n, fetchSize: 1 };
    return (await client.call("executeStatement", { request })).query;
  };
  const insert = async () => {
    const request = { device: "root.a.d", measurements: ["s"], values: ["1"], time: 9n };
    return (await client.call("insertStringRecord", { request })).code;
  };
  expect(await insert()).toBe(200);
  await open();
  const query = await open();
  expect(await insert()).toBe(413);
  await client.call("closeOperation", { request: { query } });
  expect([await insert(), await insert()]).toEqual([200, 200]);
  client.close();
});
