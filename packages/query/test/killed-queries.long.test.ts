import { Deadline, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { parse, type SelectStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { Binder } from "../src/bind/binder.ts";
import { QueryRun } from "../src/coordinator/reply.ts";
import type { Step } from "../src/model.ts";
import { planOf } from "../src/plan/plan.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

const MS = { precision: "ms", zone: "UTC" } as const;
const ROWS = 600;
const SERIES = ["d1", "d2", "d3"].flatMap((device, shift) =>
  ["a", "b"].map((measurement, at): NaiveSeries => {
    const points = Array.from({ length: ROWS }, (_, row) => ({
      time: BigInt(row * 2 + (shift % 2)),
      value: (row * (at + 2)) % 50,
    }));
    return { device: `root.g.${device}`, measurement, type: DataType.DOUBLE, points };
  }),
);
const WINDOWS = "GROUP BY ([0, 1200), 10ms)";

/** The statements that exercise each step. SQL has no syntax for `pick` and `rowTime`. */
const STATEMENTS: Readonly<Record<Exclude<Step["kind"], "pick" | "rowTime">, readonly string[]>> = {
  filter: ["SELECT a FROM root.g.* WHERE root.g.*.a > root.g.*.b"],
  windows: [`SELECT sum(a) FROM root.g.* WHERE root.g.*.a > root.g.*.b ${WINDOWS}`],
  level: [`SELECT sum(a) FROM root.g.* ${WINDOWS}, LEVEL = 1`],
  tags: [`SELECT sum(a) FROM root.g.* ${WINDOWS}, TAGS(unit)`],
  notes: ["SELECT a, c* FROM root.g.*"],
  setNotes: ["SELECT a FROM root.g.* ORDER BY a ALIGN BY TAGS(unit)"],
  columns: ["SELECT a FROM root.g.*"],
  measurements: ["SELECT a FROM root.g.* ALIGN BY DEVICE"],
  compute: [
    "SELECT a * 2 + b FROM root.g.d1",
    "SELECT a * b FROM root.g.* WHERE a > b",
    "SELECT difference(a), top_k(b, 'k'='5') FROM root.g.d1",
  ],
  reverse: ["SELECT top_k(a, 'k'='50') FROM root.g.d1 ORDER BY TIME DESC"],
  aggregate: [
    `SELECT avg(a + b) FROM root.g.* ${WINDOWS}`,
    "SELECT count(a), mode(b) FROM root.g.d1 GROUP BY VARIATION(a, 5)",
    "SELECT count_if(a > 5, 2), max_by(a, b) FROM root.g.* GROUP BY SESSION(1ms) ALIGN BY DEVICE",
    "SELECT sum(a) FROM root.g.d1 GROUP BY COUNT(a, 7)",
    "SELECT sum(a) FROM root.g.d1 GROUP BY CONDITION(a > 10)",
  ],
  hold: ["SELECT locf(a) FROM root.g.*"],
  seconds: [`SELECT rate(a) FROM root.g.* ${WINDOWS}`],
  regroup: ["SELECT locf(a) FROM root.g.* ALIGN BY TAGS(unit)"],
  last: ["SELECT LAST * FROM root.g.*"],
  choose: ["SELECT a + 1, b FROM root.g.* SLIMIT 2"],
  fill: ["SELECT * FROM root.g.* FILL(linear)", `SELECT last_value(a) FROM root.g.* ${WINDOWS} FILL(previous)`],
  withoutNull: ["SELECT a, b FROM root.g.* WITHOUT NULL ANY"],
  sort: ["SELECT a FROM root.g.d1 ORDER BY b DESC", "SELECT a FROM root.g.* ORDER BY b LIMIT 50 ALIGN BY DEVICE"],
  hide: [`SELECT sum(a) FROM root.g.* ${WINDOWS} HAVING count(b) > 4 ORDER BY max_value(b) ALIGN BY DEVICE`],
  limit: [
    "SELECT a FROM root.g.* LIMIT 500 OFFSET 20",
    "SELECT * FROM (SELECT a, time_shift(a, 5ms) FROM root.g.* WHERE time >= 0 ALIGN BY DEVICE) OFFSET 1",
  ],
  keyColumns: ["SELECT a FROM root.g.* ORDER BY device DESC ALIGN BY DEVICE"],
  emptyWindows: [`SELECT sum(a) FROM root.g.* ${WINDOWS} ALIGN BY TAGS(unit)`],
  zeroCounts: [`SELECT count(a + b) FROM root.g.* ${WINDOWS} ALIGN BY TAGS(unit)`],
  limitEach: ["SELECT a FROM root.g.* LIMIT 500 OFFSET 20 ALIGN BY TAGS(unit)"],
  limitPartitions: ["SELECT a FROM root.g.* SLIMIT 1 ALIGN BY TAGS(unit)"],
};

async function stepsOf(sql: string): Promise<readonly Step[]> {
  const run = new QueryRun(newCluster(), {
    ...MS,
    now: 0n,
    maxMemoryBytes: 1e9,
    signal: new AbortController().signal,
    deadline: new Deadline(systemClock, 1000),
  });
  const binder = new Binder(parse(sql, MS) as SelectStatement, run.cluster, run.options, false);
  const { steps } = await planOf(await binder.bind(run, () => expect.unreachable()), run);
  return steps;
}

function newCluster(): TestCluster {
  return TestCluster.naive(SERIES, ["root.g"], 20);
}

/** Runs the statement, and kills it with its `last` message. Returns whether it was still running. */
async function isKilled(sql: string, last: number, leaves: "kills" | "leaves"): Promise<boolean> {
  const cluster = newCluster();
  const controller = new AbortController();
  const run = cluster.run.bind(cluster);
  let messages = 0;
  cluster.run = async function* (...asked) {
    for await (const message of run(...asked)) {
      if (++messages === last && leaves === "kills") controller.abort(new RingtideError("QUERY_CANCELLED", "killed"));
      yield message;
    }
  };
  const where = `${sql}, ${leaves} at message ${last}`;
  let wasKilled = false;
  try {
    if (last === 0) controller.abort(new RingtideError("QUERY_CANCELLED", "killed"));
    const result = await cluster.query(sql, controller.signal);
    if (leaves === "kills") await collect(result);
    else {
      const batches = result.batches[Symbol.asyncIterator]();
      while (messages < last && (await batches.next()).done !== true);
      await batches.return?.();
    }
  } catch (error) {
    expect(error, where).toMatchObject({ code: "QUERY_CANCELLED", message: "killed" });
    wasKilled = true;
  }
  expect([cluster.openStreams, cluster.memory.usedBytes], where).toEqual([0, 0]);
  return wasKilled;
}

it.each(Object.entries(STATEMENTS))(
  "a query that is killed in the step '%s' holds nothing afterwards",
  async (kind, all) => {
    for (const sql of all) {
      const cluster = newCluster();
      expect((await stepsOf(sql)).map((step) => step.kind)).toContain(kind);
      await cluster.rows(sql);
      const { messages } = cluster;
      const moments = [0, 1, Math.ceil(messages / 2), messages];
      const killed = await Promise.all(moments.map((last) => isKilled(sql, last, "kills")));
      expect(killed.slice(0, 3), sql).toEqual([true, true, true]);
      for (const last of moments.slice(1)) await isKilled(sql, last, "leaves");
    }
  },
);
