import { readFileSync } from "node:fs";
import { splitStatements } from "@ringtide/sql";
import { describe, expect, it } from "vitest";
import { EPOCH_MS } from "../src/index.ts";
import { create, running, summing } from "./support/continuous.ts";

const [HOUR, DAY] = [3_600_000, 86_400_000];

describe("a chain of continuous queries", () => {
  it("waits for the queries that write its sources on other nodes, and passes on their corrections", async () => {
    const at = await running({ nodes: 3 });
    await at.fill("root.raw.d", EPOCH_MS, 60);
    await at.sql(
      summing("ones", "raw", "1s", "RESAMPLE RANGE 9s, 1s"),
      summing("fours", "ones", "4s"),
      summing("newest", "ones", "1s", "TIMEOUT POLICY DISCARD"),
      summing("eights", "fours", "8s"),
    );
    await at.cluster.run(EPOCH_MS + 19_000 - at.nowMs());
    expect((await at.values("fours")).slice(-3)).toEqual([4, 4, 4]);
    expect((await at.values("newest")).length).toBeGreaterThan(5);
    await at.fill("root.raw.d", EPOCH_MS + 14_500, 1);
    await at.cluster.run(8000);
    expect((await at.values("eights")).slice(-2)).toEqual([9, 8]);
  });

  it("reports which query it waits for, and resumes when that one does", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 60);
    await at.sql("CREATE TIMESERIES root.a.d.v TEXT", "CREATE TIMESERIES root.b.d.v DOUBLE");
    await at.sql(summing("a", "raw", "2s"), summing("c", "b", "2s"));
    await at.sql(create("d", "SELECT count(v) INTO root.d.d(v) FROM root.a.d GROUP BY (2s)"));
    await at.cluster.run(5000);
    expect(await at.show()).toMatchObject([
      { state: "standing still" },
      { state: "active", "waits for": null },
      { state: "waiting", "waits for": "a" },
    ]);
    expect((await at.doctor())[0]).toMatch(/query a is stalled: .*; d waits for it/);
    await at.sql("DELETE TIMESERIES root.a.d.v");
    await at.cluster.run(10_000);
    expect(new Set(await at.values("d"))).toEqual(new Set([1]));
  });
});

describe("the runs of a continuous query", () => {
  it("read the point before their range, however far back it is, or say that they cannot", async () => {
    const at = await running();
    await at.sql(
      `INSERT INTO root.near.d(time, v) VALUES (${EPOCH_MS - HOUR}, 1), (${EPOCH_MS + 6000}, 4), (${EPOCH_MS + 8000}, 9)`,
      `INSERT INTO root.far.d(time, v) VALUES (1, 1), (${EPOCH_MS + 6000}, 4), (${EPOCH_MS + 8000}, 9)`,
      create("a", "SELECT difference(last_value(v)) INTO root.a.d(v) FROM root.near.d GROUP BY (2s)"),
      create("b", "SELECT difference(v) INTO root.b.d(v) FROM root.far.d", "RESAMPLE EVERY 2s"),
      create("c", "SELECT difference(last_value(v)) INTO root.c.d(v) FROM root.far.d GROUP BY (2s)"),
    );
    await at.cluster.run(15_000);
    expect([await at.values("a"), await at.values("b"), await at.values("c")]).toEqual([[3, 5], [3, 5], [5]]);
    expect((await at.show())[2]).toMatchObject({
      state: "active",
      "last error": expect.stringContaining("too far back"),
    });
  });

  it("write whole windows only", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS - 10_000, 60);
    await at.sql(summing("sliding", "raw", "4s, 1s"), summing("odd", "raw", "4s", "RESAMPLE EVERY 3s"));
    await at.cluster.run(15_000);
    for (const name of ["sliding", "odd"]) expect(new Set(await at.values(name))).toEqual(new Set([4]));
    expect(await at.rows("SELECT v FROM root.odd.d")).toContain(`${EPOCH_MS + 8000} 4`);
  });

  it("write the windows whose rows have expired during an outage", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 400, 250);
    await at.sql("SET TTL TO root.raw 7000", summing("sums", "raw", "2s", "RESAMPLE FOR 10s"));
    await at.sql(create("steps", "SELECT difference(sum(v)) INTO root.steps.d(v) FROM root.raw.d GROUP BY (2s)"));
    await at.cluster.run(15_000);
    await at.switchOff(20_000);
    expect(new Set(await at.values("sums"))).toEqual(new Set([8]));
    expect(new Set(await at.values("steps"))).toEqual(new Set([0]));
    expect((await at.values("sums")).length).toBeGreaterThanOrEqual(20);
    expect(await at.show()).toMatchObject([{ skipped: 0n }, { skipped: 0n }]);
  });

  it("count months from the 31st, and days from 02:30, from their boundary", async () => {
    const at = await running({ nodes: 1 }, "Europe/Berlin");
    await at.fill("root.raw.d", EPOCH_MS - 2 * DAY, 125 * 24, HOUR);
    await at.notes(summing("months", "raw", "1mo", "RESAMPLE BOUNDARY 2026-01-31T00:00:00"));
    await at.notes(summing("days", "raw", "1d", "RESAMPLE BOUNDARY 2026-03-27T02:30:00"));
    await at.switchOff(91 * DAY);
    expect(await at.values("months")).toEqual([31 * 24, 28 * 24, 31 * 24 - 1]);
    expect(await at.values("days")).toEqual([24, 24, 24, 23, 24, 24]);
  });
});

