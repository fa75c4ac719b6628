import { damageDataFiles, EPOCH_MS, SMALL_SIZES } from "@ringtide/testkit";
import { amount } from "@ringtide/testkit/testing";
import { beforeAll, describe, expect, it } from "vitest";
import type { SenderSettings } from "../src/index.ts";
import { Site } from "./support/sites.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const YEARS = [EPOCH_MS - 800 * DAY, EPOCH_MS - 400 * DAY, EPOCH_MS - DAY - HOUR];
const TODAY = [EPOCH_MS - 2000, EPOCH_MS - 1000];
const TOO_LARGE = { code: "QUERY_TOO_LARGE", message: expect.stringContaining("sync target") };
/** Enough virtual time for the data groups to drop a database. */
const DROP_MS = 30_000;

/** Each way to delete all rows of GROUP.d.s. */
const DELETIONS = [
  "DELETE FROM GROUP.d.s",
  `DELETE FROM GROUP.** WHERE time <= ${EPOCH_MS}`,
  "DELETE FROM GROUP.d.* WHERE time >= 0",
  "DELETE TIMESERIES GROUP.d.s",
  "DELETE STORAGE GROUP GROUP",
];

let edge: Site;
let centre: Site;
let top: Site;

beforeAll(async () => {
  ({ edge, centre, top } = await Site.start("edge", "centre", "top"));
});

/** Runs each deletion in its own storage group. Returns the round's report, and the times that the target keeps. */
async function deleteAfter(
  name: string,
  prepare: (group: string) => Promise<unknown>,
  sendsDeletions: true | "all" = true,
) {
  const groups = DELETIONS.map((_, i) => `root.${name}${i}`);
  for (const group of groups) await prepare(group);
  await edge.send(centre);
  for (const [i, group] of groups.entries()) await edge.run(DELETIONS[i]?.replace(/GROUP(?! GROUP)/, group) ?? "");
  const report = await edge.send(centre, { sendsDeletions });
  const left = [];
  for (const group of groups) left.push(await centre.times(`${group}.d.s`));
  return { report, left };
}

async function keepADay(group: string): Promise<void> {
  await edge.write(`${group}.d.s`, [...YEARS, ...TODAY]);
  await edge.send(centre);
  await edge.run(`SET TTL TO ${group} ${DAY}`);
}

const each = <T>(value: T): T[] => DELETIONS.map(() => value);

it("keeps the rows that a TTL hides on the source, and reports them", async () => {
  const { left, report } = await deleteAfter("ttl", keepADay);
  expect(left).toEqual(each(YEARS));
  expect(report.heldBack).toBe(DELETIONS.length);
  expect(edge.said).toContainEqual(expect.stringMatching(/root\.ttl3\.d\.s: the series is kept with 3 rows/));
});

it("says that a kept series keeps its tags", async () => {
  await edge.run("CREATE TIMESERIES root.labeled.d.s DOUBLE TAGS(line='a')");
  await keepADay("root.labeled");
  await edge.run("DELETE TIMESERIES root.labeled.d.s");
  await edge.send(centre);
  expect(edge.said).toContainEqual(expect.stringMatching(/labeled\.d\.s: the series is kept with 3 rows and its tags/));
});

it.each([
  ["listed", "time IN (1, 5)"],
  ["valued", "s IS NOT NULL AND time != 3"],
])("deletes only the %s rows at the target", async (name, where) => {
  const series = `root.${name}.d.s`;
  await edge.write(series, [1, 3, 5]);
  await edge.send(centre);
  await centre.write(series, [2]);
  await edge.run(`DELETE FROM ${series} WHERE ${where}`);
  expect((await edge.send(centre)).heldBack).toBeUndefined();
  expect(await centre.times(series)).toEqual([2, 3]);
});

it("sends a deletion of many rows in one round", async () => {
  const times = Array.from({ length: 2 * amount(200, 10_000) }, (_, time) => time);
  for (let at = 0; at < times.length; at += 1000) await edge.write("root.many.d.s", times.slice(at, at + 1000));
  await edge.send(centre);
  await centre.run("FLUSH");
  await edge.run("DELETE FROM root.many.d.s WHERE time % 2 = 1");
  expect((await edge.send(centre)).heldBack).toBeUndefined();
  expect(await centre.times("root.many.d.s")).toEqual(times.filter((time) => time % 2 === 0));
});

