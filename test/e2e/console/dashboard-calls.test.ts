/** Saved dashboards and their panels, without a browser. */
import { readFileSync } from "node:fs";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import type {
  ConsoleDashboard,
  ConsoleDashboards,
  ConsoleDownload,
  DashboardRange,
  PanelResult,
} from "@ringtide/proto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Answer, send, urlOf } from "../http/support.ts";

const PASSWORD = "a secret";
const RANGE: DashboardRange = { fromMs: 100, toMs: 200 };

let cluster: LocalClusterState;
let root: Session;
const cookies = new Map<string, string>();

const request = (name: string, body?: object, user = "root"): Promise<Answer> =>
  send(`${urlOf(cluster)}/console/${name}`, body && JSON.stringify(body), {
    "ringtide-console": "1",
    cookie: cookies.get(user) ?? "",
  });

async function call<T>(name: string, body?: object, user = "root"): Promise<T> {
  const { status, text } = await request(name, body, user);
  if (status !== 200) throw new Error(text);
  return JSON.parse(text) as T;
}

const panel = (kind: string, sql: string, range: DashboardRange = RANGE, user = "root"): Promise<PanelResult> =>
  call("panel", { kind, sql, range, zone: "UTC" }, user);
const withMs = (rows: PanelResult["rows"]) => rows.map(([time, ...cells]) => [Date.parse(String(time)), ...cells]);

function save(user: string, id: string, revision: number, ...statements: string[]): Promise<ConsoleDashboard> {
  const panels = statements.map((sql) => ({ title: "", kind: "table", sql }));
  return call("save-dashboard", { id, revision, dashboard: { name: id, range: RANGE, panels } }, user);
}

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  root = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  for (const sql of [
    "CREATE TIMESERIES root.a.d.t(heat) DOUBLE TAGS(line='x') ATTRIBUTES(unit='°C')",
    "CREATE TIMESERIES root.a.e.t DOUBLE TAGS(line='x', unit='K')",
    "INSERT INTO root.a.d(time, t) VALUES (10, 0), (99, 1), (100, 2), (199, 3), (200, 4)",
    "INSERT INTO root.a.d(time, state, running) VALUES (20, 'idle', false)",
    "INSERT INTO root.a.e(time, t) VALUES (30, 7)",
    "INSERT INTO root.secret.d(time, s) VALUES (150, 1)",
  ])
    await root.execute(sql);
  for (const user of ["ann", "bob"]) {
    await root.execute(`CREATE USER ${user} '${PASSWORD}'`);
    await root.execute(`GRANT READ ON root.a TO USER ${user}`);
    const { headers } = await request("login", { user, password: PASSWORD });
    cookies.set(user, headers.get("set-cookie")?.split(";")[0] ?? "");
  }
});

afterAll(async () => {
  await root?.close();
  await endTestCluster(cluster);
});

