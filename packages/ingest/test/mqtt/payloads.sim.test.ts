import type { IPubackPacket, IPublishPacket } from "mqtt-packet";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { publish, type TestClient, TestNode } from "./support.ts";

const T = 1_700_000_000_000;

let node: TestNode;
let client: TestClient;
beforeAll(async () => {
  node = await TestNode.start(1, { time_zone: "Europe/Berlin" });
  client = await node.connect({ protocolVersion: 5 });
});
beforeEach(() => node.counts.clear());

/** Publishes a message, and returns the reason for which it was rejected. */
async function send(topic: string, payload: unknown, more: Partial<IPublishPacket> = {}): Promise<string | undefined> {
  const bytes = typeof payload === "string" || Buffer.isBuffer(payload) ? payload : JSON.stringify(payload);
  const response = (await client.ask(publish(topic, bytes, more))) as IPubackPacket;
  expect(response.cmd).toBe("puback");
  return response.properties?.reasonString;
}

function counts(): Record<string, number> {
  return Object.fromEntries([...node.counts].filter(([name]) => !name.startsWith("writ")));
}

describe("IoTDB's JSON", () => {
  it("has single rows, several rows, and arrays of both", async () => {
    const names = { device: "root.io.d", measurements: ["a", "`b.c`"] };
    await send("any", { ...names, timestamp: 1, values: [0.5, true] });
    await send("any", {
      ...names,
      timestamps: [2, "3"],
      values: [
        ["1.5", "false"],
        [2, null],
      ],
    });
    const array = [
      { ...names, timestamp: 4 },
      { ...names, timestamp: 5, values: [3, true] },
    ];
    expect(await send("any", array)).toMatch(/root.io.d: .*a value for each measurement/);
    expect(await node.points("root.io.d")).toEqual({
      a: [
        [1, 0.5],
        [2, 1.5],
        [3, 2],
        [5, 3],
      ],
      '"b.c"': [
        [1, true],
        [2, false],
        [5, true],
      ],
    });
    expect(counts()).toEqual({ valueSkipped: 1, TABLET_SHAPE: 1 });
  });

  it("converts values to the types of existing series", async () => {
    const types = { i: "INT32", f: "FLOAT", t: "TEXT", l: "INT64" };
    for (const [name, type] of Object.entries(types))
      await node.sql(`CREATE TIMESERIES root.io.typed.${name} WITH DATATYPE=${type}`);
    const row = { device: "root.io.typed", measurements: Object.keys(types) };
    await send("any", { ...row, timestamp: 1, values: ["7", 0.5, "007", "9007199254740993"] });
    expect(await send("any", { ...row, timestamp: 2, values: [7.5, 1, "x", 1] })).toMatch(/typed.i is INT32.*7.5/);
    expect(await node.values("root.io.typed")).toEqual({
      i: [7],
      f: [0.5, 1],
      t: ["007", "x"],
      l: [9007199254740993n, 1n],
    });
  });

  it("writes the rows after a bad one", async () => {
    const rows = { timestamps: [1, "noon", 3, 4], values: [[1], [2], [], [4]] };
    expect(await send("any", { device: "root.io.rows", measurements: ["a"], ...rows })).toMatch(/integer/);
    expect(await node.values("root.io.rows")).toEqual({ a: [1, 4] });
    expect(counts()).toEqual({ TABLET_SHAPE: 2 });
  });

  it.each([
    [{ measurements: ["\uFEFFa"] }, /byte order mark/],
    [{ device: "plant.d" }, /not a valid path/],
    [{ device: "root" }, /database/],
    [{ measurements: ["a", "a"], values: [1, 2] }, /twice/],
    [{ measurements: [1] }, /strings/],
    [{ timestamp: 1.5 }, /integer/],
    [{ timestamp: 1e15 }, /9999/],
    [{ timestamps: [1, 2] }, /for each element/],
  ])("with %j is rejected", async (change, reason) => {
    const good = { device: "root.io.bad", timestamp: 1, measurements: ["a"], values: [1] };
    expect(await send("any", { ...good, ...change })).toMatch(reason);
  });
});

