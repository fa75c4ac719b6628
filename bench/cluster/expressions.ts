/**
 * Measures the cost of expressions, text filters and sorting relative to plain reads. The two queries of a pair
 * alternate and are compared by node CPU time, so other load on the machine barely affects the ratios.
 */
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { gaussian, seeded } from "../support/data-kinds.ts";
import { printTable, type Range, range, short } from "../support/figures.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { runBoth } from "../support/turns.ts";
import { cpuMsOfAll } from "../support/usage.ts";

const DEVICE = "root.expressions.d";
const TABLETS = 200;
const ROWS = 1000;
const START_MS = 1_700_000_000_000;

/** A short query is repeated within a round until it has used this much CPU time. */
const TURN_MS = 10;
const WARM_UP_MS = 1500;
/** Rounds per repetition (`--repetitions`). */
const TURNS = 4;

interface Pair {
  readonly name: string;
  readonly sql: string;
  readonly beside: string;
  readonly limit: number;
}

const PAIRS: readonly Pair[] = [
  {
    name: "a * 2 + b",
    sql: `SELECT a * 2 + b FROM ${DEVICE}`,
    beside: `SELECT a, b FROM ${DEVICE}`,
    limit: 1.5,
  },
  {
    name: "avg(a) * 2",
    sql: `SELECT avg(a) * 2 FROM ${DEVICE}`,
    beside: `SELECT avg(a) FROM ${DEVICE}`,
    limit: 1.05,
  },
  {
    name: "ORDER BY a * 2 + b LIMIT 10",
    sql: `SELECT a, b FROM ${DEVICE} ORDER BY a * 2 + b LIMIT 10`,
    beside: `SELECT a, b FROM ${DEVICE}`,
    limit: 1.3,
  },
  {
    name: "LIKE '%word%'",
    sql: `SELECT a FROM ${DEVICE} WHERE line LIKE '%leak%'`,
    beside: `SELECT a FROM ${DEVICE} WHERE line = 'pump 17 reports a leak'`,
    limit: 2,
  },
  {
    name: "REGEXP, texts of double length",
    sql: `SELECT a FROM ${DEVICE} WHERE lines REGEXP 'l[aeo]+k$'`,
    beside: `SELECT a FROM ${DEVICE} WHERE line REGEXP 'l[aeo]+k$'`,
    limit: 2.5,
  },
];

/** One row of each tablet has the text that the filters look for. */
async function load(session: Session): Promise<void> {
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
}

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
const target = await openTarget(args);
try {
  const pids = target.nodes.map(({ pid }) => pid);
  const session = await connect({ addresses: target.addresses });
  await load(session);
  await flushEveryReplica(target.addresses);
  const ratios: Record<string, Range> = {};
  for (const { name, sql, beside } of PAIRS) {
    const sides = { ours: sql, theirs: beside };
    await runBoth(0, sides, (side) => measure(session, pids, side, WARM_UP_MS));
    const samples: number[] = [];
    for (let turn = 0; turn < TURNS * Number(args.repetitions); turn++) {
      const { ours, theirs } = await runBoth(turn, sides, (side) => measure(session, pids, side, TURN_MS));
      samples.push(ours / theirs);
    }
    ratios[name] = range(samples);
  }
  await session.close();
  printTable(
    PAIRS.map(({ name, limit }) => {
      const { min, median, max } = ratios[name] as Range;
      return [name, `${short(median)} (${short(min)} to ${short(max)}); target: at most ${limit}`];
    }),
  );
  if (args.json) console.log(JSON.stringify({ ...target.header, ratios }));
} finally {
  await target.end();
}
