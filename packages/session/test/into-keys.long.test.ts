import { tagNode } from "@ringtide/common";
import { EPOCH_MS } from "@ringtide/testkit";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/* INTO with GROUP BY TAGS, value groups and subqueries. What it writes is compared with the rows of the same SELECT. */

const DEVICES = ["hall:a.m1", "hall:a.m2", "hall:b.m3", "none.m4"];
const STATES = ["on", "off", "tool change", ""];

let at: Awaited<ReturnType<typeof backingUp>>;
let session: Awaited<ReturnType<typeof at.cluster.connect>>["session"];
let targets = 0;

const execute = (sql: string) => at.during(session.execute(sql));
const nowMs = (): number => Math.floor(EPOCH_MS + at.cluster.world.nowMs);

/** Writes a minute of rows. Each device is silent for a while, and reports its state rarely. */
async function load(database: string, startMs: number): Promise<void> {
  const random = new SeededRandom(SEED);
  for (const [number, device] of DEVICES.entries()) {
    const rows: string[] = [];
    for (let second = 0, kwh = 0; second < 60; second++) {
      if (second > 12 + 5 * number && second < 37 + 5 * number) continue;
      kwh += random.below(9);
      const state = second % 4 === 1 ? `'${STATES[random.below(STATES.length)]}'` : "NULL";
      rows.push(`(${startMs + 1000 * second}, ${kwh}, ${random.below(100)}, ${state})`);
    }
    await at.sql(`INSERT INTO ${database}.${device}(time, kwh, p, state) VALUES ${rows}`);
  }
}

async function stored(target: string): Promise<string[]> {
  const result = await execute(`SELECT * FROM ${target}`);
  const names = result.columns.map(({ name }) => name.slice(target.length + 1));
  return (await at.during(result.toArray()))
    .flatMap(({ time, values }) =>
      values.flatMap((value, i) => (value === null ? [] : `${names[i]} ${time} ${String(value)}`)),
    )
    .sort();
}

/** Returns the points for the rows of a SELECT whose value columns are named `x` and `y`. All others are keys. */
async function selected(sql: string): Promise<string[]> {
  const result = await execute(sql);
  const names = result.columns.map(({ name }) => name.split(".").at(-1) as string);
  const points = (await at.during(result.toArray())).flatMap(({ time, values }) => {
    const cells = new Map(values.flatMap((value, i) => (value === null ? [] : [[names[i] as string, String(value)]])));
    const keys = [...cells.keys()].filter((name) => !["Device", "x", "y"].includes(name)).sort();
    const tags = keys.map((key) => tagNode(key, cells.get(key) as string));
    const device = [cells.get("Device")?.split(".").slice(2).join(".") ?? "d", ...tags].join(".");
    return ["x", "y"].flatMap((name) => (cells.has(name) ? `${device}.${name} ${time ?? 0} ${cells.get(name)}` : []));
  });
  expect(points.length).toBeGreaterThan(1);
  return points.sort();
}

/** In a query, `$` stands for the database, `WHERE @` for the time range, and `INTO t` for the target database. */
function textsOf(query: string, database: string, range: string) {
  const target = `root.t${targets++}`;
  const text = `SELECT ${query}`.replace("$.", `${database}.`).replace("INTO t", `INTO ${target}`);
  const into = text.replace("@", range);
  return {
    target,
    into,
    select: into.replace(/INTO .*?\) /, ""),
    continuous: text.replace(/@ AND|WHERE @(?! AND)/, ""),
  };
}

const MEANS = "(SELECT avg(p) AS m FROM $.** WHERE @ GROUP BY time(5s) ALIGN BY DEVICE)";
const POSITIVE = "(SELECT kwh FROM $.** WHERE @ AND p > 20 ALIGN BY DEVICE)";

