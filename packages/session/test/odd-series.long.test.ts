import { MAX_PATH_LENGTH } from "@ringtide/common";
import { EPOCH_MS, type SimClusterOptions } from "@ringtide/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

async function running(options: Partial<SimClusterOptions> = { nodes: 1 }) {
  const at = await backingUp(options);
  await at.cluster.run(2000);
  const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
  return {
    ...at,
    answer: async (sql: string) => {
      const result = await at.during(session.execute(sql));
      const rows = await at.during(result.toArray());
      return {
        rows: rows.map(({ values }) => values.map(String).join(" ").replace("root.f.m.host:", "")),
        notes: result.notes,
      };
    },
    /** Writes one point to each series, and waits for the run that reads them. */
    send: async (points: Readonly<Record<string, string | number>>) => {
      const time = Math.floor(EPOCH_MS + at.cluster.world.nowMs) + 1000;
      for (const [path, value] of Object.entries(points))
        await at.sql(`INSERT INTO root.raw.m.${path.replace(/\.(\w+)$/, "(time, $1)")} VALUES (${time}, ${value})`);
      await at.cluster.run(3500);
    },
    /** The last value of each target. */
    written: async () =>
      (await at.rows("SELECT LAST * FROM root.results"))
        .map((row) => /root\.results\.(\S+ \S+)/.exec(row)?.[1]?.replace(/\.0$/, "") ?? row)
        .sort(),
    status: async () => (await at.rows("SHOW CQS")).join(),
    doctor: async () =>
      (await at.problems()).flatMap(({ problem, text }) => (/^continuous/.test(problem) ? `${problem}: ${text}` : [])),
  };
}

