import type { LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, UNCOMPRESSED, urlOf } from "../http/support.ts";
import { InfluxClient } from "./support.ts";

let client: InfluxClient;

beforeAll(async () => {
  client = new InfluxClient(await sharedCluster({ nodes: 1 }), "limits");
  await client.write(["m,host=web7 v=1 1000", "m,host=web4999 v=2 2000", "m,host=other v=4 3000"]);
});

const HOSTS = Array.from({ length: 5000 }, (_, at) => `web${at}`);

it.each([
  ["a chain of OR", HOSTS.map((host) => `"host" = '${host}'`).join(" OR ")],
  ["one pattern", `"host" =~ /^(${HOSTS.join("|")})$/`],
  ["a pattern without anchors", `"host" =~ /(${HOSTS.join("|")})/`],
])("chooses among 5,000 hosts with %s", async (_, condition) => {
  expect(await client.rows(`SELECT sum(v) FROM m WHERE (${condition}) AND time >= 0`)).toEqual([[0, 3]]);
  expect(await client.rows(`SHOW TAG VALUES WITH KEY = host WHERE ${condition}`)).toHaveLength(2);
});

it.each([
  ["1,000 operators", `SELECT v${" / v".repeat(1000)} FROM m`],
  ["1,000 operators on an aggregate", `SELECT max(v)${" - 1".repeat(999)} FROM m`],
  ["1,000 operators in a condition", `SELECT v FROM m WHERE v${" % 7".repeat(999)} > 0`],
  ["490 divisions", `SELECT v${" / v".repeat(490)} FROM m`],
  ["200 calls", `SELECT ${"round(".repeat(200)}v${")".repeat(200)} FROM m`],
  ["200 subqueries", `${"SELECT max(v) AS v FROM (".repeat(200)}SELECT v FROM m${")".repeat(200)}`],
  [
    "190 levels of conditions",
    `SELECT v FROM m WHERE ${"v > 0 AND (host !~ /a/ OR ".repeat(95)}v = 1${")".repeat(95)}`,
  ],
  [
    "400 levels of conditions",
    `SELECT v FROM m WHERE ${"v > 0 AND (host = 'a' OR ".repeat(200)}v = 1${")".repeat(200)}`,
  ],
])("runs a statement with %s, or names the limit", async (_, q) => {
  const { results, error } = await client.ask(q);
  if (error === undefined) expect(results[0]?.series).toHaveLength(1);
  else expect(error).toMatch(/too many nested|more than \d+/);
});

it("refuses too many windows, too long a query and too large a body", async () => {
  expect((await client.ask("SELECT count(v) FROM m WHERE time >= 0 GROUP BY time(1ms)")).error).toMatch(/windows/);
  expect(await client.ask(`SELECT ${"v".repeat(2 ** 20)} FROM m`)).toMatchObject({
    status: 400,
    error: expect.stringContaining("1048576"),
  });
  expect((await client.ask("v".repeat(2 ** 22))).status).toBe(413);
});

it("runs 32 nested subqueries that have many steps, and refuses more", async () => {
  const clauses =
    "WHERE time >= 0 AND time < 5s GROUP BY time(1s), host fill(previous) ORDER BY time DESC LIMIT 9 SLIMIT 1";
  const nested = (depth: number) =>
    `${"SELECT cumulative_sum(max(v)) AS v FROM (".repeat(depth)}SELECT v FROM m${`) ${clauses}`.repeat(depth)}`;
  expect(await client.series(nested(32))).toHaveLength(1);
  expect((await client.ask(nested(33))).error).toMatch(/nested more than 32 levels/);
});

it("computes thousands of transformations in one statement", async () => {
  const items = Array.from({ length: 5000 }, (_, at) => `derivative(v, ${at + 1}s)`);
  const rows = await client.rows(`SELECT ${items.join()} FROM m`);
  expect(rows.map((row) => row.at(-1))).toEqual([5000, 10_000]);
});

it("limits the columns of all subqueries together", async () => {
  await client.write(`wide ${Array.from({ length: 1000 }, (_, at) => `f${at}=1`).join()} 1`);
  const { error } = await client.ask(`${"SELECT * FROM (".repeat(32)}SELECT * FROM wide${")".repeat(32)}`);
  expect(error).toMatch(/more than 30000 columns.*QUERY_TOO_LARGE/);
});

async function nodeWith(flags: Readonly<Record<string, string>>): Promise<LocalClusterState> {
  const state = await startTestCluster({ nodes: 1, flags });
  onTestFinished(() => endTestCluster(state));
  return state;
}

it("applies one timeout to all queries of a statement, and frees a statement that is not read", async () => {
  const state = await nodeWith({ query_timeout_ms: "300", session_timeout_ms: "1000" });
  const slow = new InfluxClient(state, "db");
  await slow.write("m v=1 1");
  // Each pattern is looked up with a short query of its own.
  const { error } = await slow.ask(`SELECT v FROM ${"/m/, ".repeat(9_999)}m`);
  expect(error).toMatch(/^the query took longer than 300 ms/);

  // No measurement has these fields, so the statement is only translated.
  await slow.write(Array.from({ length: 500 }, (_, at) => `many${at} v=1 1`));
  const absent = Array.from({ length: 5000 }, (_, at) => `absent${at}`);
  expect((await slow.ask(`SELECT ${absent.join()} FROM /many/`)).error).toMatch(/^the query took longer than 300 ms/);

  await slow.write(Array.from({ length: 4000 }, (_, at) => `long v="${"x".repeat(4000)}" ${at}`));
  const unread = await fetch(`${slow.url}/query?db=db&q=SELECT+v+FROM+long`, { headers: UNCOMPRESSED });
  await eventually(
    "the statement has ended",
    async () => !(await send(`${urlOf(state)}/sql`, "SHOW QUERIES")).text.includes("FROM long"),
  );
  // On a busy machine, the timeout may come before the first rows.
  expect(await unread.text().catch(String)).toMatch(/^TypeError: terminated|QUERY_TIMEOUT/);
});