describe("a panel", () => {
  it.each(["DELETE FROM root.a.d", "SELECT t INTO root.a.f(t) FROM root.a.d", "KILL ALL QUERIES", "TEST ALERT hot"])(
    "is neither run nor saved with %s",
    async (sql) => {
      await expect(panel("table", sql)).rejects.toThrow("only statements that change nothing");
      await expect(save("root", "x", 0, "SHOW VERSION", sql)).rejects.toThrow("panel 2: a panel runs only");
    },
  );

  it("runs with the privileges of its viewer", async () => {
    await expect(panel("plot", "SELECT s FROM root.secret.d", RANGE, "bob")).rejects.toThrow("NO_PERMISSION");
    expect(JSON.stringify(await panel("plot", "SELECT * FROM root.**", RANGE, "bob"))).not.toContain("secret");
  });

  it.each([
    ["SELECT sum(t) FROM root.a.d", [5], false],
    ["SELECT sum(t) FROM root.a.d WHERE t < 3 OR t > 3", [2], false],
    ["SELECT sum(t) FROM root.a.d WHERE time < 150", [2], false],
    ["SELECT sum(t) FROM root.a.d GROUP BY time(50ms)", [2, 3], false],
    ["SELECT max(s) FROM (SELECT sum(t) AS s FROM root.a.d)", [5], false],
    ["SELECT t FROM root.a.d", [3, 2], false],
    ["SELECT sum(t) FROM root.a.d WHERE time >= 99 AND time < now()", [10], true],
    ["SELECT sum(t) FROM root.a.d GROUP BY ([0, 100), 100ms)", [1], true],
    ["SELECT sum(t) FROM (SELECT t FROM root.a.d WHERE time = 200)", [4], true],
  ])("gets the dashboard's range unless it has its own: %s", async (sql, values, hasOwnRange) => {
    const result = await panel("table", sql);
    expect(result.rows.map((row) => row.at(-1))).toEqual(values);
    expect(result).toMatchObject({ hasOwnRange, notes: [] });
  });

  it("shows the last value up to the end of the range, however old", async () => {
    const past = await panel("value", "SELECT t FROM root.a.*");
    expect(withMs(past.rows).map(([time]) => time)).toEqual([199, 30]);
    expect(past.rowUnits).toEqual(["°C", "K"]);
    const current = await panel("value", "SELECT LAST t FROM root.a.*", { lastMs: 1000 });
    expect(withMs(current.rows).map(([time]) => time)).toEqual([200, 30]);
    expect(await panel("plot", "SELECT state, t FROM root.a.*", { lastMs: 1000 })).toMatchObject({ newestMs: 200 });
    await root.execute("INSERT INTO root.ahead.d(time, t) VALUES (now(), 1), (now() + 2h, 2)");
    const { rows, nowMs } = await panel("value", "SELECT t FROM root.ahead.d", { lastMs: 1000 });
    expect(withMs(rows)[0]?.[0], "the console marks a wrong clock").toBeGreaterThan(nowMs);
  });

  it.each([
    [
      "SELECT running, state AS s, t, t * 2 FROM root.a.d",
      [
        [20, false, null, null, null],
        [20, null, "idle", null, null],
        [99, null, null, 1, null],
      ],
    ],
    ["SELECT heat FROM root.a.d", [[99, 1]]],
    ["SELECT t FROM root.a.e ALIGN BY DEVICE", [[30, "root.a.e", 7]]],
    ["SELECT t FROM root.a.d WHERE t > 1", []],
    ["SELECT locf(t) FROM root.a.e", [[30, 7]]],
    ["SELECT locf(t, 5ms) FROM root.a.e", []],
  ])("has the values before the range: %s", async (sql, before) => {
    expect(withMs((await panel("plot", sql)).before)).toEqual(before);
  });

  it.each([
    ["SELECT t FROM root.a.*", [null, "°C", "K"]],
    ["SELECT heat FROM root.a.d", [null, "°C"]],
    [
      "SELECT count(t), count(t) AS t, max(t) AS m, round(avg(t)), avg(t) * 2 FROM root.a.d",
      [null, null, "°C", "°C", null],
    ],
    ["SELECT max(t) FROM root.a.d ALIGN BY DEVICE", [null, "°C"]],
    ["SELECT max(t) FROM root.a.* ALIGN BY TAGS(line)", [null, null]],
  ])("has units only where they are certain: %s", async (sql, units) => {
    const result = await panel("table", sql);
    expect(result).toMatchObject({ units, notes: [] });
    const names = result.columns.map(({ name }) => name);
    expect(await call("units", { sql, names }), "the editor gets the same").toEqual({ units });
  });

  it.each([
    ["value", "SELECT t * 2 FROM root.a.*"],
    ["value", "SELECT last_value(t) FROM root.a.*"],
    ["table", "SELECT last_value(t) FROM root.a.* ALIGN BY DEVICE"],
    ["plot", "SELECT t FROM root.a.*"],
    ["plot", "SELECT LAST t FROM root.a.*"],
  ])("names the series that has been silent longest, if a %s lists no times: %s", async (kind, sql) => {
    const oldest = { series: "root.a.e.t", timeMs: 30 };
    expect(await panel(kind, sql, { lastMs: 1000 })).toMatchObject({ newestMs: 200, oldest });
  });

  it.each([
    ["SELECT t FROM root.a.d", false],
    ["SELECT t FROM root.a.d WHERE time >= 10 AND time < 150", false],
    ["SELECT t FROM root.a.d ORDER BY time DESC LIMIT 1", false],
    ["SELECT t FROM root.a.d WHERE t = 2", true],
    ["SELECT t FROM root.a.d WHERE time < 150", true],
    ["SELECT t FROM root.a.d LIMIT 1", true],
    ["SELECT t FROM (SELECT t FROM root.a.d WHERE t = 2)", true],
  ])("says whether a value may have changed after the last row: %s", async (sql, mayEndEarly) => {
    expect(await panel("plot", sql)).toMatchObject({ mayEndEarly });
  });

  it("reduces a long plot without losing a spike or a short state, and says that it truncates a table", async () => {
    const times = Array.from({ length: 60_000 }, (_, at) => at);
    const range = { fromMs: 0, toMs: times.length };
    const spikes = new Map([
      [777, 1e6],
      [778, Number.POSITIVE_INFINITY],
      [41_234, -1e6],
    ]);
    for (const scale of [1, 2]) {
      const columns = [
        { name: "v", type: "DOUBLE", values: times.map((time) => scale * (spikes.get(time) ?? Math.sin(time))) },
        { name: "state", type: "TEXT", values: times.map((time) => (time === 30_303 ? "fault" : "ok")) },
      ] as const;
      await root.insert(tabletFromArrays({ device: `root.long.d${scale}`, times, columns }));
    }
    for (const alignment of ["", "ALIGN BY DEVICE"]) {
      const { rows, ...result } = await panel("plot", `SELECT state, v FROM root.long.* ${alignment}`, range);
      expect(result).toMatchObject({ isReduced: true, isTruncated: false });
      expect(rows.length).toBeLessThanOrEqual(10_000);
      const timed = withMs(rows);
      const found = [1e6, 2e6, -1e6, -2e6, "fault"].map((value) => timed.find((row) => row.includes(value))?.[0]);
      expect([...found, timed.at(-1)?.[0]]).toEqual([777, 777, 41_234, 41_234, 30_303, 59_999]);
    }
    const unordered = await panel("plot", "SELECT v FROM root.long.d1 ORDER BY v", range);
    expect(unordered).toMatchObject({ isTruncated: true, notes: [expect.stringContaining("too large")] });
    const notes = ["the result is too large: only its first 1,000 rows are shown"];
    expect(await panel("table", "SELECT v FROM root.long.d1", range)).toMatchObject({ isTruncated: true, notes });
    expect(await panel("table", "SELECT v FROM root.long.d1 LIMIT 1000", range)).toMatchObject({ notes: [] });
  });
});

