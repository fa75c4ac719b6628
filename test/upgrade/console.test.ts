import { type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { VERSION } from "@ringtide/common";
import type {
  ConsoleCluster,
  ConsoleDashboard,
  ConsoleDownload,
  ConsoleReports,
  ConsoleTasks,
  PanelResult,
} from "@ringtide/proto";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { askToCopy } from "../support/copy-client.ts";
import { hasSwitchedTo, releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

it(`the console reports on a cluster that is upgraded from ${PREVIOUS.number}`, async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  const [first, second] = nodes as [NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await first.stop();
  await first.startAs("today");
  const report = (name: string) => async () =>
    (await fetch(`http://${first.http}/console/${name}`, { headers: { "ringtide-console": "1" } })).json();

  await expect.poll(report("history")).toMatchObject({ missingNodes: [] });
  await expect.poll(report("cluster")).toMatchObject({
    nodes: [{ state: "up", release: VERSION }, { state: "up" }, { state: "up" }],
  });
  await expect.poll(report("tasks")).toMatchObject({ job: { state: "none" }, continuousQueries: [] });
  await expect.poll(report("protocols")).toMatchObject({ silentNodes: [] });
  await expect.poll(report("queries")).toMatchObject({ notes: [] });
  await expect.poll(report("usage")).toMatchObject({ storageGroups: [], notes: [] });

  const namesOf = ({ problems }: DoctorReport) => problems.map(({ problem }) => problem);
  const ofReleased = async () => namesOf(await operate<DoctorReport>(parseAddress(second.rpc), { do: "doctor" }));
  const ofConsole = async () => namesOf((await report("cluster")()) as ConsoleCluster);
  const pause = () => operate(parseAddress(second.rpc), { do: "pause", isPaused: true });
  await expect.poll(pause).toBeDefined();
  for (const names of [ofReleased, ofConsole]) await expect.poll(names).toContain("moves-paused");
});

/** Sends a POST if there is a body. */
async function ask(node: NodeProcess, path: string, body?: string): Promise<{ status: number; text: string }> {
  const headers = { connection: "close", ...(path.startsWith("console/") && { "ringtide-console": "1" }) };
  const response = await fetch(`http://${node.http}/${path}`, { headers, ...(body && { method: "POST", body }) });
  return { status: response.status, text: await response.text() };
}

async function succeed(node: NodeProcess, path: string, body?: string): Promise<string> {
  const { status, text } = await ask(node, path, body);
  expect(status, text).toBeLessThan(300);
  return text;
}

async function call<T>(node: NodeProcess, name: string, body?: object): Promise<T> {
  return JSON.parse(await succeed(node, `console/${name}`, body && JSON.stringify(body))) as T;
}

const DASHBOARD = {
  name: "Meters",
  range: { fromMs: 100, toMs: 200 },
  panels: [
    { title: "Energy", kind: "bars", sql: "SELECT consumption(kwh) FROM root.hall.a GROUP BY time(25ms)" },
    { title: "Readings", kind: "table", sql: "SELECT kwh FROM root.hall.* ALIGN BY DEVICE", high: 600 },
    { title: "Peaks", kind: "value", sql: "SELECT max(kwh) FROM root.hall.* ALIGN BY DEVICE" },
  ],
};

const ruleOf = (limit: number): string => `ALERT high ON root.hall.a WHEN last_value(kwh) > ${limit} OVER 1h`;

async function expectPanels(node: NodeProcess): Promise<void> {
  const { dashboard } = await call<ConsoleDashboard>(node, "dashboard?id=meters");
  expect(dashboard).toEqual(DASHBOARD);
  const values = [];
  for (const { kind, sql } of dashboard.panels) {
    const { rows } = await call<PanelResult>(node, "panel", { kind, sql, range: dashboard.range, zone: "UTC" });
    values.push(rows.map((row) => (kind === "value" ? Number(row[2]) : row.at(-1))));
  }
  expect(values).toEqual([
    [5, 5, null, null],
    [510, 700, 500],
    [510, 700],
  ]);
}

async function expectFixedNow(node: NodeProcess): Promise<void> {
  const q = "SELECT kwh FROM root.hall.a WHERE time > now() - 20ms";
  const { url } = await call<ConsoleDownload>(node, "download", { q, now: "160" });
  expect((await succeed(node, url)).trim().split("\n").slice(1)).toEqual([expect.stringMatching(/,510(\.0)?$/)]);
}

async function expectAlertConflict(upgraded: NodeProcess, released: NodeProcess): Promise<void> {
  const save = (statement: string) => {
    const body = { sql: `CREATE OR REPLACE ${ruleOf(3000)}`, name: "high", zone: "UTC", statement };
    return ask(upgraded, "console/save-alert", JSON.stringify(body));
  };
  const newer = `CREATE OR REPLACE ${ruleOf(2000)}`;
  await succeed(released, "sql?zone=UTC", newer);
  expect((await save(`CREATE ${ruleOf(1000)}`)).text).toContain("ALERT_CONFLICT");
  expect(await save(newer)).toMatchObject({ status: 200 });
  expect(await succeed(released, "sql", "SHOW ALERTS")).toContain("> 3000");
}

async function expectRejections(upgraded: NodeProcess, released: NodeProcess): Promise<void> {
  const reject = (node: NodeProcess) => ask(node, "write?db=lines", 'm a="x",b="y"\nunreadable');
  const totals = (node: NodeProcess) => async () => {
    const { protocols, lacksUnits } = await call<ConsoleReports["protocols"]>(node, "protocols");
    const refused = protocols.find(({ protocol }) => protocol === "line")?.refused ?? [];
    const sums = (["count", "points", "unreadable"] as const).map((key) =>
      refused.reduce((sum, each) => sum + (each[key] ?? 0), 0),
    );
    return { sums, lacksUnits };
  };
  await succeed(upgraded, "write?db=lines", "m a=1,b=2");
  await reject(upgraded);
  await expect.poll(totals(upgraded)).toEqual({ sums: [3, 2, 1] });
  await expect.poll(async () => (await totals(released)()).sums[0]).toBe(3);
  await reject(released);
  await expect.poll(totals(upgraded)).toEqual({ sums: [6, 2, 1], lacksUnits: true });
}

/** Creates a continuous query whose source then gets another type, and returns its entry once it has failed. */
async function failedQuery(
  node: NodeProcess,
  name: string,
): Promise<ConsoleTasks["continuousQueries"][number] | undefined> {
  for (const sql of [
    `INSERT INTO root.${name}.d(time, v) VALUES (now(), 1)`,
    `CREATE CQ ${name} BEGIN SELECT avg(v) INTO root.${name}.mean(v) FROM root.${name}.d GROUP BY time(1s) END`,
    `DELETE TIMESERIES root.${name}.d.v`,
    `INSERT INTO root.${name}.d(time, v) VALUES (now(), 'a text')`,
  ])
    await succeed(node, "sql", sql);
  const find = async () =>
    (await call<ConsoleTasks>(node, "tasks")).continuousQueries.find((query) => query.name === name);
  await expect.poll(find).toHaveProperty("error");
  return find();
}

it(`the console works with the nodes, dashboards and alerts of ${PREVIOUS.number}`, async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  const [first, second, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const upgrade = async (node: NodeProcess): Promise<void> => {
    await node.stop();
    await node.startAs("today");
  };
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await succeed(second, "sql", "INSERT INTO root.hall.a(time, kwh) VALUES (100, 500), (150, 510)");
  await succeed(second, "sql", "INSERT INTO root.hall.b(time, kwh) VALUES (120, 700)");
  await succeed(second, "sql?zone=UTC", `CREATE ${ruleOf(1000)}`);
  await call(second, "save-dashboard", { id: "meters", revision: 0, dashboard: DASHBOARD });
  await upgrade(first);

  await expectPanels(first);
  await expectFixedNow(first);
  await expectAlertConflict(first, second);
  await expectRejections(first, second);
  const trouble = { centre: "centre", code: "NET_UNREACHABLE", text: "no response" };
  await askToCopy(first.dataDirectory, { do: "tell", ...trouble });
  const troubles = (node: NodeProcess) => async () => (await call<ConsoleTasks>(node, "tasks")).sync.troubles;
  await expect.poll(troubles(first)).toMatchObject([{ ...trouble, atMs: expect.any(Number) }]);
  await expect.poll(troubles(second)).toMatchObject([trouble]);
  expect(await failedQuery(first, "mixed"), "the release would drop the time").not.toHaveProperty("errorMs");

  for (const node of [second, third]) await upgrade(node);
  await expect.poll(() => hasSwitchedTo(NEWEST_CLUSTER_VERSION, nodes)).toBe(true);
  await expectPanels(third);
  expect(await failedQuery(first, "upgraded")).toHaveProperty("errorMs");
});
