import { Deadline } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { parse, type SelectStatement } from "@ringtide/sql";
import { expect, it } from "vitest";
import { bindClauses } from "../src/bind/clauses.ts";
import type { BoundSelect } from "../src/bound-select.ts";
import { QueryRun } from "../src/coordinator/reply.ts";
import { planOf } from "../src/plan/plan.ts";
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

/** The two sets of literals have the same lengths, so that the places in the texts agree. */
function spellings(template: string): readonly [string, string] {
  const fill = (from: number, to: number, site: string): string =>
    template.replaceAll("$from", String(from)).replaceAll("$to", String(to)).replaceAll("$site", `'${site}'`);
  return [fill(1000, 2000, "east"), fill(3000, 7000, "west")];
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
