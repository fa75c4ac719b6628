import { type ReadMessage, RingtideError } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { isAboutSkippedSeries, noteText } from "../src/note.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function series(path: string, points: Readonly<Record<number, number | string>>): NaiveSeries {
  const [device = "", measurement = ""] = path.split(".");
  return {
    device: `root.hall.${device}`,
    measurement,
    type: typeof Object.values(points)[0] === "string" ? DataType.TEXT : DataType.DOUBLE,
    points: Object.entries(points).map(([time, value]) => ({ time: BigInt(time), value })),
    tags: new Map([
      ["vendor", "acme"],
      ["name", device],
    ]),
  };
}

function regular(count: number, start = 0): Record<number, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [start + at * 10, 40 + (at % 7) * 5]));
}

/** Six days before 1970, because nothing holds beyond the test cluster's current time. */
function changesInDayShifts(): Record<number, number> {
  const hours = [1, 2, 3, 4, 5, 6].flatMap((day) => [7, 8, 15, 19].map((hour) => (day - 7) * 24 + hour));
  return Object.fromEntries(hours.map((hour, at) => [hour * 3_600_000, at % 2]));
}

const PLANT = [
  series("a.power", regular(60)),
  series("a.amps", regular(60)),
  series("a.volts", { 3: 230, 303: 240 }),
  series("a.state", { 5: "running", 205: "idle" }),
  series("a.kwh", { 0: 900, 10: 910, 20: 920, 30: 2, 40: 12, 50: 22 }),
  series("a.valve", { 0: 0, 10: 1, 20: 0, 30: 1, 40: 0, 50: 1 }),
  series("a.pressure", { 1: 5, 192: 0.5, 203: 5, 580: 0.5, 584: 5 }),
  series("a.interrupted", { ...regular(15), ...regular(15, 450) }),
  series("a.temperature", { 10: 80, 20: 81 }),
  series("b.temperature", { 10: 80, 20: 99 }),
  series("b.power", regular(60, 1)),
  series("b.state", { 7: "idle" }),
  series("b.kwh", { 1: 100, 11: 110, 21: 120, 31: 130 }),
  series("c.time", { 1: 7 }),
  series("c.level", { 1: 1 }),
  series("d.time", { 1: 8 }),
  series("d.level", { 1: 2 }),
  series("d.flow", changesInDayShifts()),
  series("e.kw", regular(60)),
  series("e.mode", { 0: "on", 100: "off", 200: "on", 300: "off", 400: "on", 500: "off" }),
  series("e.verdict", { 100: "pass", 300: "fail" }),
  series("e.quality", { 100: "bad", 110: "bad", 300: "bad" }),
  series("e.phase", Object.fromEntries(Object.keys(regular(60)).map((time, at) => [time, at % 2 ? "a" : "b"]))),
];

class CountingCluster extends TestCluster {
  override givesHints = true;
  requests = 0;
  /** Runs before each request. */
  onRequest: ((signal: AbortSignal) => void) | undefined;

  constructor() {
    super([...TestCluster.naive(PLANT, [], 100).readers.values()], ["root.hall"]);
  }

  override async *run(...call: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
    this.requests++;
    this.onRequest?.(call[2].signal);
    yield* super.run(...call);
  }
}

/** Also checks that hints change no row, and leave nothing open. */
async function ask(
  sql: string,
  cluster = new CountingCluster(),
): Promise<{ notes: readonly string[]; extraRequests: number }> {
  const plain = new CountingCluster();
  plain.givesHints = false;
  plain.visible = cluster.visible;
  const { rows, result } = await cluster.rows(sql);
  expect(rows).toEqual((await plain.rows(sql)).rows);
  expect([cluster.openStreams, cluster.memory.usedBytes]).toEqual([0, 0]);
  return {
    notes: result.notes?.filter((note) => !isAboutSkippedSeries(note)).map(noteText) ?? [],
    // The first rows may also make a lookup needless.
    extraRequests: Math.max(0, cluster.requests - plain.requests),
  };
}

