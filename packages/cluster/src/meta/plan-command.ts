import type { GroupNumber, NodeId } from "@ringtide/common";
import type { SlotRun } from "@ringtide/engine";
import type { NodeAddresses, NodeRecord, Probation } from "../base/members.ts";
import type { CommandFields } from "./part.ts";

/** A node's addresses and location, as the node itself reports them. */
export type NodePlace = Pick<NodeRecord, "addresses" | "location">;

/** The commands that change the members of the cluster, or where replicas should be. */
export type PlanCommand =
  /** Idempotent. The outcome's `affected` is the node's id. `replaces` names a node whose data directory is lost. */
  | (NodePlace & { readonly kind: "addNode"; readonly uuid: string; readonly replaces?: NodeId })
  /** Starts removing a node. Its replicas move away first. Without `isConcurrent`, no other node may be leaving. */
  | { readonly kind: "removeNode"; readonly node: NodeId; readonly isConcurrent?: true }
  /** Cancels a removal. Replicas that have already moved stay where they are. */
  | { readonly kind: "keepNode"; readonly node: NodeId }
  /** Records that a node is fenced. Its replicas move away, but it stays a member until it is removed or replaced. */
  | { readonly kind: "markLost"; readonly node: NodeId }
  /** Does nothing in maintenance or while moves are paused, which may have begun after the leader's decision. */
  | { readonly kind: "markDead"; readonly node: NodeId }
  | (Probation & { readonly kind: "markAlive"; readonly node: NodeId })
  /** Also clears the mark of a dead node. */
  | { readonly kind: "beginMaintenance"; readonly node: NodeId; readonly untilMs: number }
  /** With `ifUntilMs`, it ends only that maintenance, and not an extension. Without, it also ends a probation. */
  | { readonly kind: "endMaintenance"; readonly node: NodeId; readonly ifUntilMs?: number }
  /** Completes a removal, once no group has a replica on the node. */
  | { readonly kind: "forgetNode"; readonly node: NodeId }
  /** With `mayShare`, another node may still be recorded at the addresses. Otherwise no two nodes could swap theirs. */
  | (NodePlace & { readonly kind: "setAddresses"; readonly node: NodeId; readonly mayShare?: true })
  | { readonly kind: "setWeight"; readonly node: NodeId; readonly weight: number }
  /** The group's replicas should be on these nodes, and `home` should lead it. */
  | {
      readonly kind: "moveGroup";
      readonly group: GroupNumber;
      readonly home: NodeId;
      readonly wanted: readonly NodeId[];
      /** For a group without a survivor, which can never carry out a planned split. */
      readonly cancelsSplit?: true;
    }
  /** Reports the group's new members, according to its own log. */
  | { readonly kind: "groupMoved"; readonly group: GroupNumber; readonly members: readonly NodeId[] }
  /**
   * Plans to split every data group into this many parts. With `ifGroups`, it does nothing unless there are that many
   * groups, so a command that arrives late cannot split them again.
   */
  | { readonly kind: "splitGroups"; readonly parts: number; readonly ifGroups?: number }
  /** Reports that the group split at `index` of its log, and now has `slots` (by default, the planned ones). */
  | {
      readonly kind: "groupSplit";
      readonly group: GroupNumber;
      readonly index: number;
      readonly slots?: readonly SlotRun[];
    }
  | { readonly kind: "setReplicas"; readonly replicas: number }
  /** An empty list lets all nodes lead. */
  | { readonly kind: "setLeaderSites"; readonly sites: readonly string[] }
  | { readonly kind: "pauseMoves"; readonly isPaused: boolean };

/** The maximum number of parts in one split. */
export const MAX_PARTS = 64;

