import type { Mutation } from "../mutation.ts";

const RAFT = "packages/raft/src";

export const READ_MUTATIONS: readonly Mutation[] = [
  {
    name: "read-index-without-a-round",
    file: `${RAFT}/requests.ts`,
    pattern: "if (state.nowMs < leaseUntilMs(state) || hasQuorum(",
    replacement: "if (state.leading !== undefined || hasQuorum(",
    what: "a leader serves reads without confirming its leadership",
  },
  {
    name: "read-index-before-own-term",
    file: `${RAFT}/requests.ts`,
    pattern: "  if (state.commit < leading.emptyIndex)",
    replacement: "  if (state.commit < 0)",
    what: "a new leader serves reads before it has committed an entry of its own term",
  },
  {
    name: "read-joins-an-old-round",
    file: `${RAFT}/requests.ts`,
    pattern: "index, round }",
    replacement: "index, round: leading.rounds.confirmed + 1 }",
    what: "a read is confirmed by a heartbeat round that was sent before the read arrived",
  },
  {
    name: "round-answered-by-nobody-counts",
    file: `${RAFT}/roles.ts`,
    pattern: "(peers.get(id)?.answeredRound ?? 0)",
    replacement: "rounds.last",
    what: "a heartbeat round counts as acknowledged as soon as it is sent",
  },
  {
    name: "strong-read-does-not-wait-for-applied",
    file: "packages/cluster/src/group/read-barrier.ts",
    pattern: "  await appliedWithin(raft, clock, index, deadline.leftMs, signal);\n",
    replacement: "  if (index < 0) await appliedWithin(raft, clock, index, deadline.leftMs, signal);\n",
    what: "a strong read does not wait until its read index is applied",
  },
  {
    name: "early-read-handed-out-unconfirmed",
    file: "packages/cluster/src/coordinator/read-confirmed.ts",
    pattern: "  try {\n    await confirmed;\n",
    replacement: "  try {\n    void confirmed;\n",
    what: "a read that started before leadership was confirmed returns without waiting for the confirmation",
  },
];

export const LEASE_MUTATIONS: readonly Mutation[] = [
  {
    name: "lease-without-check-quorum",
    file: `${RAFT}/requests.ts`,
    pattern: "return leading.rounds.leaseFromMs + options.leaseMs;",
    replacement: "return options.leaseMs > 0 && leading.rounds.leaseFromMs >= 0 ? Infinity : -Infinity;",
    what: "a lease never expires while the node believes that it is the leader",
  },
  {
    name: "lease-from-heartbeats-that-nobody-answered",
    file: `${RAFT}/roles.ts`,
    pattern: "  rounds.sent.push({ round: rounds.last, atMs: state.nowMs });",
    replacement: "  rounds.sent.push({ round: rounds.last, atMs: state.nowMs });\n  rounds.leaseFromMs = state.nowMs;",
    what: "a leader extends its lease with every heartbeat, even an unacknowledged one",
  },
];

const COORDINATOR = "packages/cluster/src/coordinator";

const CONTINUATIONS = "packages/query/src/coordinator/continuations.ts";

const FALLBACKS: readonly Mutation[] = [
  {
    name: "fallback-when-no-leader-is-known",
    file: `${COORDINATOR}/leader-call.ts`,
    pattern: "      if (node === 0) break;",
    replacement: "      if (node === 0 || (!isStrong && this.#leaders.liveLeaderOf(group) === 0)) break;",
    what: "a read at consistency mid falls back as soon as no leader is known, even during an election",
  },
  {
    name: "fallback-to-the-own-replica",
    file: `${COORDINATOR}/group-reader.ts`,
    pattern: "appliedAt(b) - appliedAt(a)",
    replacement: "0 * (a - b)",
    what: "a fallback read uses the local replica although a reachable one is more up to date",
  },
  {
    name: "fallback-to-an-older-meta-state",
    file: `${COORDINATOR}/meta-reader.ts`,
    pattern: "if (other > applied)",
    replacement: "if (other < 0)",
    what: "without a meta leader, a node uses its own metadata although a reachable node has a newer state",
  },
  {
    name: "client-takes-the-first-fallback",
    file: "packages/client/src/newest-answer.ts",
    pattern: "const MAX_OTHER_NODES = 4;",
    replacement: "const MAX_OTHER_NODES = 0;",
    what: "a client accepts a partitioned node's fallback result although it can reach nodes with a leader",
  },
  {
    name: "resumed-read-repeats-a-row",
    file: CONTINUATIONS,
    pattern: "to: time - 1n } : { from: time + 1n,",
    replacement: "to: time } : { from: time,",
    what: "a read that has lost its replica resumes at the last delivered row instead of behind it",
  },
  {
    name: "resumed-read-skips-a-row",
    file: CONTINUATIONS,
    pattern: "to: time - 1n } : { from: time + 1n,",
    replacement: "to: time - 2n } : { from: time + 2n,",
    what: "a read that has lost its replica resumes one tick too late",
  },
];

export const FALLBACK_MUTATIONS: readonly Mutation[] = FALLBACKS.map((one) => ({ ...one, scenario: "reads" }));
