import { sleep } from "@ringtide/common";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import {
  connect,
  type RowWriter,
  rawTabletFromArrays,
  tabletFromArrays,
  type WriteFailure,
  type WriterOptions,
} from "../src/index.ts";
import { StoringNode } from "./storing-node.ts";
import { runUntil, type VirtualPorts, virtualPorts } from "./virtual-time.ts";

interface Setting {
  readonly node: StoringNode;
  readonly writer: RowWriter;
  readonly failures: WriteFailure[];
}

let ports: VirtualPorts;

beforeEach(() => {
  ports = virtualPorts();
});

async function start(
  options: Partial<WriterOptions> = {},
  { node = new StoringNode(ports.net), retryTimeoutMs = 5000 } = {},
): Promise<Setting> {
  await node.start();
  const session = await connect({
    ...ports,
    addresses: [node.address],
    requestTimeoutMs: retryTimeoutMs / 3,
    retryTimeoutMs,
  });
  const failures: WriteFailure[] = [];
  const writer = session.writer({ onFailure: (failure) => failures.push(failure), ...options });
  onTestFinished(async () => {
    await session.close();
    await node.stop();
  });
  return { node, writer, failures };
}

/** The failures, for comparison: outcome, message, and the time of each row. */
const shown = (failures: readonly WriteFailure[]) =>
  failures.map(({ outcome, error, rows }) => [outcome, error.message, rows.map(({ time }) => time)]);

/** Keys with the names of their series. A key that is a node of a path keeps its name. */
const KEYS = [
  ["Volume Flow", '"Volume Flow"'],
  ["PM2.5", '"PM2.5"'],
  ["CO2 %", '"CO2 %25"'],
  ["T (°C): in", '"T (°C)%3A in"'],
  ['5" pipe\\\n', '"5"" pipe\\\\\\n"'],
  ["*", '"*"'],
  ['"a b"', '"a b"'],
  ["50%", "50%"],
] as const;

it.for(KEYS)("stores the key %j as %s, also from tablets", async ([key, name]) => {
  const { node, writer, failures } = await start({ types: { [key]: "INT32", [`root.a.e.${key}`]: "FLOAT" } });
  for (const device of ["root.a.d", "root.a.e"]) void writer.write(device, 1, { [key]: 7 });
  await writer.flush();
  expect(failures).toEqual([]);
  expect(Object.fromEntries(node.types)).toEqual({ [`root.a.d.${name}`]: "INT32", [`root.a.e.${name}`]: "FLOAT" });
  const input = { device: "root.a.d", times: [1], columns: [{ name: key, type: "INT32", values: [7] }] } as const;
  expect(tabletFromArrays(input).measurements).toEqual([name]);
  expect(rawTabletFromArrays(input).message.columns?.[0]?.name).toBe(name);
});

it("learns the type of a series with such a key, and reports a failed row with its own keys", async () => {
  const { node, writer, failures } = await start();
  node.types.set('root.a.d."PM2.5"', "INT32");
  for (const [time, value] of [1, 1.5].entries()) void writer.write("root.a.d", time, { "PM2.5": value });
  await writer.flush();
  expect(Object.fromEntries(node.points)).toEqual({ 'root.a.d."PM2.5" 0': 1 });
  expect(failures.flatMap(({ rows }) => rows)).toEqual([{ device: "root.a.d", time: 1, values: { "PM2.5": 1.5 } }]);
});

it("takes both spellings of a key in different rows, but not in one", async () => {
  const { node, writer, failures } = await start();
  const rows: Record<string, number>[] = [{ "a b": 1 }, { '"a b"': 2 }, { "a b": 3, '"a b"': 4 }];
  for (const [time, values] of rows.entries()) void writer.write("root.a.d", time, values);
  await writer.flush();
  expect([...node.points.values()]).toEqual([1, 2]);
  expect(shown(failures)).toEqual([["failed", 'root.a.d."a b": two keys of a row name this series', [2]]]);
});

