import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Client, type Outcome, type Query } from "./same-results/client.ts";
import { Clusters, dataFilesOf } from "./same-results/clusters.ts";
import { type Difference, exceptionFor, firstDifference, isAnalyzed } from "./same-results/compare.ts";
import { CORRECTION_NAMES } from "./same-results/corrections.ts";
import { DATA_SETS, type DataSet } from "./same-results/data-sets.ts";
import { PREVIOUS } from "./support/releases.ts";

const QUERIES = Number(process.env["QUERIES"] ?? amount(100, 4000));
/** A seed determines a data set and its queries. A longer run of a seed begins with the queries of a shorter one. */
const SEED_COUNT = Number(process.env["DATA_SETS"] ?? Math.max(DATA_SETS.length, Math.ceil(QUERIES / 500)));
const QUERIES_PER_SEED = Math.ceil(QUERIES / SEED_COUNT);
/** Only the queries that match are sent. */
const ONLY = new RegExp(process.env["ONLY"] ?? "");
const PRINTS_EXCEPTIONS = process.env["EXCEPTIONS"] === "print";
const CONCURRENT_QUERIES = 3;

const COORDINATORS = ["released", "mixed", "current"] as const;
const TITLES = {
  released: "mixed cluster, released node",
  mixed: "mixed cluster, current node",
  current: "current cluster",
};
const CLAUSES =
  /^EXPLAIN|^SHOW|SELECT LAST|ALIGN BY \w+|LEVEL|(?<=GROUP BY |\), )TAGS|FILL|HAVING|FROM \(SELECT|EPISODE|locf|increase|time_weighted_avg|duration_if|time_shift/g;

class Report {
  readonly #counts = new Map(CORRECTION_NAMES.map((name) => [`exception: ${name}`, 0]));
  differences = 0;
  withRows = 0;
  queries = 0;

  count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  addQuery({ dialect, text }: Query, { error, rows }: Outcome): void {
    this.queries++;
    this.count(`dialect ${dialect}: ${error !== undefined ? "error" : rows.length > 0 ? "rows" : "no rows"}`);
    if (rows.length === 0) return;
    this.withRows++;
    for (const clause of new Set(text.match(CLAUSES))) this.count(`clause ${clause}: rows`);
  }

  addDifferences(replay: string, { dialect, text }: Query, differences: readonly Difference[]): void {
    if (differences.length === 0) return;
    this.differences++;
    const lines = differences.map((difference) => `    ${difference.text}\n`);
    process.stdout.write(`DIFFERENT (${replay}, ${dialect}) ${text}\n${lines.join("")}`);
  }

  toString(): string {
    const lines = Array.from(this.#counts, ([name, count]) => `${name} ${count}`).sort();
    return [...lines, `${this.differences} of ${this.queries} queries differ`].join("\n");
  }
}

/** Runs a query with all clients, of which the first is the reference. Returns the differences. */
async function compare(
  query: Query,
  clusters: Clusters,
  clients: readonly Client[],
  report: Report,
): Promise<readonly Difference[]> {
  const runAll = async () => (await Promise.all(clients.map((client) => client.run(query)))) as [Outcome, ...Outcome[]];
  const second = (): number => Math.floor(Date.now() / 1000);
  const started = second();
  const hadEqualFiles = isAnalyzed(query) && clusters.haveEqualFiles();
  let outcomes = await runAll();
  // InfluxQL's windows end at the present by default, so another window may have begun between the requests.
  const mayHaveGrown = query.dialect === "influxql" && /time\(/i.test(query.text) && second() > started;
  if (mayHaveGrown && new Set(outcomes.map(({ rows }) => rows.length)).size > 1) outcomes = await runAll();
  // A new file is on disk shortly before queries read it.
  const differsInBlocks = (one: Outcome): boolean => firstDifference(query, outcomes[0], one)?.part === "blocks";
  if (hadEqualFiles && outcomes.some(differsInBlocks)) outcomes = await runAll();
  const hasEqualFiles = hadEqualFiles && clusters.haveEqualFiles();
  if (hasEqualFiles) report.count("EXPLAIN ANALYZE over equal files");
  const [expected, ...others] = outcomes;
  const upgraded = others.at(-1) as Outcome;
  report.addQuery(query, expected);
  const exceptions = new Set<string>();
  const differences: Difference[] = [];
  for (const [at, coordinator] of COORDINATORS.entries()) {
    const actual = others[at] as Outcome;
    const difference = firstDifference(query, expected, actual);
    if (difference === undefined) continue;
    const exception = exceptionFor({ query, expected, actual, upgraded, difference, coordinator, hasEqualFiles });
    if (exception === undefined)
      differences.push({ ...difference, text: `${TITLES[coordinator]}: ${difference.text}` });
    else exceptions.add(exception);
    if (exception !== undefined && PRINTS_EXCEPTIONS)
      process.stdout.write(`PERMITTED (${exception}) ${query.text}\n    ${TITLES[coordinator]}: ${difference.text}\n`);
  }
  for (const exception of exceptions) report.count(`exception: ${exception}`);
  // Other block counts are acceptable only if the query itself has the same result.
  if (hasEqualFiles && outcomes.some(differsInBlocks)) {
    const plain = { ...query, text: query.text.replace("EXPLAIN ANALYZE ", "") };
    differences.push(...(await compare(plain, clusters, clients, report)));
  }
  return differences;
}

async function compareAll(clusters: Clusters, data: DataSet, seed: number, report: Report): Promise<void> {
  const { released, mixed, current } = clusters;
  const nodes = [released.nodes[0], ...mixed.nodes, current.nodes[0]];
  const withClients = async (use: (clients: readonly Client[]) => Promise<void>): Promise<void> => {
    const clients = await Promise.all(nodes.map((node) => Client.connect(node, data.zone)));
    try {
      await use(clients);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  };
  // The search for some notes has a time limit, which a node of either release can miss beside a large query.
  const withOtherNotes = new Map<string, Query>();
  let drawn = 0;
  const work = async (clients: readonly Client[]): Promise<void> => {
    while (drawn < QUERIES_PER_SEED) {
      const replay = `SEED=${seed} DATA_SETS=1 QUERIES=${++drawn}`;
      const query = data.nextQuery();
      const differences = ONLY.test(query.text) ? await compare(query, clusters, clients, report) : [];
      if (differences.length > 0 && differences.every(({ part }) => part === "notes"))
        withOtherNotes.set(replay, query);
      else report.addDifferences(replay, query, differences);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_QUERIES }, () => withClients(work)));
  for (const [replay, query] of withOtherNotes)
    await withClients(async (clients) => {
      report.count("repeated alone because of notes");
      report.addDifferences(replay, query, await compare(query, clusters, clients, new Report()));
    });
}

/** The global limit is too short for a long run. */
const LIMIT_MS = process.env["QUERIES"] === undefined ? undefined : 0;

it(
  `random queries have the results of ${PREVIOUS.number}, in a mixed cluster and in a current one`,
  async () => {
    const clusters = await Clusters.start();
    const report = new Report();
    let sharedDataSets = 0;
    for (const seed of seeds(SEED_COUNT)) {
      await clusters.clear();
      const data = (await DATA_SETS[seed % DATA_SETS.length]?.(new Dice(seed), clusters)) as DataSet;
      if (clusters.mixed.nodes.every((node) => dataFilesOf(node).length > 0)) sharedDataSets++;
      await compareAll(clusters, data, seed, report);
      process.stdout.write(`after seed ${seed}: ${report.differences} of ${report.queries} queries differ\n`);
    }
    console.log(String(report));
    expect(report.differences, "queries that are printed as DIFFERENT").toBe(0);
    expect(report.withRows).toBeGreaterThan(report.queries / 3);
    expect(sharedDataSets, "data sets that both releases served").toBeGreaterThan(SEED_COUNT / 2);
  },
  LIMIT_MS,
);