describe("CREATE CONTINUOUS QUERY", () => {
  const INEXACT = [
    ["SELECT v INTO root.t.a(v) FROM root.raw.d LIMIT 1", "", "LIMIT"],
    ["SELECT top_k(v, 'k'='1') INTO root.t.b(v) FROM root.raw.d", "", "top_k"],
    ["SELECT cumulative_sum(v) INTO root.t.b(v) FROM root.raw.d", "", "cumulative_sum"],
    ["SELECT sum(v) INTO root.t.c(v) FROM root.raw.d", "", "without windows"],
    ["SELECT sum(v) INTO root.t.d(v) FROM root.raw.d GROUP BY SESSION(1s)", "", "GROUP BY SESSION"],
    ["SELECT sum(v) INTO root.t.e(v) FROM root.raw.d GROUP BY (1s) FILL(linear)", "", "rows after the range"],
    ["SELECT v INTO root.t.f(v) FROM root.raw.d", "FOR 1s", "shorter than EVERY"],
    ["SELECT v INTO root.t.g(v) FROM root.raw.d", "RANGE 2s, 1s", "shorter than EVERY"],
    ["SELECT count(v) * 1 INTO root.t.h(v) FROM root.t.h* GROUP BY (1s)", "", "reads what it writes"],
  ] as const;

  it("warns of what no schedule can compute; such queries run, and doctor names them", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 60);
    await at.fill("root.t.h", 1, 1);
    for (const [number, [select, range, words]] of INEXACT.entries()) {
      const resample = `RESAMPLE EVERY 2s ${range}`;
      expect(await at.notes(create(`q${number}`, select, resample))).toMatch(new RegExp(`^warning: .*${words}`));
    }
    await at.cluster.run(5000);
    for (const row of await at.show()) expect(row["points"]).toBeGreaterThan(0);
    expect(await at.doctor()).toEqual(
      INEXACT.map(([, , words], number) =>
        expect.stringMatching(`^continuous-query-inexact: .* q${number} .*${words}`),
      ),
    );
  });

  it("warns of a cycle, which does not wait for itself", async () => {
    const at = await running();
    await at.sql("CREATE TIMESERIES root.c.d.v DOUBLE");
    const counting = (to: string, from: string) =>
      `SELECT count(v) * 1 INTO root.${to}.::(::) FROM root.${from}.** GROUP BY (1s)`;
    await at.sql(create("a", counting("a", "c")), create("b", counting("b", "a")));
    expect(await at.notes(create("c", counting("c", "b")))).toMatch(/^warning: .*reads what it writes/);
    await at.cluster.run(5000);
    expect((await at.values("c")).length).toBeGreaterThan(2);
    expect(await at.doctor()).toHaveLength(3);
  });

  it("says what the query matches; SHOW has the points, and doctor names a query that never writes", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 60);
    await at.fill("root.raw.e", EPOCH_MS, 60);
    const mean = (name: string, rest: string) =>
      at.notes(create(name, `SELECT avg(v) INTO root.${name}.::(::) FROM ${rest} GROUP BY (1s)`));
    expect(await mean("good", "root.raw.*")).toMatch(/reads 2 series and writes 2: root.good.d.v, root.good.e.v/);
    expect(await mean("misspelt", "root.rav.*")).toMatch(/matches no series.*did you mean root.raw\?/s);
    await mean("never", "root.raw.* WHERE v > 1");
    expect(await mean("unknown", "root.raw.f")).toMatch(/matches no series.*root.raw.f.v/s);
    expect(await at.notes(summing("twin", "good", "1s").replace("root.twin", "root.never"))).toMatch(
      /continuous query never may write to the same series/,
    );
    await at.sql("DROP CQ unknown", "DROP CQ twin");
    expect(await at.rows("SHOW TIMESERIES root.unknown")).toEqual([]);
    await at.cluster.run(5000);
    expect((await at.show()).map((row) => row["points"])).toEqual([2n, 0n, 0n]);
    expect(await at.doctor()).toEqual([
      expect.stringMatching(/^continuous-query-never-writes: .* misspelt matches no series/),
      expect.stringMatching(/^continuous-query-never-writes: .* never has written no point/),
    ]);
  });
});