it("sends rows of many devices together, and infers the type of each value", async () => {
  const { node, writer, failures } = await start();
  for (let i = 0; i < 100; i++)
    for (const device of ["root.a.d1", "root.a.d2"])
      expect(writer.write(device, i, { n: i / 4, b: BigInt(i), on: i % 2 === 0, s: `v${i}`, none: null })).toBe(
        undefined,
      );
  expect(writer.counts).toEqual({ acknowledged: 0, failed: 0, unknown: 0, pending: 200 });
  await writer.flush();
  expect(writer.counts).toEqual({ acknowledged: 200, failed: 0, unknown: 0, pending: 0 });
  expect(node.inserts).toHaveLength(1);
  expect(node.points.size).toBe(2 * 100 * 4);
  expect(["n", "b", "on", "s"].map((name) => node.points.get(`root.a.d2.${name} 99`))).toEqual([
    24.75,
    99n,
    false,
    "v99",
  ]);
  expect(failures).toEqual([]);
});

it("sends automatically after a time, a number of rows, or a number of bytes", async () => {
  const { node, writer } = await start({ flushRows: 5, flushIntervalMs: 30, flushBytes: 50_000 });
  const arrived = (count: number) =>
    runUntil(ports.clock, `request ${count} arrives`, () => node.inserts.length >= count);
  void writer.write("root.a.d", 0, { s: 1 });
  await arrived(1);
  for (let i = 1; i <= 5; i++) void writer.write("root.a.d", i, { s: 1 });
  await arrived(2);
  void writer.write("root.a.d", 6, { s: 1, text: "x".repeat(60_000) });
  await arrived(3);
  await writer.flush();
  expect(writer.counts.acknowledged).toBe(7);
});

it("takes rows in any order and with different columns; for equal times the later value wins", async () => {
  const { node, writer } = await start();
  for (const [time, values] of [
    [5, { a: 1 }],
    [3, { b: "x" }],
    [5, { b: "y", a: 2 }],
    [5, { b: "z" }],
    [-1, { c: true, a: 4 }],
  ] as const)
    void writer.write("root.a.d", time, values);
  await writer.flush();
  expect(Object.fromEntries(node.points)).toEqual({
    "root.a.d.a 5": 2,
    "root.a.d.b 5": "z",
    "root.a.d.b 3": "x",
    "root.a.d.c -1": true,
    "root.a.d.a -1": 4,
  });
});

it("has one request at a time with rows of a device, so the later value wins across requests too", async () => {
  const node = new StoringNode(ports.net);
  let underWay = 0;
  let most = 0;
  node.onInsert = (request) => {
    most = Math.max(most, ++underWay);
    void sleep(ports.clock, 3).then(() => underWay--);
    return node.take(request);
  };
  const { writer } = await start({ flushRows: 1 }, { node });
  for (let i = 0; i < 50; i++) await writer.write("root.a.d", 7, { s: i });
  await writer.flush();
  expect(node.points.get("root.a.d.s 7")).toBe(49);
  expect(node.inserts.length).toBeGreaterThan(1);
});

