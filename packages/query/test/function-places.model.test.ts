import { asRingtideError } from "@ringtide/common";
import type { QueryResult } from "@ringtide/query";
import type { DialectName } from "@ringtide/session";
import type { FunctionName, TypeName } from "@ringtide/sql";
import type { Answer } from "@ringtide/testkit/sql-model/clauses";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import {
  FUNCTIONS,
  POSITIONS,
  type Position,
  placedCall,
  placesData,
  randomCall,
} from "@ringtide/testkit/sql-model/function-places";
import { differenceOf, UNDECIDED } from "@ringtide/testkit/sql-model/random-answers";
import { TYPES } from "@ringtide/testkit/sql-model/random-expressions";
import { STORAGE_GROUPS } from "@ringtide/testkit/sql-model/random-series";
import { wildSelect } from "@ringtide/testkit/sql-model/wild-selects";
import { amount, isFull, SEED } from "@ringtide/testkit/testing";
import { seriesTypeOf } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const DIALECTS: readonly DialectName[] = ["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"];
const REFUSALS = /^(?:SQL_SEMANTIC|TYPE_MISMATCH|UNSUPPORTED):/;

const data = placesData(new Dice(SEED));
const cluster = TestCluster.naive(data.series, STORAGE_GROUPS, 4);

type Case = readonly [name: FunctionName, type: TypeName, position: Position, dialect: DialectName];

/** Describes what is wrong with the result, or returns undefined if it is correct. */
async function faultOf([name, type, position, dialect]: Case): Promise<string | undefined> {
  const { sql, question, hasTags } = placedCall(name, type, position, dialect);
  const ask = async (): Promise<Answer> => {
    const { names, rows, result } = await cluster.rows(sql, "UTC", dialect);
    const shown = <T>(list: readonly T[]) => list.slice(hasTags ? 1 : 0);
    const types = shown(result.columns.map(seriesTypeOf));
    return { names: shown(names), types, rows: rows.map(({ time, values }) => ({ time, values: shown(values) })) };
  };
  let fault: string | undefined;
  if (question === undefined) {
    const outcome = await ask().then(() => "rows", told);
    // Release 0.12 also ranks these types, which the model does not.
    const isRanked = dialect === "iotdb-0.12" && /^m(?:in|ax)_value$/.test(name) && ["TEXT", "BOOLEAN"].includes(type);
    if (!REFUSALS.test(outcome) && !(isRanked && outcome === "rows")) fault = `${outcome}, not a refusal`;
  } else {
    const rules = { isIotdb: dialect !== "ringtide", mixesDevices: dialect === "iotdb-1" };
    // Each dialect has its own column names.
    const shaped = (answer: Answer) => ({ ...answer, names: answer.names.map(() => "") });
    fault = await differenceOf({ question, data, rules, shaped }, ask);
  }
  return fault === undefined || fault === UNDECIDED ? undefined : `${dialect}: ${sql}: ${fault}`;
}

function told(error: unknown): string {
  const { code, message } = asRingtideError(error);
  return `${code}: ${message}`;
}

/** The full run yields each function in each position, with each nesting and type. A short run takes a sample. */
function* cases(dice: Dice): Generator<Case> {
  for (const name of FUNCTIONS)
    for (const ofPlace of POSITIONS) {
      if (!isFull && !dice.chance(0.1)) continue;
      const calls = isFull
        ? TYPES.flatMap((type) => ofPlace.map((position) => [type, position] as const))
        : [randomCall(dice, name, ofPlace)];
      for (const call of calls) yield [name, ...call, dice.pick([...DIALECTS, "ringtide"])];
    }
}

it("each function matches the model in each clause, or is refused where it is invalid", async () => {
  const faults: string[] = [];
  for (const one of cases(new Dice(SEED))) {
    const fault = await faultOf(one);
    if (fault !== undefined) faults.push(fault);
  }
  expect(faults.slice(0, 10)).toEqual([]);
  expect(cluster.openStreams).toBe(0);
});

it("__endTime with DISABLE ALIGN is refused", async () => {
  const sql = "SELECT __endTime, count(i1) FROM root.a.d1 GROUP BY SESSION(1ms) DISABLE ALIGN";
  await expect(cluster.rows(sql, "UTC", "iotdb-0.12")).rejects.toMatchObject({ code: "SQL_SEMANTIC" });
});

it.each([
  "GROUP BY TAGS(site)",
  "GROUP BY ([0, 12), 2ms), TAGS(site)",
  "GROUP BY LEVEL = 1",
  "ALIGN BY TAGS(site)",
  "",
])("an aggregate in WHERE is refused with '%s'", async (clause) => {
  for (const aggregate of ["last_value(time + 0)", "max(i1)", "count_if(b1)", "integral(d1 + 1)"]) {
    const sql = `SELECT count(i1) FROM root.a.d1 WHERE ${aggregate} IS NOT NULL ${clause}`;
    await expect(cluster.rows(sql), sql).rejects.toMatchObject({ code: "SQL_SEMANTIC" });
  }
});

it("no syntactically valid SELECT fails with INTERNAL", async () => {
  const dice = new Dice(SEED);
  const faults: string[] = [];
  let answered = 0;
  const runs = amount(600, 120_000);
  for (let run = 0; run < runs; run++) {
    const usesUnmodeled = run % 2 === 1;
    const sql = wildSelect(dice, { usesUnmodeled });
    const dialect = usesUnmodeled && dice.chance(0.7) ? "ringtide" : dice.pick(DIALECTS);
    cluster.computesHere = dice.chance(0.2);
    const outcome = await cluster
      .rows(sql, "UTC", dialect)
      .then(({ result }) => {
        // SELECT INTO asks where the columns come from.
        (result as QueryResult).sources?.();
        return "rows";
      })
      .catch(told);
    if (outcome === "rows") answered++;
    else if (
      !/^(?:SQL_|PATH_|TYPE_MISMATCH|UNSUPPORTED|VALUE_OUT_OF_RANGE|TIME_OUT_OF_RANGE|QUERY_TOO_LARGE)/.test(outcome)
    )
      faults.push(`${dialect}: ${sql}: ${outcome}`);
  }
  expect(faults.slice(0, 10)).toEqual([]);
  expect(answered).toBeGreaterThan(runs / 5);
  expect(cluster.openStreams).toBe(0);
});
