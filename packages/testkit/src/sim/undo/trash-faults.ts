import { META_GROUP } from "@ringtide/common";
import type { DiskOperationName } from "../../ports/disk/disk-device.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { PlainFaultsOptions } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

const TRASH = "/data/trash/";
const RESTART_MS = 500;
/** More than `undo_hours`. */
const CLOCK_ERROR_MS = 48 * 3_600_000;
/** The steps from saving a trash folder to the checkpoint that follows. */
const STEPS: readonly (readonly [DiskOperationName, string])[] = [
  ["write", TRASH],
  ["datasync", TRASH],
  ["rename", TRASH],
  ["kv sync", ""],
];

/** Faults that concern the trash and the list of deletions. Random faults would rarely hit all copies at once. */
export class TrashFaults {
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #options: PlainFaultsOptions;
  readonly #ends: (() => void)[] = [];
  readonly #damaged = new Set<string>();

  constructor(cluster: SimCluster, random: SeededRandom, options: PlainFaultsOptions) {
    this.#cluster = cluster;
    this.#random = random;
    this.#options = options;
  }

  #report(fault: string, { name }: SimNode): void {
    this.#options.say(`${fault}: ${name}`);
    this.#options.coverage.add(fault);
  }

  /** Every node loses power when it reaches the same step. */
  crashAtCheckpoint(): void {
    const { nodes, world } = this.#cluster;
    const [step, path] = this.#random.pick(STEPS);
    for (const node of nodes) {
      const cancel = node.machine.disk.device.onNext(step, path, () => {
        if (node.state !== "runs") return;
        this.#report("crash around a checkpoint", node);
        node.losePower();
        world.network.owner.after(RESTART_MS, "restart", () => {
          if (node.state === "off" && !node.isRemoved) node.start();
        });
      });
      this.#ends.push(cancel);
    }
  }

  /** Damages the state file of a folder. The data files are spared, because replicas share them. */
  damage(sparedCopies: number): void {
    const copies = this.#cluster.nodes.flatMap((node) => {
      const files = node.machine.disk.files(TRASH);
      const complete = files.flatMap(({ path }) => /^(.*\/)manifest\.json$/.exec(path)?.[1] ?? []);
      return files
        .filter(({ path }) => complete.some((folder) => path.startsWith(`${folder}state`)) && !this.#damaged.has(path))
        .map(({ path }) => ({ node, path }));
    });
    if (copies.length === 0) return;
    const spared = this.#random.pick(copies);
    const { path } = spared;
    if (spared.node.state !== "runs") return;
    this.#damaged.add(path);
    const others = copies.filter((copy) => copy.path === path && copy !== spared);
    for (const { node } of [spared, ...others].slice(sparedCopies)) {
      const { disk } = node.machine;
      disk.flipBit(path, this.#random.below(disk.content(path).length));
      this.#report("trash damaged", node);
    }
  }

  /** No node can save its next folders. */
  failSaving(): void {
    for (const node of this.#cluster.nodes) {
      this.#ends.push(node.machine.disk.device.fail({ operation: "write", path: TRASH, times: 3 }));
      this.#report("trash unwritable", node);
    }
  }

  /** Call it once, so that the majority keeps the right time. */
  advanceClockOfMetaLeader(): void {
    const leads = ({ node }: SimNode): boolean => node?.cluster.replica(META_GROUP)?.raft.status().role === "leader";
    const leader = this.#cluster.nodes.find(leads);
    if (leader === undefined) return;
    leader.machine.jumpWall(CLOCK_ERROR_MS);
    this.#ends.push(() => leader.machine.jumpWall(-CLOCK_ERROR_MS));
    this.#report("wrong clock", leader);
  }

  stop(): void {
    for (const end of this.#ends.splice(0)) end();
  }
}
