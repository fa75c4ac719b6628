import { noteText } from "@ringtide/query";
import { SessionService, type SessionServiceOptions } from "@ringtide/session";
import { amount, SEED } from "@ringtide/testkit/testing";
import { timeAt, valueAt } from "@ringtide/tsfile";
import { beforeAll, expect, it } from "vitest";
import { SeededRandom, SimCluster } from "../src/index.ts";
import { untilNewestVersion } from "../src/sim/plain-cluster.ts";
import { SMALL_SIZES } from "../src/sim/sim-config.ts";

const cluster = new SimCluster({ seed: SEED, nodes: 3, changes: { ...SMALL_SIZES, raftLogBufferSize: 2 ** 20 } });
let sessions: SessionService;
let sessionId = 0;

function open(name = "root") {
  const credential = cluster.node(0).node?.cluster.metaState.access.credentialOf(name);
  const principal = { ...sessions.ownSession().principal, name, ...(credential !== undefined && { credential }) };
  return sessions.open({ session: ++sessionId, principal, zone: "UTC", dialect: "ringtide" });
}

/** `points` has the column, time and value of each point. */
async function start(sql: string, session = open(), retry = false) {
  const { signal } = new AbortController();
  const numbering = { sequence: 1, acknowledged: 0, retry };
  const result = await sessions.execute(session, {
    sql,
    statementId: 1,
    numbering,
    timeoutMs: 0,
    consistency: undefined,
    signal,
  });
  const points: string[] = [];
  if (result.kind === "done") return { affected: result.affected, notes: String(result.notes?.map(noteText)), points };
  for await (const { rows, times, columns } of result.rows.batches)
    for (const [at, column] of columns.entries())
      for (let row = 0; row < rows; row++) {
        const value = valueAt(column, row) ?? null;
        if (value !== null)
          points.push(`${result.rows.columns[at]?.name}${times ? ` ${timeAt(times, row)}` : ""}=${value}`);
      }
  return { notes: String(result.rows.notes?.map(noteText)), points: points.sort() };
}

const execute = (...statement: Parameters<typeof start>) => cluster.runFor(start(...statement), 60_000);
const pointsOf = async (path: string) => (await execute(`SELECT ** FROM ${path}`)).points;
const undoOf = ({ notes }: { readonly notes: string }) => /UNDO DELETION \d+/.exec(notes)?.[0] ?? notes;

beforeAll(async () => {
  await cluster.form();
  await untilNewestVersion(cluster, 60_000);
  const { node, machine, config } = cluster.node(0);
  // The client library cannot repeat a request at will.
  sessions = new SessionService({
    ...config,
    ...machine.process,
    cluster: node?.cluster,
    precision: "ms",
    defaultZone: "UTC",
    defaultConsistency: "strong",
    allQueriesMemoryBytes: 4 * config.queryMemoryBytes,
    writesInFlightBytes: 2 ** 28,
    maxSessions: 10_000,
    perUser: { sessions: 0, statements: 0, bytes: 0 },
    passwords: { credentialOf: async (password: string) => password },
    audit: () => undefined,
  } as unknown as SessionServiceOptions);
  for (const sql of [
    "INSERT INTO root.v.a(time, bar, rpm) VALUES (1, 2.5, 10), (2, -127, 20), (3, null, 30), (4, -127, null)",
    "ALTER TIMESERIES root.v.a.bar UPSERT ALIAS=pressure TAGS(unit=bar)",
    "FLUSH",
    "CREATE TIMESERIES root.v.b.bar WITH DATATYPE=INT32",
    "INSERT INTO root.v.b(time, bar, state) VALUES (1, -127, 'off'), (2, 3, 'on')",
    "INSERT INTO root.v.c(time, rpm) VALUES (2, 5)",
    "INSERT INTO root.v.q(time, mode, `set mode`) VALUES (2, 'a', 'a'), (3, 'a', 'b')",
    "ALTER TIMESERIES root.v.q.mode ADD TAGS 'made by'='a b'",
    "CREATE TIMESERIES root.n.n.f WITH DATATYPE=FLOAT",
    "INSERT INTO root.n.n(time, t, f) VALUES (11, 1.5, 1.5), (12, NaN, NaN)",
    "SELECT (t - 1) / 0.0 INTO root.n.n(big) FROM root.n.n",
    "SELECT (1 - t) / 0.0 INTO root.n.n(low) FROM root.n.n",
    "FLUSH",
    "CREATE USER part 'secret'",
    "GRANT USER part PRIVILEGES DELETE_TIMESERIES ON root.v",
    "GRANT USER part PRIVILEGES READ_TIMESERIES ON root.v.a.rpm",
  ])
    await execute(sql);
});

