import { asRingtideError, RingtideError } from "@ringtide/common";
import { noteText } from "@ringtide/query";
import { type DialectName, SessionService, type SessionServiceOptions } from "@ringtide/session";
import { amount, SEED } from "@ringtide/testkit/testing";
import { timeAt, valueAt } from "@ringtide/tsfile";
import { beforeAll, expect, it } from "vitest";
import { SeededRandom, SimCluster } from "../src/index.ts";
import { splitGroups, untilNewestVersion } from "../src/sim/plain-cluster.ts";

const cluster = new SimCluster({ seed: SEED, nodes: 3 });
let sessions: SessionService;
let sessionId = 0;

interface Caller {
  readonly user?: string;
  readonly dialect?: DialectName;
}

/** `points` names each value by its column and time. */
async function execute(sql: string, { user = "root", dialect = "ringtide" }: Caller = {}) {
  const credential = cluster.node(0).node?.cluster.metaState.access.credentialOf(user);
  const principal = { ...sessions.ownSession().principal, name: user, ...(credential !== undefined && { credential }) };
  const session = sessions.open({ session: ++sessionId, principal, zone: "UTC", dialect });
  const { signal } = new AbortController();
  const request = { sql, statementId: 1, numbering: undefined, timeoutMs: 0, consistency: undefined, signal };
  const result = await cluster.runFor(sessions.execute(session, request), 60_000);
  const values: number[] = [];
  const points: string[] = [];
  if (result.kind === "done")
    return { affected: result.affected, notes: String(result.notes?.map(noteText)), values, points };
  for (const { rows, times, columns } of await cluster.runFor(Array.fromAsync(result.rows.batches), 60_000))
    for (const [at, column] of columns.entries())
      for (let row = 0; row < rows; row++) {
        if ((valueAt(column, row) ?? null) === null) continue;
        values.push(Number(valueAt(column, row)));
        points.push(`${result.rows.columns[at]?.name} ${times && timeAt(times, row)}`);
      }
  return { notes: String(result.rows.notes?.map(noteText)), values, points: points.sort() };
}

async function run(...statements: readonly string[]): Promise<void> {
  for (const sql of statements) await execute(sql);
}

const pointsOf = async (path: string) => (await execute(`SELECT ** FROM ${path}`)).points;
const undoOf = ({ notes }: { readonly notes: string }) => /UNDO DELETION \d+/.exec(notes)?.[0] ?? notes;

beforeAll(async () => {
  await cluster.form();
  await untilNewestVersion(cluster, 60_000);
  const { node, machine, config } = cluster.node(0);
  // The client library cannot choose a dialect.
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
  for (const name of ["m", "n"])
    for (const tags of ["", ".app:a", ".app:a.host:b", ".app:b.host:a", ".host:a", ".host:ab.rack:b"])
      await run(`INSERT INTO root.db.${name}${tags}(time, v, w) VALUES (1, 1, 1), (2, 2, null), (3, 3, 3)`);
  await run(
    "ALTER TIMESERIES root.db.m.host:a.w UPSERT ALIAS=nick TAGS(host=b)",
    "ALTER TIMESERIES root.db.n.v ADD TAGS rack=a",
    "CREATE USER part 'secret'",
    "CREATE USER reader 'secret'",
    "GRANT USER reader PRIVILEGES READ_TIMESERIES ON root.db",
    "GRANT USER reader PRIVILEGES DELETE_TIMESERIES ON root.db.m",
  );
  for (const path of ["root.db.m", "root.db.n.host:a.v"])
    await run(`GRANT USER part PRIVILEGES READ_TIMESERIES, DELETE_TIMESERIES, INSERT_TIMESERIES ON ${path}`);
});

function drawCondition(random: SeededRandom, depth: number): string {
  const tests = ["= 'a'", "= 'b'", "!= 'a'", "IN ('a', 'ab')", "LIKE 'a%'", "REGEXP '.*b'", "IS NULL"];
  if (depth === 0 || random.chance(0.3)) return `TAGS(${random.pick(["app", "host", "rack"])}) ${random.pick(tests)}`;
  const operands = [drawCondition(random, depth - 1), drawCondition(random, depth - 1)];
  return `${random.pick(["", "NOT "])}(${operands.join(random.pick([" AND ", " OR "]))})`;
}

