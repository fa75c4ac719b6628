import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp, rpcAddresses } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Tests that a user who may read only some series sees the cluster as if it had no others. */

const PASSWORD = "secret";

let state: LocalClusterState | undefined;
let root: Session;
let ann: Session;

const at = (node: number) => state?.nodes[node];

async function as(user: string, password = PASSWORD): Promise<Session> {
  return connect({ addresses: state === undefined ? [] : rpcAddresses(state), user, password });
}

/** Waits until all nodes have the same privileges: a session may use any node. */
const replicated = () => caughtUp(state === undefined ? [] : rpcAddresses(state));

beforeAll(async () => {
  state = await sharedCluster();
  root = await as("root", "root");
  for (const device of ["root.pay.eu.d1", "root.pay.eu.d2", "root.pay.us.d1", "root.hidden.eu.d1", "root.open.d1"])
    await root.execute(`INSERT INTO ${device}(time, s, t) VALUES (1, 1, 2), (2, 3, 4)`);
  await root.execute("SET TTL TO root.hidden 9000000000000");
  await root.execute(`CREATE USER ann '${PASSWORD}'`);
  await root.execute("GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.pay.eu, root.pay.us.d1.s");
  await root.execute("CREATE ROLE guests");
  await root.execute("GRANT ROLE guests PRIVILEGES READ_TIMESERIES ON root.open");
  await root.execute("GRANT guests TO ann");
  await replicated();
  ann = await as("ann");
});

afterAll(async () => {
  await ann?.close();
  await root?.close();
});

const textsOf = async (session: Session, sql: string): Promise<string[]> => {
  const rows = await (await session.execute(sql)).toArray();
  return rows.map((row) => String(row.values[0]));
};

const columnsOf = async (sql: string) => (await ann.execute(sql)).columns.map(({ name }) => name);

