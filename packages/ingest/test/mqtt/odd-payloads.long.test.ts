import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Plant, T } from "./plant.ts";

let plant: Plant;
let topic: string;
let tests = 0;
beforeAll(async () => {
  plant = await Plant.start(1, { time_zone: "Europe/Berlin" });
});
beforeEach(() => {
  plant.said();
  topic = `topic${++tests}`;
});

const arrival = (): unknown => expect.closeTo(plant.wallMs, -4);
/** The points of a series as an object, by their distance from a time. */
async function offsets(series: string, from = T): Promise<Record<number, unknown>> {
  const points = (await plant.points(topic))[series] ?? [];
  return Object.fromEntries(points.map(([time, value]) => [time - from, value]));
}

describe("a time", () => {
  it.each([
    "1970-01-01T00:05:00",
    "1970-01-03T00:05:00Z",
    "2000-01-01 00:00:07",
    "1980-01-06T00:00:00",
    "0001-01-01T00:00:00Z",
    "2036-02-07T06:28:16",
    "2025-12-31T10:00:00+99:00",
    "10:15",
    0,
    -1,
    12345,
    820_540_740,
    4_294_967_295,
    20261229101500,
    202612291015,
  ])("that is implausible, such as %s, is a value at the arrival time", async (Time) => {
    for (const P of [5, 6]) await plant.send(topic, { Time, P });
    expect(await plant.points(topic)).toEqual({
      P: [5, 6].map((value) => [arrival(), value]),
      Time: [Time, Time].map((value) => [arrival(), value]),
    });
    expect(plant.byTopic.get(topic)).toMatchObject({ timeReplaced: 2 });
  });

  it("of a line must be plausible too, unless a rule states its unit", async () => {
    await plant.send(topic, `${topic} a=1 12345\n${topic} a=2 12346`);
    expect(await plant.points(topic)).toEqual({ a: [1, 2].map((value) => [arrival(), value]) });
    await plant.addRule(`${topic} format=line unit=ms`);
    await plant.send(topic, `${topic} b=3 12345`);
    expect(await offsets("b", 0)).toEqual({ 12345: 3 });
  });

  it.each([
    ["1995-06-01T00:00:00Z", Date.UTC(1995, 5)],
    ["1995-06-01 02:00:00", Date.UTC(1995, 5)],
    ["2030-01-01T01:00:00+01:00", Date.UTC(2030, 0)],
    [1_100_000_000, 1_100_000_000_000],
    [T + 14 * 86_400_000, T + 14 * 86_400_000],
  ])("of history or a forecast, such as %s, is kept", async (time, ms) => {
    await plant.send(topic, { time, v: 1 });
    expect(await plant.points(topic)).toEqual({ v: [[ms, 1]] });
  });

  it.each([
    ["time=ts", { ts: T }],
    ["time=up.received_at", { up: { received_at: "2025-12-31T23:59:00Z" } }],
    ["time=a.b.0 unit=s", { "a.b": [T / 1000] }],
    ["zone=America/New_York", { time: "2025-12-31 18:59:00" }],
    ["time=time zone=UTC", { time: 20251231235900 }],
    ["time=Zeit zone=+01:00", { Zeit: "01.01.2026 00:59:00" }],
    ["time=dt zone=UTC", { dt: "DT#2025-12-31-23:59:00" }],
    ["time=at", { at: `/Date(${T})/` }],
  ])("under any key is read with the rule %s", async (settings, time) => {
    await plant.addRule(`${topic} ${settings}`);
    await plant.send(topic, { ...time, v: 1 });
    expect(await plant.points(topic)).toEqual({ v: [[T, 1]] });
    expect(plant.said()).toEqual({});
  });

  it("that is not used is reported with its rule", async () => {
    const payload = { up: { received_at: "2025-12-31T23:59:00Z" }, built_at: "2024-01-01T00:00:00Z" };
    await plant.send(topic, payload);
    expect(plant.said()).toEqual({ timeUnused: 1 });
    expect((await plant.preview(topic, payload)).suggestedRule?.settings).toEqual(["time=up.received_at"]);
  });
});

