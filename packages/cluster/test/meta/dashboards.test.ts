import { expect, it } from "vitest";
import { Access } from "../../src/meta/access.ts";
import { checkedDashboard } from "../../src/meta/dashboard-format.ts";
import { Dashboards } from "../../src/meta/dashboards.ts";

const PANEL = { title: "", kind: "plot", sql: "x".repeat(8000) } as const;
const EMPTY = { name: "a", range: { lastMs: 1 }, panels: [] };

function setUp() {
  const part = new Dashboards(new Access());
  const save = (id: string, revision: number, name = id, panels = 0) => {
    const dashboard = { ...EMPTY, name, panels: Array.from({ length: panels }, () => PANEL) };
    return part.execute({ kind: "saveDashboard", id, revision, user: "root", atMs: 1, dashboard });
  };
  const remove = (id: string, revision: number) =>
    part.execute({ kind: "deleteDashboard", id, revision, user: "root" });
  return { part, save, remove };
}

it("refuses a stale save or delete, but not a retry", () => {
  const { part, save, remove } = setUp();
  expect(part.store()).toEqual({});
  expect([save("a", 0), save("a", 0)]).toMatchObject([{ affected: 1 }, { affected: 1 }]);
  expect([save("a", 1, "b"), save("a", 1, "b")]).toMatchObject([{ affected: 2 }, { affected: 2 }]);
  for (const outcome of [save("a", 1, "c"), save("a", 0), remove("a", 1)])
    expect(outcome).toMatchObject({ code: "DASHBOARD_CONFLICT" });
  expect(save("b", 0)).toMatchObject({ code: "DASHBOARD_EXISTS" });
  expect([remove("a", 2), remove("a", 2)]).toMatchObject([{ ok: true }, { ok: true }]);
  expect(save("a", 2)).toMatchObject({ code: "DASHBOARD_NOT_FOUND" });
  const restarted = setUp();
  restarted.part.restore(JSON.parse(JSON.stringify(part.store())));
  expect(restarted.save("a", 0)).toMatchObject({ affected: 3 });
});

it.each([
  [0, 200],
  [8, 32],
])("with %i long panels each, has room for %i dashboards, which can still be changed", (panels, count) => {
  const { save } = setUp();
  for (let i = 0; i < count; i++) expect(save(`d${i}`, 0, `d${i}`, panels).ok).toBe(true);
  expect(save("more", 0, "more", panels)).toMatchObject({ code: "DASHBOARD_LIMIT" });
  expect(save("d0", 1, "renamed", panels).ok).toBe(true);
});

it.each([
  [{ name: " " }, "'name' of the dashboard must be a text"],
  [{ constructor: 1 }, "unknown property 'constructor'"],
  [{ range: { fromMs: 2, toMs: 2 } }, "must end after it begins"],
  [{ range: { lastMs: "1h" } }, "'lastMs' of the time range"],
  [{ range: { calendar: "tomorrow" } }, "one of today, yesterday, thisMonth, thisYear"],
  [{ range: { calendar: "today", toMs: 1 } }, "unknown property 'toMs'"],
  [{ panels: [PANEL, null] }, "panel 2 must be a JSON object"],
  [{ panels: [{ ...PANEL, kind: "pie" }] }, "one of plot, value, table"],
  [{ panels: [{ ...PANEL, low: 2, high: 1 }] }, "above its high limit"],
  [{ panels: Array.from({ length: 9 }, () => PANEL) }, "the limit is 65536"],
])("says what is wrong with invalid dashboard %#", (change, message) => {
  expect(() => checkedDashboard({ ...EMPTY, ...change })).toThrow(message);
});

it("is rewritten once, and a save of the same panels confirms their changes", () => {
  const { part, save } = setUp();
  save("a", 0);
  const dashboard = { ...EMPTY, panels: [PANEL] };
  const changes = [{ panel: 1, change: "locf" }];
  const rewrite = (revision: number) =>
    part.execute({ kind: "rewriteDashboard", id: "a", revision, sqlVersion: 7, dashboard, changes });
  expect([rewrite(0), rewrite(1), rewrite(2)]).toMatchObject([0, 2, 0].map((affected) => ({ affected })));
  expect(save("a", 1, "b")).toMatchObject({ code: "DASHBOARD_CONFLICT" });
  expect(part.list).toMatchObject([{ revision: 2, owner: "root", changedMs: 1, dashboard, changes }]);
  part.execute({ kind: "saveDashboard", id: "a", revision: 2, user: "root", atMs: 2, dashboard, sqlVersion: 7 });
  expect(part.find("a")?.changes).toBeUndefined();
});