it("keeps the rows that expired on the source, also after its TTL was removed", async () => {
  // In a shared source, these few rows could join a file of live rows, which expiry does not rewrite.
  const { edge, centre } = await Site.start("edge", "centre");
  await edge.write("root.gone.d.s", YEARS);
  await edge.send(centre);
  await edge.run(`SET TTL TO root.gone ${DAY}`, "FLUSH", "PURGE DELETIONS");
  await edge.cluster.run(3000);
  await edge.run("UNSET TTL TO root.gone");
  await edge.write("root.gone.d.s", TODAY);
  expect(await edge.times("root.gone.d.s")).toEqual(TODAY);
  await edge.send(centre);
  await edge.run("DELETE FROM root.gone.d.s");
  await edge.send(centre);
  expect(await centre.times("root.gone.d.s")).toEqual(YEARS);
});

it.each([
  ["only new rows", "new", TODAY],
  ["a row of 1970 from an unset clock", "clock", [5000, ...TODAY]],
  ["old rows from a backup", "backup", [EPOCH_MS - 900 * DAY, EPOCH_MS - 500 * DAY, ...TODAY]],
])("keeps the rows from before a reinstallation of a source with %s", async (_, name, own) => {
  const { left } = await deleteAfter(name, async (group) => {
    await centre.write(`${group}.d.s`, YEARS);
    await edge.write(`${group}.d.s`, own);
  });
  expect(left).toEqual(each(YEARS));
});

it("limits each series of a device to its own rows", async () => {
  await centre.write("root.own.d.s", YEARS);
  await edge.write("root.own.d.s", TODAY);
  await edge.write("root.own.d.t", [...YEARS, ...TODAY]);
  await edge.send(centre);
  await edge.run("DELETE TIMESERIES root.own.d.*");
  await edge.send(centre);
  expect([await centre.times("root.own.d.s"), await centre.times("root.own.d.t")]).toEqual([YEARS, undefined]);
});

it("deletes rows and series where the target has nothing else", async () => {
  const { left, report } = await deleteAfter("same", (group) => edge.write(`${group}.d.s`, [...YEARS, ...TODAY]));
  expect(left).toEqual([[], [], [], undefined, undefined]);
  expect(report.heldBack).toBeUndefined();
});

it("deletes the whole time range with sync_deletes=all", async () => {
  const { left } = await deleteAfter("all", keepADay, "all");
  expect(left).toEqual([[], [], [], undefined, undefined]);
});

it("limits a deletion again at each cluster that relays it", async () => {
  const chain = { storageGroups: ["root.chain"] };
  await edge.write("root.chain.d.s", [...YEARS, ...TODAY]);
  await edge.send(centre);
  await centre.send(top, chain);
  await centre.run(`SET TTL TO root.chain ${DAY}`);
  await edge.run("DELETE TIMESERIES root.chain.d.s");
  await edge.send(centre);
  await centre.send(top, chain);
  expect(await top.times("root.chain.d.s")).toEqual(YEARS);
});

it("passes verification with held-back rows, but not with other surplus rows", async () => {
  const verify = (sendsDeletions: true | "all") =>
    edge.withSender(centre, { sendsDeletions }, (sender, signal) =>
      sender.verify("root.check", { sends: true, expires: () => false, signal }),
    );
  await centre.write("root.check.d.s", [...YEARS, EPOCH_MS - 5000]);
  await edge.write("root.check.d.s", TODAY);
  await edge.send(centre);
  expect(await verify(true)).toMatchObject({ differences: [], olderRows: 4 });
  expect((await verify("all")).differences).toHaveLength(4);
  await centre.run(`DELETE FROM root.check.d.s WHERE time = ${EPOCH_MS - 5000}`);
  await centre.write("root.check.d.s", [EPOCH_MS - 1500]);
  expect((await verify(true)).differences).toHaveLength(1);
});

it("reports nothing as held back when a deletion and the rows written after it are sent again", async () => {
  await edge.write("root.replay.d.s", YEARS);
  await edge.send(centre);
  await edge.run("DELETE FROM root.replay.d.s");
  await edge.write("root.replay.d.s", TODAY);
  // The target applies the range, but the client stops before it has recorded that.
  const heal = edge.cluster.node(0).machine.disk.device.fail({ operation: "write", path: "sync.log", times: 100 });
  await expect(edge.send(centre, { maxFailures: 1 })).rejects.toMatchObject({ code: "DISK_IO" });
  heal();
  expect(await centre.times("root.replay.d.s")).toEqual(TODAY);
  const report = await edge.send(centre);
  expect(report).toMatchObject({ ranges: 1, rows: 0 });
  expect(report.heldBack).toBeUndefined();
  expect(await centre.times("root.replay.d.s")).toEqual(TODAY);
});

