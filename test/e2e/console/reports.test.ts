/** The reports that the console polls, without a browser. The tests build on each other. */
import { addressOf, killNode, type LocalClusterState } from "@ringtide/cli";
import { connect, type DoctorReport, fetchRing, operate, type Session, tabletFromArrays } from "@ringtide/client";
import type { ConsoleReports, OperatorCommand } from "@ringtide/proto";
import { checksSpeed } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import {
  endTestCluster,
  filesEverywhere,
  ledAtHome,
  NO_TIMEOUTS,
  rpcAddresses,
  startTestCluster,
  statusOf,
} from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { runScript } from "../../support/scripts.ts";

type Name = keyof ConsoleReports;
const NAMES: readonly Name[] = ["cluster", "history", "tasks", "protocols", "usage", "queries"];
const HEADERS = { "ringtide-console": "1", "content-type": "application/json" };
const ROWS = { client: 1002, iotdb: 3, line: 2, sql: 1, rest: 4 };
const ALL_ROWS = Object.values(ROWS).reduce((sum, rows) => sum + rows);

let cluster: LocalClusterState;
let root: Session;

function nodeOf(number: number) {
  const node = cluster.nodes[number - 1];
  if (node === undefined) throw new Error(`there is no node ${number}`);
  return node;
}

function call(name: string, { node = 1, cookie = "" } = {}): Promise<Response> {
  return fetch(`http://${nodeOf(node).http}/console/${name}`, { headers: { ...HEADERS, cookie } });
}

/** For `expect.poll`, because a report is shared for a while, and a busy node may miss its turn in one. */
function report<N extends Name>(name: N, node = 1): () => Promise<ConsoleReports[N]> {
  return async () => {
    const response = await call(name, { node });
    const text = await response.text();
    if (!response.ok) throw new Error(`${name}: ${response.status} ${text}`);
    return JSON.parse(text) as ConsoleReports[N];
  };
}

function post(node: number, path: string, body: string, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(`http://${nodeOf(node).http}${path}`, { method: "POST", body, headers });
}

const nodetool = <T>(command: OperatorCommand) => operate<T>(addressOf(nodeOf(1).rpc), command);

async function rowsInHistory(node = 1): Promise<number> {
  const { rowsPerSecond, stepMs } = await report("history", node)();
  return Math.round(rowsPerSecond.reduce<number>((sum, rate) => sum + (rate ?? 0), 0) * (stepMs / 1000));
}

async function allRespond(): Promise<void> {
  const startedMs = performance.now();
  await Promise.all(NAMES.map((name) => expect.poll(report(name)).toBeDefined()));
  if (checksSpeed) expect(performance.now() - startedMs).toBeLessThan(2000);
}

