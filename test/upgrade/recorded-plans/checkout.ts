/*
 * Loads the code of any checkout since 0.6.0. Only this file knows its internal paths, and how its interfaces differ from
 * today's. Where an option was renamed or has moved, it passes both forms.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Clock } from "@ringtide/common";
import type { EngineReader } from "@ringtide/engine";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement } from "@ringtide/query";
import type { Syntax } from "@ringtide/sql";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { CallerOptions, DataSet, Query } from "./files.ts";

export const THIS_CHECKOUT = join(import.meta.dirname, "../../..");

interface TestCluster extends Pick<QueryCluster, "groupsOf" | "run"> {
  readonly readers: ReadonlyMap<number, EngineReader>;
  clock: Clock;
  isLocal(group: number): boolean;
}

/** The series of an InfluxQL result that have the same name and columns. */
export interface Table {
  readonly name: string | undefined;
  readonly columns: readonly string[];
  readonly types: readonly string[];
  readonly keys?: readonly string[];
  readonly batches: AsyncIterable<ColumnBatch> | Iterable<ColumnBatch>;
}

interface Modules {
  "common/src/index.ts": typeof import("@ringtide/common");
  "common/src/node/index.ts": typeof import("@ringtide/common/node");
  "tsfile/src/index.ts": typeof import("@ringtide/tsfile");
  "sql/src/index.ts": typeof import("@ringtide/sql");
  "query/src/index.ts": typeof import("@ringtide/query");
  "query/src/wire/fragment.ts": { decodeFragment: (bytes: Uint8Array) => object };
  "query/test/support/test-cluster.ts": {
    TestCluster: {
      new (readers: readonly EngineReader[], storageGroups: readonly string[]): TestCluster;
      naive(series: DataSet["series"], storageGroups: readonly string[], batchRows: number): TestCluster;
    };
  };
  "query/test/support/text-cases.ts": {
    readCaseFile: (path: string) => {
      series: DataSet["series"];
      cases: readonly { sql: string; dialect: Query["dialect"] }[];
    };
  };
  "session/src/index.ts": { DIALECTS: Record<string, { syntax: Syntax; rules?: object; answers?: object }> };
  "influxql/src/syntax/parse.ts": Pick<typeof import("@ringtide/influxql"), "parseQuery">;
  "influxql/src/statements.ts": {
    handlerOf: (statement: object) => {
      run(statement: object, context: object): AsyncIterable<Table>;
    };
  };
  "influxql/src/names/index.ts": { NamesCache: new (clock: Clock) => { namesFor(request: object): object } };
}

export function importFrom<Path extends keyof Modules>(directory: string, path: Path): Promise<Modules[Path]> {
  return import(pathToFileURL(join(directory, "packages", path)).href);
}

export interface Checkout {
  readonly common: Modules["common/src/index.ts"];
  readonly tsfile: Modules["tsfile/src/index.ts"];
  /** Stands still, so that no message or pause depends on how often the code reads it. */
  readonly clock: Clock;
  /** Returns a function that creates clusters with this data. They share no cache. */
  clustersOf(data: DataSet): () => QueryCluster;
  parse(query: Query, data: Pick<DataSet, "precision" | "zone">): QueryStatement;
  execute(statement: QueryStatement, cluster: QueryCluster, query: Query, data: DataSet): Promise<QueryResult>;
  /** Runs the statements of a text, whose queries go to `execute`. */
  runInfluxql(
    text: string,
    data: DataSet,
    execute: (tree: QueryStatement) => Promise<QueryResult>,
  ): AsyncIterable<Table>;
  noteText(note: unknown): string;
}

const MEMORY_BYTES = 64 << 20;
const BATCH_ROWS = 40;

