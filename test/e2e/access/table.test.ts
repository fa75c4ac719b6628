import { readFileSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import {
  connect,
  fetchRing,
  fetchStatus,
  type OperatorCommand,
  operate,
  type Session,
  tabletFromArrays,
} from "@ringtide/client";
import { asRingtideError, hasCode, PRIVILEGES } from "@ringtide/common";
import { OPERATOR_COMMANDS } from "@ringtide/proto/commands";
import { STATEMENT_ENTRIES } from "@ringtide/session";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { compareWithManual } from "../../support/manual-table.ts";
import { publishAs } from "../../support/mqtt-publisher.ts";
import { readRequest, writeRequest } from "../../support/prometheus-messages.ts";
import { basic, send } from "../http/support.ts";
import { WRITING_STATEMENTS } from "../influxql/writing-statements.ts";
import { ABOUT_ROLES, STATEMENTS } from "./examples.ts";
import { type Call, privilegeTable, statementName } from "./privilege-table.ts";

/** Tries every statement and operator command with every privilege on every port, for a table in the manual. */

const PASSWORD = "secret";
const BEGIN = "<!-- begin of the table of privileges: test/e2e/access writes it -->";
const END = "<!-- end of the table of privileges -->";

let state: LocalClusterState | undefined;
const node = () => {
  const [first] = state?.nodes ?? [];
  if (first === undefined) throw new Error("the cluster does not run");
  return first;
};

/** One user per privilege, named after it. `none` has no privileges. */
const users = ["none", ...PRIVILEGES];
/** Users for statements that need several privileges. */
const WITH_SEVERAL = new Map([
  ["copier", ["READ_TIMESERIES", "INSERT_TIMESERIES"]],
  ["alerter", ["READ_TIMESERIES", "CREATE_CONTINUOUS_QUERY"]],
  ["scheduler", ["READ_TIMESERIES", "INSERT_TIMESERIES", "CREATE_CONTINUOUS_QUERY"]],
  ["tester", ["MONITOR", "READ_TIMESERIES"]],
  ["restorer", ["DELETE_TIMESERIES", "INSERT_TIMESERIES"]],
  ["cleaner", ["READ_TIMESERIES", "DELETE_TIMESERIES"]],
  ["promoter", ["CREATE_USER", "GRANT_USER_PRIVILEGE"]],
  ["exporter", ["MAINTAIN", "READ_TIMESERIES"]],
  ["subscriber", ["EXPORT", "READ_TIMESERIES"]],
]);

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  const root = await connect({ addresses: [node().rpc], user: "root", password: "root" });
  await root.execute("INSERT INTO root.a.d(time, s) VALUES (1, 1)");
  await root.execute(`CREATE USER other '${PASSWORD}'`);
  await root.execute("DELETE FROM root.a.d.s WHERE time < 0");
  await root.execute("CREATE ROLE staff");
  for (const user of users) {
    await root.execute(`CREATE USER ${user} '${PASSWORD}'`);
    if (user !== "none") await root.execute(`GRANT USER ${user} PRIVILEGES ${user} ON root`);
  }
  for (const [user, privileges] of WITH_SEVERAL) {
    await root.execute(`CREATE USER ${user} '${PASSWORD}'`);
    await root.execute(`GRANT USER ${user} PRIVILEGES ${privileges.join(", ")} ON root`);
  }
  await root.close();
});

afterAll(() => endTestCluster(state));

const TABLET = tabletFromArrays({
  device: "root.a.d",
  times: [2n],
  columns: [{ name: "s", type: "DOUBLE", values: [2] }],
});

type Try = () => Promise<unknown>;

/** Returns whether the call passed the privilege check, even if it then failed for another reason. */
async function isAllowed(act: Try): Promise<boolean> {
  try {
    await act();
    return true;
  } catch (error) {
    if (hasCode(error, "NO_PERMISSION")) return false;
    const { code } = asRingtideError(error);
    expect([
      "ACCESS_EXISTS",
      "ACCESS_NOT_FOUND",
      "STATEMENT_UNKNOWN",
      "NODE_UNKNOWN",
      "DISK_NOT_FOUND",
      "DISK_EXISTS",
      "PATH_NOT_FOUND",
    ]).toContain(
      code.replace(
        /^(ALERT|SUBSCRIPTION|TEMPLATE|CONTINUOUS_QUERY|STORAGE_GROUP|SERIES)_.*|NOT_A_VOTER|CONFIG_INVALID_VALUE/,
        "PATH_NOT_FOUND",
      ),
    );
    return true;
  }
}

