import type { Mutation } from "../mutation.ts";

/**
 * Bugs written blind: from the affected code and its guarantees alone, without knowledge of the simulator's invariants,
 * its history checker or the other injected bugs.
 */
export const STRANGER_MUTATIONS: readonly Mutation[] = [
  {
    name: "lost-configuration-stays-in-force",
    file: "packages/raft/src/members.ts",
    pattern: "this.#last.index >= index",
    replacement: "this.#last.index > index",
    what: "a membership change stays in effect if its entry is the first one that a new leader overwrites",
  },
  {
    name: "lease-from-the-answer",
    file: "packages/raft/src/roles.ts",
    pattern: "rounds.leaseFromMs = rounds.sent.shift()?.atMs ?? rounds.leaseFromMs;",
    replacement: "if (rounds.sent.shift() !== undefined) rounds.leaseFromMs = state.nowMs;",
    what: "a lease starts when the heartbeat responses arrive instead of when the heartbeats were sent",
  },
  {
    name: "lost-tail-of-a-group-unnoticed",
    file: "packages/raftlog/src/replay.ts",
    pattern:
      "for (const each of this.#replayed.values()) if (!coversRange(each.log.ignored, from, to)) each.lostFrom ??= from;",
    replacement: "// A group that lost entries shows it by a gap in their indexes.",
    what: "recovery detects lost entries only by index gaps, and misses a group's last or overwriting entries",
  },
  {
    name: "vote-forgotten-by-a-new-log",
    file: "packages/raftlog/src/truncator.ts",
    pattern: "    log.hardState = old?.hardState ?? NO_HARD_STATE;\n",
    replacement: "",
    what: "resetting the log after a snapshot loses the term and the vote",
  },
  {
    name: "last-refusal-answers-for-earlier-attempts",
    file: "packages/cluster/src/coordinator/coordinator.ts",
    pattern: "throw unresolved(known, retry)",
    replacement: "throw known",
    what: "a write is reported as rejected if its last attempt was, although an earlier one may have committed",
  },
];
