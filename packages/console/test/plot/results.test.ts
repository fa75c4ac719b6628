import { describe, expect, it } from "vitest";
import type { Cell, Column, Row } from "../../src/api/sql.ts";
import { type Curve, heldAt, type Style } from "../../src/plot/curve.ts";
import { layoutOf, scaleLanes } from "../../src/plot/lanes.ts";
import { resultBars } from "../../src/plot/result-bars.ts";
import { type CurveOptions, completed, resultCurves } from "../../src/plot/result-curves.ts";
import { resultXy } from "../../src/plot/result-xy.ts";

const CLOCK = { zone: "UTC", precision: "ms" } as const;
const range = { from: 1000n, to: 2000n };

/** `a b:TEXT` are a DOUBLE and a TEXT column. */
function columnsOf(text: string): Column[] {
  return text.split(" ").map((column) => {
    const [name = "", type = "DOUBLE"] = column.split(":");
    return { name, type };
  });
}

function curvesOf(columns: string, rows: readonly Row[], options: CurveOptions = {}): readonly Curve[] {
  return completed(resultCurves(columnsOf(`Time:TIMESTAMP ${columns}`), rows, CLOCK, options)).curves;
}

function curveAt(times: readonly number[], options: CurveOptions, state?: Cell): Curve {
  const rows = times.map((time, at) => [time, state ?? at]);
  const before = rows.splice(0, times.filter((time) => time < (options.range?.from ?? 0)).length);
  return curvesOf(state === undefined ? "s" : "s:TEXT", rows, { ...options, before })[0] as Curve;
}

const table = (...rows: string[]): Row[] => rows.map((row) => row.split(" "));

it("draws a window that begins before the range", () => {
  expect(curvesOf("avg(s)", table("800 1", "1200 2", "1600 3"), { range })).toMatchObject([{ xs: [0, 400, 800] }]);
});

describe("steps", () => {
  it("begin with the value before the range, and end now", () => {
    const curve = curveAt([10, 900, 1100, 1110, 1500], { range, now: 1800n });
    expect(curve).toMatchObject({ isHeld: true, xs: [0, 100, 110, 500], ys: [1, 2, 3, 4], end: 800 });
    expect(curve.read(0)).toEqual([900n, "1"]);
    expect([99, 100, 499, 800, 801].map((x) => heldAt(curve, x))).toEqual([0, 1, 2, 3, -1]);
  });

  it("show a value that has not changed in the range, but not a periodic sensor that has stopped", () => {
    expect(curveAt([10], { range })).toMatchObject({ xs: [0], end: 1000 });
    expect(curveAt([10, 20, 30], { range }).xs).toEqual([]);
  });

  it("are drawn for a periodic series with jitter and an outage only on request", () => {
    const times = [991, 1001, 1010, 1021, 1030, 1041, 1500, 1511, 1520, 1530];
    expect(curveAt(times, { range })).toMatchObject({ isHeld: false, low: 1, breaks: new Set([5]) });
    expect(curveAt(times, { range, style: "steps" })).toMatchObject({ isHeld: true, low: 0, breaks: new Set() });
    expect(curveAt([1100, 1110, 1500], { range, style: "lines" }).isHeld).toBe(false);
  });

  it.each([[[0, 99]], [[0, 1, 98, 99]], [[0, 20, 70, 99]]])("are not drawn for windows reduced to %j", (kept) => {
    const windows = Array.from({ length: 100 }, (_, at) => 100 * (at < 50 ? at : at + 20));
    const times = windows.flatMap((start) => kept.map((offset) => start + offset));
    expect(curveAt(times, { isReduced: true })).toMatchObject({ isHeld: false, breaks: new Set([50 * kept.length]) });
  });
});

describe("bands", () => {
  it("have a gap between episodes", () => {
    const rows = table("1100 fault 1200", "1200 idle 1300", "1500 fault 1600");
    expect(curvesOf("state:TEXT __endTime:TIMESTAMP", rows, { range })).toMatchObject([
      { states: ["fault", "idle"], xs: [100, 200, 300, 500, 600], ys: [0, 1, Number.NaN, 0, Number.NaN] },
    ]);
  });

  it("end when a periodic state is no longer sent", () => {
    expect(curveAt([995, 1005, 1015, 1025], { range }, "on")).toMatchObject({ xs: [0, 5, 15, 25], end: 35 });
    expect(curveAt([995, 1005, 1100], { range }, "on").end).toBe(1000);
  });

  it.each([
    ["Device:TEXT state:TEXT", table("1 a on", "2 a off", "1 b on"), ["a.state", "b.state"]],
    ["Device:TEXT state:TEXT s", table("1 a on 1", "2 a off 1"), ["a.state", "a.s"]],
    ["Device:TEXT state:TEXT s", table("1 a on 1", "1 a off 1"), ["a.state=on s", "a.state=off s"]],
    ["line:TEXT s", table("1 a 1", "3 a 1", "2 b 1"), ["line=a s", "line=b s"]],
    ["state:TEXT s", table("1 on 1", "2 off 1", "3 on 1"), ["state", "s"]],
    ["root.d.state:TEXT root.d.s", table("1 on 1"), ["root.d.state", "root.d.s"]],
  ])("are told from the keys of lines in %s", (columns, rows, labels) => {
    expect(curvesOf(columns, rows).map(({ label }) => label)).toEqual(labels);
  });
});