describe("continuous queries and TTL", () => {
  it("CREATE and SET TTL say when a target expires with its source, or the source before it is read", async () => {
    const at = await running({ nodes: 1, flags: { default_ttl: `${DAY}` } });
    const beside = (name: string) => create(name, `SELECT avg(s) INTO ${name} FROM root.a.* GROUP BY (1h)`);
    const expires = (name: string) => new RegExp(`results of continuous query ${name} expire with its source`);
    expect(await at.notes(summing("new", "a", "1h"))).toMatch(expires("new"));
    await at.sql("DROP CQ new", "UNSET TTL TO root.a");
    expect(await at.notes(beside("early"))).not.toContain("expire");
    expect(await at.notes(`SET TTL TO root.a.d1 ${DAY}`)).toMatch(expires("early"));
    expect(await at.notes(beside("late"))).toMatch(expires("late"));
    expect(await at.notes(`ALTER DATABASE root.a WITH TTL=${DAY}`)).toMatch(expires("late"));
    expect(await at.notes(`CREATE DATABASE root.b WITH TTL=${DAY}`)).not.toContain("continuous");
    expect(await at.notes("SET TTL TO root.a 60000")).toMatch(/early may lose rows: the rows of root.a expire/);
    expect(await at.doctor()).toContainEqual(expect.stringMatching(/inexact: .*early may lose rows/));
  });

  it("a run stops waiting for a slow or failing query before its rows expire, and says so WITHOUT REPAIR", async () => {
    const at = await running();
    await at.fill("root.plant.d", EPOCH_MS, 60);
    await at.fill("root.mill.d", EPOCH_MS, 60);
    await at.sql("SET TTL TO root.plant 10s", "SET TTL TO root.mill 10s", "CREATE TIMESERIES root.mill.site.n TEXT");
    const counting = (name: string, to: string, windows: string) =>
      create(name, `SELECT count(s) INTO root.${to}.site(n) FROM root.a.d1 GROUP BY (${windows})`);
    const reading = (name: string, from: string, item: string) =>
      at.notes(create(name, `SELECT ${item} INTO root.${name}.\${2}(\${3}) FROM root.${from}.* GROUP BY (2s)`));
    await at.sql(counting("slow", "plant", "60s"), counting("broken", "mill", "2s"));
    const notes = [await reading("x", "plant", "sum(*)"), await reading("y", "mill", "count(*)")];
    await reading("z", "plant", "difference(sum(*))");
    await at.sql(...["x", "y", "z"].map((name) => `ALTER CQ ${name} WITHOUT REPAIR`));
    await at.cluster.run(EPOCH_MS + 30_000 - at.nowMs());
    const windows = (name: string) =>
      at.rows(`SELECT v FROM root.${name}.d* WHERE time >= ${EPOCH_MS + 6000} AND time < ${EPOCH_MS + 20_000}`);
    const all = (value: number) => Array.from({ length: 7 }, (_, i) => `${EPOCH_MS + 6000 + 2000 * i} ${value}`);
    expect([await windows("x"), await windows("y"), await windows("z")]).toEqual([all(2), all(2), all(0)]);
    const warned = { skipped: 0n, "last error": expect.stringMatching(/stopped waiting .* TTL/) };
    expect((await at.show()).slice(2)).toMatchObject([warned, warned, warned]);
    expect(notes[0]).toMatch(/query x may miss results .* up to 1m .* root.plant expire after 10s/);
    expect(notes[1]).not.toContain("may miss");
    expect(await at.doctor()).toContainEqual(expect.stringMatching(/inexact: .* x may miss results/));
  });

  it("a run waits although the rows that it only computes again have expired", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS - 10_000, 60);
    await at.sql("CREATE DATABASE root.ones WITH TTL=10s", summing("ones", "raw", "1s", "RESAMPLE RANGE 9s, 2s"));
    await at.sql(summing("twos", "ones", "2s", "RESAMPLE FOR 20s"));
    await at.cluster.run(10_000);
    expect((await at.show())[1]).toMatchObject({ points: expect.toSatisfy((n) => n > 0), "last error": null });
  });

  it("SHOW says when the results of a run are already expired at the target", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 60);
    await at.sql("CREATE DATABASE root.sums WITH TTL=1s", summing("sums", "raw", "2s"));
    await at.cluster.run(4000);
    expect((await at.show())[0]?.["last error"]).toMatch(/expired.*root.sums.d has a TTL of 1s/);
  });

  it("SET TTL names no path and no TTL of a query that the user may not see", async () => {
    const at = await running();
    await at.sql("CREATE DATABASE root.secret WITH TTL=1s", summing("secret", "a", "60s"));
    await at.sql("CREATE USER u 'password'", "GRANT USER u PRIVILEGES ALL ON root.a");
    const { session } = await at.during(at.cluster.connect({ user: "u", password: "password" }));
    const notes = async () => (await at.during(session.execute("SET TTL TO root.a 30d"))).notes.join("\n");
    expect(await notes()).not.toMatch(/secret|1s/);
    expect(await notes()).toContain("continuous query of another user");
    await at.sql("GRANT USER u PRIVILEGES MONITOR ON root");
    expect(await notes()).toMatch(/query secret expire .* after 1s because of the TTL of root.secret/);
  });

  it("the first example of the manual keeps raw rows for a week, and their means forever", async () => {
    const manual = readFileSync(new URL("../../../docs/continuous-queries.md", import.meta.url), "utf8");
    const at = await running({ nodes: 1, flags: { default_ttl: `${DAY}` } });
    const insert = (time: number, value: number) =>
      at.sql(`INSERT INTO root.raw.hall.d1(time, temperature) VALUES (${time}, ${value})`);
    for (const statement of splitStatements(/```sql\n(.*?)```/s.exec(manual)?.[1] ?? "").statements)
      expect(await at.notes(statement)).not.toContain("with its source");
    await insert(EPOCH_MS + 5000, 20);
    await at.switchOff(HOUR);
    await insert(EPOCH_MS + 6000, 22);
    await at.switchOff(HOUR);
    expect(await at.rows("SELECT temperature FROM root.raw.**")).toHaveLength(2);
    await at.switchOff(8 * DAY);
    expect(await at.rows("SELECT temperature FROM root.raw.**")).toEqual([]);
    expect(await at.rows("SELECT temperature FROM root.hourly.hall.d1")).toEqual([`${EPOCH_MS} 21`]);
  });
});
