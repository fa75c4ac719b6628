import { killNode, type LocalClusterState } from "@ringtide/cli";
import { checksSpeed, eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { type Answer, basic, send, urlOf } from "./support.ts";

/* IoTDB's REST API and the routes of its Grafana plugin, on a node that counts in nanoseconds. */

const SUCCESS = { code: 200, message: "SUCCESS_STATUS" };
let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, flags: { timestamp_precision: "ns" } });
});
afterAll(() => endTestCluster(cluster));

function post(path: string, body: unknown, headers = basic("root", "root"), at = cluster): Promise<Answer> {
  return send(urlOf(at) + path, typeof body === "string" ? body : JSON.stringify(body), headers);
}
const json = async (path: string, body: unknown) => JSON.parse((await post(path, body)).text);
const query = (sql: string) => json("/rest/v2/query", { sql });
const execute = async (sql: string) =>
  expect(await json("/rest/v2/nonQuery", { sql }), sql).toMatchObject({ code: 200 });

function tablet(device: string, type: string, values: readonly unknown[]) {
  return { device, timestamps: values.map((_, i) => i + 1), measurements: ["s"], data_types: [type], values: [values] };
}

function records(rows: readonly (readonly [device: string, time: unknown, value: unknown])[]) {
  return {
    devices: rows.map(([device]) => device),
    timestamps: rows.map(([, time]) => time),
    measurements_list: rows.map(() => ["s"]),
    data_types_list: rows.map(() => ["INT32"]),
    values_list: rows.map(([, , value]) => [value]),
  };
}

async function metric(name: string): Promise<number> {
  const { text } = await send(`${urlOf(cluster)}/metrics`);
  const line = text.split("\n").find((one) => one.startsWith(`ringtide_protocol_${name}`) && one.includes('"rest"'));
  return Number(line?.split(" ").at(-1) ?? 0);
}

