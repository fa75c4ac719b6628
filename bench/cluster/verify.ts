/** Measures `nodetool verify` in its three modes, and the bytes that a repair transfers. */
import { execFileSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { addressOf, destroyCluster, type LocalClusterState, type LocalNode, startCluster } from "@ringtide/cli";
import { connect, fetchRing, type JobOrder, type JobReport, operate, type VerifyReport } from "@ringtide/client";
import { repairBlockBytes } from "@ringtide/tsfile";
import { dataFilesIn, flip } from "../../test/support/damage.ts";
import { printTable, type Range, range, short } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { logLines } from "../support/node-log.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { runBoth } from "../support/turns.ts";
import { loadAverage } from "../support/usage.ts";
import { WORKLOAD } from "../support/workload.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    turns: { type: "string", default: "3" },
    /** Points in the large cluster. The small one has 1/100 as many. */
    points: { type: "string", default: "100e6" },
    /** Duration of each ingest. It must be long enough for comparisons to run with full memtables. */
    seconds: { type: "string", default: "20" },
    json: { type: "boolean", default: false },
  },
});
const turns = Array.from({ length: Number(args.turns) }, (_, turn) => turn);
const points = Number(args.points);
const measureMs = Number(args.seconds) * 1000;

const DAMAGED_BLOCKS = 4;
const LOOK_MS = 25;
/** Compaction counts as finished when the list of files has not changed for this long. */
const QUIET_MS = 3000;
const LONGEST_WAIT_MS = 120_000;

const header = printHeader();
const data = generate();
const started = new Set<string>();
const destroy = async (directory: string) => {
  if (started.delete(directory)) await destroyCluster(directory);
};

/** A cluster of three nodes with its loader. */
class Cluster {
  readonly state: LocalClusterState;
  readonly #loader: Loader;
  #passes = 0;

  private constructor(state: LocalClusterState, loader: Loader) {
    this.state = state;
    this.#loader = loader;
  }

  /** Starts a cluster, and resolves when `wanted` points are flushed and compacted. */
  static async start(directory: string, wanted: number): Promise<Cluster> {
    const state = await startCluster({ directory, nodes: 3, replicas: 3, basePort: undefined, flags: {} });
    started.add(state.directory);
    const addresses = state.nodes.map(({ rpc }) => rpc);
    const cluster = new Cluster(state, await Loader.open("ingest", data, addresses));
    let tablets = wanted / (WORKLOAD.rows * WORKLOAD.series);
    await cluster.write(() => tablets-- > 0);
    await cluster.flush();
    await cluster.#merged();
    return cluster;
  }

  get points(): number {
    return this.#loader.points;
  }

  /** The node that receives the commands, and whose files the benchmark reads and corrupts. */
  get node(): LocalNode {
    return this.state.nodes[0] as LocalNode;
  }

  /** Writes until `goOn`, which is called before each tablet, returns false. */
  async write(goOn: () => boolean): Promise<void> {
    this.#loader.goOn = goOn;
    for (let before = -1; this.points > before; ) {
      before = this.points;
      await this.#loader.pass(this.#passes++);
    }
  }

  async flush(): Promise<void> {
    const session = await connect({ addresses: [this.node.rpc] });
    await session.execute("FLUSH");
    await session.close();
  }

