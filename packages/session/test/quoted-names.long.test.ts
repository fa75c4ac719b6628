import { assert, saltOf } from "@ringtide/common";
import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/* Quotes do not change which names a wildcard matches, nor whether a name is a series. */

let at: Awaited<ReturnType<typeof backingUp>>;
let session: Awaited<ReturnType<typeof at.cluster.connect>>["session"];

const execute = (sql: string) => at.during(session.execute(sql));
const valuesOf = async (sql: string) =>
  (await at.during((await execute(sql)).toArray())).map(({ values }) => values.map(String).join(" "));

const loadFans = (database: string) =>
  at.sql(
    `INSERT INTO ${database}.Fan1(time, rpm) VALUES (1, 1)`,
    `INSERT INTO ${database}."Fan 2"(time, rpm, "rpm max") VALUES (1, 2, 20)`,
    `INSERT INTO ${database}."Pump 2"(time, rpm) VALUES (1, 4)`,
  );

beforeAll(async () => {
  at = await backingUp({ nodes: 1 });
  await at.cluster.run(2000);
  ({ session } = await at.during(at.cluster.connect({ zone: "UTC" })));
  await loadFans("root.hall");
  await at.sql(
    `INSERT INTO root.plant.d(time, n, "t in", "t out", "is mode", "set mode") VALUES (1, 1, 5, 3, 'a b', 'a b'), (2, 4, 2, 3, 'a b', 'c')`,
    `INSERT INTO root.both."d"(time, "n", n, m) VALUES (1, 1, 2, 3)`,
    `INSERT INTO root.tagged."host:10.0.0.7"(time, n) VALUES (1, 7)`,
  );
});

describe("a wildcard within a name", () => {
  it.each([
    ["SELECT rpm FROM root.hall.Fan*", ["2 1"]],
    ["SELECT rpm FROM root.hall.*2", ["2 4"]],
    ["SELECT rpm* FROM root.hall.F*2 ALIGN BY DEVICE", ['root.hall."Fan 2" 20 2']],
    ["SELECT sum(rpm) FROM root.hall.Fan* ALIGN BY TAGS()", ["3"]],
    ["SELECT n FROM root.tagged.host:*", ["7"]],
    ["COUNT TIMESERIES root.hall.Fan*", ["3"]],
    ["COUNT DEVICES root.hall.Fan*", ["2"]],
  ])("matches quoted names: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
  });

  it("deletes what its preview counts, and an undo respects a later deletion", async () => {
    await loadFans("root.gone");
    const left = () => valuesOf("SELECT sum(rpm) FROM root.gone.* ALIGN BY TAGS()");
    expect(await valuesOf("EXPLAIN DELETE FROM root.gone.Fan*.rpm")).toEqual(["2 2 2 true"]);
    await at.sql("DELETE FROM root.gone.Fan*.rpm");
    expect(await left()).toEqual(["4"]);
    await at.sql("DELETE FROM root.gone.F*2.rpm", "UNDO DELETION 1");
    expect(await left()).toEqual(["5"]);
    await at.sql(`ALTER TIMESERIES root.gone."Pump 2".rpm UPSERT ALIAS=speed`, "DELETE TIMESERIES root.gone.P*.speed");
    expect(await left()).toEqual(["1"]);
  });

  it("drops the databases that its preview counts", async () => {
    for (const name of ["Site1", '"Site 2"', '"Old Site"'])
      await at.sql(`INSERT INTO root.${name}.d(time, n) VALUES (1, 1)`);
    expect(await valuesOf("EXPLAIN DROP DATABASE root.Site*")).toEqual(["2 2 2 true"]);
    await at.sql("DROP DATABASE root.Site*");
    expect(await valuesOf("SELECT n FROM root.*Site*.d ALIGN BY DEVICE")).toEqual(['root."Old Site".d 1']);
  });

  it.each(["GRANT USER root PRIVILEGES READ_TIMESERIES ON root.hall.Fan*", "SET TTL TO root.hall.Fan* 1d"])(
    "cannot be stored in a grant or a TTL: %s",
    async (sql) => expect(await refusal(at.sql(sql))).toMatch(/^PATH_INVALID/),
  );
});