export async function loadCheckout(directory: string): Promise<Checkout> {
  const common = await importFrom(directory, "common/src/index.ts");
  const { systemClock } = await importFrom(directory, "common/src/node/index.ts");
  const tsfile = await importFrom(directory, "tsfile/src/index.ts");
  const { parse } = await importFrom(directory, "sql/src/index.ts");
  const queries = await importFrom(directory, "query/src/index.ts");
  const { TestCluster } = await importFrom(directory, "query/test/support/test-cluster.ts");
  const { DIALECTS } = await importFrom(directory, "session/src/index.ts");
  const { parseQuery } = await importFrom(directory, "influxql/src/syntax/parse.ts");
  const { handlerOf } = await importFrom(directory, "influxql/src/statements.ts");
  const { NamesCache } = await importFrom(directory, "influxql/src/names/index.ts");
  const { noteText = String } = queries as { noteText?: (note: unknown) => string };
  const clock: Clock = { ...systemClock, monotonicMs: () => 0, setTimer: () => ({ cancel: () => undefined }) };
  const dialectOf = ({ dialect }: Query) =>
    DIALECTS[dialect === "influxql" ? "ringtide" : dialect] as (typeof DIALECTS)[string];

  return {
    common,
    tsfile,
    clock,
    noteText,

    clustersOf({ series, expired = [], database }) {
      const storageGroups = [...new Set(series.map(({ device }) => device.split(".", 2).join(".")))].sort();
      const readers = [...TestCluster.naive(series, storageGroups, BATCH_ROWS).readers.values()];
      return () => {
        const cluster = new TestCluster(readers, storageGroups);
        cluster.clock = clock;
        // The TestCluster of 0.6.0 also has a cluster version, which is not the newest.
        return {
          groupsOf: (devices) => cluster.groupsOf(devices),
          run: (group, fragment, options) => cluster.run(group, fragment, options),
          isLocal: (group) => cluster.isLocal(group),
          storageGroups: () => storageGroups,
          expired: () => expired,
          databases: (name) => (database !== undefined && (name ?? database.name) === database.name ? [database] : []),
        };
      };
    },

    parse(query, { precision, zone }) {
      return parse(query.text, { precision, zone, syntax: dialectOf(query).syntax }) as QueryStatement;
    },

    execute(statement, cluster, query, { now, precision, zone }) {
      const { takesHints, rules: changedRules, visible, ...others } = query.options;
      const dialect = dialectOf(query);
      const rules = { ...(dialect.rules ?? dialect.answers), ...changedRules };
      const options: object = {
        ...others,
        rules,
        answers: rules,
        now,
        precision,
        zone,
        sql: takesHints ? query.text : undefined,
        maxMemoryBytes: MEMORY_BYTES,
        lastNames: queries.lastNamesCache(MEMORY_BYTES),
        deadline: new common.Deadline(clock, 1000),
        signal: new AbortController().signal,
      };
      return queries.executeQuery(withOptions(statement, others), { ...cluster, visible }, options as QueryOptions);
    },

    async *runInfluxql(text, { database, precision, now }, query) {
      const request = { database: database?.name, policy: "", query };
      const names = new NamesCache(clock).namesFor({ ...request, user: "root", accessChanges: () => 0 });
      // SHOW of 0.6.0 looks for a cluster version. Without one, all features are supported.
      const caller = { node: { cluster: { metaState: {} } } };
      const pacer = new common.Pacer(clock);
      const context = { ...request, precision, now, names, caller, pacer, warn: () => undefined };
      const parsing = parseQuery(text);
      let step = parsing.next();
      while (!step.done) step = parsing.next();
      for (const statement of step.value) yield* handlerOf(statement).run(statement, context);
    },
  };
}

/** In 0.6.0, these options are part of the statement. */
function withOptions(statement: QueryStatement, options: CallerOptions): QueryStatement {
  const { keepsMissing, wildcardTypes, reportsExcluded } = options;
  if (statement.kind === "explain")
    return { ...statement, select: withOptions(statement.select, options) } as QueryStatement;
  if (statement.kind !== "select") return statement;
  const { subquery } = statement;
  return {
    ...statement,
    ...(keepsMissing && { keepsMissing }),
    ...(keepsMissing && subquery && { subquery: { select: withOptions(subquery.select, { keepsMissing }) } }),
    ...(wildcardTypes && { wildcardTypes }),
    ...(reportsExcluded && { reportsExcluded }),
  } as QueryStatement;
}
