/**
 * Reads and updates the table of current figures at the top of docs/benchmarks.md. `npm run bench -- --publish`
 * measures every row of that table.
 */
import { short } from "./figures.ts";

export interface CurrentFigure {
  readonly name: string;
  /** The range over all runs, such as `1.5 to 2`. A row with several figures separates them with " / ". */
  readonly value: string;
  /** The benchmark that produced the value. */
  readonly by: string;
  readonly version: string;
  readonly date: string;
}

/** The results of all runs, keyed by the figure's path in the benchmark's JSON output. */
export type Samples = ReadonlyMap<string, readonly number[]>;

interface Published {
  readonly by: string;
  readonly paths: readonly string[];
  readonly scale?: number;
}

const CLIENTS = { 1: "1 client", 16: "16 clients", 256: "256 clients" };
const QUERIES = "raw100kx10 raw1k agg1 aggPart1 count1000 avg1000 max1000 groupBy1000 last1000 filter".split(" ");

const ingest = (paths: readonly string[], scale = 1): Published => ({
  by: "`bench:ingest`",
  paths: paths.map((path) => `ingest ${path}`),
  scale,
});

/** The source of each table row, keyed by the row's name. */
const PUBLISHED: Readonly<Record<string, Published>> = {
  "ingest, M points/s": ingest(["pointsPerSecond"], 1e-6),
  "M points per CPU second, client and nodes": ingest(["pointsPerCpuSecond"], 1e-6),
  "cold ingest (first 10.9 M points), M points/s": ingest(["coldPointsPerSecond"], 1e-6),
  "tablet latency p50 / p99, ms": ingest(["tabletP50Ms", "tabletP99Ms"]),
  "longest write stall, ms": ingest(["longestPauseMs"]),
  "data files, bytes per point": ingest(["fileBytesPerPoint"]),
  "data directory, bytes per point": ingest(["nodeBytesPerPoint"]),
  "node memory after 10.9 M points / at the end, MB": ingest(["coldRssMb", "rssMb"]),
  ...Object.fromEntries(
    Object.entries(CLIENTS).flatMap(([clients, text]): [string, Published][] => {
      const paths = (...names: string[]) => names.map((name) => `single rows clients${clients} ${name}`);
      const by = "`bench -- rows`";
      return [
        [`single rows/s, ${text}`, { by, paths: paths("perSecond") }],
        [`single row p50 / p99, ms, ${text}`, { by, paths: paths("p50Ms", "p99Ms") }],
        [`CPU per row, nodes / client, µs, ${text}`, { by, paths: paths("nodeCpuMicros", "clientCpuMicros") }],
      ];
    }),
  ),
  ...Object.fromEntries(
    QUERIES.map((name): [string, Published] => [
      `query ${name}, ms`,
      { by: "`bench:query`", paths: ["minMs", "medianMs", "maxMs"].map((kind) => `query queries ${name} ${kind}`) },
    ]),
  ),
};

const BEGIN = "<!-- begin of the current figures -->";
const END = "<!-- end of the current figures -->";
const HEAD = "| figure | value | benchmark | version | date |\n|---|--:|---|---|---|";

/** Returns the rows of the table of current figures. */
export function readCurrentFigures(page: string): CurrentFigure[] {
  const [, ...rows] = tableRows(textBetween(page, BEGIN, END));
  return rows.map(([name = "", value = "", by = "", version = "", date = ""]) => ({ name, value, by, version, date }));
}

/** Returns the cells of every Markdown table row in `text`, including header rows. */
export function tableRows(text: string): string[][] {
  const cellsOf = (line: string) => line.slice(1, -1).split("|");
  const lines = text.split("\n").filter((line) => line.startsWith("| "));
  return lines.map((line) => cellsOf(line).map((cell) => cell.trim()));
}

/** Returns the page with the rows that `samples` covers updated. Other rows keep their value, version and date. */
export function publish(page: string, samples: Samples, stamp: Pick<CurrentFigure, "version" | "date">): string {
  const before = readCurrentFigures(page);
  const missing = Object.keys(PUBLISHED).filter((name) => !before.some((row) => row.name === name));
  if (missing.length > 0) throw new Error(`the table of current figures needs rows for: ${missing.join("; ")}`);
  const rows = before.map((row): CurrentFigure => {
    const published = PUBLISHED[row.name];
    const value = published && measuredText(published, samples);
    return value === undefined ? row : { name: row.name, value, by: published?.by ?? row.by, ...stamp };
  });
  const lines = rows.map(({ name, value, by, version, date }) => `| ${[name, value, by, version, date].join(" | ")} |`);
  return placeBetween(page, BEGIN, END, [HEAD, ...lines].join("\n"));
}

/** Formats the value of a row. Returns undefined if any of its figures was not measured. */
function measuredText({ paths, scale = 1 }: Published, samples: Samples): string | undefined {
  const parts = paths.map((path) => {
    const found = Array.from(samples).filter(([name]) => name === path || name.startsWith(`${path} `));
    return rangeText(found.flatMap(([, values]) => values.map((value) => value * scale)));
  });
  return parts.includes("") ? undefined : parts.join(" / ");
}

function rangeText(values: readonly number[]): string {
  if (values.length === 0) return "";
  const [lowest, highest] = [Math.min(...values), Math.max(...values)].map((value) =>
    Number(short(value)).toLocaleString("en-US"),
  );
  return lowest === highest ? `${lowest}` : `${lowest} to ${highest}`;
}

function textBetween(page: string, begin: string, end: string): string {
  const [, after = "", ...more] = page.split(begin);
  const parts = after.split(end);
  if (more.length > 0 || parts.length !== 2) throw new Error(`the page needs '${begin}' and '${end}' once each`);
  return parts[0] ?? "";
}

/** Replaces the text between two markers. Each marker must occur exactly once in the page. */
export function placeBetween(page: string, begin: string, end: string, text: string): string {
  return page.replace(`${begin}${textBetween(page, begin, end)}${end}`, () => `${begin}\n\n${text}\n\n${end}`);
}
