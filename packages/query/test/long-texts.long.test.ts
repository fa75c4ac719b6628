import { RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, checksSpeed, seeds } from "@ringtide/testkit/testing";
import { DataType, type Value } from "@ringtide/tsfile";
import { RE2JS } from "re2js";
import { expect, it } from "vitest";
import { devicesOfGroup } from "./fleet-support.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

function clusterOf(texts: readonly string[]): TestCluster {
  const points = texts.map((value, at) => ({ time: BigInt(at), value }));
  return TestCluster.naive([{ device: "root.a.d", measurement: "t", type: DataType.TEXT, points }], ["root.a"], 20_000);
}

async function valuesOf(cluster: TestCluster, item: string): Promise<readonly (Value | null | undefined)[]> {
  return (await cluster.rows(`SELECT ${item} FROM root.a.d`)).rows.map(({ values }) => values[0]);
}

/** The clock jumps ahead whenever it is read, so the query yields at every opportunity. */
function countTurns(cluster: TestCluster, onTurn: (turns: number) => void = () => undefined): { turns: number } {
  const counted = { turns: 0, ms: 0 };
  cluster.clock = {
    ...cluster.clock,
    monotonicMs: () => (counted.ms += 2),
    nextTurn: (callback) => {
      onTurn(++counted.turns);
      systemClock.nextTurn(callback);
    },
  };
  return counted;
}

const LONG = `${"a".repeat(20_000)}b`;
const SLOW_REGEXP = "t REGEXP '[ab]{400}[^a]$'";
const SLOW_LIKE = `t LIKE '%${"a_".repeat(200)}b'`;

it.each([
  `SELECT t FROM root.a.d WHERE ${SLOW_REGEXP}`,
  `SELECT t FROM root.a.d WHERE ${SLOW_LIKE} ALIGN BY DEVICE`,
  `SELECT ${SLOW_LIKE} FROM root.a.d`,
  "SELECT string_matches(t, 'regex'='.*[ab]{400}') FROM root.a.d",
  `SELECT change_points(${SLOW_REGEXP}) FROM root.a.d`,
  `SELECT non_zero_count(${SLOW_REGEXP}) FROM root.a.d`,
  `SELECT count(t) FROM root.a.d HAVING ${SLOW_REGEXP.replace("t", "last_value(t)")}`,
  `SELECT count(t) FROM root.a.d WHERE ${SLOW_REGEXP.replace("t", `concat(t, '')`)} OR time > 5`,
  `SELECT ${"upper(lower(".repeat(60)}t${"))".repeat(60)} FROM root.a.d`,
])("the query yields to the event loop while it processes one long text: %#", async (sql) => {
  const cluster = clusterOf([LONG]);
  const counted = countTurns(cluster);
  expect((await cluster.rows(sql)).rows).toHaveLength(1);
  expect(counted.turns).toBeGreaterThan(100);
});

it.each([SLOW_REGEXP, SLOW_LIKE])("a query can be cancelled in the middle of a text: %#", async (condition) => {
  const cluster = clusterOf([LONG]);
  const abort = new AbortController();
  countTurns(cluster, (turns) => turns === 50 && abort.abort(new RingtideError("QUERY_CANCELLED", "killed")));
  const rows = cluster.query(`SELECT t FROM root.a.d WHERE ${condition}`, abort.signal).then(collect);
  await expect(rows).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
  expect(cluster.openStreams).toBe(0);
});

const NEARLY = `${"1".repeat(30_000)}2${"1".repeat(30)}`;

it.each([
  ["string_contains", `string_contains(t, 's'='${NEARLY}')`, false],
  ["locate", `locate(t, 'target'='${NEARLY}')`, -1],
  ["locate from the end", `locate(t, 'target'='${NEARLY}', 'reverse'='true')`, -1],
  ["replace", `length(replace(t, '${NEARLY}', ''))`, 100_001],
  ["cast", "cast(t AS DOUBLE) IS NULL", true],
])("%s takes linear time for a text that nearly matches", async (_, item, expected) => {
  const startMs = performance.now();
  expect(await valuesOf(clusterOf([`${"1".repeat(100_000)}x`]), item)).toEqual([expected]);
  if (checksSpeed) expect(performance.now() - startMs).toBeLessThan(500);
});

