import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addNode, killNode, type LocalClusterState, removeNode, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { SeededRandom } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import { acknowledgedBy, compareWithWriters, restoreCluster, succeeded } from "../support/backups.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../support/cluster.ts";
import { runScript, Script } from "../support/scripts.ts";
import { Writer } from "../support/writers.ts";
import { endNow } from "./changing-cluster.ts";
import { mustHold, numberOf, readArguments, runCommand, wordOf } from "./support/arguments.ts";
import { atExit } from "./support/at-exit.ts";
import { type Destination, startDestination } from "./support/destinations.ts";
import { pause } from "./support/load.ts";

const USAGE = `Usage: npm run robustness -- backup [--store disk|s3] [--kills N]

Creates, prunes and restores backups of three nodes under load. Meanwhile programs, nodes and the store are killed,
a node joins and leaves, and files are compacted. Every listed backup is verified and restored. Finally the cluster
is destroyed, and the last backup is restored to one, three and five nodes.
Exit code 1 if data is missing or differs; 2 if the test could not run.`;

const DEVICES = Array.from({ length: 12 }, (_, i) => `root.plant.d${i}`);
/** Small, because the writers keep every row in memory and a run takes 15 minutes. */
const ROWS_A_TABLET = 10;
const DOWN_MS = 1000;
/** A program needs about this long to start working. */
const START_MS = 400;
/** Low enough that a backup takes several seconds. */
const BYTES_PER_SECOND = "20000";
const PROGRAMS = ["backup", "backup", "backup", "tidy", "restore"] as const;
type Program = (typeof PROGRAMS)[number];

/** A cluster under load and its backup store. */
class Site {
  state: LocalClusterState;
  readonly writers: readonly Writer[];
  readonly kills = new Map<string, number>();
  /** No node is killed while one joins or leaves, because the launcher handles one operation at a time. */
  isChanging = false;
  readonly #destination: Destination;
  readonly #random: SeededRandom;
  readonly #directory: string;
  /** By backup number: the rows that were acknowledged before the backup began. */
  readonly #before = new Map<number, readonly number[]>();
  /** The duration of each program's last complete run. */
  readonly #tookMs = { backup: 2000, tidy: 1000, restore: 1000 };

  constructor(state: LocalClusterState, destination: Destination, random: SeededRandom, directory: string) {
    this.state = state;
    this.#destination = destination;
    this.#random = random;
    this.#directory = directory;
    const patient = { retryTimeoutMs: 120_000 };
    this.writers = DEVICES.map((device) => new Writer(device, rpcAddresses(state), ROWS_A_TABLET, patient));
  }

  get killed(): number {
    return this.kills.values().reduce((sum, count) => sum + count, 0);
  }

  get backups(): number {
    return this.#before.size;
  }

  get #from(): readonly string[] {
    return ["--from", this.#destination.url];
  }

