import { operate, parseAddress } from "@ringtide/client";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const SQL = "SELECT sum(kwh) FROM root.charted.d GROUP BY time(10ms)";
const PANEL = { title: "Energy", kind: "plot", sql: SQL, lines: "steps" } as const;
const RELEASED = { name: "Released", range: { fromMs: 5, toMs: 20 }, panels: [PANEL] } as const;
const NEWER = [
  { ...RELEASED, name: "Bars", panels: [PANEL, { ...PANEL, kind: "bars" }] },
  { ...RELEASED, name: "XY", panels: [{ ...PANEL, kind: "xy" }] },
  { ...RELEASED, name: "Today", range: { calendar: "today" } },
] as const;

async function call({ http }: NodeProcess, name: string, body?: object): Promise<unknown> {
  const request = body && { method: "POST", body: JSON.stringify(body) };
  const headers = { "ringtide-console": "1", connection: "close" };
  return (await fetch(`http://${http}/console/${name}`, { headers, ...request })).json();
}

function save(node: NodeProcess, dashboard: { readonly name: string }): Promise<unknown> {
  return call(node, "save-dashboard", { id: dashboard.name, revision: 0, dashboard });
}

async function expectSaved(node: NodeProcess, dashboard: { readonly name: string }): Promise<void> {
  await expect.poll(() => call(node, `dashboard?id=${dashboard.name}`)).toEqual(expect.objectContaining({ dashboard }));
}

/** A released node would stop at a log entry with bars, an XY plot or a calendar range, so they wait for the last upgrade. */
export const dashboardCharts: UpgradeCase = {
  name: "dashboard-charts",
  release: "0.5.0",
  async before({ session, last }) {
    await session.execute("INSERT INTO root.charted.d(time, kwh) VALUES (1, 1), (6, 2), (12, 4)");
    expect(await save(last, RELEASED)).toMatchObject({ dashboard: RELEASED });
  },
  async whileMixed({ first, last }) {
    for (const dashboard of NEWER) {
      const message = expect.stringMatching(/calendar ranges can be saved once all nodes have .*runs 0\.5\.0/);
      expect(await save(first, dashboard)).toMatchObject({ error: { code: "UNSUPPORTED", message } });
      const command = { do: "saveDashboard", id: dashboard.name, revision: 0, dashboard } as const;
      await expect(operate(parseAddress(first.rpc), command)).rejects.toMatchObject({ code: "UNSUPPORTED" });
      expect(await save(last, dashboard)).toMatchObject({ error: { code: "DASHBOARD_INVALID" } });
    }
    const mixed = { ...RELEASED, name: "Mixed" };
    expect(await save(first, mixed)).toMatchObject({ dashboard: mixed });
    const request = { kind: "plot", sql: SQL, range: RELEASED.range, zone: "UTC" };
    const rows = [2, 4].map((sum) => [expect.any(String), sum]);
    for (const node of [first, last]) {
      for (const dashboard of [RELEASED, mixed]) await expectSaved(node, dashboard);
      expect(await call(node, "panel", request)).toMatchObject({ rows });
    }
    const viewed = await call(first, "panel", {
      ...request,
      sql: "SELECT kwh FROM root.charted.d",
      range: { calendar: "today" },
    });
    expect(viewed, "a viewer can already choose a calendar range").toMatchObject({ rows: [], hasOwnRange: false });
  },
  async after({ first, last }) {
    for (const dashboard of NEWER) expect(await save(first, dashboard)).toMatchObject({ dashboard });
    for (const dashboard of [RELEASED, ...NEWER]) await expectSaved(last, dashboard);
  },
};