/** Tries a call as each user, and returns the privileges that it needs, as text for the manual. */
async function whoMay(tryAs: (user: string) => Promise<boolean>): Promise<string> {
  const allowed: string[] = [];
  for (const user of users) if (await tryAs(user)) allowed.push(user);
  if (allowed.length === users.length) return "none";
  for (const [user, privileges] of allowed.length === 0 ? WITH_SEVERAL : [])
    if (await tryAs(user)) return privileges.map((name) => `\`${name}\``).join(" and ");
  expect(allowed).not.toContain("none");
  return allowed.map((name) => `\`${name}\``).join(" or ");
}

const NO_PERMISSION = 602;

const REPORTS = "nodetool commands that report";

/** The operator commands, by their name in the manual. */
const COMMANDS: Readonly<Record<string, readonly OperatorCommand[]>> = {
  [REPORTS]: [
    { do: "groups" },
    { do: "moves" },
    { do: "leaderSites" },
    { do: "holders", path: "root.a.d" },
    { do: "partitions", path: "root.a.d" },
    { do: "logs" },
    { do: "config" },
    { do: "protocols" },
    { do: "mqttRules" },
    { do: "queries" },
    { do: "usage" },
    { do: "disks" },
    { do: "verify" },
    { do: "job" },
    { do: "sync" },
    { do: "doctor" },
    { do: "pending" },
    { do: "rotation" },
  ],
  "testing an MQTT rule": [{ do: "testMqtt", topic: "t", payload: "1" }],
  "the operator call `saveDashboard`": [
    { do: "saveDashboard", id: "a", revision: 0, dashboard: { name: "a", range: { lastMs: 1 }, panels: [] } },
  ],
  "nodetool commands that change something, such as an MQTT rule, or start a job": [
    { do: "setMqttRule", topics: "unused/#", settings: ["ignore"] },
    { do: "deleteMqttRule", topics: "unused/#" },
    { do: "moveDisk", group: "data(1,0)", node: 99, directory: "data" },
    { do: "pause", isPaused: false },
    { do: "cancel" },
    { do: "remove", node: 99 },
    { do: "keep", node: 99 },
    { do: "maintenance", node: 99 },
    { do: "confirmTime", date: "2000-01-01" },
    { do: "replicas", replicas: 1 },
    { do: "drain" },
    { do: "undrain" },
    { do: "pauseSync", name: "unused", isPaused: false },
    { do: "acknowledgeSync", name: "unused" },
    { do: "forgetSync", name: "unused" },
    { do: "setLeaderSites", sites: [] },
    { do: "lead", group: "data(1,0)", node: 99 },
    { do: "forceQuorum", isTrial: true },
    { do: "acceptLoss", file: "16-1.tsfile", losesOthers: false },
    { do: "planJob", kind: "verify" },
    { do: "beginJob", kind: "full", node: 99 },
    { do: "stopJob" },
  ],
};

const LINE = "m v=1";
const SERIES = { measurements: ["s"], data_types: ["DOUBLE"], timestamps: [5], values: [[1]] };
const RECORDS = { devices: ["root.a.d"], measurements_list: [["s"]], data_types_list: [["DOUBLE"]] };

/** The bodies for IoTDB's routes, which v1 and v2 share, by the path after the version. */
const REST_BODIES = {
  query: { sql: STATEMENTS.select },
  nonQuery: { sql: STATEMENTS.insert },
  insertTablet: { device: "root.a.d", ...SERIES },
  insertRecords: { ...RECORDS, timestamps: [6], values_list: [[1]] },
};
const GRAFANA_BODIES = {
  login: undefined,
  "query/expression": { expression: ["s"], prefix_path: ["root.a.d"], start_time: 0, end_time: 9 },
  variable: { sql: "SHOW DEVICES root.a.*" },
  node: ["root", "a"],
};

/** A path, the body if it is a POST, and the statement if the privilege depends on it. */
type Request = readonly [path: string, body?: string | Uint8Array | undefined, statement?: string | undefined];

function iotdbRequests(api: string, bodies: Readonly<Record<string, object | undefined>>): Request[] {
  return ["v1", "v2"].flatMap((version) =>
    Object.entries(bodies).map(([name, body]): Request => {
      const statement = body !== undefined && "sql" in body ? String(body.sql) : undefined;
      return [`/${api}/${version}/${name}`, JSON.stringify(body), statement];
    }),
  );
}

