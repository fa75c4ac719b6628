import type { Session } from "@ringtide/client";
import type { RoundReport } from "@ringtide/sync-client";
import { describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { EPOCH_MS, SeededRandom, type SimClusterOptions } from "../src/index.ts";
import { TwoClusters } from "../src/sim/sync/two-clusters.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const METRIC = "ringtide_expired_on_write_rows_total";

/** One node with a row of 1970 in each of root.a.d0 to root.a.d11. Its clock shows the first seconds of 2026. */
async function oneNode(flags: SimClusterOptions["flags"] = {}) {
  const at = await backingUp({ nodes: 1, flags });
  const { session } = await at.during(at.cluster.connect());
  const answer = async (sql: string, as: Session = session) => {
    const result = await at.during(as.execute(sql));
    await at.during(result.toArray());
    return result;
  };
  // The tests of UNDO DELETION cover its note.
  const notes = async (sql: string, as?: Session) =>
    (await answer(sql, as)).notes.filter((note) => !note.startsWith("to undo this")).join("\n");
  const metric = async () => {
    const text = (await at.cluster.node(0).machine.process?.metrics.render()) ?? "";
    return Number(new RegExp(`^${METRIC} (\\d+)$`, "m").exec(text)?.[1]);
  };
  return { ...at, session, answer, notes, metric };
}

describe("the answer to a change of a TTL", () => {
  it("names the time before which rows are hidden, in the zone of the session", async () => {
    const { notes, during, cluster } = await oneNode();
    const week = /^rows of root\.[ab] expire after 7d: those before 2025-12-25T00:00:\S+Z are hidden now[^\n]*$/;
    for (const start of ["SET TTL TO root.a ", "ALTER DATABASE root.a WITH TTL=", "CREATE DATABASE root.b WITH TTL="])
      expect(await notes(`${start}${7 * DAY_MS}`)).toMatch(week);
    const { session: inTokyo } = await during(cluster.connect({ zone: "Asia/Tokyo" }));
    expect(await notes("SET TTL TO root.a.d1 1h", inTokyo)).toMatch(/before 2026-01-01T08:00:\S+\+09:00/);
    for (const start of ["SET TTL TO root.a ", "ALTER DATABASE root.a WITH TTL=", "CREATE DATABASE root.x WITH TTL="])
      for (const number of [1, 30, 365, 3600, 86_400, 604_800, 2_592_000, 31_536_000])
        await expect(notes(`${start}${number}`)).rejects.toThrow(`write ${number}d, ${number}s or ${number}ms`);
    expect(await notes("SET TTL TO root.b 7ms")).toMatch(/expire after 7ms: /);
    expect(await notes(`SET TTL TO root.b ${EPOCH_MS + DAY_MS}`)).toContain("reaches back before 1970");
    expect(await notes("SET TTL TO root.b INF")).toBe("rows of root.b do not expire");
    expect(await notes("CREATE DATABASE root.c")).toBe("");
  });

  it("says when the TTL has no effect, and why", async () => {
    const { notes, sql } = await oneNode();
    expect(await notes("SET TTL TO root.a.d0.s 1000")).toMatch(
      /^this TTL has no effect: root.a.d0.s is a series[^\n]*$/,
    );
    expect(await notes("SET TTL TO root.a.d0.s.** 1d")).toContain("root.a.d0.s is a series");
    expect(await notes("SET TTL TO root.a.typo 1d")).toContain("there is no device at or below root.a.typo");
    expect(await notes("SET TTL TO root.typo.** 1d")).toContain("there is no device at or below root.typo");
    expect(await notes("SET TTL TO root.a.d1.** 1d")).toMatch(/no effect now: .* For that device, omit \.\*\*/);
    await sql("INSERT INTO root.b.hall.m1(time, s) VALUES (1, 1)", "SET TTL TO root.b.hall.m1 INF");
    for (const path of ["root.b", "root.b.hall", "root.b.hall.**"])
      expect(await notes(`SET TTL TO ${path} 1d`)).toMatch(
        /no effect now: every device below.*root.b.hall.m1 \(INF\)/s,
      );
    await sql("INSERT INTO root.b.hall.m2(time, s) VALUES (1, 1)");
    expect(await notes("SET TTL TO root.b.hall 1d")).toMatch(
      /^rows of root.b.hall expire .*\nthese paths keep their own TTL: root.b.hall.m1 \(INF\)$/,
    );
    expect(await notes("SET TTL TO root.** 30d")).not.toContain("no effect");
    expect(await notes("SET TTL TO root 2d")).toMatch(
      /^rows of root.a, root.b expire.*a TTL on root\.\*\* covers them/s,
    );
    expect(await notes("SET TTL TO root.** 30d")).toContain("every database below root has a TTL of its own");
  });

  it("says when default_ttl takes precedence, and when rows still expire after UNSET TTL", async () => {
    const { notes } = await oneNode({ default_ttl: String(DAY_MS) });
    expect(await notes(`SET TTL TO root.** ${30 * DAY_MS}`)).toContain("created later get default_ttl (1d)");
    expect(await notes("UNSET TTL TO root.a")).toMatch(
      /^under the TTL of root.\*\*, rows of root.a still expire after 30d/,
    );
    expect(await notes("UNSET TTL TO root.a.d0")).toMatch(/^root.a.d0 had no TTL of its own.*still expire/s);
    expect(await notes("UNSET TTL TO root.**")).toBe("rows of root.** do not expire");
  });

  it("does not tell a user which devices and series exist where he may not read", async () => {
    const { notes, sql, during, cluster } = await oneNode();
    await sql("CREATE USER keeper 'secret'", "GRANT USER keeper PRIVILEGES SET_STORAGE_GROUP ON root.a");
    const { session: keeper } = await during(cluster.connect({ user: "keeper", password: "secret" }));
    for (const path of ["root.a.d0", "root.a.d1.s", "root.a.typo"])
      expect(await notes(`SET TTL TO ${path} ${DAY_MS}`, keeper)).toMatch(/^rows of \S+ expire after 1d[^\n]*$/);
  });
});

it("UNSET TTL brings back flushed rows for expiry_interval_ms after a TTL was set too short", async () => {
  const { sql, rows, cluster } = await oneNode({ undo_hours: "0", expiry_interval_ms: "10000" });
  await sql("FLUSH");
  // However the expiry rounds are timed, one of these periods contains one.
  for (let period = 0; period < 2; period++) {
    await sql("SET TTL TO root.a 7ms");
    await cluster.run(9000);
    await sql("UNSET TTL TO root.a");
    expect(await rows()).toHaveLength(12);
  }
  await sql("SET TTL TO root.a.d0 INF", "SET TTL TO root.a 7ms");
  await cluster.run(25_000);
  await sql("UNSET TTL TO root.a.d0");
  await cluster.run(9000);
  await sql("UNSET TTL TO root.a");
  expect(await rows()).toEqual(["1 root.a.d0 1"]);
});

describe("rows that are already expired when they are written", () => {
  const tablet = (device: string, times: readonly number[]) => ({
    device,
    times,
    columns: [{ name: "s", type: "DOUBLE", values: times } as const],
  });

  it("are counted in the answer to every kind of insert, in the metric and in the log", async () => {
    const { sql, answer, session, during, metric, cluster, rows } = await oneNode();
    expect(await during(session.insert(tablet("root.a.d0", [2])))).toEqual({ affected: 1 });
    await sql(`SET TTL TO root.a ${DAY_MS}`, "SET TTL TO root.a.d1 INF", `SET TTL TO root.a.d2 ${HOUR_MS}`);
    const times = [EPOCH_MS - 2 * DAY_MS, EPOCH_MS - 2 * HOUR_MS, EPOCH_MS];
    const tablets = ["root.a.d0", "root.a.d1", "root.a.d2", "root.b.d"].map((device) => tablet(device, times));
    expect(await during(session.insert(tablets))).toEqual({ affected: 12, expired: 3 });
    expect(await rows("SELECT s FROM root.a.d0, root.a.d2 ALIGN BY DEVICE")).toHaveLength(3);
    expect(await during(session.insert(tablet("root.a.d0", [-5, 3, 4])))).toEqual({ affected: 3, expired: 3 });
    expect(await during(session.insert(tablet("root.a.d0", [3])))).toEqual({ affected: 1, expired: 1 });
    expect(await during(session.insert(tablet("root.a.d0", [EPOCH_MS])))).toEqual({ affected: 1 });

    const writer = session.writer({ onFailure: ({ error }) => expect.unreachable(error.message) });
    for (const time of times) await writer.write("root.a.d2", time, { s: 1 });
    await during(writer.close());
    expect(writer.counts).toMatchObject({ acknowledged: 3, expired: 2 });

    const inserted = await answer("INSERT INTO root.a.d0(time, s) VALUES (5, 1), (now() - 2d, 1), (now(), 1)");
    expect([inserted.affected, inserted.expired]).toEqual([3, 2]);
    expect(inserted.notes).toEqual([
      expect.stringMatching(/^2 rows were already expired.*root.a.d0 has a TTL of 1d, .* before 2025-12-31T00:00:/),
    ]);
    expect((await answer("INSERT INTO root.a.d0(s) VALUES (1)")).notes).toEqual([]);
    expect(await metric()).toBe(11);
    const logged = cluster.world.logs.lines.filter(({ message }) => message.includes("already expired"));
    expect(logged.map(({ fields }) => fields)).toMatchObject([{ rows: 3, device: "root.a.d0", ttl: "1d" }]);
  });

  it("are counted when the write itself creates the storage group, at any precision", async () => {
    const { answer, sql } = await oneNode({ default_ttl: String(DAY_MS), timestamp_precision: "ns" });
    await sql("UNSET TTL TO root.a");
    const { expired } = await answer("INSERT INTO root.new.d(time, s) VALUES (now() - 25h, 1), (now() - 23h, 1)");
    expect(expired).toBe(1);
  });

  it("are counted by SELECT INTO and by continuous queries", async () => {
    const { sql, answer, metric, cluster } = await oneNode();
    await sql("INSERT INTO root.a.d0(time, s) VALUES (now(), 2)", `CREATE DATABASE root.t WITH TTL=${HOUR_MS}`);
    const { expired, notes } = await answer("SELECT s INTO root.t.d(s) FROM root.a.d0");
    expect([expired, notes]).toEqual([
      1,
      [expect.stringMatching(/^1 row was already expired.*root.t.d has a TTL of 1h/)],
    ]);
    await sql(
      "SET TTL TO root.t 1ms",
      "CREATE CQ c BEGIN SELECT count(s) INTO root.t.c(n) FROM root.a.d0 GROUP BY (1s) END",
    );
    await cluster.run(4000);
    expect(await metric()).toBeGreaterThan(2);
  });

  it("are counted by the sync client when the target cluster has the TTL", async () => {
    const reports: RoundReport[] = [];
    const onRound = (report: RoundReport) => void reports.push(report);
    const both = new TwoClusters({
      seed: 1,
      random: new SeededRandom(1),
      isElastic: false,
      flags: {},
      changes: {},
      onRound,
    });
    await both.form();
    const run = (cluster: typeof both.source, sql: string) =>
      cluster.runFor(
        cluster.connect().then(({ session }) => session.execute(sql)),
        60_000,
      );
    await run(both.target, `SET TTL TO root.** ${DAY_MS}`);
    await run(both.source, "INSERT INTO root.a.d(time, s) VALUES (1, 1), (2, 1), (now(), 1)");
    both.startSenders();
    await both.world.scheduler.runUntil(() => reports.some(({ rows }) => rows > 0), both.world.nowMs + 60_000);
    expect(reports.filter(({ rows }) => rows > 0)).toMatchObject([{ rows: 3, expired: 2 }]);
  });
});
