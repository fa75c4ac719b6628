import { Session as Inspector } from "node:inspector/promises";
import { expect, it, onTestFinished } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

const FEW = 300;
const MANY = 1300;
const REPEATS = 5;
const PASSWORD = "a long password";

/** Counts the calls of the product's functions, which V8 does exactly. A callback that scans a list counts per item. */
async function callCounter(): Promise<(work: () => Promise<unknown>) => Promise<number>> {
  const inspector = new Inspector();
  inspector.connect();
  onTestFinished(() => inspector.disconnect());
  await inspector.post("Profiler.enable");
  await inspector.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  return async (work) => {
    await inspector.post("Profiler.takePreciseCoverage");
    await work();
    const { result } = await inspector.post("Profiler.takePreciseCoverage");
    return result
      .filter(({ url }) => /packages\/(?!testkit)[\w-]+\/src\//.test(url))
      .flatMap(({ functions }) => functions)
      .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
  };
}

/** Each statement names a few paths. `n` differs in each run. */
const OF_ROOT: readonly ((n: number) => string)[] = [
  () => "SELECT s FROM root.db7.d",
  () => "SELECT count(*) FROM root.db7.*",
  () => "SELECT last s FROM root.db7.d",
  () => "SELECT s FROM root.db7.missing.*",
  () => "SHOW TIMESERIES root.db7",
  () => "SHOW DATABASES root.db7",
  () => "SHOW CHILD PATHS root.db7",
  () => "SHOW TTL ON root.db7",
  (n) => `INSERT INTO root.db8.d(time, s) VALUES (now(), ${n})`,
  (n) => `INSERT INTO root.auto${n}.d(time, s) VALUES (now(), 1)`,
  (n) => `CREATE DATABASE root.new${n} WITH TTL=86400000`,
  (n) => `SET TTL TO root.db9 ${1000 - n}d`,
  (n) => `SET TTL TO root.db9.d${n}.** 1d`,
  (n) => `UNSET TTL TO root.db9.d${n}.**`,
  (n) => `SET SCHEMA TEMPLATE t TO root.new${n}.t`,
  (n) => `CREATE ROLE role${n}`,
  (n) => `GRANT ROLE readers PRIVILEGES 'READ_TIMESERIES' ON root.new${n}`,
  (n) => `DROP DATABASE root.new${n}`,
  // Notes on missing paths list some series, so each run leaves as many as it found.
  (n) => `DROP DATABASE root.auto${n}`,
];
const OF_READER = ["SELECT s FROM root.db7.d", "SELECT s FROM root.db7.*"];

it("the work of a statement does not grow with the databases, TTLs, grants and templates that it does not name", async () => {
  const callsOf = await callCounter();
  const at = await backingUp({ nodes: 1, changes: { minGroupsPerNode: 1 } });
  await at.sql(
    "CREATE SCHEMA TEMPLATE t (v INT32)",
    "CREATE ROLE readers",
    `CREATE USER reader '${PASSWORD}'`,
    "GRANT readers TO reader",
  );
  let made = 0;
  const growTo = async (count: number): Promise<void> => {
    for (; made < count; made++)
      await at.sql(
        `CREATE DATABASE root.db${made} WITH TTL=86400000`,
        `SET SCHEMA TEMPLATE t TO root.db${made}.t`,
        `CREATE ROLE of_db${made}`,
        `GRANT ROLE readers PRIVILEGES 'READ_TIMESERIES' ON root.db${made}.d`,
      );
  };
  /** The median leaves out the runs in which a periodic task was due. */
  const measure = async (first: number): Promise<ReadonlyMap<string, number>> => {
    const reader = await at.connect(at.cluster, { user: "reader", password: PASSWORD });
    const calls = new Map<string, number[]>();
    const run = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      // The periodic tasks first handle the previous statement's change.
      await at.cluster.run(1100);
      calls.set(name, [...(calls.get(name) ?? []), await callsOf(work)]);
    };
    for (let n = first; n < first + REPEATS; n++) {
      for (const text of OF_ROOT) await run(text(0), () => at.rows(text(n)));
      for (const text of OF_READER) await run(`reader: ${text}`, () => reader.rows(text));
    }
    return new Map(Array.from(calls, ([name, all]) => [name, all.sort((a, b) => a - b)[REPEATS >> 1] as number]));
  };

  await growTo(FEW);
  await at.sql("INSERT INTO root.db7.d(time, s) VALUES (now(), 1)");
  const few = await measure(1);
  await growTo(MANY);
  const many = await measure(100);

  expect(Math.min(...few.values())).toBeGreaterThan(100);
  // A scan adds at least one call per database. The binary searches add a few hundred in all.
  const grown = Array.from(many, ([name, calls]) => ({ name, added: calls - (few.get(name) as number) }));
  expect(grown.filter(({ added }) => added > 0.8 * (MANY - FEW))).toEqual([]);
});