describe("a name in backquotes", () => {
  it.each([
    ["SELECT n FROM root.plant.d WHERE `t in` > `t out`", ["1"]],
    ['SELECT n FROM root.plant."d" WHERE `t in` > `t out`', ["1"]],
    ["SELECT n FROM root.plant.d WHERE `is mode` != `set mode`", ["4"]],
    ['SELECT n FROM root.plant.d WHERE "t in" > `t out`', ["1"]],
    ["SELECT n FROM root.plant.d WHERE n > `t out`", ["4"]],
    ["SELECT n FROM root.plant.d WHERE `t out` > n", ["1"]],
    ["SELECT n FROM root.plant.d WHERE locf(`t in`) > `t out`", ["1"]],
    ["SELECT n FROM root.plant.d WHERE n BETWEEN 0 AND `t in`", ["1"]],
    ["SELECT `t in` BETWEEN 4 AND 6 FROM root.plant.d", ["true", "false"]],
    ["SELECT CASE `set mode` WHEN `is mode` THEN `t in` ELSE `t out` END FROM root.plant.d", ["5", "3"]],
    ["SELECT count(`is mode` = `set mode`), count(`is mode` = 'c') FROM root.plant.d", ["2 2"]],
    ["SELECT concat(`is mode`, `set mode`) FROM root.plant.d", ["a ba b", "a bc"]],
    ["SELECT n FROM (SELECT * FROM root.plant.d) WHERE n > `t out`", ["4"]],
    ["SELECT n FROM (SELECT n, 5 - n AS `the rest` FROM root.plant.d) WHERE n > `the rest`", ["4"]],
    ["SELECT m FROM (SELECT max(n) AS m, count(n) FROM root.plant.d ALIGN BY DEVICE) WHERE m > `count(n)`", ["4"]],
  ])("is a series: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
  });

  it.each([
    ["SELECT n FROM root.plant.d WHERE `set mode` IN (`a b`)", ["1"]],
    ["SELECT n FROM root.plant.d WHERE lower(`set mode`) IN (`a b`)", ["1"]],
    ["SELECT n FROM root.tagged.* WHERE TAGS(host) = `10.0.0.7`", ["7"]],
    ["SELECT n FROM root.plant.d WHERE time > `1970-01-01 00:00:00.001`", ["4"]],
  ])("stays a text where only a constant makes sense: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
  });

  it.each([
    ["SELECT n AS `my n` FROM root.plant.d ORDER BY `my n` DESC", ["4", "1"]],
    [
      'SELECT max(n) AS "top" FROM root.plant.d GROUP BY ([1, 3), 1ms) HAVING "top" > 0 ORDER BY "top" DESC',
      ["4", "1"],
    ],
    ["SELECT n > 2 AS `is high`, count(n) FROM root.plant.d GROUP BY `is high`", ["false 1", "true 1"]],
  ])("finds an alias: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
  });
});

describe("a quoted name of both an alias and something else", () => {
  it.each([
    ['SELECT n AS "t in" FROM root.plant.d ORDER BY "t in"', ["4", "1"]],
    ["SELECT n AS `t in` FROM root.plant.* ORDER BY `t in`", ["4", "1"]],
    ['SELECT n AS "t in" FROM (SELECT * FROM root.plant.d) ORDER BY "t in"', ["4", "1"]],
    ['SELECT v AS w FROM (SELECT n AS v, -n AS w FROM root.plant.d) ORDER BY "w"', ["4", "1"]],
    ['SELECT -n AS n FROM (SELECT * FROM root.plant.d) ORDER BY "n"', ["-1", "-4"]],
    ['SELECT n AS "t in", count(n) FROM root.plant.d GROUP BY n, "t in" ORDER BY 1', ["5 1 1", "2 4 1"]],
  ])("means the series or column, with a note: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
    expect((await execute(sql)).notes.join()).toContain("rename the alias");
  });

  it("means the key of a group", async () => {
    const grouped = 'SELECT max(n) AS "t in" FROM root.plant.d GROUP BY "t in"';
    expect(await valuesOf(`${grouped} ORDER BY "t in"`)).toEqual(["2 4", "5 1"]);
    expect(await valuesOf(`${grouped} HAVING "t in" > 3`)).toEqual(["5 1"]);
  });

  it("means the alias if a subquery does not select the series", async () => {
    const sql = 'SELECT n AS "t in" FROM (SELECT n FROM root.plant.d) ORDER BY "t in" DESC';
    expect(await valuesOf(sql)).toEqual(["4", "1"]);
  });
});