describe("when reading the series takes longer than the write timeout", () => {
  const SLOW = {
    // A shorter interval would have the overlapping files compacted.
    flags: { write_operation_timeout_ms: "1000", expiry_interval_ms: "600000" },
    machine: () => ({ disk: { latency: { readMs: 80 } } }),
    // Without a cache, a retry is no faster than the first attempt, as with more data than the cache holds.
    changes: { ...SMALL_SIZES, compactionFiles: 1000, cacheMemoryPercent: 0 },
  };
  const COUNT = 20;

  /** Each file overlaps the next, so that statistics cannot replace the rows. Returns the times. */
  async function writeHistory(site: Site, series: string, count = COUNT): Promise<readonly number[]> {
    const files = Array.from({ length: count }, (_, i) => [10 * i, 10 * i + 15]);
    for (const times of files) {
      await site.write(series, times);
      await site.run("FLUSH");
    }
    return files.flat().sort((a, b) => a - b);
  }

  const DEVICES = Array.from({ length: COUNT }, (_, i) => `root.many.d${i}`);
  const ALL_ROWS = "SELECT s FROM root.many.* ALIGN BY DEVICE";

  async function writeMany(site: Site): Promise<void> {
    for (const device of DEVICES) await site.write(`${device}.s`, YEARS);
    await site.run("FLUSH");
  }

  it.each(["DELETE FROM", "DELETE TIMESERIES"])("%s is refused, and its parts arrive", async (statement) => {
    const { edge, centre } = await Site.startWith(SLOW, "edge", "centre");
    await writeMany(edge);
    await edge.send(centre);
    await expect(edge.run(`${statement} root.many.**`)).rejects.toMatchObject(TOO_LARGE);
    expect(await edge.rows(ALL_ROWS)).toHaveLength(COUNT * YEARS.length);
    await edge.run(...DEVICES.map((device) => `${statement} ${device}.s`));
    expect((await edge.send(centre)).heldBack).toBeUndefined();
    expect(await centre.rows(ALL_ROWS)).toEqual([]);
  });

  it("the deletion of a series with a long history is refused", async () => {
    const { edge, centre } = await Site.startWith(SLOW, "edge", "centre");
    const times = await writeHistory(edge, "root.long.d.s");
    await edge.send(centre);
    await expect(edge.run("DELETE TIMESERIES root.long.d.s")).rejects.toMatchObject(TOO_LARGE);
    expect(await edge.times("root.long.d.s")).toEqual(times);
  });

  it.each<Partial<SenderSettings>>([
    { sendsDeletions: false },
    { sendsDeletions: "all" },
    { storageGroups: ["root.other"] },
  ])("a deletion runs with %j, until the client has the default settings again", async (settings) => {
    const { edge, centre } = await Site.startWith(SLOW, "edge", "centre");
    await writeMany(edge);
    await edge.send(centre, settings);
    await expect(edge.run("DELETE FROM root.many")).resolves.toBeUndefined();
    await writeMany(edge);
    await edge.send(centre);
    await expect(edge.run("DELETE FROM root.many")).rejects.toMatchObject(TOO_LARGE);
  });

  it("DROP DATABASE takes the time that it needs, and can be undone", async () => {
    const { edge, centre } = await Site.startWith(SLOW, "edge", "centre");
    await writeMany(edge);
    await writeHistory(edge, "root.many.long.s");
    const rows = await edge.rows(ALL_ROWS);
    await edge.send(centre);
    await edge.run("DROP DATABASE root.many");
    await edge.cluster.run(DROP_MS);
    expect((await edge.send(centre)).heldBack).toBeUndefined();
    expect(await centre.rows(ALL_ROWS)).toEqual([]);
    await edge.run("UNDO DELETION 1");
    expect(await edge.rows(ALL_ROWS)).toEqual(rows);
  });

  it("a cluster that relays the deletions applies them in parts", async () => {
    const { edge, centre, top } = await Site.startWith(SLOW, "edge", "centre", "top");
    await writeMany(edge);
    await edge.send(centre);
    await centre.send(top);
    await edge.run(...DEVICES.map((device) => `DELETE FROM ${device}.s`));
    await edge.send(centre);
    expect((await centre.send(top)).heldBack).toBeUndefined();
    expect(await top.rows(ALL_ROWS)).toEqual([]);
  });

  it("the target keeps a series that it cannot check for remaining rows, and sync continues", async () => {
    const { edge, centre } = await Site.startWith(SLOW, "edge", "centre");
    await writeHistory(centre, "root.long.d.s", 4 * COUNT);
    // The check has to read all deleted rows to find that none is left.
    await centre.run("DELETE FROM root.long.d.s");
    await edge.write("root.long.d.s", TODAY);
    await edge.send(centre);
    await edge.run("DELETE TIMESERIES root.long.d.s");
    // The check reads the files in parallel, so a single read must exceed its time limit.
    const { device } = centre.cluster.node(0).machine.disk;
    device.slow(15);
    await expect(edge.send(centre, { maxFailures: 1 })).resolves.toMatchObject({ heldBack: 1 });
    device.slow(1);
    expect(edge.said).toContainEqual(expect.stringContaining("could not check in time"));
    expect(await centre.times("root.long.d.s")).toEqual([]);
  });
});