describe("within one second", () => {
  async function switchTo(states: string, dup = false, time = T / 1000): Promise<void> {
    for (const POWER of states.split(" ")) await plant.send(topic, { time, POWER }, { dup });
  }

  it("each change is stored, and a repeat is stored once", async () => {
    await switchTo("ON ON OFF OFF ON");
    await switchTo("OFF ON", true);
    await switchTo("OFF", false, T / 1000 + 1);
    await switchTo("ON OFF ON");
    expect(await offsets("POWER")).toEqual({ 0: "ON", 1: "OFF", 2: "ON", 1000: "OFF" });
  });

  it("messages with different keys stay one row", async () => {
    for (const key of ["a", "b"]) await plant.send(topic, { time: T, id: "x", [key]: 1 });
    expect(await plant.points(topic)).toEqual({ id: [[T, "x"]], a: [[T, 1]], b: [[T, 1]] });
    expect(plant.said()).toEqual({});
  });

  it("a rule can let the last value win", async () => {
    await plant.addRule(`${topic} overwrite`);
    await switchTo("ON OFF");
    expect(await offsets("POWER")).toEqual({ 0: "OFF" });
  });

  it("a clock that stands still overwrites after 1,000 values, which is counted", async () => {
    await plant.send(
      topic,
      Array.from({ length: 1003 }, (_, v) => ({ time: T, v })),
    );
    expect((await plant.values(topic))["v"]).toHaveLength(1000);
    expect(plant.said()).toEqual({ timeShifted: 999, valueOverwritten: 3 });
  });
});

it.each([
  ["JSON", (v: number) => ({ time: T + 5, v })],
  ["lines", (v: number) => `${topic} v=${v} ${T + 5}`],
  [
    "IoTDB's JSON",
    (v: number) => ({ device: `root.mqtt.${topic}`, timestamp: T + 5, measurements: ["v"], values: [v] }),
  ],
])("a value that replaces another at an exact time is counted in %s", async (_, payloadOf) => {
  for (const v of [1, 1, 2]) await plant.send(topic, payloadOf(v));
  expect(await offsets("v")).toEqual({ 5: 2 });
  expect(plant.said()).toEqual({ valueOverwritten: 1 });
});

it("an overwritten value is noticed 100,000 values later, also after older ones were forgotten", async () => {
  const message = (from: number, length: number, v: number) => ({
    device: `root.mqtt.${topic}`,
    measurements: ["v"],
    timestamps: Array.from({ length }, (_, i) => from + i),
    values: Array.from({ length }, () => [v]),
  });
  for (let from = 0; from < 200_000; from += 50_000) await plant.send(topic, message(from, 50_000, 1));
  for (const from of [100_000, 199_990]) await plant.send(topic, message(from, 10, 2));
  await plant.send(topic, message(150_000, 50_000 - 10, 1));
  expect(plant.said()).toEqual({ valueOverwritten: 20 });
});

describe("local times in the repeated hour", () => {
  const firstMs = Date.UTC(2025, 9, 26);
  const HOUR_MS = 3_600_000;

  it("are told apart by their order in a backlog, which may be sent again", async () => {
    for (const dup of [false, true, false])
      for (const [v, minute] of ["00", "30", "00", "30"].entries())
        await plant.send(topic, { Time: `2025-10-26T02:${minute}:00`, v }, { dup });
    expect(await plant.points(topic)).toEqual({ v: [0, 1, 2, 3].map((v) => [firstMs + (v * HOUR_MS) / 2, v]) });
  });

  it("are told apart by their arrival if they are current", async () => {
    const live = await Plant.start(1, { time_zone: "Europe/Berlin" });
    const times = [0, 1].map((hour) => Date.UTC(2026, 9, 25, hour, 30));
    for (const ms of times) {
      live.node.cluster.node(0).machine.jumpWall(ms - live.wallMs);
      await live.node.cluster.run(2000);
      await live.send(topic, { Time: "2026-10-25T02:30:00", v: 1 });
    }
    expect(await live.points(topic)).toEqual({ v: times.map((ms) => [ms, 1]) });
  });

  it("are all kept if the value does not change", async () => {
    for (let i = 0; i < 12; i++) await plant.send(topic, { Time: `2025-10-26T02:${i % 6}0:00`, v: 1 });
    expect(Object.keys(await offsets("v", firstMs))).toEqual(Array.from({ length: 12 }, (_, i) => `${i * 600_000}`));
  });
});

