import { operate } from "@ringtide/client";
import { assert, parseAddress } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { clientAddress, EPOCH_MS } from "../src/index.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const YEAR_MS = 365 * DAY_MS;
const TEN_YEARS_MS = 10 * YEAR_MS;
const COUNTING = "CREATE CQ c BEGIN SELECT count(s) INTO root.t.c(n) FROM root.raw.d GROUP BY (1s) END";

/** A simulated cluster whose clocks are off by `firstErrorMs` when it forms. */
async function site(nodes: number, flags: Record<string, string> = {}, firstErrorMs = 0) {
  const machine = () => ({ wallOffsetMs: firstErrorMs });
  const at = await backingUp({ nodes, machine, flags: { expiry_interval_ms: "2000", ...flags } });
  const { cluster, during, process } = at;
  await cluster.run(2000);
  const nowMs = () => Math.floor(EPOCH_MS + cluster.world.nowMs);
  const errors = new Map(cluster.nodes.map((node) => [node, firstErrorMs]));
  const setClocks = (errorMs: number, of = cluster.nodes) => {
    for (const node of of) {
      node.machine.jumpWall(errorMs - (errors.get(node) ?? 0));
      errors.set(node, errorMs);
    }
  };
  const boot = async (errorMs: number, wrong = cluster.nodes) => {
    for (const node of cluster.nodes) node.losePower();
    setClocks(errorMs, wrong);
    await cluster.form();
    await cluster.run(25_000);
  };
  const correct = async () => {
    setClocks(0);
    await cluster.run(10_000);
  };
  const confirm = (errorMs: number) => {
    const date = new Date(nowMs() + errorMs).toISOString().slice(0, 10);
    const address = parseAddress(clientAddress(cluster.node(0).name));
    return during(operate(address, { do: "confirmTime", date }, { net: process.net }));
  };
  const doubts = async () => (await at.problems()).filter(({ problem }) => problem === "time-untrusted");
  const areAllSure = () => cluster.nodes.every(({ node }) => node?.cluster.time.isSure);
  const times = async (sql: string) => (await at.rows(sql)).map((row) => Number(row.split(" ")[0]));
  return { ...at, nowMs, setClocks, boot, correct, confirm, doubts, areAllSure, times };
}

/** Has one row under a TTL of a week, and a deletion that can be undone. */
async function siteWithTtl(nodes: number) {
  const at = await site(nodes);
  await at.sql(
    `CREATE DATABASE root.raw WITH TTL = ${7 * DAY_MS}, EXPIRE_SERIES = true`,
    `INSERT INTO root.raw.d(time, s) VALUES (${at.nowMs()}, 1)`,
    "DELETE FROM root.a.d0.s WHERE time < 5",
    "FLUSH",
  );
  const kept = async () => ({
    rows: (await at.rows("SELECT s FROM root.raw.*")).length,
    deletions: (await at.rows("SHOW DELETIONS")).length,
  });
  return { ...at, kept };
}

/** Has counted the rows of one window under a TTL, with a query that recomputes the last five minutes. */
async function siteWithHistory(ttlMs: number) {
  const at = await site(1, { undo_hours: "0" });
  // Expiry deletes points only if they are a large part of their file.
  const rows = Array.from({ length: 1000 }, (_, i) => `(${EPOCH_MS + i}, ${Math.sin(i)})`);
  await at.sql(
    `INSERT INTO root.raw.d(time, s) VALUES ${rows.join()}`,
    "FLUSH",
    `SET TTL TO root.raw ${ttlMs}`,
    "CREATE CQ c RESAMPLE FOR 5m BEGIN SELECT count(s) INTO root.t.c(n) FROM root.raw.d GROUP BY (5s) END",
  );
  await at.cluster.run(10_000);
  const history = () => at.rows("SELECT n FROM root.t.c WHERE n > 0");
  expect(await history()).toHaveLength(1);
  return { ...at, history };
}

const ALL = { rows: 1, deletions: 1 };