describe("a SELECT over series of mixed types", () => {
  let at: Awaited<ReturnType<typeof running>>;
  const select = (text: string) => at.answer(`SELECT ${text.replace("@", "FROM root.f.m.*")}`);

  beforeAll(async () => {
    at = await running({ nodes: 3 });
    await at.sql(
      "CREATE TIMESERIES root.f.m.host:a.v INT64",
      "INSERT INTO root.f.m.host:a(time, v, w) VALUES (1, 4, 5)",
      "INSERT INTO root.f.m.host:b(time, v, w) VALUES (1, 'n/a', 6)",
      "INSERT INTO root.f.m.host:c(time, v, w) VALUES (1, 1.5, 7)",
    );
  });

  it.each([
    ["avg(v) @", ["4 1.5"]],
    ["avg(*) @", ["4 5 6 1.5 7"]],
    ["avg(v) @ SLIMIT 2", ["4 1.5"]],
    ["avg(v) FROM root.f.m.host:a, root.f.m.host:b", ["4"]],
    ["v * 2 @", ["8 3"]],
    ["v @ WHERE v > 1", ["4 1.5"]],
    ["v @ ALIGN BY DEVICE", ["a 4", "c 1.5"]],
    ["* @ ALIGN BY DEVICE", ["a 4 5", "b null 6", "c 1.5 7"]],
    ["* FROM root.f WHERE v > 2 ALIGN BY DEVICE", ["a 4 5"]],
    ["v + w @ ALIGN BY DEVICE", ["a 9", "c 8.5"]],
    ["w @ WHERE v > 2 OR w = 6 ALIGN BY DEVICE", ["a 5", "b 6"]],
    ["w @ WHERE v < w ALIGN BY DEVICE", ["a 5", "c 7"]],
    ["count(w) @ WHERE v IN (4, 5) ALIGN BY DEVICE", ["a 1", "b 0", "c 0"]],
    ["max_value(v) @ WHERE time < 10 GROUP BY time(10ms) ALIGN BY DEVICE", ["a 4", "c 1.5"]],
    ["sum(w) @ HAVING avg(v) > 2 ALIGN BY DEVICE", ["a 5"]],
    ["max_value(v), last_value(v), sum(v) @ GROUP BY LEVEL = 1", ["4 4 5.5"]],
    ["max_value(v) @ GROUP BY TAGS(host)", ["a 4", "c 1.5"]],
    ["sum(w) @ WHERE v > 2 AND TAGS(host) != 'c' ALIGN BY TAGS()", ["5"]],
    ["avg(v), sum(w) @ ALIGN BY TAGS(host)", ["a 4 5", "b null 6", "c 1.5 7"]],
    ["v @ ALIGN BY TAGS(host)", ["a 4", "c 1.5"]],
    ["sum(v) INTO root.t.d(a, c) @", ["sum(a.v) root.t.d.a 1", "sum(c.v) root.t.d.c 1"]],
  ])("skips the text and says so: %s", async (text, rows) => {
    const notes = [expect.stringContaining("skipped 1 TEXT series (root.f.m.host:b.v): ")];
    expect(await select(text)).toEqual({ rows, notes });
  });

  it.each([
    ["v @", ["4 n/a 1.5"]],
    ["count(v), max_time(v) @ ALIGN BY TAGS()", ["3 1"]],
    ["v @ WHERE TAGS(host) != 'b' ALIGN BY DEVICE", ["a 4", "c 1.5"]],
  ])("skips nothing that it can read: %s", async (text, rows) => {
    expect(await select(text)).toEqual({ rows, notes: [] });
  });

  it.each([
    ["* @ WHERE v = 'n/a' ALIGN BY DEVICE", ["b 6 n/a"]],
    ["percentile(v, 50) @ GROUP BY LEVEL = 1", ["1.5"]],
  ])("skips numbers where it cannot use them: %s", async (text, rows) => {
    const notes = expect.arrayContaining([expect.stringContaining("skipped 1 INT64 series (root.f.m.host:a.v)")]);
    expect(await select(text)).toEqual({ rows, notes });
  });

  it.each(["avg(v) FROM root.f.m.host:b", "v @ WHERE w = 'x' ALIGN BY DEVICE"])(
    "fails if no series suits it: %s",
    async (text) => {
      expect(await refusal(select(text))).toMatch(/^(SQL_SEMANTIC|TYPE_MISMATCH)/);
    },
  );

  it("follows the majority, and counts the others across groups", async () => {
    for (let i = 0; i < 20; i++) await at.sql(`INSERT INTO root.g.d${i}(time, v) VALUES (1, ${i < 8 ? 1 : "'on'"})`);
    const { rows, notes } = await select("last_value(v) FROM root.g.* ALIGN BY DEVICE");
    expect(rows).toHaveLength(12);
    expect(notes).toEqual([expect.stringMatching(/^skipped 8 DOUBLE series \(root.g.d0.v.* more\)/)]);
  });

  it("names no series that the user may not read", async () => {
    await at.sql(
      "INSERT INTO root.h.own.a(time, v) VALUES (1, 1)",
      "INSERT INTO root.h.own.b(time, v) VALUES (1, 'x')",
      "INSERT INTO root.h.hidden(time, v) VALUES (1, 'x')",
      "CREATE USER ann 'secret'",
      "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.h.own",
    );
    const { session } = await at.during(at.cluster.connect({ user: "ann", password: "secret" }));
    const { notes } = await at.during(session.execute("SELECT avg(v) FROM root.h.**"));
    expect(notes[0]).toContain("skipped 1 TEXT series (root.h.own.b.v)");
  });
});

const create = (select: string) => `CREATE CQ q RESAMPLE EVERY 1s BEGIN SELECT ${select} END`;
const HOSTS = "FROM root.raw.m.** GROUP BY time(1s)";
const skips = (text: string) => [expect.stringMatching(`^continuous-query-skips-series: .*${text}`)];

