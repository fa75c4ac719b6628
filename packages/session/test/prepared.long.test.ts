import { assert } from "@ringtide/common";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/* A statement that is repeated keeps its tree and its plan. Nothing else may be kept with them. */

let at: Awaited<ReturnType<typeof backingUp>>;

type Client = Pick<typeof at, "rows">;

/** Runs a statement until every node has prepared it, and returns its rows, which must not change. */
async function repeated(sql: string, client: Client = at): Promise<readonly string[]> {
  const rows = await client.rows(sql);
  for (let run = 0; run < 12; run++) expect(await client.rows(sql), sql).toEqual(rows);
  return rows;
}

function sums(database: string, site: string, from = 0): string {
  return `SELECT sum(v) FROM root.${database}.** WHERE TAGS(site) = '${site}' AND time >= ${from} AND time < 20 GROUP BY time(10ms) ALIGN BY TAGS()`;
}

function load(database: string): Promise<void> {
  return at.sql(
    `INSERT INTO root.${database}.site:east.d(time, v) VALUES (1, 1), (11, 2)`,
    `INSERT INTO root.${database}.site:west.d(time, v) VALUES (2, 4), (12, 8)`,
  );
}

beforeAll(async () => {
  at = await backingUp({ nodes: 3 });
  await at.cluster.run(2000);
});

it("answers for its own times and tag values, and sees new rows and devices", async () => {
  await load("values");
  expect(await repeated(sums("values", "east"))).toEqual(["0 1", "10 2"]);
  expect(await at.rows(sums("values", "west"))).toEqual(["0 4", "10 8"]);
  expect(await at.rows(sums("values", "west", 10))).toEqual(["10 8"]);
  await at.sql("INSERT INTO root.values.site:west.e(time, v) VALUES (13, 16)");
  expect(await at.rows(sums("values", "west", 10))).toEqual(["10 24"]);
});

it("keeps its own LIMIT, interval and pattern, and reads the clock", async () => {
  await load("shapes");
  const select = "SELECT v FROM root.shapes.** WHERE";
  expect(await repeated(`${select} time > 0 LIMIT 1 ALIGN BY TAGS()`)).toEqual(["1 1"]);
  expect(await repeated(`${select} time > 0 LIMIT 2 ALIGN BY TAGS()`)).toEqual(["1 1", "2 4"]);
  expect(await repeated(`${select} TAGS(site) LIKE 'e%' ALIGN BY TAGS()`)).toEqual(["1 1", "11 2"]);
  expect(await repeated(`${select} TAGS(site) LIKE 'w%' ALIGN BY TAGS()`)).toEqual(["12 8", "2 4"]);
  await repeated(sums("shapes", "east"));
  expect(await repeated(sums("shapes", "east").replace("10ms", "20ms"))).toEqual(["0 3"]);
  await at.sql("INSERT INTO root.shapes.d(v) VALUES (5)");
  for (const condition of ["time > now() - 1m", "(time > now() - 1m OR v < 0)"]) {
    await at.sql("DELETE FROM root.shapes.d.v WHERE time > 0", "INSERT INTO root.shapes.d(v) VALUES (5)");
    const recent = `SELECT count(v) FROM root.shapes.d WHERE ${condition}`;
    expect(await repeated(recent)).toEqual(["1"]);
    await at.cluster.run(61_000);
    expect(await at.rows(recent)).toEqual(["0"]);
  }
});

it("reads dates in the zone of each session", async () => {
  await at.sql("INSERT INTO root.zones.d(time, v) VALUES (2020-01-01T23:00:00Z, 1)");
  const count = "SELECT count(v) FROM root.zones.d WHERE time >= 2020-01-02";
  expect(await repeated(count, await at.connect(at.cluster, { zone: "UTC" }))).toEqual(["0"]);
  expect(await repeated(count, await at.connect(at.cluster, { zone: "+02:00" }))).toEqual(["1"]);
});

it("follows ALTER, and a series that returns with another type", async () => {
  await load("altered");
  expect(await repeated(sums("altered", "north"))).toEqual([]);
  await at.sql(
    "INSERT INTO root.altered.d(time, v) VALUES (1, 32)",
    "ALTER TIMESERIES root.altered.d.v ADD TAGS site=north",
  );
  expect(await repeated(sums("altered", "north"))).toEqual(["0 32", "10 "]);
  await at.sql("ALTER TIMESERIES root.altered.d.v SET site=south");
  expect(await at.rows(sums("altered", "north"))).toEqual([]);
  const values = "SELECT v FROM root.altered.d WHERE time > 0";
  expect(await repeated(values)).toEqual(["1 32"]);
  await at.sql("DELETE TIMESERIES root.altered.d.v", "INSERT INTO root.altered.d(time, v) VALUES (2, 'text')");
  expect(await at.rows(values)).toEqual(["2 text"]);
});