export function readPlanCommand(fields: CommandFields): PlanCommand | undefined {
  const { kind, node, group, uuid, replaces, home, replicas, isPaused, parts, ifGroups, index } = fields;
  const { returns, untilMs, ifUntilMs } = fields;
  const where = nodePlaceOf(fields);
  switch (kind) {
    case "addNode":
      if (typeof uuid !== "string" || uuid === "" || where === undefined) return undefined;
      if (replaces === undefined) return { kind, uuid, ...where };
      return isId(replaces) ? { kind, uuid, ...where, replaces } : undefined;
    case "removeNode":
      return isId(node) ? { kind, node, ...(fields["isConcurrent"] === true && { isConcurrent: true }) } : undefined;
    case "markAlive":
      return isId(node) && isId(returns) && isId(untilMs) ? { kind, node, returns, untilMs } : undefined;
    case "beginMaintenance":
      return isId(node) && isId(untilMs) ? { kind, node, untilMs } : undefined;
    case "endMaintenance":
      return isId(node) ? { kind, node, ...(isId(ifUntilMs) && { ifUntilMs }) } : undefined;
    case "markDead":
    case "keepNode":
    case "markLost":
    case "forgetNode":
      return isId(node) ? { kind, node } : undefined;
    case "setAddresses":
      if (!isId(node) || where === undefined) return undefined;
      return { kind, node, ...where, ...(fields["mayShare"] === true && { mayShare: true }) };
    case "setWeight": {
      const { weight } = fields;
      return isId(node) && typeof weight === "number" && weight > 0 ? { kind, node, weight } : undefined;
    }
    case "moveGroup": {
      const wanted = idsOf(fields["wanted"]);
      if (!isId(group) || !isId(home) || !wanted?.includes(home)) return undefined;
      return { kind, group, home, wanted, ...(fields["cancelsSplit"] === true && { cancelsSplit: true }) };
    }
    case "groupMoved": {
      const members = idsOf(fields["members"]);
      return isId(group) && members !== undefined ? { kind, group, members } : undefined;
    }
    case "splitGroups":
      if (!isId(parts) || parts < 2 || parts > MAX_PARTS) return undefined;
      if (ifGroups === undefined) return { kind, parts };
      return isId(ifGroups) ? { kind, parts, ifGroups } : undefined;
    case "groupSplit": {
      if (!isId(group) || !isId(index)) return undefined;
      if (fields["slots"] === undefined) return { kind, group, index };
      const slots = runsOf(fields["slots"]);
      return slots === undefined ? undefined : { kind, group, index, slots };
    }
    case "setReplicas":
      return isId(replicas) ? { kind, replicas } : undefined;
    case "setLeaderSites": {
      const { sites } = fields;
      return Array.isArray(sites) && sites.every((site) => typeof site === "string") ? { kind, sites } : undefined;
    }
    case "pauseMoves":
      return typeof isPaused === "boolean" ? { kind, isPaused } : undefined;
    default:
      return undefined;
  }
}

function isId(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value > 0;
}

/** Accepts a non-empty list of distinct ids. */
function idsOf(value: unknown): readonly NodeId[] | undefined {
  if (!Array.isArray(value) || value.length === 0 || !value.every(isId)) return undefined;
  return new Set(value).size === value.length ? value : undefined;
}

function runsOf(value: unknown): readonly SlotRun[] | undefined {
  const isRun = (run: unknown) => Array.isArray(run) && run.length === 2 && run.every(Number.isSafeInteger);
  return Array.isArray(value) && value.every(isRun) ? value : undefined;
}

const MAX_PORT = 65_535;

/** Returns undefined if the addresses or the location are invalid. */
export function nodePlaceOf({ addresses, location }: CommandFields): NodePlace | undefined {
  const { host, metaPort, dataPort, clientPort } = (addresses ?? {}) as Partial<NodeAddresses>;
  if (typeof host !== "string" || host === "") return undefined;
  if (!isPort(metaPort) || !isPort(dataPort) || !isPort(clientPort)) return undefined;
  const where = { addresses: { host, metaPort, dataPort, clientPort } };
  if (location === undefined) return where;
  return typeof location === "string" ? { ...where, location } : undefined;
}

function isPort(port: unknown): port is number {
  return isId(port) && port <= MAX_PORT;
}
