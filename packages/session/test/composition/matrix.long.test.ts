/** Features, groupings and clauses compose: few combinations are refused, and all wordings equal one model or warn. */
import { asRingtideError } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import { beforeAll, expect, it } from "vitest";
import { backingUp } from "../../../../test/support/backing-up.ts";
import {
  type Clause,
  COMBINATIONS,
  type Combination,
  expectedRows,
  hasLevelColumns,
  type ResultRow,
  sqlOf,
} from "./matrix.ts";
import { INSERTS } from "./plant.ts";

/** All 20,000 combinations take many minutes. With a prime stride, the sample meets each clause in many groupings. */
const STRIDE = amount(29, 13);
const REFUSALS = ["SQL_SYNTAX", "SQL_SEMANTIC", "UNSUPPORTED"];

interface Answer {
  readonly names: readonly string[];
  readonly rows: readonly { readonly time: unknown; readonly values: readonly unknown[] }[];
  readonly hasWarning: boolean;
}

type Ask = (sql: string) => Promise<Answer>;

const outcomes: Record<"equal" | "refused" | "different" | "failed", string[]> = {
  equal: [],
  refused: [],
  different: [],
  failed: [],
};

function rowsOf({ names, rows }: Answer, hasColumns: boolean): readonly ResultRow[] {
  return rows.flatMap(({ time, values }) => {
    const row = (keys: readonly unknown[], value: unknown): ResultRow => ({
      keys: keys.map(String),
      second: Number(time ?? 0) / 1000,
      value: value === null ? null : Number(value),
    });
    if (!hasColumns) return [row(values.slice(0, -1), values.at(-1))];
    return names.map((name, at) => row([...new Set(name.match(/root\.\*\.\w+\.\*/g))], values[at]));
  });
}

/** Describes what the clause determines. Ties may have any keys, and stored keys are part of the paths. */
function describeRows(rows: readonly ResultRow[], clause: Clause): string {
  const text = (value: number | null): string => String(value === null ? null : Number(value.toFixed(6)));
  if (clause === "top") return rows.map(({ value }) => text(value)).join("; ");
  const series = Map.groupBy(rows, ({ keys }) => (clause === "into" ? "" : keys.join()));
  const texts = Array.from(series, ([keys, own]) => {
    const points = own.map(({ second, value }) => `${second}=${text(value)}`);
    return `${keys} ${clause === "into" ? points.sort() : points}`;
  });
  return texts.sort().join("; ");
}

function inOrder(rows: readonly ResultRow[], clause: Clause): readonly ResultRow[] {
  if (clause === "top")
    return rows.toSorted((a, b) => (b.value ?? -Number.MAX_VALUE) - (a.value ?? -Number.MAX_VALUE)).slice(0, 3);
  return rows.toSorted((a, b) => (clause === "descending" ? b.second - a.second : a.second - b.second));
}

async function check(ask: Ask, combination: Combination, target: string): Promise<void> {
  const { clause } = combination;
  const sql = sqlOf(combination, target);
  try {
    const answer = await ask(sql);
    const rows =
      clause === "into"
        ? rowsOf(await ask(`SELECT v FROM ${target}, ${target}.** ALIGN BY DEVICE`), false)
        : rowsOf(answer, hasLevelColumns(combination));
    const actual = describeRows(rows, clause);
    const expected = describeRows(inOrder(expectedRows(combination), clause), clause);
    if (answer.hasWarning) outcomes.different.push(`${sql}\n  has a false warning`);
    else if (actual === expected) outcomes.equal.push(sql);
    else outcomes.different.push(`${sql}\n  actual   ${actual}\n  expected ${expected}`);
  } catch (error) {
    const { code, message } = asRingtideError(error);
    outcomes[REFUSALS.includes(code) ? "refused" : "failed"].push(`${sql}\n  ${code}: ${message}`);
  }
}

beforeAll(async () => {
  const at = await backingUp({ nodes: 1 });
  await at.cluster.run(2000);
  await at.sql(...INSERTS, "INSERT INTO root.weather.station(time, sun) VALUES (-1000, 1.5)");
  const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
  const ask: Ask = async (sql) => {
    const result = await at.during(session.execute(sql));
    const rows = await at.during(result.toArray());
    return {
      names: result.columns.map(({ name }) => name),
      rows,
      hasWarning: result.notes.some((note) => /devices/.test(note)),
    };
  };
  for (const [number, combination] of COMBINATIONS.entries())
    if (number % STRIDE === 0) await check(ask, combination, `root.out.n${number}`);
  console.log(
    Object.entries(outcomes)
      .map(([name, { length }]) => `${length} ${name}`)
      .join(", "),
  );
});

it("fewer than 3% of the combinations are refused", () => {
  const { length } = Object.values(outcomes).flat();
  expect(length).toBeGreaterThanOrEqual(405);
  expect(outcomes.refused.length / length, outcomes.refused.slice(0, 50).join("\n")).toBeLessThan(0.03);
});

it("no combination fails with INTERNAL or another error", () => {
  expect(outcomes.failed).toEqual([]);
});

it("every result equals the model", () => {
  expect(outcomes.different).toEqual([]);
});
