/** `npm run generate -- figures` copies the current figures from docs/benchmarks.md to the README. */
import { readFileSync, writeFileSync } from "node:fs";
import { placeBetween, readCurrentFigures } from "../bench/support/current-figures.ts";

const README = new URL("../README.md", import.meta.url);
const PAGE = new URL("../docs/benchmarks.md", import.meta.url);

const BEGIN = "<!-- begin of the figures: npm run generate -- figures -->";
const END = "<!-- end of the figures -->";

/** What the README has to be, by the table in `page`. */
export function fillReadme(readme: string, page: string): string {
  const figures = new Map(readCurrentFigures(page).map(({ name, value }) => [name, value.split(" / ")]));
  /** One part of a row's value. */
  const of = (name: string, part = 0): string => {
    const text = figures.get(name)?.[part];
    if (text === undefined) throw new Error(`docs/benchmarks.md has no current figure '${name}'`);
    return text;
  };
  const pause = "pause of a writer after `kill -9`, median / p99, ms";
  const beside = (what: string) => of(`${what}, ratio`);
  const lines = [
    `${of("ingest, M points/s")} million points a second are taken in.`,
    `A point takes ${of("data files, bytes a point")} bytes in the data files, and ${of("all data of a node, bytes a point")} with the log.`,
    `The average of each of 1000 series (10.9 million points) takes ${of("query avg1000, ms", 1)} ms.`,
    `Of the pauses that writers see after \`kill -9\` of a node, half are below ${of(pause)} ms, and 99 % below ${of(pause, 1)} ms.`,
    `Beside three nodes of IoTDB 2.0.1-beta, which acknowledges before data is on disk, ingest is ${beside("ingest beside IoTDB 2.0.1-beta")} times as fast. Single rows from one client are ${beside("single rows beside IoTDB 2.0.1-beta")} times as fast.`,
    `Beside single nodes, three nodes of Ringtide take in ${beside("ingest beside InfluxDB 1.6.7")} times as many points as InfluxDB 1.6, ${beside("ingest beside VictoriaMetrics 1.79.5")} times as many as VictoriaMetrics 1.79, and ${beside("ingest beside QuestDB 9.1.0")} times as many as QuestDB 9.1. Of ten queries, only last values are slower: ${beside("last1000 beside QuestDB 9.1.0")} times as fast as with QuestDB.`,
  ];
  return placeBetween(readme, BEGIN, END, lines.map(listItem).join("\n"));
}

/** An item of a list, in lines of at most 120 characters. */
function listItem(text: string): string {
  const lines = ["-"];
  for (const word of text.split(" ")) {
    const line = `${lines.at(-1)} ${word}`;
    if (line.length <= 120) lines[lines.length - 1] = line;
    else lines.push(`  ${word}`);
  }
  return lines.join("\n");
}

/** The README, and what it has to be. */
export function compareReadme(): { readonly is: string; readonly shouldBe: string } {
  const is = readFileSync(README, "utf8");
  return { is, shouldBe: fillReadme(is, readFileSync(PAGE, "utf8")) };
}

if (import.meta.main) writeFileSync(README, compareReadme().shouldBe);