describe("scales", () => {
  it("are shared by the series of a unit", () => {
    const curves = curvesOf("a b c", table("1 1 1 1", "2 2 2 2"), { units: [null, "bar", "kW", "bar"] });
    expect(scaleLanes(curves, undefined).map((lane) => lane.map(({ label }) => label))).toEqual([["a", "c"], ["b"]]);
    expect([true, false].map((choice) => scaleLanes(curves, choice).length)).toEqual([3, 1]);
  });

  it("each have a title and at least two labels, even in a low plot", () => {
    for (let high = 12; high < 200; high += 3) {
      const curves = curvesOf("a b", table("1 11 0.5", `2 ${high} 0.5`), { units: [null, "kW", "bar"] });
      const options = { height: 110, fontSize: 11, isFromZero: false, format: undefined };
      const { marks, titles } = layoutOf(curves, scaleLanes(curves, true), options);
      expect(titles).toHaveLength(2);
      for (const unit of ["kW", "bar"])
        expect(marks.filter(([, text]) => text.endsWith(unit)).length).toBeGreaterThan(1);
    }
  });
});

describe("bars over time", () => {
  const style = "bars";
  const windows = { length: "100", isLabeledByEnd: false };
  const spansOf = ({ xs, barWidths = [] }: Curve) =>
    xs.map((x, at) => [-1, 1].map((side) => x + (side * (barWidths[at] ?? 0)) / 2));

  it("cover their windows, also one that is longer than usual, but no missing one", () => {
    const [curve] = curvesOf("s", table("1000 1", "1110 2", "1500 3"), { range, style, windows });
    expect(spansOf(curve as Curve).join(" ")).toBe("0,110 110,210 500,600");
  });

  it("end at their time if that is the end of the window", () => {
    const [curve] = curvesOf("s", table("1100 1", "1150 2"), {
      range,
      style,
      windows: { ...windows, isLabeledByEnd: true },
    });
    expect(spansOf(curve as Curve).join(" ")).toBe("0,100 100,150");
  });

  it.each([["5000 5001"], ["-5000 -5001"], ["9000000000000000000 9000000000000000001"]])(
    "start at zero for %s",
    (values) => {
      const rows = values.split(" ").map((value, at) => [String(at), value]);
      const curves = curvesOf("s:INT64", rows, { style });
      const options = { height: 200, fontSize: 11, isFromZero: false, format: undefined };
      expect(layoutOf(curves, scaleLanes(curves, undefined), options).marks.map(([, text]) => text)).toContain("0");
    },
  );

  it("share a scale however much their values differ", () => {
    const rows = table("1 1 1000", "2 2 2000");
    expect(
      [undefined, style].map((each) => scaleLanes(curvesOf("a b", rows, { style: each as Style }), undefined).length),
    ).toEqual([2, 1]);
  });

  it("say why a window is partial", () => {
    const partial = {
      ...windows,
      partialStart: { rowsBefore: "1100", countedFrom: "1050" },
      partialEnd: { rowsFrom: "1200" },
    };
    const [curve] = curvesOf("s", table("1000 1", "1100 2", "1200 3"), { style, windows: partial });
    expect([0, 1, 2].map((at) => curve?.read(at)[2])).toEqual([
      "partial window: only from 1970-01-01 00:00:01.050",
      undefined,
      "partial window: in progress",
    ]);
  });
});

describe("an XY plot", () => {
  const xyOf = (columns: string, rows: readonly Row[]) => completed(resultXy(columnsOf(columns), rows, CLOCK, {}));

  it("has a cloud for each device, and counts the rows that it cannot draw", () => {
    const rows = [...table("1 a 9 90", "2 a 3 30", "1 b 5 50", "2 b NaN 1"), [3, "b", null, 1], [4, "b", null, null]];
    const { curves, ...rest } = xyOf("Time:TIMESTAMP Device:TEXT wind power", rows);
    expect(curves).toMatchObject([
      { label: "a.power", ys: [30, 90] },
      { label: "b.power", ys: [50] },
    ]);
    expect(rest).toMatchObject({ xAxis: { label: "wind", low: 3, high: 9 }, unpaired: 1, skipped: 1 });
  });

  it("names each point of a result without times", () => {
    const [curve, other] = xyOf("Device:TEXT x y", table("b 2 20", "a 1 10")).curves;
    expect([curve?.readX?.(0), other]).toEqual([{ title: "a", value: "1" }, undefined]);
  });
});

describe("bars", () => {
  it.each([
    ["Device:TEXT s", table("root.p.a 2", "root.p.b 1"), ["a 2", "b 1"]],
    ["avg(root.p.a.s) avg(root.p.b.s)", table("2 1"), ["avg(a.s) 2", "avg(b.s) 1"]],
    ["batch:INT32 s", table("7 2", "8 1"), ["7 2", "8 1"]],
    ["Time:TIMESTAMP timeseries:TEXT value:TEXT dataType:TEXT", table("1 root.a 2 INT32", "1 root.b 3 TEXT"), ["a 2"]],
    ["Device:TEXT state:TEXT", table("root.p.a on"), []],
  ])("are labeled for %s", (columns, rows, expected) => {
    const result = resultBars(columnsOf(columns), rows, []);
    expect(result.rows.map(({ label, bars }) => `${label} ${bars.map(({ value }) => value).join()}`)).toEqual(expected);
  });

  it("count the values beyond their limit", () => {
    const rows = Array.from({ length: 60 }, (_, at) => [`d${at}`, at]);
    expect(resultBars(columnsOf("Device:TEXT s"), rows, []).omitted).toBe(10);
  });
});