  run(script: string, words: readonly string[]) {
    return succeeded(runScript(script, words, { env: this.#destination.environment }));
  }

  /** Runs a program and kills it, a node or the store meanwhile. Returns true if the program finished. */
  async #runUnderFault(program: Program, words: readonly string[]): Promise<boolean> {
    const { environment: env, server } = this.#destination;
    const beganMs = performance.now();
    const script = new Script(program === "restore" ? "restore.sh" : "backup.sh", words, { env, input: "" });
    const victims = [
      "program",
      "program",
      ...(server ? ["store"] : []),
      ...(program === "backup" && !this.isChanging ? ["node", "node"] : []),
    ];
    const victim = this.#random.pick(victims);
    const atMs = this.#random.between(Math.min(START_MS, this.#tookMs[program] / 2), this.#tookMs[program]);
    const hasEnded = await Promise.race([script.finished().then(() => true), pause(atMs).then(() => false)]);
    if (hasEnded) this.#tookMs[program] = performance.now() - beganMs;
    else {
      this.#tookMs[program] *= 1.1;
      this.kills.set(`${victim} during ${program}`, (this.kills.get(`${victim} during ${program}`) ?? 0) + 1);
      await this.#kill(victim, script);
    }
    if (victim === "program" && !hasEnded) return false;
    await succeeded(script.finished());
    return true;
  }

  async #kill(victim: string, script: Script): Promise<void> {
    if (victim === "program") return script.end();
    if (victim === "store") return this.#destination.server?.restart(this.#random.below(DOWN_MS));
    const { number } = this.#random.pick(this.state.nodes);
    await killNode(this.state.directory, number);
    await pause(this.#random.below(DOWN_MS));
    await restartNode(this.state.directory, number);
  }

  get backupWords(): readonly string[] {
    return ["--to", this.#destination.url, "-h", rpcAddresses(this.state).slice(0, 3).join(",")];
  }

  /** Runs one program with one fault. Afterward, every listed backup must verify and every new one must restore. */
  async round(): Promise<void> {
    const program = this.#random.pick(PROGRAMS);
    const before = acknowledgedBy(this.writers);
    if (program === "restore") return this.#restoreUnderFault();
    const words =
      program === "tidy"
        ? ["tidy", ...this.#from, "--keep", "2"]
        : [...this.backupWords, "--bytes-per-second", BYTES_PER_SECOND];
    await this.#runUnderFault(program, words);
    await this.judge(before);
  }

  /** Verifies the backups and restores each new one. `before` has the rows acknowledged before the new ones began. */
  async judge(before: readonly number[]): Promise<void> {
    const { out } = await this.run("backup.sh", ["verify", ...this.#from, "--deep", "--json"]);
    for (const number of (JSON.parse(out) as { good: number[] }).good) {
      if (this.#before.has(number)) continue;
      this.#before.set(number, before);
      await this.restore(1);
    }
  }

  #restoreUnderFault(): Promise<void> {
    const run = async (args: readonly string[]) =>
      (await this.#runUnderFault("restore", args)) || this.run("restore.sh", args);
    return this.restore(1, run).then(() => undefined);
  }

  /** Restores the last backup and compares it with the written rows. Returns the row count of each device. */
  async restore(nodes: number, run?: (args: readonly string[]) => Promise<unknown>): Promise<readonly number[]> {
    const [number, before] = Array.from(this.#before).at(-1) ?? [0, []];
    const [words, env] = [[...this.#from, "--backup", `${number}`], this.#destination.environment];
    const restored = await restoreCluster({ nodes, words, env, within: this.#directory, ...(run && { run }) });
    const settled = atExit(() => endNow(restored.directory));
    const counts = await compareWithWriters({ addresses: rpcAddresses(restored) }, this.writers, before);
    await endTestCluster(restored);
    settled();
    return counts;
  }
}

async function killAll(site: Site, kills: number): Promise<void> {
  const session = await connect({ addresses: rpcAddresses(site.state), retryTimeoutMs: 120_000 });
  const { directory } = site.state;
  const changes = [() => addNode(directory), () => removeNode(directory, 4, () => undefined)];
  let changing: Promise<void> = Promise.resolve();
  for (let round = 1; site.killed < kills; round++) {
    const [change] = changes;
    if (change !== undefined && !site.isChanging && site.killed >= (kills * (3 - changes.length)) / 3) {
      changes.shift();
      site.isChanging = true;
      changing = change().then((state) => {
        Object.assign(site, { state, isChanging: false });
        console.log(`the cluster has ${state.nodes.length} nodes now`);
      });
      changing.catch(() => undefined); // awaited below
    }
    await site.round();
    if (round % 5 === 0)
      await session.execute("FULL MERGE").catch((error: Error) => console.log(`FULL MERGE: ${error.message}`));
    if (round % 20 === 0) console.log(`${site.killed} kills, ${site.backups} backups`);
  }
  await changing;
  await session.close();
  console.log(`${site.killed} kills: ${JSON.stringify(Object.fromEntries(site.kills))}`);
}

async function backUp(site: Site): Promise<readonly number[]> {
  const before = acknowledgedBy(site.writers);
  process.stdout.write((await site.run("backup.sh", site.backupWords)).out);
  await site.judge(before);
  return before;
}

async function run(site: Site, kills: number): Promise<void> {
  for (const writer of site.writers) await writer.start();
  await eventually("rows are written", async () => acknowledgedBy(site.writers).every((rows) => rows > 0), {
    limitMs: 60_000,
  });
  await backUp(site);
  await killAll(site, kills);
  const before = await backUp(site);
  for (const writer of site.writers) await writer.stop();
  await endTestCluster(site.state);
  console.log(
    `${site.backups} backups were listed, passed verify --deep and were restored. Now all nodes and their directories are gone`,
  );
  console.log(`acknowledged before the last one: ${before.join(" ")}`);
  const results = new Set<string>();
  for (const nodes of [1, 3, 5]) {
    const counts = (await site.restore(nodes)).join(" ");
    console.log(`restored on ${nodes}, with equal sums:    ${counts}`);
    if (results.add(counts).size > 1) throw new Error("the same backup has given other rows");
  }
}

runCommand(async () => {
  const args = readArguments(USAGE, {
    store: { value: "KIND", help: "disk (default) or s3" },
    kills: { value: "N", help: "number of kills (default: 200)" },
    seed: { value: "N", help: "random seed (default: random)" },
  });
  if (args === undefined) return;
  const store = wordOf(args.values["store"], ["disk", "s3"], "disk", "store");
  const kills = numberOf(args.values["kills"], 200, "kills");
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  console.log(`seed ${seed}, ${store}`);
  const directory = mkdtempSync(join(tmpdir(), "ringtide-backups-"));
  atExit(() => rmSync(directory, { recursive: true, force: true }));
  const state = await startTestCluster({ flags: args.settings });
  // A run that completes has already removed the cluster.
  atExit(() => existsSync(state.directory) && endNow(state.directory));
  const destination = await startDestination(store, directory);
  atExit(() => destination.server?.kill());
  await mustHold(() => run(new Site(state, destination, new SeededRandom(seed), directory), kills));
  await destination.server?.end();
});