  async #merged(): Promise<void> {
    const names = () => this.state.nodes.flatMap(({ dataDirectory }) => pathsIn(join(dataDirectory, "groups")));
    await until("compaction has finished", async () => {
      const before = names().join();
      await sleep(QUIET_MS);
      return names().join() === before && before.split(",").every((name) => !name.endsWith(".tmp"));
    });
  }

  /** Returns the number of groups whose replicas were all compared. */
  async verify(isAdvanced: boolean): Promise<number> {
    const { groups } = await operate<VerifyReport>(addressOf(this.node.rpc), { do: "verify", isAdvanced });
    const differs = groups.find(({ replicas }) => replicas.some(({ state }) => state === "differs"));
    if (differs !== undefined) throw new Error(`replicas differ: ${JSON.stringify(differs)}`);
    return groups.filter(({ replicas }) => replicas.every(({ state }) => state === "agrees")).length;
  }

  /** Starts a job on one node and waits for it to finish. */
  async job(kind: JobOrder["kind"]): Promise<JobReport> {
    const at = addressOf(this.node.rpc);
    const { nodes } = await fetchRing(at);
    const node = nodes.find(({ clientPort }) => clientPort === at.port)?.node ?? 0;
    let report = await operate<JobReport>(at, { do: "beginJob", kind, node });
    await until("the job ends", async () => {
      report = await operate<JobReport>(at, { do: "job" });
      return report.state === "done";
    });
    return report;
  }

  async close(): Promise<void> {
    await this.#loader.close();
    await destroy(this.state.directory);
  }
}

async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  for (const endMs = performance.now() + LONGEST_WAIT_MS; !(await holds()); await sleep(LOOK_MS))
    if (performance.now() > endMs) throw new Error(`timed out after ${LONGEST_WAIT_MS} ms waiting until ${what}`);
}

async function secondsOf(work: () => unknown): Promise<number> {
  const sinceMs = performance.now();
  await work();
  return (performance.now() - sinceMs) / 1000;
}

function pathsIn(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
}

/** Times a plain `verify` alternately on both clusters. */
async function plain(large: Cluster, small: Cluster) {
  const [ratios, seconds]: [number[], number[]] = [[], []];
  for (const cluster of [large, small]) await cluster.verify(false);
  for (const turn of turns) {
    const { ours, theirs } = await runBoth(turn, { ours: large, theirs: small }, (cluster) =>
      secondsOf(() => cluster.verify(false)),
    );
    ratios.push(ours / theirs);
    seconds.push(ours);
  }
  return { plainToSmall: range(ratios), plainSeconds: range(seconds) };
}

/** Evicts only these files from the page cache. Does not need root. */
function dropFromCache(paths: readonly string[]): void {
  execFileSync("sync", paths);
  for (const path of paths) execFileSync("dd", [`if=${path}`, "iflag=nocache", "count=0", "status=none"]);
}

/** Compares the read rate of `verify --deep` on one node with `cat` of its data files, log and key-value store. */
async function deep(cluster: Cluster) {
  const paths = () => ["groups", "log", "kv"].flatMap((name) => pathsIn(join(cluster.node.dataDirectory, name)));
  const byJob = async () => (await cluster.job("verify")).nodes[0]?.doneBytes ?? 0;
  const byCat = async () => {
    const all = paths();
    execFileSync("cat", all, { stdio: "ignore" });
    return all.reduce((sum, path) => sum + statSync(path).size, 0);
  };
  const [ratios, rates]: [number[], number[]] = [[], []];
  // This unmeasured run starts the worker thread.
  const deepMb = Math.round((await byJob()) / 1e6);
  for (const turn of turns) {
    const { ours, theirs } = await runBoth(turn, { ours: byJob, theirs: byCat }, async (read) => {
      dropFromCache(paths());
      const sinceMs = performance.now();
      return (await read()) / 1000 / (performance.now() - sinceMs);
    });
    ratios.push(ours / theirs);
    rates.push(ours);
  }
  return { deepToCat: range(ratios), deepMbPerSecond: range(rates), deepMb };
}