it.each([
  ["root.v.a WHERE bar = -127", "a.bar 2, a.bar 4, a.rpm 2"],
  ["root.v.a.bar WHERE root.v.a.bar = -127", "a.bar 2, a.bar 4"],
  ["root.v.a.rpm WHERE bar = -127", "a.rpm 2"],
  ['root.v.a.rpm WHERE "bar" = -127', "a.rpm 2"],
  ["root.v.a WHERE pressure < 0 AND time > 2", "a.bar 4"],
  ["root.v.a.pressure WHERE rpm = 10", "a.bar 1"],
  ["root.v.*.bar WHERE bar NOT BETWEEN 0 AND 10", "a.bar 2, a.bar 4, b.bar 1"],
  ["root.v WHERE bar IS NULL", "a.rpm 3"],
  ["root.v WHERE rpm = 5 OR state LIKE 'of%'", "b.bar 1, b.state 1, c.rpm 2"],
  ["root.v WHERE TAGS(unit) = 'bar' AND abs(bar) > rpm", "a.bar 2"],
  ["root.v.a.rpm WHERE locf(bar) = -127", "a.rpm 2, a.rpm 3"],
  ["root.v.q.mode WHERE mode != `set mode`", "q.mode 3"],
  ["root.v.q.mode WHERE `set mode` = mode", "q.mode 2"],
  ["root.v.q.mode WHERE `set mode` != 'a'", "q.mode 3"],
  ["root.v.q WHERE TAGS(`made by`) = `a b`", "q.mode 2, q.mode 3"],
  ["root.v.a WHERE time % 2 = 1", "a.bar 1, a.rpm 1, a.rpm 3"],
  ["root.v.*.bar WHERE time IN (4, 1, 4, 9)", "a.bar 1, a.bar 4, b.bar 1"],
  ["root.v.a WHERE time < 2 OR time > 3", "a.bar 1, a.bar 4, a.rpm 1"],
  ["root.v WHERE time NOT IN (2, 3) AND time != 4 AND TAGS(unit) = 'bar'", "a.bar 1"],
])("DELETE FROM %s removes %s, as previewed, and has one undo", async (rest, expected) => {
  const before = await pointsOf("root.v");
  const preview = await execute(`EXPLAIN DELETE FROM ${rest}`);
  const deleted = await execute(`DELETE FROM ${rest}`);
  const after = await pointsOf("root.v");
  await execute(undoOf(deleted));
  const gone = before.filter((point) => !after.includes(point));
  expect(gone.map((point) => point.replace(/root\.v\.|=.*/g, "")).join(", ")).toBe(expected);
  expect(preview.points).toContain(`Points=${gone.length}`);
  expect(await pointsOf("root.v")).toEqual(before);
});

it.each([
  ["root", "root.v WHERE stat IS NULL", "did you mean state?"],
  ["root", "root.v.q WHERE mode != `set mdoe`", 'did you mean "set mode"?'],
  ["root", "root.v WHERE unit != 'bar'", "TAGS(unit)"],
  ["root", "root.v.a WHERE bar > avg(bar)", "WHERE"],
  ["root", "root.v.none WHERE bar = 1", "no series root.v.none"],
  ["root", "root.v WHERE time IN (1, 2) AND time > 2", "is empty"],
  ["part", "root.v.a.rpm WHERE rpm != `set rpm`", "READ_TIMESERIES"],
  ["part", "root.v.a WHERE rpm = 10", "READ_TIMESERIES"],
  ["part", "root.v.a.rpm WHERE rpm > 0 AND bar IS NULL", "READ_TIMESERIES"],
])("refuses %s's DELETE FROM %s", async (user, rest, message) => {
  const before = await pointsOf("root.v");
  await expect(execute(`DELETE FROM ${rest}`, open(user))).rejects.toThrow(message);
  expect(await pointsOf("root.v")).toEqual(before);
});

it.each([
  ["t", "t = NaN", [12]],
  ["f", "NaN = f", [12]],
  ["t", "t != NaN", [11]],
  ["t", "NOT t = NaN", [11]],
  ["t", "t * 2 = NaN", [12]],
  ["t", "t IN (7, NaN)", [12]],
  ["f", "f NOT IN (NaN)", [11]],
  ["t", "t >= NaN", []],
  ["big", "big = Infinity", [11]],
  ["big", "big < Infinity", []],
  ["low", "low = -Infinity", [11]],
  ["low", "low IN (NaN, -Infinity, Infinity)", [11, 12]],
  ["t", "t BETWEEN -Infinity AND Infinity", [11]],
])("SELECT, EXPLAIN and DELETE of %s agree on %s", async (name, where, times) => {
  const before = await pointsOf("root.n");
  const expected = before.filter((point) => times.some((time) => point.startsWith(`root.n.n.${name} ${time}=`)));
  expect(expected).toHaveLength(times.length);
  expect((await execute(`SELECT ${name} FROM root.n.n WHERE ${where}`)).points).toEqual(expected);
  const sql = `DELETE FROM root.n.n.${name} WHERE ${where}`;
  expect((await execute(`EXPLAIN ${sql}`)).points).toContain(`Points=${times.length}`);
  const deleted = await execute(sql);
  expect(await pointsOf("root.n")).toEqual(before.filter((point) => !expected.includes(point)));
  if (times.length > 0) await execute(undoOf(deleted));
  expect(await pointsOf("root.n")).toEqual(before);
});

