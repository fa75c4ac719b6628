import { readFileSync } from "node:fs";
import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, fetchStatus, operate, type Session, tabletFromArrays } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { checksSpeed, eventually, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/** Tests how an open cluster starts to require passwords, and what happens to sessions that are already logged in. */

/** How long a change to users may take to reach the other nodes. The manual promises an immediate effect. */
const AT_ONCE = { limitMs: checksSpeed ? 5000 : undefined };

let state: LocalClusterState | undefined;
const addresses = () => (state === undefined ? [] : rpcAddresses(state));
const sessions: Session[] = [];

async function as(user: string, password: string, node = 0): Promise<Session> {
  const session = await connect({ addresses: [addresses()[node] ?? ""], user, password });
  sessions.push(session);
  return session;
}

beforeAll(async () => {
  state = await startTestCluster();
});

afterAll(async () => {
  for (const session of sessions) await session.close();
  await endTestCluster(state);
});

it("an open cluster accepts all callers, and each node knows a new user immediately", async () => {
  const nobody = await as("", "");
  await nobody.execute("INSERT INTO root.open.d(time, s) VALUES (1, 1)");
  await nobody.execute("CREATE USER \"O'Brien\" 'p\"w\\'1'");
  await nobody.execute("CREATE USER 张伟 '密码密码'");
  await nobody.execute("GRANT USER 张伟 PRIVILEGES READ_TIMESERIES, INSERT_TIMESERIES ON root.open.**");
  // A node waits only 1 s for the leader before it relies on its own list of users.
  if (!checksSpeed) await caughtUp(addresses());
  for (const node of [1, 2]) {
    const reader = await as("张伟", "密码密码", node);
    expect(await (await reader.execute("SELECT s FROM root.open.d")).toArray()).toHaveLength(1);
    await expect(reader.execute("SELECT s FROM root.other.d")).rejects.toMatchObject({ code: "NO_PERMISSION" });
    const other = await as("O'Brien", "p\"w'1", node);
    await expect(other.execute("SELECT s FROM root.open.d")).rejects.toMatchObject({ code: "NO_PERMISSION" });
    await expect(as("O'Brien", "wrong", node)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  }
});

/** Writes more rows than can be buffered for a client that does not read. */
async function writeMuch(session: Session): Promise<void> {
  const random = new SeededRandom(SEED);
  const rows = 20_000;
  for (let part = 0; part < 60; part++) {
    const times = BigInt64Array.from({ length: rows }, (_, i) => BigInt(part * rows + i));
    const values = Float64Array.from({ length: rows }, () => random.unit());
    await session.insert(
      tabletFromArrays({ device: "root.open.much", times, columns: [{ name: "s", type: "DOUBLE", values }] }),
    );
  }
}

it("a query fails when its user loses the privilege, and a dropped user is rejected immediately", async () => {
  const root = await as("root", "root");
  await root.execute("CREATE USER reader 'secret'");
  await root.execute("GRANT USER reader PRIVILEGES READ_TIMESERIES ON root.open");
  await writeMuch(root);
  const reader = await as("reader", "secret", 1);
  const result = await reader.execute("SELECT s FROM root.open.much");
  const batches = result.batches();
  await batches.next();
  await root.execute("REVOKE USER reader PRIVILEGES READ_TIMESERIES ON root.open");
  // Otherwise the query could finish before its node has applied the REVOKE.
  await caughtUp(addresses());
  const readOn = async () => {
    while (!(await batches.next()).done);
  };
  await expect(readOn()).rejects.toMatchObject({ code: "NO_PERMISSION" });
  await root.execute("DROP USER reader");
  await eventually(
    "the user is gone at the other node",
    async () => {
      const code = await reader.execute("SHOW VERSION").then(
        () => "",
        (error: { code: string }) => error.code,
      );
      return code === "UNAUTHENTICATED";
    },
    AT_ONCE,
  );
});

it("setting root's password makes all ports of all nodes require a login", async () => {
  const nobody = await as("", "", 1);
  const app = await as("张伟", "密码密码", 2);
  const root = await as("root", "root");
  await root.execute("ALTER USER root SET PASSWORD 'only mine'");
  await root.execute("SHOW STORAGE GROUP");
  await eventually(
    "every node has heard of it",
    async () => {
      const answers = await Promise.allSettled(addresses().map((address) => fetchStatus(addressOf(address))));
      return answers.every((answer) => answer.status === "rejected" && hasCode(answer.reason, "UNAUTHENTICATED"));
    },
    AT_ONCE,
  );
  await expect(nobody.execute("SHOW VERSION")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await app.execute("INSERT INTO root.open.d(time, s) VALUES (2, 2)");
  for (const [i, address] of addresses().entries()) {
    const at = addressOf(address);
    await expect(as("", "", i)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    await expect(as("root", "root", i)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    await expect(operate(at, { do: "groups" })).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    await fetchStatus(at, { user: "root", password: "only mine" });
    await expect(IotdbClient.connect(state?.nodes[i]?.iotdb ?? "")).rejects.toThrow("Authentication failed");
    const page = (path: string) => fetch(`http://${at.host}:${at.port + 1}${path}`).then(({ status }) => status);
    expect([await page("/metrics"), await page("/health"), await page("/ready")]).toEqual([401, 200, 200]);
  }
});

it("the owner of the data directory can reset a lost password", async () => {
  const node = state?.nodes[2];
  const key = readFileSync(join(node?.dataDirectory ?? "", "owner-key"), "utf8").trim();
  const owner = await as("root", key, 2);
  await owner.execute("ALTER USER root SET PASSWORD 'found again'");
  await expect
    .poll(() => fetchStatus(addressOf(addresses()[0] ?? ""), { user: "root", password: "found again" }))
    .toBeDefined();
  await (await as("root", "found again", 0)).execute("SHOW STORAGE GROUP");
});

it("the audit log has one line per event, whatever its texts contain, and never a password", async () => {
  const root = await as("root", "found again");
  await expect(as('x\n{"message":"audit: log-in"}', "guess 1")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  const orders = [{ do: "verify" }, { do: "beginJob", kind: "partial" }] as const;
  for (const order of orders) {
    const refused = operate(addressOf(addresses()[0] ?? ""), order, { user: "张伟", password: "密码密码" });
    await expect(refused).rejects.toMatchObject({ code: "NO_PERMISSION" });
  }
  await root.execute("DELETE FROM root.open.d.s WHERE time < 2 -- \u001b[31m");
  const log = () => readFileSync(state?.nodes[0]?.logFile ?? "", "utf8");
  await eventually("the lines are written", async () => log().includes("audit: deletes"));
  const lines = log()
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line) as Record<string, unknown>)
    .filter(({ message }) => String(message).startsWith("audit:"));
  const found = (message: string, fields: object) =>
    expect(lines).toContainEqual(expect.objectContaining({ message, ...fields }));
  found("audit: log-in refused", { user: 'x\n{"message":"audit: log-in"}', door: "cluster_rpc_port" });
  for (const order of orders)
    found("audit: refused", { user: "张伟", what: expect.stringContaining(JSON.stringify(order)) as string });
  found("audit: deletes", { user: "root", what: "DELETE FROM root.open.d.s WHERE time < 2 -- \u001b[31m" });
  found("audit: users changed", { what: expect.stringMatching(/^ALTER USER root SET PASSWORD/) as string });
  for (const secret of ["only mine", "found again", "guess 1", "密码密码"]) expect(log()).not.toContain(secret);
});