it("fails a row with an invalid value, names the series, and writes the other rows", async () => {
  const types = { i: "INT32", f: "FLOAT", "root.a.d.l": "INT64" } as const;
  const { node, writer, failures } = await start({ types });
  const bad: [string, Record<string, unknown>, string][] = [
    ["root.a.d", { ok: 1, i: 1.5 }, "root.a.d.i is INT32: 1.5 is out of range"],
    ["root.a.d", { i: "7" }, 'root.a.d.i is INT32: "7" is a string'],
    ["root.a.d", { f: 16777217 }, "root.a.d.f is FLOAT: 16777217 is out of range"],
    ["root.a.d", { l: 2n ** 63n }, "root.a.d.l is INT64: 9223372036854775808 is out of range"],
    [
      "root.a.d",
      { ok: {} },
      "root.a.d.ok: a value must be a number, bigint, boolean, string or Uint8Array, not object",
    ],
    ["root.a.d", { "": 1 }, 'root.a.d.: "" is not a valid series name'],
    ["root.a.d", "ok" as unknown as Record<string, unknown>, "a row of root.a.d must have the form { name: value, … }"],
    [
      "root..d",
      { ok: 1 },
      "'root..d' is not a valid path: expected root, followed by dot-separated names of letters, digits and _ - : @ # $ %",
    ],
  ];
  void writer.write("root.a.d", 0, { ok: 0, i: 1, f: 0.1, l: 5 });
  for (const [device, values] of bad) void writer.write(device, 1, values as Record<string, number>);
  void writer.write("root.a.d", 1.5, { ok: 1 });
  void writer.write("root.a.d", 2, { ok: 2, i: 2n, f: 2 });
  await writer.flush();
  expect(shown(failures)).toEqual([
    ...bad.map(([, , message]) => ["failed", message, [1]]),
    ["failed", "a row of root.a.d: time 1.5 ms is not an integer", [1.5]],
  ]);
  expect(failures[0]?.rows).toEqual([{ device: "root.a.d", time: 1, values: { ok: 1, i: 1.5 } }]);
  expect([...node.points.keys()].sort()).toEqual(
    ["f 0", "f 2", "i 0", "i 2", "l 0", "ok 0", "ok 2"].map((point) => `root.a.d.${point}`),
  );
  expect(writer.counts).toEqual({ acknowledged: 2, failed: 9, unknown: 0, pending: 0 });
});

it("fails the rows that its user may not write, and writes those of other devices and series", async () => {
  const { node, writer, failures } = await start();
  node.onInsert = (request) => {
    const written = request.blocks.flatMap(({ device, measurements }) =>
      measurements.map((name) => `${device}.${name}`),
    );
    const path = written.find((each) => each.startsWith("root.b.") || each.endsWith(".secret"));
    if (path === undefined) return node.take(request);
    const detailsJson = JSON.stringify({ privilege: "INSERT_TIMESERIES", path });
    return { sequence: request.sequence, error: { code: "NO_PERMISSION", message: `not ${path}`, detailsJson } };
  };
  void writer.write("root.a.d", 1, { s: 1 });
  void writer.write("root.a.d", 2, { s: 2, secret: 2 });
  void writer.write("root.b.d", 3, { s: 3 });
  await writer.flush();
  expect([...node.points.keys()]).toEqual(["root.a.d.s 1"]);
  expect(shown(failures).sort()).toEqual([
    ["failed", "not root.a.d.secret", [2]],
    ["failed", "not root.b.d.s", [3]],
  ]);
});

it("frees the memory of rows that fail", async () => {
  const { writer, failures } = await start({ maxBufferBytes: 20_000, types: { i: "INT32" } });
  for (let i = 0; i < 100; i++) {
    expect(writer.write("root.a.d", i, { s: i })).toBe(undefined);
    expect(writer.write("root.a.d", i, { n: 1, text: "x".repeat(1000), i: 1.5 })).toBe(undefined);
  }
  await writer.flush();
  expect(new Set(failures.map(({ error }) => error.code))).toEqual(new Set(["VALUE_OUT_OF_RANGE"]));
  expect(writer.counts).toMatchObject({ acknowledged: 100, failed: 100 });
});

