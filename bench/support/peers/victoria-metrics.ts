import { mkdirSync } from "node:fs";
import { choosePorts } from "@ringtide/cli";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { CaseName, Question } from "../query-cases.ts";
import type { ServerProcesses } from "../server-processes.ts";
import { SERIES_NAMES } from "../workload.ts";
import { batchesOf, batchOf } from "./answers.ts";
import { HttpClient, pathOf } from "./http.ts";
import { type Database, type DatabasePeer, outputOf, type TimeRange } from "./peer.ts";

const READY_MS = 30_000;

const ALL = '{__name__=~"query_s."}';
const OF_D = '{__name__=~"query_s.", device="d0"}';

/** The last millisecond of a range, in seconds. VictoriaMetrics' windows and exports include their end. */
const lastSecond = ({ toMs }: TimeRange) => (toMs - 1) / 1000;
const window = ({ fromMs, toMs }: TimeRange) => `[${toMs - fromMs}ms]`;

export interface Series {
  readonly metric: { readonly rollup?: string; readonly __name__?: string; readonly hostname?: string };
  readonly value?: readonly [number, string];
  readonly values?: readonly (readonly [number, string])[];
}

/** The values of each series, as numbers. */
function seriesOf(text: string): { readonly rollup: string | undefined; readonly values: readonly number[] }[] {
  const { result }: { readonly result: readonly Series[] } = JSON.parse(text).data;
  return result.map(({ metric, value, values = value === undefined ? [] : [value] }) => ({
    rollup: metric.rollup,
    values: values.map(([, number]) => Number(number)),
  }));
}

/** A query and the decoder for its response. */
interface Query {
  path(question: Question): string;
  decode(text: string): () => ColumnBatch[];
}

/** Exports raw points. The response has one line per series. */
const raw: Query = {
  path: (question) =>
    pathOf("/api/v1/export", { "match[]": OF_D, start: question.fromMs / 1000, end: lastSecond(question) }),
  decode(text) {
    const columns = text
      .trimEnd()
      .split("\n")
      .map((line): readonly number[] => JSON.parse(line).values);
    return () => [batchOf(columns)];
  },
};

/** Applies one function to each of the 1,000 series. */
function everywhere(name: CaseName, call: string): Query {
  return {
    path: (question) =>
      pathOf("/api/v1/query", {
        query: `${call}(${ALL}${window(question)}) keep_metric_names`,
        time: lastSecond(question),
      }),
    decode(text) {
      const series = seriesOf(text);
      return () =>
        batchesOf(
          name,
          series.map(({ values }) => values),
        );
    },
  };
}

/** Applies several functions to one series. The result has one column per function, in the given order. */
function ofOne(
  functions: readonly string[],
  path: (call: (window: string) => string, question: Question) => string,
): Query {
  const names = functions.map((name) => `"${name}"`).join();
  return {
    path: (question) => path((range) => `aggr_over_time((${names}), query_s0{device="d0"}${range})`, question),
    decode(text) {
      const series = seriesOf(text);
      return () => [batchOf(functions.map((name) => series.find(({ rollup }) => rollup === name)?.values ?? []))];
    },
  };
}

const aggregate = ofOne(["count_over_time", "avg_over_time", "max_over_time"], (call, question) =>
  pathOf("/api/v1/query", { query: call(window(question)), time: lastSecond(question) }),
);

const QUERIES: Readonly<Partial<Record<CaseName, Query>>> = {
  raw100kx10: raw,
  raw1k: raw,
  agg1: aggregate,
  aggPart1: aggregate,
  count1000: everywhere("count1000", "count_over_time"),
  avg1000: everywhere("avg1000", "avg_over_time"),
  max1000: everywhere("max1000", "max_over_time"),
  groupBy1000: ofOne(["avg_over_time", "max_over_time", "count_over_time"], (call, question) =>
    pathOf("/api/v1/query_range", {
      query: call("[100s]"),
      start: (question.fromMs + 99_999) / 1000, // the end of the first window
      end: lastSecond(question),
      step: "100s",
    }),
  ),
  last1000: everywhere("last1000", "last_over_time"),
};

async function start(directory: string, processes: ServerProcesses): Promise<Database> {
  const [ports = { meta: 0 }] = await choosePorts(1, undefined);
  mkdirSync(directory, { recursive: true });
  const flags = {
    httpListenAddr: `127.0.0.1:${ports.meta}`,
    storageDataPath: `${directory}/data`,
    retentionPeriod: "100y", // the default drops data older than a month
    "search.disableCache": true, // otherwise it would reuse the results of earlier queries
    "search.maxUniqueTimeseries": 100_000_000, // the default rejects queries over more than 300,000 series
    "search.maxQueryDuration": "10m",
  };
  const args = Object.entries(flags).map(([flag, value]) => `-${flag}=${value}`);
  processes.start("victoria-metrics", args, `${directory}/victoria-metrics.log`);
  const http = new HttpClient(ports.meta);
  await processes.until(() => http.answers("/health"), READY_MS);
  const flush = async () => void (await http.call("GET", "/internal/force_flush"));
  return {
    port: http.port,
    dataDirectory: flags.storageDataPath,
    write: async (lines, precision) => void (await http.call("POST", `/write?precision=${precision ?? "ns"}`, lines)),
    untilReadable: flush,
    untilInFiles: flush,
    async countPoints(measurement, range) {
      const query = `sum(count_over_time({__name__=~"${measurement}_(${SERIES_NAMES.join("|")})"}${window(range)}))`;
      const answer = await http.call("GET", pathOf("/api/v1/query", { query, time: lastSecond(range) }));
      return seriesOf(answer)[0]?.values[0] ?? 0;
    },
    knows: (name) => QUERIES[name] !== undefined,
    async ask(name, question) {
      const query = QUERIES[name];
      if (query === undefined) throw new Error(`VictoriaMetrics does not support the query ${name}`);
      return query.decode(await http.call("GET", query.path(question)));
    },
    get: (path) => http.call("GET", path),
    close: () => http.close(),
  };
}

/** Debian's binary does not report its version, so this also asks dpkg. */
function version(): string | undefined {
  const own = outputOf("victoria-metrics", "-version");
  if (own === undefined) return undefined;
  const all = own + (outputOf("dpkg-query", "-W", "victoria-metrics") ?? "");
  return /\d+\.\d+\.\d+/.exec(all)?.[0] ?? "of unknown version";
}

export const victoriaMetrics: DatabasePeer = {
  name: "victoria-metrics",
  title: "VictoriaMetrics",
  install: "apt-get install victoria-metrics",
  acknowledged: "in the memory of one process",
  tabletsPerRequest: 8,
  version,
  start,
};