/** The runs of these queries add up to one SELECT. */
const EXACT = [
  "sum(p) AS x, count(p) AS y INTO t.d(x, y) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall)",
  "max(p) - min(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall) HAVING count(p) > 3",
  "difference(sum(p)) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall)",
  "max(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall) FILL(previous)",
  "max(p) * 2 AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall) FILL(previous)",
  "increase(kwh) AS x, state, duration(p) AS y INTO t.d(x, y) FROM $.none.m4 WHERE @ GROUP BY time(10s), state",
  "increase(kwh) AS x INTO t.::(x) FROM $.** WHERE @ GROUP BY time(10s), device, state",
  "sum(difference(p)) AS x INTO t.::(x) FROM $.** WHERE @ GROUP BY time(10s), device, state",
  "p > 50 AS busy, sum(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall), state, busy",
  "sum(p * 2) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall) HAVING count(p) > 0",
  "sum(difference(p)) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall) HAVING count(p) > 0",
  "sum(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), state, LEVEL = 2",
  `max(m) AS x INTO t.d(x) FROM ${MEANS} GROUP BY time(10s), LEVEL = 2`,
  `max(difference(m)) AS x INTO t.d(x) FROM ${MEANS} GROUP BY time(10s), LEVEL = 2`,
  "max(c) AS x INTO t.d(x) FROM (SELECT consumption(kwh) AS c FROM $.** WHERE @ GROUP BY time(5s) ALIGN BY DEVICE) WHERE c > 0 GROUP BY time(10s)",
  "sum(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(10s), state ALIGN BY TAGS()",
  `max(m) AS x, count(m) AS y INTO t.d(x, y) FROM ${MEANS} GROUP BY time(10s)`,
  `m * 2 AS x INTO t.::(x) FROM ${MEANS} WHERE m > 30 ALIGN BY DEVICE`,
  `difference(m) AS x, lag(m, 2) AS y INTO t.::(x, y) FROM ${MEANS} ALIGN BY DEVICE`,
  `max(difference(m)) AS x INTO t.d(x) FROM ${MEANS} GROUP BY time(10s)`,
  `increase(kwh) AS x INTO t.::(x) FROM ${POSITIVE} GROUP BY time(10s) HAVING increase(kwh) > 0 ALIGN BY DEVICE`,
  "sum(d) AS x INTO t.d(x) FROM (SELECT difference(kwh) AS d FROM $.** WHERE @ ALIGN BY DEVICE) GROUP BY time(10s)",
  `difference(top) AS x INTO t.d(x) FROM (SELECT max(m) AS top FROM ${MEANS} GROUP BY time(10s))`,
  "* INTO t.d(::) FROM (SELECT min(p) AS x, max(p) AS y FROM $.** WHERE @ GROUP BY time(10s), TAGS(hall)) ALIGN BY TAGS(hall)",
];

beforeAll(async () => {
  at = await backingUp({ nodes: 1 });
  await at.cluster.run(2000);
  ({ session } = await at.during(at.cluster.connect({ zone: "UTC" })));
  await load("root.raw", 0);
});

