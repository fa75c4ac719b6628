/** GROUP BY TAGS, and expressions by level, return the same results when a column per host does not fit in memory. */
import { type ReadMessage, RingtideError } from "@ringtide/common";
import type { QueryCluster } from "@ringtide/query";
import type { DialectName } from "@ringtide/session";
import { amount } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { noteText } from "../src/note.ts";
import { alter, clusterOf, devicesOfGroup, write } from "./fleet-support.ts";
import { Engines } from "./support/engines.ts";
import { FailingCluster, onceAfter } from "./support/failing-cluster.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

const { DOUBLE, INT32, INT64, TEXT } = DataType;
const HOSTS = 240;
/** About 1 KiB per host, which is half of what a column takes. */
const LITTLE_BYTES = 256 * 1024;

let engines: Engines;
beforeAll(async () => {
  engines = await Engines.open();
  for (let host = 0; host < HOSTS; host++) {
    const device = `root.g.cpu.dc:${host % 3}.host:h${host}`;
    write(
      engines,
      device,
      BigInt(host % 7),
      ["f0", DOUBLE, [host, undefined, 0.5, -3]],
      ["t", TEXT, ["a", "b", "c", `${host}`]],
    );
    if (host % 5 === 4) write(engines, device, 60n, ["a", host % 2 === 0 ? INT32 : INT64, [host, 2]]);
    if (host % 50 === 0)
      alter(engines, device, "f0", {
        tags: new Map([
          ["host", "stored"],
          ["rack", ""],
        ]),
      });
  }
  for (let host = 0; host < 300; host++) write(engines, `root.kinds.host:h${host}`, 1n, [`m${host % 7}`, DOUBLE, [1]]);
  write(engines, "root.g.cpu.untagged", 1n, ["f0", DOUBLE, [7]]);
  write(engines, "root.g.cpu", 1n, ["f0", DOUBLE, [9]]);
  // In path order, the series of nested devices come before those of their parent.
  const [parent = ""] = devicesOfGroup(1, "root.g.nested.d");
  for (const device of [parent, ...devicesOfGroup(1, `${parent}.a`)]) write(engines, device, 1n, ["z", DOUBLE, [1]]);
  write(engines, `${parent}.b`, 1n, ["y", DOUBLE, [1]]);
  await engines.flush();
});
afterAll(() => engines.close());

async function resultOf(
  sql: string,
  maxMemoryBytes: number,
  dialect?: DialectName,
  clusterVersion = 7,
): Promise<unknown> {
  // The results with ample memory are the reference, so they must come from the columns.
  const maxFleetColumns = maxMemoryBytes === 64 << 20 ? Number.POSITIVE_INFINITY : undefined;
  const cluster = clusterOf(engines, { maxMemoryBytes, maxFleetColumns, clusterVersion });
  const result = await cluster.query(sql, undefined, "UTC", dialect);
  const rows = await collect(result);
  expect(cluster.memory.usedBytes).toBe(0);
  const { columns, notes, hasTime, descending, timesOrdered, operation } = result;
  return {
    columns,
    notes,
    hasTime,
    descending,
    timesOrdered,
    operation,
    rows: rows.map(({ time, values }) => `${time} ${values.map(String)}`),
  };
}

const FROM = "FROM root.g.cpu.**";
const BY_HOST = `SELECT avg(f0) ${FROM} GROUP BY TAGS(host)`;
const BY_LEVEL = `SELECT avg(f0 * 2) ${FROM} GROUP BY LEVEL = 3`;

