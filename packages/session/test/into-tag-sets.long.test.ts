import { EPOCH_MS } from "@ringtide/testkit";
import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

async function running(seed = 1) {
  const at = await backingUp({ nodes: 1, seed });
  await at.cluster.run(2000);
  const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
  const execute = (sql: string) => at.during(session.execute(sql));
  /** Returns one text for each point below a path: its series without that path, its time and its value. */
  const points = async (below: string) => {
    const result = await execute(`SELECT * FROM ${below}`);
    const names = result.columns.map(({ name }) => name.slice(below.length + 1));
    const rows = await at.during(result.toArray());
    const texts = rows.flatMap(({ time, values }) =>
      values.flatMap((value, i) => (value === null ? [] : `${names[i]} ${time} ${String(value)}`)),
    );
    return texts.sort();
  };
  return { ...at, execute, points, nowMs: () => Math.floor(EPOCH_MS + at.cluster.world.nowMs) };
}

describe("SELECT INTO with ALIGN BY TAGS", () => {
  let at: Awaited<ReturnType<typeof running>>;
  const FROM = "FROM root.raw.cpu, root.raw.cpu.**";
  const WINDOWS = `${FROM} WHERE time >= 0 AND time < 40 GROUP BY time(10ms)`;

  beforeAll(async () => {
    at = await running();
    await at.sql(
      "INSERT INTO root.raw.cpu.core:0.dc:eu.host:a(time, idle, busy) VALUES (1, 10, 1), (31, 30, NULL)",
      "INSERT INTO root.raw.cpu.core:1.dc:eu.host:a(time, idle, heat) VALUES (1, 20, 70)",
      `INSERT INTO root.raw.cpu."host:10.0.0.7"(time, idle) VALUES (12, 5)`,
      "INSERT INTO root.raw.cpu(time, idle) VALUES (2, 7)",
    );
  });

  it("writes the devices of line protocol: tags sorted by key, without missing ones, and no empty windows", async () => {
    const into = `SELECT avg(idle), count(idle) INTO root.sorted.cpu.every:10ms(idle, n) ${WINDOWS} ALIGN BY TAGS(host, dc)`;
    expect(await at.rows(into)).toEqual([
      "avg(idle) root.sorted.cpu.dc:*.every:10ms.host:*.idle 4 3",
      "count(idle) root.sorted.cpu.dc:*.every:10ms.host:*.n 4 3",
    ]);
    expect(await at.points("root.sorted.cpu")).toEqual([
      "dc:eu.every:10ms.host:a.idle 0 15",
      "dc:eu.every:10ms.host:a.idle 30 30",
      "dc:eu.every:10ms.host:a.n 0 2",
      "dc:eu.every:10ms.host:a.n 30 1",
      `every:10ms."host:10.0.0.7".idle 10 5`,
      `every:10ms."host:10.0.0.7".n 10 1`,
      "every:10ms.idle 0 7",
      "every:10ms.n 0 1",
    ]);
  });

  it("copies the names of measurements with ::, and writes every window with FILL", async () => {
    await at.sql(`SELECT max_value(*) INTO root.names.cpu(::) ${WINDOWS} ALIGN BY TAGS()`);
    expect(await at.points("root.names.cpu")).toEqual([
      "busy 0 1",
      "heat 0 70",
      "idle 0 20",
      "idle 10 5",
      "idle 30 30",
    ]);
    await at.sql(`SELECT sum(idle) INTO root.filled.cpu(::) ${WINDOWS} FILL(0) ALIGN BY TAGS()`);
    expect(await at.points("root.filled.cpu")).toEqual(["idle 0 37", "idle 10 5", "idle 20 0", "idle 30 30"]);
  });

  it("joins plain rows of one time, unless a value would replace another", async () => {
    await at.sql(`SELECT busy, heat INTO root.plain.cpu(::) ${FROM} ORDER BY TIME DESC ALIGN BY TAGS(host)`);
    expect(await at.points("root.plain.cpu")).toEqual(["host:a.busy 1 1", "host:a.heat 1 70"]);
    await expect(at.sql(`SELECT idle INTO root.plain.cpu(::) ${FROM} ALIGN BY TAGS(host)`)).rejects.toMatchObject({
      code: "SQL_SEMANTIC",
      message: expect.stringContaining("several values for root.plain.cpu.host:a.idle at 1970-01-01T00:00:00.001"),
    });
  });

  it("reads everything first if it writes to its own source", async () => {
    await at.sql("INSERT INTO root.own.m.host:a(time, v) VALUES (1, 1), (2, 2)");
    await at.sql("SELECT v + 1 INTO root.own.m(v) FROM root.own.m.** ALIGN BY TAGS(host)");
    expect(await at.points("root.own.m")).toEqual(["host:a.v 1 2", "host:a.v 2 3"]);
  });

  it("widens numbers to the type of a target, and refuses other types", async () => {
    await at.sql("CREATE TIMESERIES root.types.cpu.host:a.n DOUBLE", "CREATE TIMESERIES root.types.cpu.host:a.t TEXT");
    await at.sql(`SELECT CAST(count(idle) AS INT32) INTO root.types.cpu(n) ${WINDOWS} ALIGN BY TAGS(host)`);
    expect(await at.points("root.types.cpu")).toContain("host:a.n 0 2");
    const text = at.sql(`SELECT count(idle) INTO root.types.cpu(t) ${WINDOWS} ALIGN BY TAGS(host)`);
    await expect(text).rejects.toMatchObject({ code: "TYPE_MISMATCH" });
  });

  it("points out a key that no device has", async () => {
    const { notes } = await at.execute(`SELECT avg(idle) INTO root.typo.cpu(idle) ${WINDOWS} ALIGN BY TAGS(hostt)`);
    expect(notes.join()).toContain("none has a tag hostt, did you mean host?");
  });

  it("names a target whose path is too long", async () => {
    await at.sql(`INSERT INTO root.long.m.host:${"x".repeat(16_360)}(time, v) VALUES (1, 1)`);
    const into = at.sql("SELECT v INTO root.a_longer_name.m(v) FROM root.long.m.** ALIGN BY TAGS(host)");
    await expect(into).rejects.toMatchObject({
      code: "PATH_INVALID",
      message: expect.stringMatching(/root\.a_longer_name\.m\.host:x+\.\.\.x+\.v has 16388 characters/),
    });
  });

  it("needs the privilege on all possible targets before it writes", async () => {
    await at.sql(
      "CREATE USER ann 'secret'",
      "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.raw.cpu.core:1",
      "GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.hers.cpu.idle",
    );
    const ann = await at.connect(at.cluster, { user: "ann", password: "secret" });
    const into = "SELECT sum(idle) INTO root.hers.cpu(idle) FROM root.raw.cpu.** ALIGN BY TAGS(host)";
    await expect(ann.sql(into)).rejects.toThrow(/INSERT_TIMESERIES on root\.hers\.cpu$/);
    await at.sql("GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.hers.cpu");
    await ann.sql(into);
    expect(await at.points("root.hers.cpu")).toEqual(["host:a.idle 0 20"]);
  });

  it.each([
    ["avg(idle) INTO root.x.::(idle)", "ALIGN BY TAGS(host)", "no path from which to fill other placeholders"],
    ["avg(idle) INTO root.x.cpu.idle", "ALIGN BY TAGS(host)", "takes one device"],
    ["avg(idle) INTO root.x.a(idle), root.x.b(idle)", "ALIGN BY TAGS(host)", "takes one device"],
    ["avg(idle) INTO root.x.cpu.host:all(idle)", "ALIGN BY TAGS(host)", "adds a tag with that key"],
    ["avg(idle) INTO root.x.cpu(a, b)", "ALIGN BY TAGS(host)", "names 2 measurements for 1 columns"],
    ["avg(idle), sum(idle) INTO root.x.cpu(::)", "ALIGN BY TAGS(host)", "names root.x.cpu.host:*.idle twice"],
  ])("refuses SELECT %s … %s", async (start, end, text) => {
    await expect(at.sql(`SELECT ${start} FROM root.raw.cpu.** ${end}`)).rejects.toThrow(text);
  });
});

