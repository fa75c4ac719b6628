/**
 * Measures Raft alone: one group in three processes, with a real node's log (including fdatasync), transport, tick and
 * default settings, and a trivial state machine. `--etcd` alternates with a local etcd under the same load.
 */
import { parseArgs } from "node:util";
import { EtcdCluster, etcdVersion } from "../support/etcd/cluster.ts";
import { type Range, range, round, short } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { checkPuts, makeValue, measurePuts, type PutSample, type PutTarget, VALUE_BYTES } from "../support/puts.ts";
import { ProposalClient } from "../support/raft/client.ts";
import { allLed, RaftNodes } from "../support/raft/nodes.ts";
import { groupNumbers } from "../support/raft/settings.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { fileSystemOf } from "../support/usage.ts";

const OUTSTANDING = [1, 16, 256];
const READY_MS = 30_000;
const SETTLE_MS = 10_000;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    etcd: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    repetitions: { type: "string", default: "3" },
    seconds: { type: "string", default: "10" },
    "warm-up": { type: "string", default: "5" },
  },
});

interface Contender extends PutTarget {
  readonly name: string;
}

async function startRaft(directory: string, nodes: RaftNodes): Promise<Contender & { close(): void }> {
  await nodes.until("a leader is elected", allLed(1), READY_MS);
  const leaders = (await nodes.reports()).flatMap(({ leads }, i) => (leads === 1 ? [nodes.members[i]] : []));
  const [leader] = leaders;
  const [group = 0] = groupNumbers(1);
  if (leader === undefined) throw new Error(`no leader in ${directory}`);
  const client = new ProposalClient(leader.addresses, group);
  let applied = 0;
  return {
    name: "ringtide",
    pids: nodes.running.map((node) => nodes.pid(node)),
    put: (number) => client.propose(makeValue(number)),
    async putsSince() {
      // The followers apply the last values with the next heartbeat.
      const isEqual = (reports: readonly { readonly applied: number; readonly digest: number }[]) =>
        reports.every((each) => each.applied === reports[0]?.applied && each.digest === reports[0].digest);
      await nodes.until("all three replicas have applied the same values", isEqual, SETTLE_MS);
      const before = applied;
      applied = (await nodes.reports())[0]?.applied ?? 0;
      return applied - before;
    },
    close: () => client.close(),
  };
}

async function measure(contender: Contender, outstanding: number): Promise<PutSample> {
  const sample = await measurePuts(contender, {
    outstanding,
    warmUpMs: Number(flags["warm-up"]) * 1000,
    measureMs: Number(flags.seconds) * 1000,
  });
  await checkPuts(contender.name, contender, sample);
  return sample;
}

interface Row {
  readonly system: string;
  readonly outstanding: number;
  readonly perSecond: Range;
  readonly p50Ms: Range;
  readonly p99Ms: Range;
  readonly maxMs: Range;
  readonly serverCpuMicros: Range;
  readonly clientCpuMicros: Range;
}

async function compare(contenders: readonly Contender[]): Promise<Row[]> {
  const rows: Row[] = [];
  for (const outstanding of OUTSTANDING) {
    const samples = contenders.map((): PutSample[] => []);
    for (let i = 0; i < Number(flags.repetitions); i++)
      for (const [at, contender] of contenders.entries()) samples[at]?.push(await measure(contender, outstanding));
    for (const [at, { name }] of contenders.entries()) {
      const of = (key: keyof PutSample) => range((samples[at] ?? []).map((sample) => sample[key]));
      rows.push({
        system: name,
        outstanding,
        perSecond: of("perSecond"),
        p50Ms: of("p50Ms"),
        p99Ms: of("p99Ms"),
        maxMs: of("maxMs"),
        serverCpuMicros: of("serverCpuMicros"),
        clientCpuMicros: of("clientCpuMicros"),
      });
    }
  }
  return rows;
}

/** Returns our median rates and latencies divided by etcd's. */
function ratios(rows: readonly Row[]) {
  return OUTSTANDING.flatMap((outstanding) => {
    const [ours, theirs] = rows.filter((row) => row.outstanding === outstanding);
    if (ours === undefined || theirs === undefined) return [];
    const ratio = (key: "perSecond" | "p50Ms" | "p99Ms") => round(ours[key].median / theirs[key].median);
    return [{ outstanding, perSecond: ratio("perSecond"), p50: ratio("p50Ms"), p99: ratio("p99Ms") }];
  });
}

function print(rows: readonly Row[]): void {
  const text = ({ min, median, max }: Range) => [min, median, max].map(short).join(" / ");
  console.log(
    "min / median / max over the repetitions; CPU times are per value, for all three servers and for the client",
  );
  console.table(
    rows.map(({ system, outstanding, ...figures }) => ({
      system,
      outstanding,
      ...Object.fromEntries(Object.entries(figures).map(([name, figure]) => [name, text(figure)])),
    })),
  );
}

const header = printHeader();
const version = flags.etcd ? etcdVersion() : undefined;
if (flags.etcd && version === undefined) {
  console.error("NO ETCD: `etcd` is not installed, so only Ringtide is measured (apt-get install etcd-server)");
  process.exitCode = 1;
}
const etcd = new EtcdCluster();
let nodes: RaftNodes | undefined;
await inRunDirectory(
  flags.dir,
  async (directory) => {
    console.log(
      `one group, three processes, data in ${directory} (${fileSystemOf(directory)}); ${VALUE_BYTES} B values, ${flags["warm-up"]} s of warm-up and ${flags.seconds} s measured, ${flags.repetitions} times each`,
    );
    const started = await RaftNodes.start({ directory, groups: 1, flags: {} }, (each) => {
      nodes = each;
    });
    const contenders: Contender[] = [];
    const raft = await startRaft(directory, started);
    contenders.push(raft);
    if (version !== undefined) {
      await etcd.start(`${directory}/etcd`);
      console.log(`etcd ${version}, three members, default settings, one unary call to the leader per put`);
      contenders.push({
        name: "etcd",
        pids: etcd.pids,
        put: (number) => etcd.put(number, makeValue(number)),
        putsSince: () => etcd.putsSince(),
      });
    }
    const rows = await compare(contenders);
    raft.close();
    print(rows);
    const byEtcd = ratios(rows);
    if (byEtcd.length > 0) {
      console.log("Ringtide relative to etcd, medians");
      console.table(byEtcd);
    }
    if (flags.json)
      console.log(JSON.stringify({ ...header, etcd: version ?? null, valueBytes: VALUE_BYTES, rows, byEtcd }));
  },
  async () => {
    await nodes?.end();
    await etcd.end();
  },
);
