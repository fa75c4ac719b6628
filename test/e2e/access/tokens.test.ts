import { writeFileSync } from "node:fs";
import { addressOf, type LocalClusterState, type LocalNode } from "@ringtide/cli";
import { connect, fetchStatus, type Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { checksSpeed, eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { startReceiver } from "../../support/alert-receiver.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import { filesWith } from "../../support/files-with.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { Publisher, publishAs } from "../../support/mqtt-publisher.ts";
import { runScript } from "../../support/scripts.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";
import { basic, send, sendWithRetries } from "../http/support.ts";
import { type Gateway, startGateway } from "../tables/support.ts";

/** Tests tokens on every port of three nodes, and with every program. */

const ROOT = { user: "root", password: "root's password" };
const CONSOLE = { "ringtide-console": "1", "content-type": "application/json" };

let state: LocalClusterState;
let root: Session;
let gateway: Gateway;
const created: string[] = [];

beforeAll(async () => {
  state = await startTestCluster({ flags: { slow_query_ms: "1" } });
  const addresses = rpcAddresses(state);
  root = await connect({ addresses, ...NO_TIMEOUTS });
  await root.execute("CREATE USER app 'a long password'");
  await root.execute("GRANT USER app PRIVILEGES ALL");
  await root.execute("INSERT INTO root.plant.d(time, s) VALUES (1, 1)");
  await root.execute(`ALTER USER root SET PASSWORD "${ROOT.password}"`);
  await root.close();
  root = await connect({ addresses, ...ROOT, ...NO_TIMEOUTS });
  gateway = await startGateway(addresses);
});

afterAll(async () => {
  await gateway?.stop();
  await root?.close();
  await endTestCluster(state);
});

async function create(name: string, lifetime = "365d"): Promise<string> {
  const [row] = await (await root.execute(`CREATE TOKEN ${name} FOR USER app EXPIRES ${lifetime}`)).toArray();
  const token = String(row?.values[0]);
  created.push(token);
  return token;
}

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

/** Resolves if the node accepts the token. */
type Use = (node: LocalNode, token: string) => Promise<unknown>;

async function request(...args: Parameters<typeof send>): Promise<void> {
  const { status, text } = await sendWithRetries(...args);
  if (status >= 300) throw new Error(`${status}: ${text}`);
}

const SHOW = "q=SHOW+DATABASES";
const LINE = "m v=1";
const USES: Readonly<Record<string, Use>> = {
  "client session": async ({ rpc }, password) => (await connect({ addresses: [rpc], password })).close(),
  "operator call": ({ rpc }, password) => fetchStatus(addressOf(rpc), { password }),
  IoTDB: async ({ iotdb = "" }, password) =>
    (await IotdbClient.connect(iotdb, undefined, { user: "app", password })).close(),
  "IoTDB's REST API": ({ http }, token) =>
    request(`http://${http}/rest/v2/query`, '{"sql": "SHOW DATABASES"}', {
      ...basic("app", token),
      "content-type": "application/json",
    }),
  sync: async ({ sync = "" }, token) => {
    const connection = syncConnection(addressOf(sync), "app", token);
    await greet(connection, { feed: 1, targetPath: "root.f7" }).finally(() => connection.close());
  },
  "/sql": ({ http }, token) => request(`http://${http}/sql`, "SHOW DATABASES", bearer(token)),
  "/metrics": ({ http }, token) => request(`http://${http}/metrics`, undefined, bearer(token)),
  "/metrics, basic": ({ http }, token) => request(`http://${http}/metrics`, undefined, basic("app", token)),
  "InfluxDB 1, u and p": ({ influx }, token) => request(`http://${influx}/query?${SHOW}&u=app&p=${token}`),
  "InfluxDB 1, p alone": ({ influx }, token) => request(`http://${influx}/write?db=plant&p=${token}`, LINE),
  "InfluxDB 1, basic": ({ influx }, token) => request(`http://${influx}/query?${SHOW}`, undefined, basic("", token)),
  "InfluxDB 2": ({ influx }, token) =>
    request(`http://${influx}/api/v2/write?bucket=plant`, LINE, { authorization: `Token ${token}` }),
  "InfluxDB 2, with the user": ({ influx }, token) =>
    request(`http://${influx}/api/v2/write?bucket=plant`, LINE, { authorization: `Token app:${token}` }),
  MQTT: async ({ mqtt = "" }, token) => expect(await publishAs(addressOf(mqtt), "app", token, "1", "a/b")).toBe(0),
  "console form": ({ http }, password) =>
    request(`http://${http}/console/login`, JSON.stringify({ user: "app", password }), CONSOLE),
};

/** Returns the uses that accept the token, on each node. */
async function accepting(token: string): Promise<readonly string[]> {
  const tries = state.nodes.flatMap((node) =>
    Object.entries(USES).map(([name, use]) =>
      use(node, token).then(
        () => [`${name} on node ${node.number}`],
        (error: unknown) => {
          expect(asRingtideError(error).message, name).toMatch(/^401|token|cannot log in|Authentication failed/);
          return [];
        },
      ),
    ),
  );
  return (await Promise.all(tries)).flat();
}

it("a new token works on every port of every node immediately, and on none after DROP TOKEN", async () => {
  const token = await create("everywhere");
  expect(await accepting(token)).toHaveLength(3 * Object.keys(USES).length);
  await root.execute("DROP TOKEN everywhere FOR USER app");
  for (const { http } of state.nodes)
    await eventually("the node knows of the drop", async () => {
      return (await send(`http://${http}/sql`, "SHOW VERSION", bearer(token))).status === 401;
    });
  expect(await accepting(token)).toEqual([]);
});

it("CREATE TOKEN returns its value on /sql and to IoTDB clients, and is refused where that would be lost", async () => {
  const { http, iotdb = "" } = state.nodes[0] ?? expect.unreachable();
  const login = basic("app", "a long password");
  const sql = (name: string) => `CREATE TOKEN ${name} EXPIRES NEVER`;
  expect((await send(`http://${http}/sql`, sql("by_http"), login)).text).toMatch(/^rt_[0-9a-f]{64},never$/m);
  expect((await send(`http://${http}/sql?q=${encodeURIComponent(sql("lost"))}`, undefined, login)).status).toBe(405);
  const client = await IotdbClient.connect(iotdb, undefined, { user: "app", password: "a long password" });
  onTestFinished(() => client.close());
  expect((await client.execute(sql("by_iotdb"))).columns).toEqual(["token", "expires"]);
  for (const path of ["rest/v2/nonQuery", "grafana/v2/variable"]) {
    const headers = { ...login, "content-type": "application/json" };
    expect((await send(`http://${http}/${path}`, JSON.stringify({ sql: sql("lost") }), headers)).text).toMatch(
      /"code"/,
    );
  }
  const listed = await (await root.execute("SHOW TOKENS")).toArray();
  expect(listed.map(({ values }) => values[1])).not.toContain("lost");
});

it("the tools, the SyncTool and the status pages take a token", async () => {
  const token = await create("programs");
  const env = { RINGTIDE_PASSWORD: token };
  const { host, port } = addressOf(state.nodes[1]?.rpc ?? "");
  const at = ["-h", host, "-p", String(port)];
  const shell = await runScript("start-cli.sh", [...at, "-e", "SHOW CURRENT_USER", "--format", "csv"], { env });
  expect(shell).toMatchObject({ code: 0, out: expect.stringContaining("app") });
  expect(await runScript("nodetool.sh", [...at, "status"], { env })).toMatchObject({ code: 0 });

  const programs = await ExportPrograms.of(state);
  onTestFinished(() => programs.end());
  programs.collector(0, "--data_dirs", state.directory);
  programs.tool(1, { user: "app" }, { env });
  const task = ["create", "-t", "root.plant.d", "-m", "2", "-d", programs.lake];
  expect(await runScript("synctool-helper.sh", ["-h", `${host}:${port}`, ...task], { env })).toMatchObject({ code: 0 });
  await eventually("the row is exported", async () => (await columnOf(programs.lake, "root.plant", "s")).length > 0);
  for (const position of [0, 1]) {
    const statusWith = async (value: string) =>
      (await send(`http://127.0.0.1:${programs.port(position)}/status`, undefined, bearer(value))).status;
    expect([await statusWith(token), await statusWith(`${token}0`)]).toEqual([200, 401]);
  }
});

it("DROP TOKEN ends sessions, live streams, console logins, and MQTT and gateway connections on all nodes", async () => {
  const token = await create("connected");
  const ended: (() => boolean | Promise<boolean>)[] = [];
  for (const { number, rpc, http, mqtt = "", iotdb = "" } of state.nodes) {
    const session = await connect({ addresses: [rpc], password: token });
    onTestFinished(() => session.close());
    ended.push(() => session.execute("SHOW VERSION").then(() => false, Boolean));
    const client = await IotdbClient.connect(iotdb, undefined, { user: "app", password: token });
    onTestFinished(() => client.close());
    ended.push(async () => (await client.execute("SHOW VERSION")).status.code !== 200);
    const login = { username: "app", password: Buffer.from(token) };
    const options = { clientId: `idle${number}`, protocolVersion: 4, login, acknowledged: () => undefined } as const;
    const publisher = new Publisher(addressOf(mqtt), options);
    expect(await publisher.accepted).toBe(true);
    ended.push(() => publisher.isClosed);
    const query = new URLSearchParams({ q: "SELECT LAST s FROM root.plant.d", every_ms: "60000" });
    const live = await fetch(`http://${http}/live?${query}`, { headers: bearer(token) });
    expect(live.status).toBe(200);
    let events = "";
    void live
      .text()
      .catch(String)
      .then((text) => {
        events = text;
      });
    ended.push(() => events.includes("UNAUTHENTICATED"));
    const form = await send(`http://${http}/console/login`, JSON.stringify({ user: "app", password: token }), CONSOLE);
    const browser = { "ringtide-console": "1", cookie: form.headers.get("set-cookie")?.split(";")[0] ?? "" };
    expect((await send(`http://${http}/sql`, "CREATE TOKEN more EXPIRES NEVER", browser)).status).toBe(403);
    ended.push(async () => (await send(`http://${http}/sql`, "SHOW VERSION", browser)).status === 401);
  }
  let isGatewayClosed = false;
  (await gateway.connect({ user: "app", password: token })).on("end", () => {
    isGatewayClosed = true;
  });
  ended.push(() => isGatewayClosed);
  const states = () => Promise.all(ended.map(async (hasEnded) => hasEnded()));
  expect(await states()).not.toContain(true);

  await root.execute("DROP TOKEN connected FOR USER app");
  const droppedMs = performance.now();
  await eventually("everything has ended", async () => (await states()).every(Boolean));
  if (checksSpeed) expect(performance.now() - droppedMs).toBeLessThan(2000);
});

it("rotation under load loses no write and no alert run", async () => {
  const receiver = await startReceiver();
  writeFileSync(
    `${state.directory}/alert-receivers.json`,
    JSON.stringify({ ops: { webhook: `http://${receiver.host}/` } }),
  );
  let token = await create("turn0");
  const run = (sql: string) => request(`http://${state.nodes[0]?.http}/sql`, sql, bearer(token));
  await run("INSERT INTO root.load.m(time, v) VALUES (0, 0.0)");
  await run("CREATE ALERT hot ON root.ovens.* WHEN last_value(t) > 90 OVER 1h EVERY 1s NOTIFY ops");
  let written = 0;
  let isLoading = true;
  /** The token of each writer's current request. */
  const inUse: string[] = [];
  const writers = [...state.nodes, ...state.nodes].map(async ({ influx }, writer) => {
    while (isLoading) {
      inUse[writer] = token;
      const authorization = `Token ${token}`;
      await request(`http://${influx}/api/v2/write?bucket=load&precision=ms`, `m v=1 ${++written}`, { authorization });
    }
  });
  const load = Promise.all(writers);
  try {
    for (let turn = 1; turn <= 3; turn++) {
      token = await create(`turn${turn}`);
      await Promise.race([load, eventually("all writers have switched", () => inUse.every((one) => one === token))]);
      await run(`DROP TOKEN turn${turn - 1}`);
      await run(`INSERT INTO root.ovens.oven${turn}(time, t) VALUES (now(), 95)`);
      await eventually("the alert fires", () => JSON.stringify(receiver.alerts).includes(`oven${turn}`));
    }
  } finally {
    isLoading = false;
    await load;
  }
  const [count] = await (await root.execute("SELECT count(v) FROM root.load.m WHERE time > 0")).toArray();
  expect(Number(count?.values[0])).toBe(written);
  expect(receiver.alerts.filter(({ status }) => status !== "firing")).toEqual([]);
  expect(filesWith("alert failed; retrying", state.directory)).toEqual([]);
});

it("a token reaches no file and no report, wherever a client puts it", async () => {
  const token = await create("misplaced");
  const { http, influx, rpc, logFile } = state.nodes[0] ?? expect.unreachable();
  await send(`http://${http}/sql`, "SHOW VERSION", basic(token, "as the user name"));
  await send(`http://${influx}/write?db=plant`, `no line ${token}`, bearer(token));
  await root.execute("TRACING ON");
  for (const sql of [
    `DROP TOKEN ${token}`,
    `CREATE USER ${token} 'secret'`,
    `SELECT s FROM root.plant.d /* ${token} */`,
  ])
    expect((await send(`http://${http}/sql`, sql, bearer(token))).text).not.toContain(token);
  const at = ["-h", addressOf(rpc).host, "-p", String(addressOf(rpc).port)];
  for (const report of ["protocols", "queries"]) {
    const { code, out } = await runScript("nodetool.sh", [...at, report, "--json"], {
      env: { RINGTIDE_PASSWORD: token },
    });
    expect([code, out.includes(token)]).toEqual([0, false]);
  }
  for (const text of ['"user":"rt_***', '"token":"misplaced"'])
    await eventually(`the audit log has ${text}`, () => filesWith(text, state.directory).includes(logFile));
  expect(created.flatMap((one) => filesWith(one, state.directory))).toEqual([]);
  expect(created.filter((one) => gateway.log().includes(one))).toEqual([]);
});