it("deletes the points that SELECT returns and EXPLAIN counts, also during splits, and undoes that", async () => {
  const random = new SeededRandom(SEED);
  const all = await pointsOf("root.db");
  let removed = 0;
  for (let round = 0; round < amount(24, 200); round++) {
    const dialect = random.pick(["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const);
    const caller = { user: random.pick(["root", "part"]), dialect };
    const verb = random.pick(["FROM", "FROM", "TIMESERIES"]);
    const item = random.pick(["**", "**", "**.v", "m.*", "*.*.w", "**.nick"]);
    const times = verb === "FROM" ? random.pick(["", " AND time < 3", " AND time = 2"]) : "";
    const where = `WHERE ${drawCondition(random, 2)}${times}`;
    const sql = `DELETE ${verb} root.db.${item} ${where}`;
    const label = `seed ${SEED}, ${JSON.stringify(caller)}: ${sql}`;
    const { points } = await execute(`SELECT ${item} FROM root.db ${where}`, caller);
    const selected = points.map((point) => point.replace("nick", "w"));
    const explained = await execute(`EXPLAIN ${sql}`, caller).catch(asRingtideError);
    if (explained instanceof RingtideError) {
      const tagged = `SELECT ${item} FROM root.db WHERE TAGS(${String(explained.details["key"])}) != ''`;
      expect(explained.message, label).toContain("the deletion is refused");
      expect((await execute(tagged, caller)).points, label).toEqual([]);
      await expect(execute(sql, caller), label).rejects.toThrow(explained.message);
      continue;
    }
    const [, series, count] = explained.values;
    expect(count, label).toBe(selected.length);
    if (series === 0 && verb === "TIMESERIES" && dialect !== "ringtide") {
      await expect(execute(sql, caller), label).rejects.toMatchObject({ code: "PATH_NOT_FOUND" });
      continue;
    }
    if (round >= 12 && selected.length > 0 && splitGroups(cluster) === 0) await beginSplit();
    const deleted = await execute(sql, caller);
    expect(deleted.affected, label).toBe(series);
    expect(await pointsOf("root.db"), label).toEqual(all.filter((point) => !selected.includes(point)));
    await execute(undoOf(deleted), caller);
    expect(await pointsOf("root.db"), label).toEqual(all);
    removed += selected.length;
  }
  expect(removed).toBeGreaterThan(0);
  expect(splitGroups(cluster)).toBeGreaterThan(0);
});

/** Returns when a replica has split, but the partition table does not show it yet. */
async function beginSplit(): Promise<void> {
  const nodes = cluster.nodes.flatMap(({ node }) => node?.cluster ?? []);
  const [first] = nodes;
  if (first === undefined) throw new Error("no node runs");
  await cluster.runFor(first.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }), 10_000);
  const { groups } = first.metaState.table;
  const hasSplit = () => nodes.some((node) => groups.some(({ group }) => node.replica(group)?.storage?.epoch));
  await cluster.runUntil(hasSplit, 60_000, "a replica splits");
  expect(splitGroups(cluster)).toBe(0);
}

it("needs the privilege to delete all that the user can read, and says if that is only a part", async () => {
  const sql = "DELETE FROM root.db WHERE TAGS(host) = 'z'";
  await expect(execute(sql, { user: "reader" })).rejects.toThrow("DELETE_TIMESERIES on root.db");
  await expect(execute("DELETE FROM root.db", { user: "part" })).rejects.toThrow("DELETE_TIMESERIES on root.db");
  await expect(execute(sql.replace("db", "other"), { user: "part" })).rejects.toThrow("READ_TIMESERIES");
  expect((await execute(sql, { user: "part" })).notes).toMatch(/nothing was deleted.*limited to what user part/);
});

it.each(["", "EXPLAIN "])("%sDELETE points out unknown keys, and tags after a wildcard", async (prefix) => {
  const notesOf = async (rest: string) => (await execute(`${prefix}DELETE FROM ${rest}`)).notes;
  expect(await notesOf("root.db WHERE TAGS(hots) = 'a'")).toContain("tag hots, did you mean host?");
  expect(await notesOf("root.db WHERE TAGS('app') = 'a' AND time < 0")).not.toContain("tag");
  expect(await notesOf("root.db.m.**.app:a WHERE time < 0")).toContain("WHERE TAGS('app') = 'a'");
});

it.each([
  "TAGS(hots) != 'a'",
  "TAGS(hots) IS NULL",
  "TAGS(hots) LIKE '%'",
  "TAGS(hots) NOT IN ('a', 'b')",
  "TAGS(app) = 'a' AND NOT (TAGS(rakc) != 'a' AND TAGS(hots) = 'a')",
])("refuses a misspelled key that would match every series: %s", async (condition) => {
  const before = await pointsOf("root.db");
  for (const verb of ["DELETE FROM", "DELETE TIMESERIES", "EXPLAIN DELETE FROM"])
    await expect(execute(`${verb} root.db WHERE ${condition}`)).rejects.toMatchObject({
      code: "SQL_SEMANTIC",
      message: expect.stringContaining("tag hots, did you mean host?"),
    });
  expect(await pointsOf("root.db")).toEqual(before);
});

