/* Runs set-up files on InfluxDB and on Ringtide, and compares what their continuous queries write. */

import { readFileSync } from "node:fs";
import type { Expression, MeasurementSource, Select, StatementOf, Target } from "@ringtide/influxql";
import { identifier, parseQuery } from "@ringtide/influxql";
import { letTimePass } from "@ringtide/testkit/testing";
import { runCommand } from "../../robustness/support/arguments.ts";
import { startEmptyInfluxDb } from "../../support/influxdb.ts";
import { LocalCluster } from "../support/cluster.ts";
import { type Answer, answerOf, firstDifference, type Series } from "./answers.ts";
import { ask } from "./servers.ts";

type Query = StatementOf<"createContinuousQuery"> & { readonly text: string };

const MINUTE_MS = 60_000;
const HISTORY_MS = 180 * MINUTE_MS;
const STEP_MS = 23_000;

/** A statement starts a line, with or without a semicolon before it. */
function statementsOf(file: string): readonly string[] {
  const text = readFileSync(file, "utf8").replaceAll(/^#.*/gm, "");
  return text.split(/^(?=(?:CREATE|ALTER|DROP|GRANT)\b)/im).filter((one) => one.trim() !== "");
}

function parsed(text: string): Query {
  const parsing = parseQuery(text);
  for (let step = parsing.next(); ; step = parsing.next()) if (step.done) return { ...(step.value[0] as Query), text };
}

function namesIn(expression: Expression): readonly string[] {
  if (expression.kind === "binary") return [expression.left, expression.right].flatMap(namesIn);
  if (expression.kind === "call") return expression.inputs.flatMap(namesIn);
  if (expression.kind === "wildcard") return ["any1", "any2"];
  return expression.kind === "name" ? [expression.name] : [];
}

interface Read {
  readonly source: MeasurementSource;
  readonly fields: readonly string[];
  readonly tags: readonly string[];
}

function readsOf({ sources, fields, dimensions }: Select, outerTags: readonly string[] = []): readonly Read[] {
  const tags = [...outerTags, ...dimensions.flatMap((one) => (one.kind === "name" ? one.name : []))];
  const names = fields.flatMap(({ expression }) => namesIn(expression));
  return sources.flatMap((source) =>
    source.kind === "select" ? readsOf(source, tags) : { source, fields: names, tags },
  );
}

const policyOf = ({ database = "", policy = "" }: MeasurementSource | Target): string =>
  `${identifier(database)}.${identifier(policy)}`;

/** Returns lines, by the parameters of `/write`, for the sources that no query writes. Some values are missing. */
function linesFor(queries: readonly Query[], nowMs: number): (readonly [URLSearchParams, string])[] {
  const isTarget = ({ source }: Read): boolean =>
    queries.some(
      ({ body: { target } }) => policyOf(target) === policyOf(source) && (target.name ?? source.name) === source.name,
    );
  const nameOf = ({ name }: MeasurementSource): string => (typeof name === "string" ? name : "any");
  const escaped = (name: string): string => name.replaceAll(/[ ,=]/g, "\\$&");
  const reads = queries.flatMap(({ body }) => readsOf(body.select)).filter((read) => !isTarget(read));
  return Array.from(Map.groupBy(reads, ({ source }) => `${policyOf(source)}.${nameOf(source)}`).values(), (same) => {
    const { source } = same[0] as Read;
    const tags = new Set(same.flatMap((read) => read.tags));
    const fields = [...new Set(same.flatMap((read) => read.fields)).difference(tags)];
    const key = [escaped(nameOf(source)), ...Array.from(tags, (tag) => `${escaped(tag)}=x`)].join();
    const lines = Array.from({ length: (HISTORY_MS + 5 * MINUTE_MS) / STEP_MS }, (_, row) => {
      const values = fields.flatMap((field, at) =>
        (row + 7 * at) % 97 < 9 ? [] : `${escaped(field)}=${(200 + 500 * Math.sin(row * 0.7 + at)).toFixed(3)}`,
      );
      return `${key},unit=u${row % 2} ${[...values, `row=${row}i`].join()} ${nowMs - HISTORY_MS + row * STEP_MS}`;
    });
    return [
      new URLSearchParams({ db: source.database ?? "", rp: source.policy ?? "", precision: "ms" }),
      lines.join("\n"),
    ];
  });
}

function backfillOf({ text, body: { select, place } }: Query, fromMs: number, toMs: number): string {
  const range = `${select.where === undefined ? "WHERE" : "AND"} time >= ${fromMs}ms AND time < ${toMs}ms`;
  return text.slice(place.offset, place.offset + place.length).replace(/^(.*) GROUP BY /s, `$1 ${range} GROUP BY `);
}

/** Waits for a time after a multiple of the period, so that both servers have done the same runs. */
const untilAfter = (periodMs: number, offsetMs: number) => letTimePass(periodMs - ((Date.now() - offsetMs) % periodMs));

const rowsOf = ({ results }: Answer) =>
  results.flatMap(({ series = [] }) => series).flatMap(({ values = [] }) => values);

/** In InfluxDB, `GROUP BY *` also lists the tags that the measurement has in other policies. */
function withoutEmptyTags(answer: Answer): Answer {
  const strip = (one: Series): Series => ({
    ...one,
    tags: Object.fromEntries(Object.entries(one.tags ?? {}).filter(([, value]) => value !== "")),
  });
  return {
    ...answer,
    results: answer.results.map((result) => ({ ...result, series: result.series?.map(strip) ?? [] })),
  };
}

/** Runs the statements on both servers, prints the outcome, and returns InfluxDB's answers. */
async function compareAll(urls: readonly string[], title: string, texts: Iterable<string>): Promise<readonly Answer[]> {
  const answers: Answer[] = [];
  let equal = 0;
  for (const text of texts) {
    const responses = await Promise.all(urls.map((url) => ask(url, { text, parameters: { db: "", epoch: "ms" } })));
    const [theirs, ours] = responses.map(answerOf).map(withoutEmptyTags) as [Answer, Answer];
    const difference = firstDifference(theirs, ours);
    answers.push(theirs);
    if (difference === undefined) equal++;
    else console.log(`DIFFERENT ${text.slice(0, 200)}\n  ${difference.slice(0, 1000)}`);
  }
  if (equal < answers.length) process.exitCode = 1;
  const errors = answers.filter(({ error }) => error !== undefined).length;
  console.log(
    `${title}: ${equal} of ${answers.length} equal, with ${answers.flatMap(rowsOf).length} rows and ${errors} errors`,
  );
  return answers;
}

runCommand(async () => {
  const files = process.argv.slice(2);
  if (files.length === 0 || files.includes("--help")) throw new Error("Usage: npm run test:compat:setups -- FILE…");
  const urls = [(await startEmptyInfluxDb()).url, `http://${(await LocalCluster.start({ nodes: 1 })).nodes[0]?.http}`];
  for (const file of files) await compareAll(urls, file, statementsOf(file));
  const listed = await compareAll(urls, "list of queries", ["SHOW CONTINUOUS QUERIES"]);
  const queries = listed.flatMap(rowsOf).map(([, text]) => parsed(String(text)));
  await compareAll(
    urls,
    "lists of policies",
    new Set(queries.map(({ database }) => `SHOW RETENTION POLICIES ON ${identifier(database)}`)),
  );

  await letTimePass(2000);
  await untilAfter(30_000, 13_000);
  const nowMs = Date.now();
  for (const [parameters, body] of linesFor(queries, nowMs))
    for (const url of urls) {
      const response = await fetch(`${url}/write?${parameters}`, { method: "POST", body });
      if (!response.ok) console.log(`${url}/write?${parameters}: ${await response.text()}`);
    }
  await letTimePass(MINUTE_MS);
  await untilAfter(30_000, 23_000);
  const drops = queries.map(
    ({ name, database }) => `DROP CONTINUOUS QUERY ${identifier(name)} ON ${identifier(database)}`,
  );
  await compareAll(urls, "drops", [drops.join(";")]);

  const targets = new Set(
    queries.map(({ body: { target } }) => `${policyOf(target)}.${target.name ? identifier(target.name) : "/.*/"}`),
  );
  const selects = Array.from(targets, (target) => `SELECT * FROM ${target} GROUP BY *`);
  await compareAll(urls, "targets of the runs", selects);
  // A chain reads windows that start long before their points.
  const fromMs = nowMs - 2 * 24 * 60 * MINUTE_MS;
  await compareAll(
    urls,
    "backfills",
    queries.map((query) => backfillOf(query, fromMs, nowMs)),
  );
  await compareAll(urls, "targets of the backfills", selects);
});
