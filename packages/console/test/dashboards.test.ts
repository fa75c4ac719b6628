import type { Dashboard, Panel, PanelResult } from "@ringtide/proto";
import { describe, expect, it } from "vitest";
import { changeSettings, keysOf, movePanel, replacePanel } from "../src/dashboards/changes.ts";
import { limitText, readingsOf, shortNames, staleText, valueText } from "../src/dashboards/readings.ts";

const CLOCK = { zone: "UTC", precision: "ns" } as const;
const A: Panel = { title: "a", kind: "value", sql: "SELECT a FROM root.d" };
const B: Panel = { ...A, title: "b" };
const BOARD: Dashboard = { name: "hall", range: { lastMs: 1000 }, panels: [A, B, A] };

describe("a change to a dashboard", () => {
  const [, keyOfB = "", keyOfSecondA = ""] = keysOf(BOARD.panels);

  it("follows a panel that has moved, but not one that has changed", () => {
    expect(replacePanel(keyOfB)({ ...BOARD, panels: [B, A] })?.panels).toEqual([A]);
    expect(replacePanel(keyOfB)({ ...BOARD, panels: [A, { ...B, high: 1 }] })).toBeUndefined();
  });

  it("tells equal panels apart", () => {
    expect(movePanel(keyOfSecondA, -1)(BOARD)?.panels).toEqual([A, A, B]);
  });

  it("overwrites no setting of another user", () => {
    const rename = changeSettings(BOARD, { ...BOARD, name: "ours" });
    expect(rename({ ...BOARD, range: { lastMs: 5 } })).toMatchObject({ name: "ours", range: { lastMs: 5 } });
    expect(rename({ ...BOARD, name: "theirs" })).toBeUndefined();
  });
});

describe("the values of a panel", () => {
  it.each([
    ["9223372036854775807", "INT64", "9,223,372,036,854,775,807"],
    [21.456_78, "DOUBLE", "21.46"],
    [123_456.7, "DOUBLE", "123,457"],
    [1e-300, "DOUBLE", "1.000e-300"],
    ["NaN", "FLOAT", "NaN"],
    ["007", "TEXT", "007"],
    ["1000000000", "TIMESTAMP", "1970-01-01 00:00:01"],
  ])("show %s of type %s as %s", (cell, type, text) => {
    expect(valueText(cell, type, A, CLOCK)).toBe(text);
  });

  it("are marked beyond a limit, when old, and when in the future", () => {
    const marks = [-1, 0, null, "NaN", "Infinity"].map((cell) => limitText(cell, "DOUBLE", { ...A, low: 0, high: 0 }));
    expect(marks).toEqual(["▼ Below 0", undefined, undefined, "? Not a number", "▲ Above 0"]);
    expect([600_000, -5000, -600_000].map((ms) => staleText(ms, A))).toEqual([
      "Stale: 10 min old",
      undefined,
      "10 min in the future",
    ]);
  });

  it("are named by the levels that differ", () => {
    expect(shortNames(['root.p."a.1".t', 'root.p."b.1".t'])).toEqual(['"a.1"', '"b.1"']);
    expect(shortNames(["root.p.d.t", "avg(root.p.d.t)"])).toEqual(["t", "avg(t)"]);
    expect(shortNames(["root.p.d.a * 1.5", "root.p.d.b * 1.5"])).toEqual(["a * 1.5", "b * 1.5"]);
  });

  it("are the newest of each device that are not null", () => {
    const result: PanelResult = {
      columns: [
        { name: "Time", type: "TIMESTAMP" },
        { name: "Device", type: "TEXT" },
        { name: "avg(t)", type: "DOUBLE" },
      ],
      rows: [
        ["2026-01-03", "root.a", null],
        ["2026-01-02", "root.a", 2],
        ["2026-01-01", "root.a", 1],
        ["2026-01-01", "root.b", null],
      ],
      before: [],
      units: [],
      nowMs: 0,
      hasOwnRange: false,
      isReduced: false,
      isTruncated: false,
      notes: [],
    };
    expect(readingsOf(result, CLOCK)).toMatchObject([
      { name: "root.a", cell: 2 },
      { name: "root.b", cell: null },
    ]);
  });
});