it.each([
  BY_HOST,
  `SELECT count(*), max_value(a) AS top, last_value(t) ${FROM} WHERE time > 5 GROUP BY TAGS(dc, host)`,
  `SELECT count(f0), sum(nothing) ${FROM} WHERE f0 > 100 GROUP BY TAGS(host, hots)`,
  `SELECT __endTime, count(a), spread(f0) ${FROM} GROUP BY ([0, 64), 3ms, 1ms), TAGS(host)`,
  `SELECT first_value(*) ${FROM} GROUP BY ((-4, 8], 2ms), TAGS(host) ORDER BY TIME DESC LIMIT 1100 OFFSET 99`,
  `SELECT min_time(f0) ${FROM} WHERE time < 9 AND TAGS(host) != 'h1' GROUP BY time(4ms), TAGS(host)`,
  `SELECT count(f0) ${FROM} WHERE time < 0 AND time > 0 GROUP BY TAGS(host)`,
  "SELECT count(*) FROM root.g.** GROUP BY TAGS(host)",
  "SELECT count(-z), count(*) FROM root.g.** GROUP BY LEVEL = 1",
  BY_LEVEL,
  `SELECT count(f0), last_value(t) ${FROM} WHERE f0 > 100 GROUP BY LEVEL = 3`,
  `SELECT avg(f0 * 2) ${FROM} WHERE t != 'c' GROUP BY LEVEL = 1`,
  `SELECT sum(f0 * length(t)) / count(f0), count(f0 * a) ${FROM} WHERE f0 > 0 GROUP BY LEVEL = 3`,
  `SELECT count(a + 1), sum(f0), last_value(upper(t)), max_value(abs(a)), avg(-nothing) ${FROM} GROUP BY LEVEL = 2`,
  `SELECT count(*), median(-f0), percentile(f0, 90) ${FROM} WHERE time != 3 GROUP BY LEVEL = 1`,
  `SELECT sum(difference(f0)) + 1 FROM root.g.cpu.dc:2.*, root.g.cpu.** GROUP BY ([-4, 12), 3ms, 2ms), LEVEL = 3 ORDER BY TIME DESC`,
  `SELECT max_value(f0 * 2) ${FROM} WHERE time < 20 GROUP BY time(2ms), LEVEL = 3 FILL(previous) SLIMIT 2`,
  `SELECT sum(f0 * 2) ${FROM} WHERE time < 9 AND TAGS(host) != 'h1' GROUP BY time(2ms), LEVEL = 1 HAVING count(f0) > 99`,
])("%s", async (sql) => {
  const expected = await resultOf(sql, 64 << 20);
  for (const bytes of [LITTLE_BYTES, 32 << 20])
    for (const version of [6, 7])
      expect(await resultOf(sql, bytes, undefined, version), `${bytes} bytes, version ${version}`).toEqual(expected);
});

it.each([
  `SELECT avg(f0 * 2) ${FROM} GROUP BY TAGS(host)`,
  `SELECT count_if(f0 > 100), sum(-a) ${FROM} WHERE time > 5 GROUP BY TAGS(dc, host)`,
  `SELECT count(f0), count(-f0) ${FROM} WHERE t = 'a' GROUP BY ([0, 9), 2ms), TAGS(host) ORDER BY TIME DESC`,
  `SELECT max(difference(f0)), integral(-f0) ${FROM} GROUP BY TAGS(dc)`,
  `SELECT count(-f0) ${FROM} WHERE f0 > 1000 GROUP BY TAGS(host)`,
  `SELECT count(-f0) ${FROM} WHERE time < 0 AND time > 0 GROUP BY TAGS(host)`,
  `SELECT count(-f0) ${FROM} GROUP BY TAGS(host, hots)`,
  `SELECT max(f0), count(a * f0) ${FROM} WHERE time > 9 GROUP BY TAGS(host)`,
  `SELECT count(-f0) ${FROM}, root.none.** GROUP BY TAGS(host)`,
])("%s has the groups that a query of their own lists, as with replicas of 0.6.0", async (sql) => {
  expect(await resultOf(sql, 32 << 20)).toEqual(await resultOf(sql, 32 << 20, undefined, 6));
});

