/**
 * Compares loading a TsFile written by IoTDB's library with sending as many points as tablets. Needs Java and Maven.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { addressOf, destroyCluster, startCluster } from "@ringtide/cli";
import { fetchJars, run } from "../../test/compat/tsfiles/libraries.ts";
import { printTable, rangeText, short } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { runScript } from "../support/run-script.ts";
import { runBoth } from "../support/turns.ts";
import { loadAverage } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: { dir: { type: "string", default: ".bench" }, turns: { type: "string", default: "3" } },
});
/** Must match WriteTsFile.java. */
const POINTS_PER_FLUSH = 5e6;
const FLUSHES = { small: 2, large: 20 };

printHeader();
const data = generate();
let running: string | undefined;
const endCluster = async () => {
  if (running !== undefined) await destroyCluster(running);
  running = undefined;
};

/** Returns the seconds that `write` takes on a new cluster of three nodes, and its result. */
async function onNewCluster<T>(directory: string, write: (addresses: readonly string[]) => Promise<T>) {
  const state = await startCluster({
    directory: `${directory}/nodes`,
    nodes: 3,
    replicas: 3,
    basePort: undefined,
    flags: {},
  });
  running = state.directory;
  const sinceMs = performance.now();
  const result = await write(state.nodes.map(({ rpc }) => rpc));
  const seconds = (performance.now() - sinceMs) / 1000;
  await endCluster();
  return { seconds, result };
}

/** Loads the file and returns the loader's peak memory in MiB. */
async function load(file: string, [address = ""]: readonly string[]): Promise<number> {
  const { host, port } = addressOf(address);
  const words = ["-h", host, "-p", String(port), "--progress", `${file}.json`, file];
  return (await runScript("load-tsfile.sh", words)).mostMb;
}

async function sendTablets(addresses: readonly string[]): Promise<number> {
  const loader = await Loader.open("ingest", data, addresses);
  loader.goOn = () => loader.points < FLUSHES.large * POINTS_PER_FLUSH;
  for (let pass = 0; loader.goOn(); pass++) await loader.pass(pass);
  await loader.close();
  return 0;
}

async function measure(directory: string): Promise<void> {
  const jars = await fetchJars("bench", ["org.apache.iotdb:tsfile:1.3.2"]);
  const [small, large] = [`${directory}/small.tsfile`, `${directory}/large.tsfile`];
  const writer = ["-Xmx2g", "-cp", jars, join(import.meta.dirname, "../support/iotdb/WriteTsFile.java")];
  await run("java", [...writer, small, String(FLUSHES.small)]);
  await run("java", [...writer, large, String(FLUSHES.large)]);
  const smallMb = (await onNewCluster(directory, (addresses) => load(small, addresses))).result;
  const turns = [];
  for (let turn = 0; turn < Number(args.turns); turn++) {
    const sides = { ours: (addresses: readonly string[]) => load(large, addresses), theirs: sendTablets };
    turns.push(await runBoth(turn, sides, (write) => onNewCluster(directory, write)));
  }
  const millions = (FLUSHES.large * POINTS_PER_FLUSH) / 1e6;
  printTable([
    ["", "min / median / max"],
    [
      `M points/s from a file of ${short(statSync(large).size / 1e6)} MB`,
      rangeText(turns.map(({ ours }) => millions / ours.seconds)),
    ],
    ["rate, relative to tablets", rangeText(turns.map(({ ours, theirs }) => theirs.seconds / ours.seconds))],
    ["peak memory, MiB", rangeText(turns.map(({ ours }) => ours.result))],
    ["peak memory with 1/10 of the file, MiB", String(smallMb)],
    ["machine load at the end", loadAverage()],
  ]);
}

await inRunDirectory(args.dir, measure, endCluster);
