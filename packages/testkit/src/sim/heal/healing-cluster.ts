import { type NamedCommand, type OperatorCommandName, type OperatorResponse, operate } from "@ringtide/client";
import type { RunningCluster } from "@ringtide/cluster";
import { assert, groupName, META_GROUP, type NodeId, parseAddress } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import { Writers } from "../fence/writers.ts";
import { misplaced } from "../placement.ts";
import { RECOVERY_LIMIT_MS, untilNewestVersion, watchLogs } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";

/** Stands for the default of 10 minutes. */
export const DEAD_AFTER_MS = 6000;
/** After this time, a silent node would have been marked, and its replicas would have begun to move. */
export const OVERDUE_MS = DEAD_AFTER_MS + 8000;
const REPLICAS = 3;
const CHECK_MS = 100;
/** Shorter than the interval at which an idle cluster plans, so that a missed trigger fails. */
const STEP_LIMIT_MS = 45_000;

/** A cluster with a short dead_node_after_ms and one writer, and the checks that the stories of `--heal` share. */
export class HealingCluster {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly writers: Writers;
  /** The node that the writer and the operator use. It never dies. */
  readonly contact: SimNode;
  /** The remaining nodes, in random order. */
  readonly others: readonly SimNode[];
  /** How often a node has been marked as dead. */
  marks = 0;
  /** The learners that data groups have added, each of which receives a copy of its group. */
  copies = 0;
  readonly #ids = new Map<SimNode, NodeId>();

  constructor({ seed, world, random }: SeedContext, nodes: number) {
    const flags = {
      default_replica_num: String(REPLICAS),
      dead_node_after_ms: String(DEAD_AFTER_MS),
      // New replicas then need snapshots.
      max_persist_raft_log_number_on_disk: "5",
    };
    this.cluster = new SimCluster({ seed, world, nodes, flags });
    this.random = random;
    this.writers = new Writers(this.cluster, "no acknowledged write is missing");
    const shuffled = new Set<SimNode>();
    while (shuffled.size < nodes) shuffled.add(this.random.pick(this.cluster.nodes));
    const [contact, ...others] = shuffled;
    this.contact = contact as SimNode;
    this.others = others;
    watchLogs(this.cluster, ({ message, fields }) => {
      if (message.startsWith("node marked as dead")) this.marks++;
      if (message === "changing the members of a group" && fields["group"] !== groupName(META_GROUP))
        this.copies += (fields["learners"] as readonly NodeId[]).length;
    });
  }

  async start(): Promise<void> {
    await this.cluster.form();
    await untilNewestVersion(this.cluster, RECOVERY_LIMIT_MS);
    for (const node of this.cluster.nodes) this.#ids.set(node, node.node?.cluster.self as NodeId);
    await this.writers.writeEveryDevice(this.contact);
    for (const { group } of this.view.metaState.table.groups)
      await this.cluster.runFor(this.view.coordinator.flush(group), RECOVERY_LIMIT_MS);
    this.writers.start(this.contact);
  }

  /** Starts all nodes, and checks that the cluster rebalances and has every acknowledged row. */
  async finish(): Promise<void> {
    const { cluster, writers } = this;
    for (const node of cluster.nodes) this.revive(node);
    await this.until("the cluster rebalances when its nodes return", () => misplaced(cluster));
    await writers.stop();
    for (const node of cluster.nodes) await writers.requireRows(node, writers.acknowledged);
  }

  get view(): RunningCluster {
    assert(this.contact.node !== undefined, `${this.contact.name} is not running: ${this.contact.failure?.message}`);
    return this.contact.node.cluster;
  }

  get metaLeader(): SimNode {
    const id = this.view.coordinator.leaderOf(META_GROUP);
    return this.cluster.nodes.find((node) => this.idOf(node) === id) ?? this.contact;
  }

  idOf(node: SimNode): NodeId {
    return this.#ids.get(node) as NodeId;
  }

  /** A paused node returns with its old state in memory. */
  fail(node: SimNode): void {
    node[this.random.pick(["losePower", "kill", "pause"] as const)]();
  }

  revive(node: SimNode): void {
    node.resume();
    if (node.state === "off") node.start();
  }

  operate<Name extends OperatorCommandName>(command: NamedCommand<Name>): Promise<OperatorResponse<Name>> {
    const { net } = this.cluster.addClientProcess();
    const address = parseAddress(clientAddress(this.contact.name));
    return this.cluster.runFor(operate(address, command, { net }), RECOVERY_LIMIT_MS);
  }

  async run(forMs: number): Promise<void> {
    for (let ms = 0; ms < forMs; ms += CHECK_MS) {
      await this.cluster.run(CHECK_MS);
      this.#checkVoters();
    }
  }

  /** Runs until `problem` returns none. */
  async until(invariant: string, problem: () => string | undefined | Promise<string | undefined>): Promise<void> {
    const untilMs = this.cluster.world.nowMs + STEP_LIMIT_MS;
    for (let seen = await problem(); seen !== undefined; seen = await problem()) {
      if (this.cluster.world.nowMs > untilMs) throw new Violation(invariant, seen);
      await this.run(CHECK_MS);
    }
  }

  #checkVoters(): void {
    for (const { group } of this.contact.node?.cluster.metaState.table.groups ?? [])
      for (const { node } of this.cluster.nodes) {
        const status = node?.cluster.replica(group)?.raft.status();
        if (status?.role === "leader" && status.configuration.voters.length < REPLICAS)
          throw new Violation(
            "a replica is added before another is removed",
            `${groupName(group)} has the voters ${status.configuration.voters}`,
          );
      }
  }

  /** Runs until no group uses the node, and `nodetool wait` would return. */
  async untilReplaced(node: SimNode): Promise<void> {
    await this.until("the replicas of a dead node are replaced", async () => {
      const { plan, table } = this.view.metaState;
      if (plan.isUsed(this.idOf(node))) return `${node.name} is still in ${JSON.stringify(table.groups)}`;
      return (await this.operate({ do: "pending" })).pending[0];
    });
  }

  requireNoChange(when: string): void {
    if (this.marks + this.copies > 0)
      throw new Violation(`nothing moves ${when}`, `${this.marks} nodes were marked, ${this.copies} replicas created`);
  }

  async requireNotice(node: SimNode, expected: string): Promise<void> {
    const { notices = [] } = await this.operate({ do: "moves" });
    if (!notices.some((notice) => notice.node === this.idOf(node) && notice.text.includes(expected)))
      throw new Violation(
        "the operator is told what happens to a node",
        `no "${expected}" in ${JSON.stringify(notices)}`,
      );
  }
}
