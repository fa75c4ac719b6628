/** Measures the sync client's connection over TLS: bytes and CPU time, with and without gzip, beside an earlier build. */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs, promisify } from "node:util";
import { createAuthority, createCertificate } from "@ringtide/certs";
import { addressOf, destroyCluster } from "@ringtide/cli";
import { Link } from "../../test/support/link.ts";
import { printColumns, rangeText } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { type Build, startBuild, THIS_BUILD } from "../support/two-builds.ts";
import { cpuSecondsOfAll, loadAverage } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    baseline: { type: "string" },
    turns: { type: "string", default: "3" },
    passes: { type: "string", default: "2" },
  },
});

const clusters: string[] = [];

async function start(checkout: string, directory: string, settings: Readonly<Record<string, string>> = {}) {
  clusters.push(directory);
  const flags = Object.entries(settings).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
  return startBuild(checkout, directory, ["--nodes", "1", ...flags]);
}

/** Writes a certificate for this machine, and returns the keys that name the files. */
async function certificateFiles(directory: string): Promise<Record<string, string>> {
  const validity = { fromMs: Date.now() - 60_000, days: 1 };
  const authority = await createAuthority(validity);
  const { certificate, key } = await createCertificate(authority, ["127.0.0.1"], validity);
  const contents = { tls_certificate: certificate, tls_key: key, tls_authorities: authority.certificate };
  for (const [name, text] of Object.entries(contents)) writeFileSync(join(directory, name), text, { mode: 0o600 });
  return Object.fromEntries(Object.keys(contents).map((name) => [name, join(directory, name)]));
}

/** A source node with the sync client of the same build. */
interface Source {
  readonly checkout: string;
  readonly directory: string;
  readonly dataDirectory: string;
  readonly points: number;
}

async function startSource(checkout: string, directory: string): Promise<Source> {
  const { nodes, addresses } = await start(checkout, directory);
  const loader = await Loader.open("ingest", generate(), addresses);
  for (let pass = 0; pass < Number(args.passes); pass++) await loader.pass(pass);
  await loader.close();
  return { checkout, directory, dataDirectory: nodes[0]?.dataDirectory ?? "", points: loader.points };
}

/** The CPU time of the child processes that have ended: the fields cutime and cstime, in hundredths of a second. */
function endedChildrenCpuSeconds(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

/** The figures of one turn, by column header. */
type Figures = Readonly<Record<string, number>>;

/** Sends all rows as a new source, and then runs a round without rows, whose cost is the client's startup. */
async function measure(source: Source, target: Build, link: Link, flags: readonly string[]): Promise<Figures> {
  const own = ["--home", source.directory, "--data_dirs", source.dataDirectory, "--server_port", `${link.port}`];
  const round = async (...more: string[]): Promise<number> => {
    const before = endedChildrenCpuSeconds();
    const script = resolve(source.checkout, "sbin/start-sync-client.sh");
    await promisify(execFile)(script, [...own, "--once", ...flags, ...more], {
      // The client reads conf/ in its working directory, and an earlier build does not know this build's keys.
      cwd: source.directory,
      env: { ...process.env, no_proxy: "*" },
    });
    return endedChildrenCpuSeconds() - before;
  };
  const targetCpu = (): number => cpuSecondsOfAll(target.nodes.map(({ pid }) => pid));
  const before = { bytes: link.sentBytes, cpu: targetCpu(), ms: performance.now() };
  const clientCpu = await round("--from-start");
  return {
    "kB sent": (link.sentBytes - before.bytes) / 1000,
    seconds: (performance.now() - before.ms) / 1000,
    "target CPU s": targetCpu() - before.cpu,
    "client CPU s": clientCpu,
    "of that, startup": await round(),
  };
}

async function run(directory: string): Promise<void> {
  const files = await certificateFiles(directory);
  const target = await start(THIS_BUILD, join(directory, "target"), {
    cluster_name: "target",
    tls: "required",
    ...files,
  });
  const ours = await startSource(THIS_BUILD, join(directory, "ours"));
  const variants = [
    { name: "this build", source: ours, flags: [] },
    { name: "this build, gzip", source: ours, flags: ["--compression", "gzip"] },
  ];
  if (args.baseline !== undefined)
    variants.unshift({
      name: "baseline",
      source: await startSource(args.baseline, join(directory, "base")),
      flags: [],
    });
  const link = await Link.to(addressOf(target.nodes[0]?.sync ?? "").port);
  const samples = variants.map((): Figures[] => []);
  try {
    for (let turn = 0; turn < Number(args.turns); turn++)
      for (const [i, { source, flags }] of variants.entries()) {
        const where = ["--tls_ca", files["tls_authorities"] ?? "", "--target_path", `root.t${turn}v${i}`];
        samples[i]?.push(await measure(source, target, link, [...where, ...flags]));
      }
  } finally {
    await link.close();
  }
  console.log(`${ours.points / 1e6} M points per round; minimum / median / maximum of ${args.turns} rounds`);
  const columns = Object.keys(samples[0]?.[0] ?? {});
  const cell = (i: number, column: string): string => rangeText(samples[i]?.map((one) => one[column] ?? 0) ?? []);
  printColumns([["", ...columns], ...variants.map(({ name }, i) => [name, ...columns.map((one) => cell(i, one))])]);
  console.log(`machine load at the end: ${loadAverage()}`);
}

printHeader();
await inRunDirectory(args.dir, run, async () => {
  for (const directory of clusters.splice(0)) await destroyCluster(directory);
});