describe("a continuous query with ALIGN BY TAGS", () => {
  const ITEMS = ["sum(v)", "count(v) * 2", "median(v)", "difference(max_value(v))", "difference(count(v))"].concat(
    "moving_average(sum(v), 3)",
    "derivative(min(v), 1s)",
  );
  const select = (item: string, target: string, source: string, rest: string) =>
    `SELECT ${item} INTO root.${target}.m(v) FROM root.${source}.m.** ${rest} ALIGN BY TAGS(host)`;

  it.each(seeds(amount(1, 20)))("writes what one SELECT INTO writes, also in a chain: seed %i", async (seed) => {
    const random = new SeededRandom(seed);
    const at = await running(seed);
    const [fromMs, toMs] = [EPOCH_MS + 8000, EPOCH_MS + 32_000];
    for (const device of ["core:0.host:a", "core:1.host:a", "core:0.host:b", "core:0"]) {
      const rows: string[] = [];
      for (let time = EPOCH_MS - 20_000; time < toMs; time += random.pick([250, 500, 1000, 7000]))
        rows.push(`(${time}, ${random.below(9)})`);
      await at.sql(`INSERT INTO root.raw.m.${device}(time, v) VALUES ${rows.join()}`);
    }
    await at.sql(`INSERT INTO root.raw.m.host:new(time, v) VALUES (${fromMs + 3000}, 1), (${fromMs + 15_000}, 4)`);
    const queries = [
      ...ITEMS.map((item) => ({ item, source: "raw", windows: "GROUP BY time(1s)" })),
      { item: "sum(v)", source: "q0", windows: "GROUP BY time(4s)" },
    ];
    for (const [n, { item, source, windows }] of queries.entries())
      await at.sql(`CREATE CQ q${n} RESAMPLE EVERY 2s BEGIN ${select(item, `q${n}`, source, windows)} END`);
    await at.cluster.run(toMs + 5000 - at.nowMs());
    const isDue = (point: string) => Number(point.split(" ")[1]) >= fromMs && Number(point.split(" ")[1]) < toMs;
    for (const [n, { item, source, windows }] of queries.entries()) {
      await at.sql(select(item, `whole${n}`, source, `WHERE time >= ${EPOCH_MS - 20_000} ${windows}`));
      const whole = (await at.points(`root.whole${n}.m`)).filter(isDue);
      expect(whole.length, item).toBeGreaterThan(5);
      expect.soft((await at.points(`root.q${n}.m`)).filter(isDue), item).toEqual(whole);
    }
  });

  it("keeps its results when their source rows expire", async () => {
    const at = await running();
    const rows = Array.from({ length: 120 }, (_, i) => `(${EPOCH_MS + 250 * i}, 1)`);
    await at.sql(`INSERT INTO root.raw.m.host:a(time, v) VALUES ${rows.join()}`, "SET TTL TO root.raw 5300ms");
    await at.sql(`CREATE CQ n RESAMPLE FOR 10s BEGIN ${select("count(v)", "n", "raw", "GROUP BY time(1s)")} END`);
    await at.cluster.run(15_000);
    const counts = (await at.points("root.n.m")).map((point) => point.split(" ")[2]);
    expect(counts).toEqual(counts.map(() => "4"));
    expect(counts.length).toBeGreaterThan(12);
  });

  it("describes its targets, and warns of what its runs cannot compute", async () => {
    const at = await running();
    await at.sql("INSERT INTO root.raw.m.host:a(time, v) VALUES (1, 1)");
    const create = async (item: string, target: string, rest: string) => {
      const { notes } = await at.execute(`CREATE CQ q BEGIN ${select(item, target, "raw", rest)} END`);
      await at.sql("DROP CQ q");
      return notes.join("\n");
    };
    expect(await create("sum(v)", "q", "GROUP BY time(1h) FILL(0)")).toMatch(/^warning: .*fill when reading/);
    expect(await create("cumulative_sum(sum(v))", "q", "GROUP BY time(1h)")).toMatch(/^warning: .*cumulative_sum/);
    expect(await create("sum(v)", "raw", "GROUP BY time(1h)")).toMatch(/^warning: .*reads what it writes/);
    const notes = await create("sum(v)", "q", "GROUP BY (1h, 15m)");
    expect(notes).toContain("for each tag set: root.q.m.host:*.v");
  });

  it.each([
    ["Europe/Berlin", "", "time(6h)", "would differ"],
    ["Europe/Berlin", "", "(6h)", "would differ"],
    ["Australia/Sydney", "", "time(2h)", "would differ"],
    ["Australia/Lord_Howe", "", "time(1h)", "would differ"],
    ["UTC", "RESAMPLE EVERY 1h FOR 90m", "time(1h)", "would differ"],
    ["UTC", "", "time(8h, 6h)", "is ambiguous"],
    ["UTC", "RESAMPLE BOUNDARY 2018-01-01", "time(1h, 15m)", "is ambiguous"],
    ["UTC", "", "(1h, 15m)", "no error"],
    ["UTC", "WITH LOCAL TIME", "time(8h, 6h)", "no error"],
    ["Europe/Berlin", "WITH LOCAL TIME", "time(6h)", "no error"],
    ["Europe/Berlin", "RESAMPLE BOUNDARY 2018-01-01", "time(6h)", "no error"],
    ["Asia/Kolkata", "", "time(6h)", "no error"],
    ["UTC", "", "time(7h)", "no error"],
    ...["15m", "1h", "1d", "2d", "1w", "1mo", "5mo", "1y"].map((one) => [
      "Europe/Berlin",
      "",
      `time(${one})`,
      "no error",
    ]),
  ])("in %s with '%s', refuses the windows %s if a backfill has others", async (zone, clause, windows, outcome) => {
    const at = await running();
    const { session } = await at.during(at.cluster.connect({ zone }));
    const sql = `CREATE CQ q ${clause} BEGIN ${select("sum(v)", "q", "raw", `GROUP BY ${windows}`)} END`;
    expect(await refusal(at.during(session.execute(sql)))).toContain(outcome);
  });
});
