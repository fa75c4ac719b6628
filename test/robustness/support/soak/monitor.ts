import { appendFileSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { LogReader } from "../leaders.ts";
import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf } from "../protocol-cluster.ts";
import { request } from "./http.ts";
import type { Activity, Journal } from "./journal.ts";
import { type Resource, type Sample, trendOf } from "./level-off.ts";
import { LONG_LIVED_NODE, type Site } from "./site.ts";

const MIB = 1024 * 1024;
/** The unit of CPU times in /proc. */
const TICK_MS = 10;
const LONG_LIVED = [
  ...["node", "sync-client", "collector"].map((name) => `${name}-${LONG_LIVED_NODE}`),
  "synctool",
  "sync-target",
];

const LOGGED: Readonly<Record<string, Activity>> = {
  "compaction finished": "compactions",
  "log segments unlinked": "log truncations",
  "snapshot installed": "snapshots installed",
  "a group has split": "replicas split",
};

interface History {
  readonly name: string;
  readonly resource: Resource;
  readonly samples: Sample[];
}

/** Samples the resources of all processes from outside, and reads the nodes' logs. */
export class Monitor {
  readonly #site: Site;
  readonly #journal: Journal;
  readonly #histories = new Map<string, History>();
  readonly #logs = new Map<NodeProcess, LogReader>();

  constructor(site: Site, journal: Journal) {
    this.#site = site;
    this.#journal = journal;
  }

  sample(): void {
    for (const [pid, name] of this.#site.running) {
      // Pages of files are left out: the kernel drops them when it needs room, which could hide a leak.
      const sizes = [...readFileSync(`/proc/${pid}/status`, "utf8").matchAll(/^(?:RssAnon|VmSwap):\s*(\d+)/gm)];
      if (sizes.length === 0) continue; // it has just exited, which the site reports
      this.#add(name, pid, "resident memory (MiB)", sizes.reduce((sum, [, kib]) => sum + Number(kib), 0) / 1024);
      const heapBytes = this.#site.instruments.heapBytesOf(pid);
      if (heapBytes !== undefined) this.#add(name, pid, "collected heap (MiB)", heapBytes / MIB);
      this.#add(name, pid, "open files", readdirSync(`/proc/${pid}/fd`).length);
    }
    // A log outlives the processes of its node, so its history has no pid.
    for (const [node, name] of this.#site.nodes)
      if (node.isRunning) this.#add(name, 0, "Raft log (MiB)", logBytesOf(node) / MIB);
    this.readLogs();
  }

  #add(name: string, pid: number, resource: Resource, value: number): void {
    const key = `${name},${pid},${resource}`;
    const history = this.#histories.get(key) ?? { name, resource, samples: [] };
    this.#histories.set(key, history);
    history.samples.push({ atMs: performance.now(), value });
    appendFileSync(
      join(this.#site.directory, "samples.csv"),
      `${new Date().toISOString()},${key},${value.toFixed(1)}\n`,
    );
  }

  /** Counts the members' background work. No fault of this test justifies an error in a log. */
  readLogs(): void {
    for (const [node, name] of this.#site.nodes) {
      const log = this.#logs.get(node) ?? new LogReader(node);
      this.#logs.set(node, log);
      for (const line of log.newLines()) {
        if (/^\(node:\d+\) \w*Warning/.test(line)) this.#journal.problem("a warning of Node.js", `${name}: ${line}`);
        if (!line.startsWith("{")) continue;
        const { level, message = "", reason } = JSON.parse(line) as Record<string, string>;
        if (level === "error") this.#journal.problem(`logged error "${message}"`, `${name}: ${line}`);
        if (!name.startsWith("node-")) continue;
        const activity = LOGGED[message];
        if (activity !== undefined) this.#journal.count(activity);
        if (message === "compaction scheduled" && reason === "expired")
          this.#journal.count("compactions of expired points");
      }
    }
  }

  /** Flushes are not logged, so this counts those of the node whose metrics only a power cut resets. */
  async countFlushes(): Promise<void> {
    const { serving, access } = this.#site;
    const node = serving.find(({ number }) => number === LONG_LIVED_NODE);
    if (node === undefined) return;
    const headers = { authorization: `Basic ${btoa(`${access.user}:${access.password}`)}` };
    const { text } = await this.#journal.retry("read the metrics", () =>
      request(`${httpUrlOf(node)}/metrics`, { headers }),
    );
    appendFileSync(join(this.#site.directory, "metrics.txt"), `# ${new Date().toISOString()}\n${text}`);
    const flushes = Number(/^ringtide_engine_close_seconds_count (\d+)/m.exec(text)?.[1] ?? 0);
    this.#journal.counts.flushes = Math.max(this.#journal.counts.flushes, flushes);
  }

  /** The CPU time of this process and of all that it has started. */
  cpuMs(): number {
    const pids = new Set([process.pid, ...this.#site.running.keys()]);
    for (const node of this.#site.nodes.keys()) if (node.isRunning) pids.add(node.pid);
    // Fields 14 to 17 are the user and system times of a process, and of its children that have exited.
    const ticks = [...pids].flatMap((pid) =>
      readFileSync(`/proc/${pid}/stat`, "utf8")
        .replace(/^.*\) /, "")
        .split(" ")
        .slice(11, 15),
    );
    return TICK_MS * ticks.reduce((sum, count) => sum + Number(count), 0);
  }

  /** The last samples of the long-lived node. */
  get summary(): string {
    const own = [...this.#histories.values()].filter(({ name }) => name === LONG_LIVED[0]);
    // The history of a later process replaces that of an earlier one.
    const last = new Map(own.map(({ resource, samples }) => [resource, samples.at(-1)?.value.toFixed(0)]));
    return `${LONG_LIVED[0]}: ${Array.from(last, (entry) => entry.join(" ")).join(", ")}`;
  }

  requireLevelOff(): void {
    this.#journal.print("medians of each third of the samples:");
    const histories = [...this.#histories.values()];
    const longest = new Set(LONG_LIVED.flatMap((name) => this.#longestOf(name, histories)));
    for (const history of histories) {
      const { name, resource, samples } = history;
      const { medians, limit, verdict } = trendOf(resource, samples);
      const subject = `${name}, ${resource}`;
      const text = `${medians.map((value) => value.toFixed(1)).join(", ")} (limit ${limit.toFixed(1)}): ${verdict}`;
      if (verdict === "grows") this.#journal.problem(subject, text);
      else if (verdict === "levels off" || longest.has(history)) this.#journal.print(`  ${subject}: ${text}`);
      if (longest.has(history) && medians.includes(0)) this.#journal.problem(subject, "nothing was measured");
    }
  }

  /** For each resource, the history of the process with this name that ran longest. */
  #longestOf(name: string, histories: readonly History[]): History[] {
    const own = histories.filter((one) => one.name === name).sort((a, b) => a.samples.length - b.samples.length);
    const longest = new Map(own.map((history) => [history.resource, history]));
    if (!longest.has("collected heap (MiB)")) this.#journal.problem(name, "its heap was not measured");
    return [...longest.values()];
  }
}

function logBytesOf(node: NodeProcess): number {
  const files = globSync(`${node.spec.dataDirectory}/log/*`);
  return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0);
}