describe("a boot with a wrong clock", () => {
  it.each([
    [1, 1],
    [1, 3],
    [3, 3],
  ])("destroys nothing when %i of %i nodes are ten years ahead, twice", async (wrong, nodes) => {
    const at = await siteWithTtl(nodes);
    for (let boots = 0; boots < 2; boots++) await at.boot(TEN_YEARS_MS, at.cluster.nodes.slice(0, wrong));
    const meanwhile = await at.kept();
    const doubts = await at.doubts();
    await at.correct();
    expect(await at.kept()).toEqual(ALL);
    expect(meanwhile).toEqual(ALL);
    expect(doubts).toMatchObject(wrong === nodes ? [{ advice: expect.stringContaining("confirm-time") }] : []);
    expect(await at.doubts()).toEqual([]);
    expect(at.areAllSure()).toBe(true);
  });

  it("is not trusted by a node that joins", async () => {
    const at = await siteWithTtl(1);
    await at.boot(TEN_YEARS_MS);
    const added = at.cluster.addNode();
    at.setClocks(TEN_YEARS_MS);
    added.renew({ replace: false });
    added.start();
    await at.cluster.run(70_000);
    expect(added.node?.cluster.time.isSure).toBe(false);
    expect(await at.kept()).toEqual(ALL);
  });

  it.each([
    ["1970", -EPOCH_MS],
    ["ten years", TEN_YEARS_MS],
  ])("in %s gives rows without a timestamp the last trusted time", async (_, errorMs) => {
    const at = await siteWithTtl(1);
    await at.boot(errorMs);
    await at.sql("INSERT INTO root.raw.e(s) VALUES (2)");
    await at.correct();
    expect(await at.rows("SELECT s FROM root.raw.e WHERE time > now() - 1h AND time <= now()")).toHaveLength(1);
  });

  it("leaves neither arrival times nor the last backup in the future", async () => {
    const at = await site(1);
    await at.boot(YEAR_MS);
    await at.sql("INSERT INTO root.raw.e(s) VALUES (1)");
    await at.backUp();
    await at.correct();
    await at.sql("INSERT INTO root.raw.e(s) VALUES (2)");
    expect(await at.rows("SELECT s FROM root.raw.e WHERE time <= now()")).toHaveLength(1);
    expect(await at.problems()).toContainEqual(expect.objectContaining({ problem: "backup-old" }));
    await at.backUp();
    expect(at.cluster.node(0).node?.cluster.metaState.backups.last?.beganMs).toBeLessThan(at.nowMs());
  });

  it("in 1970 does not shorten the time to undo a deletion", async () => {
    const at = await site(1);
    await at.boot(-EPOCH_MS);
    await at.sql("DELETE FROM root.a.d0.s WHERE time < 5");
    await at.boot(0);
    expect(await at.rows("SHOW DELETIONS")).toHaveLength(1);
  });
});

describe("a site that was off", () => {
  it("for a year expires its rows once the date is confirmed at one node", async () => {
    const at = await siteWithTtl(3);
    await at.boot(YEAR_MS);
    expect(await refusal(at.confirm(0))).toMatch(/^CONFIG_INVALID_VALUE: the clocks show 2027-01-01/);
    expect(await at.kept()).toEqual(ALL);
    expect(await at.confirm(YEAR_MS)).toMatchObject({ changed: true });
    await at.boot(YEAR_MS);
    expect(at.areAllSure()).toBe(true);
    expect(await at.kept()).toEqual({ rows: 0, deletions: 0 });
  });

  it("for two hours trusts its clocks five minutes later", async () => {
    const at = await site(1);
    await at.boot(2 * HOUR_MS);
    expect(await at.doubts()).toEqual([]);
    expect(await at.remarks()).toContainEqual(
      expect.objectContaining({ remark: "time-untrusted", advice: expect.stringContaining("in 5 min") }),
    );
    await at.cluster.run(300_000);
    expect(at.areAllSure()).toBe(true);

    // No downtime explains the same jump on a running node.
    at.setClocks(4 * HOUR_MS);
    await at.cluster.run(10_000);
    expect(await at.doubts()).toHaveLength(1);
  });
});