describe("rows", () => {
  it("keep all digits of INT64 values and nanoseconds, in v1's spelling too", async () => {
    const body = `{"deviceId":"root.a.d","isAligned":false,"timestamps":[1700000000000000003,1700000000000000001],
      "measurements":["b","f","i","t"],"dataTypes":["BOOLEAN","FLOAT","INT64","TEXT"],
      "values":[[true,null],[0.1,NaN],[9223372036854775807,-9007199254740993],[null,"x"]]}`;
    expect(await json("/rest/v1/insertTablet", body)).toEqual(SUCCESS);
    const types = '["BOOLEAN","FLOAT","INT64","TEXT"]';
    expect((await post("/rest/v1/query", { sql: "SELECT b, f, i, t FROM root.a.d" })).text).toBe(
      `{"expressions":["root.a.d.b","root.a.d.f","root.a.d.i","root.a.d.t"],"column_names":null,"columnNames":null,` +
        `"data_types":${types},"dataTypes":${types},"timestamps":[1700000000000000001,1700000000000000003],` +
        `"values":[[null,true],[null,0.1],[-9007199254740993,9223372036854775807],["x",null]]}`,
    );
    expect(await query("SHOW CHILD NODES root.a")).toMatchObject({
      expressions: null,
      column_names: ["ChildNodes"],
      timestamps: null,
      values: [["d"]],
    });
    expect(await query("SELECT count(i) FROM root.a.d")).toMatchObject({ timestamps: null, values: [[2]] });
    expect(await query("SELECT i FROM root.a.d WHERE time < 0")).toMatchObject({ timestamps: [], values: [] });
    const last = await json("/rest/v2/fastLastQuery", { prefix_paths: ["root", "a"] });
    expect(last.expressions).toEqual(["Timeseries", "Value", "DataType"]);
    expect(last.values[1][last.values[0].indexOf("root.a.d.i")]).toBe("9223372036854775807");
  });

  it("keep odd names and texts exactly", async () => {
    const name = '`a.b "c" %3A=\n``😀`';
    const text = 'x"\\\n😀';
    const sent = { ...tablet(`root.odd.${name}`, "TEXT", [text]), measurements: [name] };
    expect(await json("/rest/v2/insertTablet", sent)).toEqual(SUCCESS);
    const path = `root.odd.${name}.${name}`;
    expect(await query("SELECT ** FROM root.odd")).toMatchObject({ expressions: [path], values: [[text]] });
    expect(await json("/grafana/v1/node", ["root", "odd"])).toEqual([name]);
    expect(await json("/grafana/v1/node", ["root", "odd", name])).toEqual([name]);
  });

  it("of many devices are all written and counted, and a later record of the same time wins", async () => {
    const rows = Array.from({ length: 2100 }, (_, i) => [`root.many.d${i}`, 1, 1] as const);
    const dense = Array.from({ length: 20 }, (_, i) => ["root.many.dense", i % 10, i] as const);
    const before = await metric("written_points_total");
    expect(await json("/rest/v2/insertRecords", records([...rows, ...dense, ["root.many.d0", 1, 2]]))).toEqual(SUCCESS);
    expect((await metric("written_points_total")) - before).toBe(2121);
    expect((await query("SELECT sum(s) FROM root.many.* GROUP BY LEVEL = 1")).values).toEqual([[2101 + 145]]);
  });

  it("of concurrent requests are all written", async () => {
    const requests = Array.from({ length: 40 }, (_, i) =>
      i % 2 === 0
        ? json("/rest/v2/insertRecords", records([["root.side.d", i, 1]]))
        : json("/rest/v2/nonQuery", { sql: `INSERT INTO root.side.e(time, s) VALUES (${i}, 1)` }),
    );
    expect(await Promise.all(requests)).toEqual(requests.map(() => SUCCESS));
    expect((await query("SELECT count(s) FROM root.side.*")).values).toEqual([[20], [20]]);
  });

  it("beyond the row limit are an error, never a shorter result", async () => {
    const values = Array.from({ length: 10_001 }, (_, i) => i + 0.25);
    expect(await json("/rest/v2/insertTablet", tablet("root.long.d", "DOUBLE", values))).toEqual(SUCCESS);
    const sql = "SELECT s FROM root.long.d";
    expect(await query(sql)).toEqual({ code: 708, message: expect.stringContaining("max row size (10000)") });
    expect((await json("/rest/v1/query", { sql, rowLimit: 10_001 })).values).toEqual([values]);
    expect((await query("SHOW QUERIES")).values.flat()).not.toContain(sql);
  });
});

