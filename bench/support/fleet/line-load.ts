import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { mediansOf, percentile, printColumns, short } from "../figures.ts";
import type { Database, DatabasePeer } from "../peers/peer.ts";
import { settle } from "../peers/side.ts";
import { countPointsIn, startWithHttp } from "../ready-node.ts";
import { inRunDirectory } from "../run-directory.ts";
import { ServerProcesses } from "../server-processes.ts";
import { cpuSecondsOfAll, peakRssMb } from "../usage.ts";
import { type ClusterOptions, WatchedCluster } from "../watched-cluster.ts";
import { FIELDS, type Fleet, START_MS } from "./data.ts";
import { linesOf } from "./peer-systems.ts";

const LINES_PER_BODY = 1000;

interface Running extends Pick<Database, "write" | "untilReadable" | "untilInFiles" | "close"> {
  readonly pids: readonly number[];
  countPoints(): Promise<number>;
}

/** A database that accepts line protocol. `stop` is also called after a start that failed. */
interface Server {
  start(): Promise<Running>;
  stop(): Promise<void>;
}

interface Figures {
  readonly millionsPerSecond: number;
  readonly cpuNsPerPoint: number;
  readonly peakMb: number;
}

export interface LineLoadOptions extends Pick<ClusterOptions, "nodes" | "project"> {
  readonly dir: string;
  readonly turns: number;
}

function ownServer(scratch: string, { nodes, project }: LineLoadOptions): Server {
  const cluster = new WatchedCluster({ directory: join(scratch, "ringtide"), scratch, nodes, project });
  return {
    async start() {
      const http = await startWithHttp(cluster);
      return {
        pids: cluster.pids,
        write: async (lines) => void (await http.call("POST", "/write?db=bench&precision=ms", lines)),
        untilReadable: () => Promise.resolve(),
        untilInFiles: () => cluster.untilInFiles(),
        countPoints: () => countPointsIn(cluster, "bench"),
        close: () => http.close(),
      };
    },
    stop: () => cluster.stop(),
  };
}

function peerServer(scratch: string, peer: DatabasePeer, fleet: Fleet): Server {
  const processes = new ServerProcesses();
  return {
    async start() {
      const database = await peer.start(join(scratch, peer.name), processes);
      const countPoints = () => database.countPoints("cpu", { fromMs: START_MS, toMs: fleet.endMs }, FIELDS);
      return { ...database, pids: processes.pids, countPoints };
    },
    stop: () => processes.end(),
  };
}

/** The lines in time order. In a small fleet, a body therefore has many rows of each host. */
function bodiesOf(fleet: Fleet): Buffer[] {
  const bodies: Buffer[][] = [];
  let lines = LINES_PER_BODY;
  for (const insert of fleet.inserts()) {
    if (lines >= LINES_PER_BODY) {
      bodies.push([]);
      lines = 0;
    }
    bodies.at(-1)?.push(linesOf(fleet, insert));
    lines += insert.hosts.length;
  }
  return bodies.map((parts) => Buffer.concat(parts));
}

async function measure(server: Server, bodies: readonly Buffer[], points: number): Promise<Figures> {
  const running = await server.start();
  try {
    await settle({ pids: running.pids, untilInFiles: () => Promise.resolve() }); // waits for the end of its start-up work
    execFileSync("sync"); // otherwise the OS would still be writing back the previous system's dirty pages
    const cpuBefore = cpuSecondsOfAll(running.pids);
    const startedMs = performance.now();
    for (const body of bodies) await running.write(body);
    const millionsPerSecond = points / (performance.now() - startedMs) / 1000;
    await running.untilReadable();
    await settle(running);
    const cpuNsPerPoint = ((cpuSecondsOfAll(running.pids) - cpuBefore) * 1e9) / points;
    const peakMb = Math.max(...running.pids.map(peakRssMb));
    const found = await running.countPoints();
    if (found !== points) throw new Error(`${points} points were acknowledged, but ${found} are stored`);
    return { millionsPerSecond, cpuNsPerPoint, peakMb };
  } finally {
    running.close();
  }
}

/**
 * Sends the same bodies to Ringtide and to each peer. Every round starts each system alone, on an empty directory.
 * Returns the medians of each system, by its title.
 */
export async function compareLineLoad(
  fleet: Fleet,
  peers: readonly DatabasePeer[],
  options: LineLoadOptions,
): Promise<Record<string, Figures>> {
  const bodies = bodiesOf(fleet);
  const ours: Figures[] = [];
  const systems = [
    { title: "Ringtide", rounds: ours, create: (scratch: string) => ownServer(scratch, options) },
    ...peers.map((peer) => ({
      title: peer.title,
      rounds: [] as Figures[],
      create: (scratch: string) => peerServer(scratch, peer, fleet),
    })),
  ];
  for (let turn = 0; turn < options.turns; turn++)
    for (const { title, rounds, create } of turn % 2 === 0 ? systems : systems.toReversed()) {
      let server: Server | undefined;
      const run = (scratch: string) => {
        server = create(scratch);
        return measure(server, bodies, fleet.points);
      };
      const figures = await inRunDirectory(options.dir, run, () => server?.stop());
      rounds.push(figures);
      const { millionsPerSecond, cpuNsPerPoint, peakMb } = figures;
      console.log(
        `${title}: ${short(millionsPerSecond)} M points/s, ${short(cpuNsPerPoint)} ns of CPU per point, ${peakMb} MB`,
      );
    }
  const rowOf = (name: string, key: keyof Figures) => [
    name,
    ...systems.map(({ rounds }) => {
      const values = rounds.map((round) => round[key]);
      const ratios = values.map((value, turn) => (ours[turn] as Figures)[key] / value);
      return `${short(percentile(values, 0.5))}${rounds === ours ? "" : ` (${short(percentile(ratios, 0.5))}x)`}`;
    }),
  ];
  printColumns([
    ["line protocol", ...systems.map(({ title }) => title)],
    rowOf("M points/s", "millionsPerSecond"),
    rowOf("CPU ns per point", "cpuNsPerPoint"),
    rowOf("peak memory, MB", "peakMb"),
  ]);
  return Object.fromEntries(systems.map(({ title, rounds }) => [title, mediansOf(rounds)]));
}