it("can be repeated after it has removed the last series with a key", async () => {
  await run("INSERT INTO root.once.m.k:b(time, v) VALUES (1, 1)");
  for (const affected of [1, 0])
    expect(await execute("DELETE TIMESERIES root.once WHERE TAGS(k) != 'a'")).toMatchObject({ affected });
});

it("does not list a deletion whose pattern is invalid", async () => {
  const before = (await execute("SHOW DELETIONS")).values.length;
  await expect(execute("DELETE TIMESERIES root.db WHERE TAGS(host) REGEXP '('")).rejects.toMatchObject({
    code: "SQL_SEMANTIC",
  });
  expect((await execute("SHOW DELETIONS")).values).toHaveLength(before);
});

it("EXPLAIN counts each series once, and deletes nothing", async () => {
  for (const sql of ["DROP DATABASE root.db", "DELETE TIMESERIES root.db.m, root.db, root.db.**.nick"])
    expect((await execute(`EXPLAIN ${sql}`)).values).toEqual([12, 24, 60, 1]);
  await expect(execute("EXPLAIN DROP DATABASE root.db.m")).rejects.toMatchObject({ code: "STORAGE_GROUP_NOT_FOUND" });
});

it.each([
  ["points", ["DELETE FROM $ WHERE TAGS(k) = 'a' AND time = 1"], ["a 2", "b 1", "b 2"]],
  ["dropped", ["DELETE TIMESERIES $ WHERE TAGS(k) = 'a'"], ["b 1", "b 2"]],
  ["retagged", ["ALTER TIMESERIES $.a SET k=c", "DELETE TIMESERIES $ WHERE TAGS(k) = 'c'"], ["b 1", "b 2"]],
  [
    "recreated",
    ["DELETE TIMESERIES $ WHERE TAGS(k) = 'a'", "INSERT INTO $(time, a) VALUES (3, 3)"],
    ["a 3", "b 1", "b 2"],
  ],
  ["survived", ["DELETE TIMESERIES $ WHERE TAGS(k) = 'a'", "ALTER TIMESERIES $.b SET k=a"], ["b 1", "b 2"]],
  [
    "swapped",
    ["DELETE FROM $ WHERE TAGS(k) = 'a'", "ALTER TIMESERIES $.a SET k=b", "ALTER TIMESERIES $.b SET k=a"],
    ["b 1", "b 2"],
  ],
  [
    "twice",
    ["ALTER TIMESERIES $.a SET k=c", "DELETE FROM $ WHERE TAGS(k) = 'c'", "ALTER TIMESERIES $.a SET k=a"],
    ["b 1", "b 2"],
  ],
  [
    "spared",
    ["ALTER TIMESERIES $.b SET k=c", "DELETE FROM $ WHERE TAGS(k) != 'c'", "ALTER DEVICE $ DROP TAGS(k)"],
    ["b 1", "b 2"],
  ],
])("UNDO respects a later deletion by tag: %s", async (name, later, expected) => {
  const device = `root.later.${name}`;
  await run(`INSERT INTO ${device}(time, a, b) VALUES (1, 1, 1), (2, 2, 2)`);
  await run(`ALTER TIMESERIES ${device}.a ADD TAGS k=a`, `ALTER TIMESERIES ${device}.b ADD TAGS k=b`);
  const undo = undoOf(await execute(`DELETE FROM ${device}`));
  await run("FLUSH", ...later.map((sql) => sql.replace("$", device)), undo);
  expect(await pointsOf(device)).toEqual(expected.map((point) => `${device}.${point}`));
});

it.each([
  ["absent", ["DELETE FROM $ WHERE TAGS(k) = 'a'"], []],
  ["kept", ["INSERT INTO $(time, a) VALUES (3, 3)", "DELETE FROM $ WHERE TAGS(k) != 'a'"], ["a 1"]],
  ["untagged", ["INSERT INTO $(time, a) VALUES (3, 3)", "DELETE FROM $ WHERE TAGS(k) = 'a'"], ["a 3"]],
  ["changed", ["CREATE TIMESERIES $.a DOUBLE TAGS(k=b)", "DELETE FROM $ WHERE TAGS(k) = 'a'"], ["a 1"]],
  ["moved", ["ALTER DEVICE $ UPSERT TAGS(line=x)", "DELETE FROM $ WHERE TAGS(line) = 'x'"], []],
])("UNDO judges a dropped series by the tags that it would have had: %s", async (name, later, expected) => {
  const device = `root.dropped.${name}`;
  await run(...["a", "b"].map((key) => `CREATE TIMESERIES ${device}.${key} DOUBLE TAGS(k=${key})`));
  await run(`INSERT INTO ${device}(time, a) VALUES (1, 1)`);
  const undo = undoOf(await execute(`DELETE TIMESERIES ${device}.a`));
  await run(...later.map((sql) => sql.replace("$", device)), undo);
  expect(await pointsOf(device)).toEqual(expected.map((point) => `${device}.${point}`));
});

