import { tagNode } from "@ringtide/common";
import type { EngineReader } from "@ringtide/engine";
import type { QueryStatement } from "@ringtide/query";
import { parse, type SelectStatement } from "@ringtide/sql";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, SEED } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { GROUPS, TestCluster } from "./support/test-cluster.ts";

let engines: Engines;
let cluster: TestCluster;
/** The devices that replicas have listed or looked up in their schemas. */
const visited = new Set<string>();

function watched(reader: EngineReader): EngineReader {
  const { schema } = reader;
  const ofDevice = schema.ofDevice.bind(schema);
  const matchDevices = schema.matchDevices.bind(schema);
  const entryOf = schema.device.bind(schema);
  schema.device = (device) => {
    visited.add(device);
    return entryOf(device);
  };
  schema.ofDevice = (device) => {
    visited.add(device);
    return ofDevice(device);
  };
  schema.matchDevices = function* (...call) {
    for (const device of matchDevices(...call)) {
      visited.add(device);
      yield device;
    }
  };
  return reader;
}

function write(device: string, measurement = "v"): void {
  engines.insertPoints({ device, measurement, type: DataType.DOUBLE, points: [{ time: 1n, value: device.length }] });
}

beforeAll(async () => {
  engines = await Engines.open();
  cluster = new TestCluster(engines.engines.map(watched), ["root.t"]);
});
afterAll(() => engines.close());

describe("while devices are being added to a fleet", () => {
  const HOSTS = 700;
  let added = 0;

  /** Adds a device, runs the statement, and counts the older devices that it visits. */
  async function costOf(statement: string | QueryStatement): Promise<{ rows: number; visits: number }> {
    write(`root.t.cpu.host:new${added++}.rack:new.team:new`);
    visited.clear();
    const { rows } = await cluster.rows(statement);
    return { rows: rows.length, visits: [...visited].filter((device) => device.includes("host:h")).length };
  }

  beforeAll(async () => {
    for (let at = 0; at < HOSTS; at++) write(`root.t.cpu.host:h${at}.rack:r${at % 7}.team:t${at % 10}`);
    await cluster.rows("SHOW TAG VALUES root.t.cpu WITH KEY = host");
    await cluster.rows("SHOW TAG KEYS root.t.cpu");
  });

  it.each([
    `TAGS(host) IN (${Array.from({ length: 10 }, (_, at) => `'h${at}'`)})`,
    "TAGS(rack) = 'r1' AND TAGS(team) = 't2'",
    "TAGS(rack) = 'r2' AND TAGS(team) NOT REGEXP '[1-9]'",
    "TAGS(host) REGEXP '^h12.$'",
  ])("a new condition visits only one selected device in each group: %s", async (condition) => {
    for (const alignment of ["DEVICE", "TAGS(host)"]) {
      const cost = await costOf(`SELECT * FROM root.t.cpu.** WHERE ${condition} ALIGN BY ${alignment}`);
      expect(cost).toEqual({ rows: 10, visits: GROUPS.length });
    }
  });

  it("a list of keys or values visits no device", async () => {
    const values = "SHOW TAG VALUES root.t.cpu WITH KEY = rack";
    expect(await costOf("SHOW TAG KEYS root.t.cpu")).toEqual({ rows: 3, visits: 0 });
    expect(await costOf(values)).toEqual({ rows: 8, visits: 0 });
    expect(await costOf(`${values} WHERE TAGS(team) = 't3'`)).toEqual({ rows: 7, visits: 0 });
    const select = parse("SELECT v FROM root WHERE TAGS(team) != 't4'", { precision: "ms", zone: "UTC" });
    const { tagCondition } = select as SelectStatement;
    const ofInfluxQl = { of: "tag values", databases: ["root.t"], measurements: ["cpu"], keys: ["rack"] } as const;
    expect(await costOf({ kind: "summary", ...ofInfluxQl, tagCondition })).toEqual({ rows: 1, visits: 0 });
  });

  it.each(["DEVICE", "TAGS(host)"])("ALIGN BY %s visits at most one older device in each group", async (alignment) => {
    for (const items of ["*", "*", "v"]) {
      const { rows, visits } = await costOf(`SELECT ${items} FROM root.t.cpu.** ALIGN BY ${alignment}`);
      expect(rows).toBe(HOSTS + added);
      expect(visits).toBeLessThanOrEqual(GROUPS.length);
    }
  });

  it("a dropped device does not make the next query visit the others", async () => {
    const device = "root.t.cpu.host:h5.rack:r5.team:t5";
    engines.apply(engines.engineOf(device), { kind: "deleteSeries", patterns: [device] });
    const { rows, visits } = await costOf("SELECT * FROM root.t.cpu.** ALIGN BY TAGS(host)");
    expect(rows).toBe(HOSTS + added - 1);
    expect(visits).toBeLessThanOrEqual(1 + GROUPS.length);
  });
});

it(`cached selections and indexes give the same results as new ones while the schema grows, seed ${SEED}`, async () => {
  const dice = new Dice(SEED);
  const values = ["a", "a-b", "b.c", 'q"', "é", "", "z"];
  const statements = [
    "SELECT * FROM root.t.mem.** ALIGN BY DEVICE",
    "SELECT LAST * FROM root.t.mem.**",
    "SELECT sum(*) FROM root.t.mem.** GROUP BY TAGS(x)",
    "SELECT TAGS(y), * FROM root.t.mem.** WHERE TAGS(x) != 'z' ALIGN BY TAGS(x)",
    "SELECT * FROM root.t.mem.** WHERE TAGS(y) IN ('a', '')",
    "SHOW TAG VALUES root.t.mem WITH KEY = y WHERE TAGS(x) = 'a' OR TAGS(y) LIKE 'b%' AND TAGS(x) != ''",
  ];
  const paths = new Set<string>();
  const rounds = amount(16, 200);
  for (let round = 0; round < rounds; round++) {
    for (let count = 0; count < 4; count++) {
      const nodes = ["x", "y"].slice(0, 1 + dice.below(2)).map((key) => tagNode(key, dice.pick(values)));
      const device = ["root.t.mem", `d${dice.below(3)}`, ...nodes].join(".");
      const measurement = dice.chance(0.8) ? "v" : "w";
      const path = `${device}.${measurement}`;
      if (paths.has(path)) continue;
      paths.add(path);
      const tags = round > rounds / 2 && dice.chance(0.3) ? new Map([[dice.pick(["x", "y"]), "a"]]) : undefined;
      const series = [{ path, type: DataType.DOUBLE, encoding: "PLAIN", compression: "SNAPPY", tags }];
      engines.apply(engines.engineOf(device), { kind: "createSeries", series });
      write(device, measurement);
    }
    for (const statement of statements) {
      const { names, rows } = await new TestCluster(engines.engines, ["root.t"]).rows(statement);
      expect(await cluster.rows(statement), statement).toMatchObject({ names, rows });
    }
  }
});