describe("a meter that has fallen silent", () => {
  const WINDOWS = "GROUP BY time(25ms)";
  const cellsOf = ({ rows }: PanelResult) => rows.map((row) => row.slice(1));

  beforeAll(async () => {
    for (const name of ["dead", "idle"])
      await root.execute(`CREATE TIMESERIES root.m.${name}.kwh DOUBLE TAGS(hall='h', kind='${name}')`);
    await root.execute("INSERT INTO root.m.dead(time, kwh, state) VALUES (100, 500, 'on'), (150, 510, 'on')");
    await root.execute("INSERT INTO root.m.idle(time, kwh) VALUES (100, 700), (125, 702), (900, 702)");
  });

  it.each([
    [`SELECT consumption(kwh) FROM root.m.dead ${WINDOWS}`, [5, 5, null, null]],
    [`SELECT consumption(kwh) FROM root.m.idle ${WINDOWS}`, [2, 0, 0, 0]],
    [
      `SELECT count(kwh), consumption(kwh), 2 * consumption(kwh) AS cost FROM root.m.dead ${WINDOWS}`,
      [10, 10, null, null],
    ],
    [`SELECT consumption(kwh), count(kwh) FROM root.m.dead ${WINDOWS}`, ["1", "0", "1", "0"]],
    [
      `SELECT consumption(kwh), 2 * consumption(kwh) AS cost FROM root.m.* ${WINDOWS} ALIGN BY DEVICE`,
      [10, 10, null, null, 4, 0, 0, 0],
    ],
    [`SELECT consumption(kwh) FROM root.m.* ${WINDOWS} ALIGN BY TAGS(kind)`, [5, 5, null, null, 2, 0, 0, 0]],
    [`SELECT consumption(kwh) FROM root.m.* ${WINDOWS} ALIGN BY TAGS(hall)`, [7, 5, 0, 0]],
    [`SELECT consumption(kwh) FROM root.m.dead ${WINDOWS}, LEVEL = 1`, [5, 5, null, null]],
    [`SELECT consumption(dead.kwh) + consumption(idle.kwh) FROM root.m ${WINDOWS}`, [7, 5, 0, 0]],
    [`SELECT consumption(kwh) FROM root.m.dead WHERE locf(state) = 'on' ${WINDOWS}`, [5, 5, null, null]],
    [`SELECT state, consumption(kwh) FROM root.m.dead ${WINDOWS}, state`, [5, 5, null, null]],
    ["SELECT consumption(kwh) FROM root.m.dead GROUP BY ((99, 199], 25ms)", [5, 5, null, null]],
    ["SELECT device, consumption(kwh) AS e FROM root.m.* WHERE time >= 160 GROUP BY device", [null, 0]],
    [`SELECT consumption(kwh) FROM root.m.dead ${WINDOWS} FILL(0)`, [5, 5, 0, 0]],
    [`SELECT consumption(kwh, 1h) FROM root.m.dead ${WINDOWS}`, [5, 5, 0, 0]],
  ])("has no value after its last reading: %s", async (sql, values) => {
    const { rows, notes } = await panel("bars", sql);
    expect({ values: rows.map((row) => row.at(-1)), notes }).toEqual({ values, notes: [] });
  });

  it("ends in every kind of panel", async () => {
    const sql = `SELECT consumption(kwh) FROM root.m.* ${WINDOWS}`;
    for (const kind of ["plot", "xy", "table"])
      expect(cellsOf(await panel(kind, sql)), kind).toEqual([
        [5, 2],
        [5, 0],
        [null, 0],
        [null, 0],
      ]);
    const { rows } = await panel("value", sql);
    expect(rows.map(([time, , value]) => [Number(time), Number(value)])).toEqual([
      [125, 5],
      [175, 0],
    ]);
  });

  it("ends in the explorer's download, while that of the SQL page equals its table", async () => {
    const q = `SELECT consumption(kwh) FROM root.m.dead WHERE time >= 100 AND time < 200 ${WINDOWS}`;
    const valuesOf = async (fields: object) => {
      const { url } = await call<ConsoleDownload>("download", { q, ...fields });
      const lines = (await request(url.replace("console/", ""))).text.trim().split(/\r?\n/).slice(1);
      return lines.map((line) => line.split(",")[1]).map((cell) => cell && Number(cell));
    };
    expect(await valuesOf({ endsMeters: true })).toEqual([5, 5, "", ""]);
    expect(await valuesOf({})).toEqual([5, 5, 0, 0]);
  });
});