const RETAG = "ALTER DEVICE $ UPSERT TAGS(line=keep)";
const DELETE_OTHERS = "DELETE FROM $ WHERE TAGS(line) != 'keep'";

it.each([
  ["spared", [RETAG, DELETE_OTHERS], 1],
  ["late", [DELETE_OTHERS, RETAG], 0],
  ["unmatched", ["DELETE FROM $ WHERE TAGS(line) = 'keep'", RETAG], 1],
  ["cleared", ["ALTER DEVICE $ DROP TAGS(line)", "DELETE FROM $ WHERE TAGS(line) = 'old'"], 1],
  ["missing", ["ALTER DEVICE $ DROP TAGS(line)", "DELETE FROM $ WHERE TAGS(k) = 'x' AND TAGS(line) != 'old'"], 0],
  ["unknown", [RETAG, "DELETE FROM $.a WHERE TAGS(line) = 'keep'"], 0],
])("UNDO lets a dropped series follow the tags of its device: %s", async (name, later, points) => {
  const device = `root.following.${name}`;
  await run(`INSERT INTO ${device}(time, a, b) VALUES (1, 1, 1)`, `ALTER DEVICE ${device} UPSERT TAGS(line=old, k=x)`);
  // A tag in a path keeps the key known after DROP TAGS.
  await run(`CREATE TIMESERIES ${device}.line:other.s DOUBLE`);
  const undo = undoOf(await execute(`DELETE TIMESERIES ${device}.a`));
  await run(...later.map((sql) => sql.replace("$", device)));
  const { values, notes } = await execute(undo);
  expect(values[0]).toBe(points);
  expect(notes.includes("former and current tags")).toBe(name === "unknown");
});

it.each(["a", "*"])(
  "UNDO of the drop of %s says that it cannot know a tag that was set and dropped",
  async (series) => {
    const device = `root.transient.${series === "*" ? "all" : series}`;
    await run(`INSERT INTO ${device}(time, a, b) VALUES (1, 1, 1)`);
    const undo = undoOf(await execute(`DELETE TIMESERIES ${device}.${series}`));
    await run(
      `INSERT INTO ${device}(time, b) VALUES (2, 2)`,
      "INSERT INTO root.transient.other(time, b) VALUES (1, 1)",
    );
    await run(RETAG.replace("$", device), DELETE_OTHERS.replace("$", "root.transient"));
    await run(`ALTER DEVICE ${device} DROP TAGS(line)`);
    expect((await execute(undo)).notes).toContain("former and current tags");
  },
);

it.each([
  ["points", "DELETE FROM $ WHERE TAGS(line) != 'keep'"],
  ["series", "DELETE TIMESERIES $.*.b WHERE TAGS(line) NOT IN ('keep')"],
  ["rows", "DELETE FROM $ WHERE TAGS(line) != 'keep' AND b = 1"],
])("warns of a later series that lacks the tag of a kept device: %s", async (name, statement) => {
  const path = `root.untagged.${name}`;
  const sql = statement.replace("$", path);
  await run(`CREATE TIMESERIES ${path}.whole.b DOUBLE TAGS(line=keep)`);
  for (const line of ["keep", "other"])
    await run(
      `CREATE TIMESERIES ${path}.${line}.a DOUBLE TAGS(line=${line})`,
      `INSERT INTO ${path}.${line}(time, b) VALUES (1, 1)`,
    );
  const warning = new RegExp(`matches 1 series, such as ${path}.keep.b, .*ALTER DEVICE.*UNDO DELETION`);
  expect((await execute(`EXPLAIN ${sql}`)).notes).toMatch(warning);
  const deleted = await execute(sql);
  expect(deleted.notes).toMatch(warning);
  await run(undoOf(deleted), `ALTER DEVICE ${path}.keep UPSERT TAGS(line=keep)`);
  expect((await execute(sql)).notes).not.toContain("warning");
  expect(await pointsOf(path)).toEqual([`${path}.keep.b 1`]);
});

it("UNDO reports the device tags that do not fit a series", async () => {
  const text = "€".repeat(12_000);
  await run(`CREATE TIMESERIES root.full.d.a DOUBLE TAGS(own='${text}')`, "CREATE TIMESERIES root.full.d.b DOUBLE");
  const undo = undoOf(await execute("DELETE TIMESERIES root.full.d.a"));
  await run(`ALTER DEVICE root.full.d UPSERT TAGS(line='${text}')`);
  expect((await execute(undo)).notes).toContain("root.full.d.a does not get the tags and attributes of its device");
});