it("follows a new, a changed and a removed TTL", async () => {
  await at.sql("INSERT INTO root.expiring.d(time, v) VALUES (now() - 2h, 1), (now(), 2)");
  const sum = "SELECT sum(v) FROM root.expiring.d WHERE time > 0";
  expect(await repeated(sum)).toEqual(["3"]);
  await at.sql("SET TTL TO root.expiring 3h");
  expect(await repeated(sum)).toEqual(["3"]);
  await at.sql("SET TTL TO root.expiring 1h");
  expect(await at.rows(sum)).toEqual(["2"]);
  await at.sql("SET TTL TO root.expiring.d 3h");
  expect(await at.rows(sum)).toEqual(["3"]);
  await at.sql("UNSET TTL TO root.expiring.d");
  expect(await at.rows(sum)).toEqual(["2"]);
});

it("finds the fields of each device, although the previous query had the same columns", async () => {
  await at.sql(
    "INSERT INTO root.kinds.site:east.a(time, v, w) VALUES (1, 1, 2)",
    "INSERT INTO root.kinds.site:west.a(time, w) VALUES (1, 4)",
    "INSERT INTO root.kinds.site:west.b(time, v) VALUES (1, 8)",
  );
  const both = (site: string): string => sums("kinds", site).replace("sum(v)", "sum(v), sum(w)");
  expect(await repeated(both("east"))).toEqual(["0 1 2", "10  "]);
  expect(await repeated(both("west"))).toEqual(["0 8 4", "10  "]);
  expect(await at.rows(both("east"))).toEqual(["0 1 2", "10  "]);
});

it("resolves needless quotes on every run", async () => {
  await at.sql("INSERT INTO root.quotes.d(time, v) VALUES (1, 1)");
  const sum = 'SELECT sum(v) FROM root.quotes."d" WHERE time > 0';
  expect(await repeated(sum)).toEqual(["1"]);
});

it("looks up again where its windows begin and its values end", async () => {
  await at.sql("INSERT INTO root.open.d(time, v) VALUES (1000, 1), (3000, 1)");
  const windows = "SELECT count(v) FROM root.open.d WHERE time < 4000 GROUP BY time(1s)";
  const duration = "SELECT duration_if(v > 0) FROM root.open.d";
  expect(await repeated(windows)).toEqual(["1000 1", "2000 0", "3000 1"]);
  expect(await repeated(duration)).toEqual(["2"]);
  await at.sql("INSERT INTO root.open.d(time, v) VALUES (0, 1), (9000, 1)");
  expect(await at.rows(windows)).toEqual(["0 1", "1000 1", "2000 0", "3000 1"]);
  expect(await at.rows(duration)).toEqual(["9"]);
});

it.each([0, 1, 2])(
  "is not answered at strong by node %i once it is cut off, although it may have led",
  async (position) => {
    await at.sql("INSERT INTO root.leaders.d(time, v) VALUES (1, 1)");
    await at.cluster.run(10_000);
    const { name, node } = at.cluster.node(position);
    assert(node !== undefined, "the node runs");
    const countRows = async (consistency: "strong" | "weak"): Promise<number> => {
      const sql = "SELECT v FROM root.leaders.d WHERE time > 0";
      const { signal } = new AbortController();
      const request = { sql, statementId: 1, numbering: undefined, timeoutMs: 200, consistency, signal };
      const result = await node.sessions.execute(node.sessions.ownSession(), request);
      assert(result.kind === "rows", "a query has rows");
      return (await Array.fromAsync(result.rows.batches)).reduce((rows, batch) => rows + batch.rows, 0);
    };
    for (let run = 0; run < 4; run++) expect(await at.during(countRows("strong"))).toBe(1);
    const { network } = at.cluster.world;
    const others = at.cluster.nodes.map((one) => one.name).filter((other) => other !== name);
    network.partition([name], others);
    onTestFinished(() => network.healAll());
    expect(await refusal(at.during(countRows("strong")))).toMatch(/^CONSISTENCY_UNAVAILABLE/);
    expect(await at.during(countRows("weak"))).toBe(1);
  },
);

it("shows each user what that user may read now", async () => {
  await load("guarded");
  const grant = "USER jo PRIVILEGES READ_TIMESERIES ON root.guarded.site:east";
  await at.sql("CREATE USER jo 'a long password'", `GRANT ${grant}`);
  const jo = await at.connect(at.cluster, { user: "jo", password: "a long password" });
  expect(await repeated(sums("guarded", "west"))).toEqual(["0 4", "10 8"]);
  expect(await repeated(sums("guarded", "west"), jo)).toEqual([]);
  expect(await repeated(sums("guarded", "east"), jo)).toEqual(["0 1", "10 2"]);
  await at.sql(`REVOKE ${grant}`);
  expect(await refusal(jo.rows(sums("guarded", "east")))).toMatch(/^NO_PERMISSION/);
});