describe.each([
  ["by series", `max_value(v) INTO root.results.::(::) ${HOSTS}`],
  ["by device", `max_value(v) INTO root.results.::(::) ${HOSTS} ALIGN BY DEVICE`],
  ["by tags", `max_value(v) INTO root.results.m(v) ${HOSTS} ALIGN BY TAGS(host)`],
])("a continuous query %s", (_, select) => {
  it("goes on when hosts send a float, a text or a long tag, or a target has another type", async () => {
    const at = await running();
    await at.sql("CREATE TIMESERIES root.raw.m.host:a.v INT64", create(select));
    await at.send({ "host:a.v": 1 });
    await at.send({ "host:a.v": 2, "host:b.v": 1.5 });
    expect(await at.written()).toEqual(["m.host:a.v 2", "m.host:b.v 1.5"]);
    expect(await at.doctor()).toEqual([]);

    await at.send({ "host:a.v": 3, "host:c.v": "'n/a'" });
    expect(await at.written()).toContain("m.host:a.v 3");
    expect(await at.status()).toMatch(/active .*skipped 1 TEXT series \(root.raw.m.host:c.v\)/);
    expect(await at.doctor()).toEqual(skips("host:c.v"));
    await at.sql("DELETE TIMESERIES root.raw.m.host:c.v");
    await at.send({});
    expect(await at.doctor()).toEqual([]);

    await at.send({ [`host:${"0".repeat(MAX_PATH_LENGTH - 20)}.v`]: 1 });
    await at.send({ "host:a.v": 4 });
    expect(await at.written()).toContain("m.host:a.v 4");
    expect(await at.doctor()).toEqual(skips("1 target series: PATH_INVALID"));

    await at.sql("CREATE TIMESERIES root.results.m.host:d.v BOOLEAN");
    await at.send({ "host:a.v": 5, "host:d.v": 1, "host:e.v": 6 });
    expect(await at.written()).toEqual(["m.host:a.v 5", "m.host:b.v 1.5", "m.host:e.v 6"]);
    expect(await at.doctor()).toEqual(skips("host:d.v is BOOLEAN"));
  });

  it("writes its existing targets at max_series", async () => {
    const at = await running({ nodes: 1, flags: { max_series: "200" } });
    await at.sql(create(select.replace("(v)", "(*)").replace("(v)", "(::)")));
    await at.send({ "host:a.v": 1 });
    // Only the tenant of the targets reaches the limit.
    const numbers = Array.from({ length: 199 }, (_, i) => i);
    await at.sql(`INSERT INTO root.results/full.d(time, ${numbers.map((i) => `s${i}`)}) VALUES (1, ${numbers})`);
    await at.send({ "host:a.v": 2, "host:a.w": 2, "host:b.v": 2 });
    expect(await at.written()).toEqual(["m.host:a.v 2"]);
    expect(await at.doctor()).toEqual(skips("2 target series: SERIES_LIMIT"));
  });
});