describe("INTO with targets by position, and none for a quoted name", () => {
  const FANS = { Fan1: 1, '"Fan 2"': 2, Fan3: 3 };
  const FROM = "FROM root.hall.Fan*";

  it("writes the other series, and says so", async () => {
    const { notes } = await execute(`SELECT rpm INTO root.copy.d(one) ${FROM}`);
    expect(notes.join()).toContain('root.hall."Fan 2".rpm');
    await execute(`SELECT rpm INTO root.copy.d(a, b) ${FROM}`);
    expect(await valuesOf("SELECT one, a, b FROM root.copy.d")).toEqual(["1 2 1"]);
    expect(await refusal(execute(`SELECT rpm INTO root.copy.d(a, b, c) ${FROM}`))).toContain("for 2 columns");
  });

  it("reads no series that the user may not read", async () => {
    await loadFans("root.barn");
    await at.sql(
      "INSERT INTO root.barn.Fan1(time, secret) VALUES (1, 7)",
      "INSERT INTO root.barns.d(time, one) VALUES (1, 0)",
      "CREATE USER eve 'secret'",
      'GRANT READ ON root.barn.Fan1.rpm, root.barn."Fan 2".rpm TO USER eve',
      "GRANT WRITE ON root.barns.** TO USER eve",
    );
    const eve = await at.connect(at.cluster, { user: "eve", password: "secret" });
    await eve.sql("SELECT * INTO root.barns.d(one) FROM root.barn.Fan*");
    expect(await valuesOf("SELECT * FROM root.barns.d")).toEqual(["1"]);
  });

  it("keeps the sources of a continuous query that 0.5.0 stored", async () => {
    const old = await backingUp({ nodes: 1 });
    const writeAndRun = async (fans: Readonly<Record<string, number>>): Promise<void> => {
      const now = Math.floor(EPOCH_MS + old.cluster.world.nowMs);
      for (const [fan, rpm] of Object.entries(fans))
        await old.sql(`INSERT INTO root.hall.${fan}(time, rpm, "rpm max") VALUES (${now}, ${rpm}, 9)`);
      await old.cluster.run(15_000);
    };
    await writeAndRun(FANS);
    for (const fan of Object.keys(FANS)) await old.sql(`ALTER TIMESERIES root.hall.${fan}.rpm UPSERT ALIAS=speed`);
    const queries = [
      [`max(rpm) INTO root.q0.d(a, b) ${FROM} GROUP BY time(2s)`, "1 3"],
      [`max(speed) INTO root.q1.d(a, b) ${FROM} WHERE rpm != 2 GROUP BY time(2s)`, "1 3"],
      [`max(rpm) INTO root.q2.a(x), root.q2.b(x) ${FROM} WHERE "rpm max" > 0 GROUP BY time(2s) ALIGN BY DEVICE`, "1 3"],
      [`max(rpm*) INTO root.q3.d(a, b) ${FROM} GROUP BY time(2s)`, "1 3"],
      [`max(rpm) INTO root.q4.d(a, b) ${FROM} GROUP BY time(2s), LEVEL = 2`, "1 3"],
      // These have a target for the quoted device.
      [`sum(rpm) INTO root.q5.d(a) ${FROM} GROUP BY time(2s), LEVEL = 1`, "6"],
      [`max(rpm) INTO root.q6.::(a) ${FROM} GROUP BY time(2s)`, "2 1 3"],
    ];
    const front = old.cluster.node(0).node?.cluster;
    assert(front !== undefined, "the node runs");
    const salt = saltOf(front.metaState.access.credentialOf("root") ?? "");
    for (const [n, [body]] of queries.entries()) {
      const sql = `CREATE CQ q${n} BEGIN SELECT ${body} END`;
      const created = String(front.time.nowTicks());
      // That release did not set `ignoresQuotes`.
      const order = { name: `q${n}`, sql, dialect: "ringtide", zone: "UTC", user: "root", created };
      await old.during(front.coordinator.writeMeta(undefined, { kind: "createContinuousQuery", order, salt }));
    }
    await writeAndRun(FANS);
    for (const [n, [body, values]] of queries.entries())
      expect.soft(await old.rows(`SELECT max(*) FROM root.q${n}.*`), body).toEqual([values]);
    expect((await old.rows("SHOW CONTINUOUS QUERIES"))[0]).toContain('root.hall."Fan 2".rpm');

    // With one device less, the quoted one must not take a position.
    await old.sql("DELETE TIMESERIES root.hall.Fan3.*");
    await writeAndRun({ Fan1: 1, '"Fan 2"': 2 });
    expect(await old.rows("SELECT max(a), min(b) FROM root.q0.d")).toEqual(["1 3"]);
  });

  it("never gives the target of a quoted device to another one in a new continuous query", async () => {
    await loadFans("root.shed");
    await at.sql(
      "CREATE CQ shed BEGIN SELECT max(rpm) INTO root.sheds.d(two, one) FROM root.shed.Fan* GROUP BY time(2s) END",
    );
    for (const count of [2, 3]) {
      const now = Math.floor(EPOCH_MS + at.cluster.world.nowMs);
      for (const [fan, rpm] of Object.entries(FANS).slice(0, count))
        await at.sql(`INSERT INTO root.shed.${fan}(time, rpm) VALUES (${now}, ${rpm})`);
      await at.cluster.run(15_000);
      expect(await valuesOf("SELECT one, two FROM root.sheds.d")).toEqual(["1 2"]);
    }
    await at.sql("DROP CQ shed");
  });
});

