/** `fleet --load-only`: sends the same bodies of line protocol to each system, and compares what the load costs. */
import { execFileSync } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { short } from "../figures.ts";
import { HttpError } from "../peers/http.ts";
import { settle } from "../peers/side.ts";
import { printRounds, type Round } from "../rounds.ts";
import { inRunDirectory } from "../run-directory.ts";
import {
  allocatedBytes,
  anonymousMb,
  cpuSecondsOfAll,
  mainThreadCpuSeconds,
  peakRssMb,
  ThreadTimes,
} from "../usage.ts";
import type { Running, Server } from "./load-servers.ts";
import { START_MS } from "./times.ts";
import type { Workload } from "./variants.ts";

const LABELS = {
  millionsPerSecond: "M points/s, acknowledged",
  readableMillionsPerSecond: "M points/s, readable",
  cpuNsPerPoint: "CPU ns per point",
  eventLoopNsPerPoint: "event loop CPU ns per point",
  busiestThreadNsPerPoint: "busiest thread's CPU ns per point",
  peakMb: "peak resident memory, MiB",
  peakAnonymousMb: "the same without mapped files, MiB",
  directoryMb: "data directory, MB",
  stoppedDirectoryMb: "the same after a clean stop, MB",
  logBytesPerPoint: "log bytes written per point",
  logKeptMb: "log kept after FLUSH, MB",
  memtableBytesPerPoint: "memtable bytes per point",
  retries: "requests retried",
  senderNsPerPoint: "sender's CPU ns per point",
} as const;

type Figures = Round<keyof typeof LABELS>;

type FiguresWhileRunning = Omit<Figures, "stoppedDirectoryMb">;

const SAMPLE_MS = 100;
/** Ringtide truncates its log up to a second after a flush, so an immediate stop would measure either of two sizes. */
const IDLE_BEFORE_STOP_MS = 3000;
const RETRY_MS = 100;
const MAX_RETRIES_PER_BODY = 600;
/** The sum of floats depends on their order, and VictoriaMetrics keeps only about 12 digits of each. */
const FLOAT_TOLERANCE = 1e-9;

export interface Contender {
  readonly title: string;
  create(scratch: string): Server;
  /** The directory for CPU profiles of this system's rounds. */
  readonly profileDirectory?: string | undefined;
}

export interface LineLoadOptions {
  /** Names the profiles. */
  readonly name: string;
  readonly dir: string;
  readonly turns: number;
  readonly senders: number;
  /** The system that the ratios refer to. */
  readonly baseline: Contender;
}

/** Each sender has one request in flight. Returns how many requests an overloaded server made them repeat. */
async function send(running: Running, bodies: readonly Buffer[], senders: number): Promise<number> {
  let retries = 0;
  const queue = bodies.values();
  const sendOne = async (body: Buffer, sender: number): Promise<unknown> => {
    for (let attempt = 0; ; attempt++) {
      try {
        return await running.write(body, sender);
      } catch (error) {
        const isOverloaded = error instanceof HttpError && (error.status === 429 || error.status === 503);
        if (!isOverloaded || attempt === MAX_RETRIES_PER_BODY) throw error;
      }
      retries++;
      await setTimeout(RETRY_MS);
    }
  };
  await Promise.all(
    Array.from({ length: senders }, async (_, sender) => {
      for (const body of queue) await sendOne(body, sender);
    }),
  );
  return retries;
}

async function checkStored(running: Running, { sums, pointsPerField, endMs }: Workload): Promise<void> {
  for (const [{ name, fields }, expectedSums] of sums) {
    const names = fields.map((field) => field.name);
    const totals = await running.totalsOf(name, names, { fromMs: START_MS, toMs: endMs });
    for (const [i, field] of fields.entries()) {
      const { count = 0, sum = 0 } = totals[i] ?? {};
      const expected = expectedSums[i] as number;
      const isExact = field.kind !== "float" && Number.isSafeInteger(expected);
      if (count === pointsPerField && Math.abs(sum - expected) <= (isExact ? 0 : FLOAT_TOLERANCE * expected)) continue;
      throw new Error(
        `${name}.${field.name} has ${count} points with the sum ${sum}, but ${pointsPerField} with the sum ${expected} were sent`,
      );
    }
  }
}

const directoryMbOf = ({ dataDirectories }: Running): number => Math.max(...dataDirectories.map(allocatedBytes)) / 1e6;