describe("a continuous query", () => {
  const [ONE, TWO] = ["FROM root.raw.m.a", "FROM root.raw.m.a, root.raw.m.b"];
  it.each([
    [`u, v INTO root.results.d(u, v) ${ONE}`, "a.u"],
    [`u + v, difference(v) * 2 INTO root.results.d(u, v) ${ONE}`, "a.u"],
    [`sum(u), sum(v) INTO root.results.d(u, v) ${ONE} GROUP BY (1s) FILL(previous)`, "a.u"],
    [`max_value(u), max_value(v) INTO root.results.d(u, v) ${ONE} GROUP BY (1s) FILL(2)`, "a.u"],
    [`median(u * 2), max_value(v) INTO root.results.d(u, v) ${ONE} GROUP BY (1s)`, "a.u"],
    [`v INTO root.results.d(v) ${ONE} WHERE u > 5 OR v > 0`, "a.u"],
    ["max_value(u), max_value(v) INTO root.results.d(u, v) FROM root.raw.m.* GROUP BY (1s), LEVEL = 1", "a.u"],
    [`sum(v) INTO root.results.d(u, v) ${TWO} GROUP BY (1s)`, "a.*"],
    [`v INTO root.results.c(v), root.results.d(v) ${TWO} ALIGN BY DEVICE`, "a.*"],
  ])("goes on without a named source: %s", async (select, gone) => {
    const at = await running();
    await at.send({ "a.u": 1, "a.v": 1, "b.v": 1 });
    await at.sql(create(select), `DELETE TIMESERIES root.raw.m.${gone}`);
    await at.send({ [gone === "a.u" ? "a.v" : "b.v"]: 2 });
    expect(await at.status()).toContain(" active ");
    expect(await at.written()).toEqual(["d.v 2"]);
  });

  it.each([
    `root.results.::(::) ${HOSTS}`,
    `root.results.::(::) ${HOSTS} ALIGN BY DEVICE`,
    `root.results.m(::) ${HOSTS} ALIGN BY TAGS(host)`,
  ])("notes a text among numbers, but no measurement that is always a text: avg(*) INTO %s", async (rest) => {
    const at = await running();
    await at.sql(create(`avg(*) INTO ${rest}`));
    await at.send({ "host:a.v": 1, "host:a.state": "'on'", "host:b.v": "'n/a'" });
    expect(await at.written()).toEqual(["m.host:a.v 1"]);
    const note = "skipped 1 TEXT series (root.raw.m.host:b.v)";
    expect(await at.status()).toContain(note);
    expect(JSON.stringify(await at.remarks())).toContain(note);
    expect(await at.doctor()).toEqual([]);
  });

  it.each([
    ["", true],
    ["ALIGN BY DEVICE", false],
  ])("gets a warning if a new host would stall it: %s", async (align, stalls) => {
    const at = await running();
    const { notes } = await at.answer(create(`sum(v), avg(v) INTO root.results.::(total, mean) ${HOSTS} ${align}`));
    expect(notes.join().includes("by position")).toBe(stalls);
    await at.send({ "a.v": 1, "b.v": 1 });
    expect((await at.status()).includes("standing still")).toBe(stalls);
  });

  it("has an empty column while its source has expired or is a text", async () => {
    const at = await running({ nodes: 1, flags: { expiry_interval_ms: "1000" } });
    await at.sql("CREATE DATABASE root.raw WITH TTL=6s, EXPIRE_SERIES=true");
    await at.sql(create("sum(a.v), sum(b.v) INTO root.results.d(a, b) FROM root.raw.m GROUP BY (1s)"));
    await at.send({ "a.v": 1, "b.v": 1 });
    for (let i = 0; i < 6; i++) await at.send({ "b.v": i });
    expect(await at.status()).toContain("no source series: sum(root.raw.m.a.v)");
    await at.send({ "a.v": "'n/a'", "b.v": 7 });
    expect(await at.written()).toEqual(["d.a 1", "d.b 7"]);
    expect(await at.doctor()).toEqual(skips("root.raw.m.a.v"));
  });

  it.each([
    ["v INTO root.results.m(v) FROM root.raw.m.** ALIGN BY TAGS(host)", "several values"],
    [`sum(v) INTO root.results.m.\${3}(v) ${HOSTS}`, "twice"],
  ])("skips only the host that gets a second device: %s", async (select, reason) => {
    const at = await running();
    await at.sql("CREATE TIMESERIES root.raw.m.host:a.v INT64", create(select));
    await at.send({ "host:a.v": 0 });
    await at.send({ "host:a.v": 1, "host:a.x:1.v": 1.5, "host:b.v": 2 });
    expect(await at.written(), await at.status()).toEqual(["m.host:a.v 0", "m.host:b.v 2"]);
    expect(await at.doctor()).toEqual(skips(reason));
  });

  it("without ALTER_TIMESERIES widens the targets that it has created, and skips fractions for declared ones", async () => {
    const at = await running();
    await at.sql(
      ...["raw.m.host:a", "raw.m.host:b", "results.m.host:a"].map(
        (device) => `CREATE TIMESERIES root.${device}.v INT64`,
      ),
      "CREATE USER ann 'secret'",
      "GRANT USER ann PRIVILEGES READ_TIMESERIES, INSERT_TIMESERIES, CREATE_CONTINUOUS_QUERY ON root.**",
    );
    const { session } = await at.during(at.cluster.connect({ user: "ann", password: "secret" }));
    await at.during(session.execute(create(`max_value(v) INTO root.results.m(v) ${HOSTS} ALIGN BY TAGS(host)`)));
    await at.send({ "host:a.v": 0, "host:b.v": 0 });
    await at.send({ "host:a.v": 1, "host:a.x:1.v": 1.5, "host:b.x:1.v": 2.5 });
    expect(await at.written(), await at.status()).toEqual(["m.host:a.v 0", "m.host:b.v 2.5"]);
    expect(await at.doctor()).toEqual(skips("has the value 1.5"));
  });

  it("skips a target that its group rejects, or that its creator may not write", async () => {
    const at = await running();
    await at.sql(
      // No storage group can be created for the other devices below root.results.
      "CREATE DATABASE root.results.m.a",
      "CREATE USER ann 'secret'",
      "GRANT USER ann PRIVILEGES CREATE_CONTINUOUS_QUERY, READ_TIMESERIES ON root",
      "GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.results.m.a",
      "GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.results.m.b",
    );
    const ann = await at.connect(at.cluster, { user: "ann", password: "secret" });
    await ann.sql(create(`sum(v) INTO root.results.::(::) ${HOSTS}`).replace("EVERY 1s", "FOR 9s"));
    // Each run then has rows for all targets.
    await ann.sql("ALTER CQ q WITHOUT REPAIR");
    await at.send({ "a.v": 1, "b.v": 1, "c.v": 1 });
    expect(await at.written()).toEqual(["m.a.v 1"]);
    expect(await at.doctor()).toEqual(skips("2 target series: NO_PERMISSION.*STORAGE_GROUP"));
  });
});