describe("bad input", () => {
  it("leaves out bad records, counts all and names the first ten", async () => {
    const bad = Array.from({ length: 10 }, (_, i) => ["root.bad.d", 10 + i, "x"] as const);
    const sent = records([["root.bad.d", 1, 1], ["root.bad.a b", 1, 1], ["root.bad.d", null, 1], ...bad]);
    const { code, message } = await json("/rest/v2/insertRecords", sent);
    expect(code).toBe(509);
    expect(message).toMatch(
      /^1 values written, 12 rejected: record 1: 'root.bad.a b' .*; record 2: the timestamp null/,
    );
    expect(message).toMatch(/record 10: root.bad.d.s: "x" is not INT32; and 2 more$/);
    expect(await query("SELECT s FROM root.bad.d")).toMatchObject({ timestamps: [1], values: [[1]] });
  });

  it("widens a number to its series, and otherwise names the series", async () => {
    await execute("CREATE TIMESERIES root.typed.d.s WITH DATATYPE=DOUBLE");
    expect(await json("/rest/v2/insertTablet", tablet("root.typed.d", "INT32", [7]))).toEqual(SUCCESS);
    expect(await json("/rest/v2/insertRecords", records([["root.typed.d", 1, 7]]))).toEqual(SUCCESS);
    const named = { code: 507, message: expect.stringMatching(/^1 values written, 1 rejected: .*root.typed.d.s/) };
    const two = { ...tablet("root.typed.d", "", [0]), measurements: ["s", "t"], data_types: ["TEXT", "TEXT"] };
    expect(await json("/rest/v2/insertTablet", { ...two, values: [["a"], ["b"]] })).toEqual(named);
    const sql = "INSERT INTO root.typed.d(time, s, t) VALUES (2, 'a', 'c')";
    expect(await json("/rest/v2/nonQuery", { sql })).toEqual(named);
    expect((await query("SELECT s, t FROM root.typed.d")).values).toEqual([
      [7, null],
      ["b", "c"],
    ]);
  });

  it("does not round an integer to fit a floating-point series", async () => {
    await execute("CREATE TIMESERIES root.typed.e.s WITH DATATYPE=DOUBLE");
    const write = (value: string) => json("/rest/v2/insertTablet", tablet("root.typed.e", "INT64", [value]));
    expect(await write("9007199254740992")).toEqual(SUCCESS);
    expect(await write("9007199254740993")).toEqual({ code: 507, message: expect.stringContaining("root.typed.e.s") });
  });

  it.each<[string, unknown, number, number, string]>([
    ["/rest/v2/query", { sql: "SELEC 1" }, 200, 700, "SELEC"],
    ["/rest/v2/query", { sql: "DELETE DATABASE root.a" }, 200, 701, "send it to nonQuery"],
    ["/rest/v2/nonQuery", { sql: "SHOW DATABASES" }, 200, 701, "send it to query"],
    ["/grafana/v1/variable", { sql: "SELECT i INTO root.a.e(i) FROM root.a.d" }, 200, 701, "can only read"],
    ["/rest/table/v1/query", { sql: "SELECT 1" }, 200, 300, "table model"],
    ["/rest/v2/fastLastQuery", { prefix_paths: ["plant"] }, 200, 509, "nodes of one path"],
    ["/rest/v2/insertTablet", { ...tablet("root.a.d", "INT32", [1]), values: [[1, 2]] }, 200, 301, "per timestamp"],
    ["/rest/v2/query", { statement: "SHOW DATABASES" }, 400, 301, "lacks the field sql"],
    ["/rest/v2/query", "SHOW DATABASES", 400, 301, "expected '{' at character 1"],
    ["/rest/v2/insertTablet", `{"values":${"[".repeat(100_000)}`, 400, 301, "at most 32 levels"],
    ["/rest/v2/insertTablet", { device: "root.a.d", measurements: Array(10_001).fill("s") }, 413, 301, "10000 names"],
  ])("%s refuses case %#", async (path, body, status, code, words) => {
    const answer = await post(path, body);
    expect([answer.status, JSON.parse(answer.text)]).toEqual([
      status,
      { code, message: expect.stringContaining(words) },
    ]);
  });

  it("gets 401 for a wrong password and 403 without the privilege, and reads nothing", async () => {
    await execute("CREATE USER guest 'guest-secret'");
    await execute("INSERT INTO root.closed.d(time, s) VALUES (1, 4711)");
    const login = (password: string) => send(`${urlOf(cluster)}/grafana/v1/login`, undefined, basic("guest", password));
    expect(await login("wrong")).toMatchObject({ status: 401, text: expect.stringContaining('"code":801') });
    expect(JSON.parse((await login("guest-secret")).text)).toEqual(SUCCESS);
    const guest = basic("guest", "guest-secret");
    for (const [path, body] of [
      ["insertTablet", tablet("root.closed.d", "DOUBLE", [1])],
      ["insertRecords", records([["root.closed.d", 1, 1]])],
      ["nonQuery", { sql: "INSERT INTO root.closed.d(time, s) VALUES (1, 1)" }],
      ["query", { sql: "SELECT s FROM root.closed.d" }],
    ] as const)
      expect(await post(`/rest/v2/${path}`, body, guest), path).toMatchObject({
        status: 403,
        text: expect.stringContaining("803"),
      });
    const last = { prefix_paths: ["root", "closed"] };
    expect((await post("/rest/v2/fastLastQuery", last)).text).toContain("4711");
    expect((await post("/rest/v2/fastLastQuery", last, guest)).text).not.toContain("4711");
  });
});

