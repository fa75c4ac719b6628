/**
 * Compares Ringtide with other databases installed on this machine, in alternating runs. Time-series databases ingest
 * the same data and run the same queries. For etcd, small puts are compared with single-row writes.
 */
import { existsSync } from "node:fs";
import { parseArgs } from "node:util";
import { EtcdCluster } from "../support/etcd/cluster.ts";
import { generate } from "../support/load.ts";
import { compareDatabases } from "../support/peers/compare-databases.ts";
import { comparePuts } from "../support/peers/compare-puts.ts";
import { etcd } from "../support/peers/etcd.ts";
import { compare, type Figure, printFigures } from "../support/peers/figures.ts";
import { influxdb } from "../support/peers/influxdb.ts";
import { chosenNames, findInstalled, type Installed } from "../support/peers/installed.ts";
import { OwnSide } from "../support/peers/own-side.ts";
import type { DatabasePeer, Peer } from "../support/peers/peer.ts";
import { PeerSide } from "../support/peers/peer-side.ts";
import { questdb } from "../support/peers/questdb.ts";
import { victoriaMetrics } from "../support/peers/victoria-metrics.ts";
import { casesOf } from "../support/query-cases.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { ServerProcesses } from "../support/server-processes.ts";
import { openTarget, type Target } from "../support/target.ts";
import { loadAverage } from "../support/usage.ts";

const OWN_ACKNOWLEDGEMENT = "on the disks of a majority of three nodes";

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    peers: { type: "string" },
    queries: { type: "string" },
    questdb: { type: "string" },
    repetitions: { type: "string", default: "15" },
    seconds: { type: "string", default: "4" },
    set: { type: "string", multiple: true, default: [] },
    share: { type: "string", default: "1" },
    turns: { type: "string", default: "3" },
  },
});

function numberOf(flag: "repetitions" | "seconds" | "share" | "turns", isAllowed: (value: number) => boolean): number {
  const value = Number(flags[flag]);
  if (!isAllowed(value)) throw new Error(`invalid value for --${flag}: "${flags[flag]}"`);
  return value;
}
const isCount = (value: number) => Number.isInteger(value) && value > 0;
const turns = numberOf("turns", isCount);
const repetitions = numberOf("repetitions", isCount);
const measureMs = 1000 * numberOf("seconds", (value) => value > 0 && Number.isFinite(value));
const share = numberOf("share", (value) => value > 0 && value <= 1);
if (flags.questdb !== undefined && !existsSync(flags.questdb))
  throw new Error(`--questdb: no such file: ${flags.questdb}`);

const results: Record<string, object> = {};

/** Runs the comparison with one peer, and prints its table. */
async function report({ peer, version }: Installed<Peer>, run: () => Promise<readonly Figure[]>): Promise<void> {
  const { name, title, acknowledged } = peer;
  const loadAtStart = loadAverage();
  console.log(`\n${title} ${version}, machine load ${loadAtStart}`);
  console.log(`An acknowledged write is ${OWN_ACKNOWLEDGEMENT} (Ringtide), ${acknowledged} (${title}).`);
  const figures = (await run()).map(compare);
  printFigures(title, figures);
  results[name] = { version, acknowledged, loadAtStart, figures };
}

async function besideDatabases(target: Target, peers: readonly Installed<DatabasePeer>[]): Promise<void> {
  if (peers.length === 0) return;
  const walks = generate();
  const all = casesOf(walks);
  const names = flags.queries?.split(",");
  const unknown = names?.find((name) => all.every((query) => query.name !== name));
  if (unknown !== undefined)
    throw new Error(`unknown query ${unknown}; known queries: ${all.map(({ name }) => name).join(", ")}`);
  const cases = all.filter(({ name }) => names?.includes(name) ?? true);
  const ours = await OwnSide.open(target, walks, share);
  for (const installed of peers) {
    const processes = new ServerProcesses();
    const run = async (directory: string) => {
      const theirs = await PeerSide.start(installed.peer, directory, processes, walks, share);
      const queries = cases.filter(({ name }) => theirs.database.knows(name));
      const figures = await compareDatabases({ ours, theirs }, { turns, repetitions, queries });
      theirs.database.close();
      return figures;
    };
    await report(installed, () => inRunDirectory(flags.dir, run, () => processes.end()));
  }
  await ours.close();
}

async function besideEtcd(target: Target, installed: Installed<Peer>): Promise<void> {
  const cluster = new EtcdCluster();
  const run = async (directory: string) => {
    await cluster.start(directory);
    return comparePuts(target, cluster, { turns, measureMs });
  };
  await report(installed, () => inRunDirectory(flags.dir, run, () => cluster.end()));
}

const databases: readonly DatabasePeer[] = [influxdb, victoriaMetrics, questdb(flags.questdb)];
const chosen = chosenNames([...databases, etcd], flags.peers);
const foundDatabases = findInstalled(databases.filter(({ name }) => chosen.includes(name)));
const foundEtcd = findInstalled(chosen.includes(etcd.name) ? [etcd] : []);
if (foundDatabases.length + foundEtcd.length === 0) {
  console.error("NOTHING TO COMPARE: none of the selected peers is installed");
  process.exit(1);
}

const target = await openTarget(flags);
try {
  console.log(`medians of ${turns} rounds; ratios are computed per round and shown as min / median / max`);
  await besideDatabases(target, foundDatabases);
  for (const installed of foundEtcd) await besideEtcd(target, installed);
  if (flags.json) {
    const { header } = target;
    console.log(JSON.stringify({ ...header, acknowledged: OWN_ACKNOWLEDGEMENT, turns, share, peers: results }));
  }
} finally {
  await target.end();
}
