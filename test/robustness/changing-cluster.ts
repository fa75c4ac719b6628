import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addNode, addressOf, killNode, type LocalClusterState, removeNode, restartNode } from "@ringtide/cli";
import { connect, type DoctorReport, type HoldersReport, type MovesReport, operate } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { SeededRandom } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster, statusOf } from "../support/cluster.ts";
import { mustHold, numberOf, readArguments, runCommand, wordOf } from "./support/arguments.ts";
import { atExit } from "./support/at-exit.ts";
import { Load, type LoadWriter, pause, textAt, valueAt } from "./support/load.ts";
import { SHORT_LOGS, SMALL_FILES } from "./support/settings.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- changing [--case CASE]

Adds a fourth node to a cluster under load, or removes it, and kills a node meanwhile. Then checks that every
replica has every acknowledged row, and prints a table.
Exit code 1 if an invariant is violated; 2 if the test could not run.`;

/** The number that the launcher assigns to the fourth node. */
const JOINING = 4;
/** New replicas need snapshots, and the transfer is slow enough for a kill to interrupt it. */
const SETTINGS = { ...SMALL_FILES, ...SHORT_LOGS, snapshot_bytes_per_second: String(1024 * 1024) };
/** The data that is written before the change. */
const FILL = { storageGroup: "root.before", writers: 18, rows: 20, textBytes: 1000, paceMs: 200 };
const FILL_ROWS = 5000;
const LOAD = { writers: 6, rows: 10, textBytes: 100, paceMs: 100 };
const DOWN_MS = 1000;
const MOMENT_MS = 60_000;
const POLL_MS = 5;
/** `nodetool doctor` reports a restarted node for a while. */
const WELL_MS = 60_000;
/** The longest random wait before a kill: about as long as a few groups take to split. */
const SPLITS_MS = 600;

/** The node to kill, and a description of the moment. */
interface Moment {
  readonly node: number;
  readonly when: string;
}

interface ChangeCase {
  readonly change: "join" | "leave";
  readonly dies: string;
  /** Resolves when it is time to kill the node. */
  readonly moment: (watch: Watch, random: SeededRandom) => Promise<Moment>;
}

export interface ChangeResult extends Moment {
  readonly changeMs: number;
  readonly longestPauseMs: number;
  /** The number of acknowledged rows. Each must be on every replica of its group exactly once. */
  readonly rows: number;
  readonly problems: readonly string[];
}

interface LogLine {
  readonly node: number;
  readonly group: string;
}

/** Observes what the nodes do after this object is created. */
class Watch {
  readonly #state: LocalClusterState;
  readonly #begins: ReadonlyMap<number, number>;

  constructor(state: LocalClusterState) {
    this.#state = state;
    this.#begins = new Map(state.nodes.map(({ number, logFile }) => [number, readFileSync(logFile).length]));
  }

  /** Waits until a node has logged the message about a group. */
  async logged(message: string): Promise<LogLine> {
    const untilMs = performance.now() + MOMENT_MS;
    for (;;) {
      for (const { number, logFile } of this.#state.nodes) {
        const text = readFileSync(logFile).subarray(this.#begins.get(number)).toString();
        const line = text.split("\n").find((each) => each.includes(`"message":"${message}"`));
        if (line !== undefined) return { node: number, group: (JSON.parse(line) as { group: string }).group };
      }
      if (performance.now() > untilMs) throw new Error(`no node has logged '${message}'`);
      await pause(POLL_MS);
    }
  }

  /** Waits until a node is receiving the files of a replica. */
  async receiving(): Promise<void> {
    await eventually(
      "a replica gets files",
      async () => {
        const { moves } = await operate<MovesReport>(addressOf(this.#first), { do: "moves" });
        return moves.some(({ replicas }) => replicas.some(({ state }) => state === "files"));
      },
      { limitMs: MOMENT_MS },
    );
  }

  /** Finds a group whose name matches, and returns it with its leader. */
  async leader(fits: (group: string) => boolean): Promise<LogLine> {
    const { groups, nodes } = await statusOf(rpcAddresses(this.#state));
    const found = groups.find(({ group, leader }) => leader !== 0 && fits(group));
    const port = nodes.find(({ node }) => node === found?.leader)?.clientPort;
    const node = this.#state.nodes.find(({ rpc }) => addressOf(rpc).port === port);
    if (found === undefined || node === undefined) throw new Error("no such group has a leader");
    return { node: node.number, group: found.group };
  }

  get #first(): string {
    return this.#state.nodes[0]?.rpc ?? "";
  }
}

const SPLIT = "a group has split";

/** Groups split one at a time. Shortly after the first split, this picks the leader of another group. */
async function whileSplitting(watch: Watch, random: SeededRandom): Promise<Moment> {
  const first = await watch.logged(SPLIT);
  const { node, group } = await watch.leader((name) => /^data\(\d/.test(name) && name !== first.group);
  const waitMs = random.below(SPLITS_MS);
  await pause(waitMs);
  return { node, when: `${waitMs} ms after ${first.group} split; it led ${group}` };
}

async function whileSending(watch: Watch): Promise<Moment> {
  const { node, group } = await watch.logged("snapshot created");
  return { node, when: `it had made a snapshot of ${group}` };
}

async function whileReceiving(watch: Watch): Promise<Moment> {
  await watch.receiving();
  return { node: JOINING, when: "files of a replica were under way" };
}

export const CASES = {
  "joining-node": { change: "join", dies: "the node that joins", moment: whileReceiving },
  sender: { change: "join", dies: "a node that sends replicas", moment: whileSending },
  "split-leader": {
    change: "join",
    dies: "the leader of a group that splits",
    moment: async (watch) => {
      const { group } = await watch.logged(SPLIT);
      const { node } = await watch.leader((name) => name === group);
      return { node, when: `${group} had just split` };
    },
  },
  "next-leader-1": { change: "join", dies: "the leader of a group that splits", moment: whileSplitting },
  "next-leader-2": { change: "join", dies: "the leader of a group that splits", moment: whileSplitting },
  "meta-leader": {
    change: "join",
    dies: "the leader of the meta group",
    moment: async (watch) => {
      const { group } = await watch.logged(SPLIT);
      const { node } = await watch.leader((name) => name === "meta");
      return { node, when: `${group} had just split, others had not` };
    },
  },
  "leaving-node": { change: "leave", dies: "the node that leaves", moment: whileReceiving },
  "sender-leave": { change: "leave", dies: "a node that sends replicas", moment: whileSending },
} as const satisfies Record<string, ChangeCase>;

export type CaseName = keyof typeof CASES;

/** Adds or removes a node, and kills and restarts a node meanwhile. */
export async function changeWithKill(name: CaseName, seed: number): Promise<ChangeResult> {
  const one: ChangeCase = CASES[name];
  let state = await startTestCluster({ flags: SETTINGS });
  const { directory } = state;
  const settled = atExit(() => endNow(directory));
  try {
    const addresses = rpcAddresses(state);
    const fill = await Load.start({ addresses, ...FILL });
    await eventually("the cluster has data", () => Promise.resolve(fill.acknowledgedRows >= FILL_ROWS), {
      limitMs: MOMENT_MS,
    });
    await fill.stop();
    if (one.change === "leave") state = await addNode(directory);
    const load = await Load.start({ addresses, ...LOAD });
    await load.goesOn("the start");
    load.takePausesMs();

    const watch = new Watch(state);
    const sinceMs = performance.now();
    const change = one.change === "join" ? addNode(directory) : removeNode(directory, JOINING);
    const early = change.then(() => {
      throw new Error("the change was over before the node was to die");
    });
    const moment = await Promise.race([one.moment(watch, new SeededRandom(seed)), early]);
    early.catch(() => undefined); // from here on, the change may finish
    await killNode(directory, moment.node);
    await pause(DOWN_MS);
    await restartNode(directory, moment.node).catch((error: unknown) => {
      // The removal continues without the leaving node, and may finish before that node is ready again.
      const isLeaving = one.change === "leave" && moment.node === JOINING;
      const isUnlisted = hasCode(error, "CONFIG_INVALID_VALUE") && error.message.startsWith("there is no node");
      if (!isLeaving || !(isUnlisted || hasCode(error, "NODE_REMOVED"))) throw error;
    });
    state = await change;
    const changeMs = performance.now() - sinceMs;
    await load.goesOn("the change");
    const longestPauseMs = Math.max(...load.takePausesMs());
    await load.stop();
    const problems = await problemsOf(state, [fill, load]);
    if (problems.length > 0) problems.push(`the nodes' logs: ${keepLogs(state)}`);
    return { ...moment, changeMs, longestPauseMs, rows: fill.acknowledgedRows + load.acknowledgedRows, problems };
  } catch (error) {
    const text = error instanceof Error ? error.stack : String(error);
    throw new Error(`${name}, seed ${seed}: ${text}\nthe nodes' logs: ${keepLogs(state)}`, { cause: error });
  } finally {
    await endTestCluster(state);
    settled();
  }
}

