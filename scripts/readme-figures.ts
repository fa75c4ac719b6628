/** `npm run generate -- figures` copies the headline figures from docs/benchmarks.md to the README. */
import { readFileSync, writeFileSync } from "node:fs";
import { placeBetween, readCurrentFigures, tableRows } from "../bench/support/current-figures.ts";

const README = new URL("../README.md", import.meta.url);
const PAGE = new URL("../docs/benchmarks.md", import.meta.url);

const BEGIN = "<!-- begin of the figures: npm run generate -- figures -->";
const END = "<!-- end of the figures -->";

/** Returns the README with its list of figures rebuilt from `page`, the text of docs/benchmarks.md. */
export function fillReadme(readme: string, page: string): string {
  const current = (name: string) =>
    required(
      readCurrentFigures(page).find((row) => row.name === name),
      `current figure '${name}'`,
    );
  const ingest = current("ingest, M points/s");
  const files = current("data files, bytes per point");
  const directory = current("data directory, bytes per point");
  const average = current("query avg1000, ms");
  const [, averageMs] = average.value.split(" / ");

  const kill = readSection(page, "After kill -9 of a node");
  const stall = (kind: string) => kill.cell(`${kind} stall, ms`, "default settings");
  const iotdb = readSection(page, "Comparison with Apache IoTDB 2.0.1-beta");
  const peers = readSection(page, "Comparison with other databases");
  const factor = (row: string, peer: string) =>
    rounded(required(/\((.+x)\)/.exec(peers.cell(row, peer))?.[1], `factor for '${row}' and ${peer}`));
  const ingestFactor = (peer: string) => `${factor("ingest, M points/s", peer)} ${peer}`;
  const fleets = readSection(page, "Fleets");
  const fleetFactor = (row: string, peer: string) =>
    rounded(required(/\((.+x)\)/.exec(fleets.cell(row, peer))?.[1], `factor for '${row}' and ${peer}`));
  const fleetFactors = (row: string) =>
    `${fleetFactor(row, "VictoriaMetrics 1.79.5")} and ${fleetFactor(row, "QuestDB 9.1.0")}`;
  const history = readSection(page, "Long histories");

  const lines = [
    `Ingest: ${rounded(ingest.value)} million points/s (version ${ingest.version}).`,
    `Storage: ${files.value} bytes per point in data files, ${directory.value} including the log (version ${files.version}).`,
    `Averaging each of 1,000 series, 10.9 million points in total: ${rounded(required(averageMs, "median of avg1000"))} ms (version ${average.version}).`,
    `Median write stall after \`kill -9\` of a node: ${stall("median")} ms; p99: ${stall("p99")} ms (version ${kill.version()}).`,
    `Compared with three nodes of IoTDB 2.0.1-beta, which acknowledges writes before they are on disk: ${iotdb.cell("ingest, M points/s", "ratio")}x the ingest rate, but ${iotdb.cell("single rows/s, 1 client", "ratio")}x the rate of single rows from one client (version ${iotdb.version()}).`,
    `Ingest rate compared with single-node databases: ${ingestFactor("InfluxDB 1.6.7")}, ${ingestFactor("VictoriaMetrics 1.79.5")} and ${ingestFactor("QuestDB 9.1.0")} (version ${peers.version()}). One of the ten queries is slower: last values, at ${factor("last1000, ms", "QuestDB 9.1.0")} the speed of QuestDB (version ${peers.version("repeated")}).`,
    `CPU time of queries over 40,000 hosts, relative to VictoriaMetrics and QuestDB (lower is better): ${fleetFactors("double-groupby-all")} for hourly averages of all series, ${fleetFactors("lastpoint")} for their last values, and ${fleetFactors("single-groupby-5-8-1")} for eight hosts (version ${fleets.version()}, unreleased).`,
    `Counting 1 billion points takes ${history.cell("plain", "count, 1 B")} ms of CPU time, or ${history.cell("late-rows", "count, 1 B")} ms if 5% of the rows arrived late (version ${history.version()}, unreleased).`,
  ];
  return placeBetween(readme, BEGIN, END, lines.map(listItem).join("\n"));
}

/** Reads the figures of a section that `npm run bench -- --publish` does not measure. */
function readSection(page: string, heading: string) {
  const text = required(
    page.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)),
    `section '${heading}'`,
  );
  const rows = tableRows(text);
  return {
    cell(row: string, column: string): string {
      const index = rows.find((cells) => cells.includes(column))?.indexOf(column) ?? -1;
      return required(rows.find(([name]) => name === row)?.[index], `cell '${row}', '${column}' in '${heading}'`);
    },
    /** Returns the version from a phrase such as "Measured on version 0.3.0". */
    version(verb = "Measured"): string {
      const phrase = new RegExp(`${verb}\\s+on\\s+version\\s+(\\d+\\.\\d+\\.\\d+)`);
      return required(phrase.exec(text)?.[1], `'${verb} on version' in '${heading}'`);
    },
  };
}

function required<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`docs/benchmarks.md has no ${what}`);
  return value;
}

/** Rounds every decimal number in `text` to one decimal place, or to two if it is below 1. */
function rounded(text: string): string {
  return text.replace(/\d+\.\d+/g, (number) => Number(number).toFixed(Number(number) < 1 ? 2 : 1));
}

/** Formats a Markdown list item, wrapped at 120 characters. */
function listItem(text: string): string {
  const lines = ["-"];
  for (const word of text.split(" ")) {
    const line = `${lines.at(-1)} ${word}`;
    if (line.length <= 120) lines[lines.length - 1] = line;
    else lines.push(`  ${word}`);
  }
  return lines.join("\n");
}

/** Returns the README as it is and as the generator would write it. */
export function compareReadme(): { readonly is: string; readonly shouldBe: string } {
  const is = readFileSync(README, "utf8");
  return { is, shouldBe: fillReadme(is, readFileSync(PAGE, "utf8")) };
}

if (import.meta.main) writeFileSync(README, compareReadme().shouldBe);
