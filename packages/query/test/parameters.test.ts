import { Deadline, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { parse, type SelectStatement } from "@ringtide/sql";
import { SeededRandom } from "@ringtide/testkit";
import { HANG_LIMIT_MS, SEED } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { runWithNotes } from "../src/advice/observer.ts";
import { OWN_RULES } from "../src/api.ts";
import { Binder } from "../src/bind/binder.ts";
import { bindClauses } from "../src/bind/clauses.ts";
import type { BoundSelect } from "../src/bound-select.ts";
import { QueryRun } from "../src/coordinator/reply.ts";
import { planOf } from "../src/plan/plan.ts";
import { PreparedPlan } from "../src/plan/prepared.ts";
import { TestCluster } from "./support/test-cluster.ts";

const OPTIONS = {
  precision: "ms",
  zone: "Z",
  now: 9000n,
  maxMemoryBytes: 1e9,
  signal: new AbortController().signal,
  deadline: new Deadline(systemClock, 1000),
} as const;

function bound(sql: string): BoundSelect {
  return bindClauses(parse(sql, OPTIONS) as SelectStatement, OPTIONS);
}

function withoutParameters({ parameters: _, ...select }: BoundSelect): Omit<BoundSelect, "parameters"> {
  return select;
}

function spelling(template: string, from: number, to: number, site: string): string {
  return template.replaceAll("$from", String(from)).replaceAll("$to", String(to)).replaceAll("$site", `'${site}'`);
}

/** The two sets of literals have the same lengths, so that the places in the texts agree. */
function spellings(template: string): readonly [string, string] {
  return [spelling(template, 1000, 2000, "east"), spelling(template, 3000, 7000, "west")];
}

it.each([
  "SELECT v FROM root.g.d WHERE time >= $from AND time < $to",
  "SELECT v FROM root.g.d WHERE time = $from FILL(previous)",
  "SELECT v * 2 FROM root.g.** WHERE time > $from AND v > 5 AND TAGS(site) = $site ALIGN BY DEVICE",
  "SELECT avg(v) FROM root.g.** WHERE time BETWEEN $from AND $to GROUP BY time(1s), TAGS(site)",
  "SELECT max(v) FROM root.g.** WHERE TAGS(site) IN ($site, 'x') GROUP BY ([$from, $to), 1s) ALIGN BY TAGS(line)",
  "SELECT duration_if(v > 5) FROM root.g.d WHERE time >= $from AND time < $to",
])("%s is planned for other times and tag values by replacing its parameters", async (template) => {
  const [first, second] = spellings(template).map(bound) as [BoundSelect, BoundSelect];
  expect(first.parameters).not.toEqual(second.parameters);
  expect(withoutParameters(first)).toEqual(withoutParameters(second));
  const run = new QueryRun(TestCluster.naive([], ["root.g"]), OPTIONS);
  const reused = await planOf({ ...first, parameters: second.parameters }, run);
  expect(reused).toEqual(await planOf(second, run));
  expect(reused).not.toEqual(await planOf(first, run));
});

it.each([
  "SELECT v FROM root.g.d LIMIT $from",
  "SELECT avg(v) FROM root.g.d GROUP BY ([0, 9000), $fromms)",
  "SELECT v FROM root.g.d$from",
  "SELECT v FROM root.g.d WHERE time < $from OR v > 5",
])("the literal in %s shapes the plan, and is no parameter", (template) => {
  const [first, second] = spellings(template).map(bound) as [BoundSelect, BoundSelect];
  expect(first.parameters).toEqual(second.parameters);
  expect(withoutParameters(first)).not.toEqual(withoutParameters(second));
});

const RANGES = [
  [1000, 2000],
  [3500, 70_001],
  [5000, 5001],
  [5000, 5000],
  [7000, 3000],
  [20_000, 30_000],
] as const;
const ITEMS = ["v", "v, TAGS(site)", "v * 2", "max(v)", "count(v), avg(w) + 1", "avg(v * 2)", "difference(max(v))"];
const SPECIAL_ITEMS = ["time_weighted_avg(v)", "rate(v)", "max(v), __endTime", "v + now()", "time_shift(max(v), 1s)"];
const SOURCES = ["root.g.d", "root.g.**", "root.g.d, root.g.e"];
const CONDITIONS = [
  "",
  "WHERE time >= $from AND time < $to",
  "WHERE time > $from AND w > 5",
  "WHERE time < $to",
  "WHERE time = $from",
  "WHERE TAGS(site) = $site AND time BETWEEN $from AND $to",
  "WHERE time > now() - 5s AND TAGS(site) != $site",
  "WHERE time > $from AND (time < 4000 OR time > 50000)",
];
const GROUPINGS = ["", "GROUP BY time(1s)", "GROUP BY ([$from, $to), 1s)", "GROUP BY time(1s), LEVEL = 1"];
const CLAUSES = ["", "FILL(previous)", "FILL(0)", "ORDER BY TIME DESC LIMIT 3", "SLIMIT 1", "HAVING max(v) > 1"];
const ALIGNMENTS = ["", "ALIGN BY DEVICE", "ALIGN BY TAGS()", "ALIGN BY TAGS(line)"];

/** Returns undefined for a statement that is refused. */
async function planned(sql: string, run: QueryRun) {
  try {
    const binder = new Binder(parse(sql, OPTIONS) as SelectStatement, run.cluster, run.options, false);
    const { withoutFacts } = binder;
    const select = await binder.bind(run, runWithNotes);
    return { withoutFacts, select, plan: await planOf(select, run) };
  } catch (error) {
    if (error instanceof RingtideError) return undefined;
    throw error;
  }
}

it("a prepared plan equals that of the binder and the planner, for other parameters and at a later time", async () => {
  const random = new SeededRandom(SEED);
  const points = [{ time: 1500n, value: 1 }];
  const cluster = TestCluster.naive(
    [{ device: "root.g.d", measurement: "v", type: DataType.DOUBLE, points }],
    ["root.g"],
  );
  const runAt = (now: bigint) =>
    new QueryRun(cluster, { ...OPTIONS, now, deadline: new Deadline(systemClock, HANG_LIMIT_MS) });
  let reused = 0;
  for (let statement = 0; statement < 1500; statement++) {
    const items = random.pick(random.chance(0.1) ? SPECIAL_ITEMS : ITEMS);
    const source = random.pick(SOURCES);
    const clause = random.chance(0.5) ? "" : random.pick(CLAUSES);
    const rest = [random.pick(CONDITIONS), random.pick(GROUPINGS), clause, random.pick(ALIGNMENTS)].join(" ");
    const spelled = (): string => {
      const [from, to] = random.pick(RANGES);
      return spelling(`SELECT ${items} FROM ${source} ${rest}`, from, to, random.pick(["east", "west"]));
    };
    const first = await planned(spelled(), runAt(9000n));
    if (first === undefined || first.select !== first.withoutFacts) continue;
    const prepared = PreparedPlan.of(first.select, first.plan, runAt(9000n).options);
    for (let run = 0; prepared !== undefined && run < 3; run++) {
      const sql = spelled();
      const second = await planned(sql, runAt(12_000n));
      const plan = second?.withoutFacts && prepared.planFor(second.withoutFacts, runAt(12_000n));
      if (plan === undefined) continue;
      reused++;
      expect({ select: second?.withoutFacts, plan }, sql).toEqual({ select: second?.select, plan: second?.plan });
    }
  }
  expect(reused).toBeGreaterThan(200);
});

it("a prepared plan is not used in another zone, for other rules or after the groups have changed", async () => {
  const sql = "SELECT max(v) FROM root.g.** WHERE time >= 1000 GROUP BY time(1d) ALIGN BY TAGS()";
  const cluster = TestCluster.naive([], ["root.g"]);
  const select = bound(sql);
  const prepared = PreparedPlan.of(select, await planOf(select, new QueryRun(cluster, OPTIONS)), OPTIONS);
  expect(prepared?.planFor(select, { cluster, options: OPTIONS })).toBeDefined();
  for (const change of [{ zone: "+02:00" }, { rules: { ...OWN_RULES, namesAsTyped: true } }])
    expect(prepared?.planFor(select, { cluster, options: { ...OPTIONS, ...change } })).toBeUndefined();
  cluster.groupsOf = () => [1, 2, 3, 4, 5];
  expect(prepared?.planFor(select, { cluster, options: OPTIONS })).toBeUndefined();
});
