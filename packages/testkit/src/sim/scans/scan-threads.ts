import { type Compute, hasCode, RingtideError, type SharedFile, sleep } from "@ringtide/common";
import type { ScanThreads } from "@ringtide/query";
import type { Process } from "../../ports/world.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { watchLogs } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

/** The message of the only failure that a query may pass on from a task. */
export const THREAD_DIED = "the simulated worker thread has died";

const MAX_WAIT_MS = 4;
const DEATH_CHANCE = 0.01;
const DAMAGE_CHANCE = 0.01;
/** The node learns of a task's damage in the turn in which the task ends. */
const REPORT_MS = 0.001;

/** The scan threads of all nodes. Tasks end in random order, some fail, and on one node some read wrong bytes. */
export class SimScanThreads {
  /** While false, no task fails. */
  hasFaults = false;
  readonly violations: Violation[] = [];
  readonly #random: SeededRandom;
  readonly #coverage: Coverage;
  /** Only this node finds damage, so that every file has an intact copy. */
  readonly #unlucky: SimNode;
  /** The names of the files that it has reported as damaged. */
  readonly #reported = new Set<unknown>();

  constructor(cluster: SimCluster, random: SeededRandom, coverage: Coverage) {
    this.#random = random;
    this.#coverage = coverage;
    this.#unlucky = random.pick(cluster.nodes);
    watchLogs(cluster, ({ message, fields }) => {
      if (message === "a data file is damaged") this.#reported.add(fields["file"]);
    });
    for (const node of cluster.nodes) node.scansOf = (process) => this.#threadsOf(node, process);
  }

  #threadsOf(node: SimNode, process: Process): ScanThreads {
    const [random, coverage] = [this.#random, this.#coverage];
    let [started, latestEnded] = [0, 0];
    const run: Compute["run"] = async (task, input, { transfer = [], files = [], signal } = {}) => {
      const number = ++started;
      const own = structuredClone(input, { transfer: [...transfer] });
      await sleep(process.clock, random.between(0, MAX_WAIT_MS));
      if (signal?.aborted === true) coverage.add("task cancelled in the queue");
      signal?.throwIfAborted();
      if (this.hasFaults && random.chance(DEATH_CHANCE)) {
        coverage.add("thread died");
        throw new RingtideError("INTERNAL", THREAD_DIED);
      }
      const isDamaged = this.hasFaults && node === this.#unlucky && random.chance(DAMAGE_CHANCE * files.length);
      node.hasDamagedFiles ||= isDamaged;
      try {
        return await process.compute.run(task, own, { files: isDamaged ? files.map(withWrongBytes) : files });
      } catch (error) {
        if (hasCode(error, "DISK_CORRUPT")) this.#expectReport(node, process, String(error.details["path"]));
        throw error;
      } finally {
        if (number < latestEnded) coverage.add("task ended before an earlier one");
        latestEnded = Math.max(latestEnded, number);
      }
    };
    const compute = { run, close: () => process.compute.close() };
    return { compute, count: random.pick([1, 2, 8]), testTaskValues: random.pick([600, 2000, 10_000]) };
  }

  #expectReport(node: SimNode, { owner }: Process, path: string): void {
    this.#coverage.add("damage found by a task");
    const [group, name] = path.split("/").slice(-2);
    owner.after(REPORT_MS, "damage is reported", () => {
      // A file that a compaction has replaced needs no repair.
      const files = node.node?.cluster.replica(Number(group))?.storage?.files() ?? [];
      if (files.some((file) => file.name === name) && !this.#reported.has(name))
        this.violations.push(new Violation("damage that a task finds is reported", `${node.name} ignores ${path}`));
    });
  }
}

function withWrongBytes(file: SharedFile): SharedFile {
  return {
    read: async (into, position) => {
      const count = await file.read(into, position);
      into.fill(0x55, 0, count);
      return count;
    },
  };
}
