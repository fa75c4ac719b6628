import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { columnFromValues, DataType, timesFromNumbers } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { ASCII, BRAILLE, type Signs } from "../src/plot/canvas.ts";
import { plotPrinter, signsFor } from "../src/plot/plot.ts";
import { Reduction } from "../src/plot/reduction.ts";
import { timeMarks } from "../src/plot/time-axis.ts";

type Series = Readonly<Record<string, readonly (number | boolean | string | null)[]>>;

const TYPES = { number: DataType.DOUBLE, boolean: DataType.BOOLEAN, string: DataType.TEXT };

/** Plots these series, whose rows come in two batches. */
async function drawn(
  times: readonly number[],
  series: Series,
  { width = 40, rows = 16, zone = "Z", signs = ASCII as Signs } = {},
): Promise<readonly string[]> {
  const columns = Object.entries(series).map(([name, values]) => {
    const some = values.find((value) => value !== null) ?? 0;
    return { name, type: TYPES[typeof some as keyof typeof TYPES], values };
  });
  async function* batches() {
    const half = Math.ceil(times.length / 2);
    for (const [from, to] of [
      [0, half],
      [half, times.length],
    ])
      yield {
        rows: times.slice(from, to).length,
        times: timesFromNumbers(times.slice(from, to)),
        columns: columns.map(({ type, values }) => columnFromValues(type, values.slice(from, to))),
      };
  }
  const result = { hasTime: true, columns: columns.map(({ name }) => ({ name, type: "" })), batches };
  let text = "";
  const write = async (piece: string) => {
    text += piece;
  };
  const style = {
    format: "table",
    precision: "ms",
    forSpreadsheets: false,
    onFormula: () => undefined,
    zone,
    width,
  } as const;
  const count = await plotPrinter(rows, signs)({ ...result, losses: [] }, style, write, new AbortController().signal);
  expect(count).toBe(times.length);
  const lines = text.trimEnd().split("\n");
  expect(lines.length).toBeLessThanOrEqual(rows - 2); // leaves room for the row count and the prompt
  for (const line of lines) expect(line.length).toBeLessThanOrEqual(width);
  return lines;
}

const HOUR = 3_600_000;
const range = (count: number) => Array.from({ length: count }, (_, i) => i);

describe("a drawing", () => {
  it("has its extremes at the edges, gaps for nulls, and times in the zone", async () => {
    const times = range(31).map((i) => i * HOUR);
    const values = range(31).map((i) => (i > 10 && i < 20 ? null : i));
    expect(await drawn(times, { "root.a.b.c": values }, { zone: "+08:00" })).toEqual([
      "root.a.b.c",
      "30 +                               ..:''",
      "   |                         ...:'''",
      "   |                       '''",
      "   |",
      "   |         ...",
      "   |   ...:'''",
      " 0 +.:''",
      "   +----+--------------+-------------+--",
      "      12:00          01-02         12:00",
      "    1970-01-01T08:00:00.000+08:00",
      "    to 1970-01-02T14:00:00.000+08:00",
    ]);
  });

  it("has the series below each other, each with its own scale", async () => {
    const times = range(5).map((i) => i * 1000);
    const lines = await drawn(times, {
      "root.a.b.level": [1000, 2000, 3000, 2000, 1000],
      "root.a.b.text": ["a", "b", "c", "d", "e"],
      "root.a.b.on": [true, true, false, false, true],
    });
    expect(lines).toEqual([
      "root.a.b",
      "level",
      " 3000 +            ..:'''..",
      "      |      ...:'''       '''...",
      " 1000 +..:''''                   ''''...",
      "on",
      " true +'''''''''''''''':               :",
      "      |                :               :",
      "false +                :...............:",
      "      ++---------------+---------------+",
      "       01-01       00:00:02     00:00:04",
      "       1970-01-01T00:00:00.000Z",
      "       to 1970-01-01T00:00:04.000Z",
    ]);
  });

  it("uses Braille characters when the terminal shows Unicode", async () => {
    expect(signsFor({ LANG: "de_DE.UTF-8" })).toBe(BRAILLE);
    expect(signsFor({ LANG: "de_DE.UTF-8", LC_ALL: "C" })).toBe(ASCII);
    expect(signsFor({})).toBe(ASCII);
    const lines = await drawn([0, 1, 2, 3], { "root.a.b.c": [0, 1, 2, 3] }, { width: 30, signs: BRAILLE, rows: 12 });
    expect(lines).toEqual([
      "root.a.b.c",
      "3 ┤                  ⢀⣀⣠⠤⠤⠖⠒⠋⠉",
      "  │       ⣀⣀⣀⡤⠤⠤⠖⠒⠒⠋⠉⠉",
      "0 ┤⣀⡤⠤⠖⠒⠋⠉⠁",
      "  └┬────────────────┬─────────",
      "   01-01      00:00:00.002",
      "   1970-01-01T00:00:00.000Z",
      "   to 1970-01-01T00:00:00.003Z",
    ]);
  });

  it("reports how many series fit, and when there is nothing to draw", async () => {
    const many = Object.fromEntries(range(9).map((i) => [`root.a.b.s${i}`, [1, 2]]));
    const lines = await drawn([1, 2], many, { rows: 24, width: 80 });
    expect(lines.at(-1)).toBe("(only 5 series fit on this screen: select the ones you want to see)");
    expect(await drawn([1], { "root.a.b.c": ["x"] })).toEqual(["the result has no numeric values to plot"]);
  });
});

