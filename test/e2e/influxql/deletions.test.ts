import type { LocalClusterState } from "@ringtide/cli";
import { amount } from "@ringtide/testkit/testing";
import { beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, urlOf } from "../http/support.ts";
import { InfluxClient } from "./support.ts";

/** Deletes through one node, and writes and reads through another. */

let state: LocalClusterState;
let client: InfluxClient;

const clientOf = (database: string) => new InfluxClient(urlOf(state, "influx", 1), database);
const seriesKeys = async (of = client) => (await of.rows("SHOW SERIES")).join(" ");
const points = () => client.series("SELECT * FROM /./ GROUP BY *; SELECT * FROM year././ GROUP BY *");
const ALL = "m,h=a m,h=b m,h=c n n,h=a";

async function sql(statement: string): Promise<void> {
  const { status, text } = await send(`${urlOf(state)}/sql`, statement);
  expect(status, text).toBe(200);
}

/** Returns the statements that undo the deletion. */
async function remove(q: string, db = client.database): Promise<readonly string[]> {
  const { text, headers } = await send(`${urlOf(state)}/query?${new URLSearchParams({ db, q })}`, "");
  if (q.includes("absent")) expect(text).toMatch(/"warning","text":"no series has the tag absent.*UNDO DELETION \d+/);
  else expect(text).toBe('{"results":[{"statement_id":0}]}\n');
  return headers.get("ringtide-notes")?.match(/UNDO DELETION [^"]+/g) ?? [];
}

beforeAll(async () => {
  state = await sharedCluster();
  client = clientOf("deleting");
  await client.write(["m,h=a v=1,w=1 1", "m,h=a v=2 2", "m,h=b v=3 1", "n v=4 1", 'n,h=a t="x" 2']);
  await sql("FLUSH");
  await client.write("m,h=c v=5 1", { rp: "year" });
});

it.each([
  ["DELETE FROM m WHERE time < 2ms", "m,h=a n n,h=a"],
  ["DELETE WHERE h != 'a' AND time = 1ms", "m,h=a n,h=a"],
  ["DELETE FROM /^n/", "m,h=a m,h=b m,h=c"],
  ["DROP SERIES FROM m, n WHERE h =~ /a|c/", "m,h=b n"],
  ["DROP SERIES WHERE _name != 'm' OR h = 'b'", "m,h=a m,h=c"],
  ["DROP SERIES FROM m WHERE absent = 'a' OR h = 'b'", "m,h=a m,h=c n n,h=a"],
  ["DROP MEASUREMENT m", "n n,h=a"],
])("%s leaves %s, and can be undone", async (statement, left) => {
  const before = await points();
  const undos = await remove(statement);
  expect(await seriesKeys()).toBe(left);
  expect(undos).toHaveLength(statement.includes("_name") ? 2 : 1);
  for (const undo of undos) await sql(undo);
  expect(await points()).toEqual(before);
});

it("warns if a field matches only for lack of a tag that older fields have", async () => {
  const untagged = clientOf("untagged");
  await untagged.write("m a=1 1");
  await sql("ALTER TIMESERIES root.untagged.m.a ADD TAGS line=keep");
  await untagged.write("m b=1 1");
  const query = new URLSearchParams({ db: "untagged", q: "DELETE FROM m WHERE line != 'keep'" });
  const { text } = await send(`${urlOf(state)}/query?${query}`, "");
  expect(text).toMatch(/"warning","text":"the condition matches 1 series.*UNDO DELETION \d+/);
});

it("undoes a deletion although a later one has emptied the series", async () => {
  const [first = ""] = await remove("DELETE FROM m WHERE time = 1ms");
  const [second = ""] = await remove("DELETE FROM m WHERE time = 2ms");
  await remove("DROP SERIES FROM m WHERE h = 'other'");
  await sql(first);
  expect(await client.rows("SELECT v FROM m WHERE h = 'a'")).toEqual([[1, 1]]);
  await sql(second);
});

it.each([
  ["DROP RETENTION POLICY year ON covering", "DELETE WHERE time = 1ms"],
  ["DROP RETENTION POLICY year ON covering", "DELETE FROM m WHERE h = 'a'"],
  ["DROP RETENTION POLICY year ON covering", "DROP SERIES FROM /^m/ WHERE h = 'a'"],
  ["DROP SERIES WHERE site = 'old'", "DELETE FROM /^m/ WHERE time = 1ms"],
])("undoing %s does not restore what a later %s covers", async (first, second) => {
  const covering = clientOf("covering");
  await covering.write("m,h=a v=0 1");
  await covering.write(["m,h=a,site=old v=1 1", "m,h=b,site=old v=2 2"], { rp: "year" });
  const [undo = ""] = await remove(first, "covering");
  await remove(second, "covering");
  await sql(undo);
  expect(await covering.rows("SELECT v FROM year.m")).toEqual([[2, 2]]);
});

it("DROP DATABASE drops all policies, and can be repeated and undone", async () => {
  const before = await points();
  const [undo = ""] = await remove("DROP DATABASE deleting");
  expect((await client.ask("DELETE FROM m")).error).toContain("database not found: deleting");
  expect(await remove("DROP DATABASE deleting")).toEqual([]);
  await sql(undo);
  expect(await points()).toEqual(before);
});

it.each([
  ["DELETE WHERE t != 'x'", "fields not supported"],
  ["DELETE FROM m WHERE h = 'a' OR v > 1", "fields not supported"],
  ["DELETE FROM m WHERE h::field != 'a'", "fields not supported"],
  ['DELETE FROM m WHERE h != "a"', "single quotes"],
  ["DELETE FROM m WHERE h > 'a'", "invalid tag comparison operator"],
  ["DELETE WHERE 'm' != _name", "left side"],
  ["DROP SERIES FROM m WHERE absent != 'a'", "no series has the tag absent"],
  ["DELETE FROM m WHERE absent !~ /a/", "no series has the tag absent"],
  ["DELETE FROM m WHERE h = 'a' AND absent =~ /.*/", "no series has the tag absent"],
  ["DROP SERIES WHERE _name = 'm' OR H = ''", "no series has the tag H (did you mean h?)"],
  ["DELETE FROM m WHERE h = 'a' OR time < 2ms", "send one statement for each side"],
  ["DELETE FROM m WHERE h = 'b' OR (h = 'a' AND time < 2ms)", "send one statement for each side"],
  ["DELETE FROM year.m", "retention policy not supported"],
  ["DROP SERIES FROM m WHERE time > 0", "doesn't support time"],
])("%s deletes nothing", async (statement, message) => {
  expect((await client.ask(statement)).error).toContain(message);
  expect(await seriesKeys()).toBe(ALL);
});

it("deletes nothing from a measurement that does not exist, whatever tag the condition names", async () => {
  await remove("DROP SERIES FROM missing WHERE other != 'a'");
  expect(await seriesKeys()).toBe(ALL);
});

it.each([
  "time > 46384",
  "46384 <= time AND time < now()",
  "time > 179002880000000000",
  "time > 46384 + 1h",
  "time < '2206-05-15'",
  "time > now() - 9000d AND '2206-05-15T00:00:00Z' + 1d >= time",
])("DELETE WHERE %s does not delete the points of 2026", async (condition) => {
  const own = clientOf("mistyped");
  await own.write("m v=1 1780028800000");
  expect((await own.ask(`DELETE FROM m WHERE ${condition}`)).error).toContain("is probably mistyped");
  expect(await own.rows("SELECT v FROM m")).toEqual([[1780028800000, 1]]);
});

it.each(["time < '2262-04-11T23:47:16Z'", "time < '2127-01-09'", "time < '2200-01-01'", "time > 1000 + now() - 9000d"])(
  "DELETE WHERE %s deletes the points of 2026",
  async (condition) => {
    const own = clientOf("unlimited");
    await own.write("m v=1 1780028800000");
    await remove(`DELETE FROM m WHERE ${condition}`, own.database);
    expect(await own.series("SELECT v FROM m")).toEqual([]);
  },
);

it("another node sees at once that a deleted field has become a tag", async () => {
  const own = clientOf("retyped");
  await own.write("m k=1,v=1 1");
  await own.rows("SELECT k, v FROM m");
  await remove("DELETE FROM m", own.database);
  await own.write('m,k=a v="text" 1');
  expect(await own.rows("SELECT v FROM m WHERE k = 'a'")).toEqual([[1, "text"]]);
});

it("keeps the series that SQL has created, and tells a database from its measurement of the same name", async () => {
  const own = clientOf("works");
  for (const device of ["works", "works.pumps.p1", "works.pumps.p2"])
    await sql(`INSERT INTO root.${device}(time, pumps) VALUES (1, 1)`);
  await remove("DROP SERIES WHERE device = 'root.works.pumps.p1'", own.database);
  await remove("DELETE FROM pumps", own.database);
  expect(await own.rows("SELECT pumps FROM /./")).toEqual([[1, 1]]);
  await remove("DROP MEASUREMENT works", own.database);
  expect(await seriesKeys(own)).toBe("pumps,device=root.works.pumps.p2");
});

it("loses no point that is written while DELETE removes the series that it has emptied", async () => {
  const own = clientOf("racing");
  for (let round = 0; round < amount(1, 20); round++) {
    const lines = (time: number) => Array.from({ length: 600 }, (_, at) => `m${round},h=${at} v=1 ${time}`);
    await own.write(lines(1));
    const unwritten = lines(2);
    const write = async (): Promise<void> => {
      while (unwritten.length > 0) await own.write(unwritten.splice(0, 10));
    };
    await Promise.all([write(), write(), write(), remove(`DELETE FROM m${round} WHERE time = 1ms`, own.database)]);
    expect(await own.rows(`SELECT count(v) FROM m${round}`)).toEqual([[0, 600]]);
  }
});

it.each([
  ["time = 1700000000000000500", [2]],
  ["'2023-11-14T22:13:20.0000005Z' = time", [2]],
  ["time = 1700000000000500u", [2]],
  ["time = 1700000000000000001", [2]],
  ["time >= 1700000000000000500", [2, 3]],
  ["time > 1700000000000000500", [3]],
  ["time < 1700000000000000500", [1]],
  ["time <= 1700000000000000500", [1, 2]],
  ["time >= 1700000000000000500 AND time < 1700000000000000500 + 1ns", [2]],
  ["time = -1500", [1]],
  ["time >= 1700000000000000001", [3]],
  ["time >= 1700000000s + 1u", [3]],
  ["time >= '2023-11-14T22:13:20.000001Z'", [3]],
  ["time >= '2023-11-14T22:13:20.0000001Z'", [3]],
  ["time >= 1700000000000000501", [3]],
  ["time < 1700000000000000501", [1, 2]],
  ["time < 1700000000000000001", [1, 2]],
  ["time < '2023-11-14T22:13:20.000999999Z'", [1, 2]],
  ["time >= '2023-11-14T22:13:20.000999Z'", [3]],
  ["time >= 1700000000000ms AND time <= 1700000000001ms", [2, 3]],
  ["time > 1700000000000ms AND time < 1700000000001ms", []],
  ["time >= 1700000000000000500 AND time < 1700000000000000900", [2]],
  ["time >= 1700000000000001000 AND time <= 1700000000000001000", [2]],
  ["time > 1700000000000500u + 500u", []],
  ["time = 1700000000s + 500ns", [2]],
])("%s finds and deletes the truncated points %j", async (where, expected) => {
  const own = clientOf("truncated");
  await own.write(["m v=1 -1500", "m v=2 1700000000000000500", "m v=3 1700000000001000500"], { precision: "ns" });
  const values = async (query: string) => (await own.rows(query)).map(([, value]) => value);
  expect(await values(`SELECT v FROM m WHERE ${where}`)).toEqual(expected);
  await own.series(`DELETE FROM m WHERE ${where}`);
  expect(await values("SELECT v FROM m")).toEqual([1, 2, 3].filter((value) => !expected.includes(value)));
});

it.each([
  "= 2023-11-14T22:13:20.0000005Z",
  "IN ('2023-11-14T22:13:20.0009Z', 5)",
  "= 2023-11-14T22:13:19.0000005Z + 1s",
])("SQL's time %s finds a truncated point", async (condition) => {
  const own = clientOf("truncated_sql");
  await own.write(["m v=1 1000000", "m v=2 1700000000000000500"], { precision: "ns" });
  await sql(`DELETE FROM root.truncated_sql WHERE time ${condition}`);
  expect(await own.rows("SELECT v FROM m")).toEqual([[1, 1]]);
});

it("warns if truncation extends a deletion to an earlier time", async () => {
  const own = clientOf("extended");
  await own.write(["m v=1 1", "m v=2 2", "m v=3 3"]);
  await remove("DELETE FROM m WHERE time > 2000500", own.database);
  const { text } = await own.ask("DELETE FROM m WHERE time >= 2000500");
  expect(text).toMatch(/"warning".*includes the time 2 ms.*UNDO DELETION \d+/);
  expect(await own.rows("SELECT v FROM m")).toEqual([[1, 1]]);
});

it("refuses a time that InfluxDB would read as nanoseconds in 1970", async () => {
  const own = clientOf("mistyped");
  await own.write("m v=1 1780028800000");
  for (const [time, advice] of [
    ["2026-12-28", "write the date as 2026-12-28. A date needs single quotes"],
    ["28/12/2026 + 1h", "write the date as 2026-12-28"],
    ["20261228", "write 2026-12-28"],
    ["2027", "write 2027-01-01"],
    ["1780028800", "looks like seconds"],
    ["1780028800000 + 1h", "looks like milliseconds"],
    ["(28-12-2026)", "write the date as 2026-12-28"],
    ["28.12", "write the date with the year first"],
    ["1780028800ms", "counts from 1970"],
    ["-7d", "counts from 1970"],
    ["7d", "counts from 1970"],
    ["0 AND time < now() - 30", "counts nanoseconds: add a unit"],
    ["0 AND time < now() - 30 * 86400 - 1h", "counts nanoseconds: add a unit"],
  ])
    expect((await own.ask(`DELETE FROM m WHERE time > ${time}`)).text).toContain(advice);
  for (const range of ["time < 7d", "time >= 1h AND time < 2h", "time > '2026-06-01' - 1"])
    await remove(`DELETE FROM m WHERE ${range}`, own.database);
  expect(await own.rows("SELECT v FROM m")).toHaveLength(1);
  await remove("DELETE FROM m WHERE time >= 1780028800s", own.database);
  expect(await own.rows("SELECT v FROM m")).toEqual([]);
});
