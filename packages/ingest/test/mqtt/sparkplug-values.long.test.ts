import { splitSeries } from "@ringtide/common";
import { SEED, SeededRandom, type SentMetric, sparkplugPayload } from "@ringtide/testkit/testing";
import { beforeAll, expect, it } from "vitest";
import { shortestDecimal } from "../../src/mqtt/sparkplug/values.ts";
import { Plant, T } from "./plant.ts";
import { bdSeq, Edge } from "./sparkplug.ts";
import { publish } from "./support.ts";

let plant: Plant;
beforeAll(async () => {
  plant = await Plant.start(1, { timestamp_precision: "ms" });
});

async function newEdge(id: string): Promise<Edge> {
  plant.said();
  return Edge.connect(plant.node, id);
}

const VALUES: readonly (readonly [type: string, sent: SentMetric, stored: unknown])[] = [
  ["Int8", { int: 233 }, -23n],
  ["Int8", { int: 2 ** 32 - 23 }, -23n],
  ["Int16", { int: 35_536 }, -30_000n],
  ["Int32", { int: 2 ** 32 - 1 }, -1n],
  ["Int32", { int: -(2 ** 31) }, -(2n ** 31n)],
  ["Int64", { long: -(2n ** 63n) }, -(2n ** 63n)],
  ["Int64", { long: 2n ** 53n + 1n }, 2n ** 53n + 1n],
  ["UInt8", { int: 250 }, 250n],
  ["UInt16", { int: 52_360 }, 52_360n],
  ["UInt32", { int: 2 ** 32 - 1 }, 2n ** 32n - 1n],
  ["UInt32", { long: 2 ** 32 - 1 }, 2n ** 32n - 1n],
  ["UInt64", { long: 2n ** 63n - 1n }, 2n ** 63n - 1n],
  ["Float", { float: 21.3 }, 21.3],
  ["Double", { double: 0.1 + 0.2 }, 0.1 + 0.2],
  ["Double", { double: 0 }, 0],
  ["Boolean", { boolean: false }, false],
  ["String", { text: "" }, ""],
  ["Text", { text: "21.5" }, "21.5"],
  ["UUID", { text: "0002" }, "0002"],
  ["DateTime", { long: T }, BigInt(T)],
];

it("stores each type from a birth, and from data that has only an alias", async () => {
  const edge = await newEdge("types");
  const born = VALUES.map(([type, sent], alias) => ({ name: `m${alias}`, alias, type, timestamp: T, ...sent }));
  expect(await edge.send("NBIRTH", [bdSeq(0), ...born])).toBeUndefined();
  await edge.moveToNewNode();
  const data = VALUES.map(([, sent], alias) => ({ alias, timestamp: T - 5, isHistorical: true, ...sent }));
  expect(await edge.send("NDATA", data)).toBeUndefined();
  const expected = VALUES.map(([, , stored], i) => [`m${i}`, [T - 5, T].map((time) => [time, stored])]);
  expect(await plant.node.points(edge.path)).toEqual({
    ...Object.fromEntries(expected),
    _available: [[expect.any(Number), true]],
  });
  expect(plant.said()).toEqual({});
});

it.each([1, 32, 40])("stores the last value of a metric that a row of %i repeats", async (length) => {
  const edge = await newEdge(`row${length}`);
  const row = (double: number) => Array.from({ length }, (_, i) => ({ name: `m${i}`, double }));
  expect(await edge.send("NBIRTH", [...row(1), ...row(2).toReversed()])).toBeUndefined();
  const expected = Object.fromEntries(row(2).map(({ name }) => [name, [2]]));
  expect(await plant.node.values(edge.path)).toEqual({ ...expected, _available: [true] });
  expect(plant.said()).toEqual({ valueOverwritten: length });
});

it("a Float becomes a decimal of the fewest digits that is the same float", () => {
  const random = new SeededRandom(SEED);
  for (const float of new Float32Array(random.bytes(40_000).slice().buffer).filter(Number.isFinite)) {
    const decimal = shortestDecimal(float);
    expect(Math.fround(decimal)).toBe(float);
    expect(Number(decimal.toPrecision(9))).toBe(decimal);
  }
  for (const decimal of [0.1, 21.3, -1e-7, 3.4e38, 16_777_216, 99.99999, 1000])
    expect(shortestDecimal(Math.fround(decimal))).toBe(decimal);
});