describe("a write that cannot succeed now gets 503 with Retry-After", () => {
  async function expectNotNow(at: LocalClusterState): Promise<void> {
    const sinceMs = performance.now();
    const answers = await Promise.all([
      post("/rest/v2/insertTablet", tablet("root.later.d", "INT32", [1]), undefined, at),
      post("/rest/v2/insertRecords", records([["root.later.d", 1, 1]]), undefined, at),
      post("/rest/v2/nonQuery", { sql: "INSERT INTO root.later.d(time, s) VALUES (1, 1)" }, undefined, at),
    ]);
    for (const { status, headers, text } of answers)
      expect([status, headers.has("retry-after")], text).toEqual([503, true]);
    if (checksSpeed) expect(performance.now() - sinceMs).toBeLessThan(4000);
  }

  it("while the cluster is read-only", async () => {
    await execute("SET SYSTEM TO READONLY");
    onTestFinished(() => execute("SET SYSTEM TO WRITABLE"));
    await expectNotNow(cluster);
    expect(JSON.parse((await send(`${urlOf(cluster)}/ping`)).text)).toEqual(SUCCESS);
  });

  it("while there is no leader", async () => {
    const pair = await startTestCluster({ nodes: 2 });
    onTestFinished(() => endTestCluster(pair));
    const write = () => post("/rest/v2/insertTablet", tablet("root.later.d", "INT32", [1]), undefined, pair);
    await eventually("a write succeeds", async () => (await write()).status === 200);
    await killNode(pair.directory, 2);
    await expectNotNow(pair);
  });
});

describe("Grafana's plugin", () => {
  const START = 1_700_000_000_000;
  const END = START + 3000;
  const panel = (expression: string, rest: object = {}) =>
    json("/grafana/v1/query/expression", {
      ...{ expression: [expression], prefixPath: ["root.g.d"], startTime: START, endTime: END },
      ...{ condition: "", control: "", refId: "A", datasource: { uid: "x" }, ...rest },
    });

  beforeAll(() =>
    execute(
      `INSERT INTO root.g.d(time, n, ok, t) VALUES (${START - 1}000000, 9, true, 'early'),
        (${START}000001, 1, true, 'a'), (${START + 1000}000000, 2, null, null), (${END}000000, 3, false, 'c')`,
    ),
  );

  it("gets milliseconds, no code, booleans as numbers and no null among texts", async () => {
    const answer = await panel("n, ok, t");
    expect(answer).toMatchObject({
      timestamps: [START, START + 1000, END],
      values: [
        [1, 2, 3],
        [1, null, 0],
        ["a", "", "c"],
      ],
    });
    expect(answer).not.toHaveProperty("code");
  });

  it("keeps a condition with OR within the panel's range", async () => {
    expect((await panel("n", { condition: "n = 1 OR n = 9" })).values).toEqual([[1]]);
  });

  it.each([`${START},${END}`, `${START}000000, ${END}000000`, `2023-11-14T22:13:20Z, ${END}`])(
    "groups by the range %s",
    async (range) => {
      expect(await panel("avg(n)", { control: ` group by([${range}),1s) fill(previous)` })).toMatchObject({
        timestamps: [START, START + 1000, START + 2000],
        values: [[1, 2, 2]],
      });
    },
  );

  it("gets an aggregate at the end of the range, and no columns without rows", async () => {
    expect(await panel("sum(n)")).toMatchObject({ timestamps: [END], values: [[6]] });
    expect(await panel("n", { condition: "n > 99" })).toMatchObject({ expressions: [], values: [] });
  });

  it("gets the last point of the range", async () => {
    expect(await panel("last n")).toMatchObject({ timestamps: [END], values: [["root.g.d.n"], ["3.0"], ["DOUBLE"]] });
  });

  it("gets the values of variables and drop-down lists", async () => {
    expect(await json("/grafana/v2/variable", { sql: "SHOW CHILD PATHS root.g.d" })).toEqual(["n", "ok", "t"]);
    expect(await json("/grafana/v1/variable", { sql: "SELECT t, n FROM root.g.d" })).toEqual(["early", "a", "c"]);
    expect(await json("/grafana/v1/node", ["root", "g", "*"])).toEqual(["n", "ok", "t"]);
    expect(await json("/grafana/v1/node", ["root", "g", "d", "n"])).toEqual([]);
  });
});