it("a time server that adds two minutes after the start delays expiry by as much, and doctor only notes it", async () => {
  const at = await site(3);
  at.setClocks(120_000);
  await at.cluster.run(5000);
  expect(await at.doubts()).toEqual([]);
  expect(await at.remarks()).toContainEqual(expect.objectContaining({ remark: "time-untrusted" }));
  await at.cluster.run(120_000);
  expect(at.areAllSure()).toBe(true);
});

describe("a continuous query", () => {
  it.each([
    ["in 1970", -EPOCH_MS],
    ["two minutes behind", -120_000],
    ["a year ahead", YEAR_MS],
    ["ten years ahead", TEN_YEARS_MS],
  ])("keeps its history through a boot %s, and continues", async (_, errorMs) => {
    const at = await site(1, { undo_hours: "0" });
    const rows = Array.from({ length: 10 }, (_, i) => `(${at.nowMs() + (i + 1) * 1000}, 1)`);
    await at.sql(`INSERT INTO root.raw.d(time, s) VALUES ${rows.join()}`, "SET TTL TO root.raw 20000", COUNTING);
    await at.sql("FLUSH");
    await at.cluster.run(90_000);
    const history = () => at.rows("SELECT n FROM root.t.c WHERE n > 0");
    expect(await history()).toHaveLength(10);
    await at.boot(errorMs);
    await at.correct();
    expect(await history()).toHaveLength(10);
    expect(Math.abs(Math.max(...(await at.times("SELECT n FROM root.t.c"))) - at.nowMs())).toBeLessThan(3000);
  });

  it.each(["UNSET TTL TO root.raw", "SET TTL TO root.raw 1d"])(
    "keeps its history after %s and a restart",
    async (sql) => {
      const at = await siteWithHistory(20_000);
      await at.cluster.run(60_000);
      await at.sql(sql);
      await at.boot(0);
      expect(await at.rows("SELECT s FROM root.raw.d")).toEqual([]);
      expect(await at.history()).toHaveLength(1);
      await at.sql(`INSERT INTO root.raw.d(time, s) VALUES (${at.nowMs() - 25_000}, 1)`);
      await at.cluster.run(10_000);
      expect(await at.history()).toHaveLength(2);
    },
  );

  it("keeps its history when trusted clocks are set back, after they have expired its source", async () => {
    const at = await siteWithHistory(600_000);
    for (const errorMs of [YEAR_MS, 0]) {
      await at.boot(errorMs);
      await at.confirm(errorMs);
      await at.cluster.run(30_000);
    }
    expect(await at.rows("SELECT s FROM root.raw.d")).toEqual([]);
    expect(await at.history()).toHaveLength(1);
    await at.sql(`INSERT INTO root.raw.d(time, s) VALUES (${at.nowMs() - 10_000}, 1)`);
    await at.cluster.run(10_000);
    expect(await at.history()).toHaveLength(2);
  });

  it.each(["while it runs", "by a boot"])("repeats early runs when the clocks are corrected %s", async (how) => {
    const at = await site(1);
    await at.sql("INSERT INTO root.raw.d(time, s) VALUES (1, 1)", COUNTING);
    await at.boot(0);
    at.setClocks(180_000);
    await at.cluster.run(20_000);
    await at.sql(`INSERT INTO root.raw.d(time, s) VALUES (${at.nowMs()}, 1)`);
    await at.cluster.run(5000);
    await (how === "by a boot" ? at.boot(0) : at.correct());
    expect(await at.rows("SELECT n FROM root.t.c WHERE n > 0")).toHaveLength(1);
  });

  it("of a cluster that formed in 1970 skips the decades, and says so", async () => {
    const at = await site(1, {}, -EPOCH_MS);
    await at.sql("INSERT INTO root.raw.d(time, s) VALUES (1, 1)", COUNTING);
    await at.correct();
    const windows = await at.times("SELECT n FROM root.t.c");
    expect(windows.length).toBeLessThan(20);
    expect(Math.max(...windows)).toBeGreaterThan(at.nowMs() - 3000);
    expect(await at.rows("SHOW CONTINUOUS QUERIES")).toEqual([
      expect.stringMatching(/skipped [\d,]{11} runs.* was not set/),
    ]);
  });

  it("of a cluster that formed ten years ahead continues once the corrected date is confirmed", async () => {
    const at = await site(3, {}, TEN_YEARS_MS);
    await at.sql("INSERT INTO root.raw.d(time, s) VALUES (1, 1)", COUNTING);
    await at.cluster.run(3000);
    await at.correct();
    expect(await at.doubts()).toMatchObject([{ text: expect.stringContaining("behind") }]);
    await at.confirm(0);
    await at.cluster.run(10_000);
    expect(at.areAllSure()).toBe(true);
    expect(await at.rows("SELECT n FROM root.t.c WHERE time < now()")).not.toEqual([]);
  });
});

