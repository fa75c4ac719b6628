import { columnFromValues, DataType, encodeBlock, timesFromBigints } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { connect, type Result, type Session } from "../src/index.ts";
import { deviceOf, namesOf } from "../src/result.ts";
import { FakeNode } from "./fake-node.ts";

describe("deviceOf", () => {
  it.each([
    ["SELECT temperature FROM root.home.kitchen", "root.home.kitchen"],
    ["select s from ROOT.a.b where time > 5", "root.a.b"],
    ["SELECT s AS from FROM root.a.b;", "root.a.b"],
    ["SELECT 'from root.x', d1.from -- from root.y\n/* from root.z */ FROM root.a/* c */", "root.a"],
    ['SELECT s FROM root.a."b, c d".e WHERE s = 1', 'root.a."b, c d".e'],
    ["SELECT s FROM root.a -- comment", "root.a"],
    ["SELECT s FROM root.a--b", "root.a--b"],
    ["SELECT s FROM root.`a&&b`.c\u00a0d LIMIT 1", "root.a&&b.c\u00a0d"],
    ["SELECT s FROM root.a.`pump-1`", "root.a.pump-1"],
    ["SELECT s FROM root.a, root.b", undefined],
    ["SELECT s FROM root.a -- and\n , root.b", undefined],
    ["SELECT s FROM root.*", undefined],
    ["SHOW TIMESERIES root.a", undefined],
    ["SELECT 'open", undefined],
  ])("%s: %s", (sql, path) => {
    expect(deviceOf(sql)).toBe(path);
  });

  it("namesOf shortens names of series and arguments of functions", () => {
    const columns = ["root.a.d.s", "avg(root.a.d.x.s)", "root.a.d2.s", "root.a.d.time", "Device", "root.a.d.s"];
    const named = columns.map((name) => ({ name }));
    expect(namesOf(named, true, "root.a.d")).toEqual([
      "s",
      "avg(x.s)",
      "root.a.d2.s",
      "root.a.d.time",
      "Device",
      "root.a.d.s",
    ]);
    expect(namesOf(named, true, undefined)).toEqual(columns);
  });
});

it("a copy of a result has its notes, including those that follow the rows once they are read", async () => {
  const node = await new FakeNode().start();
  onTestFinished(() => node.stop());
  node.onExecute = async function* ({ sql }) {
    yield { header: { columns: [{ name: "s", type: "DOUBLE" }], operation: "select", notes: ["first"] } };
    const columns = [columnFromValues(DataType.DOUBLE, [1])];
    if (!sql.includes("empty")) yield { batch: encodeBlock({ rows: 1, times: undefined, columns }) };
    yield { done: { notes: ["final"] } };
  };
  const session = await connect({ addresses: [node.address] });
  onTestFinished(() => session.close());
  const copiedNotes = (result: Result): readonly string[] => structuredClone(result).notes;
  for (const read of [(result: Result) => result.toArray(), (result: Result) => Array.fromAsync(result)]) {
    const result = await session.execute("SELECT s FROM root.a.d");
    expect(copiedNotes(result)).toEqual(["first"]);
    await read(result);
    expect(copiedNotes(result)).toEqual(["first", "final"]);
  }
  expect(copiedNotes(await session.execute("SELECT s FROM root.a.empty"))).toEqual(["first", "final"]);
});

describe("rows by name", () => {
  const node = new FakeNode();
  let session: Session;

  beforeAll(async () => {
    node.welcome = { precision: "us" };
    node.onExecute = async function* ({ sql }) {
      const hasTime = !sql.startsWith("SHOW");
      const names = ["temperature", "__proto__", "constructor", "count"].map((name) => `root.home.kitchen.${name}`);
      yield { header: { columns: names.map((name) => ({ name, type: "" })), hasTime, operation: "select" } };
      for (const base of [0n, 10_000n]) {
        const columns = [
          columnFromValues(DataType.DOUBLE, [21.5, null]),
          columnFromValues(DataType.TEXT, ["a", "ü"]),
          columnFromValues(DataType.BOOLEAN, [true, false]),
          columnFromValues(DataType.INT64, [1n, 2n]),
        ];
        const times = hasTime ? timesFromBigints([base + 1n, base + 2999n]) : undefined;
        yield { batch: encodeBlock({ rows: 2, times, columns }) };
      }
      yield { done: {} };
    };
    await node.start();
    session = await connect({ addresses: [node.address] });
  });

  afterAll(async () => {
    await session.close();
    await node.stop();
  });

  const select = (): Promise<Result> => session.execute("SELECT * FROM root.home.kitchen");

  it("have short names when FROM has a single path", async () => {
    const rows = await (await select()).objects().toArray();
    expect(rows).toHaveLength(4);
    const row = rows[1];
    expect(Object.entries(row ?? {})).toEqual([
      ["time", 2999],
      ["temperature", null],
      ["__proto__", "ü"],
      ["constructor", false],
      ["count", 2n],
    ]);
    expect(Object.getPrototypeOf(row)).toBe(Object.prototype);
  });

  it("have full names otherwise, and no time when the result has none", async () => {
    const full = await session.execute("SELECT * FROM root.home.*");
    expect((await full.objects().toArray())[0]).toMatchObject({ time: 1, "root.home.kitchen.temperature": 21.5 });
    const untimed = await session.execute("SHOW SOMETHING");
    expect((await untimed.objects().toArray())[0]).not.toHaveProperty("time");
  });

  it("can be iterated, with a type given by the caller and with times as dates", async () => {
    const times: number[] = [];
    const result = await select();
    for await (const { time, temperature } of result.objects<{ time: Date; temperature: number | null }>({
      dates: true,
    })) {
      times.push(time.getTime());
      if (temperature === null) break;
    }
    expect(times).toEqual([0, 2]);
  });
});