it("reads Infinity as a series where no number is compared, and in backquotes", async () => {
  await execute("INSERT INTO root.word.d(time, Infinity, v) VALUES (1, 1, 2), (2, 9, 2)");
  for (const where of ["Infinity > 5", "v < `Infinity`"])
    expect((await execute(`SELECT Infinity FROM root.word.d WHERE ${where}`)).points).toEqual([
      "root.word.d.Infinity 2=9",
    ]);
});

it("needs the privilege to read only for values", async () => {
  await expect(execute("EXPLAIN DELETE FROM root.v.a.rpm WHERE bar < 0", open("part"))).rejects.toThrow(
    "READ_TIMESERIES",
  );
  for (const rest of ["root.v.a.rpm WHERE rpm = 10", "root.v.c WHERE time IN (2, 4)"]) {
    const deleted = await execute(`DELETE FROM ${rest}`, open("part"));
    expect((await execute(undoOf(deleted))).points).toContain("Restored=1");
  }
});

it("reports what it deleted and skipped, and the continuous queries that read it", async () => {
  for (const [device, value] of [
    ["a(time, v)", "-1"],
    ["b(time, v)", "'n/a'"],
    ["c(time, w)", "-1"],
  ])
    await execute(`INSERT INTO root.odd.${device} VALUES (1, ${value})`);
  await execute("CREATE CQ hourly BEGIN SELECT avg(v) INTO root.hours.a(v) FROM root.odd.a GROUP BY time(1h) END");
  const { notes } = await execute("DELETE FROM root.odd WHERE v < 0");
  expect(notes).toMatch(/deleted 1 row with 1 point of v.*such as root\.odd\.c.*1 device with unsuitable.*\(hourly\)/);
  expect((await execute("DELETE FROM root.odd.a WHERE v < 0")).notes).toBe(
    "no row matches the condition, so nothing was deleted",
  );
  await execute("DROP CQ hourly");
});

it.each(["v < 0", "time IN (1, 3)"])("%s covers exactly its rows when an earlier deletion is undone", async (where) => {
  await execute("INSERT INTO root.cover.d(time, v) VALUES (1, 1), (2, 2), (3, 3)");
  const earlier = await execute("DELETE FROM root.cover.d");
  await execute("INSERT INTO root.cover.d(time, v) VALUES (1, -1), (3, -1)");
  await execute(`DELETE FROM root.cover.d WHERE ${where}`);
  await execute(undoOf(earlier));
  expect(await pointsOf("root.cover")).toEqual(["root.cover.d.v 2=2"]);
});

it.each(["v = 100", "time IN (2, 4)"])("a retry of %s deletes no more, and returns the same number", async (where) => {
  await execute("INSERT INTO root.retry.d(time, v) VALUES (1, 1), (2, 100), (3, 101)");
  const session = open();
  const first = await execute(`DELETE FROM root.retry.d WHERE ${where}`, session);
  await execute("INSERT INTO root.retry.d(time, v) VALUES (2, 7)");
  const second = await execute(`DELETE FROM root.retry.d WHERE ${where}`, session, true);
  expect([second.affected, undoOf(second)]).toEqual([1, undoOf(first)]);
  expect(await pointsOf("root.retry")).toEqual(["root.retry.d.v 1=1", "root.retry.d.v 2=7", "root.retry.d.v 3=101"]);
});

it("never deletes a value that a concurrent write has corrected", async () => {
  const times = Array.from({ length: 60 }, (_, time) => time);
  let notes = "";
  for (let round = 0; round < amount(4, 30); round++) {
    const insert = `INSERT INTO root.race.d${round}(time, v) VALUES`;
    await execute(`${insert} ${times.map((time) => `(${time}, -127)`).join()}`);
    const deleting = start(`DELETE FROM root.race.d${round} WHERE v = -127`);
    const writes = [];
    for (const time of times) {
      writes.push(start(`${insert} (${time}, 1)`));
      await cluster.run(1);
    }
    notes += (await cluster.runFor(Promise.all([deleting, ...writes]), 60_000))[0].notes;
    expect(await pointsOf(`root.race.d${round}`)).toHaveLength(times.length);
  }
  expect(notes).toContain("may have changed meanwhile");
});

