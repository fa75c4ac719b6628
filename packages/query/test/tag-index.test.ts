import { listedName, tagNode } from "@ringtide/common";
import type { EngineReader } from "@ringtide/engine";
import { keyOfParts, nodesListedAs, partsOfKey } from "@ringtide/query";
import type { SummaryStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

let engines: Engines;
let cluster: TestCluster;
/** The number of times that a replica has looked at the series of a device. */
let visits = 0;

function create(devices: readonly string[], measurement = "v", tags?: ReadonlyMap<string, string>): void {
  const common = { type: DataType.DOUBLE, encoding: "PLAIN", compression: "SNAPPY", tags };
  for (const [engine, own] of Map.groupBy(devices, (device) => engines.engineOf(device)))
    engines.apply(engine, {
      kind: "createSeries",
      series: own.map((device) => ({ ...common, path: `${device}.${measurement}` })),
    });
}

function counted(reader: EngineReader): EngineReader {
  const { schema } = reader;
  const ofDevice = schema.ofDevice.bind(schema);
  schema.ofDevice = (device) => {
    visits++;
    return ofDevice(device);
  };
  return reader;
}

async function visitsOf(act: () => Promise<unknown>): Promise<number> {
  const before = visits;
  await act();
  return visits - before;
}

async function hosts(path: string, condition: string): Promise<readonly unknown[]> {
  const { rows } = await cluster.rows(`SHOW TAG VALUES ${path} WITH KEY = host WHERE ${condition}`);
  return rows.map(({ values }) => values[0]);
}

async function summary(asked: Omit<SummaryStatement, "kind">, from = cluster): Promise<readonly string[]> {
  const { rows } = await from.rows({ kind: "summary", ...asked });
  return rows.flatMap(({ values: [key, details] }) =>
    (JSON.parse(String(details)) as string[]).map((entry) => [String(key), entry].flatMap(partsOfKey).join(" ")),
  );
}

const FLEET = Array.from({ length: 600 }, (_, at) => ({ host: `h${at}.lan`, rack: `r${at % 7}` }));

beforeAll(async () => {
  engines = await Engines.open();
  cluster = new TestCluster(engines.engines.map(counted), ["root.t"]);
  create(FLEET.map(({ host, rack }) => `root.t.cpu.${tagNode("host", host)}.rack:${rack}`));
});
afterAll(() => engines.close());

describe("the index of tags", () => {
  it.each<[string, number[]]>([
    ["TAGS(host) = 'h5.lan'", [5]],
    ["TAGS(host) IN ('h5.lan', 'h6.lan', 'none')", [5, 6]],
    ["TAGS(host) = 'h5.lan' OR TAGS(host) = 'h7.lan'", [5, 7]],
    ["TAGS(rack) != 'r5' AND (TAGS(host) = 'h5.lan' OR TAGS(host) = 'h8.lan')", [8]],
    [String.raw`TAGS(host) REGEXP '^(h5\\.lan|h9\\.lan)$'`, [5, 9]],
    [String.raw`TAGS(host) REGEXP '^h5\\.lan$|^h6\\.'`, [5, 6]],
    ["TAGS(host) REGEXP '^(h1.lan|h2.lan)$'", [1, 2]],
    [String.raw`TAGS(host) REGEXP '(h599|h4\\.lan)'`, [4, 599]],
    ["TAGS(host) LIKE 'h3_l%'", [3]],
  ])("spares the other devices: %s", async (condition, expected) => {
    await hosts("root.t.cpu", "TAGS(host) = 'h0.lan'");
    const visited = await visitsOf(async () =>
      expect(await hosts("root.t.cpu", condition)).toEqual(expected.map((at) => `h${at}.lan`)),
    );
    expect(visited).toBeLessThan(12);
  });

  it("is extended by new series, and follows altered and deleted ones", async () => {
    await hosts("root.t.cpu", "TAGS(host) = 'new'");
    create(["root.t.cpu.host:new"]);
    create(["root.t.cpu.host:new"], "w", new Map([["host", "stored"]]));
    const asked = "TAGS(host) IN ('new', 'stored', 'altered')";
    const visited = await visitsOf(async () => expect(await hosts("root.t.cpu", asked)).toEqual(["new", "stored"]));
    expect(visited).toBeLessThan(12);
    const engine = engines.engineOf("root.t.cpu.host:new");
    const alteration = { kind: "set", pairs: new Map([["host", "altered"]]) } as const;
    engines.apply(engine, { kind: "alterSeries", path: "root.t.cpu.host:new.w", alteration });
    expect(await hosts("root.t.cpu", "TAGS(host) = 'altered'")).toEqual(["altered"]);
    engines.apply(engine, { kind: "deleteSeries", patterns: ["root.t.cpu.host:new.*"] });
    expect(await hosts("root.t.cpu", asked)).toEqual([]);
  });

  it("finds devices without the tag", async () => {
    create(["root.t.mem.host:a", "root.t.mem.host:b.rack:r1"]);
    for (const test of ["= ''", "IN ('', 'r2')", "REGEXP '^(|r2)$'", "NOT REGEXP 'r'", "!= 'r1'"])
      expect(await hosts("root.t.mem", `TAGS(rack) ${test}`), test).toEqual(["a"]);
  });

  it("is not shared between users who see different devices", async () => {
    create(["root.t.net.host:a.if:0", "root.t.net.host:b.if:0"]);
    for (const visible of [["root.t.net.host:a"], undefined, ["root.t.net.host:b"]]) {
      cluster.visible = visible;
      const expected = visible?.map((path) => path.at(-1)) ?? ["a", "b"];
      expect(await hosts("root.t.net", "TAGS('if') = '0'")).toEqual(expected);
      const values = await summary({ of: "tag values", databases: ["root.t"], measurements: ["net"], keys: ["host"] });
      expect(values).toEqual(expected.map((host) => `net host ${host}`));
    }
    cluster.visible = undefined;
  });
});

describe("a summary", () => {
  it("reads only the devices that are new", async () => {
    const names = async () => new Set(await summary({ of: "names", databases: ["root.t"] }));
    await names();
    expect(await visitsOf(names)).toBe(0);
    create(["root.t.disk.path:a"]);
    expect(await visitsOf(async () => expect(await names()).toContain("disk root.t.disk tag path"))).toBe(1);
  });

  it("needs memory only for the rows within its limit", async () => {
    const small = Object.assign(new TestCluster(engines.engines, ["root.t"]), { maxMemoryBytes: 4000 });
    const asked = { kind: "summary", of: "series", databases: ["root.t"], measurements: ["cpu"] } as const;
    await expect(small.rows(asked)).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    expect(await summary({ ...asked, limit: 2 }, small)).toEqual([
      "cpu host h0.lan rack r0",
      "cpu host h1.lan rack r1",
    ]);
  });

  it("sorts its keys by the UTF-8 bytes of their parts", () => {
    const texts = ["", "\0", "\0a", "\x01", "\x01a", " ", "a", "a\0", "a b", "\uD7FF", "\uD7FFa", "\uFEFF", "😀"];
    const lists = texts.flatMap((first) => texts.map((second) => [first, second]));
    expect(lists.map(keyOfParts).reverse().sort().map(partsOfKey)).toEqual(lists);
  });

  it("finds every node by the name under which it is listed", () => {
    const nodes = ["a", '"a"', '"a.b"', "50%", "50%25", "%", "a:b", "a%3Ab", "a%25b%", '"a b%3A"', '"""x"""'];
    for (const node of nodes) expect(nodesListedAs(listedName(node))).toContain(node);
    expect(["50%", "50%25", "a%3Ab", '"a.b"'].map(listedName)).toEqual(["50%", "50%", "a:b", "a.b"]);
  });
});
