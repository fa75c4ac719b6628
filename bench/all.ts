/**
 * `npm run bench` runs the main benchmarks one at a time, and prints each figure next to its baseline from
 * bench/recorded.json. `--record` replaces the baseline. `--publish` instead measures the table of current figures in
 * docs/benchmarks.md, over several runs, and updates it.
 *
 * Machines are noisy. Trust a change only if the next run repeats it, or if other figures moved the other way.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { VERSION } from "@ringtide/common";
import { nodeArgumentsOf, programOf } from "../scripts/named-programs.ts";
import { BENCH } from "./programs.ts";
import { publish } from "./support/current-figures.ts";
import { short } from "./support/figures.ts";
import { type Header, printHeader } from "./support/header.ts";

const RECORDED = new URL("./recorded.json", import.meta.url);
const PAGE = new URL("../docs/benchmarks.md", import.meta.url);

/** The command line of each benchmark, by its label in the output. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  ingest: ["ingest"],
  "ingest raw": ["ingest", "--raw"],
  "single rows": ["rows"],
  query: ["query"],
  schema: ["schema"],
  blocks: ["tsfile"],
};

/** The benchmarks that have rows in the table of current figures. */
const PUBLISHED_PARTS = ["ingest", "single rows", "query"];

const { values: flags } = parseArgs({
  options: {
    json: { type: "boolean", default: false },
    publish: { type: "boolean", default: false },
    record: { type: "boolean", default: false },
    repetitions: { type: "string", default: "15" },
    seconds: { type: "string", default: "20" },
    turns: { type: "string", default: "3" },
  },
});

type Figures = Readonly<Record<string, number>>;

interface Recorded {
  readonly commit: string;
  readonly loadAtStart: string;
  readonly figures: Figures;
}

/** Runs a benchmark and returns its JSON result, the last line of its output. */
async function run([name = "", ...args]: readonly string[]): Promise<unknown> {
  const program = nodeArgumentsOf(programOf(BENCH, name));
  const child = spawn(process.execPath, [...program, ...args, "--json"], { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  let output = "";
  for await (const text of child.stdout.setEncoding("utf8")) output += text;
  const [code] = await closed;
  if (code !== 0) throw new Error(`the benchmark ${name} exited with code ${code}`);
  return JSON.parse(output.trimEnd().split("\n").at(-1) ?? "");
}

/** Yields every number nested in `value`, with its path. */
function* numbersIn(value: unknown, place: string): Generator<readonly [string, number]> {
  if (typeof value === "number") yield [place, value];
  else if (typeof value === "object" && value !== null)
    for (const [key, inner] of Object.entries(value)) {
      const name = Array.isArray(value) && typeof inner?.name === "string" ? inner.name : key;
      yield* numbersIn(inner, `${place} ${name}`);
    }
}

function readRecorded(): Recorded | undefined {
  try {
    return JSON.parse(readFileSync(RECORDED, "utf8")) as Recorded;
  } catch {
    return undefined;
  }
}

async function publishFigures(): Promise<void> {
  const samples = new Map<string, number[]>();
  const length = ["--seconds", flags.seconds, "--repetitions", flags.repetitions];
  for (let turn = 1; turn <= Number(flags.turns); turn++)
    for (const name of PUBLISHED_PARTS) {
      console.log(`run ${turn} of ${flags.turns}: ${name}`);
      for (const [place, value] of numbersIn(await run([...(PARTS[name] ?? []), ...length]), name))
        samples.set(place, [...(samples.get(place) ?? []), value]);
    }
  const date = new Date().toISOString().slice(0, 10);
  writeFileSync(PAGE, publish(readFileSync(PAGE, "utf8"), samples, { version: VERSION, date }));
  console.log("updated docs/benchmarks.md; run 'npm run generate -- figures' to update the README");
}

async function compareWithRecorded(header: Header): Promise<void> {
  const recorded = readRecorded();
  console.log(
    recorded === undefined ? "no baseline recorded" : `baseline: ${recorded.commit}, load ${recorded.loadAtStart}`,
  );
  const figures: Record<string, number> = {};
  for (const [name, command] of Object.entries(PARTS))
    for (const [place, value] of numbersIn(await run(command), name)) {
      figures[place] = value;
      const before = recorded?.figures[place];
      const ratio = before === undefined || before === 0 ? "" : `${(value / before).toFixed(2)}x of ${short(before)}`;
      console.log(`${place.padEnd(56)} ${short(value).padStart(10)}  ${ratio}`);
    }
  const all: Recorded = { ...header, figures };
  if (flags.record) writeFileSync(RECORDED, `${JSON.stringify(all, null, 2)}\n`);
  if (flags.json) console.log(JSON.stringify(all));
}

const header = printHeader();
await (flags.publish ? publishFigures() : compareWithRecorded(header));