it("uses the type of an existing series when it can hold the values", async () => {
  const { node, writer, failures } = await start();
  node.types.set("root.a.d1.f", "FLOAT").set("root.a.d1.i", "INT32").set("root.a.d2.t", "TEXT");
  for (let time = 0; time < 3; time++) {
    void writer.write("root.a.d1", time, { f: time + 0.5, i: time === 1 ? 0.5 : time });
    void writer.write("root.a.d2", time, { t: time === 1 ? "text" : time });
    void writer.write("root.a.d3", time, { s: time });
  }
  await writer.flush();
  expect(shown(failures).sort()).toEqual([
    ["failed", "root.a.d1.i is INT32: 0.5 is out of range", [1]],
    ["failed", "root.a.d2.t is TEXT: 0 is a number", [0]],
    ["failed", "root.a.d2.t is TEXT: 2 is a number", [2]],
  ]);
  expect(Object.fromEntries(node.points)).toEqual({
    "root.a.d1.f 0": 0.5,
    "root.a.d1.f 2": 2.5,
    "root.a.d1.i 0": 0,
    "root.a.d1.i 2": 2,
    "root.a.d2.t 1": "text",
    "root.a.d3.s 0": 0,
    "root.a.d3.s 1": 1,
    "root.a.d3.s 2": 2,
  });
  const before = node.inserts.length;
  void writer.write("root.a.d1", 9, { f: 9.5, i: 9 });
  await writer.flush();
  expect(node.inserts).toHaveLength(before + 1);
});

it("writes nothing to a series whose type differs from the one that the caller declared", async () => {
  const { node, writer, failures } = await start({ types: { s: "DOUBLE" } });
  node.types.set("root.a.d.s", "FLOAT");
  void writer.write("root.a.d", 1, { s: 0.1, other: 1 });
  void writer.write("root.a.d", 2, { other: 2 });
  await writer.flush();
  expect(shown(failures)).toEqual([["failed", "root.a.d.s is FLOAT, the value is DOUBLE", [1]]]);
  expect([...node.points]).toEqual([["root.a.d.other 2", 2]]);
});

it("reports rows as unknown when their response was lost, and others as failed", async () => {
  const node = new StoringNode(ports.net);
  const { writer, failures } = await start({ unit: "s" }, { node, retryTimeoutMs: 300 });
  node.onInsert = () => undefined;
  void writer.write("root.a.d", 7, { s: 1 });
  void writer.write("root.a.d", new Date(1500), { s: 2 });
  await writer.flush();
  expect(failures).toMatchObject([
    {
      outcome: "unknown",
      error: { code: "OUTCOME_UNKNOWN" },
      rows: [
        { device: "root.a.d", time: 7, values: { s: 1 } },
        { device: "root.a.d", time: new Date(1500), values: { s: 2 } },
      ],
    },
  ]);
  node.onInsert = ({ sequence }) => ({ sequence, error: { code: "DISK_FULL", message: "no room" } });
  void writer.write("root.a.d", 8, { s: 1 });
  await writer.flush();
  expect(shown(failures.slice(1))).toEqual([["failed", "no room", [8]]]);
  expect(writer.counts).toEqual({ acknowledged: 0, failed: 1, unknown: 2, pending: 0 });
});

it("makes the caller wait while the cluster takes no rows, and refuses rows of a caller that does not wait", async () => {
  const node = new StoringNode(ports.net);
  const waiting: (() => void)[] = [];
  node.onInsert = (request, stream) => {
    waiting.push(() => stream.write(node.answer(node.take(request))));
    return undefined;
  };
  const { writer, failures } = await start({ maxBufferBytes: 10_000, flushRows: 50 }, { node });
  let written = 0;
  let full: Promise<void> | undefined;
  while (full === undefined || writer.counts.pending < 100) full = writer.write("root.a.d", written++, { s: 1 });
  let hasRoom = false;
  while (failures.length === 0) {
    full = writer.write("root.a.d", written++, { s: 1 });
    await Promise.resolve();
  }
  void full?.then(() => {
    hasRoom = true;
  });
  expect(failures[0]?.error).toMatchObject({ code: "OVERLOADED" });
  expect(hasRoom).toBe(false);
  const flushed = writer.flush();
  while (writer.counts.pending > 0) {
    waiting.shift()?.();
    await sleep(ports.clock, 1);
  }
  await flushed;
  expect(hasRoom).toBe(true);
  expect(node.points.size + failures.length).toBe(written);
});