it("stores arrays, data sets and templates, and names what it leaves out", async () => {
  const edge = await newEdge("shapes");
  const motor = (rpm: number): SentMetric[] => [
    { name: "rpm", type: "Int16", int: rpm },
    { name: "pump", type: "Template", template: { metrics: [{ name: "on", type: "Boolean", boolean: true }] } },
  ];
  const parameters = [{ name: "poles", type: "Int8", int: 4 }];
  await edge.send("NBIRTH", [
    { name: "Motor", type: "Template", template: { metrics: motor(0), isDefinition: true } },
    { name: "m1", alias: 2n ** 64n - 1n, type: "Template", template: { metrics: motor(1), parameters } },
    { name: "a", alias: 2, type: "Int16Array", bytes: [0xd0, 0x8a, 0x30, 0x75] },
    { name: "b", type: "BooleanArray", bytes: [3, 0, 0, 0, 0x3f] },
    { name: "f", type: "FloatArray", bytes: [0xa4, 0x70, 0x9d, 0x3f] },
    { name: "s", type: "StringArray", bytes: [65, 0, 0] },
    { name: "t", type: "DataSet", dataSet: { types: { id: "Int8", n: "String" }, rows: [[{ int: 255 }, {}]] } },
    { name: "secret", type: "String", text: "x", isTransient: true },
    { name: "photo", type: "Bytes", bytes: [1, 2] },
  ]);
  expect(plant.said()).toEqual({ valueSkipped: 2 });
  expect(plant.node.examples.get("valueSkipped")).toContain("edge_node:shapes: the metric secret is transient");
  await edge.moveToNewNode();
  const refusal = await edge.send("NDATA", [
    { name: "huge", type: "UInt64", long: 2n ** 63n },
    { alias: 2n ** 64n - 1n, template: { metrics: [{ name: "rpm", int: 65_535 }] } },
    { alias: 2, bytes: [1, 0] },
  ]);
  expect(refusal).toContain("metric huge: 9223372036854775808 is beyond INT64");
  expect(await plant.node.values(edge.path)).toEqual({
    "m1/rpm": [1n, -1n],
    "m1/pump/on": [true],
    "m1/poles": [4n],
    "a/0": [-30_000n, 1n],
    "a/1": [30_000n],
    "b/0": [false],
    "b/1": [false],
    "b/2": [true],
    "f/0": [1.23],
    "s/0": ["A"],
    "s/1": [""],
    t: ['{"columns":["id","n"],"rows":[[-1,null]]}'],
    _available: [true],
  });
});

it.each(["Motor/Oil temp", "a.b", "*", "**", 'say "hi"', "x:y", "50%", "time", "root", "温度", "`", "a\\", "/"])(
  "%s can name a metric and, without slashes, a group, an edge node and a device",
  async (name) => {
    const id = name.replaceAll("/", "-");
    const send = async (kind: string, seq: number, metric: SentMetric) => {
      plant.node.restartListener();
      const payload = Buffer.from(sparkplugPayload({ timestamp: T + seq, seq, metrics: [metric] }));
      await (await plant.node.connect()).ask(publish(`spBv1.0/${id}/${kind}/${id}/${id}`, payload));
    };
    await send("DBIRTH", 1, { name, alias: 1, type: "Int32", int: 1, properties: { engUnit: { text: id } } });
    await send("DDATA", 2, { alias: 1, int: 2 });
    expect(plant.said()).toEqual({});
    const { rows } = await plant.node.sql("SHOW TIMESERIES root.mqtt.*.*.*.*");
    const [path] =
      rows.find(({ values }) => values.includes(JSON.stringify({ sparkplug_unit: id, unit: id })))?.values ?? [];
    const points = await plant.node.sql(`SELECT * FROM ${splitSeries(String(path)).device}`);
    const column = points.columns.findIndex((one) => one.name === path);
    expect(points.rows.map(({ values }) => values[column])).toEqual([1n, 2n]);
  },
);

it("flags null and bad values from the first one on, and sets a unit once its series exists", async () => {
  const edge = await newEdge("gaps");
  const born = { name: "x", alias: 1, type: "Double", isNull: true, properties: { engUnit: { text: "°C" } } };
  await edge.send("NBIRTH", [born, { name: "y", type: "Double", double: 1 }]);
  await edge.moveToNewNode();
  for (const metric of [{ double: 1 }, { double: 2, properties: { Quality: { int: 500 } } }, { float: Number.NaN }])
    await edge.send("NDATA", [{ alias: 1, ...metric }]);
  await edge.send("NDATA", [{ alias: 1, double: 3, properties: { Quality: { int: 192 } } }]);
  expect(await plant.node.values(edge.path)).toEqual({
    x: [1, 2, 3],
    x_available: [false, true, false, false, true],
    y: [1],
    _available: [true],
  });
  expect(await unitsBelow(plant, edge.path)).toEqual({ x: "°C" });
  await plant.node.sql(`ALTER TIMESERIES ${edge.path}.x UPSERT ATTRIBUTES(unit='mine')`);
  await edge.send("NBIRTH", [{ ...born, isNull: false, double: 4 }]);
  expect(await unitsBelow(plant, edge.path)).toEqual({ x: "mine" });
});