describe("SELECT INTO", () => {
  const RANGE = "time >= 0 AND time < 60000";

  it.each([
    ...EXACT,
    "sum(p) AS x INTO t.d(x) FROM $.** GROUP BY TAGS(hall)",
    "sum(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(1s), TAGS(hall) ORDER BY x DESC LIMIT 70",
    "sum(p) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(1s) ORDER BY x LIMIT 70 ALIGN BY TAGS(hall)",
    "lag(count(p)) AS x INTO t.d(x) FROM $.** WHERE @ GROUP BY time(5s) ALIGN BY TAGS(hall)",
    "count(p) AS x INTO t.::(x) FROM $.** WHERE @ GROUP BY device, state ORDER BY x",
    "state AS x, duration(p) AS y INTO t.::(x, y) FROM $.** WHERE @ GROUP BY device, EPISODE(state)",
    `max(m) AS x INTO t.::(x) FROM ${MEANS} GROUP BY device, EPISODE(m > 30)`,
    `kwh AS x INTO t.::(x) FROM ${POSITIVE} ORDER BY kwh DESC LIMIT 80 ALIGN BY DEVICE`,
    "sum(p) AS x, time_shift(sum(p), 10s) AS y INTO t.::(x, y) FROM $.** WHERE @ GROUP BY time(10s) ALIGN BY DEVICE",
  ])("writes what its SELECT returns: %s", async (query) => {
    const { target, into, select } = textsOf(query, "root.raw", RANGE);
    await at.sql(into);
    expect(await stored(target)).toEqual(await selected(select));
  });

  it.each([
    ["sum(p), max(kwh) INTO t.d(::) FROM $.hall:b.* GROUP BY TAGS(hall)", ["d.hall:b.kwh", "d.hall:b.p"]],
    ["sum(p) / 2 INTO t.d(::) FROM $.hall:b.* GROUP BY TAGS(hall)", ["d.hall:b.p"]],
    ["p >= 0 AS b, sum(kwh) INTO t.::(::) FROM $.none.m4 GROUP BY b", ["none.m4.b:true.kwh"]],
    [`p >= 0 AS b, sum(p) INTO t.\${2}(\${3}) FROM $.hall:b.* GROUP BY device, b`, ["b:true.hall:b.m3"]],
    ["CAST(p * 0 + 0.1 AS FLOAT) AS f, sum(p) INTO t.d(p) FROM $.none.m4 GROUP BY f", ['d."f:0.1".p']],
    ["* INTO t.::(::) FROM (SELECT max(p) FROM $.hall:a.*)", ["hall:a.m1.p", "hall:a.m2.p"]],
    ["* INTO t.d(::) FROM (SELECT max(p) AS `a.b` FROM $.none.m4)", ['d."a.b"']],
    [`sum(m) INTO t.\${2}(m) FROM ${MEANS} GROUP BY LEVEL = 2`, ["hall:a.m", "hall:b.m", "none.m"]],
    ["max(p) INTO t.::(p) FROM $.none.* WHERE @ GROUP BY TAGS(hall), EPISODE(p > 50)", ["none.m4.p"]],
    ["max(p) INTO t.::(p) FROM $.hall:b.* WHERE @ GROUP BY TAGS(hall), EPISODE(p > 50)", ["hall:b.m3.p"]],
    ["time_shift(p, 1s) INTO t.::(::) FROM $.none.* WHERE @", ["none.m4.p"]],
    ["sum(p) INTO t.::(p) FROM $.nothing.* GROUP BY device, state", []],
  ])("names its targets: %s", async (query, expected) => {
    const { target, into } = textsOf(query, "root.raw", RANGE);
    await at.sql(into);
    expect([...new Set((await stored(target)).map((point) => point.split(" ")[0]))]).toEqual(expected);
  });

  it.each([
    [`m INTO t.d(x) FROM ${MEANS}`, /several values for .*ALIGN BY DEVICE/],
    [`m INTO t.d(x) FROM ${MEANS} ORDER BY m`, /several values/],
    ["p INTO t.d(x) FROM $.** ORDER BY p ALIGN BY TAGS(hall)", /several values/],
    ["n INTO t.d(x) FROM (SELECT count(p) AS n FROM $.none.m4 GROUP BY state)", /several values/],
    [`m INTO t.d(x) FROM ${MEANS} ALIGN BY DEVICE`, /several devices.*::/],
    [`sum(p) INTO t.\${2}(x) FROM $.** GROUP BY device, state`, /several devices/],
    [`m INTO t.::(x) FROM ${MEANS}`, /no source device.*ALIGN BY DEVICE/],
    ["min(p), max(p) INTO t.::(::) FROM $.** GROUP BY device, state", /twice/],
    ["p > 5 AS state, sum(p) INTO t.d(x) FROM $.none.m4 GROUP BY 1, locf(state, 1h)", /two keys.*state/],
    [`state AS hall, sum(p) INTO t.\${2}(x) FROM $.hall:b.* GROUP BY device, state`, /already has the tag hall/],
    ["state, sum(p) INTO t.d(state, x) FROM $.none.m4 GROUP BY state", /2 measurements for 1 columns.*tags/],
    ["sum(p) INTO t.d(x) FROM $.none.m4 GROUP BY p > 5", /with AS/],
    ["DISTINCT state INTO t.d(x) FROM $.none.m4", /count\(/],
  ])("lets no row overwrite another, and says what to change: %s", async (query, message) => {
    const error = await refusal(at.sql(textsOf(query, "root.raw", RANGE).into));
    expect(error).toMatch(/^SQL_SEMANTIC/);
    expect(error).toMatch(message);
  });

  it("needs the privilege on targets that the data names", async () => {
    await at.sql("CREATE USER ann 'secret'", "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.raw");
    await at.sql("CREATE DATABASE root.own", "GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.own.none");
    const ann = await at.connect(at.cluster, { user: "ann", password: "secret" });
    const sql = "SELECT sum(p) INTO root.own.::(p) FROM root.raw.** GROUP BY device, state";
    expect(await refusal(ann.sql(sql))).toMatch(/^NO_PERMISSION/);
    expect(new Set((await stored("root.own")).map((point) => point.split(".")[0]))).toEqual(new Set(["none"]));
  });
});

describe("continuous queries", () => {
  const created = new Map<string, ReturnType<typeof textsOf> & { readonly notes: readonly string[] }>();
  let endMs = 0;

  beforeAll(async () => {
    await at.cluster.run(10_100 - (nowMs() % 10_000));
    const startMs = nowMs() - (nowMs() % 10_000);
    endMs = startMs + 60_000;
    await load("root.live", startMs);
    for (const query of EXACT) {
      const texts = textsOf(query, "root.live", `time >= ${startMs} AND time < ${endMs}`);
      const { notes } = await execute(`CREATE CQ q${targets} BEGIN ${texts.continuous} END`);
      created.set(query, { ...texts, notes });
    }
    await at.cluster.run(endMs + 3000 - nowMs());
  });

  it.each(EXACT)("write what one SELECT returns: %s", async (query) => {
    const { target = "", select = "", notes = [] } = created.get(query) ?? {};
    expect(notes.join("\n")).not.toMatch(/warning|fail|stalls/);
    const points = (await stored(target)).filter((point) => Number(point.split(" ").at(-2)) < endMs);
    expect(points).toEqual(await selected(select));
  });

  const create = (query: string, schedule = "") => {
    const { continuous } = textsOf(query, "root.live", "");
    return execute(`CREATE CQ q${targets} ${schedule} BEGIN ${continuous} END`);
  };

  it.each([
    [`duration(kwh) INTO t.d(x) FROM ${POSITIVE} GROUP BY time(1h)`, "", /warning.*holds the values of a subquery/],
    ["sum(p) INTO t.d(x) FROM (SELECT p FROM $.none.m4 LIMIT 5) GROUP BY time(1h)", "", /warning.*LIMIT/],
    [`max(m) INTO t.d(x) FROM ${MEANS}`, "RESAMPLE EVERY 1h", /warning.*without windows/],
    ["sum(p) INTO t.d(x) FROM (SELECT p FROM $.later) GROUP BY time(1h)", "", /matches no series now/],
  ])("say at CREATE where the runs may differ: %s", async (query, schedule, note) => {
    expect((await create(query, schedule)).notes.join("\n")).toMatch(note);
  });

  it.each([
    [`max(m) INTO t.d(x) FROM ${MEANS} GROUP BY time(12s)`, /whole windows of its subquery/],
    [`max(m) INTO t.d(x) FROM ${MEANS} GROUP BY time(10s, 1s)`, /whole windows of its subquery/],
    ["sum(p) INTO t.d(x) FROM (SELECT p FROM $.d WHERE time > 5) GROUP BY time(1h)", /cannot filter by time/],
    ["m INTO t.d(x) FROM (SELECT avg(p) AS m FROM $.d GROUP BY ([0, 9000), 1s))", /cannot have a range/],
    ["time_shift(avg(p), 1d) INTO t.d(x) FROM $.d GROUP BY time(1h)", /use lag/],
  ])("refuse what a run cannot compute: %s", async (query, message) => {
    expect(await refusal(create(query))).toMatch(message);
  });
});