const A = "FROM root.hall.a";
const ALL = "FROM root.hall.*";
const WINDOWS = "WHERE time >= 0 AND time < 600 GROUP BY time(100ms)";
const LATER = "WHERE time >= 300 AND time < 600";
const RUNNING = `SELECT avg(power) ${A} WHERE state = 'running'`;

/** The statements for each reason. `{a|b}` is `a` in the user's statement, and `b` in the suggested one. */
const HINTS: Readonly<Record<string, readonly string[]>> = {
  "power and state have points at different times": [
    `SELECT avg(power) ${A} WHERE {state|locf(state)} = 'running'`,
    `SELECT avg(power) ${A} WHERE {state|locf(state)} = 'running' GROUP BY time(100ms)`,
    `SELECT avg(power) ${A} WHERE {state|locf(state)} = 'running' GROUP BY ([0, 20000), 1ms)`,
    `SELECT time AS t, power ${A} WHERE {state|locf(state)} = 'running'`,
    `SELECT time, power ${A} WHERE {state|locf(state)} = 'running' AND hour(time) = 0`,
    `SELECT device, avg(power) ${ALL} WHERE {state|locf(state)} = 'running' GROUP BY device`,
    `SELECT amps, avg(power) ${A} WHERE {state|locf(state)} = 'running' GROUP BY amps`,
    `SELECT sum(power), count(power) ${A} WHERE 'running' = {state|locf(state)} AND time > 100 AND power > 0`,
    `select power{ -- kW\n |} ${A} where {state|locf(state)} in ('running') order by time desc limit 3{;|}`,
    `SELECT __endTime, max(power) ${A} WHERE {state|locf(state)} = 'running' GROUP BY ([0, 600), 100ms)`,
    `SELECT avg(power) ${ALL} WHERE {state|locf(state)} = 'running'`,
    ...["ALIGN BY DEVICE", "ALIGN BY TAGS(vendor)", "GROUP BY TAGS(vendor)"].map(
      (clause) => `SELECT avg(power) ${ALL} WHERE {state|locf(state)} = 'running' ${clause}`,
    ),
  ],
  "mode appears to have points only when it changes": [
    "SELECT avg(kw) FROM root.hall.e WHERE {mode|locf(mode)} = 'on'",
    "SELECT count(kw) FROM root.hall.e WHERE kw > 0 AND {mode|locf(mode)} != 'off' GROUP BY ([0, 600), 100ms)",
    `SELECT max(kw) ${ALL} WHERE {mode|locf(mode)} IN ('on') ALIGN BY DEVICE`,
  ],
  "amps have points at different times": [
    `SELECT {volts * amps|locf(volts) * locf(amps)} ${A}`,
    `SELECT power, {volts * amps|locf(volts) * locf(amps)} AS watts ${A}`,
    `SELECT max({volts * amps|locf(volts) * locf(amps)}) ${ALL} ALIGN BY DEVICE`,
    "SELECT {b.power / a.amps|locf(b.power) / locf(a.amps)} FROM root.hall",
  ],
  "kwh falls from 920 to 2,": [
    `SELECT {sum(non_negative_difference(kwh))|consumption(kwh)} ${A}`,
    `SELECT {sum(non_negative_difference(kwh))|consumption(kwh)} AS e ${ALL} ${WINDOWS} HAVING e > 0 ALIGN BY DEVICE`,
    `SELECT {sum(non_negative_difference(kwh))|consumption(kwh)} ${ALL} ALIGN BY TAGS(name)`,
    `SELECT {non_negative_difference(max(kwh))|consumption(kwh)} ${A} GROUP BY ([0, 60), 10ms) ORDER BY TIME DESC`,
  ],
  "root.hall.a.pressure has points at irregular times": [
    `SELECT avg(power), {avg|time_weighted_avg}(pressure) ${A} ${WINDOWS}`,
    `SELECT {avg|time_weighted_avg}(*) ${A} ${WINDOWS}`,
    `SELECT {avg|time_weighted_avg}(pressure) ${A} ${WINDOWS} FILL(previous)`,
    `SELECT {avg|time_weighted_avg}(pressure) * 2 ${ALL} GROUP BY ([0, 600), 100ms) ALIGN BY DEVICE`,
    `SELECT {avg|time_weighted_avg}(pressure) ${ALL} ${WINDOWS} ALIGN BY TAGS(vendor, name)`,
  ],
  "root.hall.d.flow has points at irregular times": [
    "SELECT {avg|time_weighted_avg}(flow) FROM root.hall.d GROUP BY time(8h, 6h)",
  ],
};