it("refuses a function that produces more text for a batch than a block can hold", async () => {
  const cluster = clusterOf(Array.from({ length: 700 }, () => "a"));
  await expect(valuesOf(cluster, `concat(t, '${"x".repeat(100_000)}')`).then(() => "rows")).rejects.toMatchObject({
    code: "QUERY_TOO_LARGE",
  });
});

it("matches a pattern that has more states than the cache of its automaton holds", async () => {
  const dice = new Dice(1);
  const text = Array.from({ length: 6000 }, () => dice.pick(["a", "b"])).join("");
  const texts = ["a", "b"].map((letter) => `${text.slice(0, -401)}${letter}${text.slice(-400)}`);
  expect(await valuesOf(clusterOf(texts), "t REGEXP 'a[ab]{400}$'")).toEqual([true, false]);
});

const REGEXP_PARTS = [
  "a",
  "b*",
  "(a|泵b)+",
  "[^a]",
  ".",
  "(?s:.*)",
  "^",
  "$",
  "(?m:^)",
  "(?m:$)",
  "\\b",
  "(?i:A)",
  "🌊?",
];
/** Never matches, and makes a pattern so large that texts of a few dozen characters count as long. */
const BALLAST = "(?:z{700})?";

it("matches long texts in the same way as short ones", async () => {
  for (const seed of seeds(amount(25, 1000))) {
    const dice = new Dice(seed);
    const some = (parts: readonly string[], most: number) =>
      Array.from({ length: dice.below(most) }, () => dice.pick(parts)).join("");
    const letters = dice.pick([["a", "b"], [..."aaaaaaab"], [..."aab 泵🌊\n"]]);
    const texts = Array.from({ length: 12 }, (_, at) => some(letters, at === 0 ? 20_000 : 150));
    const pattern = some(REGEXP_PARTS, 6) + BALLAST;
    const wildcards = `${dice.pick(["", "%"])}${some([...letters, "_", "_", "%"], 30)}`;
    const sought = `a${some(letters, dice.pick([3, 20]))}`;
    const compiled = RE2JS.compile(pattern);
    const like = RE2JS.compile(wildcards.replaceAll("%", ".*").replaceAll("_", "."), RE2JS.DOTALL);
    const before = (text: string, at: number) => (at < 0 ? -1 : Array.from(text.slice(0, at)).length);
    const written = pattern.replaceAll("\\", "\\\\");
    const items: readonly (readonly [string, (text: string) => Value])[] = [
      [`t REGEXP '${written}'`, (text) => compiled.test(text)],
      [`string_matches(t, 'regex'='${written}(?s:.*)')`, (text) => compiled.matcher(text).lookingAt()],
      [`t LIKE '${wildcards}'`, (text) => like.testExact(text)],
      [`string_contains(t, 's'='${sought}')`, (text) => text.includes(sought)],
      [`locate(t, 'target'='${sought}')`, (text) => before(text, text.indexOf(sought))],
      [`locate(t, 'target'='${sought}', 'reverse'='true')`, (text) => before(text, text.lastIndexOf(sought))],
      [`replace(t, '${sought}', '-')`, (text) => text.replaceAll(sought, "-")],
    ];
    const cluster = clusterOf(texts);
    for (const [item, expected] of items)
      expect(await valuesOf(cluster, item), `SEED=${seed}: ${item}`).toEqual(texts.map(expected));
  }
});

const GROWN = `replace(t, 'a', '${"x".repeat(100_000)}')`;

it.each([
  ["a column", `SELECT ${GROWN} FROM root.a.*`],
  ["an intermediate value", `SELECT startsWith(${GROWN}, 'target'='x') FROM root.a.*`],
])("does not add up the text of different devices in %s", async (_, select) => {
  // The texts of the first devices do not grow, so the later ones are processed many at a time.
  const series = devicesOfGroup(100, "root.a.d").map((device, at) => {
    const points = Array.from({ length: 20 }, (_, time) => ({ time: BigInt(time), value: at < 60 ? "b" : "a" }));
    return { device, measurement: "t", type: DataType.TEXT, points };
  });
  const cluster = TestCluster.naive(series, ["root.a"], 2000);
  cluster.clock = { ...cluster.clock, monotonicMs: () => 0 };
  let rows = 0;
  for await (const batch of (await cluster.query(`${select} ALIGN BY DEVICE`)).batches) rows += batch.rows;
  expect(rows).toBe(2000);
});