it.each([
  "WHERE time > 3 GROUP BY TAGS(dc)",
  "WHERE time > 61 GROUP BY TAGS(host)",
  "GROUP BY ([0, 64), 4ms), TAGS(dc) ORDER BY TIME DESC",
])("an aggregate of an expression changes no other column: %s", async (clauses) => {
  const items = ["avg(f0), min(f0), extreme(f0), first_value(f0), last_value(t), max_time(t), sum(a), max(a)"];
  const valuesOf = async (selected: readonly string[]): Promise<unknown> => {
    const { rows } = await clusterOf(engines).rows(`SELECT ${selected.join(", ")} ${FROM} ${clauses}`);
    return rows.map(({ time, values }) => [time, ...values.slice(0, 9)]);
  };
  for (const added of ["sum(f0 * length(t) * a)", "sum(difference(f0 * length(t) * a))"])
    expect(await valuesOf([...items, added]), added).toEqual(await valuesOf(items));
});

it.each([6, 7])("the order of the operands does not change the groups, in version %i", async (clusterVersion) => {
  const rowsOf = async (item: string): Promise<unknown> =>
    (await clusterOf(engines, { clusterVersion }).rows(`SELECT ${item} ${FROM} WHERE time > 9 GROUP BY TAGS(host)`))
      .rows;
  expect(await rowsOf("avg(a * f0)")).toEqual(await rowsOf("avg(f0 * a)"));
});

it("an empty tag value has a group of its own, for which replicas of 0.6.0 need the columns", async () => {
  const sql = `SELECT count(*), avg(f0) ${FROM} GROUP BY TAGS(host, rack)`;
  const expected = await resultOf(sql, 64 << 20);
  expect(await resultOf(sql, LITTLE_BYTES)).toEqual(expected);
  expect(await resultOf(sql, 32 << 20, undefined, 6)).toEqual(expected);
});

it.each([BY_HOST, BY_LEVEL])("%s keeps the order and names of IoTDB", async (sql) => {
  expect(await resultOf(sql, LITTLE_BYTES, "iotdb-1")).toEqual(await resultOf(sql, 64 << 20, "iotdb-1"));
});

