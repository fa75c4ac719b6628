/**
 * Measures the cost of expressions, text filters and sorting relative to plain reads, or with `--data meters`, that of
 * `consumption` relative to `increase`. The two queries of a pair alternate and are compared by node CPU time, so other
 * load on the machine barely affects the ratios.
 */
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { gaussian, seeded } from "../support/data-kinds.ts";
import { printColumns, type Range, range, short } from "../support/figures.ts";
import { METERS } from "../support/meters.ts";
import type { QueryPair, QueryPairs } from "../support/query-pairs.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { type Pair, runBoth } from "../support/turns.ts";
import { cpuMsOfAll } from "../support/usage.ts";

const DEVICE = "root.expressions.d";
const TABLETS = 200;
const ROWS = 1000;
const START_MS = 1_700_000_000_000;

/** A short query is repeated within a round until it has used this much CPU time. */
const TURN_MS = 10;

const PAIRS: readonly QueryPair[] = [
  {
    name: "a * 2 + b",
    sql: `SELECT a * 2 + b FROM ${DEVICE}`,
    baseline: `SELECT a, b FROM ${DEVICE}`,
    limit: 1.5,
  },
  {
    name: "avg(a) * 2",
    sql: `SELECT avg(a) * 2 FROM ${DEVICE}`,
    baseline: `SELECT avg(a) FROM ${DEVICE}`,
    limit: 1.05,
  },
  {
    name: "ORDER BY a * 2 + b LIMIT 10",
    sql: `SELECT a, b FROM ${DEVICE} ORDER BY a * 2 + b LIMIT 10`,
    baseline: `SELECT a, b FROM ${DEVICE}`,
    limit: 1.3,
  },
  {
    name: "LIKE '%word%'",
    sql: `SELECT a FROM ${DEVICE} WHERE line LIKE '%leak%'`,
    baseline: `SELECT a FROM ${DEVICE} WHERE line = 'pump 17 reports a leak'`,
    limit: 2,
  },
  {
    name: "REGEXP, texts of double length",
    sql: `SELECT a FROM ${DEVICE} WHERE lines REGEXP 'l[aeo]+k$'`,
    baseline: `SELECT a FROM ${DEVICE} WHERE line REGEXP 'l[aeo]+k$'`,
    limit: 2.5,
  },
];

/** One row of each tablet has the text that the filters look for. */
async function load(session: Session, flush: () => Promise<unknown>): Promise<void> {
  const random = seeded(1);
  const walk = () => {
    let at = 100;
    return () => {
      at += gaussian(random);
      return Math.round(at * 100) / 100;
    };
  };
  const [a, b] = [walk(), walk()];
  const whole = (most: number) => Math.floor(random() * most);
  for (let tablet = 0; tablet < TABLETS; tablet++) {
    const lines = Array.from({ length: ROWS }, (_, row) =>
      row === 500 ? "pump 17 reports a leak" : `pump ${whole(100)} runs at ${whole(10_000)}`,
    );
    const longer = lines.map((line) => `${".".repeat(line.length)}${line}`);
    await session.insert(
      tabletFromArrays({
        device: DEVICE,
        times: Float64Array.from({ length: ROWS }, (_, row) => START_MS + (tablet * ROWS + row) * 1000),
        columns: [
          { name: "a", type: "DOUBLE", values: Float64Array.from({ length: ROWS }, a) },
          { name: "b", type: "DOUBLE", values: Float64Array.from({ length: ROWS }, b) },
          { name: "line", type: "TEXT", values: lines },
          { name: "lines", type: "TEXT", values: longer },
        ],
      }),
    );
  }
  await flush();
}

const EXPRESSIONS: QueryPairs = { pairs: PAIRS, warmUpMs: 1500, turns: 4, load };

/** Returns the nodes' CPU time per query in ms. Repeats the query until it has used `leastMs`. */
async function measure(session: Session, pids: readonly number[], sql: string, leastMs: number): Promise<number> {
  const startMs = cpuMsOfAll(pids);
  let [queries, usedMs] = [0, 0];
  while (usedMs < leastMs) {
    for await (const { rows } of (await session.execute(sql)).batches()) void rows;
    queries++;
    usedMs = cpuMsOfAll(pids) - startMs;
  }
  return usedMs / queries;
}

const args = benchArguments();
if (args.connect !== undefined) throw new Error("this benchmark must start its own cluster: omit --connect");
if (args.data !== undefined && args.data !== "meters") throw new Error("--data must be meters, or omitted");
const suite = args.data === undefined ? EXPRESSIONS : METERS;
const target = await openTarget(args);
try {
  const pids = target.nodes.map(({ pid }) => pid);
  const session = await connect({ addresses: target.addresses });
  await suite.load(session, () => flushEveryReplica(target.addresses));
  const ratios: Record<string, Range> = {};
  const table = [["", "node CPU ms", "baseline", "ratio", "range", "at most"]];
  for (const { name, sql, baseline, limit } of suite.pairs) {
    const sides = { ours: sql, theirs: baseline };
    await runBoth(0, sides, (side) => measure(session, pids, side, suite.warmUpMs));
    const samples: Pair<number>[] = [];
    for (let turn = 0; turn < suite.turns * Number(args.repetitions); turn++)
      samples.push(await runBoth(turn, sides, (side) => measure(session, pids, side, TURN_MS)));
    const ratio = range(samples.map(({ ours, theirs }) => ours / theirs));
    ratios[name] = ratio;
    table.push([
      name,
      short(range(samples.map(({ ours }) => ours)).median),
      short(range(samples.map(({ theirs }) => theirs)).median),
      short(ratio.median),
      `${short(ratio.min)} to ${short(ratio.max)}`,
      String(limit),
    ]);
  }
  await session.close();
  printColumns(table);
  if (args.json) console.log(JSON.stringify({ ...target.header, ratios }));
} finally {
  await target.end();
}
