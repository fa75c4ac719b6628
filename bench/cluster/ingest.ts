/** Measures the ingest rate, tablet latency, disk usage per point and node memory. */
import { flush, flushEveryReplica } from "../support/checkpoint.ts";
import { checkCount } from "../support/count.ts";
import { percentile, printTable, round } from "../support/figures.ts";
import { generate, generateKind, Loader } from "../support/load.ts";
import { benchArguments, openTarget, type Target } from "../support/target.ts";
import { cpuSecondsOfAll, diskBytes, loadAverage, rssMb } from "../support/usage.ts";
import { groupsOf, POINTS_PER_PASS } from "../support/workload.ts";

const WARM_UP_MS = 5000;

const args = benchArguments();
const measureMs = Number(args.seconds) * 1000;

/** Total CPU seconds of the client and the nodes. Null with `--connect`, where the node processes are unknown. */
function allCpu(target: Target): number | null {
  if (target.nodes.length === 0) return null;
  return cpuSecondsOfAll([process.pid, ...target.nodes.map(({ pid }) => pid)]);
}

/** Resident memory per node. Null with `--connect`. */
function rssOf({ nodes }: Target): number[] | null {
  return nodes.length === 0 ? null : nodes.map(({ pid }) => rssMb(pid));
}

async function ingest(target: Target) {
  const data = args.data === undefined ? generate() : generateKind(args.data);
  const loader = await Loader.open("ingest", data, target.addresses);
  loader.isRaw = args.raw;
  loader.lateShare = Number(args.late) / 100;
  const startedMs = performance.now();
  let pass = 0;
  await loader.pass(pass++);
  const coldPointsPerSecond = loader.points / ((performance.now() - startedMs) / 1000);
  const coldRssMb = rssOf(target);
  if (args.rate !== undefined) loader.pointsPerSecond = Number(args.rate) * 1e6;
  const until = async (ms: number) => {
    const from = performance.now();
    loader.goOn = () => performance.now() - from < ms;
    while (loader.goOn()) await loader.pass(pass++);
  };
  await until(Math.max(0, WARM_UP_MS - (performance.now() - startedMs)));
  loader.measure();
  const pointsBefore = loader.points;
  const cpuBefore = allCpu(target);
  const measuredFrom = performance.now();
  await until(measureMs);
  const seconds = (performance.now() - measuredFrom) / 1000;
  const points = loader.points - pointsBefore;
  const cpuAfter = allCpu(target);
  const total = loader.points;
  const latencies = loader.latenciesMs;
  const { longestPauseMs } = loader;
  await loader.close();
  return {
    total,
    coldPointsPerSecond: Math.round(coldPointsPerSecond),
    pointsPerSecond: Math.round(points / seconds),
    pointsPerCpuSecond: cpuBefore === null || cpuAfter === null ? null : Math.round(points / (cpuAfter - cpuBefore)),
    tabletP50Ms: percentile(latencies, 0.5),
    tabletP99Ms: percentile(latencies, 0.99),
    longestPauseMs: round(longestPauseMs),
    coldRssMb,
  };
}

async function run(): Promise<void> {
  const target = await openTarget(args);
  try {
    const result = await ingest(target);
    await (target.nodes.length === 0 ? flush(target.addresses) : flushEveryReplica(target.addresses));
    await checkCount(target.addresses, groupsOf("ingest"), result.total, target.nodes.length === 0);
    const [node] = target.nodes;
    const isDataFile = (path: string) => path.includes("/groups/");
    const fileBytesPerPoint =
      node === undefined ? null : round(diskBytes(node.dataDirectory, isDataFile) / result.total);
    const nodeBytesPerPoint = node === undefined ? null : round(diskBytes(node.dataDirectory) / result.total);
    const rss = rssOf(target);
    const { total, ...figures } = result;
    const all = { ...figures, fileBytesPerPoint, nodeBytesPerPoint, rssMb: rss };
    printTable([
      ["points acknowledged", `${(total / 1e6).toFixed(1)} M (${(POINTS_PER_PASS / 1e6).toFixed(1)} M per pass)`],
      ["ingest", `${(all.pointsPerSecond / 1e6).toFixed(2)} M points/s over ${args.seconds} s`],
      ["first pass, cold", `${(all.coldPointsPerSecond / 1e6).toFixed(2)} M points/s`],
      [
        "per CPU second",
        all.pointsPerCpuSecond === null ? "-" : `${(all.pointsPerCpuSecond / 1e6).toFixed(2)} M points, all processes`,
      ],
      ["tablet p50 / p99", `${all.tabletP50Ms} / ${all.tabletP99Ms} ms`],
      ["longest write stall", `${all.longestPauseMs} ms`],
      ["data files, bytes/point", String(fileBytesPerPoint ?? "-")],
      ["data directory, bytes/point", String(nodeBytesPerPoint ?? "-")],
      [
        "memory per node",
        rss === null ? "-" : `${rss.join(", ")} MiB (after the first pass: ${all.coldRssMb?.join(", ")})`,
      ],
      ["machine load at the end", loadAverage()],
    ]);
    if (args.json) console.log(JSON.stringify({ ...target.header, ...all }));
  } finally {
    await target.end();
  }
}

await run();