/** Writes a row every 5 s. */
async function fill(device: string, rows: number, valueAtRow: (row: number) => number): Promise<void> {
  const values = Array.from({ length: rows }, (_, row) => `(${row * 5000}, ${valueAtRow(row)})`);
  for (let first = 0; first < rows; first += 10_000)
    await execute(`INSERT INTO ${device}(time, v) VALUES ${values.slice(first, first + 10_000).join()}`);
}

const countOf = async (name: string, device: string) =>
  (await execute(`SELECT count(${name}) AS n FROM ${device}`)).points;

it("deletes a day of consecutive readings, and no row between them that does not match", async () => {
  await fill("root.day.a", 17_301, (row) => (row < 10 || row === 9000 || row > 17_290 ? 20 : -127));
  await fill("root.day.b", 3, () => -127);
  await execute("FLUSH");
  await execute("INSERT INTO root.day.a(time, v, rpm) VALUES (100001, null, 1), (200001, 20, null), (300000, -127, 2)");
  const earlier = await execute("DELETE FROM root.day.a WHERE time = 200001");
  const sql = "DELETE FROM root.day WHERE v = -127";
  expect((await execute(`EXPLAIN ${sql}`)).points).toEqual(["Complete=true", "Devices=2", "Points=17284", "Series=3"]);
  const session = open();
  const deleted = await execute(sql, session);
  expect(deleted).toMatchObject({ affected: 17_283, notes: expect.stringContaining("17,283 rows with 17,284 points") });
  expect((await execute(sql, session, true)).affected).toBe(17_283);
  expect(await pointsOf("root.day")).toHaveLength(22);
  expect((await execute(undoOf(earlier))).points).toContain("Restored=1");
  expect((await execute(undoOf(deleted))).points).toContain("Restored=17284");
  expect(await countOf("v", "root.day.a")).toEqual(["n=17302"]);
});

it("never deletes a row that is written between consecutive matches during the statement", async () => {
  let notes = "";
  for (let round = 0; round < amount(3, 12); round++) {
    const device = `root.between.d${round}`;
    await fill(device, 10_500, () => -127);
    await execute(`INSERT INTO ${device}(time, rpm) VALUES (0, 1)`);
    const deleting = start(`DELETE FROM ${device} WHERE v = -127`);
    const writes = [];
    for (let row = 0; row < 60; row++) {
      writes.push(start(`INSERT INTO ${device}(time, ${round % 2 === 0 ? "rpm" : "v"}) VALUES (${row * 5000 + 1}, 1)`));
      await cluster.run(1);
    }
    notes += (await cluster.runFor(Promise.all([deleting, ...writes]), 60_000))[0].notes;
    await execute(`DELETE FROM ${device} WHERE v = -127`);
    expect(await pointsOf(device)).toHaveLength(60);
  }
  expect(notes).toContain("may have changed meanwhile");
});

it("finds rows that are blocks apart, and refuses more than 10,000 ranges", async () => {
  const random = new SeededRandom(SEED);
  for (let block = 0; block < 12; block++) {
    const outlier = block % 5 === 0 ? random.below(1000) : -1;
    const rows = Array.from({ length: 1000 }, (_, at) => `(${block * 1000 + at}, ${at === outlier ? -127 : 1})`);
    await execute(`INSERT INTO root.long.d(time, v) VALUES ${rows.join()}`);
    await execute("FLUSH");
  }
  const times = Array.from({ length: 10_001 }, (_, at) => 2 * at);
  await fill("root.apart.d", 20_002, (row) => row % 2);
  for (const rest of ["root.apart WHERE v = 1", `root.long WHERE time IN (${times.join()})`])
    await expect(execute(`DELETE FROM ${rest}`)).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
  expect((await execute("EXPLAIN DELETE FROM root.apart WHERE v = 1")).points).toContain("Complete=false");
  expect((await execute("DELETE FROM root.long WHERE v = -127")).affected).toBe(3);
  expect((await execute("SELECT sum(v) AS total FROM root.long.d")).points).toEqual(["total=11997"]);
});

it.each(["= 1700000000000000500", "IN (0, 1700000000000000500)"])(
  "refuses time %s, which is not in ticks, and takes it as ticks with a sign",
  async (test) => {
    await execute("INSERT INTO root.units.d(time, v) VALUES (1700000000000, 1)");
    await expect(execute(`DELETE FROM root.units WHERE time ${test}`)).rejects.toThrow("looks like nanoseconds");
    const signed = test.replace("17", "+17");
    await execute(`DELETE FROM root.units WHERE time ${signed}`);
    expect((await execute("SELECT count(v) AS kept FROM root.units.d")).points).toEqual(["kept=1"]);
  },
);