it("counts the memory that many devices take besides their values", async () => {
  const node = new StoringNode(ports.net);
  const waiting: (() => void)[] = [];
  node.onInsert = (request, stream) => {
    waiting.push(() => stream.write(node.answer(node.take(request))));
    return undefined;
  };
  const { writer } = await start({ maxBufferBytes: 1_000_000 }, { node });
  const values = Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`s${i}`, i]));
  let devices = 0;
  while (writer.write(`root.a.d${devices++}`, 1, values) === undefined) expect(devices).toBeLessThan(300);
  const closed = writer.close();
  while (writer.counts.pending > 0) {
    waiting.shift()?.();
    await sleep(ports.clock, 1);
  }
  await closed;
  expect(writer.counts.acknowledged).toBe(devices);
});

it("does not make a caller wait for rows that are not due yet", async () => {
  const { writer } = await start({ maxBufferBytes: 100, flushIntervalMs: 1e9 });
  for (let i = 0; i < 20; i++) await writer.write(`root.a.d${i}`, i, { s: 1 });
  await writer.flush();
  expect(writer.counts.acknowledged).toBe(20);
});

it("settles its rows when it or its session is closed, and then accepts no more", async () => {
  const node = await new StoringNode(ports.net).start();
  onTestFinished(() => node.stop());
  const session = await connect({ ...ports, addresses: [node.address] });
  const onFailure = () => expect.unreachable();
  const [one, other] = [session.writer({ onFailure }), session.writer({ onFailure })];
  void one.write("root.a.d", 1, { s: 1 });
  await one.close();
  expect(node.points.size).toBe(1);
  expect(() => one.write("root.a.d", 1, { s: 1 })).toThrow("this writer was closed");
  void other.write("root.a.d", 2, { s: 1 });
  await session.close();
  expect(node.points.size).toBe(2);
  expect(() => session.writer({ onFailure })).toThrow("this session was closed");
});

it("needs a callback for failures", async () => {
  const { node } = await start();
  const session = await connect({ ...ports, addresses: [node.address] });
  expect(() => session.writer({} as WriterOptions)).toThrow("a writer needs an onFailure function");
  expect(() => session.writer({ onFailure: () => undefined, flushRows: 0 })).toThrow(
    "writer option flushRows must be a number greater than 0",
  );
  await session.close();
});

it("halves a request that is too large, until only single rows that are too large fail", async () => {
  const { node, writer, failures } = await start();
  const text = (length: number) => Buffer.from(ports.random.bytes(length / 2)).toString("hex");
  void writer.write("root.a.d", 1, { s: 1 });
  void writer.write("root.a.d", 2, { a: text(300_000), b: text(300_000), c: text(300_000), d: text(300_000) });
  await writer.flush();
  expect(failures).toMatchObject([{ outcome: "failed", error: { code: "TABLET_TOO_LARGE" }, rows: [{ time: 2 }] }]);
  expect([...node.points.keys()]).toEqual(["root.a.d.s 1"]);
});

it("sends each device alone when some groups wrote their rows and others did not", async () => {
  const { node, writer, failures } = await start();
  const error = (code: string) => ({ code, message: code });
  let hasRoom = true;
  node.onInsert = (request) => {
    const { sequence, blocks } = request;
    if (blocks.length === 1) return hasRoom ? node.take(request) : { sequence, error: error("DISK_FULL") };
    node.take({ ...request, blocks: blocks.slice(0, 1) });
    return { sequence, error: error("OUTCOME_UNKNOWN") };
  };
  for (const device of ["root.a.d1", "root.a.d2"]) void writer.write(device, 1, { s: 1 });
  await writer.flush();
  expect([...node.points.keys()]).toEqual(["root.a.d1.s 1", "root.a.d2.s 1"]);
  expect(failures).toEqual([]);

  hasRoom = false;
  for (const device of ["root.a.d1", "root.a.d2"]) void writer.write(device, 2, { s: 1 });
  await writer.flush();
  expect(writer.counts).toEqual({ acknowledged: 2, failed: 0, unknown: 2, pending: 0 });
});