describe("backquotes around a text that names no series", () => {
  it.each([
    ["SELECT n FROM root.plant.d WHERE `set mode` = `a b`", ["1"]],
    ["SELECT count(n) FROM root.plant.* WHERE `set mode` != `a b` ALIGN BY TAGS()", ["1"]],
    ["SELECT CASE WHEN n > 2 THEN `too high` ELSE 'ok' END FROM root.plant.d", ["ok", "too high"]],
    ["SELECT max(n) FROM root.plant.d HAVING first_value(`set mode`) = `a b`", ["4"]],
    ["SELECT n FROM (SELECT n, `set mode` AS m FROM root.plant.d) WHERE m = `a b`", ["1"]],
  ])("keep it a text, with a note: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
    expect((await execute(sql)).notes.join()).toContain("single quotes");
  });

  it("do not reveal a series that the user may not read", async () => {
    await at.sql("CREATE USER bob 'secret'", 'GRANT USER bob PRIVILEGES READ_TIMESERIES ON root.plant.d."is mode"');
    const bob = await at.connect(at.cluster, { user: "bob", password: "secret" });
    for (const name of ["`set mode`", "`no mode`"])
      expect(await bob.rows(`SELECT "is mode" FROM root.plant.d WHERE "is mode" != ${name}`)).toHaveLength(2);
  });

  it("keep in alerts and continuous queries the meaning that they had at creation", async () => {
    const alerts = {
      text: "last_value(state) = `tool change`",
      held: "duration_if(state = `tool change`) > 0",
      named: "duration_if(state = `set state`) > 0",
    };
    await at.sql(`INSERT INTO root.mill.d(time, n, state, "set state") VALUES (1, 1, 'on', 'off')`);
    for (const [name, when] of Object.entries(alerts))
      await at.sql(`CREATE ALERT is_${name} ON root.mill.* WHEN ${when} OVER 1m EVERY 2s NOTIFY ops`);
    for (const [name, other] of Object.entries({ of_text: "`tool change`", of_series: "`set state`" }))
      await at.sql(
        `CREATE CQ ${name} BEGIN SELECT max(n) INTO root.milled.d(${name}) FROM root.mill.d WHERE state = ${other} GROUP BY time(2s) END`,
      );
    const now = Math.floor(EPOCH_MS + at.cluster.world.nowMs);
    await at.sql(
      `INSERT INTO root.mill.d(time, n, state, "set state", "tool change") VALUES (${now}, 9, 'tool change', 'tool change', 'no')`,
    );
    await at.cluster.run(15_000);
    expect(await valuesOf("SELECT of_text, of_series FROM root.milled.d")).toEqual(["9 9"]);
    const firing = await valuesOf("SHOW FIRING ALERTS");
    expect(firing).toEqual(Object.keys(alerts).map(() => expect.stringContaining("root.mill.d")));
    await at.sql(...Object.keys(alerts).map((name) => `DROP ALERT is_${name}`));
  });
});