describe("pruning of backups", () => {
  it.each([
    ["cluster", "in 1970", -EPOCH_MS],
    ["cluster", "a year ahead", YEAR_MS],
    ["cluster", "ten years ahead", TEN_YEARS_MS],
    ["backup machine", "in 1970", -EPOCH_MS],
    ["backup machine", "ten years ahead", TEN_YEARS_MS],
  ])("keeps the newest backups whole when the %s is %s", async (wrong, _, errorMs) => {
    const at = await site(1);
    const machine = at.cluster.world.machines.find(({ name }) => name === at.process.owner.name);
    assert(machine !== undefined, "the backup runs on a machine");
    await at.backUp();
    if (wrong === "cluster") await at.boot(errorMs);
    else machine.jumpWall(errorMs);
    await at.write(2);
    await at.backUp();
    expect(await at.tidy("2,7d")).toMatchObject({ removed: [] });
    if (wrong === "cluster") await at.correct();
    else machine.jumpWall(-errorMs);
    await at.write(3);
    const { backup } = await at.backUp();
    expect(await at.tidy("1d")).toMatchObject({ kept: [backup.number] });
    const restored = await at.connect(await at.restored(1));
    expect(await restored.rows()).toEqual(await at.rows());
  });
});

describe("clocks that were a year ahead", () => {
  it("leave no node in maintenance for a year", async () => {
    const at = await site(1);
    const address = parseAddress(clientAddress(at.cluster.node(0).name));
    const untilMs = () => at.cluster.node(0).node?.cluster.members[0]?.maintenanceUntilMs;
    await at.boot(YEAR_MS);
    await at.during(operate(address, { do: "maintenance", node: 1, forMs: HOUR_MS }, { net: at.process.net }));
    await at.cluster.run(2000);
    expect(untilMs()).toBeDefined();
    await at.correct();
    expect(untilMs()).toBeUndefined();
  });
});

describe("a probation of 60 s", () => {
  it.each([0, 300_000, YEAR_MS])("is not extended if clocks that were %i ms ahead are corrected", async (errorMs) => {
    const at = await site(4, { dead_node_after_ms: "30000" });
    const record = () => at.cluster.node(0).node?.cluster.members[3];
    await at.boot(errorMs);
    const failing = at.cluster.nodes.find(({ name }) => name === record()?.addresses.host);
    assert(failing !== undefined && failing !== at.cluster.node(0), "another node than the observed one fails");
    for (let deaths = 0; deaths < 2; deaths++) {
      failing.losePower();
      await at.cluster.run(45_000);
      expect(record()?.isDead).toBe(true);
      failing.start();
      await at.cluster.run(10_000);
    }
    expect(record()?.probation?.returns).toBe(2);
    await at.correct();
    const { returns, untilMs = 0 } = record()?.probation ?? {};
    expect(returns).toBe(2);
    expect(untilMs - at.nowMs()).toBeGreaterThan(30_000);
    expect(untilMs - at.nowMs()).toBeLessThanOrEqual(60_000);
  });
});
