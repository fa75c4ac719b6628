import type { Mutation } from "../mutation.ts";

const RAFT = "packages/raft/src";

export const READ_MUTATIONS: readonly Mutation[] = [
  {
    name: "read-index-without-a-round",
    file: `${RAFT}/requests.ts`,
    pattern: "if (state.nowMs < leaseUntilMs(state) || hasQuorum(",
    replacement: "if (state.leading !== undefined || hasQuorum(",
    what: "a leader answers reads without asking whether it still leads",
  },
  {
    name: "read-index-before-own-term",
    file: `${RAFT}/requests.ts`,
    pattern: "  if (state.commit < leading.emptyIndex)",
    replacement: "  if (state.commit < 0)",
    what: "a new leader answers reads before it knows what its predecessors committed",
  },
  {
    name: "read-joins-an-old-round",
    file: `${RAFT}/requests.ts`,
    pattern: "round: leading.rounds.last + 1",
    replacement: "round: leading.rounds.confirmed + 1",
    what: "a read takes answers to any round, also to one that left before it was asked for",
  },
  {
    name: "round-answered-by-nobody-counts",
    file: `${RAFT}/roles.ts`,
    pattern: "(peers.get(id)?.answeredRound ?? 0)",
    replacement: "rounds.last",
    what: "a round of heartbeats counts as answered when it leaves",
  },
  {
    name: "strong-read-does-not-wait-for-applied",
    file: "packages/cluster/src/group/read-barrier.ts",
    pattern: "  await appliedWithin(raft, clock, index, deadline.leftMs, signal);\n",
    replacement: "  if (index < 0) await appliedWithin(raft, clock, index, deadline.leftMs, signal);\n",
    what: "a confirmed read looks at what is applied, which may lag behind what it has to see",
  },
  {
    name: "early-read-handed-out-unconfirmed",
    file: "packages/cluster/src/coordinator/read-confirmed.ts",
    pattern: "  try {\n    await confirmed;\n",
    replacement: "  try {\n    void confirmed;\n",
    what: "a read that began before the leader was confirmed is handed out without waiting for that",
  },
];

export const LEASE_MUTATIONS: readonly Mutation[] = [
  {
    name: "lease-without-check-quorum",
    file: `${RAFT}/requests.ts`,
    pattern: "return leading.rounds.leaseFromMs + options.leaseMs;",
    replacement: "return options.leaseMs > 0 && leading.rounds.leaseFromMs >= 0 ? Infinity : -Infinity;",
    what: "a lease that was confirmed once lasts as long as the leader believes to lead",
  },
  {
    name: "lease-from-heartbeats-that-nobody-answered",
    file: `${RAFT}/roles.ts`,
    pattern: "  rounds.sent.push({ round: rounds.last, atMs: state.nowMs });",
    replacement: "  rounds.sent.push({ round: rounds.last, atMs: state.nowMs });\n  rounds.leaseFromMs = state.nowMs;",
    what: "a leader extends its lease with each heartbeat that it sends, answered or not",
  },
];

const COORDINATOR = "packages/cluster/src/coordinator";

const FALLBACKS: readonly Mutation[] = [
  {
    name: "fallback-when-no-leader-is-known",
    file: `${COORDINATOR}/leader-call.ts`,
    pattern: "      if (node === 0) break;",
    replacement: "      if (node === 0 || (!isStrong && this.#leaders.liveLeaderOf(group) === 0)) break;",
    what: "a read at mid falls back as soon as its node knows no leader, as after a pause or during an election",
  },
  {
    name: "fallback-to-the-own-replica",
    file: `${COORDINATOR}/group-reader.ts`,
    pattern: "appliedAt(b) - appliedAt(a)",
    replacement: "0 * (a - b)",
    what: "a read without a leader takes its node's replica, although another one that answers is further",
  },
  {
    name: "fallback-to-an-older-meta-state",
    file: `${COORDINATOR}/meta-reader.ts`,
    pattern: "if (other > applied)",
    replacement: "if (other < 0)",
    what: "a node without a meta leader lists its own state, although a node that answers has a newer one",
  },
  {
    name: "client-takes-the-first-fallback",
    file: "packages/client/src/newest-answer.ts",
    pattern: "const MAX_OTHER_NODES = 4;",
    replacement: "const MAX_OTHER_NODES = 0;",
    what: "a client accepts the fallback of a node that is cut off, although it reaches nodes with a leader",
  },
];

export const FALLBACK_MUTATIONS: readonly Mutation[] = FALLBACKS.map((one) => ({ ...one, scenario: "reads" }));