describe("needless double quotes", () => {
  it.each([
    ['SELECT "n" FROM root."plant"."d" WHERE "n" > 1', ["4"]],
    ['SELECT sum("rpm") FROM root."hall"."Fan 2"', ["2"]],
    ['SELECT sum("rpm") FROM root.hall.* ALIGN BY TAGS()', ["7"]],
    ['SELECT max("n") FROM (SELECT "n" FROM root.plant.* ALIGN BY DEVICE)', ["4"]],
    ['SELECT max("n") FROM (SELECT "n" FROM root.plant.d)', ["4"]],
    ['COUNT TIMESERIES root.hall."Fan1"', ["1"]],
    ['SELECT "n", n, "m" FROM root.both."d"', ["1 2 3"]],
  ])("find a name, unless one was stored with them: %s", async (sql, expected) => {
    expect(await valuesOf(sql)).toEqual(expected);
  });

  it("give access to no other series, and delete none", async () => {
    await at.sql("CREATE USER ann 'secret'", 'GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.plant.d."n"');
    const ann = await at.connect(at.cluster, { user: "ann", password: "secret" });
    expect(await refusal(ann.rows('SELECT "n" FROM root.plant.d'))).toMatch(/^PATH_NOT_FOUND/);
    await at.sql("GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.plant");
    expect(await refusal(at.sql('DELETE TIMESERIES root.plant.d."n"'))).toMatch(/^PATH_NOT_FOUND/);
    expect(await ann.rows('SELECT "n" FROM root.plant.d')).toHaveLength(2);
  });

  it("work in chains of continuous queries, and in alerts", async () => {
    await at.sql("CREATE CQ a BEGIN SELECT max(n) INTO root.first.d(n) FROM root.live.* GROUP BY time(2s) END");
    const { notes } = await execute(
      'CREATE CQ b BEGIN SELECT max("n") INTO root.second.d(::) FROM root."first".d GROUP BY time(2s) END',
    );
    expect(notes.join()).toContain("wait until continuous query a");
    await at.sql(
      `INSERT INTO root.live.hall:a(time, n) VALUES (${Math.floor(EPOCH_MS + at.cluster.world.nowMs)}, 9)`,
      'CREATE ALERT high ON root."live".* BY TAGS(hall) WHEN max("n") > 5 OVER 1m EVERY 2s NOTIFY ops',
    );
    await at.cluster.run(15_000);
    expect(await valuesOf("SELECT n FROM root.second.d")).toEqual(["9"]);
    expect(await valuesOf("SHOW FIRING ALERTS")).toHaveLength(1);
  });
});

describe("double quotes in the place of a text", () => {
  it("are refused if a series has that name", async () => {
    const error = await refusal(execute('SELECT n FROM root.plant.d WHERE "is mode" = "set mode"'));
    expect(error).toContain("write 'set mode' for the text, or `set mode` for the series");
    expect(await refusal(valuesOf('SELECT n FROM root.plant.d WHERE "t in" > "t out"'))).toContain("`t out`");
    for (const condition of ['"is mode" = "a b"', `"set mode" != 'set mode'`])
      expect((await execute(`SELECT n FROM root.plant.d WHERE ${condition}`)).notes).toEqual([]);
  });
});