/** Loads and flushes. CPU time includes the background work that follows, such as compaction. */
async function measure(running: Running, { bodies, points }: Workload, senders: number): Promise<FiguresWhileRunning> {
  const { pids } = running;
  const eventLoopSeconds = (): number => pids.reduce((sum, pid) => sum + mainThreadCpuSeconds(pid), 0);
  const nsPerPoint = (seconds: number): number => (seconds * 1e9) / points;
  const before = { cpu: cpuSecondsOfAll(pids), eventLoop: eventLoopSeconds(), internals: await running.internals?.() };
  // A peer's runtime moves work between threads, so its busiest thread would say nothing.
  const threads = before.internals && new ThreadTimes(pids);
  let peakAnonymousMb = 0;
  const timer = setInterval(() => {
    threads?.sample();
    peakAnonymousMb = Math.max(peakAnonymousMb, ...pids.map(anonymousMb));
  }, SAMPLE_MS);
  try {
    const senderBefore = cpuSecondsOfAll([process.pid]);
    const startedMs = performance.now();
    const retries = await send(running, bodies, senders);
    const acknowledgedMs = performance.now() - startedMs;
    const senderSeconds = cpuSecondsOfAll([process.pid]) - senderBefore;
    await running.untilReadable();
    const readableMs = performance.now() - startedMs;
    const memtableBytes = (await running.internals?.())?.memtableBytes;
    await settle(running);
    const internals = await running.internals?.();
    threads?.sample();
    const logBytes = internals && before.internals && internals.logWrittenBytes - before.internals.logWrittenBytes;
    return {
      millionsPerSecond: points / acknowledgedMs / 1000,
      readableMillionsPerSecond: points / readableMs / 1000,
      cpuNsPerPoint: nsPerPoint(cpuSecondsOfAll(pids) - before.cpu),
      eventLoopNsPerPoint: internals && nsPerPoint(eventLoopSeconds() - before.eventLoop),
      busiestThreadNsPerPoint: threads && nsPerPoint(threads.busiestMs / 1000),
      peakMb: Math.max(...pids.map(peakRssMb)),
      peakAnonymousMb,
      directoryMb: directoryMbOf(running),
      logBytesPerPoint: logBytes && logBytes / points / pids.length,
      logKeptMb: internals && internals.logKeptBytes / 1e6,
      memtableBytesPerPoint: memtableBytes && memtableBytes / points / pids.length,
      retries,
      senderNsPerPoint: nsPerPoint(senderSeconds),
    };
  } finally {
    clearInterval(timer);
  }
}

async function runRound(contender: Contender, workload: Workload, options: LineLoadOptions): Promise<Figures> {
  let server: Server | undefined;
  const run = async (scratch: string): Promise<Figures> => {
    server = contender.create(scratch);
    const running = await server.start();
    await settle({ pids: running.pids, untilInFiles: () => Promise.resolve() }); // waits for the end of its start-up work
    execFileSync("sync"); // otherwise the OS would still be writing back the previous system's dirty pages
    let figures: FiguresWhileRunning | undefined;
    const load = async (): Promise<void> => {
      figures = await measure(running, workload, options.senders);
    };
    if (contender.profileDirectory === undefined || running.profile === undefined) await load();
    else await running.profile(contender.profileDirectory, `${options.name}-${running.pids.length}-nodes`, load);
    await checkStored(running, workload);
    await setTimeout(IDLE_BEFORE_STOP_MS);
    // A running QuestDB allocates many times the size of its data in advance, and releases that space when it stops.
    await running.shutDown();
    return { ...(figures as FiguresWhileRunning), stoppedDirectoryMb: directoryMbOf(running) };
  };
  return inRunDirectory(options.dir, run, () => server?.stop());
}

/** Every round starts each system alone, on an empty directory. Returns the medians of each system, by its title. */
export async function compareLineLoad(
  workload: Workload,
  contenders: readonly Contender[],
  options: LineLoadOptions,
): Promise<Record<string, Figures>> {
  const columns = contenders.map((contender) => ({ contender, title: contender.title, rounds: [] as Figures[] }));
  for (let turn = 0; turn < options.turns; turn++)
    for (const { contender, title, rounds } of turn % 2 === 0 ? columns : columns.toReversed()) {
      const figures = await runRound(contender, workload, options);
      rounds.push(figures);
      const { millionsPerSecond = 0, cpuNsPerPoint = 0, peakMb } = figures;
      console.log(
        `${title}: ${short(millionsPerSecond)} M points/s, ${short(cpuNsPerPoint)} ns of CPU per point, ${peakMb} MiB; counts and sums are correct`,
      );
    }
  return printRounds(options.name, LABELS, columns, contenders.indexOf(options.baseline));
}
