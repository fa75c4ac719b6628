/**
 * Counts the work that three nodes do per row of ten values: messages, event loop iterations, promises, timers and
 * system calls. Counts reveal costs that profiles hide, and barely depend on the machine. `--before DIR` also measures
 * an earlier checkout, whose dependencies must be installed.
 */
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { destroyCluster } from "@ringtide/cli";
import { markdownTable } from "@ringtide/common";
import { closedLoop } from "../support/closed-loop.ts";
import { short } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import {
  countsOf,
  hasStrace,
  type NodeCounts,
  probeNodes,
  type SystemCalls,
  traceCalls,
} from "../support/node-counts.ts";
import { RowClients } from "../support/row-clients.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { type Build, startBuild, THIS_BUILD } from "../support/two-builds.ts";

const { values: flags } = parseArgs({
  options: {
    before: { type: "string" },
    dir: { type: "string", default: ".bench" },
    seconds: { type: "string", default: "3" },
  },
});

const WARM_UP_MS = 2000;

const NAMES: Readonly<Record<keyof (NodeCounts & SystemCalls), string>> = {
  received: "messages received",
  sent: "messages sent",
  turns: "event loop iterations",
  immediates: "`setImmediate`",
  promises: "promises",
  timers: "timers set",
  sleeps: "voluntary context switches",
  calls: "system calls (under strace)",
  futex: "– of which futex",
  epoll: "– of which epoll",
  durable: "– of which durable writes",
};

type Counted = keyof typeof NAMES;
type Counts = Partial<Record<Counted, number>>;
const COUNTED = Object.keys(NAMES) as Counted[];

/** Starts counting on one node. The returned function stops and returns the counts. */
type Counter = (pid: number) => Promise<() => Promise<Counts>>;

function mapCounts(counts: Counts, map: (count: number, name: Counted) => number): Counts {
  return Object.fromEntries(Object.entries(counts).map(([name, count]) => [name, map(count, name as Counted)]));
}

function probed(directory: string): Counter {
  return async (pid) => {
    const before: Counts = await countsOf(pid, directory);
    return async () => mapCounts(await countsOf(pid, directory), (count, name) => count - (before[name] ?? 0));
  };
}

/** Returns each node's counts per row. The counters run one at a time. */
async function perRow(build: Build, outstanding: number, counters: readonly Counter[]): Promise<Counts[]> {
  const clients = await RowClients.open(build, outstanding);
  const write = (measureMs: number) => closedLoop({ outstanding, warmUpMs: 0, measureMs, put: () => clients.put() });
  await write(WARM_UP_MS);
  let nodes: Counts[] = [];
  for (const counter of counters) {
    const ends = await Promise.all(build.nodes.map(({ pid }) => counter(pid)));
    const { acknowledged } = await write(1000 * Number(flags.seconds));
    const sums = await Promise.all(ends.map((end) => end()));
    nodes = sums.map((sum, i) => ({ ...nodes[i], ...mapCounts(sum, (count) => count / acknowledged) }));
  }
  await clients.close();
  return nodes;
}

const sumOf = (nodes: readonly Counts[], name: Counted) =>
  nodes.reduce((sum, node) => sum + (node[name] ?? Number.NaN), 0);
const shown = (count: number) => (Number.isNaN(count) ? "NOT COUNTED" : short(count));

async function printCounts(build: Build, directory: string): Promise<void> {
  const tracers: Counter[] = hasStrace() ? [(pid) => traceCalls(pid, directory)] : [];
  const alone = await perRow(build, 1, [probed(directory), ...tracers]);
  // The leader sends the most messages: to the client and to both followers.
  const sorted = alone.toSorted((a, b) => sumOf([b], "sent") - sumOf([a], "sent"));
  const [leader, followers] = [sorted.slice(0, 1), sorted.slice(1)];
  const rows = COUNTED.map((name) => [
    NAMES[name],
    ...[sumOf(leader, name), sumOf(followers, name) / followers.length, sumOf(alone, name)].map(shown),
  ]);
  console.log(markdownTable(["per row, 1 client", "leader", "each follower", "all"], rows));
  const shared = ["turns", "promises", "timers", "sleeps"] as const;
  const busy: string[][] = [];
  for (const clients of [16, 256]) {
    const nodes = await perRow(build, clients, [probed(directory)]);
    busy.push([`${clients} clients`, ...shared.map((name) => shown(sumOf(nodes, name) / nodes.length))]);
  }
  console.log(`\n${markdownTable(["per row and node", ...shared], busy)}`);
}

printHeader();
if (!hasStrace()) console.error("WARNING: strace is not installed. System calls and durable writes are NOT COUNTED.");
const checkouts = flags.before === undefined ? [THIS_BUILD] : [THIS_BUILD, resolve(flags.before)];
let cluster: string | undefined;
await inRunDirectory(
  flags.dir,
  async (directory) => {
    probeNodes(directory);
    for (const [i, checkout] of checkouts.entries()) {
      console.log(`\n${checkout}\n`);
      cluster = join(directory, `cluster-${i}`);
      await printCounts(await startBuild(checkout, cluster), directory);
      await destroyCluster(cluster);
      cluster = undefined;
    }
  },
  async () => {
    if (cluster !== undefined) await destroyCluster(cluster);
  },
);
