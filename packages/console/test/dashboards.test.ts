import type { Dashboard, Panel, PanelResult } from "@ringtide/proto";
import { describe, expect, it } from "vitest";
import { changeSettings, keysOf, movePanel, replacePanel } from "../src/dashboards/changes.ts";
import { readingsOf, shortNames, staleText, valueText } from "../src/dashboards/readings.ts";
import { orderedTable } from "../src/dashboards/table-order.ts";
import { limitText } from "../src/plot/limits.ts";
import { inNaturalOrder, roundedNumbers } from "../src/ui/format.ts";

const CLOCK = { zone: "UTC", precision: "ns" } as const;
const A: Panel = { title: "a", kind: "value", sql: "SELECT a FROM root.d" };
const B: Panel = { ...A, title: "b" };
const BOARD: Dashboard = { name: "hall", range: { lastMs: 1000 }, panels: [A, B, A] };
const RESULT: PanelResult = {
  columns: [],
  rows: [],
  before: [],
  units: [],
  nowMs: 0,
  hasOwnRange: false,
  isReduced: false,
  isTruncated: false,
  notes: [],
};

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

  it("have the age of their window's end, unless it is in progress", () => {
    const result: PanelResult = {
      ...RESULT,
      rows: ["1000", "2000", "3000", null].map((time) => [time, "a", "1", "DOUBLE"]),
      computedFrom: "windows",
      windows: { length: "1000", isLabeledByEnd: false, partialEnd: { rowsFrom: "3000" } },
      nowMs: 3500,
      oldest: { series: "a", timeMs: 2900 },
    };
    const readings = readingsOf(result, { zone: "UTC", precision: "ms" });
    expect(readings.map(({ ageMs, isSuperseded, partial }) => [ageMs, isSuperseded, partial])).toEqual([
      [1500, true, undefined],
      [500, false, undefined],
      [undefined, undefined, "in progress"],
      [undefined, undefined, undefined],
    ]);
  });

  it.each([
    ["28.800000000000182", "28.8"],
    ["mean=-28.799999999813735 to 0.30000000000000004", "mean=-28.8 to 0.3"],
    ["1700000000.1234567", "1700000000.123"],
    ["1.0000000000001", "1.0000000000001"],
    ["0.000000123456789012", "0.000000123456789012"],
    ["9223372036854775807", "9223372036854775807"],
    ["1.7976931348623157e+308", "1.7976931348623157e+308"],
  ])("show %s as %s at the cursor", (text, rounded) => {
    expect(roundedNumbers(text)).toBe(rounded);
  });

  it("keep the order of the select list, unless it has d10 before d2", () => {
    expect(inNaturalOrder(["t", "Pressure", "d2", "d1"], String)).toEqual(["t", "Pressure", "d2", "d1"]);
    expect(inNaturalOrder(["d1", "d10", "d2"], String)).toEqual(["d1", "d2", "d10"]);
  });
});

describe("a table with times", () => {
  it("begins with the newest violation of each series, which leaves room for the newest rows", () => {
    const columns = ["Time:TIMESTAMP", "Device:TEXT", "t:DOUBLE"].map((text) => {
      const [name = "", type = ""] = text.split(":");
      return { name, type };
    });
    const rows = [
      ["2026-01-04", "a", 1],
      ["2026-01-03", "a", 99],
      ["2026-01-02", "a", 98],
      ["2026-01-01", "b", 97],
    ];
    const table = orderedTable({ ...A, high: 90 }, { ...RESULT, columns, rows, keyColumns: 1 });
    expect(table.rows.map(({ cells }) => cells[2])).toEqual([99, 97, 1, 98]);
  });
});
