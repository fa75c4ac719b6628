import { statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { printColumns, short } from "../figures.ts";
import { settle } from "../peers/side.ts";
import { allocatedBytes, cpuSecondsOfAll, namesIn, peakRssMb, rssMb } from "../usage.ts";
import type { Fleet } from "./data.ts";
import { isUnflushed, makeLive } from "./live.ts";
import { METRICS_DISK_DELAY_MS } from "./peer-systems.ts";
import type { System } from "./system.ts";

export interface Load {
  /** Includes the flushes and compactions that follow the load. */
  readonly cpuNsPerPoint: number;
  /** Of the data files after the load, on one node. Nothing forces a compaction. */
  readonly bytesPerPoint?: number;
  /** Of the whole data directory with its logs and indexes, on the node where it is largest. */
  readonly directoryBytesPerPoint: number;
  /** The bytes of all data files that were written, divided by those of the remaining ones. Only Ringtide has it. */
  readonly writtenToKept?: number;
  /** Of the largest process. */
  readonly rssMb: number;
  readonly peakMb: number;
}

export interface SystemLoad extends Load {
  readonly title: string;
}

/** The files with points, without logs and without the index of series names. */
const DATA_FILES: Readonly<Record<string, RegExp>> = {
  Ringtide: /\.tsfile$/,
  VictoriaMetrics: /\/data\/data\/(small|big)\//,
  QuestDB: /\/db\/cpu[^/]*\/\d{4}-[^/]*\/[^/]*$/,
};
/** A file lives at least until the compaction that reads it has ended, which takes longer than this. */
const POLL_MS = 100;

/** Returns the sizes of the matching files by name. The replicas of a file, and its hard links, have the same name. */
function sizesIn(
  directory: string,
  pattern: RegExp,
  keyOf: (path: string, name: string) => string,
): Map<string, number> {
  const sizes = new Map<string, number>();
  const walk = (folder: string): void => {
    for (const name of namesIn(folder)) {
      const path = join(folder, name);
      const stat = statSync(path, { throwIfNoEntry: false });
      if (stat?.isDirectory()) walk(path);
      else if (stat !== undefined && pattern.test(path)) {
        const key = keyOf(path, name);
        // The holes of a sparse file do not count. The space that QuestDB allocates in advance does.
        sizes.set(key, Math.max(sizes.get(key) ?? 0, Math.min(stat.size, 512 * stat.blocks)));
      }
    }
  };
  walk(directory);
  return sizes;
}

const sumOf = (sizes: ReadonlyMap<string, number>): number => sizes.values().reduce((sum, size) => sum + size, 0);

/**
 * Writes all rows, with one request in flight. `directory` has the system's data. With `isLive`, some rows are written
 * after the flush and the measurement.
 */
export async function measureLoad(system: System, fleet: Fleet, directory: string, isLive: boolean): Promise<Load> {
  const inserts = Array.from(fleet.inserts()).filter((insert) => {
    // A system without a TTL does not get the rows that it would have to hide.
    if (fleet.isExpired(insert.timeMs)) return system.expireBefore !== undefined;
    return !(isLive && isUnflushed(fleet, insert));
  });
  const points = inserts.reduce((sum, insert) => sum + fleet.pointsOf(insert), 0);
  const [name, pattern] = Object.entries(DATA_FILES).find(([title]) => system.title.startsWith(title)) ?? [];
  const isOwn = name === "Ringtide";
  const written = new Map<string, number>();
  const look = () => {
    const sizes = pattern && sizesIn(directory, pattern, (path, file) => (isOwn ? file : path));
    for (const [file, size] of sizes ?? []) written.set(file, Math.max(size, written.get(file) ?? 0));
    return sizes;
  };
  const before = cpuSecondsOfAll(system.pids);
  const timer = isOwn ? setInterval(look, POLL_MS) : undefined;
  try {
    for (const insert of inserts) {
      if (insert.hosts[0] === 0 && fleet.shape.flushTimesMs?.includes(insert.timeMs)) await system.untilInFiles();
      await system.write(insert);
    }
    await settle(system);
  } finally {
    clearInterval(timer);
  }
  const cpuNsPerPoint = ((cpuSecondsOfAll(system.pids) - before) * 1e9) / points;
  if (name === "VictoriaMetrics") await setTimeout(METRICS_DISK_DELAY_MS);
  const kept = look();
  if (kept?.size === 0) throw new Error(`found no data files of ${system.title} in ${directory}`);
  const load = {
    cpuNsPerPoint,
    directoryBytesPerPoint: Math.max(...system.dataDirectories.map(allocatedBytes)) / points,
    ...(kept && { bytesPerPoint: sumOf(kept) / points }),
    ...(kept && isOwn && { writtenToKept: sumOf(written) / sumOf(kept) }),
    rssMb: Math.max(...system.pids.map(rssMb)),
    peakMb: Math.max(...system.pids.map(peakRssMb)),
  };
  if (isLive) await makeLive(system, fleet);
  return load;
}

const FIGURES: readonly (readonly [string, keyof Load])[] = [
  ["CPU ns per point", "cpuNsPerPoint"],
  ["bytes per point in data files", "bytesPerPoint"],
  ["bytes per point in the data directory", "directoryBytesPerPoint"],
  ["bytes written to data files / kept", "writtenToKept"],
  ["resident memory, MiB", "rssMb"],
  ["peak resident memory, MiB", "peakMb"],
];

function printLoads(heading: string, loads: readonly SystemLoad[], ratioOf: (own: number, first: number) => number) {
  const cellOf = (load: SystemLoad, key: keyof Load) => {
    const [own, first] = [load[key], loads[0]?.[key]];
    if (own === undefined) return "";
    return load === loads[0] || first === undefined ? short(own) : `${short(own)} (${short(ratioOf(own, first))}x)`;
  };
  console.log();
  printColumns([
    [heading, ...loads.map(({ title }) => title)],
    ...FIGURES.map(([name, key]) => [name, ...loads.map((load) => cellOf(load, key))]),
  ]);
}

/** The first load is Ringtide's. In parentheses, its figure divided by the peer's. */
export function printPeerLoads(loads: readonly SystemLoad[]): void {
  printLoads("load", loads, (peer, ours) => ours / peer);
}

/** In parentheses, the figure divided by that of the first fleet. */
export function printFleetLoads(loads: readonly SystemLoad[]): void {
  if (loads.length > 1) printLoads("Ringtide's load, relative to the first fleet", loads, (own, first) => own / first);
}
