/* Reference series and OVER on three nodes: privileges, SELECT INTO and continuous queries. */

import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

const SUN = "root.weather.roof.sun";
let site: Awaited<ReturnType<typeof backingUp>>;

function pointsEvery(intervalMs: number): string {
  return Array.from(
    { length: 60_000 / intervalMs },
    (_, at) => `(${EPOCH_MS + at * intervalMs}, ${1 + ((at * at) % 7)})`,
  ).join();
}

beforeAll(async () => {
  site = await backingUp({ nodes: 3 });
  await site.cluster.run(2000);
  await site.sql(
    `INSERT INTO root.weather.roof(time, sun) VALUES ${pointsEvery(2700)}`,
    ...[300, 400, 700].map((ms) => `INSERT INTO root.pv.m.name:d${ms}(time, kw) VALUES ${pointsEvery(ms)}`),
  );
});

it("continuous queries and SELECT INTO store what one SELECT returns", async () => {
  const items = [
    "sum(kw) / sum(sum(kw)) OVER (PARTITION BY time)",
    `duration_if(kw > ${SUN})`,
    `difference(max(${SUN} * kw))`,
    `round(1000 * corr(kw, ${SUN} + kw))`,
    "moving_average(sum(coalesce(kw, 0)), 5s)",
  ];
  const queries = items.flatMap((item, at) => [
    { item, name: `devices${at}`, target: "m.::", alignment: "DEVICE" },
    { item, name: `sets${at}`, target: "m", alignment: "TAGS(name)" },
  ]);
  const source = `FROM root.pv.m.* WHERE ${SUN} > 1`;
  for (const { item, name, target, alignment } of queries)
    await site.sql(
      `CREATE CQ ${name} BEGIN SELECT ${item} INTO root.cq_${name}.${target}(x) ${source} GROUP BY time(2s) ALIGN BY ${alignment} END`,
    );
  const from = Math.ceil(EPOCH_MS + site.cluster.world.nowMs);
  await site.cluster.run(20_000);
  const within = `WHERE time >= ${from} AND time < ${from + 14_000} AND x IS NOT NULL`;
  for (const { name } of queries) await site.sql(`DROP CQ ${name}`);
  for (const { item, name, target, alignment } of queries) {
    const whole = `${source} GROUP BY ([${EPOCH_MS}, ${EPOCH_MS + 60_000}), 2s) ALIGN BY ${alignment}`;
    await site.sql(`SELECT ${item} INTO root.into_${name}.${target}(x) ${whole}`);
    const expected = await site.rows(`SELECT x FROM (SELECT ${item} AS x ${whole}) ${within}`);
    expect(expected.length, name).toBeGreaterThan(9);
    for (const database of [`cq_${name}`, `into_${name}`])
      expect
        .soft(await site.rows(`SELECT x FROM root.${database}.m.* ${within} ALIGN BY TAGS()`), database)
        .toEqual(expected);
  }
});

it("a run does not recompute rows from points of other devices or earlier times that have expired", async () => {
  await site.sql(
    "CREATE DATABASE root.brief WITH TTL=12000",
    ...["brief", "kept"].map((name) => `INSERT INTO root.${name}.d(time, kw) VALUES ${pointsEvery(500)}`),
  );
  const queries = [
    ["moving_average(sum(kw), 7s)", "root.brief.d"],
    ["sum(sum(kw)) OVER (PARTITION BY time)", "root.brief.d, root.pv.m.name:d300"],
    ["count(kw * root.brief.d.kw)", "root.pv.m.name:d300"],
  ];
  for (const [at, [item, paths]] of queries.entries())
    await site.sql(
      `CREATE CQ ttl${at} RESAMPLE FOR 16s BEGIN SELECT ${item} INTO root.ttl${at}.\${2}(x) FROM ${paths} GROUP BY time(2s) ALIGN BY DEVICE END`,
    );
  const from = Math.ceil(EPOCH_MS + site.cluster.world.nowMs);
  await site.cluster.run(22_000);
  const within = `WHERE time >= ${from} AND time < ${from + 16_000}`;
  for (const [at, [item, paths]] of queries.entries()) {
    await site.sql(`DROP CQ ttl${at}`);
    const whole = `SELECT ${item} AS x FROM ${paths} GROUP BY ([${EPOCH_MS}, ${EPOCH_MS + 60_000}), 2s) ALIGN BY DEVICE`;
    const expected = await site.rows(`SELECT x FROM (${whole.replace("brief", "kept")}) ${within}`);
    expect(expected.length).toBeGreaterThanOrEqual(8);
    expect.soft(await site.rows(`SELECT x FROM root.ttl${at}.* ${within} ALIGN BY TAGS()`), item).toEqual(expected);
  }
});

it("CREATE warns that each run has its own OVER, unless it is partitioned by time", async () => {
  const { session } = await site.during(site.cluster.connect());
  const notesOf = async (keys: string): Promise<string> => {
    const select = `SELECT sum(sum(kw)) OVER (${keys}) INTO root.totals.::(x) FROM root.pv.m.* GROUP BY time(1h) ALIGN BY DEVICE`;
    const { notes } = await site.during(session.execute(`CREATE CQ totals BEGIN ${select} END`));
    await site.sql("DROP CQ totals");
    return notes.join();
  };
  expect(await notesOf("")).toContain("PARTITION BY time");
  expect(await notesOf("PARTITION BY time")).not.toContain("PARTITION BY time");
});

it("a reference series needs its own privilege, and OVER sees only readable devices", async () => {
  const own = "root.pv.m.name:d300";
  const alert = `ON ${own} WHEN max(kw + ${SUN}) > 0 OVER 1h NOTIFY ops`;
  await site.sql(
    "CREATE USER ann 'secret'",
    `GRANT USER ann PRIVILEGES 'READ_TIMESERIES', 'INSERT_TIMESERIES', 'CREATE_TIMESERIES' ON ${own}`,
    "GRANT USER ann PRIVILEGES 'CREATE_CONTINUOUS_QUERY' ON root",
    `CREATE ALERT of_root ${alert}`,
  );
  const ann = await site.connect(site.cluster, { user: "ann", password: "secret" });
  const into = `SELECT avg(kw) INTO ${own}(x) FROM ${own} WHERE ${SUN} > 1 GROUP BY time(1h) ALIGN BY DEVICE`;
  const statements = [
    `SELECT kw FROM root.pv.m.* WHERE ${SUN} > 1 ALIGN BY DEVICE`,
    `SELECT * FROM (SELECT corr(kw, ${SUN}) FROM root.pv.m.* ALIGN BY TAGS(name))`,
    into,
    `CREATE CQ of_ann BEGIN ${into} END`,
    `CREATE ALERT alert_of_ann ${alert}`,
  ];
  for (const sql of statements) expect.soft(await refusal(ann.rows(sql)), sql).toMatch(/^NO_PERMISSION.*root.weather/);
  expect(await ann.rows("SHOW ALERTS")).toEqual([]);
  expect(await ann.rows("SELECT count(sum(kw)) OVER () FROM root.pv.m.* ALIGN BY DEVICE")).toEqual([`${own} 1`]);
  await site.sql(`GRANT USER ann PRIVILEGES 'READ_TIMESERIES' ON ${SUN}`);
  for (const sql of statements) await ann.rows(sql);
});