/** A request to each HTTP route that needs a login. */
const REQUESTS: readonly Request[] = [
  [`/sql?q=${encodeURIComponent(STATEMENTS.select)}`, undefined, "SELECT"],
  ["/sql", STATEMENTS.insert, "INSERT"],
  ["/write?db=a", LINE],
  ["/api/v2/write?bucket=a", LINE],
  ["/api/v3/write_lp?db=a", LINE],
  ...["/api/v1", "/api/v1/prom"].flatMap((api): Request[] => [
    [`${api}/write?db=a`, writeRequest([{ labels: { __name__: "d" }, samples: [[1, 1]] }])],
    [`${api}/read?db=a`, readRequest([["__name__", "=", "d"]])],
  ]),
  ["/query?q=SHOW+DATABASES", undefined, "SHOW DATABASES"],
  ["/query?db=a&q=SHOW+TAG+KEYS", undefined, "SHOW TAG KEYS"],
  ["/query?db=a&q=SELECT+s+FROM+d", undefined, "SELECT"],
  ["/query", "q=CREATE+DATABASE+lines", "CREATE DATABASE"],
  ...iotdbRequests("rest", REST_BODIES),
  ["/rest/v2/fastLastQuery", JSON.stringify({ prefix_paths: ["root", "a"] })],
  ...iotdbRequests("grafana", GRAFANA_BODIES),
];
/** Only on http_port. Its response never ends. */
const LIVE: Request = ["/live?q=SELECT+LAST+s+FROM+root.a.d", undefined];
/** Only on http_port, and only for the owner. packages/testkit/test/subscriptions.long.test.ts checks its privileges. */
const NEXT_CHANGES: Request = ["/subscriptions/{name}/next", ""];
const INFLUXQL_READS = [
  "SHOW RETENTION POLICIES",
  "SHOW SERIES CARDINALITY",
  "EXPLAIN SELECT s FROM d",
  "SHOW CONTINUOUS QUERIES",
  "SHOW USERS",
  "SHOW GRANTS FOR other",
  "SHOW QUERIES",
];
const PAGES = ["/metrics", "/health", "/ready", "/safe-to-stop", "/openapi.json", "/ping"];

const routeOf = ([path]: Request) => path.replace(/\?.*/, "");