/** Copies the logs to a directory that outlives the cluster, and returns its path. */
function keepLogs({ directory }: LocalClusterState): string {
  const kept = mkdtempSync(join(tmpdir(), "ringtide-logs-"));
  for (const name of readdirSync(directory).filter((each) => existsSync(`${directory}/${each}/node.log`)))
    copyFileSync(`${directory}/${name}/node.log`, `${kept}/${name}.log`);
  return kept;
}

/** Kills the launcher's processes and removes the directory. Synchronous, so that it works in an exit handler. */
export function endNow(directory: string): void {
  const { nodes } = JSON.parse(readFileSync(`${directory}/cluster.json`, "utf8")) as LocalClusterState;
  for (const { pid } of nodes) if (pid !== 0) process.kill(pid, "SIGKILL");
  rmSync(directory, { recursive: true, force: true });
}

/** Returns the invariants that the cluster violates after a change. */
async function problemsOf(state: LocalClusterState, loads: readonly Load[]): Promise<string[]> {
  const addresses = rpcAddresses(state);
  await caughtUp(addresses);
  const problems = loads.flatMap(({ failures }) =>
    Object.entries(failures).map(([code, count]) => `${count} writes failed with ${code}`),
  );
  for (const writer of loads.flatMap(({ writers }) => writers)) problems.push(...(await rowProblems(state, writer)));
  for (const { number, pid } of state.nodes)
    if (!isRunning(pid)) problems.push(`the launcher does not know the process of node ${number}`);
  let found: DoctorReport["problems"] = [];
  await eventually(
    "nodetool doctor finds nothing",
    async () => {
      found = (await operate<DoctorReport>(addressOf(addresses[0] ?? ""), { do: "doctor" })).problems;
      return found.length === 0;
    },
    { limitMs: WELL_MS },
  ).catch(() => problems.push(...found.map(({ problem, text }) => `doctor: ${problem}: ${text}`)));
  return problems;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Checks a writer's rows on every replica of its group. */
async function rowProblems(state: LocalClusterState, writer: LoadWriter): Promise<string[]> {
  const { device } = writer;
  const first = addressOf(state.nodes[0]?.rpc ?? "");
  const { groups } = await operate<HoldersReport>(first, { do: "holders", path: device });
  const { nodes } = await statusOf(rpcAddresses(state));
  const members = groups.flatMap((group) => group.members);
  if (groups.length !== 1 || members.length !== state.replicas)
    return [`${device} is in ${groups.length} groups on the nodes ${members.join(", ")}`];
  const problems: string[] = [];
  for (const { host, clientPort } of nodes.filter(({ node }) => members.includes(node))) {
    const { lost, doubled, wrong } = await countRows(`${host}:${clientPort}`, writer);
    if (lost + doubled + wrong > 0)
      problems.push(`${device} at ${host}:${clientPort}: ${lost} rows lost, ${doubled} doubled, ${wrong} wrong`);
  }
  return problems;
}

async function countRows(address: string, writer: LoadWriter) {
  const { device, textBytes, lastTime } = writer;
  const session = await connect({ addresses: [address], openTimeoutMs: WELL_MS });
  try {
    const result = await session.execute(`SELECT v, pad FROM ${device}`, { consistency: "weak" });
    const seen = new Set<number>();
    let doubled = 0;
    let wrong = 0;
    for await (const { time, values } of result) {
      const at = Number(time);
      if (seen.has(at)) doubled++;
      seen.add(at);
      if (values[0] !== valueAt(at) || values[1] !== textAt(at, textBytes)) wrong++;
    }
    if (result.served !== "local") throw new Error(`${address} read ${device} at ${result.served}`);
    const lost = Array.from(writer.acknowledgedTimes(1, lastTime + 1)).filter((time) => !seen.has(time)).length;
    return { lost, doubled, wrong };
  } finally {
    await session.close();
  }
}

const HEADING = [
  "| change | what died | when | change took | longest pause of a writer | rows |",
  "|---|---|---|--:|--:|--:|",
];

function lineOf(name: CaseName, { node, when, changeMs, longestPauseMs, rows }: ChangeResult): string {
  const { change, dies } = CASES[name];
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;
  return `| ${change} | ${dies} (node ${node}) | ${when} | ${seconds(changeMs)} | ${seconds(longestPauseMs)} | ${rows} |`;
}

async function main(): Promise<void> {
  const names = Object.keys(CASES) as CaseName[];
  const args = readArguments(USAGE, {
    case: { value: "CASE", help: `one of ${names.join(", ")}, or all (default)` },
    seed: { value: "N", help: "random seed (default: random)" },
  });
  if (args === undefined) return;
  const wanted = wordOf(args.values["case"], [...names, "all"], "all", "case");
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  const before = machineLoad();
  console.log([`seed ${seed}`, "", ...HEADING].join("\n"));
  for (const [i, name] of names.entries()) {
    if (wanted !== "all" && wanted !== name) continue;
    // A single case uses the seed as given, so the seed that a full run printed for it reproduces it.
    const own = wanted === "all" ? seed + i : seed;
    await mustHold(async () => {
      const result = await changeWithKill(name, own);
      console.log(lineOf(name, result));
      if (result.problems.length > 0) throw new Error(`${name}, seed ${own}: ${result.problems.join("\n")}`);
    });
  }
  console.log(`\nload of the machine: ${before.load1} before, ${machineLoad().load1} after, on ${before.cores} cores`);
}

if (import.meta.main) runCommand(main);
