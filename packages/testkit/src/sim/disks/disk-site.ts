import type { DiskStatus, ReplicaStatus } from "@ringtide/cluster";
import { type GroupNumber, groupName, META_GROUP, type RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { countLogLine } from "../log-events.ts";
import { RECOVERY_LIMIT_MS, watchLogs } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

export const FIRST_DIRECTORY = "/data";
const LOOK_MS = 100;

interface DiskSiteOptions {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  readonly say: (line: string) => void;
}

/** A cluster whose machines have several disks: what its operator can do, and the checks that always apply. */
export class DiskSite {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  readonly say: (line: string) => void;
  /** The node that has lost a disk and is being repaired. No other node may miss a file. */
  repairing: SimNode | undefined;
  readonly #violations: Violation[] = [];
  #mountPoints = 0;

  constructor({ cluster, random, coverage, say }: DiskSiteOptions) {
    this.cluster = cluster;
    this.random = random;
    this.coverage = coverage;
    this.say = say;
    watchLogs(cluster, (line) => {
      const { message, process, fields } = line;
      countLogLine(line, coverage);
      if (message === "a group has split") coverage.add("replica split");
      if (message === "replica moved to another disk") coverage.add("replica moved to another disk");
      if (message === "moving a replica to another disk" && fields["isAutomatic"]) coverage.add("automatic move");
      if (message.startsWith("removed a folder that an interrupted move")) coverage.add("leftover of a move removed");
      if (message.startsWith("a replica's folder was on another disk")) this.#accuse("a replica is on one disk", line);
      if (message === "a data file is damaged" && process !== this.repairing?.name)
        this.#accuse("only a lost disk loses files", line);
    });
  }

  #accuse(invariant: string, { process, fields }: { readonly process: string; readonly fields: unknown }): void {
    this.#violations.push(new Violation(invariant, `${process}: ${JSON.stringify(fields)}`));
  }

  /** Throws the first violation so far. */
  judge(): void {
    if (this.#violations[0] !== undefined) throw this.#violations[0];
    for (const { name, machine } of this.cluster.nodes)
      if (machine.crossings[0] !== undefined)
        throw new Violation("no link crosses disks", `${name}: ${machine.crossings[0]}`);
  }

  /** Runs until `holds` is true. If it takes too long, `invariant` is violated. */
  async until(holds: () => boolean, invariant: string, seen: () => string, limitMs = RECOVERY_LIMIT_MS): Promise<void> {
    for (let ms = 0; !holds(); ms += LOOK_MS) {
      this.judge();
      if (ms > limitMs) throw new Violation(invariant, seen());
      await this.cluster.run(LOOK_MS);
    }
    this.judge();
  }

  /** Sets `data_dirs` for the node's next start. */
  list(node: SimNode, dataDirs: readonly string[]): void {
    Object.assign(node.config, { dataDirs });
  }

  /** Mounts an empty disk and lists it. */
  addDisk(node: SimNode): string {
    const directory = `/disk${++this.#mountPoints}`;
    node.machine.addDisk(directory);
    this.list(node, [...node.config.dataDirs, directory]);
    return directory;
  }

  /** Returns a function that mounts the disk again. */
  unmount({ machine }: SimNode, directory: string): () => void {
    const disk = machine.diskAt(directory);
    machine.mounts.delete(directory);
    return () => void machine.mounts.set(directory, disk);
  }

  crash(node: SimNode): void {
    if (this.random.chance(0.5)) node.kill();
    else node.losePower();
  }

  /** Starts the node, and runs until it serves or has exited. Returns the error with which it exited. */
  async tryStart(node: SimNode): Promise<RingtideError | undefined> {
    node.start();
    await this.cluster.runUntil(() => node.state !== "starting", RECOVERY_LIMIT_MS, `${node.name} starts`);
    return node.failure;
  }

  async start(node: SimNode): Promise<void> {
    const failure = await this.tryStart(node);
    if (failure !== undefined) throw new Violation("a node with its disks starts", `${node.name}: ${failure.message}`);
  }

  disksOf({ node }: SimNode): readonly DiskStatus[] {
    return node?.cluster.localStatus().disks ?? [];
  }

  replicasOf({ node }: SimNode): readonly ReplicaStatus[] {
    return node?.cluster.localStatus().replicas.filter(({ group }) => group !== META_GROUP) ?? [];
  }

  /** Checks that each data file of the node is in the one directory that the node reports for its replica. */
  checkFolders(node: SimNode): void {
    const disks = this.disksOf(node);
    const isOn = (directory: string, group: GroupNumber) =>
      disks.some((one) => one.directory === directory && one.replicas.some((replica) => replica.group === group));
    for (const { directory } of disks)
      for (const { path } of node.machine.diskAt(directory).files(`${directory}/groups/`)) {
        const group = Number(path.split("/").at(-2));
        if (!isOn(directory, group))
          throw new Violation(
            "a replica is on one disk",
            `${node.name} has ${path}, but ${groupName(group)} is elsewhere`,
          );
      }
  }
}
