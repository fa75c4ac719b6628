import { Agent, request } from "node:http";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { checksSpeed, eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { basic, sendWithRetries, urlOf } from "../../e2e/http/support.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { Publisher } from "../../support/mqtt-publisher.ts";

/** The user `heavy` asks a node with default limits for far more than it can do. The user `light` must still be served. */

const PASSWORD = "a long password";
const FLOOD_MS = 12_000;
const PATIENCE_MS = 5000;

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

let state: LocalClusterState;
let root: Session;
beforeEach(async () => {
  state = await startTestCluster({ nodes: 1 });
  // This runs last, so that the clients can finish their writes when they close.
  onTestFinished(() => endTestCluster(state));
  root = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  onTestFinished(() => root.close());
  for (const user of ["heavy", "light"]) {
    await root.execute(`CREATE USER ${user} '${PASSWORD}'`);
    await root.execute(`GRANT USER ${user} PRIVILEGES ALL`);
    await root.execute(`INSERT INTO root.${user}.d(time, v) VALUES (1, 1.5)`);
  }
});
async function sessionOf(user: string): Promise<Session> {
  return connect({ addresses: rpcAddresses(state), user, password: PASSWORD, ...NO_TIMEOUTS });
}

async function rowsOf(session: Session, sql: string, signal?: AbortSignal): Promise<number> {
  const result = await session.execute(sql, { timeoutMs: HANG_LIMIT_MS / 2, ...(signal && { signal }) });
  return (await result.toArray()).length;
}

/** Over 2,000 devices, it computes for many minutes, and returns no row meanwhile. */
const HEAVY_QUERY =
  "SELECT count(v) FROM root.heavy.m.** GROUP BY ([0, 10000000), 1ms) HAVING count(v) > 5 ALIGN BY DEVICE";

it.each([4, 40])("answers SELECT LAST and fires an alert beside %d heavy queries of another user", async (count) => {
  const lines = range(2000).map((i) => `m,d=${i} v=1 1\n`);
  expect((await sendWithRetries(`${urlOf(state)}/write?db=heavy&precision=ms`, lines.join(""))).status).toBe(204);
  const light = await sessionOf("light");
  await light.execute("CREATE ALERT hot ON root.light.d WHEN last_value(v) > 90 OVER 1h EVERY 1s");
  const panels = await Promise.all(range(count).map(() => sessionOf("heavy")));
  const stop = new AbortController();
  const ended: unknown[] = [];
  const note = (outcome: unknown): void => void ended.push(outcome);
  const queries = panels.map((panel) => rowsOf(panel, HEAVY_QUERY, stop.signal).then(note, note));
  await eventually("all heavy queries have arrived", async () => {
    expect(ended).toEqual([]);
    return (await rowsOf(root, "SHOW QUERIES")) >= count;
  });

  const sinceMs = performance.now();
  await light.execute("INSERT INTO root.light.d(time, v) VALUES (now(), 95.5)");
  const last = rowsOf(light, "SELECT LAST v FROM root.light.d").then((rows) => {
    expect(rows).toBe(1);
    return performance.now() - sinceMs;
  });
  const alert = eventually("the alert fires", async () => (await rowsOf(light, "SHOW FIRING ALERTS")) === 1);
  const [lastMs, alertMs] = await Promise.all([last, alert.then(() => performance.now() - sinceMs)]);
  console.log(
    `beside ${count} queries: SELECT LAST took ${Math.round(lastMs)} ms, the alert ${Math.round(alertMs)} ms`,
  );
  expect(ended).toEqual([]);
  if (checksSpeed) expect(Math.max(lastMs, alertMs)).toBeLessThan(PATIENCE_MS);
  stop.abort();
  await Promise.all([...queries, light.close(), ...panels.map((panel) => panel.close())]);
});

/** Writes rows once, and returns the reason if they were not acknowledged. */
type Write = () => Promise<string | undefined>;
type OpenWriter = (user: string, rows: number) => Promise<Write>;

const insertOf = (user: string, rows: number): string =>
  `INSERT INTO root.${user}.d(time, v) VALUES ${range(rows).map((i) => `(${i}, 1.5)`)}`;

function httpWriter(pathOf: (user: string) => string, textOf: (user: string, rows: number) => string): OpenWriter {
  const bodies = new Map<string, Buffer>();
  return async (user, rows) => {
    const body = bodies.get(user) ?? Buffer.from(textOf(user, rows));
    bodies.set(user, body);
    const agent = new Agent({ keepAlive: true });
    onTestFinished(() => agent.destroy());
    return () =>
      new Promise((resolve) => {
        const options = { agent, method: "POST", headers: basic(user, PASSWORD) };
        const sent = request(urlOf(state) + pathOf(user), options, (response) => {
          const { statusCode = 0 } = response;
          const chunks: Buffer[] = [];
          response.on("data", (chunk: Buffer) => chunks.push(chunk));
          response.on("close", () => resolve(statusCode < 300 ? undefined : `${statusCode} ${Buffer.concat(chunks)}`));
        });
        sent.on("error", ({ message }) => resolve(message)).end(body);
      });
  };
}

const lineWriter = httpWriter(
  (user) => `/write?db=${user}&precision=ms`,
  (_, rows) =>
    range(rows)
      .map((i) => `m,d=${i % 10} a=1,b=2,c=3 ${i}\n`)
      .join(""),
);
const sqlWriter = httpWriter(() => "/sql", insertOf);
const restWriter = httpWriter(
  () => "/rest/v2/insertTablet",
  (user, rows) =>
    JSON.stringify({
      device: `root.${user}.d`,
      is_aligned: false,
      measurements: ["v"],
      data_types: ["DOUBLE"],
      timestamps: range(rows),
      values: [range(rows)],
    }),
);

/** The library retries a rejected write by itself, so only the delay shows. */
const tabletWriter: OpenWriter = async (user, rows) => {
  const session = await sessionOf(user);
  const times = Float64Array.from(range(rows));
  const tablet = {
    device: `root.${user}.d`,
    times,
    columns: [{ name: "v", type: "DOUBLE", values: times.map(Math.sin) }],
  } as const;
  onTestFinished(() => session.close());
  return () => session.insert(tablet).then(() => undefined, String);
};

const iotdbWriter: OpenWriter = async (user, rows) => {
  const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", "V_0_13", { user, password: PASSWORD });
  const sql = insertOf(user, rows);
  onTestFinished(() => client.close());
  return () => client.execute(sql).then(({ status }) => (status.code === 200 ? undefined : status.message), String);
};

let lastClientId = 0;

const mqttWriter: OpenWriter = async (user, rows) => {
  let answer: (problem: string | undefined) => void = () => undefined;
  const publisher = new Publisher(addressOf(state.nodes[0]?.mqtt ?? ""), {
    clientId: `device-${++lastClientId}`,
    protocolVersion: 5,
    login: { username: user, password: Buffer.from(PASSWORD) },
    acknowledged: (_, reasonCode) => answer(reasonCode === 0 ? undefined : `reason code ${reasonCode}`),
    closed: () => answer("closed"),
  });
  onTestFinished(() => publisher.close());
  await publisher.accepted;
  const values = range(rows).map((i) => [i]);
  const message = JSON.stringify({ device: `root.${user}.d`, measurements: ["v"], timestamps: range(rows), values });
  return () =>
    new Promise((resolve) => {
      answer = resolve;
      if (publisher.isClosed) resolve("closed");
      else publisher.publish("backlog", message, 1);
    });
};

it.each([
  ["line protocol", 30_000, lineWriter],
  ["SQL over HTTP", 20_000, sqlWriter],
  ["IoTDB's REST API", 100_000, restWriter],
  ["tablets", 100_000, tabletWriter],
  ["IoTDB's RPC", 20_000, iotdbWriter],
  ["MQTT", 20_000, mqttWriter],
])("acknowledges every write of a small writer beside another user's flood of %s", async (name, rows, open) => {
  const small = await open("light", 1);
  const first = await open("heavy", rows);
  for (const write of [small, first]) await eventually("a write succeeds", async () => (await write()) === undefined);
  const senders = await Promise.all(range(300).map(() => open("heavy", rows)));
  const endMs = performance.now() + FLOOD_MS;
  const flood = { written: 0, refused: 0 };
  const sendBacklog = async (write: Write): Promise<void> => {
    while (performance.now() < endMs) {
      const isWritten = (await write()) === undefined;
      flood[isWritten ? "written" : "refused"]++;
      if (!isWritten) await letTimePass(2000);
    }
  };
  for (const write of senders) void sendBacklog(write);
  const problems: string[] = [];
  const waitsMs: number[] = [];
  while (performance.now() < endMs) {
    const sinceMs = performance.now();
    const problem = await small();
    waitsMs.push(performance.now() - sinceMs);
    if (problem !== undefined) problems.push(problem);
    await letTimePass(100);
  }
  const longestMs = Math.round(Math.max(...waitsMs));
  console.log(
    `${name}: ${problems.length} of ${waitsMs.length} small writes failed, and the longest took ${longestMs} ms; of the flood, ${flood.written} were written and ${flood.refused} refused`,
  );
  // On a busy machine, any write may take too long to commit.
  expect(checksSpeed ? problems : problems.filter((problem) => !problem.includes("not committed within"))).toEqual([]);
  if (checksSpeed) expect(longestMs).toBeLessThan(PATIENCE_MS);
});
