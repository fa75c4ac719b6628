import { killNode, restartNode } from "@ringtide/cli";
import { SeededRandom } from "@ringtide/testkit";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../support/cluster.ts";
import { LINK_ADDRESS, Sites } from "../support/sites.ts";
import { endNow } from "./changing-cluster.ts";
import { mustHold, numberOf, readArguments, runCommand } from "./support/arguments.ts";
import { atExit } from "./support/at-exit.ts";
import { pause } from "./support/load.ts";
import { machineLoad } from "./support/summary.ts";
import { COLUMNS, SyncWriter } from "./support/sync-writer.ts";

const USAGE = `Usage: npm run robustness -- sync [--points N] [--faults N]

Writes to a source cluster that syncs to a target cluster, while nodes of both, the sync clients and the network
between them fail. Then compares the two clusters.
Exit code 1 if data is missing or differs; 2 if the test could not run.`;

const DOWN_MS = 1000;
const PERIOD_SECONDS = 5;
const DEVICES = 12;
const PATIENCE_MS = 15 * 60_000;

type Fault = "sender" | "edge node" | "centre node" | "link";
const FAULTS: readonly Fault[] = ["sender", "edge node", "centre node", "link"];

async function happens(sites: Sites, fault: Fault, random: SeededRandom): Promise<void> {
  const number = 1 + random.below(3);
  switch (fault) {
    case "sender":
      await sites.killSender(number);
      sites.startSender(number, PERIOD_SECONDS);
      return;
    case "link":
      sites.link.break();
      await pause(random.below(2 * DOWN_MS));
      sites.link.mend();
      return;
    case "edge node":
    case "centre node": {
      const { directory } = fault === "edge node" ? sites.source : sites.target;
      await killNode(directory, number);
      await pause(random.below(2 * DOWN_MS));
      await restartNode(directory, number);
    }
  }
}

/** Writes until `points` are written and `faults` have happened. Returns the writers, which track the expected rows. */
async function writeUnderFaults(sites: Sites, points: number, faults: number, random: SeededRandom) {
  const addresses = rpcAddresses(sites.source);
  const devices = Array.from({ length: DEVICES }, (_, i) => `root.line${i % 3}.d${i}`);
  const writers = await Promise.all(devices.map((device) => SyncWriter.open(device, addresses, random.fork())));
  const counts: Partial<Record<Fault, number>> = {};
  let happened = 0;
  const share = points / COLUMNS / DEVICES;
  const writing = writers.map(async (writer) => {
    // Pace the writes so that every fault overlaps some of them.
    while (writer.written < share || happened < faults) {
      const isAhead = writer.written > (share * (happened + 1)) / faults;
      await writer.step(!isAhead);
      if (isAhead) await pause(200);
    }
  });
  const failing = (async () => {
    for (; happened < faults; happened++) {
      const fault = random.pick(FAULTS);
      await happens(sites, fault, random);
      counts[fault] = (counts[fault] ?? 0) + 1;
      if (happened % 20 === 19) console.log(`${happened + 1} faults: ${JSON.stringify(counts)}`);
      await pause(random.below(DOWN_MS));
    }
  })();
  await Promise.all([...writing, failing]);
  return writers;
}

/** Needs several rounds, because a group stays assigned to a killed sync client for a while. */
async function compare(sites: Sites, writers: readonly SyncWriter[]): Promise<void> {
  const untilMs = performance.now() + PATIENCE_MS;
  for (let problem = "no round yet"; problem !== ""; ) {
    const { code, err } = await sites.run(1, "--once");
    problem = code === 0 ? await sites.missing(writers) : err.slice(-2000);
    if (performance.now() > untilMs) throw new Error(problem);
  }
  for (const writer of writers) await writer.close();
  const verified = await sites.run(1, "--verify");
  console.log(`--verify: exit code ${verified.code}: ${verified.err.trim().split("\n").at(-1)}`);
  if (verified.code !== 0) throw new Error(`${verified.out}${verified.err}`.slice(0, 4000));
}

runCommand(async () => {
  const args = readArguments(USAGE, {
    points: { value: "N", help: "minimum number of points to write (default: 100 million)" },
    faults: { value: "N", help: "number of faults (default: 200)" },
    seed: { value: "N", help: "random seed (default: random)" },
  });
  if (args === undefined) return;
  const points = numberOf(args.values["points"], 1e8, "points");
  const faults = numberOf(args.values["faults"], 200, "faults");
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  const before = machineLoad();
  console.log(`seed ${seed}`);
  const source = await startTestCluster({ flags: args.settings });
  const flags = { ...args.settings, cluster_name: "centre", ip_white_list: `${LINK_ADDRESS}/32` };
  const target = await startTestCluster({ flags });
  const settled = atExit(() => {
    for (const { directory } of [source, target]) endNow(directory);
  });
  const sites = await Sites.between(source, target);
  await mustHold(async () => {
    for (const { number } of source.nodes) sites.startSender(number, PERIOD_SECONDS);
    const random = new SeededRandom(seed);
    const writers = await writeUnderFaults(sites, points, faults, random);
    for (const { number } of source.nodes) await sites.killSender(number);
    for (const state of [source, target]) await caughtUp(rpcAddresses(state));
    const rows = writers.reduce((sum, writer) => sum + writer.rows, 0);
    const written = writers.reduce((sum, writer) => sum + writer.written, 0);
    await compare(sites, writers);
    console.log(`${written * COLUMNS} points were written, ${rows * COLUMNS} are left, and both clusters have them`);
    console.log(`${sites.link.sentBytes} bytes went over the link`);
  });
  await sites.end();
  for (const state of [source, target]) await endTestCluster(state);
  settled();
  console.log(`load of the machine: ${before.load1} before, ${machineLoad().load1} after, on ${before.cores} cores`);
});
