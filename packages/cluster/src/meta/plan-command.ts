import * as v from "valibot";
import { FLAG, fields, INTEGER, ifValid, listOf, NAME, ofKind, POSITIVE } from "../base/command-schema.ts";

/** The maximum number of parts in one split. */
export const MAX_PARTS = 64;

const PORT = v.pipe(POSITIVE, v.maxValue(65_535));
const NODE_IDS = v.pipe(
  listOf(POSITIVE),
  v.nonEmpty(),
  v.check((ids) => new Set(ids).size === ids.length, "must not repeat a node"),
);
const SLOT_RUN = v.pipe(v.strictTuple([INTEGER, INTEGER]), v.readonly());

/** A node's addresses and location, as the node itself reports them. */
export const NODE_PLACE = fields({
  addresses: fields({ host: NAME, metaPort: PORT, dataPort: PORT, clientPort: PORT }),
  location: v.exactOptional(v.string()),
});
export type NodePlace = v.InferOutput<typeof NODE_PLACE>;

/** The commands that change the members of the cluster, or where replicas should be. */
export const PLAN_COMMAND = v.variant("kind", [
  /** Idempotent. The outcome's `affected` is the node's id. `replaces` names a node whose data directory is lost. */
  ofKind("addNode", { uuid: NAME, ...NODE_PLACE.entries, replaces: v.exactOptional(POSITIVE) }),
  /** Starts removing a node. Its replicas move away first. Without `isConcurrent`, no other node may be leaving. */
  ofKind("removeNode", { node: POSITIVE, isConcurrent: FLAG }),
  /** Cancels a removal. Replicas that have already moved stay where they are. */
  ofKind("keepNode", { node: POSITIVE }),
  /** Records that a node is fenced. Its replicas move away, but it stays a member until it is removed or replaced. */
  ofKind("markLost", { node: POSITIVE }),
  /** Does nothing in maintenance or while moves are paused, which may have begun after the leader's decision. */
  ofKind("markDead", { node: POSITIVE }),
  /** See `Probation`. */
  ofKind("markAlive", { node: POSITIVE, returns: POSITIVE, untilMs: POSITIVE }),
  /** Does nothing if the node's probation ends by then. */
  ofKind("shortenProbation", { node: POSITIVE, untilMs: POSITIVE }),
  /** Also clears the mark of a dead node. */
  ofKind("beginMaintenance", { node: POSITIVE, untilMs: POSITIVE }),
  /** With `ifUntilMs`, it ends only that maintenance, and not an extension. Without, it also ends a probation. */
  ofKind("endMaintenance", { node: POSITIVE, ifUntilMs: ifValid(POSITIVE) }),
  /** Completes a removal, once no group has a replica on the node. */
  ofKind("forgetNode", { node: POSITIVE }),
  /** With `mayShare`, another node may still be recorded at the addresses. Otherwise no two nodes could swap theirs. */
  ofKind("setAddresses", { node: POSITIVE, ...NODE_PLACE.entries, mayShare: FLAG }),
  ofKind("setWeight", { node: POSITIVE, weight: v.pipe(v.number(), v.gtValue(0)) }),
  /** The group's replicas should be on these nodes, and `home` should lead it. */
  v.pipe(
    ofKind("moveGroup", {
      group: POSITIVE,
      home: POSITIVE,
      wanted: NODE_IDS,
      /** For a group without a survivor, which can never carry out a planned split. */
      cancelsSplit: FLAG,
    }),
    v.check(({ home, wanted }) => wanted.includes(home), "must list 'home' in 'wanted'"),
  ),
  /** Reports the group's new members, according to its own log. */
  ofKind("groupMoved", { group: POSITIVE, members: NODE_IDS }),
  /**
   * Plans to split every data group into this many parts. With `ifGroups`, it does nothing unless there are that many
   * groups, so a command that arrives late cannot split them again.
   */
  ofKind("splitGroups", {
    parts: v.pipe(INTEGER, v.minValue(2), v.maxValue(MAX_PARTS)),
    ifGroups: v.exactOptional(POSITIVE),
  }),
  /** Reports that the group split at `index` of its log, and now has `slots` (by default, the planned ones). */
  ofKind("groupSplit", { group: POSITIVE, index: POSITIVE, slots: v.exactOptional(listOf(SLOT_RUN)) }),
  ofKind("setReplicas", { replicas: POSITIVE }),
  /** An empty list lets all nodes lead. */
  ofKind("setLeaderSites", { sites: listOf(v.string()) }),
  ofKind("pauseMoves", { isPaused: v.boolean() }),
]);
export type PlanCommand = v.InferOutput<typeof PLAN_COMMAND>;
