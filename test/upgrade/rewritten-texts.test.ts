/* The explicit form of a statement must give what 0.6.0 gave for the original, unless a change of meaning is reported. */

import type { Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { upgradeText } from "@ringtide/sql";
import { amount } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { answerOf } from "./support/answers.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { SINGLE_NODE } from "./support/row-sender.ts";
import { at } from "./support/tags.ts";

/** The short run takes every eleventh statement, which no list's length is a multiple of. */
const STEP = amount(11, 1);

const DATA = [
  "INSERT INTO root.h.a(time, t, k, s) VALUES (1, 90, 1, 'on'), (2, 20, 2, 'on'), (4, 30, 2, 'off'), (7, 99, 5, 'on')",
  "INSERT INTO root.h.a(time, k) VALUES (3, 7), (8, 1)",
  "INSERT INTO root.h.b(time, t, k, s) VALUES (1, 95, 3, 'on'), (2, 99, 0, 'off'), (5, 10, 4, 'on'), (7, 70, 2, 'on')",
  "INSERT INTO root.h.c(time, t) VALUES (1, 60), (6, 15), (7, 80), (9, 40)",
  "INSERT INTO root.h.a.m(time, t) VALUES (2, 55), (5, 65)",
  "ALTER DEVICE root.h.a UPSERT TAGS(line=one)",
  "ALTER DEVICE root.h.b UPSERT TAGS(line=one)",
];

const POINTS = [
  "t",
  "*",
  "t + 1",
  "t * k",
  "t, k",
  "coalesce(t, 0)",
  "t IS NULL",
  "CASE WHEN t > 50 THEN 1 ELSE 0 END",
  "difference(t)",
  "diff(t, 'ignoreNull'='false')",
  "top_k(t, 'k'='2')",
  "zero_count(t > 50)",
  "locf(t), k",
  "locf(t) + 1, k",
];
const AGGREGATES = [
  "count(t)",
  "count(*)",
  "max(t) - min(t)",
  "max_by(t, k)",
  "count_if(t > 50)",
  "count_if(t > 50, 2)",
  "count_time(t)",
  "percentile(t, 0.9), percentile(k, 50)",
  "sum(difference(t))",
  "integral(t)",
  "avg(locf(t)), count(k)",
  "max(locf(t))",
  "sum(locf(t) * locf(k)), min(locf(t))",
  "count(locf(t))",
  "duration_if(t > 50)",
  "coalesce(avg(t), 0)",
];
const SOURCES = ["root.h.a", "root.h.*", "root.h.**", "root.h.a, root.h.c"];
const CONDITIONS = ["", " AND t > 50", ' AND (s = "on" OR k > 4)', " AND *.t > 50"];
const OF_POINTS = ["", "ALIGN BY DEVICE", "ALIGN BY TAGS(line)", "FILL(previous)"];
const OF_AGGREGATES = [
  ...OF_POINTS.slice(0, 3),
  "GROUP BY time(4ms)",
  "GROUP BY time(4ms) HAVING max(t) > 25",
  "GROUP BY LEVEL = 1",
  "GROUP BY time(4ms), LEVEL = 2 HAVING count(t) > 0",
  "GROUP BY TAGS(line)",
  "GROUP BY VARIATION(k)",
  "GROUP BY SESSION(1ms)",
];

/** Like panels and the runs of stored queries, all have a time range. */
function* statements(): Generator<string> {
  const lists = [
    ...POINTS.map((items) => [items, OF_POINTS] as const),
    ...AGGREGATES.map((items) => [items, OF_AGGREGATES] as const),
  ];
  for (const [items, clauses] of lists)
    for (const clause of clauses)
      for (const from of SOURCES)
        for (const condition of CONDITIONS)
          yield `SELECT ${items} FROM ${from} WHERE time >= 0 AND time < 12${condition} ${clause}`;
  for (const items of AGGREGATES)
    for (const inner of OF_POINTS)
      for (const clause of OF_AGGREGATES.slice(0, 4))
        yield `SELECT ${items} FROM (SELECT t, k FROM root.h.* WHERE time >= 0 AND time < 12 ${inner}) ${clause}`;
  for (const items of ["avg(v)", "max(v), count(k)", "integral(v)"])
    for (const clause of ["", "GROUP BY time(4ms)"])
      yield `SELECT ${items} FROM (SELECT locf(t) AS v, k FROM root.h.a WHERE time >= 0 AND time < 12) ${clause}`;
  const inner =
    "(SELECT count_if(t > 50), percentile(t, 0.9) FROM root.h.* WHERE time >= 0 AND time < 12 ALIGN BY DEVICE)";
  yield `SELECT sum("count_if(t > 50)"), count(\`percentile(t, 0.9)\`) FROM ${inner}`;
}

function resultOf(session: Session, sql: string): Promise<string | undefined> {
  return answerOf(session, sql).then(
    ({ rows }) => JSON.stringify(rows),
    (error: unknown) => `error ${asRingtideError(error).code}`,
  );
}

it(`a rewritten statement has the rows that the original had in ${PREVIOUS.number}`, async () => {
  const all = [...statements()].map((original) => ({
    original,
    ...upgradeText(original, { precision: "ms", maxLength: 8000 }),
  }));
  const kept = all.filter(({ changes }, index) => changes.length === 0 && (all.length - 1 - index) % STEP === 0);
  const { nodes } = await releasedNodes(PREVIOUS.commit, 1);
  const [node] = nodes as [NodeProcess];
  await node.startAs("released", SINGLE_NODE);
  const released: (string | undefined)[] = [];
  await at(node.rpc, async (session) => {
    for (const sql of DATA) await session.execute(sql);
    for (const { original } of kept) released.push(await resultOf(session, original));
  });
  await node.kill();
  await node.startAs("today", SINGLE_NODE);

  const differences: string[] = [];
  let rewritten = 0;
  await at(node.rpc, async (session) => {
    for (const [index, { original, sql }] of kept.entries()) {
      const before = released[index];
      if (before?.startsWith("error")) continue;
      if (sql !== original) rewritten++;
      const after = await resultOf(session, sql);
      if (after !== before) differences.push(`${sql}\n  ${before}\n  ${after}`);
    }
  });
  expect(differences.join("\n")).toBe("");
  expect(rewritten).toBeGreaterThan(500 / STEP);
});
