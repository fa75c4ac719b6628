/**
 * `npm run bench` runs the main benchmarks one at a time, and prints each figure next to its baseline from
 * bench/recorded.json. `--record` replaces the baseline.
 *
 * Machines are noisy. Trust a change only if the next run repeats it, or if other figures moved the other way.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { programOf } from "../scripts/named-programs.ts";
import { BENCH } from "./programs.ts";
import { short } from "./support/figures.ts";
import { type Header, printHeader } from "./support/header.ts";
import { type Figures, figuresOf } from "./support/run-program.ts";

const RECORDED = new URL("./recorded.json", import.meta.url);

/** The command line of each benchmark, by its label in the output. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  ingest: ["ingest"],
  "ingest raw": ["ingest", "--raw"],
  "single rows": ["rows"],
  query: ["query"],
  schema: ["schema"],
  blocks: ["tsfile"],
};

const { values: flags } = parseArgs({
  options: {
    json: { type: "boolean", default: false },
    record: { type: "boolean", default: false },
  },
});

interface Recorded {
  readonly commit: string;
  readonly loadAtStart: string;
  readonly figures: Figures;
}

function readRecorded(): Recorded | undefined {
  try {
    return JSON.parse(readFileSync(RECORDED, "utf8")) as Recorded;
  } catch {
    return undefined;
  }
}

async function compareWithRecorded(header: Header): Promise<void> {
  const recorded = readRecorded();
  console.log(
    recorded === undefined ? "no baseline recorded" : `baseline: ${recorded.commit}, load ${recorded.loadAtStart}`,
  );
  const figures: Record<string, number> = {};
  for (const [label, [name = "", ...args]] of Object.entries(PARTS))
    for (const [path, value] of Object.entries(await figuresOf(programOf(BENCH, name), args))) {
      const place = `${label} ${path}`;
      figures[place] = value;
      const before = recorded?.figures[place];
      const ratio = before === undefined || before === 0 ? "" : `${(value / before).toFixed(2)}x of ${short(before)}`;
      console.log(`${place.padEnd(56)} ${short(value).padStart(10)}  ${ratio}`);
    }
  const all: Recorded = { ...header, figures };
  if (flags.record) writeFileSync(RECORDED, `${JSON.stringify(all, null, 2)}\n`);
  if (flags.json) console.log(JSON.stringify(all));
}

await compareWithRecorded(printHeader());
