import { RingtideError } from "@ringtide/common";
import { splitText } from "@ringtide/sql";
import { SeededRandom } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Select, Statement } from "../src/ast.ts";
import type { Context, Measurement } from "../src/context.ts";
import { keepTranslation, preparedTranslation } from "../src/select/prepared.ts";
import { queryOf } from "../src/select/query.ts";
import { translate } from "../src/select/translate.ts";
import { parseQuery } from "../src/syntax/parse.ts";
import { PreparedQueries } from "../src/syntax/prepared.ts";
import { expressionText } from "../src/syntax/print.ts";

const LITERALS = [
  ...["'a'", "'host_1234'", "''", "'2026-01-01T00:00:00Z'", "'a/b'", "5", "1767225600000000000", "9".repeat(19)],
  ...["9".repeat(30), "1767225600000ms", "10s", "5x", "2026-01-01", "1.5"],
];

/** Returns undefined for an invalid query. */
function parsed(text: string): readonly Statement[] | undefined {
  const parsing = parseQuery(text);
  try {
    for (let step = parsing.next(); ; step = parsing.next()) if (step.done === true) return step.value;
  } catch (error) {
    if (error instanceof RingtideError) return undefined;
    throw error;
  }
}

/** Error messages print conditions with the parentheses that were written. */
function conditionsOf(statements: readonly Statement[] | undefined): unknown {
  return statements?.map((one) => one.kind === "select" && one.where && expressionText(one.where));
}

it.each([
  "SELECT max(v) FROM cpu WHERE ((host = ?) OR host = ?) AND time >= ? GROUP BY time(1m), host",
  "SELECT v FROM cpu WHERE time > now() - ? AND v > - ? AND w = (?) LIMIT ?",
  "SELECT v FROM cpu WHERE host =~ /^(a ? b|c)$/ AND v = ? GROUP BY time(?) fill(?)",
  "SELECT w + ? FROM (SELECT w FROM cpu WHERE b = ?) WHERE time < ?",
])("a prepared %s has the tree of the parser", (template) => {
  const random = new SeededRandom(SEED);
  const prepared = new PreparedQueries();
  let hits = 0;
  for (let run = 0; run < 1000; run++) {
    const choose = (): string => (random.chance(0.5) ? "5" : random.pick(LITERALS));
    const query = template.replaceAll("?", choose);
    const text = splitText("", query);
    if (text === undefined) continue;
    const expected = parsed(query);
    const found = prepared.get(text);
    if (found === undefined) {
      if (expected !== undefined) prepared.add(text, expected);
      continue;
    }
    hits++;
    expect(found, query).toEqual(expected);
    expect(conditionsOf(found), query).toEqual(conditionsOf(expected));
  }
  expect(hits).toBeGreaterThan(50);
});

const FLOATS = ["DOUBLE"] as const;
const CPU: Measurement = {
  name: "cpu",
  devices: ["root.db.cpu.**"],
  tags: new Set(["host", "rack"]),
  fields: new Map([
    ["v", { node: "v", types: FLOATS }],
    ["w", { node: "w", types: FLOATS }],
  ]),
};

/** The node knows one measurement, and translating runs no query. */
function contextAt(now: bigint, measurement = CPU): Context {
  return {
    database: "db",
    policy: "",
    precision: "ms",
    now,
    names: {
      measurements: async () => [measurement],
      cached: () => measurement,
      stopReusing: () => false,
      matching: async () => new Set(),
    },
    query: () => Promise.reject(new Error("a translation has run a query")),
    pacer: { isDue: false, pace: async () => undefined },
  };
}

function selectOf(prepared: PreparedQueries, query: string): Select {
  const text = splitText("", query);
  const known = text && prepared.get(text);
  const statements = known ?? parsed(query) ?? [];
  if (text !== undefined && known === undefined) prepared.add(text, statements);
  return statements[0] as Select;
}

/** The paths of a prepared tree keep the place of its first run, which no message shows. */
function withoutPlaces(tree: unknown): string | undefined {
  return JSON.stringify(tree, (key, value) =>
    key === "place" ? undefined : typeof value === "bigint" ? `${value}` : value,
  );
}

const CONDITIONS = [
  "host = ? AND time >= #ms AND time < #ms",
  "(host = ? OR rack = ?) AND time > now() - #ms",
  "(# = # OR host != ?) AND v > # AND time <= #ms",
  "(# = # AND time >= #ms) AND host = ?",
];

it.each([
  ["SELECT max(v), mean(w) FROM cpu WHERE % GROUP BY time(1s), host", true],
  ["SELECT mean(v) FROM cpu WHERE % GROUP BY time(1s, 10ms) fill(previous) ORDER BY time DESC LIMIT 3 SLIMIT 2", true],
  ["SELECT count(v) FROM cpu WHERE % GROUP BY time(1s) fill(none) tz('Europe/Berlin')", true],
  ["SELECT v, host FROM cpu WHERE % LIMIT 4", true],
  ["SELECT difference(v) FROM cpu WHERE %", true],
  ["SELECT max(v) FROM cpu WHERE % GROUP BY time(1s, now())", false],
  ["SELECT derivative(max(v)) FROM cpu WHERE % GROUP BY time(1s)", false],
  ["SELECT mean(v) FROM cpu WHERE %", false],
  ["SELECT sample(v, 2) FROM cpu WHERE %", false],
  ["SELECT max(*) FROM cpu WHERE % GROUP BY time(1s)", false],
  ["SELECT max(v), max(later) FROM cpu WHERE % GROUP BY time(1s)", false],
])("a repeated %s has the translation of a new one", async (template, isPrepared) => {
  const random = new SeededRandom(SEED);
  const prepared = new PreparedQueries();
  let hits = 0;
  for (let run = 0; run < 100; run++) {
    const query = template
      .replace("%", random.pick(CONDITIONS))
      .replaceAll("?", () => random.pick(["'a'", "'host_12'", "''"]))
      .replaceAll("#", () => random.pick(["1", "2500", "70000"]));
    const context = contextAt(BigInt(100_000 + run));
    const select = selectOf(prepared, query);
    const checked = await queryOf(select, context);
    const expected = translate(checked, "cpu", context);
    const found = preparedTranslation(select, context);
    expect(preparedTranslation(select, contextAt(0n, { ...CPU })), "after the names were read again").toBeUndefined();
    if (found !== undefined) {
      hits++;
      expect(JSON.parse(withoutPlaces(found.tree) ?? "0"), query).toEqual(JSON.parse(withoutPlaces(expected) ?? "0"));
    } else if (expected !== undefined) keepTranslation(checked, expected);
  }
  expect(hits > 0).toBe(isPrepared);
});