describe("a user who may read only some series", () => {
  it.each<[string, readonly string[]]>([
    ["SHOW DATABASES", ["root.open", "root.pay"]],
    ["SHOW DATABASES root.p*", ["root.pay"]],
    ["COUNT DATABASES", ["2"]],
    ["SHOW CHILD PATHS root", ["root.open", "root.pay"]],
    ["SHOW CHILD PATHS root.pay", ["root.pay.eu", "root.pay.us"]],
    ["SHOW CHILD PATHS root.pay.us.d1", ["root.pay.us.d1.s"]],
    ["SHOW CHILD NODES root.*", ["d1", "eu", "us"]],
    ["SHOW DEVICES", ["root.open.d1", "root.pay.eu.d1", "root.pay.eu.d2", "root.pay.us.d1"]],
    ["SHOW DEVICES root.pay LIMIT 1 OFFSET 2", ["root.pay.us.d1"]],
    ["SHOW TIMESERIES root.*.*.d1.s", ["root.pay.eu.d1.s", "root.pay.us.d1.s"]],
    ["SHOW TIMESERIES root.pay.us", ["root.pay.us.d1.s"]],
    ["SHOW TIMESERIES LIMIT 2 OFFSET 1", ["root.open.d1.t", "root.pay.eu.d1.s"]],
    ["COUNT TIMESERIES", ["7"]],
    ["COUNT TIMESERIES root.** GROUP BY LEVEL = 1", ["root.open", "root.pay"]],
    ["COUNT DEVICES", ["4"]],
    ["COUNT NODES root LEVEL = 2", ["3"]],
    ["SHOW ALL TTL", ["root.open", "root.pay"]],
  ])("sees only those in %s", async (sql, expected) => {
    expect(await textsOf(ann, sql)).toEqual(expected);
  });

  it("gets only those from wildcards in SELECT", async () => {
    const found = ["root.open.d1.s", "root.pay.eu.d1.s", "root.pay.eu.d2.s", "root.pay.us.d1.s"];
    expect(await columnsOf("SELECT s FROM root.**")).toEqual(found);
    expect(await columnsOf("SELECT * FROM root.pay.us")).toEqual(["root.pay.us.d1.s"]);
    expect(await textsOf(ann, "SELECT LAST s FROM root.**")).toHaveLength(4);
    expect(await columnsOf("SELECT count(s) FROM root.**")).toHaveLength(4);
    const sums = await ann.execute("SELECT sum(s) FROM root.** GROUP BY LEVEL = 1");
    expect(await sums.toArray()).toMatchObject([{ values: [4, 12] }]);
    const devices = await textsOf(ann, "SELECT s, t FROM root.** ALIGN BY DEVICE");
    expect([...new Set(devices)]).not.toContain("root.hidden.eu.d1");
  });

  it("cannot learn about the others by filtering on them", async () => {
    const rows = async (sql: string) => (await (await ann.execute(sql)).toArray()).length;
    expect(await rows("SELECT s FROM root.pay.us.* WHERE t > 3 ALIGN BY DEVICE").catch(() => 0)).toBe(0);
    await expect(ann.execute("SELECT s FROM root.pay.eu.d1 WHERE root.hidden.eu.d1.s > 0")).rejects.toMatchObject({
      code: "NO_PERMISSION",
    });
  });

  it("gets a note that the result is filtered, which reveals no hidden names", async () => {
    const { notes } = await ann.execute("SHOW TIMESERIES");
    expect(notes.join()).toMatch(/ann may read/);
    expect((await root.execute("SHOW TIMESERIES")).notes).toEqual([]);
    expect((await ann.execute("SHOW TIMESERIES root.pay.eu")).notes).toEqual([]);
    for (const sql of ["SHOW TIMESERIES root.*.hiden", "SELECT * FROM root.hiden*", "SHOW DEVICES root.pay.us.d1.*"])
      expect(((await ann.execute(sql)).notes ?? []).join()).not.toMatch(/hidden|d1\.t/);
  });

  it("is denied an explicit path without the privilege, whether it exists or not", async () => {
    for (const path of ["root.hidden.eu.d1", "root.none.d1", "root.pay.us.d1"])
      await expect(ann.execute(`SELECT t FROM ${path}`)).rejects.toMatchObject({ code: "NO_PERMISSION" });
    for (const sql of ["SHOW TIMESERIES root.hidden", "COUNT DEVICES root.none", "SELECT * FROM root.hidden"])
      await expect(ann.execute(sql)).rejects.toMatchObject({ code: "NO_PERMISSION" });
  });

  it("still needs the privilege on everything that a statement changes", async () => {
    await root.execute("GRANT USER ann PRIVILEGES DELETE_TIMESERIES, DELETE_STORAGE_GROUP ON root.pay.eu");
    for (const sql of ["DELETE FROM root.pay.*.d1.s", "DELETE TIMESERIES root.**", "DELETE DATABASE root.*"])
      await expect(ann.execute(sql)).rejects.toMatchObject({ code: "NO_PERMISSION" });
    expect(await textsOf(root, "COUNT TIMESERIES")).toEqual(["10"]);
  });

  it("loses a privilege that is revoked while a result is open", async () => {
    await root.execute(`CREATE USER bob '${PASSWORD}'`);
    await root.execute("GRANT USER bob PRIVILEGES READ_TIMESERIES ON root.pay, root.open");
    await replicated();
    const bob = await as("bob");
    const batches = (await bob.execute("SELECT * FROM root.**")).batches();
    await root.execute("REVOKE USER bob PRIVILEGES READ_TIMESERIES ON root.pay");
    await replicated();
    expect(await columnsOf("SHOW DATABASES")).toHaveLength(1);
    expect(await textsOf(bob, "SHOW DATABASES")).toEqual(["root.open"]);
    await batches.return(undefined);
    await bob.close();
  });
});

it.each<[string | undefined, ...string[]]>([
  [undefined, "SHOW STORAGE GROUP", "SELECT * FROM root", "SHOW CHILD PATHS root"],
  ["V_0_13", "SHOW STORAGE GROUP", "SELECT s FROM root.**", "SHOW CHILD PATHS root"],
  ["V_1_0", "SHOW DATABASES", "SELECT s FROM root.**", "SHOW CHILD PATHS root"],
])("sees only those through an IoTDB client (%s)", async (version, ...statements) => {
  const client = await IotdbClient.connect(at(1)?.iotdb ?? "", version, { user: "ann", password: PASSWORD });
  for (const sql of [...statements, "SHOW TIMESERIES", "SHOW DEVICES", "COUNT TIMESERIES root.**", "SHOW ALL TTL"]) {
    const answer = await client.execute(sql);
    expect([sql, answer.status.code]).toEqual([sql, 200]);
    const text = [...(answer.columns ?? []), ...(answer.rows?.values ?? []).map((bytes) => Buffer.from(bytes))].join();
    expect(text).not.toContain("hidden");
    if (!sql.startsWith("COUNT")) expect(text).toContain("pay");
  }
  for (const type of ["ALL_COLUMNS", "METADATA_IN_JSON"]) {
    const { status, ...metadata } = await client.call("fetchMetadata", { request: { type, path: "root.**" } });
    const text = JSON.stringify(metadata);
    expect([status.code, text.includes("pay"), text.includes("hidden")]).toEqual([200, true, false]);
  }
  client.close();
});
