import { copyFileSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import { endNow } from "./changing-cluster.ts";
import { numberOf, readArguments, runCommand } from "./support/arguments.ts";
import { atExit } from "./support/at-exit.ts";
import { keepBusy, SlowSyncs } from "./support/busy-machine.ts";
import { Load, pause } from "./support/load.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- busy [--processes N] [--sync-ms N] [--project DIR]

Adds two nodes to a three-node cluster on a busy machine and removes them again, while six clients write. Prints the
longest write stall. Needs a C compiler.
Exit code 1 if a write failed; 2 if the test could not run.`;

const WRITERS = 6;
/** The numbers that the launcher assigns to the joining nodes. */
const JOINING = [4, 5];
const UNCHANGED_MS = 5000;
const LONGEST_RUN_MS = 900_000;

type Launcher = Pick<typeof import("@ringtide/cli"), "startCluster" | "addNode" | "removeNode" | "destroyCluster">;

/** Loads the launcher of a checkout. Its nodes run bundled, as they do for users. */
async function launcherOf(project: string): Promise<Launcher> {
  const { default: updateBundles } = await import(`${project}/test/support/bundled/setup.ts`);
  await updateBundles();
  process.env["NODE_OPTIONS"] = `--import=${project}/test/support/bundled/start.mjs`;
  return import(`${project}/packages/cli/src/index.ts`);
}

async function measure(launcher: Launcher, directory: string, settings: Readonly<Record<string, string>>) {
  const flags = { log_level: "info", ...settings };
  let state = await launcher.startCluster({ directory, nodes: 3, replicas: 3, basePort: undefined, flags });
  const load = await Load.start({ addresses: state.nodes.map(({ rpc }) => rpc), writers: WRITERS });
  await load.goesOn("the start");
  const pauses: number[] = [];
  const during = async (name: string, work: () => Promise<LocalClusterState>) => {
    load.takePausesMs();
    const sinceMs = performance.now();
    state = await work();
    const longestMs = Math.max(...load.takePausesMs());
    pauses.push(longestMs);
    console.log(`| ${name} | ${seconds(performance.now() - sinceMs)} | ${seconds(longestMs)} |`);
  };
  console.log("| change | took | longest pause of a writer |\n|---|--:|--:|");
  await during("none", () => pause(UNCHANGED_MS).then(() => state));
  for (const number of JOINING) await during(`node ${number} joins`, () => launcher.addNode(directory));
  for (const number of JOINING.toReversed())
    await during(`node ${number} leaves`, () => launcher.removeNode(directory, number));
  await load.stop();
  return { longestPauseMs: Math.round(Math.max(...pauses)), rows: load.acknowledgedRows, failures: load.failures };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

runCommand(async () => {
  const args = readArguments(USAGE, {
    processes: { value: "N", help: "number of competing CPU-bound processes (default: 10)" },
    "sync-ms": { value: "N", help: "delay added to each file sync, in ms (default: 200)" },
    project: { value: "DIR", help: "run the nodes of this checkout, to compare two commits" },
    logs: { value: "DIR", help: "copy the nodes' logs to this directory" },
  });
  if (args === undefined) return;
  const { project = join(import.meta.dirname, "../.."), logs } = args.values;
  const processes = numberOf(args.values["processes"], 10, "processes");
  const syncMs = numberOf(args.values["sync-ms"], 200, "sync-ms");
  const launcher = await launcherOf(resolve(project));
  const directory = mkdtempSync(join(tmpdir(), "ringtide-busy-"));
  const cluster = join(directory, "cluster");
  const forget = [
    atExit(() => rmSync(directory, { recursive: true, force: true })),
    atExit(() => existsSync(cluster) && endNow(cluster)),
  ];
  const syncs = new SlowSyncs(directory);
  syncs.setDelay(syncMs);
  Object.assign(process.env, syncs.environment);
  const rest = keepBusy(processes, LONGEST_RUN_MS);
  try {
    const result = await measure(launcher, cluster, args.settings);
    console.log(JSON.stringify({ ...result, processes, syncMs, machine: machineLoad() }));
    if (Object.keys(result.failures).length > 0) process.exitCode = 1;
  } finally {
    rest();
    if (logs !== undefined)
      for (const number of [1, 2, 3]) copyFileSync(`${cluster}/node-${number}/node.log`, `${logs}/node-${number}.log`);
    await launcher.destroyCluster(cluster);
  }
  for (const each of forget) each();
  rmSync(directory, { recursive: true, force: true });
});