it("refuses a deletion whose spans exceed a log entry", async () => {
  const { edge, centre } = await Site.startWith({ flags: { raft_log_buffer_size: "65536" } }, "edge", "centre");
  // Each of the 2,400 series has its own time span, which takes 32 bytes of the deletion's log entry.
  const names = Array.from({ length: 40 }, (_, at) => `s${at}`);
  for (let device = 0; device < 60; device++) {
    const rows = names.map((_, row) => `(${device * 100 + row}, ${names.map((_, at) => (at === row ? 1 : "NULL"))})`);
    await edge.run(`INSERT INTO root.wide.half${device % 2}.d${device}(time, ${names}) VALUES ${rows}`);
  }
  await edge.send(centre);
  await expect(edge.run("DELETE FROM root.wide")).rejects.toMatchObject(TOO_LARGE);
  await edge.run("DELETE FROM root.wide.half0", "DELETE FROM root.wide.half1");
  expect((await edge.send(centre)).heldBack).toBeUndefined();
  expect(await centre.rows("SELECT s0 FROM root.wide.** ALIGN BY DEVICE")).toEqual([]);
});

describe("with a damaged file", () => {
  async function synced() {
    const sites = await Site.start("edge", "centre", "top");
    await sites.edge.write("root.a.d.s", YEARS);
    await sites.edge.send(sites.centre);
    await sites.centre.send(sites.top);
    return sites;
  }

  it.each([
    ["DELETE FROM root.a.d.s", []],
    ["DELETE TIMESERIES root.a.d.s", undefined],
  ])("%s is refused until the repair", async (statement, left) => {
    const { edge, centre } = await synced();
    const repair = await damageDataFiles(edge.cluster);
    // A read reconnects first, or the outcome of the deletion would be unknown.
    await edge.run("SHOW DATABASES");
    await expect(edge.run(statement)).rejects.toMatchObject({ ...TOO_LARGE, code: "DISK_CORRUPT" });
    await repair();
    await edge.run(statement);
    await edge.send(centre);
    expect(await centre.times("root.a.d.s")).toEqual(left);
  });

  it("DROP DATABASE completes after the repair", async () => {
    const { edge, centre } = await synced();
    const repair = await damageDataFiles(edge.cluster);
    await expect(edge.run("DROP DATABASE root.a")).rejects.toThrow("still being dropped in the background");
    await repair();
    await edge.cluster.run(DROP_MS);
    await edge.send(centre);
    expect(await centre.times("root.a.d.s")).toBeUndefined();
  });

  it("a cluster that relays a deletion takes it after the repair", async () => {
    const { edge, centre, top } = await synced();
    const repair = await damageDataFiles(centre.cluster);
    await edge.run("DELETE FROM root.a.d.s");
    await expect(edge.send(centre, { maxFailures: 1 })).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    await repair();
    await edge.send(centre);
    await centre.send(top);
    expect(await top.times("root.a.d.s")).toEqual([]);
  });

  it("a deletion of paths that are not synced runs", async () => {
    const { edge, centre } = await synced();
    await edge.send(centre, { storageGroups: ["root.b"] });
    await damageDataFiles(edge.cluster);
    await expect(edge.run("DELETE FROM root.a.d.s")).resolves.toBeUndefined();
  });
});

it.each([
  ["DELETE FROM root.u.d.s WHERE time = 11", true, [1, 10, 12]],
  ["DELETE FROM root.u.d.s", true, [1]],
  ["DELETE TIMESERIES root.u.d.s", true, [1]],
  ["DELETE TIMESERIES root.u.d.s", "all", undefined],
] as const)("UNDO in the target respects the synced %s (sync_deletes=%s)", async (sql, sendsDeletions, expected) => {
  const { source, target } = await Site.start("source", "target");
  await source.write("root.u.d.s", [10, 11, 12]);
  await source.send(target);
  await target.write("root.u.d.s", [1]);
  await target.run("DELETE FROM root.u.d.s");
  await source.run(sql);
  await source.send(target, { sendsDeletions });
  await target.run("UNDO DELETION 1");
  expect(await target.times("root.u.d.s")).toEqual(expected);
  await expect(target.run("UNDO DELETION 2")).rejects.toThrow("undo it in its source cluster");
  await source.run("UNDO DELETION 1");
  await source.send(target);
  expect((await target.times("root.u.d.s"))?.slice(-3)).toEqual([10, 11, 12]);
});