function whoMaySend(address: string | undefined, [path, body]: Request): Promise<string> {
  return whoMay(async (user) => {
    const { status, text } = await send(`http://${address}${path}`, body, basic(user, PASSWORD));
    expect([200, 204, 403], `${path}: ${text}`).toContain(status);
    // IoTDB's routes report most errors with status 200.
    if (status === 200) expect(text, path).not.toMatch(/^\{"code":(?!200,)/);
    return status !== 403;
  });
}

/** A route that runs a statement is listed under that statement, so the table requires the same privilege for both. */
function callOfRoute(request: Request, needed: string): Call {
  const [, , statement] = request;
  const route = routeOf(request);
  if (statement === undefined)
    return [`\`${route.replace(/^\/(rest|grafana)\/v\d(?!\/fast)/, "/$1/*")}\``, needed, "HTTP"];
  return route === "/query" ? [statementName(statement), needed, "InfluxQL"] : [statementName(statement), needed];
}

async function rowsOfRoutes(): Promise<Call[]> {
  const mayWatch = await whoMay(async (user) => {
    const { status } = await fetch(`http://${node().http}${LIVE[0]}`, {
      method: "HEAD",
      headers: basic(user, PASSWORD),
    });
    expect([200, 403]).toContain(status);
    return status === 200;
  });
  const rows: Call[] = [callOfRoute(LIVE, mayWatch)];
  for (const request of REQUESTS) {
    const needed = await whoMaySend(node().http, request);
    expect(await whoMaySend(node().influx, request), `${request[0]} on influx_port`).toBe(needed);
    rows.push(callOfRoute(request, needed));
  }
  for (const q of [...INFLUXQL_READS, ...WRITING_STATEMENTS]) {
    const needed = await whoMaySend(node().influx, ["/query?db=a", String(new URLSearchParams({ q }))]);
    rows.push([statementName(q), needed, "InfluxQL"]);
  }
  const message = JSON.stringify({ device: "root.a.d", timestamp: 4, measurements: ["s"], values: [1] });
  const needed = await whoMay(async (user) => {
    const reason = await publishAs(addressOf(node().mqtt ?? ""), user, PASSWORD, message);
    expect([0, 0x87]).toContain(reason);
    return reason === 0;
  });
  rows.push(["`PUBLISH`", needed, "MQTT"]);
  return rows;
}

it("the table has every HTTP route, except those that only refuse the table model or Flux", async () => {
  // The list omits the console's calls, which are no public API. test/e2e/console checks their privileges.
  const { text } = await send(`http://${node().http}/unknown`);
  const listed = text.match(/(?<=\s)\/[\w/{}-]+(?:\.json)?/g) ?? [];
  const mounted = listed.filter((path) => !/^\/(?:unknown|rest\/table\/|api\/v2\/query)/.test(path));
  expect(new Set(mounted)).toEqual(new Set([...PAGES, ...[...REQUESTS, LIVE, NEXT_CHANGES].map(routeOf)]));
});

it("the table has every operator command, except those that other tests try with privileges on paths", () => {
  const listed = Object.values(COMMANDS).flatMap((commands) => commands.map((command) => command.do));
  const declared = Object.entries(OPERATOR_COMMANDS).filter(([, { privilege }]) =>
    ["MONITOR", "MAINTAIN"].includes(privilege),
  );
  expect(new Set(listed)).toEqual(new Set(declared.map(([name]) => name)));
});

it("each HTTP route rejects a wrong password, audits it, and delays further guesses", async () => {
  const guess = async (user: string, [path, body]: Request) =>
    expect((await send(`http://${node().http}${path}`, body, basic(user, "wrong"))).status, path).toBe(401);
  for (const [at, request] of [...REQUESTS, LIVE, NEXT_CHANGES].entries()) {
    const user = `guesser${at}`;
    await guess(user, request);
    const isAudited = (line: string) => ["log-in refused", user, "http_port"].every((part) => line.includes(part));
    await eventually("the refusal is audited", () => readFileSync(node().logFile, "utf8").split("\n").some(isAudited));
  }
  const again = () => guess("guesser0", ["/sql", "FLUSH"]);
  for (let failures = 1; failures < 5; failures++) await again();
  // The sixth failure delays the seventh check by 2 s.
  const sinceMs = performance.now();
  await again();
  await again();
  expect(performance.now() - sinceMs).toBeGreaterThan(2000);
});

it("each call needs the privilege that the manual names, on every port", async () => {
  expect([...Object.keys(STATEMENTS), "createPolicy", "alterPolicy"].sort()).toEqual(
    Object.keys(STATEMENT_ENTRIES).sort(),
  );
  const sessions = new Map<string, Session>();
  const clients = new Map<string, IotdbClient>();
  for (const user of [...users, ...WITH_SEVERAL.keys()]) {
    sessions.set(user, await connect({ addresses: [node().rpc], user, password: PASSWORD }));
    clients.set(user, await IotdbClient.connect(node().iotdb ?? "", "V_0_13", { user, password: PASSWORD }));
  }
  // The routes go first, because later statements may delete the series that they read.
  const ofRoutes = await rowsOfRoutes();
  const rows: Call[] = [];
  for (const sql of [...Object.values(STATEMENTS), ...ABOUT_ROLES, "a tablet"]) {
    const own = await whoMay((user) =>
      isAllowed(async () => {
        const session = sessions.get(user);
        if (sql === "a tablet") await session?.insert(TABLET);
        else await (await session?.execute(sql))?.toArray();
      }),
    );
    rows.push([sql === "a tablet" ? "tablets" : statementName(sql), own]);
    // The dialects of IoTDB have no alerts and no subscriptions.
    if (/ (?:ALERT|SUBSCRIPTION)S?\b/.test(sql)) continue;
    const theirs = await whoMay(async (user) => {
      const client = clients.get(user);
      if (sql !== "a tablet") return (await client?.execute(sql))?.status.code !== NO_PERMISSION;
      const request = { device: "root.a.d", measurements: ["s"], values: ["1"], time: 3n };
      return (await client?.call("insertStringRecord", { request }))?.code !== NO_PERMISSION;
    });
    expect(theirs, `${sql} on rpc_port`).toBe(own);
  }
  for (const session of sessions.values()) await session.close();
  for (const client of clients.values()) client.close();

  const address = addressOf(node().rpc);
  const as = (user: string) => ({ user, password: PASSWORD });
  const calls: readonly (readonly [string, (user: string) => Try])[] = [
    [REPORTS, (user) => () => fetchStatus(address, as(user))],
    [REPORTS, (user) => () => fetchRing(address, as(user))],
    ...Object.entries(COMMANDS).flatMap(([name, commands]) =>
      commands.map((command) => [name, (user: string) => () => operate(address, command, as(user))] as const),
    ),
  ];
  for (const [what, call] of calls) rows.push([what, await whoMay((user) => isAllowed(call(user)))]);
  for (const page of PAGES)
    rows.push([
      `\`${page}\``,
      await whoMay(async (user) => {
        const authorization = `Basic ${Buffer.from(`${user}:${PASSWORD}`).toString("base64")}`;
        const { status } = await fetch(`http://127.0.0.1:${address.port + 1}${page}`, { headers: { authorization } });
        // A single node is never safe to stop.
        const answered = page === "/safe-to-stop" ? 503 : 200;
        expect([answered, 403]).toContain(status);
        return status === answered;
      }),
      "HTTP",
    ]);
  rows.push(...ofRoutes);
  compareWithManual("users.md", [BEGIN, END], privilegeTable(rows));
});
