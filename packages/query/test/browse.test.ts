import { PathPattern, splitPath } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** Nested devices, names that begin with other names, and a series that is also a device. */
const PATHS = ["a", "a.b.c", "a.b-1.c", "a.b-1.z", "a.c", "a-1.b", "a.z", 'a."x.y".c', "host:web1.idle", "Pump17.Temp"]
  .map((path) => `root.f.${path}`)
  .sort();

let engines: Engines;
let cluster: TestCluster;

beforeAll(async () => {
  engines = await Engines.open();
  for (const path of PATHS) {
    const properties = path === "root.f.a.z" ? { alias: "Heat", tags: new Map([["host", "web1"]]) } : {};
    const series = [{ path, type: DataType.DOUBLE, encoding: "PLAIN", compression: "SNAPPY", ...properties }];
    const device = splitPath(path).slice(0, -1).join(".");
    engines.apply(engines.engineOf(device), { kind: "createSeries", series });
  }
  cluster = new TestCluster(engines.engines, ["root.f", "root.empty", "root.g.h"]);
});

afterEach(() => {
  cluster.visible = undefined;
});

afterAll(() => engines.close());

async function found(sql: string): Promise<string[]> {
  return (await cluster.rows(sql)).rows.map(({ values }) => String(values[0]).replace("root.f.", ""));
}

describe("browsing the schema", () => {
  it.each(["root", "root.f.a", "root.f.a.*", "root.*.a*", "root.**.c", "root.f.*.b*.*", "root.f.a.c"])(
    "lists and counts the series of %s in path order",
    async (text) => {
      const expected = PATHS.filter((path) => new PathPattern(text).matchesPrefixOf(splitPath(path)));
      expect(await found(`SHOW TIMESERIES ${text}`)).toEqual(expected.map((path) => path.slice(7)));
      expect(await found(`COUNT TIMESERIES ${text}`)).toEqual([String(expected.length)]);
    },
  );

  it.each<[string, readonly string[]]>([
    ["SHOW CHILD PATHS root", ["root.empty", "root.f", "root.g"]],
    ["SHOW CHILD PATHS root.f", ["Pump17", "a", "a-1", "host:web1"]],
    ["SHOW CHILD PATHS root.f.a LIMIT 3 OFFSET 1", ["a.b", "a.b-1", "a.c"]],
    ["SHOW CHILD TIMESERIES root.f", ["a"]],
    ["SHOW CHILD TIMESERIES root.f.a LIMIT 5 OFFSET 1", ["a.z"]],
    ["SHOW CHILD TIMESERIES root.f.*", ["Pump17.Temp", "a-1.b", "a.c", "a.z", "host:web1.idle"]],
    ["SHOW CHILD TIMESERIES", []],
    ["SHOW TIMESERIES WHERE TIMESERIES CONTAINS all", []],
  ])("%s", async (sql, expected) => {
    expect(await found(sql)).toEqual(expected);
  });
});

describe("CONTAINS ALL", () => {
  const where = (terms: string): string => `TIMESERIES WHERE TIMESERIES CONTAINS ALL (${terms})`;

  it.each<[string, readonly string[]]>([
    ["'temp', 17, PUMP", ["Pump17.Temp"]],
    ["'17.te'", ["Pump17.Temp"]],
    ["'17.emp'", []],
    ["'a.hea'", ["a.z"]],
    ["'b-1', 'c'", ["a.b-1.c"]],
    ["host = web1", ["a.z", "host:web1.idle"]],
    ["host = web1, 'idle'", ["host:web1.idle"]],
    ["host = web", []],
  ])("finds and counts %s", async (terms, expected) => {
    expect(await found(`SHOW ${where(terms)}`)).toEqual(expected);
    expect(await found(`COUNT ${where(terms)}`)).toEqual([String(expected.length)]);
  });

  it("finds only what the user may read, as do the lists of children", async () => {
    cluster.visible = ["root.f.a.b-1", "root.f.a.c"];
    expect(await found(`SHOW ${where("'.c'")}`)).toEqual(["a.b-1.c", "a.c"]);
    expect(await found("SHOW CHILD PATHS root.f.a")).toEqual(["a.b-1", "a.c"]);
    expect(await found("SHOW CHILD TIMESERIES root.f.a")).toEqual(["a.c"]);
  });

  it("is refused with too many terms", async () => {
    await expect(found(`SHOW ${where(new Array(33).fill("a").join())}`)).rejects.toThrow("at most 32 words and tags");
  });
});

describe("a wildcard within a name", () => {
  it.each([
    "SELECT count(c) FROM root.f.a.x*, root.f.a.b",
    "SELECT count(c) FROM root.f.a.x*, root.f.a.b ALIGN BY DEVICE",
    "SHOW TIMESERIES root.f.a.x*.c",
    "SHOW DEVICES root.f.a.x*",
    "SHOW CHILD PATHS root.f.a.x*",
  ])("matches quoted names: %s", async (sql) => {
    const { names, rows } = await cluster.rows(sql);
    expect([...names, ...rows.flatMap(({ values }) => values)].join()).toContain('"x.y"');
  });
});
