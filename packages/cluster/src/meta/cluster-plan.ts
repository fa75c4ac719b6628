import { FIRST_PART, type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import {
  addressText,
  areSame,
  type DataGroupPlan,
  type FormationRecord,
  isInLeaderSite,
  type NodeAddresses,
  type NodeRecord,
  type StoredGroup,
} from "../base/members.ts";
import type { MetaPart } from "./part.ts";
import { PartitionTable } from "./partition-table.ts";
import type { PlanCommand } from "./plan-command.ts";

interface StoredPlan {
  /** The nodes and groups. Absent until members or replicas change, because nodes of 0.1.0 do not know this field. */
  readonly plan?: StoredNodesAndGroups;
}

interface StoredNodesAndGroups {
  readonly nodes: readonly NodeRecord[];
  readonly lastNode: NodeId;
  readonly replicas: number;
  /** The last group created by a split. Absent if no group has split. */
  readonly lastPart?: GroupNumber;
  readonly isPaused?: true;
  readonly leaderSites?: readonly string[];
  readonly groups: readonly StoredGroup[];
}

const DONE: ApplyOutcome = { ok: true, affected: 1 };
const NOTHING: ApplyOutcome = { ok: true, affected: 0 };

/**
 * The cluster plan: the members, and where the replicas of the data groups should be. It starts from the formation
 * record. A group's actual members are in its own log, and its leader changes them to follow the plan.
 */
export class ClusterPlan implements MetaPart<PlanCommand, StoredPlan> {
  /** The partition table at formation. */
  readonly formed: PartitionTable;
  readonly #formation: FormationRecord;
  #nodes: ReadonlyMap<NodeId, NodeRecord> = new Map();
  #lastNode: NodeId = 0;
  #replicas = 0;
  #lastPart: GroupNumber = 0;
  #isPaused = false;
  #leaderSites: readonly string[] = [];
  #table: PartitionTable;
  /** Nothing has changed since the cluster was formed. */
  #isAsFormed = true;

  constructor(formation: FormationRecord) {
    this.#formation = formation;
    this.formed = PartitionTable.formed(formation);
    this.#table = this.formed;
    this.restore({});
  }

  restore({ plan: stored }: StoredPlan): void {
    const { members, replicas, slotStrategy, restored } = this.#formation;
    this.#isAsFormed = stored === undefined;
    this.#nodes = new Map((stored?.nodes ?? members).map((node) => [node.id, node]));
    this.#lastNode = stored?.lastNode ?? Math.max(...members.map(({ id }) => id));
    this.#replicas = stored?.replicas ?? replicas;
    this.#lastPart = stored?.lastPart ?? restored?.lastPart ?? FIRST_PART - 1;
    this.#isPaused = stored?.isPaused === true;
    this.#leaderSites = stored?.leaderSites ?? [];
    this.#table = stored === undefined ? this.formed : PartitionTable.restore(stored.groups, slotStrategy.slotCount);
  }

  store(): StoredPlan {
    if (this.#isAsFormed) return {};
    const plan = {
      nodes: this.nodes,
      lastNode: this.#lastNode,
      replicas: this.#replicas,
      ...(this.#lastPart >= FIRST_PART && { lastPart: this.#lastPart }),
      ...(this.#isPaused && { isPaused: true as const }),
      ...(this.#leaderSites.length > 0 && { leaderSites: this.#leaderSites }),
      groups: this.#table.store(),
    };
    return { plan };
  }

  /** Ordered by id. */
  get nodes(): readonly NodeRecord[] {
    return Array.from(this.#nodes.values());
  }

  /** The highest node id ever assigned. */
  get lastNode(): NodeId {
    return this.#lastNode;
  }

  /** The number of replicas that each slot should have. */
  get replicas(): number {
    return this.#replicas;
  }

  /** While true, no replica move starts. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The sites whose nodes should lead. Empty if all nodes may. */
  get leaderSites(): readonly string[] {
    return this.#leaderSites;
  }

  isInLeaderSite(id: NodeId): boolean {
    const node = this.#nodes.get(id);
    return node === undefined ? this.#leaderSites.length === 0 : isInLeaderSite(node, this.#leaderSites);
  }

  get table(): PartitionTable {
    return this.#table;
  }

  /** The nodes that should be in the meta group: all but lost nodes and leaving nodes that have no replica left. */
  get metaMembers(): readonly NodeId[] {
    return this.nodes.flatMap(({ id, isLeaving, isLost }) => (isLost || (isLeaving && !this.isUsed(id)) ? [] : [id]));
  }

  /** True if a data group has a replica on the node, or is about to get one there. */
  isUsed(node: NodeId): boolean {
    return this.#table.groups.some(({ group }) => this.#table.holdersOf(group).includes(node));
  }

  execute(command: PlanCommand): ApplyOutcome {
    const outcome = this.#execute(command);
    if (outcome.ok && outcome.affected > 0) this.#isAsFormed = false;
    return outcome;
  }

  #execute(command: PlanCommand): ApplyOutcome {
    switch (command.kind) {
      case "addNode":
        return this.#add(command);
      case "removeNode":
        return this.#remove(command);
      case "keepNode":
        return this.#change(command.node, ({ isLeaving, ...node }) => (isLeaving && !node.isLost ? node : undefined));
      case "markLost":
        return this.#change(command.node, (node) => (node.isLost ? undefined : { ...node, isLost: true }));
      case "markDead":
        return this.#change(command.node, (node) =>
          node.isDead || node.maintenanceUntilMs !== undefined || this.#isPaused
            ? undefined
            : { ...node, isDead: true },
        );
      case "markAlive":
        return this.#change(command.node, ({ isDead, ...node }) =>
          isDead ? { ...node, probation: { returns: command.returns, untilMs: command.untilMs } } : undefined,
        );
      case "shortenProbation":
        return this.#change(command.node, (node) =>
          node.probation !== undefined && node.probation.untilMs > command.untilMs
            ? { ...node, probation: { ...node.probation, untilMs: command.untilMs } }
            : undefined,
        );
      case "beginMaintenance":
        return this.#change(command.node, ({ isDead: _, ...node }) => ({
          ...node,
          maintenanceUntilMs: command.untilMs,
        }));
      case "endMaintenance":
        return this.#endMaintenance(command.node, command.ifUntilMs);
      case "forgetNode":
        return this.#forget(command.node);
      case "setAddresses":
        return this.#move(command);
      case "setWeight":
        return this.#setWeight(command.node, command.weight);
      case "moveGroup":
        return this.#moveGroup(command);
      case "groupMoved":
        return this.#groupMoved(command.group, command.members);
      case "splitGroups":
        if (command.ifGroups !== undefined && command.ifGroups !== this.#table.groups.length) return NOTHING;
        return this.#splitGroups(command.parts);
      case "groupSplit":
        return this.#groupSplit(command);
      case "setReplicas":
        return this.#setReplicas(command.replicas);
      case "setLeaderSites":
        if (this.#leaderSites.join() === command.sites.join()) return NOTHING;
        this.#leaderSites = command.sites;
        return DONE;
      case "pauseMoves":
        if (this.#isPaused === command.isPaused) return NOTHING;
        this.#isPaused = command.isPaused;
        return DONE;
    }
  }

  #add({ uuid, addresses, location, replaces }: Extract<PlanCommand, { kind: "addNode" }>): ApplyOutcome {
    const known = this.nodes.find((node) => node.uuid === uuid);
    if (known !== undefined) return { ok: true, affected: known.id };
    const other = this.#ownerOf(addresses);
    if (other !== undefined && other.id !== replaces)
      return {
        ok: false,
        code: "ADDRESS_IN_USE",
        message: `node ${other.id} has the address ${addressText(other.addresses)}. If its data directory is gone, add this node with --replace`,
      };
    if (replaces !== undefined) {
      const lost = this.#nodes.get(replaces);
      if (lost === undefined) return unknownNode(replaces);
      this.#set({ ...lost, isLeaving: true, isLost: true });
    }
    const id = ++this.#lastNode;
    this.#set({ id, uuid, addresses, ...(location !== undefined && { location }) });
    return { ok: true, affected: id };
  }

  /** Returns the node that uses one of these ports on the same host. */
  #ownerOf({ host, metaPort, dataPort, clientPort }: NodeAddresses): NodeRecord | undefined {
    return this.nodes.find(
      ({ addresses: other, isLost, isLeaving }) =>
        !(isLost && isLeaving) &&
        other.host === host &&
        (other.metaPort === metaPort || other.dataPort === dataPort || other.clientPort === clientPort),
    );
  }

  #set(node: NodeRecord): void {
    this.#nodes = new Map([...this.#nodes, [node.id, node] as const].sort(([a], [b]) => a - b));
  }

  /** `change` returns undefined when there is nothing to change. */
  #change(id: NodeId, change: (node: NodeRecord) => NodeRecord | undefined): ApplyOutcome {
    const node = this.#nodes.get(id);
    if (node === undefined) return unknownNode(id);
    const changed = change(node);
    if (changed === undefined) return NOTHING;
    this.#set(changed);
    return DONE;
  }

  #endMaintenance(id: NodeId, ifUntilMs: number | undefined): ApplyOutcome {
    return this.#change(id, ({ maintenanceUntilMs, ...node }) => {
      if (ifUntilMs !== undefined) return maintenanceUntilMs === ifUntilMs ? node : undefined;
      const { probation, ...cleared } = node;
      return maintenanceUntilMs === undefined && probation === undefined ? undefined : cleared;
    });
  }

  #remove({ node: id, isConcurrent }: Extract<PlanCommand, { kind: "removeNode" }>): ApplyOutcome {
    const node = this.#nodes.get(id);
    if (node === undefined) return unknownNode(id);
    if (node.isLeaving) return NOTHING;
    const leaving = this.nodes.find((other) => other.isLeaving);
    if (leaving !== undefined && !isConcurrent)
      return {
        ok: false,
        code: "MOVE_PENDING",
        message: `node ${leaving.id} is being removed: wait until that is done`,
      };
    const left = this.nodes.filter(({ isLeaving }) => !isLeaving).length - 1;
    if (left < this.#replicas)
      return {
        ok: false,
        code: "CLUSTER_TOO_SMALL",
        message: `without node ${id} only ${left} nodes would remain, but each slot has ${this.#replicas} replicas`,
      };
    return this.#change(id, () => ({ ...node, isLeaving: true }));
  }

  #forget(id: NodeId): ApplyOutcome {
    if (this.#nodes.get(id)?.isLeaving !== true || this.isUsed(id)) return NOTHING;
    this.#nodes = new Map([...this.#nodes].filter(([other]) => other !== id));
    return DONE;
  }

  #move({ node: id, addresses, location, mayShare }: Extract<PlanCommand, { kind: "setAddresses" }>): ApplyOutcome {
    const other = this.#ownerOf(addresses);
    if (other !== undefined && other.id !== id && !mayShare)
      return {
        ok: false,
        code: "ADDRESS_IN_USE",
        message: `node ${other.id} has the address ${addressText(addresses)}`,
      };
    return this.#change(id, ({ location: before, ...node }) =>
      addressText(node.addresses) === addressText(addresses) && before === location
        ? undefined
        : { ...node, addresses, ...(location !== undefined && { location }) },
    );
  }

  #setWeight(id: NodeId, weight: number): ApplyOutcome {
    return this.#change(id, ({ weight: before = 1, ...node }) =>
      before === weight ? undefined : { ...node, ...(weight !== 1 && { weight }) },
    );
  }

  #moveGroup({ group, home, wanted, cancelsSplit }: Extract<PlanCommand, { kind: "moveGroup" }>): ApplyOutcome {
    const plan = this.#table.plan(group);
    const stranger = wanted.find((id) => !this.#nodes.has(id));
    if (stranger !== undefined) return unknownNode(stranger);
    if (plan === undefined) return { ok: false, code: "NODE_UNKNOWN", message: `there is no data group ${group}` };
    if (plan.parts !== undefined && cancelsSplit !== true)
      return { ok: false, code: "MOVE_PENDING", message: `${groupName(group)} must finish splitting first` };
    const { wanted: _wanted, parts: _parts, ...rest } = plan;
    return this.#plan({ ...rest, home, ...(!areSame(plan.members, wanted) && { wanted }) });
  }

  /** A late report of an earlier move changes nothing. */
  #groupMoved(group: GroupNumber, members: readonly NodeId[]): ApplyOutcome {
    const plan = this.#table.plan(group);
    if (plan?.wanted === undefined || !areSame(plan.wanted, members)) return NOTHING;
    const { wanted, ...rest } = plan;
    return this.#plan({ ...rest, members: wanted });
  }

  /** Splits are planned only while no group is splitting or moving. */
  #splitGroups(parts: number): ApplyOutcome {
    const busy = this.#table.groups.find((plan) => plan.parts !== undefined || plan.wanted !== undefined);
    if (busy !== undefined)
      return {
        ok: false,
        code: "MOVE_PENDING",
        message: `${groupName(busy.group)} is splitting or moving: wait until that is done`,
      };
    this.#table = this.#table.planSplit(parts, this.#lastPart + 1);
    this.#lastPart += this.#table.groups.reduce((count, plan) => count + (plan.parts?.length ?? 1) - 1, 0);
    return DONE;
  }

  /** Updates the plan from the group's log. A late report of an earlier split changes nothing. */
  #groupSplit({ group, index, slots }: Extract<PlanCommand, { kind: "groupSplit" }>): ApplyOutcome {
    const own = slots ?? this.#table.plannedSlots(group);
    const table = own && this.#table.afterSplit(group, index, own);
    if (table === undefined) return NOTHING;
    this.#table = table;
    return DONE;
  }

  #plan(plan: DataGroupPlan): ApplyOutcome {
    this.#table = this.#table.with(plan);
    return DONE;
  }

  #setReplicas(replicas: number): ApplyOutcome {
    const staying = this.nodes.filter(({ isLeaving }) => isLeaving !== true).length;
    if (replicas > staying)
      return {
        ok: false,
        code: "CLUSTER_TOO_SMALL",
        message: `${replicas} replicas need as many nodes, but the cluster has ${staying}`,
      };
    if (replicas === this.#replicas) return NOTHING;
    this.#replicas = replicas;
    return DONE;
  }
}

function unknownNode(id: NodeId): ApplyOutcome {
  return { ok: false, code: "NODE_UNKNOWN", message: `the cluster has no node ${id}` };
}
