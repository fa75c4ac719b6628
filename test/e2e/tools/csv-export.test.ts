import { readdirSync, readFileSync, rmSync } from "node:fs";
import { addressOf, killNode, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Finished, runScript, temporaryDirectory } from "../../support/scripts.ts";

let cluster: LocalClusterState;
let cwd: string;
const QUERY = "SELECT t, n FROM root.a.d";

beforeAll(async () => {
  cwd = temporaryDirectory();
  cluster = await startTestCluster({ nodes: 2 });
  const session = await connect({ addresses: rpcAddresses(cluster) });
  await session.execute("INSERT INTO root.a.d(time, t, n) VALUES (1, '=1+1', -2)");
  for (const [type, literal] of Object.entries({ TEXT: "'n/a'", INT64: "9007199254740993" })) {
    await session.execute(`CREATE TIMESERIES root.with_${type}.d2.v ${type}`);
    for (const [i, value] of [1.5, 2.5, literal].entries())
      await session.execute(`INSERT INTO root.with_${type}.d${i}(time, v) VALUES (1, ${value})`);
  }
  await session.close();
});
afterAll(async () => {
  await endTestCluster(cluster);
  rmSync(cwd, { recursive: true });
});

function run(script: string, ...words: readonly string[]): Promise<Finished> {
  const { host, port } = addressOf(rpcAddresses(cluster)[0] ?? "");
  return runScript(script, ["-h", host, "-p", String(port), ...words], { cwd });
}

it.each([
  [[], '1,"=1+1",-2', true],
  [["--exact"], '1,"=1+1",-2', false],
  [["--for-spreadsheets"], `1,"'=1+1",-2`, false],
])("exports a formula with %j as %s", async (flags, row, hasNote) => {
  const { code, err } = await run("export-csv.sh", "-td", ".", "-tf", "long", "-q", QUERY, ...flags);
  expect([code, err.includes("--for-spreadsheets prevents that")]).toEqual([0, hasNote]);
  expect(readFileSync(`${cwd}/dump0.csv`, "utf8").split("\n")[1]).toBe(row);
});

it.each([
  ["TEXT", "n/a"],
  ["INT64", "9007199254740993"],
])("writes no file if ALIGN BY DEVICE would lose a value of %s", async (type, text) => {
  const top = `root.with_${type}`;
  const exported = (align: string) => run("export-csv.sh", "-td", type, "-q", `SELECT v FROM ${top}.* ${align}`);
  expect(await exported("ALIGN BY DEVICE")).toMatchObject({ code: 1, err: expect.stringContaining("not exact") });
  expect(readdirSync(`${cwd}/${type}`)).toEqual([]);
  expect(await exported("")).toMatchObject({ code: 0 });
  expect(readFileSync(`${cwd}/${type}/dump0.csv`, "utf8")).toContain(text);
});

it.each([
  ["v FROM root.with_TEXT.* ALIGN BY DEVICE", false],
  ["max_value(v) FROM root.with_INT64.* GROUP BY LEVEL = 1", false],
  ["v > 2 FROM root.with_INT64.* ALIGN BY DEVICE", true],
])("the export, the shell and HTTP agree on whether SELECT %s is exact", async (rest, isExact) => {
  const sql = `SELECT ${rest}`;
  expect.soft(await run("export-csv.sh", "-td", "agree", "-q", sql)).toMatchObject({ code: isExact ? 0 : 1 });
  const { code, err } = await run("start-cli.sh", "--format", "csv", "--output", "agree.csv", "-e", sql);
  expect.soft([code, err.includes("warning: the result is not exact")]).toEqual([0, !isExact]);
  const response = await fetch(`http://${cluster.nodes[0]?.http}/sql`, { method: "POST", body: sql });
  expect(response.status, await response.text()).toBe(200);
  expect(response.headers.has("ringtide-inexact")).toBe(!isExact);
});

it("writes no file from a replica that may be behind, unless the user asks for that level", async () => {
  await caughtUp(rpcAddresses(cluster));
  await killNode(cluster.directory, 2);
  const commands = [
    ["export-csv.sh", "-td", "out", "-timeout", "6000", "-q", QUERY],
    ["start-cli.sh", "--format", "csv", "--output", "rows.csv", "--timeout", "6000", "-e", QUERY],
  ];
  const codesWith = (...flags: readonly string[]) =>
    Promise.all(commands.map(async ([script = "", ...words]) => (await run(script, ...words, ...flags)).code));
  expect(await codesWith()).toEqual([1, 1]);
  expect(await codesWith("--consistency", "weak")).toEqual([0, 0]);
});
