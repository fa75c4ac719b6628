import { existsSync, lstatSync, readdirSync, readFileSync, statSync } from "node:fs";

const TICKS_PER_SECOND = 100; // USER_HZ, fixed by the kernel's interface

/** CPU seconds that a process has used, in user and system mode. */
export const cpuSeconds = (pid: number): number => cpuSecondsIn(`/proc/${pid}/stat`);

/** CPU seconds of a process's main thread, which runs the event loop in Node.js. */
export const mainThreadCpuSeconds = (pid: number): number => cpuSecondsIn(`/proc/${pid}/task/${pid}/stat`);

function cpuSecondsIn(statFile: string): number {
  const stat = readFileSync(statFile, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** CPU seconds that several processes have used together. */
export function cpuSecondsOfAll(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
}

/**
 * Total CPU time of the processes in ms, from the scheduler's statistics. It omits threads that have exited, and is
 * exact only while the remaining threads are idle.
 */
export function cpuMsOfAll(pids: readonly number[]): number {
  return pids.flatMap((pid) => [...threadCpuMs(pid).values()]).reduce((sum, ms) => sum + ms, 0);
}

/** Returns the CPU time of a process's threads by their ids. */
function threadCpuMs(pid: number): Map<string, number> {
  const times = new Map<string, number>();
  for (const thread of readdirSync(`/proc/${pid}/task`))
    try {
      times.set(thread, Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]) / 1e6);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const hasExited = code === "ENOENT" || code === "ESRCH";
      if (!hasExited) throw error;
    }
  return times;
}

/** The CPU time of each thread of some processes since this object was created, at a finer resolution than 10 ms. */
export class ThreadTimes {
  readonly #pids: readonly number[];
  /** By thread id. A thread that has exited keeps the time of its last sample. */
  readonly #latestMs = new Map<string, number>();
  readonly #initialMs: ReadonlyMap<string, number>;

  constructor(pids: readonly number[]) {
    this.#pids = pids;
    this.sample();
    this.#initialMs = new Map(this.#latestMs);
  }

  sample(): void {
    for (const pid of this.#pids) for (const [thread, ms] of threadCpuMs(pid)) this.#latestMs.set(thread, ms);
  }

  get #usedMs(): number[] {
    return Array.from(this.#latestMs, ([thread, ms]) => ms - (this.#initialMs.get(thread) ?? 0));
  }

  /** Of all threads, until the last sample. */
  get totalMs(): number {
    return this.#usedMs.reduce((sum, ms) => sum + ms, 0);
  }

  /** Of the busiest thread, until the last sample. */
  get busiestMs(): number {
    return Math.max(...this.#usedMs);
  }
}

/** Resident memory of a process in MB. */
export const rssMb = (pid: number): number => statusMb(pid, "VmRSS");

/** The most resident memory that a process has had, in MB. */
export const peakRssMb = (pid: number): number => statusMb(pid, "VmHWM");

/** Resident memory without mapped files, which the kernel can reclaim. It is 0 for a process that has exited. */
export const anonymousMb = (pid: number): number => (existsSync(`/proc/${pid}`) ? statusMb(pid, "RssAnon") : 0);

function statusMb(pid: number, key: string): number {
  const line = new RegExp(`${key}:\\s+(\\d+) kB`).exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return line === null ? 0 : Math.round(Number(line[1]) / 1024);
}

/** Total size of the files under `directory` whose paths satisfy `accepts`. */
export function diskBytes(directory: string, accepts: (path: string) => boolean = () => true): number {
  let bytes = 0;
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = `${directory}/${entry.name}`;
    if (entry.isDirectory()) bytes += diskBytes(path, accepts);
    else if (accepts(path)) bytes += statSync(path).size;
  }
  return bytes;
}

/** The disk space of the files under `directory`, as `du` counts it: without holes, and hard links only once. */
export function allocatedBytes(directory: string): number {
  const bytesByInode = new Map<number, number>();
  const walk = (folder: string): void => {
    for (const name of namesIn(folder)) {
      const stat = lstatSync(`${folder}/${name}`, { throwIfNoEntry: false });
      if (stat?.isDirectory()) walk(`${folder}/${name}`);
      else if (stat !== undefined) bytesByInode.set(stat.ino, 512 * stat.blocks);
    }
  };
  walk(directory);
  if (bytesByInode.size === 0) throw new Error(`found no files in ${directory}`);
  return bytesByInode.values().reduce((sum, bytes) => sum + bytes, 0);
}

/** Lists a directory that a running server may remove at any moment. */
export function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

/** Returns the file system type of an absolute path, which must not contain symbolic links. */
export function fileSystemOf(path: string): string {
  let best = { mount: "", type: "unknown" };
  for (const line of readFileSync("/proc/mounts", "utf8").split("\n")) {
    const [, mount = "", type = ""] = line.split(" ");
    if (`${path}/`.startsWith(mount === "/" ? "/" : `${mount}/`) && mount.length >= best.mount.length)
      best = { mount, type };
  }
  return best.type;
}

export function loadAverage(): string {
  return readFileSync("/proc/loadavg", "utf8").split(" ").slice(0, 3).join(" ");
}
