import { writeFileSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { amount, checksSpeed, eventually, letTimePass, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript, Script } from "../../support/scripts.ts";

/* Tests sync end to end, with a real source cluster (`edge`), target cluster (`centre`) and sync client. */

const scripts: Script[] = [];
const sessions: Session[] = [];
let source: LocalClusterState;
let target: LocalClusterState;
let from: Session;
let to: Session;

beforeAll(async () => {
  [source, target] = await Promise.all([
    startTestCluster({ nodes: 1 }),
    startTestCluster({ nodes: 3, flags: { cluster_name: "centre" } }),
  ]);
  from = await connect({ addresses: source.nodes.map(({ rpc }) => rpc) });
  to = await connect({ addresses: target.nodes.map(({ rpc }) => rpc) });
  sessions.push(from, to);
});
afterEach(async () => {
  for (const script of scripts.splice(0)) await script.end();
});
afterAll(async () => {
  for (const session of sessions) await session.close();
  await Promise.all([source, target].map(endTestCluster));
});

/** The path in the target cluster under which all synced rows are stored. */
const TARGET = ["--target_path", "root.f7"];

function startClient(...flags: string[]): Script {
  const { host, port } = addressOf(target.nodes[0]?.sync ?? "");
  const own = ["--data_dirs", source.nodes[0]?.dataDirectory ?? "", "--home", source.directory];
  const script = new Script("start-sync-client.sh", [
    ...own,
    "--server_ip",
    host,
    "--server_port",
    `${port}`,
    ...flags,
  ]);
  scripts.push(script);
  return script;
}

async function rowsOf(session: Session, path: string) {
  return (await (await session.execute(`SELECT * FROM ${path}`)).toArray()).map(({ time, values }) => [
    time,
    ...values,
  ]);
}

it("rows reach the target after one period, without a FLUSH", async () => {
  await from.execute("INSERT INTO root.line1.m1(time, s, t) VALUES (1, 1.5, 'a'), (2, 2.5, NULL)");
  const client = startClient("--sync_period_in_second", "1", ...TARGET);
  const arrived = async () => (await rowsOf(to, "root.f7.line1.m1").catch(() => [])).length === 2;
  await eventually(`two rows: ${client.err}`, arrived);
  expect(await rowsOf(to, "root.f7.line1.m1")).toEqual(await rowsOf(from, "root.line1.m1"));
  await from.execute("DELETE FROM root.line1.m1.t WHERE time = 1");
  await from.execute("INSERT INTO root.line1.m1(time, s) VALUES (3, 3.5)");
  await eventually("the third row", async () => (await rowsOf(to, "root.f7.line1.m1")).length === 3);
  expect(await rowsOf(to, "root.f7.line1.m1")).toEqual(await rowsOf(from, "root.line1.m1"));
  process.kill(client.child.pid ?? 0, "SIGTERM");
  expect(await client.finished()).toMatchObject({ code: 0 });
});

it("keeps its rows while the target is read-only, and sends them afterward", async () => {
  await from.execute("INSERT INTO root.line1.held(time, s) VALUES (1, 1.5)");
  await to.execute("SET SYSTEM TO READONLY");
  const client = startClient("--sync_period_in_second", "1", ...TARGET);
  try {
    await eventually("the centre refuses", async () => `${client.out}${client.err}`.includes("read-only"));
    expect(await rowsOf(to, "root.f7.line1.held")).toEqual([]);
  } finally {
    await to.execute("SET SYSTEM TO WRITABLE");
  }
  await eventually("the row arrives", async () => (await rowsOf(to, "root.f7.line1.held")).length === 1);
});

it("shows the source cluster's operators why it cannot send", async () => {
  await to.execute("CREATE USER wary 'right-7'");
  const password = `${source.directory}/wrong`;
  writeFileSync(password, "wrong-7\n", { mode: 0o600 });
  const shown = async () => {
    const { host, port } = addressOf(source.nodes[0]?.rpc ?? "");
    return (await runScript("nodetool.sh", ["-h", host, "-p", `${port}`, "sync"])).out;
  };
  const stranger = startClient(
    ...TARGET,
    "--sync_period_in_second",
    "1",
    "--user",
    "wary",
    "--password_file",
    password,
  );
  await eventually("the node knows", async () => (await shown()).includes("UNAUTHENTICATED: "));
  await stranger.end();
  startClient(...TARGET, "--sync_period_in_second", "1");
  await eventually("all is well", async () => !(await shown()).includes("cannot send"));
});

it("delivers every row once although the sync client is killed repeatedly", async () => {
  const [devices, rows] = [40, 20_000];
  const times = Array.from({ length: rows }, (_, i) => i);
  for (let d = 0; d < devices; d++) {
    const values = times.map((time) => Math.sin(time * (d + 1)));
    await from.insert(
      tabletFromArrays({ device: `root.line2.d${d}`, times, columns: [{ name: "s", type: "DOUBLE", values }] }),
    );
  }
  const counts = async (session: Session, path: string) => {
    const answer = await session.execute(`SELECT count(s), max_value(s) FROM ${path}.*`);
    return (await answer.toArray()).map(({ values }) => values);
  };
  const rowsAtTarget = async () => {
    const [row] = await (await to.execute("SELECT count(s) FROM root.f7.line2.*")).toArray();
    return (row?.values ?? []).reduce<number>((sum, count) => sum + Number(count), 0);
  };
  const random = new SeededRandom(SEED);
  for (let kill = 0; kill < amount(3, 8); kill++) {
    const before = await rowsAtTarget();
    // At this rate all rows take more than 10 s, so the kill interrupts the transfer.
    const client = startClient(...TARGET, "--max_bytes_per_second", "400000");
    await eventually("more rows arrive", async () => before === devices * rows || (await rowsAtTarget()) > before);
    await letTimePass(random.below(300));
    client.child.kill("SIGKILL");
    const { code, err } = await client.finished();
    expect(code, err).toBe(null);
    if (checksSpeed && kill < 2) expect(await rowsAtTarget()).toBeLessThan(devices * rows);
  }
  expect(await startClient(...TARGET, "--once").finished()).toMatchObject({ code: 0 });
  expect(await counts(to, "root.f7.line2"), `SEED=${SEED}`).toEqual(await counts(from, "root.line2"));
});

it("--verify reports whether both clusters have the same data, and what differs", async () => {
  await from.execute("INSERT INTO root.line3.m1(time, s, t) VALUES (1, 1.5, 'a'), (2, 2.5, 'b')");
  await from.execute("INSERT INTO root.line7.m1(time, s) VALUES (1, 1.5)");
  const verify = (...flags: string[]) => startClient(...TARGET, "--verify", ...flags).finished();
  expect(await verify()).toMatchObject({ code: 0, out: "", err: expect.stringContaining("equal: ") });
  await to.execute("DELETE FROM root.f7.line3.m1.s WHERE time = 2");
  expect(await verify("root.line3")).toMatchObject({
    code: 1,
    out: "root.line3.m1.s 1970-01-01: here 2 rows, 1.5 to 2.5, sum 4; there 1 rows, 1.5 to 1.5, sum 1.5\n",
  });
  expect(await verify("root.line7")).toMatchObject({ code: 0 });
  expect(await verify("root.lin1")).toMatchObject({ code: 2, err: expect.stringContaining("PATH_NOT_FOUND") });
  await to.execute("CREATE USER blind 'blind-7'");
  for (const privilege of ["INSERT_TIMESERIES", "CREATE_TIMESERIES", "SET_STORAGE_GROUP", "DELETE_TIMESERIES"])
    await to.execute(`GRANT USER blind PRIVILEGES ${privilege} ON root.f7`);
  const password = `${source.directory}/password`;
  writeFileSync(password, "blind-7\n", { mode: 0o600 });
  expect(await verify("--user", "blind", "--password_file", password)).toMatchObject({
    code: 2,
    err: expect.stringContaining("READ_TIMESERIES"),
  });
});

it("skips a series whose type differs in the target, and sends it on --resend", async () => {
  await to.execute("SET STORAGE GROUP TO root.f7.line4");
  await to.execute("CREATE TIMESERIES root.f7.line4.m1.s WITH DATATYPE=TEXT");
  await from.execute("INSERT INTO root.line4.m1(time, s, t) VALUES (1, 1.5, 'a'), (2, 2.5, 'b'), (3, 3.5, 'c')");
  const once = (...flags: string[]) => startClient(...TARGET, ...flags).finished();
  expect(await once("--once")).toMatchObject({ code: 1, err: expect.stringContaining("path: root.line4.m1.s") });
  expect(await rowsOf(to, "root.f7.line4.m1")).toEqual([
    [1, null, "a"],
    [2, null, "b"],
    [3, null, "c"],
  ]);
  await to.execute("DELETE TIMESERIES root.f7.line4.m1.s");
  const resent = await once("--resend", "root.line4.m1.s", "-st", "1970-01-01T00:00:00.002Z");
  expect(resent).toMatchObject({ code: 0, err: expect.stringContaining("2 rows delivered") });
  expect((await rowsOf(to, "root.f7.line4.m1")).map(([, s]) => s)).toEqual([null, 2.5, 3.5]);
});