describe("a table with ALIGN BY over many points", () => {
  const ROWS = 150_000;
  const range = { fromMs: 0, toMs: 2 * ROWS };

  beforeAll(async () => {
    for (const name of ["d0", "d1", "silent"])
      await root.execute(`CREATE TIMESERIES root.many.${name}.v DOUBLE TAGS(name='${name}')`);
    await root.execute("INSERT INTO root.many.silent(time, v) VALUES (3, 1), (5, 99)");
    for (const device of [0, 1]) {
      const times = Array.from({ length: ROWS }, (_, at) => 2 * at + device);
      const columns = [{ name: "v", type: "DOUBLE", values: times.map(() => device) }] as const;
      await root.insert(tabletFromArrays({ device: `root.many.d${device}`, times, columns }));
    }
  });

  it.each([
    ["SELECT v FROM root.many.* ALIGN BY DEVICE", true],
    ["SELECT v * 1 FROM root.many.* ALIGN BY TAGS(name)", true],
    ["SELECT v * 1 FROM root.many.* ALIGN BY DEVICE", false],
  ])("has the newest rows without reading all, and the silent device or a mark: %s", async (sql, hasSilent) => {
    const { rows, ...result } = await panel("table", sql, range);
    const newest = Array.from({ length: 1000 }, (_, at) => [2 * ROWS - 1 - at, (at + 1) % 2]);
    expect(withMs(rows).map(([time, , value]) => [time, value])).toEqual(hasSilent ? [...newest, [5, 99]] : newest);
    expect(result).toMatchObject({ isTruncated: !hasSilent, notes: [expect.stringContaining("only its newest rows")] });
    expect(result.totalRows, "only a result that was read to its end has a count").toBeUndefined();
  });
});

