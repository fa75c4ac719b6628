import { readdirSync, utimesSync } from "node:fs";
import { type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { expect, it } from "vitest";
import { InfluxClient } from "../e2e/influxql/support.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { succeeded } from "../support/backups.ts";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { runScript } from "../support/scripts.ts";
import { wallClockOptions } from "../support/wall-clock.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { at } from "./support/tags.ts";

const DAY_MS = 86_400_000;
const ONE_REPLICA = ["--default_replica_num", "1"];

function rowCount({ rpc }: NodeProcess): Promise<number> {
  return at(rpc, async (session) => (await (await session.execute("SELECT s FROM root.g.d")).toArray()).length);
}

async function problemsAt({ rpc }: NodeProcess): Promise<string[]> {
  const { problems } = await operate<DoctorReport>(parseAddress(rpc), { do: "doctor" });
  return problems.map(({ problem }) => problem);
}

it("the first start on directories of version f7d665ff doubts clocks that are a year ahead of their files", async () => {
  const { programs, nodes } = await releasedNodes("f7d665ff");
  const [first, second] = nodes as [NodeProcess, NodeProcess];
  const lastRun = new Date(Date.now() - 365 * DAY_MS);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const session = await (await programs.client()).connect({ addresses: [first.rpc], ...NO_TIMEOUTS });
  await session.execute(`INSERT INTO root.g.d(time, s) VALUES (${lastRun.getTime()}, 1)`);
  await session.execute(`SET TTL TO root.g ${DAY_MS}`);
  await session.close();
  await Promise.all(nodes.map((node) => node.kill()));
  for (const { dataDirectory } of nodes.map(({ spec }) => spec))
    for (const name of readdirSync(dataDirectory)) utimesSync(`${dataDirectory}/${name}`, lastRun, lastRun);

  await Promise.all(nodes.map((node) => node.startAs("today")));
  await expect.poll(() => problemsAt(first)).toContain("time-untrusted");
  expect(await rowCount(first)).toBe(1);
  await operate(parseAddress(second.rpc), { do: "confirmTime", date: new Date().toISOString().slice(0, 10) });
  await expect.poll(() => problemsAt(first)).not.toContain("time-untrusted");
  expect(await rowCount(first)).toBe(0);
});

it("a continuous query of version f7d665ff counts the late rows that a longer TTL admits after the upgrade", async () => {
  const [node] = (await releasedNodes("f7d665ff", 1)).nodes as [NodeProcess];
  const influx = new InfluxClient(`http://${node.http}`, "plant");
  const write = async (ageMs: number): Promise<void> => {
    const body = `m v=1 ${Date.now() - ageMs}`;
    const response = await fetch(`http://${node.http}/write?db=plant&precision=ms`, { method: "POST", body });
    expect(response.status).toBe(204);
  };
  const results = () => influx.rows("SELECT * FROM n");
  await node.startAs("released", ONE_REPLICA);
  await influx.rows("CREATE DATABASE plant WITH DURATION 2d NAME raw");
  await influx.rows(
    "CREATE CONTINUOUS QUERY q ON plant RESAMPLE EVERY 1s FOR 5d BEGIN SELECT sum(v) INTO n FROM m GROUP BY time(1h) END",
  );
  await node.stop();

  await node.startAs("today", ONE_REPLICA);
  // A device that exists when the upgrade completes has no repairs before its first point.
  await node.prints("tracking changes");
  await write(0);
  await expect.poll(results).toHaveLength(1);
  await influx.rows("ALTER RETENTION POLICY raw ON plant DURATION 9d");
  await write(3 * DAY_MS);
  await write(DAY_MS);
  await expect.poll(results).toHaveLength(3);
});

it("a console login of version f7d665ff survives boots in 1970 and ten years ahead", async () => {
  const [node] = (await releasedNodes("f7d665ff", 1)).nodes as [NodeProcess];
  const headers = { "ringtide-console": "1", connection: "close" };
  const post = (path: string, body: string) => fetch(`http://${node.http}${path}`, { method: "POST", body, headers });
  await node.startAs("released", ONE_REPLICA);
  await post("/sql", "ALTER USER root SET PASSWORD 'a long password'");
  const login = await post("/console/login", JSON.stringify({ user: "root", password: "a long password" }));
  const cookie = login.headers.get("set-cookie")?.split(";")[0] ?? "";
  expect(cookie).not.toBe("");
  for (const wallMs of [DAY_MS, Date.now() + 3650 * DAY_MS]) {
    await node.stop();
    node.startWith({ args: ONE_REPLICA, environment: { NODE_OPTIONS: wallClockOptions(wallMs) } });
    await node.prints("ready: clients on");
    const session = await fetch(`http://${node.http}/console/session`, { headers: { ...headers, cookie } });
    expect(await session.json()).toMatchObject({ login: { user: "root" } });
  }
});

it(`a backup that ${PREVIOUS.number} dated in the future is reported, and replaced after the upgrade`, async () => {
  const { nodes, home } = await releasedNodes(PREVIOUS.commit, 1);
  const [node] = nodes as [NodeProcess];
  const backUp = () => succeeded(runScript("backup.sh", ["--to", `${home}/store`, "-h", node.rpc]));
  const environment = { NODE_OPTIONS: wallClockOptions(Date.now() + 365 * DAY_MS) };
  node.startWith({ version: "released", args: ONE_REPLICA, environment });
  await node.prints("ready: clients on");
  await backUp();
  await node.stop();

  await node.startAs("today", ONE_REPLICA);
  expect(await problemsAt(node)).toContain("backup-old");
  await backUp();
  expect(await problemsAt(node)).not.toContain("backup-old");
});
