import { groupName, wrapDisk } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { watchLogs } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import type { CrashPlan } from "./cases.ts";
import { GROUP } from "./faulty-group.ts";

/** Each write of one of these files is a step. */
const RECORDS = new RegExp(`/(doubts|marks|job|${GROUP}[-\\d]*/manifest)\\.json$`);
/** The other steps, by the start of their log messages. */
const MESSAGES: readonly string[] = [
  "a data file is damaged",
  "data file repaired",
  "damaged data file replaced",
  "replica content differs",
  "state digest invalidated",
  "snapshot created",
  "sending a snapshot not compared",
  "installed a snapshot",
  "snapshot installed",
];
/** A restarted node repeats a step, so it must get past it in the end. */
const CRASHES_PER_RECORD = 3;

/** Crashes a node right after a step of a repair, and restarts it. Create it before the nodes start. */
export class StepCrashes {
  plan: CrashPlan = "no step";
  /** When the last node that crashed was, or will be, restarted. */
  restartMs = 0;
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #note: (event: string) => void;
  readonly #counts = new Map<string, number>();

  constructor(cluster: SimCluster, random: SeededRandom, note: (event: string) => void) {
    this.#cluster = cluster;
    this.#random = random;
    this.#note = note;
    for (const node of cluster.nodes) this.#watch(node);
  }

  #watch(node: SimNode): void {
    node.portWrappers.push((ports) => {
      const { disk } = ports;
      const replaceFile = async (path: string, bytes: Uint8Array): Promise<void> => {
        await disk.replaceFile(path, bytes);
        if (RECORDS.test(path))
          this.#after(node, path.replace(/\/[\d-]+\//, "/"), path.endsWith("manifest.json") ? 1 : CRASHES_PER_RECORD);
      };
      return { ...ports, disk: wrapDisk(disk, { replaceFile }) };
    });
    watchLogs(this.#cluster, ({ process, message, fields: { group = GROUP } }) => {
      if (process !== node.name || (group !== GROUP && group !== groupName(GROUP))) return;
      const step = MESSAGES.find((start) => message.startsWith(start));
      if (step !== undefined) this.#after(node, step, 1);
    });
  }

  #after(node: SimNode, step: string, maxCrashes: number): void {
    const isRandom = this.plan === "random steps";
    if (this.plan === "no step" || (isRandom && !this.#random.chance(0.25))) return;
    const key = `${node.name} ${step}`;
    const count = this.#counts.get(key) ?? 0;
    if (count >= maxCrashes) return;
    this.#counts.set(key, count + 1);
    const { world } = this.#cluster;
    const downMs = isRandom ? this.#random.between(100, 15_000) : 100;
    this.restartMs = Math.max(this.restartMs, world.nowMs + downMs);
    world.network.owner.after(0, "crash", () => {
      if (node.state === "off") return;
      this.#note(`crash after ${step}`);
      if (this.#random.chance(0.5)) node.kill();
      else node.losePower();
      world.network.owner.after(downMs, "restart", () => node.start());
    });
  }
}
