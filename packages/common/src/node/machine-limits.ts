/*
 * The resources that this process may use. Node.js reads only the limits of the process's own cgroup, but those of its
 * ancestors apply too, such as a systemd slice or a Kubernetes pod.
 */

import { readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { MachineMemory } from "../config/memory.ts";
import { hasProcFileSystem } from "./platform/files.ts";

const CGROUPS = "/sys/fs/cgroup";
/** By default, V8 limits its heap to half of the memory, but not to less than this. */
const MIN_HEAP_BYTES = 256 * 1024 * 1024;

export function machineMemory(): MachineMemory {
  const knownToNodeBytes = lowestLimit([totalmem(), process.constrainedMemory()]);
  const totalBytes = Math.min(knownToNodeBytes, cgroupMemoryBytes());
  const heapLimitBytes = getHeapStatistics().heap_size_limit;
  const hasHeapFlag = /--max.(old.space|heap).size/.test(`${process.execArgv.join()} ${process.env["NODE_OPTIONS"]}`);
  if (totalBytes === knownToNodeBytes || hasHeapFlag) return { totalBytes, heapLimitBytes };
  // V8 has sized its heap for memory that the process cannot have.
  return { totalBytes, heapLimitBytes: Math.min(heapLimitBytes, Math.max(MIN_HEAP_BYTES, Math.floor(totalBytes / 2))) };
}

function cgroupMemoryBytes(): number {
  const v2 = cgroupDirectories("").flatMap((path) => [read(`${path}/memory.max`), read(`${path}/memory.high`)]);
  const v1 = cgroupDirectories("memory").flatMap((path) => [
    read(`${path}/memory.limit_in_bytes`),
    // This also covers the ancestors that a container cannot see.
    /^hierarchical_memory_limit (\d+)/m.exec(read(`${path}/memory.stat`))?.[1],
  ]);
  return lowestLimit([...v2, ...v1].map(Number));
}

/** The number of cores, or the CPU quota rounded down if that is lower. */
export function usableCores(): number {
  const v2 = cgroupDirectories("").map((path) => read(`${path}/cpu.max`).split(" "));
  const v1 = cgroupDirectories("cpu").map((path) => [
    read(`${path}/cpu.cfs_quota_us`),
    read(`${path}/cpu.cfs_period_us`),
  ]);
  const quotas = [...v2, ...v1].map(([quota, period]) => Number(quota) / Number(period));
  return Math.max(1, Math.floor(lowestLimit([availableParallelism(), ...quotas])));
}

/** The limit on open files and sockets, or undefined if the system does not report it. */
export function openFileLimit(): number | undefined {
  return Number(/^Max open files\s+(\d+)/m.exec(read("/proc/self/limits"))?.[1]) || undefined;
}

/** The directories of this process's cgroup and its ancestors, for a controller of cgroup v1, or "" for cgroup v2. */
function cgroupDirectories(controller: string): string[] {
  const memberships = Array.from(read("/proc/self/cgroup").matchAll(/^\d+:([^:]*):(.*)$/gm));
  const path = memberships.find(([, controllers = ""]) => controllers.split(",").includes(controller))?.[2] ?? "";
  // A container may have its own cgroup mounted as the root. The other directories then do not exist.
  const directories = [`${CGROUPS}/${controller}`];
  for (const name of path.split("/")) if (name !== "") directories.push(`${directories.at(-1)}/${name}`);
  return directories;
}

/** Ignores the values that mean "no limit": 0, -1, and NaN from the text `max`. */
function lowestLimit(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

/** Returns "" for a file that cannot be read. Which files exist depends on the system and its cgroup controllers. */
function read(path: string): string {
  if (!hasProcFileSystem()) return "";
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