describe.each(Object.entries(HINTS))("%s", (reason, statements) => {
  it.each(statements)("%s", async (both) => {
    const [written = "", meant = ""] = ["$1", "$2"].map((side) => both.replaceAll(/\{(.*?)\|(.*?)\}/gs, side));
    const { notes } = await ask(written);
    expect(notes.map((note) => note.split(", write: "))).toEqual([[expect.stringContaining(reason), meant]]);
    expect(await ask(meant)).toEqual({ notes: [], extraRequests: 0 });
  });
});

it.each([[`SELECT non_negative_derivative(kwh, 1s) ${A}`, "use increase(kwh) or rate(kwh)"]])(
  "gives advice if no function can be substituted: %s",
  async (sql, advice) => {
    expect((await ask(sql)).notes).toEqual([expect.stringContaining(advice)]);
  },
);

it.each([
  `SELECT power ${A} WHERE power > 1000`,
  `SELECT avg(power) ${A} WHERE amps > 50`,
  `SELECT power * amps, power - amps ${A}`,
  `SELECT state, avg(pressure) ${A} ${WINDOWS}, state`,
  `SELECT max(p) FROM (SELECT avg(power) AS p ${ALL} ALIGN BY DEVICE)`,
  `SELECT avg(volts) * avg(amps) ${A}`,
  `SELECT temperature ${ALL} WHERE temperature > 100 ALIGN BY DEVICE`,
  `SELECT avg(power) ${ALL} ${WINDOWS} ALIGN BY DEVICE`,
  `SELECT avg(power) ${A} GROUP BY ([0, 900), 3ms)`,
  `SELECT avg(power) ${A} GROUP BY ([0, 600), 3ms) FILL(previous)`,
  "SELECT sum(non_negative_difference(kwh)) FROM root.hall.b ALIGN BY TAGS(vendor)",
  `SELECT sum(non_negative_difference(power)), sum(non_negative_difference(valve)) ${A}`,
  `SELECT sum(non_negative_difference(kwh, 'ignoreDecreases'='true')) ${A}`,
  `SELECT power, amps ${A} ${LATER} FILL(previous)`,
  `SELECT power, state ${A} FILL(previous)`,
])("an ordinary query has no hint and makes no further request: %s", async (sql) => {
  expect(await ask(sql)).toEqual({ notes: [], extraRequests: 0 });
});

it.each([
  `SELECT avg(power) ${A} WHERE state = 'fault'`,
  `SELECT avg(power) ${A} WHERE amps > 1000`,
  `SELECT volts * amps ${A} WHERE time > 700`,
  `SELECT temperature ${A} WHERE temperature > 100`,
  `SELECT temperature ${A} WHERE temperature > 50 LIMIT 2 OFFSET 2`,
  `SELECT avg(interrupted) ${A} ${WINDOWS}`,
  `SELECT power, state ${A} WHERE time >= 0 FILL(previous)`,
  `SELECT duration_if(state = 'fault' AND power > 0) ${ALL} ALIGN BY DEVICE`,
])("a result that is rightly empty has no hint: %s", async (sql) => {
  expect((await ask(sql)).notes).toEqual([]);
});