/** Runs a command that a problem suggests. */
async function run(command = ""): Promise<void> {
  const [script = "", ...args] = command.replace(/^sbin\//, "").split(" ");
  expect(await runScript(script, args), command).toMatchObject({ code: 0 });
}

beforeAll(async () => {
  cluster = await startTestCluster();
  await ledAtHome(rpcAddresses(cluster));
  root = await connect({ addresses: [nodeOf(1).rpc], ...NO_TIMEOUTS });
});

afterAll(async () => {
  await root?.close();
  await endTestCluster(cluster);
});

it("counts the rows and refusals of each protocol on all nodes", async () => {
  const times = Array.from({ length: 1000 }, (_, i) => i);
  await root.insert(
    tabletFromArrays({ device: "root.a.d", times, columns: [{ name: "s", type: "DOUBLE", values: times }] }),
  );
  await root.execute("INSERT INTO root.a.e(time, s) VALUES (1, 1.5), (2, 2.5)");
  await expect(root.execute("INSERT INTO root.a.d(time, s) VALUES (1, 'text')")).rejects.toThrow();
  const iotdb = await IotdbClient.connect(nodeOf(2).iotdb ?? "");
  onTestFinished(() => iotdb.close());
  await iotdb.execute("INSERT INTO root.b.d(time, s) VALUES (1, 1), (2, 2), (3, 3)");
  await iotdb.execute("SELEKT");
  const sql = "INSERT INTO root.c.rest(time, s) VALUES (1, 1), (2, 2), (3, 3), (4, 4)";
  const responses = [
    await post(3, "/write?db=c&precision=ms", "m v=1 1\nm v=2 2"),
    await post(3, "/sql", "INSERT INTO root.c.d(time, s) VALUES (1, 1)"),
    await post(3, "/rest/v1/nonQuery", JSON.stringify({ sql }), { "content-type": "application/json" }),
  ];
  expect(responses.map(({ status }) => status)).toEqual([204, 200, 200]);
  await (await root.execute("SELECT count(s) FROM root.a.d")).toArray();

  const counts = async () => Object.fromEntries((await report("protocols")()).protocols.map((p) => [p.protocol, p]));
  await expect.poll(counts).toMatchObject({
    client: {
      points: ROWS.client,
      refused: [{ reason: "TYPE_MISMATCH", count: 1, node: 1, example: expect.stringContaining("root.a.d.s") }],
    },
    iotdb: { points: ROWS.iotdb, refused: [{ count: 1, node: 2 }] },
    line: { points: ROWS.line, refused: [] },
  });
  const ofNodetool = async () =>
    (await nodetool<ConsoleReports["protocols"]>({ do: "protocols" })).protocols.map(({ protocol }) => protocol).sort();
  await expect.poll(ofNodetool).toEqual(["line", "rest", "sql"]);
});

it("has the numbers of nodetool", async () => {
  await root.execute("FLUSH");
  await filesEverywhere(rpcAddresses(cluster));
  await expect
    .poll(async () => {
      const [status, ring] = [await statusOf([nodeOf(1).rpc]), await fetchRing(addressOf(nodeOf(1).rpc))];
      const { nodes, groups, slots, moves, problems } = await report("cluster", 2)();
      expect(problems).toEqual([]);
      expect(nodes).toMatchObject(status.nodes.map(({ replicas, leads }) => ({ replicas, leads })));
      expect(nodes).toMatchObject(
        status.nodes.map(({ node, fileBytes, version, host, clientPort }) => {
          return { node, fileBytes, release: version, address: `${host}:${clientPort}`, state: "up" };
        }),
      );
      expect(groups).toMatchObject(
        status.groups.map(({ group, leader, replicas }) => ({
          ...{ group, leader },
          replicas: replicas.map(({ node }) => ({ node, state: node === leader ? "leader" : "follower" })),
        })),
      );
      expect(slots).toBe(ring.slotStrategy.slotCount);
      expect(groups.slice(1).map((group) => group.slots.reduce((sum, [from, to]) => sum + to - from, 0))).toEqual(
        ring.groups.map((group) => group.slots),
      );
      expect(moves).toEqual(await nodetool({ do: "moves" }));
      const usage = await report("usage", 2)();
      expect(usage).toEqual(await nodetool({ do: "usage" }));
      const { sync, job } = await report("tasks", 2)();
      expect({ sync, job }).toEqual({ sync: await nodetool({ do: "sync" }), job: await nodetool({ do: "job" }) });
      return usage.storageGroups.reduce((sum, { points }) => sum + points, 0);
    })
    .toBe(ALL_ROWS);
});

it("shows the problems of doctor, with a command that solves them", async () => {
  await nodetool({ do: "pause", isPaused: true });
  const paused = ({ problems }: DoctorReport) => problems.find(({ problem }) => problem === "moves-paused");
  const problem = paused(await nodetool<DoctorReport>({ do: "doctor" }));
  await expect.poll(async () => paused(await report("cluster")())).toEqual(problem);
  await run(problem?.commands?.[0]);
  await expect.poll(report("cluster")).toMatchObject({ problems: [] });
});

it("requires the privilege MONITOR, also for a report that another user has just received", async () => {
  await root.execute("CREATE USER ann 'a long password'");
  const login = await post(1, "/console/login", JSON.stringify({ user: "ann", password: "a long password" }), HEADERS);
  const [cookie = ""] = login.headers.getSetCookie().map((header) => header.split(";")[0]);
  const statuses = () =>
    Promise.all(
      NAMES.map(async (name) => {
        await report(name)();
        return (await call(name, { cookie })).status;
      }),
    );
  expect(await statuses()).toEqual(NAMES.map(() => 403));
  await root.execute("GRANT USER ann PRIVILEGES MONITOR ON root");
  expect(await statuses()).toEqual(NAMES.map(() => 200));
  await root.execute("REVOKE USER ann PRIVILEGES MONITOR ON root");
  expect(await statuses()).toEqual(NAMES.map(() => 403));
});

it("has every row once in the history, on every node", async () => {
  for (const node of [1, 2, 3]) await expect.poll(() => rowsInHistory(node)).toBe(ALL_ROWS);
  const { queriesPerSecond, writeLatencyMs, queryLatencyMs, diskFreeBytes } = await report("history")();
  for (const values of [queriesPerSecond, writeLatencyMs, queryLatencyMs, diskFreeBytes]) {
    expect(values).toHaveLength(360);
    expect(values[0], "before the start").toBeNull();
    expect(Math.max(...values.map(Number))).toBeGreaterThan(0);
  }
});

it("says since when a node is silent, and reports on the others", async () => {
  const { pid } = nodeOf(3);
  process.kill(pid, "SIGSTOP");
  onTestFinished(() => void process.kill(pid, "SIGCONT"));
  await allRespond();
  await expect.poll(report("cluster")).toMatchObject({
    nodes: [{ state: "up" }, { state: "up" }, { state: "down" }],
    problems: expect.arrayContaining([expect.objectContaining({ problem: "node-down" })]),
  });
  const silentMs = async () => (await report("cluster")()).nodes[2]?.silentMs ?? Number.NaN;
  await expect.poll(silentMs).toBeGreaterThan(Math.max(1000, await silentMs()));
  await expect.poll(report("protocols")).toMatchObject({ silentNodes: [3] });
  await expect.poll(report("history")).toMatchObject({ missingNodes: [3] });
  await expect.poll(report("queries")).toMatchObject({ notes: [expect.stringContaining("node 3")] });
  await expect.poll(() => rowsInHistory(), { message: "the past of the silent node stays" }).toBe(ALL_ROWS);
  await allRespond();
});

it("says what to start when there is no majority", async () => {
  for (const node of [2, 3]) cluster = await killNode(cluster.directory, node);
  await allRespond();
  const noLeader = async () => (await report("cluster")()).problems.find(({ problem }) => problem === "no-leader");
  await expect.poll(noLeader).toMatchObject({
    problem: "no-leader",
    text: "the cluster has no majority and cannot accept writes: start node 2 on 127.0.0.1, node 3 on 127.0.0.1",
  });
  await allRespond();
  await run((await noLeader())?.commands?.[0]);
  await expect
    .poll(report("cluster"))
    .toMatchObject({ problems: [{ problem: "node-down" }, { problem: "under-replicated" }] });
  await expect.poll(() => rowsInHistory(), { message: "the past of the restarted node stays" }).toBe(ALL_ROWS);
});
