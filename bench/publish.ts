/**
 * Measures the figures of docs/benchmarks.md and writes them to bench/published.json and into the pages. Each part
 * saves its output and its result below .bench/publish, so a failure costs only that part: a second run of the same
 * commit measures the rest. With `--only`, the other parts keep their published figures.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, totalmem } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { VERSION } from "@ringtide/common";
import { readPublished, writeFigures } from "../scripts/figures.ts";
import { programOf, ROOT } from "../scripts/named-programs.ts";
import { ROBUSTNESS } from "../test/robustness/programs.ts";
import { BENCH } from "./programs.ts";
import { mediansOf } from "./support/figures.ts";
import { onlyOf } from "./support/flags.ts";
import { printHeader } from "./support/header.ts";
import { etcd } from "./support/peers/etcd.ts";
import { influxdb } from "./support/peers/influxdb.ts";
import { questdb } from "./support/peers/questdb.ts";
import { victoriaMetrics } from "./support/peers/victoria-metrics.ts";
import { PARTS, type Part } from "./support/published-parts.ts";
import { type Figures, figuresOf } from "./support/run-program.ts";
import { fileSystemOf, loadAverage } from "./support/usage.ts";

const PART_LIMIT_MS = 40 * 60_000;

const { values: flags } = parseArgs({
  options: { only: { type: "string" }, trial: { type: "boolean", default: false } },
});
const chosen = onlyOf(PARTS, flags.only);
const { commit } = printHeader();
if (!flags.trial && !/^[\da-f]+$/.test(commit))
  throw new Error(`published figures must belong to a commit, but the sources are "${commit}"; commit them first`);

const directory = join(ROOT, ".bench/publish", flags.trial ? "trial" : commit);
const resultFileOf = ({ name }: Part) => join(directory, `${name}.json`);
const peers = [influxdb, victoriaMetrics, questdb(undefined), etcd];
for (const peer of peers) {
  const part = chosen.find((candidate) => candidate.peers?.includes(peer.name));
  if (!flags.trial && part !== undefined && peer.version() === undefined)
    throw new Error(
      `the part ${part.name} needs ${peer.title}, which is not installed. To install it: ${peer.install}`,
    );
}

const context = {
  version: VERSION,
  commit,
  date: new Date().toISOString().slice(0, 10),
  machine: {
    cpu: cpus()[0]?.model,
    cores: availableParallelism(),
    memoryGib: Math.round(totalmem() / 2 ** 30),
    fileSystem: fileSystemOf(ROOT),
    node: process.versions.node,
  },
  peers: Object.fromEntries(peers.map((peer) => [peer.title, peer.version()])),
};

const stopped = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopped.abort());

async function measure(part: Part): Promise<void> {
  const [script, name = "", ...args] = `${part.command} ${flags.trial ? part.trial : ""}`.trim().split(" ");
  const program = programOf(script === "bench" ? BENCH : ROBUSTNESS, name);
  const onOutput = (text: string): void => {
    appendFileSync(join(directory, `${part.name}.log`), text);
    if (flags.only !== undefined) process.stdout.write(text);
  };
  const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(PART_LIMIT_MS)]);
  const runs: Figures[] = [];
  do runs.push(await figuresOf(program, args, { onOutput, signal }));
  while (!flags.trial && runs.length < (part.runs ?? 1));
  writeFileSync(resultFileOf(part), JSON.stringify(mediansOf(runs)));
}

mkdirSync(directory, { recursive: true });
for (const part of chosen) {
  if (stopped.signal.aborted) break;
  if (!flags.trial && existsSync(resultFileOf(part))) continue;
  console.log(`${part.name}: ${part.command}, machine load ${loadAverage()}`);
  const startedMs = performance.now();
  try {
    await measure(part);
    console.log(`${part.name}: done in ${Math.round((performance.now() - startedMs) / 1000)} s`);
  } catch (error) {
    console.error(`${part.name}: FAILED: ${error}`);
    process.exitCode = 1;
  }
}

const done = PARTS.filter((part) => existsSync(resultFileOf(part)));
const parts = Object.fromEntries(done.map((part) => [part.name, JSON.parse(readFileSync(resultFileOf(part), "utf8"))]));
const output = flags.trial ? join(directory, "published.json") : join(ROOT, "bench/published.json");
const isComplete = done.length === PARTS.length;

/** Replaces the measured parts in the published run, and records where their figures come from. */
function updatedRun(): object {
  const { parts: earlier, updates, ...run } = readPublished();
  return {
    ...run,
    updates: { ...updates, ...Object.fromEntries(done.map(({ name }) => [name, context])) },
    parts: Object.fromEntries(PARTS.map(({ name }) => [name, parts[name] ?? earlier[name]])),
  };
}

if (flags.trial || chosen.every((part) => done.includes(part))) {
  const run = flags.trial || isComplete ? { ...context, parts } : updatedRun();
  writeFileSync(output, `${JSON.stringify(run, null, 2)}\n`);
  console.log(`wrote ${done.length} of ${PARTS.length} parts to ${output}; their output is in ${directory}`);
  if (!flags.trial) writeFigures();
} else console.log(`published nothing, because parts are missing; the output so far is in ${directory}`);