describe("reduced points", () => {
  it("keep the extremes of every column, in whatever order points come", () => {
    const source = new SeededRandom(SEED);
    const random = () => source.unit();
    for (const order of ["up", "down", "mixed"]) {
      const columns = 10 + Math.floor(random() * 100);
      const length = 10 ** (2 + 10 * random());
      const points = range(5000).map(() => ({ time: Math.floor(random() * length), value: random() ** 9 * 1e6 }));
      if (order !== "mixed") points.sort((a, b) => (order === "up" ? a.time - b.time : b.time - a.time));
      const reduction = new Reduction(1, columns);
      for (const { time, value } of points) reduction.add(0, time, value);
      const wanted = new Map<number, { min: number; max: number }>();
      for (const { time, value } of points) {
        const x = reduction.xOf(time, columns);
        const { min, max } = wanted.get(x) ?? { min: value, max: value };
        wanted.set(x, { min: Math.min(min, value), max: Math.max(max, value) });
      }
      const found = reduction.drawn(0, columns);
      expect(new Map(found.map(({ x, segment }) => [x, segment])), `SEED=${SEED}, ${order}`).toMatchObject(wanted);
      expect([found[0]?.x, found.at(-1)?.x]).toEqual([0, columns - 1]);
    }
  });
});

describe("marks of a time axis", () => {
  const labels = (from: string, to: string, zone: string, room = 80) =>
    timeMarks(Date.parse(from), Date.parse(to), zone, room).map(({ label }) => label);

  it.each<[string, string, string, string[]]>([
    ["2026-01-30T22:10:00Z", "2026-01-31T04:50:00Z", "Z", ["23:00", "01-31", "01:00", "02:00", "03:00", "04:00"]],
    [
      "2026-01-30T22:10:00Z",
      "2026-01-31T04:50:00Z",
      "+05:30",
      ["04:00", "05:00", "06:00", "07:00", "08:00", "09:00", "10:00"],
    ],
    [
      "2026-03-28T12:00:00Z",
      "2026-03-30T12:00:00Z",
      "Europe/Berlin",
      ["18:00", "03-29", "06:00", "12:00", "18:00", "03-30", "06:00", "12:00"],
    ],
    ["2026-01-15T00:00:00Z", "2026-09-20T00:00:00Z", "Z", [2, 3, 4, 5, 6, 7, 8, 9].map((month) => `2026-0${month}`)],
    ["1990-06-01T00:00:00Z", "2026-06-01T00:00:00Z", "Z", ["1995", "2000", "2005", "2010", "2015", "2020", "2025"]],
    ["2026-01-01T10:00:00.100Z", "2026-01-01T10:00:00.220Z", "Z", ["10:00:00.100", "10:00:00.150", "10:00:00.200"]],
  ])("%s to %s in %s", (from, to, zone, expected) => {
    expect(labels(from, to, zone)).toEqual(expected);
  });
});