// IoTDB's order of the series depends on how many of them are listed, and its clients read columns by position.
it.each([
  "SELECT count(*) FROM root.kinds.* GROUP BY TAGS(host)",
  "SELECT max_value(m*) FROM root.kinds.* GROUP BY TAGS(host)",
  "SELECT count(-*) FROM root.kinds.* GROUP BY LEVEL = 1",
])("%s has the same order of columns for IoTDB clients as without streaming", async (sql) => {
  for (const dialect of ["iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const)
    expect(await resultOf(sql, 32 << 20, dialect), dialect).toEqual(await resultOf(sql, 64 << 20, dialect));
});

it.each([BY_HOST, BY_LEVEL])("%s works where its columns just fit", async (sql) => {
  const expected = await resultOf(sql, 64 << 20);
  for (let bytes = 2 * LITTLE_BYTES; bytes < 5 * LITTLE_BYTES; bytes += amount(96, 8) * 1024)
    expect(await resultOf(sql, bytes)).toEqual(expected);
  await resultOf(`EXPLAIN ANALYZE ${sql}`, LITTLE_BYTES);
});

it.each([
  [`SELECT avg(t) ${FROM} GROUP BY TAGS(host)`, "SQL_SEMANTIC"],
  [`SELECT count(*) AS n ${FROM} GROUP BY TAGS(host)`, "SQL_SEMANTIC"],
  [`SELECT avg(upper(t)) ${FROM} GROUP BY LEVEL = 1`, "SQL_SEMANTIC"],
  // Reading these by tag set or by device would change their results.
  [`SELECT count(f0 IS NULL) ${FROM} GROUP BY LEVEL = 1`, "QUERY_TOO_LARGE"],
  [`SELECT avg(f0 * 2) ${FROM} WHERE root.g.cpu.f0 > 0 GROUP BY LEVEL = 1`, "QUERY_TOO_LARGE"],
  [`SELECT integral(f0) ${FROM} GROUP BY LEVEL = 1`, "QUERY_TOO_LARGE"],
])("%s fails with %s", async (sql, code) => {
  await expect(resultOf(sql, LITTLE_BYTES)).rejects.toMatchObject({ code });
});

it.each([
  [BY_HOST, true],
  [`SELECT avg(f0 * 2), avg(f0 * 3) ${FROM} GROUP BY LEVEL = 3`, true],
  [`SELECT avg(f0) ${FROM} GROUP BY TAGS(dc)`, true],
  [`SELECT avg(a) ${FROM} GROUP BY TAGS(dc)`, false],
  [`SELECT avg(f0) ${FROM} GROUP BY ([0, 500), 1ms), TAGS(host)`, true],
  [`SELECT avg(f0) ${FROM} GROUP BY ([0, 500), 1ms), TAGS(host) LIMIT 5`, false],
  [`SELECT avg(f0) ${FROM} WHERE time > 9 AND time < 5 GROUP BY time(2ms), TAGS(host)`, false],
  [`SELECT avg(f0) ${FROM} GROUP BY ([0, 5000), 1ms), TAGS(host)`, false],
  ["SELECT avg(f0 * 2) FROM root.g.cpu.dc:1.* GROUP BY LEVEL = 3", false],
])("with ample memory, %s streams: %s", async (sql, streams) => {
  const { rows } = await clusterOf(engines).rows(`EXPLAIN ${sql}`);
  expect(rows.every(({ values }) => values[0] !== "merge by time")).toBe(streams);
});

it.each([
  "SELECT avg(f0), max(f0) FROM root.g.cpu.*.* GROUP BY TAGS(dc)",
  "SELECT avg(f0 * 2) FROM root.g.cpu.dc:1.* GROUP BY LEVEL = 3",
])("%s has few columns, and needs one request per group", async (sql) => {
  const asked: number[] = [];
  class Counting extends TestCluster {
    override run(...request: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
      asked.push(request[0]);
      return super.run(...request);
    }
  }
  const cluster = new Counting(engines.engines, ["root.g"]);
  expect((await cluster.rows(sql)).rows).toEqual((await clusterOf(engines).rows(sql)).rows);
  expect(asked).toEqual([...cluster.readers.keys()]);
});

it.each([BY_HOST, BY_LEVEL])("%s releases its fragments if only some groups have too many columns", async (sql) => {
  const { rows } = await clusterOf(engines).rows(sql);
  // The devices are not divided evenly, so some groups have more than their share of this limit.
  const cluster = clusterOf(engines, { maxFleetColumns: HOSTS });
  expect((await cluster.rows(sql)).rows).toEqual(rows);
  expect(cluster.memory.usedBytes).toBe(0);
});

it.each([
  BY_HOST,
  `SELECT count(*) ${FROM} GROUP BY TAGS(host, rack)`,
  `SELECT avg(f0), avg(a * f0) ${FROM} GROUP BY TAGS(host)`,
])("%s has no group or column of hidden series", async (sql) => {
  const visible = "root.g.cpu.dc:1.host:h4";
  const own = await clusterOf(engines).rows(sql.replace(FROM, `FROM ${visible}`));
  for (const clusterVersion of [6, 7]) {
    const { names, rows } = await clusterOf(engines, { visible: [visible], clusterVersion }).rows(sql);
    expect([names, rows]).toEqual([own.names, own.rows]);
  }
});

it("an aggregate of an expression is not added to the group without the tag if its tag is empty", async () => {
  const result = resultOf(`SELECT sum(f0), sum(f0 * 2) ${FROM} GROUP BY TAGS(rack)`, 64 << 20);
  await expect(result).rejects.toThrow("the tag rack is empty");
});

it.each([
  ["max_value(v)", "TAGS(host)", true],
  ["max_value(abs(v))", "LEVEL = 2", true],
  ["min_value(v)", "TAGS(dc)", false],
  ["count(abs(v))", "LEVEL = 2", false],
])("streaming %s by %s has a note on rounding: %s", async (item, groups, hasNote) => {
  const own = await Engines.open();
  onTestFinished(() => own.close());
  // These are more integers than a query can list, and the largest comes last.
  const large = Array.from({ length: 1500 }, (_, i) => 2n ** 53n + BigInt(4 * i + 1));
  write(own, "root.g.large.host:a", 0n, ["v", INT64, large]);
  write(own, "root.g.large.host:b", 0n, ["v", DOUBLE, [1.5]]);
  const cluster = clusterOf(own, { maxFleetColumns: 0 });
  const result = await cluster.query(`SELECT ${item} FROM root.g.large.* GROUP BY ${groups}`);
  await collect(result);
  expect(result.finalNotes?.().map(noteText).join().includes("rounded integers")).toBe(hasNote);
});

const IN_PASSES = `SELECT count(a), sum(f0) ${FROM} GROUP BY ([0, 64), 2ms), TAGS(host)`;

const OF_EXPRESSION = `SELECT max(f0), count(a * f0) ${FROM} WHERE time > 5 GROUP BY TAGS(host)`;

it.each([IN_PASSES, `SELECT count(*) ${FROM} GROUP BY TAGS(host)`, OF_EXPRESSION, BY_LEVEL])(
  "%s continues on another replica",
  async (sql) => {
    const { rows } = await clusterOf(engines).rows(sql);
    for (const messages of [1, 2, 3]) {
      const cluster = new FailingCluster(clusterOf(engines), onceAfter(messages));
      cluster.maxMemoryBytes = LITTLE_BYTES;
      expect((await cluster.rows(sql)).rows).toEqual(rows);
      expect(cluster.failures).toBeGreaterThan(0);
      expect(cluster.memory.usedBytes).toBe(0);
    }
  },
);

it("GROUP BY TAGS continues after groups have split", async () => {
  const current = clusterOf(engines);
  class Splitting extends TestCluster {
    hasSplit = false;
    override async *run(...request: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
      if (this.hasSplit) throw new RingtideError("SLOT_NOT_OWNED", "the group has split");
      yield* super.run(...request);
    }
    async askLater<T>(ask: (cluster: QueryCluster) => Promise<T>): Promise<T> {
      // A request is repeated if another split interrupts it.
      await ask(current);
      return await ask(current);
    }
  }
  const cluster = new Splitting(engines.engines, ["root.g"]);
  cluster.maxMemoryBytes = LITTLE_BYTES;
  const result = await cluster.query(IN_PASSES);
  cluster.hasSplit = true;
  expect(await collect(result)).toEqual((await current.rows(IN_PASSES)).rows);
});

it.each([
  BY_HOST,
  BY_LEVEL,
  `SELECT count(*) ${FROM} GROUP BY TAGS(host, hots)`,
  `SELECT count(f0), time_shift(count(f0), 4ms) ${FROM} WHERE time < 9 GROUP BY time(4ms), LEVEL = 1`,
])("EXPLAIN counts each group once, however many requests it gets: %s", async (sql) => {
  for (const maxFleetColumns of [0, Number.POSITIVE_INFINITY]) {
    const { rows } = await clusterOf(engines, { maxFleetColumns }).rows(`EXPLAIN ${sql}`);
    expect(rows[0]?.values.slice(0, 2)).toEqual(["scan", "replicas of 3 groups"]);
  }
});

it("EXPLAIN ANALYZE counts the blocks of the passes", async () => {
  const { rows } = await clusterOf(engines, { maxMemoryBytes: LITTLE_BYTES }).rows(`EXPLAIN ANALYZE ${IN_PASSES}`);
  const [step, , , blocksRead] = rows[0]?.values ?? [];
  expect(step).toBe("scan");
  expect(blocksRead).toBeGreaterThanOrEqual(HOSTS);
});

it("closing the result cancels the pass that is being read", async () => {
  const requested = Promise.withResolvers<void>();
  class Watched extends TestCluster {
    isWatching = false;
    override run(...request: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
      if (this.isWatching) requested.resolve();
      return super.run(...request);
    }
  }
  const cluster = new Watched(engines.engines, ["root.g"]);
  cluster.maxMemoryBytes = LITTLE_BYTES;
  const result = await cluster.query(IN_PASSES);
  const batches = result.batches[Symbol.asyncIterator]();
  cluster.isWatching = true;
  const reading = expect(batches.next()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
  await requested.promise;
  await Promise.all([batches.return?.(), reading]);
  expect(cluster.memory.usedBytes).toBe(0);
});
