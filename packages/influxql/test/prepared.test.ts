import { RingtideError } from "@ringtide/common";
import { splitText } from "@ringtide/sql";
import { SeededRandom } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Statement } from "../src/ast.ts";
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