it("line protocol is written but for its bad lines, in any unit", async () => {
  const lines = `# comment\ncpu,host=a idle=1 ${T / 1000}\ncpu,host=a idle= 1\ncpu,host=a idle=2,n=3i ${T + 1}000000`;
  expect(await send("any", lines)).toMatch(/topic any: /);
  expect(await node.points("root.mqtt.cpu")).toEqual({
    "host:a.idle": [
      [T, 1],
      [T + 1, 2],
    ],
    "host:a.n": [[T + 1, 3n]],
  });
});

describe("other JSON", () => {
  it("may be nested and have a local time, as Tasmota's", async () => {
    await send("tele/plug/SENSOR", '{"Time":"2023-11-14T23:13:20","ENERGY":{"Power":[5,7],"Total":1.5},"POWER":"ON"}');
    expect(await node.points("root.mqtt.tele.plug.SENSOR")).toEqual({
      POWER: [[T, "ON"]],
      "ENERGY.Total": [[T, 1.5]],
      "ENERGY.Power.0": [[T, 5]],
      "ENERGY.Power.1": [[T, 7]],
    });
    expect(counts()).toEqual({ timeGuessed: 1 });
  });

  it("may have nulls, long arrays, and 21 before 21.5, as Zigbee2MQTT's", async () => {
    await send("z/Living room", { t: 21, action: null, open: false, list: Array(10_001).fill(0), update: {} });
    await send("z/Living room", '{"t":21.5,"id":18446744073709551615,"count":9007199254740993,"far":1e999}');
    await send("z/Living room/t/unit", "C");
    expect(await node.values('root.mqtt.z."Living room"')).toEqual({
      t: [21, 21.5],
      "t.unit": ["C"],
      open: [false],
      id: [2 ** 64],
      count: [9007199254740993n],
    });
    expect(counts()).toMatchObject({ valueSkipped: 3 + 10_001, valueConverted: 1 });
  });

  it.each([
    [`${T}`, T, {}],
    [`"${T}"`, T, {}],
    ["1700000000.123", T + 123, { timeGuessed: 1 }],
    [`${T}001`, T, { timeGuessed: 1, timeTruncated: 1 }],
    [`${T + 1}000000`, T + 1, { timeGuessed: 1 }],
    ['"2023-11-14T22:13:20.5Z"', T + 500, {}],
    ['"2023-11-14 17:13:20.123456-05:00"', T + 123, { timeTruncated: 1 }],
  ])("may have the time %s", async (text, time, adjusted) => {
    const topic = `t${text.replaceAll(/\D/g, "")}x${text.length}`;
    await send(topic, `{"timestamp":${text},"v":1}`);
    expect(await node.points(`root.mqtt.${topic}`)).toEqual({ v: [[time, 1]] });
    expect(counts()).toEqual(adjusted);
  });

  it("gets the arrival time if its own is unreadable, and may be an array of rows", async () => {
    await send("rows", [
      { time: T, v: 1 },
      { time: "noon", v: 2 },
    ]);
    const nowMs = node.cluster.node(0).machine.process?.clock.wallMs() ?? 0;
    expect(await node.points("root.mqtt.rows")).toEqual({
      v: [
        [T, 1],
        [expect.closeTo(nowMs, -3), 2],
      ],
      time: [[expect.closeTo(nowMs, -3), "noon"]],
    });
    expect(counts()).toEqual({ timeReplaced: 1 });
  });
});

it("a bare value is a number, a boolean or a text, and a missing reading fixes no type", async () => {
  const payloads = { n: ["unavailable", "nan", "", " 21\n", "-2.5e1"], b: ["True"], s: ["ON", "two words", '"3"'] };
  for (const [name, texts] of Object.entries(payloads)) for (const text of texts) await send(`bare/${name}`, text);
  expect(await send("bare/n", "off")).toMatch(/root.mqtt.bare.n is DOUBLE/);
  await send("top", "1");
  expect(await node.values("root.mqtt.bare")).toEqual({ n: [21, -25], b: [true], s: ["ON", "two words", "3"] });
  expect(counts()).toMatchObject({ valueSkipped: 3, TYPE_MISMATCH: 1 });
  expect((await node.sql("SELECT top FROM root.mqtt")).rows).toHaveLength(1);
});

