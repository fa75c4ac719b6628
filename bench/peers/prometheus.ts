/**
 * Sends the same requests of Prometheus's remote write to one node and to VictoriaMetrics, in turns, and compares their
 * CPU time and memory. Without `--json`, it exits with 1 if a sample costs the node more CPU time.
 */
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { SNAPPY_HEADERS } from "../../test/support/prometheus-messages.ts";
import { short } from "../support/figures.ts";
import { countOf } from "../support/flags.ts";
import { ownServer, peerServer, type Running, type Server } from "../support/fleet/load-servers.ts";
import { metricsPeer } from "../support/fleet/peer-systems.ts";
import { printHeader } from "../support/header.ts";
import { pathOf } from "../support/peers/http.ts";
import { findInstalled } from "../support/peers/installed.ts";
import { settle } from "../support/peers/side.ts";
import { printRounds, type Round } from "../support/rounds.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { type Scrapes, scrapesOf } from "../support/scrapes.ts";
import { cpuSecondsOfAll, peakRssMb } from "../support/usage.ts";

const RETRY_MS = 100;
const MAX_ATTEMPTS = 600;

const LABELS = {
  microsPerSeries: "CPU µs per new series",
  microsPerSample: "CPU µs per later sample",
  microsOverall: "CPU µs per sample, with the new series",
  peakMb: "peak resident memory, MiB",
} as const;

type Figures = Round<keyof typeof LABELS>;

interface System {
  readonly title: string;
  create(scratch: string): Server;
  /** Returns the number of stored samples and their sum. */
  totals(running: Running): Promise<readonly number[]>;
}

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    peers: { type: "string", default: "victoria-metrics" },
    profile: { type: "string" },
    scrapes: { type: "string", default: "12" },
    series: { type: "string", default: "200000" },
    set: { type: "string", multiple: true, default: [] },
    turns: { type: "string", default: "3" },
  },
});

const urlOf = ({ ports }: Running): string => `http://127.0.0.1:${ports[0]}`;

async function post(url: string, body: Uint8Array): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(url, { method: "POST", body, headers: SNAPPY_HEADERS });
    const answer = await response.text();
    if (response.ok) return;
    if (response.status !== 503 || attempt === MAX_ATTEMPTS) throw new Error(`${url}: ${response.status} ${answer}`);
    await setTimeout(RETRY_MS);
  }
}

function systemsFor({ endMs }: Scrapes): readonly System[] {
  const own: System = {
    title: "Ringtide",
    create: (scratch) => ownServer(scratch, { nodes: 1, project: undefined, settings: flags.set }),
    async totals(running) {
      const [totals] = await running.totalsOf("*", ["value"], { fromMs: 0, toMs: endMs });
      return [totals?.count ?? 0, totals?.sum ?? 0];
    },
  };
  const peer: System = {
    title: metricsPeer.title,
    create: (scratch) => peerServer(scratch, metricsPeer),
    async totals(running) {
      const totals: number[] = [];
      for (const call of ["count_over_time", "sum_over_time"]) {
        const path = pathOf("/api/v1/query", { query: `sum(${call}({job="node"}[1d]))`, time: endMs / 1000 });
        const response = await fetch(urlOf(running) + path);
        const { data } = (await response.json()) as { data?: { result: { value: string[] }[] } };
        totals.push(Number(data?.result[0]?.value[1]));
      }
      return totals;
    },
  };
  return flags.peers === "none" || findInstalled([metricsPeer]).length === 0 ? [own] : [own, peer];
}

/** The CPU time of the later samples includes the flush and the compactions that follow them. */
async function measure(system: System, running: Running, scrapes: Scrapes): Promise<Figures> {
  const { pids } = running;
  const send = (shards: readonly (readonly Uint8Array[])[]): Promise<unknown> =>
    Promise.all(
      shards.map(async (bodies) => {
        for (const body of bodies) await post(`${urlOf(running)}/api/v1/write?db=bench`, body);
      }),
    );
  await settle({ pids, untilInFiles: () => Promise.resolve() });
  const atStart = cpuSecondsOfAll(pids);
  await send(scrapes.first);
  await settle({ pids, untilInFiles: () => running.untilReadable() });
  const afterFirst = cpuSecondsOfAll(pids);
  const load = (): Promise<void> => send(scrapes.later).then(() => settle(running));
  await (flags.profile === undefined ? load() : (running.profile?.(flags.profile, "remote-write", load) ?? load()));
  const atEnd = cpuSecondsOfAll(pids);
  const peakMb = Math.max(...pids.map(peakRssMb));
  const { series, samples } = scrapes;
  const [count, sum = 0] = await system.totals(running);
  // VictoriaMetrics keeps only about 12 digits.
  if (count !== samples || !(Math.abs(sum / scrapes.sum - 1) < 1e-9))
    throw new Error(`${system.title} has ${count} samples with the sum ${sum}, not ${samples} with ${scrapes.sum}`);
  return {
    microsPerSeries: (1e6 * (afterFirst - atStart)) / series,
    microsPerSample: (1e6 * (atEnd - afterFirst)) / (samples - series),
    microsOverall: (1e6 * (atEnd - atStart)) / samples,
    peakMb,
  };
}

printHeader();
const scrapes = scrapesOf(countOf("series", flags.series), countOf("scrapes", flags.scrapes));
const columns = systemsFor(scrapes).map((system) => ({ system, title: system.title, rounds: [] as Figures[] }));
for (let turn = 0; turn < countOf("turns", flags.turns); turn++)
  for (const { system, title, rounds } of turn % 2 === 0 ? columns : columns.toReversed()) {
    let server: Server | undefined;
    const run = async (scratch: string): Promise<Figures> => {
      server = system.create(scratch);
      return measure(system, await server.start(), scrapes);
    };
    const figures = await inRunDirectory(flags.dir, run, () => server?.stop());
    rounds.push(figures);
    console.log(`${title}: ${short(figures.microsPerSample ?? 0)} µs of CPU per sample; counts and sums are correct`);
  }
const medians = printRounds("remote write", LABELS, columns, columns.length - 1);
const [own = 0, peer = own] = Object.values(medians).map(({ microsPerSample }) => microsPerSample);
if (own > peer) {
  console.error("MISSED: a sample costs more CPU time than in VictoriaMetrics");
  if (!flags.json) process.exitCode = 1;
}
if (flags.json) console.log(JSON.stringify(medians));
