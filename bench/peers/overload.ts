/**
 * Measures each system's peak rate for line protocol, and then offers multiples of it from many senders that time out and
 * retry. Without `--json`, it exits with 1 if this build misses a target.
 */
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { percentile, printColumns, short } from "../support/figures.ts";
import { influxPeer } from "../support/fleet/influxql.ts";
import type { Contender } from "../support/fleet/line-load.ts";
import { ownServer, peerServer, type Server } from "../support/fleet/load-servers.ts";
import { metricsPeer } from "../support/fleet/peer-systems.ts";
import { printHeader } from "../support/header.ts";
import { Bodies, offerLoad, slowestProbeMs, TIMEOUT_MS } from "../support/overload.ts";
import { chosenNames, findInstalled } from "../support/peers/installed.ts";
import { checkoutOf } from "../support/release.ts";
import { inRunDirectory } from "../support/run-directory.ts";

const PEAK_SENDERS = 16;
const WARM_UP_MS = 3000;
const RECOVERY_MS = 5000;
const MIN_PERCENT_OF_PEAK = 80;
const MAX_PROBE_MS = 1000;
const MAX_LATENCY_RATIO = 2;

const LABELS = {
  peakMillions: "peak, M points/s",
  millions: "acknowledged, M points/s",
  percentOfPeak: "acknowledged, % of the peak",
  rejected: "requests rejected",
  failed: "requests timed out or disconnected",
  probeMs: "slowest probe, ms",
  beforeMs: "median latency before, ms",
  duringMs: "median latency during, ms",
  afterMs: "median latency 5 s afterward, ms",
} as const;

type Figures = Readonly<Record<keyof typeof LABELS, number>>;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    factors: { type: "string", default: "2,10" },
    "ignore-retry-after": { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    lines: { type: "string", default: "5000" },
    nodes: { type: "string", default: "1" },
    peers: { type: "string" },
    project: { type: "string" },
    release: { type: "string" },
    seconds: { type: "string", default: "20" },
    senders: { type: "string", default: "600" },
    set: { type: "string", multiple: true, default: [] },
  },
});

function countOf(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${flag} takes positive integers, not "${text}"`);
  return Number(text);
}

const factors = flags.factors.split(",").map((text) => countOf("factors", text));
const durationMs = 1000 * countOf("seconds", flags.seconds);
const senders = countOf("senders", flags.senders);
const lines = countOf("lines", flags.lines);
const nodes = countOf("nodes", flags.nodes);

/** Returns the figures for each factor. */
async function measure(ports: readonly number[]): Promise<readonly Figures[]> {
  const bodies = new Bodies(lines);
  const obeysRetryAfter = !flags["ignore-retry-after"];
  const offer = async (count: number, forMs: number, intervalMs: number) => {
    const outcomes = await offerLoad({ ports, bodies, obeysRetryAfter, senders: count, durationMs: forMs, intervalMs });
    const { acknowledged = [], rejected = [], failed = [] } = Object.groupBy(outcomes, ({ kind }) => kind);
    const latenciesMs = acknowledged.map(({ latencyMs }) => latencyMs);
    return {
      pointsPerMs: (acknowledged.length * bodies.points) / forMs,
      latencyMs: latenciesMs.length === 0 ? TIMEOUT_MS : percentile(latenciesMs, 0.5),
      rejected: rejected.length,
      failed: failed.length,
    };
  };
  const quietLatencyMs = async (): Promise<number> => (await offer(1, 1500, 100)).latencyMs;
  await offer(2, WARM_UP_MS, 0);
  const peak = await offer(PEAK_SENDERS, durationMs / 2, 0);
  if (peak.pointsPerMs === 0) throw new Error(`no write of ${PEAK_SENDERS} senders was acknowledged`);
  await setTimeout(RECOVERY_MS);
  const beforeMs = await quietLatencyMs();
  const figures: Figures[] = [];
  for (const factor of factors) {
    const intervalMs = (senders * bodies.points) / (factor * peak.pointsPerMs);
    const [load, probeMs] = await Promise.all([
      offer(senders, durationMs, intervalMs).then(async (during) => {
        await setTimeout(RECOVERY_MS);
        return { ...during, afterMs: await quietLatencyMs() };
      }),
      slowestProbeMs(ports, durationMs),
    ]);
    figures.push({
      peakMillions: peak.pointsPerMs / 1000,
      millions: load.pointsPerMs / 1000,
      percentOfPeak: (100 * load.pointsPerMs) / peak.pointsPerMs,
      rejected: load.rejected,
      failed: load.failed,
      probeMs,
      beforeMs,
      duringMs: load.latencyMs,
      afterMs: load.afterMs,
    });
  }
  return figures;
}

function missedTargets({ percentOfPeak, probeMs, beforeMs, afterMs }: Figures): readonly string[] {
  return [
    ...(percentOfPeak > MIN_PERCENT_OF_PEAK ? [] : [`more than ${MIN_PERCENT_OF_PEAK} % of the peak`]),
    ...(probeMs <= MAX_PROBE_MS ? [] : [`probes within ${MAX_PROBE_MS} ms`]),
    ...(afterMs <= MAX_LATENCY_RATIO * beforeMs ? [] : ["normal latency afterward"]),
  ];
}

function ringtide(title: string, project: string | undefined): Contender {
  return { title, create: (scratch) => ownServer(scratch, { nodes, project, settings: flags.set }) };
}

const header = printHeader();
const contenders = [ringtide("Ringtide", flags.project)];
if (flags.release !== undefined) {
  const { title, directory } = checkoutOf(flags.release);
  contenders.push(ringtide(title, directory));
}
const peers = [influxPeer, metricsPeer];
const chosen = flags.peers === "none" ? [] : chosenNames(peers, flags.peers);
for (const { peer, version } of findInstalled(peers.filter(({ name }) => chosen.includes(name)))) {
  console.log(`${peer.title} ${version}: an acknowledged write is ${peer.acknowledged}`);
  contenders.push({ title: peer.title, create: (scratch) => peerServer(scratch, peer) });
}

const results: Record<string, readonly Figures[]> = {};
for (const contender of contenders) {
  let server: Server | undefined;
  const run = async (scratch: string): Promise<readonly Figures[]> => {
    server = contender.create(scratch);
    return measure((await server.start()).ports);
  };
  const figures = await inRunDirectory(flags.dir, run, () => server?.stop());
  results[contender.title] = figures;
  console.log();
  printColumns([
    [`${contender.title}, ${senders} senders, ${lines} lines each`, ...factors.map((factor) => `${factor}x`)],
    ...(Object.keys(LABELS) as (keyof Figures)[]).map((key) => [
      LABELS[key],
      ...figures.map((each) => short(each[key])),
    ]),
  ]);
}
for (const target of new Set(results["Ringtide"]?.flatMap(missedTargets))) {
  console.error(`MISSED: ${target}`);
  if (!flags.json) process.exitCode = 1;
}
if (flags.json) console.log(JSON.stringify({ ...header, factors, senders, lines, nodes, results }));