it("a payload may end with the null character of a C string", async () => {
  for (const payload of ["21.5\0", "22\r\n\0\0"]) await send("c/v", payload);
  await send("c", '{"w":23}\0');
  expect(await node.values("root.mqtt.c")).toEqual({ v: [21.5, 22], w: [23] });
});

it("any topic and key has a path", async () => {
  await send('names//a.b/50%/x:y/🌡/say "hi"', { "a=b\nc": "🙂\n", "": 1, ["__proto__"]: 2 });
  const device = '%."a.b".50%25.x%3Ay."🌡"."say ""hi"""';
  expect(await node.values("root.mqtt.names")).toEqual({
    [`${device}."a=b\\nc"`]: ["🙂\n"],
    [`${device}.%`]: [1],
    [`${device}.__proto__`]: [2],
  });
});

it("a broker's own topics are skipped", async () => {
  expect(await send("$SYS/broker/state", "1")).toBeUndefined();
  expect(counts()).toEqual({ systemTopicSkipped: 1 });
});

it.each([
  ["lines", (v: number) => `backlog,format=lines v=${v}`],
  ["iotdb", (v: number) => `{"device":"root.mqtt.backlog.format:iotdb","measurements":["v"],"values":[${v}]}`],
])("a backlog without times keeps every message in the format %s", async (format, payloadOf) => {
  client.send(...[1, 2, 3].map((v) => publish(`topic${v}`, payloadOf(v), { messageId: v })));
  await client.take(3);
  expect(await node.values(`root.mqtt.backlog.format:${format}`)).toEqual({ v: [1, 2, 3] });
  expect(counts()).toEqual({ timeShifted: 2 });
});

it("IoTDB's JSON with a null timestamp gets the arrival time", async () => {
  const message = { device: "root.io.untimed", timestamp: null, timestamps: null, measurements: ["a"], values: [1] };
  expect(await send("any", message)).toBeUndefined();
  expect(await node.values("root.io.untimed")).toEqual({ a: [1] });
});

it("bare text may begin with a bracket", async () => {
  const texts = ["[INFO] started", "[OK]", "[12:00:01] up", "[1] done"];
  for (const text of texts) expect(await send("log/line", text)).toBeUndefined();
  expect(await node.values("root.mqtt.log")).toEqual({ line: texts });
});

it.each(["{}", "[]", "[{}]", `{"time":${T}}`])("%s is counted as skipped", async (payload) => {
  expect(await send("empty", payload)).toBeUndefined();
  expect(counts()).toMatchObject({ valueSkipped: 1 });
});

it("the lines of one message share their arrival time", async () => {
  await send("any", "together a=1\ntogether b=2");
  expect((await node.sql("SELECT a, b FROM root.mqtt.together")).rows).toMatchObject([{ values: [1, 2] }]);
});

it.each([
  ["a key with a byte order mark", "t", { "\uFEFFx": 1, x: 2 }, /byte order mark/],
  ["binary", "t", Buffer.from([0xff, 0xd8]), /not UTF-8/],
  ["broken JSON", "t", '{"password":"secret",1}', /^(?!.*secret).*not valid JSON/],
  ["an array that is cut off", "a", "[1, 2", /not valid JSON/],
  ["JSON nested 100,000 deep", "t", "[".repeat(100_000) + "]".repeat(100_000), /nested/],
  ["too many keys", "many", Object.fromEntries(Array.from({ length: 10_001 }, (_, i) => [i, 1])), /10000 keys/],
  ["a long topic", "t".repeat(60_000), "1", /limit is 16384/],
  ["half a surrogate pair", "u", '{"\\ud800":1}', /Unicode/],
])("%s is rejected with the reason", async (_, topic, payload, reason) => {
  expect(await send(topic, payload)).toMatch(reason);
  expect(Object.values(counts())).toEqual([1]);
});