/** Returns the attribute `unit` of the series that have one, by their relative paths. */
async function unitsBelow({ node }: Plant, path: string): Promise<Record<string, string>> {
  const { rows } = await node.sql(`SHOW TIMESERIES ${path}.**`);
  const units = rows.map(({ values }) => [
    String(values[0]).slice(path.length + 1),
    JSON.parse(String(values[7] ?? "{}")).unit,
  ]);
  return Object.fromEntries(units.filter(([, unit]) => unit !== undefined));
}

function withUnit(name: string, text: string): SentMetric {
  return { name, type: "Double", double: 1, properties: { engUnit: { text } } };
}

it("a birth changes only the units that a birth has set", async () => {
  const edge = await newEdge("units");
  const beBorn = (unit: string) =>
    edge.send(
      "NBIRTH",
      ["sent", "before", "tagged", "changed", "dropped"].map((name) => withUnit(name, unit)),
    );
  await plant.node.sql(`CREATE TIMESERIES ${edge.path}.before WITH DATATYPE=DOUBLE ATTRIBUTES(unit='mine')`);
  await plant.node.sql(`CREATE TIMESERIES ${edge.path}.tagged WITH DATATYPE=DOUBLE TAGS(unit='mine')`);
  await beBorn("bar");
  expect(await unitsBelow(plant, edge.path)).toEqual({ sent: "bar", before: "mine", changed: "bar", dropped: "bar" });
  await plant.node.sql(`ALTER TIMESERIES ${edge.path}.changed SET unit='mine'`);
  await plant.node.sql(`ALTER TIMESERIES ${edge.path}.dropped DROP unit`);
  await beBorn("kPa");
  expect(await unitsBelow(plant, edge.path)).toEqual({ sent: "kPa", before: "mine", changed: "mine" });
});

it("a device expires unless an operator has set a unit, and gets its units back with its next value", async () => {
  const own = await Plant.start(1, { expiry_interval_ms: "1000" });
  await own.node.sql("CREATE DATABASE root.mqtt WITH TTL=5s, EXPIRE_SERIES=true");
  const edge = await Edge.connect(own.node, "aging");
  await edge.send("NBIRTH");
  for (const device of ["plain", "edited"]) await edge.send(`DBIRTH/${device}`, [withUnit("x", "bar")]);
  await own.node.sql(`ALTER TIMESERIES ${edge.path}.device:edited.x SET unit='mine'`);
  await own.node.cluster.run(30_000);
  expect(await unitsBelow(own, edge.path)).toEqual({ "device:edited.x": "mine" });
  await edge.send("DDATA/plain", [{ name: "x", double: 2 }]);
  expect(await unitsBelow(own, edge.path)).toEqual({ "device:edited.x": "mine", "device:plain.x": "bar" });
});

it("replaces a timestamp that is not in milliseconds, and converts the others to the cluster's precision", async () => {
  const { node } = await Plant.start(1, { timestamp_precision: "us" });
  const edge = await Edge.connect(node, "times");
  const metrics = [T - 1, T / 1000].map((timestamp, long) => ({ name: "x", type: "Int64", timestamp, long }));
  await edge.send("NBIRTH", metrics, T);
  expect(await node.points(edge.path)).toEqual({
    x: [T - 1, T].map((ms, i) => [1000 * ms, BigInt(i)]),
    _available: [[1000 * T, true]],
  });
  expect(node.counts.get("timeReplaced")).toBe(1);
});

function nestedTemplates(depth: number): SentMetric {
  return depth === 0 ? { name: "x", double: 1 } : { name: "t", template: { metrics: [nestedTemplates(depth - 1)] } };
}

const VALID = sparkplugPayload({ timestamp: T, metrics: [{ name: "temperature", type: "Double", double: 1 }] });
const withMetrics = (...metrics: SentMetric[]) => sparkplugPayload({ timestamp: T, metrics });

