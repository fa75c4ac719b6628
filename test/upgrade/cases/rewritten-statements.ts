import { type DoctorReport, operate, parseAddress, type Session } from "@ringtide/client";
import type { ConsoleDashboard, PanelResult } from "@ringtide/proto";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { dashboardOf, post } from "../dataset/site.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";
import { answerOf } from "../support/answers.ts";
import { at } from "../support/tags.ts";

const RUNS = "SELECT count_if(t > 5) FROM root.rewritten.a";
const EXPLICIT_RUNS = "SELECT count_if(t > 5, 1) FROM root.rewritten.a";
const PAIRS = "SELECT t * t FROM root.rewritten.*";
const RANGE = { fromMs: 0, toMs: 10 };
const POLL = { interval: 500 };

const query = (name: string, select: string): string =>
  `CREATE CQ case_${name} BEGIN ${select.replace(" FROM", ` INTO root.rewritten_${name}.d(n) FROM`)} GROUP BY time(1d) END`;

function save(node: NodeProcess, revision: number, ...statements: readonly string[]): Promise<unknown> {
  const dashboard = {
    name: "Rewritten",
    range: RANGE,
    panels: statements.map((sql) => ({ title: "", kind: "table", sql })),
  };
  return post(node, "/console/save-dashboard", JSON.stringify({ id: "rewritten", revision, dashboard }));
}

const load = async (node: NodeProcess): Promise<ConsoleDashboard> =>
  (await dashboardOf(node, "rewritten")) as ConsoleDashboard;
const textsOf = ({ dashboard }: ConsoleDashboard): string[] => dashboard.panels.map(({ sql }) => sql);

async function valuesOf(node: NodeProcess, sql: string): Promise<PanelResult["rows"]> {
  const body = JSON.stringify({ kind: "table", sql, range: RANGE, zone: "UTC" });
  return ((await post(node, "/console/panel", body)) as PanelResult).rows;
}

async function changedAt({ rpc }: NodeProcess): Promise<string[]> {
  const { remarks = [] } = await operate<DoctorReport>(parseAddress(rpc), { do: "doctor" });
  return remarks.flatMap(({ remark, text }) => (remark === "statement-changed" ? text : []));
}

const shown = async (session: Session): Promise<string> => (await answerOf(session, "SHOW CQS")).rows.join();

export const REWRITTEN_STATEMENTS: UpgradeCase = {
  name: "rewritten-statements",
  async before({ session, first }) {
    await session.execute("INSERT INTO root.rewritten.a(time, t) VALUES (1, 6), (2, 7), (3, 8)");
    await session.execute(query("before", RUNS));
    await save(first, 0, RUNS, PAIRS);
  },
  async whileMixed({ session, first, last }) {
    const { revision } = await load(first);
    expect(textsOf(await load(last))).toEqual([RUNS, PAIRS]);
    expect(textsOf(await load(first))).toEqual([EXPLICIT_RUNS, PAIRS]);
    expect(await valuesOf(first, RUNS)).toEqual(await valuesOf(last, RUNS));
    expect(await changedAt(first)).toEqual([expect.stringContaining("panel 2 of the dashboard 'Rewritten'")]);

    await expect(session.execute(query("refused", RUNS))).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await expect(save(first, revision, RUNS)).rejects.toThrow("panel 1 has count_if without a second argument");
    await at(last.rpc, (released) => released.execute(query("mixed", RUNS)));
    await save(first, revision, EXPLICIT_RUNS, PAIRS, "SELECT max(t*2) FROM root.rewritten.a");
    await expect.poll(async () => textsOf(await load(last))[2], POLL).toBe("SELECT max(t * 2) FROM root.rewritten.a");
  },
  async after({ session, first, last }) {
    const rows = query("after", RUNS);
    await session.execute(rows);
    for (const text of [query("before", EXPLICIT_RUNS), query("mixed", EXPLICIT_RUNS), rows])
      expect(await shown(session)).toContain(text);
    expect(await changedAt(last)).toHaveLength(1);
    const saved = await load(first);
    await save(first, saved.revision, ...textsOf(saved));
    await expect.poll(() => changedAt(last), POLL).toEqual([]);
    for (const name of ["before", "mixed", "after"]) await session.execute(`DROP CQ case_${name}`);
  },
};
