/** Statements that InfluxDB also accepts, but that may not do what they seem to, get a warning or a note. */

import { beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { InfluxClient } from "./support.ts";

let client: InfluxClient;

async function warningsOf(statement: string, parameters: Readonly<Record<string, string>> = {}): Promise<string> {
  const { results, error } = await client.ask(statement, parameters);
  expect(error).toBeUndefined();
  return results.flatMap(({ messages = [] }) => messages.map(({ text }) => text)).join("\n");
}

/** Scripts may compare the whole body of such a response, so it must stay as InfluxDB sends it. */
async function notesOf(statement: string): Promise<string> {
  const { results, error, notes } = await client.ask(statement);
  expect(error).toBeUndefined();
  expect(results.flatMap(({ messages = [] }) => messages)).toEqual([]);
  return notes;
}

beforeAll(async () => {
  client = new InfluxClient(await sharedCluster({ nodes: 1 }), "warned");
  await client.series("CREATE DATABASE warned; CREATE DATABASE other");
  await client.write(["m,h=a big=9007199254740993i,small=1i,f=1e30 1", "m,h=b big=2i,small=2i,f=1 1"]);
});

it.each([
  "sum(big)",
  "big + 2",
  "big * 1",
  "mode(big)",
  "sum(big) + 1",
  "cumulative_sum(big)",
  "sum(x) FROM (SELECT big AS x",
])("SELECT %s reports that it has rounded integers", async (items) => {
  const statement = `SELECT ${items} FROM m${items.includes("SELECT") ? ")" : ""} GROUP BY h`;
  expect(await warningsOf(statement)).toMatch(/^rounded integers beyond ±2\^53 in the column \w+ of m: /);
});

it("the warning is needed: a sum loses the last digit", async () => {
  expect((await client.ask("SELECT sum(big) FROM m WHERE h = 'a'")).text).toContain("[[0,9007199254740992]]");
});

it.each(["big", "max(big)", "big - big", "spread(big)", "sum(small)", "sum(f)", "mean(big)", "count(big)"])(
  "SELECT %s has no warning",
  async (items) => {
    expect(await warningsOf(`SELECT ${items} FROM m GROUP BY h`)).toBe("");
  },
);

it("INTO reports the rows that overwrite each other", async () => {
  expect(await notesOf("SELECT small INTO merged FROM m")).toMatch(/1 of 2 points .* GROUP BY \* keeps the tags/);
  expect(await notesOf("SELECT small INTO copied FROM m GROUP BY *")).toBe("");
});

it.each(["(h = 'a' OR h = 'b') AND time < 2ms", "(h = 'a' AND time < 2ms) OR (h = 'b' AND time < 2ms)"])(
  "DELETE WHERE %s has no warning",
  async (condition) => {
    await client.write(["d,h=a v=1 1", "d,h=a v=2 2", "d,h=b v=3 1", "d,h=b v=4 2"]);
    expect(await warningsOf(`DELETE FROM d WHERE ${condition}`)).toBe("");
    expect((await client.rows("SELECT v FROM d GROUP BY h")).map(([, value]) => value)).toEqual([2, 4]);
  },
);

it.each([
  ["INTO n FROM m", "warned", /^$/],
  ["INTO n FROM m", "", /^$/],
  ["INTO n FROM m", "other", /^names without a database refer to other, the request's database, and not to warned/],
  ["INTO warned..n FROM (SELECT f FROM m)", "other", /^names without a database refer to other/],
  ["INTO other..n FROM warned..m", "other", /^$/],
  ["INTO n FROM m WHERE h = 'a'", "warned", /^$/],
  ["INTO n FROM m WHERE h = 'a' AND time > now() - 1d", "warned", /^the condition on time is ignored.* RESAMPLE FOR/],
])("a continuous query %s with db=%s says what it ignores", async (rest, db, expected) => {
  const create = `CREATE CONTINUOUS QUERY q ON warned BEGIN SELECT max(f) ${rest} GROUP BY time(1h) END`;
  expect(await warningsOf(`${create}; DROP CONTINUOUS QUERY q ON warned`, { db })).toMatch(expected);
});

it("GRANT reports that it has exchanged READ and WRITE, but not that it has narrowed ALL", async () => {
  const grant = (privilege: string) => notesOf(`GRANT ${privilege} ON warned TO jo`);
  await client.series("CREATE USER jo WITH PASSWORD 'secret'");
  expect(await grant("READ")).toBe("");
  expect(await grant("WRITE")).toContain(
    "WRITE has replaced the privileges of user jo on warned: GRANT ALL allows both reading and writing",
  );
  expect(await grant("READ")).toContain("READ has replaced");
  for (const privilege of ["READ", "ALL", "WRITE"]) expect(await grant(privilege), privilege).toBe("");
});

it("creating an administrator reports that clients still need no password", async () => {
  const notes = await notesOf("CREATE USER boss WITH PASSWORD 'secret' WITH ALL PRIVILEGES");
  expect(notes).toContain("clients need no password until root has one: run SET PASSWORD FOR root");
});

it("DROP RETENTION POLICY reports that the remaining policies have no default", async () => {
  await client.series("CREATE DATABASE dropped WITH NAME a");
  for (const name of ["b", "c"])
    await client.series(`CREATE RETENTION POLICY ${name} ON dropped DURATION INF REPLICATION 1`);
  expect(await notesOf("DROP RETENTION POLICY c ON dropped")).not.toContain("default policy");
  expect(await notesOf("DROP RETENTION POLICY a ON dropped")).toContain("a was the default policy of dropped, so ");
  expect((await client.ask("SELECT v FROM m", { db: "dropped" })).error).toContain("retention policy not found");
});