it.each([
  ["a flag that marks single points", "quality = 'bad'"],
  ["a few events that happen to differ", "verdict = 'pass'"],
  ["a text that is sent with every point", "phase = 'a'"],
  ["a key, which holds,", "mode = 'on' GROUP BY mode"],
])("a condition on %s has no hint", async (_, condition) => {
  expect((await ask(`SELECT avg(kw) FROM root.hall.e WHERE ${condition}`)).notes).toEqual([]);
});

describe.each([A, ALL])("a misspelled held series %s", (from) => {
  it.each(["", "ALIGN BY DEVICE", "ALIGN BY TAGS(vendor)", "GROUP BY TAGS(vendor)", "GROUP BY LEVEL = 1"])(
    "is reported: %s",
    async (clause) => {
      for (const sql of [
        `SELECT avg(power) ${from} WHERE locf(stat) = 'running'`,
        `SELECT increase(kwh) ${from} WHERE stat = 'running'`,
        `SELECT duration_if(stat = 'running') ${from}`,
        `SELECT avg(power), duration_if(stat = 'running') ${from}`,
        `SELECT duration_if(power > 0 AND stat = 'running') ${from}`,
        `SELECT duration_if(power > 0 OR stat = 'running') ${from}`,
      ]) {
        const said = await ask(`${sql} ${clause}`).then(
          ({ notes }) => notes,
          (error: Error) => [error.message],
        );
        expect.soft(said, sql).toEqual([expect.stringMatching(/^no series .*\.stat\b/)]);
      }
    },
  );
});

it.each([`SELECT max(locf(power)) ${ALL} WHERE ampz > 0 ALIGN BY DEVICE`])(
  "a hint does not hide the note on an unknown name: %s",
  async (sql) => {
    const { notes } = await ask(sql);
    expect(notes).toContainEqual(expect.stringMatching(/^hint: /));
    expect(notes).toContain("no series match root.hall.*.ampz, did you mean root.hall.*.amps?");
  },
);

it.each(["power", "*", "count(power)"])("ALIGN BY DEVICE notes an unknown name in WHERE: SELECT %s", async (item) => {
  const { notes } = await ask(`SELECT ${item} ${ALL} WHERE ampz > 0 ALIGN BY DEVICE`);
  expect(notes).toEqual(["no series match root.hall.*.ampz, did you mean root.hall.*.amps?"]);
  expect((await ask(`SELECT ${item} ${A} WHERE amps < 0 ALIGN BY DEVICE`)).notes).toEqual([]);
});

it("a hint reveals nothing about series that the user may not read", async () => {
  const cluster = new CountingCluster();
  cluster.visible = ["root.hall.a"];
  expect((await ask(`SELECT temperature ${ALL} WHERE temperature > 95`, cluster)).notes).toEqual([]);
});

it("there are no hints for IoTDB clients", async () => {
  expect((await new CountingCluster().rows(RUNNING, "UTC", "iotdb-1")).result.notes).toEqual([]);
});

it("a query succeeds if the check for a hint fails", async () => {
  const cluster = new CountingCluster();
  cluster.onRequest = () => {
    if (cluster.requests > 1) throw new RingtideError("QUERY_TOO_LARGE", "no memory");
  };
  expect(await ask(RUNNING, cluster)).toEqual({ notes: [], extraRequests: 1 });
});

it("a query succeeds if the check for a hint times out", async () => {
  const cluster = new CountingCluster();
  const timers = new Set<() => void>();
  cluster.clock = {
    ...cluster.clock,
    setTimer: (_, fire) => {
      timers.add(fire);
      return { cancel: () => void timers.delete(fire) };
    },
  };
  cluster.onRequest = (signal) => {
    for (const fire of timers) fire();
    signal.throwIfAborted();
  };
  expect(await ask(RUNNING, cluster)).toEqual({ notes: [], extraRequests: 1 });
});