it("does not shift a local time that the clocks skip onto the row of an hour later", async () => {
  for (const [v, hour] of ["02", "03"].entries()) await plant.send(topic, { Time: `2025-03-30T${hour}:30:00`, v });
  const { v = [], Time = [] } = await plant.points(topic);
  expect(v.map(([, value]) => value)).toEqual([1, 0]);
  expect(Time.map(([, value]) => value)).toEqual(["2025-03-30T02:30:00"]);
});

describe("rows of several sensors", () => {
  const rows = (time: number) => ["a", "b"].map((sensor, i) => ({ time, sensor, value: i + 1 }));
  const cpu = (n: number) => ({
    fields: { idle: n },
    name: "cpu",
    tags: { host: "h", cpu: `cpu${n}` },
    timestamp: T / 1000,
  });

  it("are reported without a rule", async () => {
    for (const time of [T, T, T + 500]) await plant.send(topic, rows(time));
    expect(await offsets("value")).toEqual({ 0: 1, 1: 2, 500: 2 });
    expect(plant.said()).toMatchObject({ rowsMixed: expect.any(Number), valueOverwritten: 2 });
    for (const n of [0, 1]) await plant.send(`${topic}/telegraf`, cpu(n));
    expect(await offsets("telegraf.fields.idle")).toEqual({ 0: 0, 1: 1 });
    expect(plant.said()).toMatchObject({ rowsMixed: 1 });
  });

  const cpus = { "cpu.cpu:cpu0.host:h.idle": [[T, 0]], "cpu.cpu:cpu1.host:h.idle": [[T, 1]] };
  it.each([
    ["an array", rows(T), { a: [[T, 1]], b: [[T, 2]] }],
    ["several values", [1, 2].map((id) => ({ time: T, id, x: id })), { "id:1.x": [[T, 1]], "id:2.x": [[T, 2]] }],
    ["Telegraf's lines", [0, 1].map((n) => JSON.stringify(cpu(n))).join("\n"), cpus],
    ["Telegraf's batch", { metrics: [0, 1].map(cpu) }, cpus],
  ])("get their own series with the suggested rule: %s", async (_, payload, points) => {
    const { suggestedRule } = await plant.preview(topic, payload);
    await plant.addRule(`${topic} ${suggestedRule?.settings.join(" ")}`);
    await plant.send(topic, payload);
    expect(await plant.points(topic)).toEqual(points);
    expect(await plant.preview(topic, payload)).not.toHaveProperty("suggestedRule");
  });

  it.each([17, 300])("in an array of %i are all stored, and with a rule under their ids", async (length) => {
    const values = Array.from({ length }, (_, v) => ({ id: `t${v}`, v }));
    await plant.send(`${topic}/plain`, { values });
    expect(Object.keys(await plant.values(topic))).toHaveLength(2 * length);
    await plant.addRule(`${topic}/# rows=values name=id value=v`);
    await plant.send(`${topic}/named`, { values });
    expect(await plant.values(`${topic}.named`)).toEqual(Object.fromEntries(values.map(({ id, v }) => [id, [v]])));
  });

  it("inherit the time and tags of their message, and are stored even if a key is missing", async () => {
    await plant.addRule(`${topic} rows=d name=id value=v tags=line time=t`);
    await plant.send(topic, { t: T, line: 3, seq: 9, d: [{ id: "a", v: 1 }, { id: "b", v: 2, t: T + 7 }, { v: 3 }] });
    expect(await plant.points(`${topic}.line:3`)).toEqual({ seq: [[T, 9]], a: [[T, 1]], b: [[T + 7, 2]], v: [[T, 3]] });
    expect(plant.said()).toEqual({ keyMissing: 1 });
  });
});