/** Flips a bit in several blocks of a node's largest file, and measures the bytes transferred to repair it. */
async function partial(cluster: Cluster) {
  const { dataDirectory, logFile } = cluster.node;
  const repairs = () => logLines(logFile, "data file repaired");
  const ratios: number[] = [];
  for (const turn of turns) {
    const path = join(dataDirectory, "groups", dataFilesIn(dataDirectory)[0] ?? "");
    const { size } = statSync(path);
    const blockBytes = repairBlockBytes(size);
    const blocks = Math.ceil(size / blockBytes);
    const spread = Array.from({ length: DAMAGED_BLOCKS }, (_, i) => Math.floor((i * blocks) / DAMAGED_BLOCKS));
    let damagedBytes = 0;
    for (const block of new Set(spread.map((one) => (one + turn) % blocks))) {
      flip(path, block * blockBytes);
      damagedBytes += Math.min(blockBytes, size - block * blockBytes);
    }
    const before = repairs().length;
    const { damages } = await cluster.job("partial");
    if (damages.length !== 1 || damages[0]?.isMended !== true)
      throw new Error(`${path} was not repaired: ${JSON.stringify(damages)}`);
    await until("the repair is logged", () => repairs().length > before);
    ratios.push(Number(repairs().at(-1)?.["receivedBytes"]) / damagedBytes);
  }
  return { movedToDamaged: range(ratios) };
}

/**
 * Ingests alternately with and without back-to-back runs of `verify --advanced`. Each measurement gets a new cluster:
 * in a shared one, a large compaction would slow down only one side.
 */
async function ingest(directory: string) {
  const [ratios, rates]: [number[], number[]] = [[], []];
  let comparedGroups = 0;
  const measure = async (isVerified: boolean) => {
    const cluster = await Cluster.start(directory, points);
    const endMs = performance.now() + measureMs;
    const goOn = () => performance.now() < endMs;
    const verifying = async () => {
      while (isVerified && goOn()) comparedGroups += await cluster.verify(true);
    };
    const writing = async () => {
      const before = cluster.points;
      const seconds = await secondsOf(() => cluster.write(goOn));
      // The flush lets the last comparison finish without waiting.
      await cluster.flush();
      return (cluster.points - before) / 1e6 / seconds;
    };
    const [rate] = await Promise.all([writing(), verifying()]);
    await cluster.close();
    return rate;
  };
  for (const turn of turns) {
    const { ours, theirs } = await runBoth(turn, { ours: true, theirs: false }, measure);
    ratios.push(ours / theirs);
    rates.push(theirs);
  }
  return { ingestToWithout: range(ratios), ingestMPerSecond: range(rates), comparedGroups };
}

const text = ({ min, median, max }: Range) => [min, median, max].map(short).join(" / ");

async function run(directory: string): Promise<void> {
  const large = await Cluster.start(`${directory}/large`, points);
  const small = await Cluster.start(`${directory}/small`, points / 100);
  const sizes = { largePoints: large.points, smallPoints: small.points };
  const compared = await plain(large, small);
  await small.close();
  const ofLarge = { ...(await deep(large)), ...(await partial(large)) };
  await large.close();
  const all = { ...sizes, ...compared, ...ofLarge, ...(await ingest(`${directory}/ingest`)) };
  const [many, few] = [all.largePoints, all.smallPoints].map((count) => `${short(count / 1e6)} M`);
  printTable([
    ["", "min / median / max"],
    [`verify time for ${many} points, relative to ${few}`, text(all.plainToSmall)],
    ["verify, s", text(all.plainSeconds)],
    [`verify --deep of ${all.deepMb} MB on one node, rate relative to cat`, text(all.deepToCat)],
    ["verify --deep, MB/s", text(all.deepMbPerSecond)],
    ["bytes transferred by repair, relative to the damaged blocks", text(all.movedToDamaged)],
    ["ingest rate during verify --advanced, relative to baseline", text(all.ingestToWithout)],
    ["baseline ingest, M points/s", text(all.ingestMPerSecond)],
    ["groups compared during ingest", String(all.comparedGroups)],
    ["machine load at the end", loadAverage()],
  ]);
  if (args.json) console.log(JSON.stringify({ ...header, ...all }));
}

await inRunDirectory(args.dir, run, async () => {
  for (const directory of started) await destroy(directory);
});
