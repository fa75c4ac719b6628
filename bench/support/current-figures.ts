/**
 * The table of current figures at the head of docs/benchmarks.md. `npm run bench -- --publish` writes the rows that it
 * measures. The other rows come from sections of the page.
 */
import { short } from "./figures.ts";

export interface CurrentFigure {
  readonly name: string;
  /** From the lowest to the highest run, as in `1.5 to 2`. Several figures have " / " between them. */
  readonly value: string;
  /** What measured it. */
  readonly by: string;
  readonly version: string;
  readonly date: string;
}

/** Of each figure that a bench prints, by its place in the output: what the runs gave. */
export type Samples = ReadonlyMap<string, readonly number[]>;

interface Published {
  readonly by: string;
  readonly places: readonly string[];
  readonly scale?: number;
}

const CLIENTS = { 1: "1 client", 16: "16 clients", 256: "256 clients" };
const QUERIES = "raw100kx10 raw1k agg1 aggPart1 count1000 avg1000 max1000 groupBy1000 last1000 filter".split(" ");

const ingest = (places: readonly string[], scale = 1): Published => ({
  by: "`bench:ingest`",
  places: places.map((place) => `ingest ${place}`),
  scale,
});

/** The rows that `npm run bench` measures, by name. */
const PUBLISHED: Readonly<Record<string, Published>> = {
  "ingest, M points/s": ingest(["pointsPerSecond"], 1e-6),
  "M points per CPU second of client and nodes": ingest(["pointsPerCpuSecond"], 1e-6),
  "first 10.9 M points, cold, M points/s": ingest(["coldPointsPerSecond"], 1e-6),
  "tablet p50 / p99, ms": ingest(["tabletP50Ms", "tabletP99Ms"]),
  "longest time without any acknowledgement, ms": ingest(["longestPauseMs"]),
  "data files, bytes a point": ingest(["fileBytesPerPoint"]),
  "all data of a node, bytes a point": ingest(["nodeBytesPerPoint"]),
  "memory of a node after 10.9 M points / at the end, MB": ingest(["coldRssMb", "rssMb"]),
  ...Object.fromEntries(
    Object.entries(CLIENTS).flatMap(([clients, text]): [string, Published][] => {
      const places = (...names: string[]) => names.map((name) => `single rows clients${clients} ${name}`);
      const by = "`bench -- rows`";
      return [
        [`single rows/s, ${text}`, { by, places: places("perSecond") }],
        [`single row p50 / p99, ms, ${text}`, { by, places: places("p50Ms", "p99Ms") }],
        [`CPU of nodes / client a row, µs, ${text}`, { by, places: places("nodeCpuMicros", "clientCpuMicros") }],
      ];
    }),
  ),
  ...Object.fromEntries(
    QUERIES.map((name): [string, Published] => [
      `query ${name}, ms`,
      { by: "`bench:query`", places: ["minMs", "medianMs", "maxMs"].map((kind) => `query queries ${name} ${kind}`) },
    ]),
  ),
};

const BEGIN = "<!-- begin of the current figures -->";
const END = "<!-- end of the current figures -->";
const HEAD = "| | | measured by | version | date |\n|---|--:|---|---|---|";

/** The rows of the table in the page. */
export function readCurrentFigures(page: string): CurrentFigure[] {
  const table = textBetween(page, BEGIN, END);
  const rows = table.split("\n").filter((line) => line.startsWith("| ") && !line.startsWith("| |"));
  return rows.map((line) => {
    const [name = "", value = "", by = "", version = "", date = ""] = line.slice(2, -2).split(" | ");
    return { name, value, by, version, date };
  });
}

/** The page with new rows where `samples` has their figures. The other rows stay. */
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

/** Undefined when a figure was not measured. */
function measuredText({ places, scale = 1 }: Published, samples: Samples): string | undefined {
  const parts = places.map((place) => {
    const found = Array.from(samples).filter(([name]) => name === place || name.startsWith(`${place} `));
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

/** The page with another text between two marks, each of which it has once. */
export function placeBetween(page: string, begin: string, end: string, text: string): string {
  return page.replace(`${begin}${textBetween(page, begin, end)}${end}`, () => `${begin}\n\n${text}\n\n${end}`);
}