describe("types", () => {
  it.each([
    ["DOUBLE", '"317.39"', 317.39, "valueConverted"],
    ["DOUBLE", "0002", 2, "valueConverted"],
    ["INT64", '" 9007199254740993"', 9007199254740993n, "valueConverted"],
    ["BOOLEAN", "ON", true, "valueConverted"],
    ["BOOLEAN", "0", false, "valueConverted"],
    ["TEXT", "0002", "0002", undefined],
    ["TEXT", "1.10", "1.10", "numberAsText"],
    ["STRING", "True", "True", "valueConverted"],
    ["INT32", '"1.5"', undefined, "TYPE_MISMATCH"],
    ["DOUBLE", "04512E10", undefined, "TYPE_MISMATCH"],
  ])("an existing %s series decides about %s", async (type, payload, value, reason) => {
    await plant.node.sql(`CREATE TIMESERIES root.mqtt.${topic}.v WITH DATATYPE=${type}`);
    await plant.send(`${topic}/v`, payload);
    expect(await plant.values(topic)).toEqual({ v: value === undefined ? [] : [value] });
    expect(plant.byTopic.get(`${topic}/v`)).toEqual(reason && { [reason]: 1 });
  });

  it("also decide on a node without a replica, until the series is dropped", async () => {
    const spread = await Plant.start(3, { default_replica_num: "1" });
    const names = Array.from({ length: 8 }, (_, i) => `d${i}`);
    const rows = Array.from({ length: 20 }, (_, i) => ({ time: T + i, n: "317.39", s: 7 }));
    for (const name of names) {
      await spread.node.sql(`CREATE ALIGNED TIMESERIES root.mqtt.${name}(n DOUBLE, s TEXT)`);
      expect(await spread.send(name, rows)).toBeUndefined();
      await spread.send(`${name}/s`, "1.10");
      expect(await spread.values(name)).toEqual({ n: rows.map(() => 317.39), s: [...rows.map(() => "7"), "1.10"] });
      await spread.node.sql(`DELETE TIMESERIES root.mqtt.${name}.s`);
      await spread.send(`${name}/s`, "1.10");
      expect((await spread.values(name))["s"]).toEqual([1.1]);
    }
  });

  it.each(["0002", "04512E10", "14512E10", "89490200001234567890", "21.5 hum=40", "10:15:00 t=21"])(
    "a new series keeps %s as text",
    async (payload) => {
      await plant.send(`${topic}/v`, payload);
      expect(await plant.values(topic)).toEqual({ v: [payload] });
    },
  );

  it.each(["", " ", "NaN"])("the empty value %j fixes no type", async (v) => {
    for (const payload of [{ v }, { v: 21.5 }]) await plant.send(topic, payload);
    expect(await plant.values(topic)).toEqual({ v: [21.5] });
    expect(plant.said()).toMatchObject({ valueSkipped: 1 });
  });
});

it.each(["temp=21.5 hum=40", "temp=21.5, hum=40", "temp=21.5; hum=40; p=nan;"])("%s is read as pairs", async (text) => {
  await plant.send(topic, text);
  expect(await plant.values(topic)).toEqual({ temp: [21.5], hum: [40] });
  expect(plant.said()).toMatchObject({ formatGuessed: 1 });
});

it.each([
  ["format=text", "boot ok reason=power", { m: ["boot ok reason=power"] }],
  ["format=pairs", 'a=1&b="x c=2"', { "m.a": [1], "m.b": ["x c=2"] }],
  ["columns=a,b", 'a;b\n21,5;"x;y"\r\n22;\n', { "m.a": [21.5, 22], "m.b": ["x;y", ""] }],
  ["rows=d time=0 value=1", `{"d":[[${T},5],[${T + 1},6]]}`, { m: [5, 6] }],
  ["format=json", '{"device":"x","measurements":[1]}', { "m.device": ["x"], "m.measurements.0": [1] }],
  ["time=arrival skip=a.b", `{"time":${T},"a":{"b":1}}`, { "m.time": [T] }],
])("the rule %s reads %j", async (settings, payload, values) => {
  await plant.addRule(`${topic}/m ${settings}`);
  expect(await plant.send(`${topic}/m`, payload)).toBeUndefined();
  expect(await plant.values(topic)).toEqual(values);
});

it.each(["nan", "NaN", "-nan", "inf", "-Infinity", "None", "ovf", "1.#QNAN", "", "[NaN]"])(
  "the invalid value '%s' loses nothing else",
  async (word) => {
    expect(await plant.send(topic, `{"A":17.1,"B":${word},"C":"a\\":nan,"}`)).toBeUndefined();
    expect(await plant.values(topic)).toEqual({ A: [17.1], C: ['a":nan,'] });
    expect(plant.said()).toEqual({ valueSkipped: 1, formatGuessed: 1 });
  },
);

it("a repeated key and an expired row are counted with their topic", async () => {
  await plant.send(topic, '{"t":1,"t":2}');
  await plant.node.sql(`SET TTL TO root.mqtt.${topic} 1d`);
  await plant.send(topic, { time: T - 1e9, t: 3 });
  expect(plant.byTopic.get(topic)).toEqual({ valueSkipped: 1, expired: 1 });
});