describe("the unit of a column", () => {
  const sql = "SELECT t FROM root.a.d";

  it("is that of its series only if its function keeps the unit", async () => {
    for (const name of ["root.a.d.t", "AVG(root.a.d.t)", "percentile(locf(root.a.d.t, 5m), 95)"])
      expect(await call("units", { sql, names: [name] }), name).toEqual({ units: ["°C"] });
    for (const name of ["count(t)", "max(count(t))", "rate(t)", "avg(t) * 2", "avg(t) / avg(t)", "avg(t * t)"])
      expect(await call("units", { sql, names: [name] }), name).toEqual({ units: [null] });
  });

  it("is looked up with the user's privileges, and without running the statement", async () => {
    await root.execute("ALTER TIMESERIES root.secret.d.s UPSERT ATTRIBUTES(unit='bar')");
    const body = { sql: "SELECT s FROM root.**", names: ["root.secret.d.s"] };
    expect(await call("units", body)).toEqual({ units: ["bar"] });
    expect(await call("units", body, "bob")).toEqual({ units: [null] });
    expect(await call("units", { ...body, sql: "DELETE DATABASE root.secret" })).toEqual({ units: [null] });
    expect(await call("units", body)).toEqual({ units: ["bar"] });
    await expect(call("units", { sql, names: [1] })).rejects.toThrow("REQUEST_INVALID");
  });
});

describe("a dashboard", () => {
  it("is rewritten if it is imported from a file of an earlier release", async () => {
    const sql = "SELECT count_if(t > 1) FROM root.a.d";
    const importAs = async (id: string, sqlVersion: unknown): Promise<string | undefined> => {
      const dashboard = { sqlVersion, name: id, range: RANGE, panels: [{ title: "", kind: "table", sql }] };
      await call("save-dashboard", { id, revision: 0, dashboard });
      const load = (): Promise<ConsoleDashboard> => call(`dashboard?id=${id}`);
      await expect.poll(load).toMatchObject({ sqlVersion: 7 });
      const saved = await load();
      await call("delete-dashboard", { id, revision: saved.revision });
      return saved.dashboard.panels[0]?.sql;
    };
    expect(await importAs("earlier", 6)).toBe("SELECT count_if(t > 1, 1) FROM root.a.d");
    expect(await importAs("current", 7)).toBe(sql);
    expect(await importAs("typed", undefined)).toBe(sql);
    for (const version of [8, "7"]) await expect(importAs("later", version)).rejects.toThrow("DASHBOARD_INVALID");
  });

  it("shows other users only the panels that they may run", async () => {
    await save("root", "mixed", 0, "SELECT t FROM root.a.d", "SELECT s FROM root.secret.d", "SHOW CLUSTER");
    await save("root", "hidden", 0, "SELECT t FROM root.a.d WHERE root.secret.d.s > 0");
    const { dashboards } = await call<ConsoleDashboards>("dashboards", undefined, "bob");
    expect(dashboards).toMatchObject([{ id: "mixed", mayChange: false, hiddenPanels: 2 }]);
    expect(JSON.stringify(dashboards)).not.toContain("secret");
    await expect(call("dashboard?id=hidden", undefined, "bob")).rejects.toThrow("DASHBOARD_NOT_FOUND");
  });

  it("is changed by its owner or with MAINTAIN, by one of them at a time, and outlives its owner", async () => {
    const { id, revision } = await save("ann", "hall", 0);
    await expect(save("bob", id, revision)).rejects.toThrow("NO_PERMISSION");
    await expect(call("delete-dashboard", { id, revision }, "bob")).rejects.toThrow("NO_PERMISSION");
    await root.execute("GRANT USER bob PRIVILEGES MAINTAIN ON root");
    expect(await save("bob", id, revision, "SHOW VERSION")).toMatchObject({ owner: "ann", changedBy: "bob" });
    await expect(save("ann", id, revision, "SHOW DEVICES")).rejects.toThrow(/DASHBOARD_CONFLICT.*user bob/);
    await Promise.all(Array.from({ length: 49 }, (_, at) => save("ann", `copy${at}`, 0)));
    await expect(save("ann", "more", 0)).rejects.toThrow("a user can have at most 50");
    await root.execute("DROP USER ann");
    expect(await call("dashboard?id=hall")).toMatchObject({ owner: "root" });
    await expect.poll(() => readFileSync(cluster.nodes[0]?.logFile ?? "", "utf8")).toMatch(/bob.*save dashboard hall/);
  });

  it("survives a crash, as does the login of a wall screen", async () => {
    const saved = await save("bob", "wall", 0, "SHOW VERSION");
    const { headers } = await request("renew", {}, "bob");
    expect(headers.get("set-cookie")).toContain(`${cookies.get("bob")}; Max-Age=604800`);
    await killNode(cluster.directory, 1);
    await restartNode(cluster.directory, 1);
    await expect.poll(() => call("dashboard?id=wall", undefined, "bob")).toEqual(saved);
  });
});