it.each<readonly [string, Uint8Array | readonly number[], string]>([
  ["text", Buffer.from("21.5"), "is not Sparkplug B"],
  ["a truncated payload", VALID.subarray(0, -3), "is not Sparkplug B"],
  ["a length of 4 GiB", [0x12, 0xff, 0xff, 0xff, 0xff, 0x0f], "is not Sparkplug B"],
  ["an endless integer", [8, ...Array(20).fill(0xff)], "over ten bytes"],
  ["other Protocol Buffers", [0x78, 1], "has no metrics"],
  ["500,000 empty metrics", Buffer.alloc(1_000_000, Buffer.from([0x12, 0])), "over 250000 metrics"],
  ["nameless metrics", Buffer.alloc(1000, Buffer.from([0x12, 0])), "neither a name nor an alias"],
  ["groups within groups", Buffer.alloc(1_000_000, 0x33), "is not Sparkplug B"],
  ["a payload of 2 MiB", Buffer.alloc(2 ** 21, 1), "the limit is 1.0 MiB"],
  ["deep templates", withMetrics(nestedTemplates(10)), "nested over 8 levels"],
  ["very deep templates", withMetrics(nestedTemplates(200)), "is not Sparkplug B"],
  ["a wrong count", withMetrics({ name: "b", type: "BooleanArray", bytes: [255, 255, 255, 255] }), "not a valid"],
  ["a long array", withMetrics({ name: "b", type: "Int8Array", bytes: Array(10_001).fill(1) }), "10000 values"],
  ["a long name", withMetrics({ name: "n".repeat(1025), double: 1 }), "1024 characters"],
  ["a value of another type", withMetrics({ alias: 1, text: "a" }), "its value is not Double"],
  ["compression", sparkplugPayload({ uuid: "SPBV1.0_COMPRESSED", metrics: [] }), "turn compression off"],
])("rejects %s with the reason, and loses nothing around it", async (name, payload, reason) => {
  const edge = await newEdge(name.replaceAll(/\W/g, "_"));
  await edge.send("NBIRTH", [{ name: "x", alias: 1, type: "Double", double: 0 }]);
  const [before, after] = [1, 2].map((double) => edge.packet("NDATA", [{ alias: 1, double }], edge.nowMs + double));
  if (before === undefined || after === undefined) throw new Error("two packets were made");
  edge.client.send(before, publish(before.topic, Buffer.from(payload)), after);
  expect(await edge.client.take(3)).toMatchObject([
    { reasonCode: 0 },
    { reasonCode: 0x99, properties: { reasonString: expect.stringContaining(reason) } },
    { reasonCode: 0 },
  ]);
  expect(await plant.node.values(edge.path)).toEqual({ x: [0, 1, 2], _available: [true] });
});

it("acknowledges mutated payloads without an internal error", async () => {
  const edge = await newEdge("fuzz");
  const random = new SeededRandom(SEED);
  const metrics = [...VALUES.map(([type, sent], alias) => ({ name: `m${alias}`, alias, type, ...sent }))];
  const packets = Array.from({ length: 600 }, (_, i) => {
    const packet = edge.packet(["NBIRTH", "NDATA", "DBIRTH/d", "DDATA/d", "DDEATH/d", "NDEATH"][i % 6] ?? "", [
      ...metrics,
      nestedTemplates(2),
    ]);
    const [low = 0, high = 0, byte = 0] = random.bytes(3);
    (packet.payload as Buffer)[(256 * high + low) % packet.payload.length] = byte;
    return packet;
  });
  edge.client.send(...packets);
  expect(await edge.client.take(packets.length)).toHaveLength(packets.length);
  expect(plant.said()).not.toHaveProperty("INTERNAL");
});

it("skips commands, and reads JSON on Sparkplug's topics as on any other", async () => {
  const edge = await newEdge("other");
  await edge.send("NCMD", [{ name: "x", double: 1 }]);
  await plant.send("spBv1.0/STATE/scada", { online: true, timestamp: T });
  await plant.send("spBv1.0/json/NDATA/gw", { x: 1, timestamp: T });
  expect(plant.said()).toEqual({ commandSkipped: 1 });
  expect(await plant.points('"spBv1.0".STATE')).toEqual({ "scada.online": [[T, true]] });
  expect(await plant.points('"spBv1.0".json')).toEqual({ "NDATA.gw.x": [[T, 1]] });
});

it.each([
  ["Protocol Buffers", "\b\x01\x12\x02ok"],
  ["an integer", "\x05\x00"],
  ["a frame that looks like a line", "\x02a b=1\x03"],
])("a binary payload with %s is rejected, although it is valid UTF-8", async (_, payload) => {
  expect(await plant.send("binary/x", payload)).toContain("the payload is binary");
  expect(await plant.values("binary")).toEqual({});
});

it("control characters are stored within quotes, in a colored log line, and with format=text", async () => {
  await plant.addRule("control/raw format=text");
  for (const [topic, payload] of [
    ["raw", "\x0212 kg\x03"],
    ["log", "\x1b[0;36mready"],
    ["line", 'control s="a\x1db"'],
  ] as const)
    expect(await plant.send(`control/${topic}`, payload)).toBeUndefined();
  expect(await plant.values("control")).toEqual({ raw: ["\x0212 kg\x03"], log: ["\x1b[0;36mready"], s: ["a\x1db"] });
});
