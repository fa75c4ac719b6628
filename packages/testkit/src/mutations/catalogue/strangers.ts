import type { Mutation } from "../mutation.ts";

/**
 * Bugs planted by somebody who had read the code that they are in and the promises that it makes, but not the checks
 * that have to catch them: neither the simulator with its invariants and its history checker, nor the other planted
 * bugs.
 */
export const STRANGER_MUTATIONS: readonly Mutation[] = [
  {
    name: "lost-configuration-stays-in-force",
    file: "packages/raft/src/members.ts",
    pattern: "this.#last.index >= index",
    replacement: "this.#last.index > index",
    what: "a change of members stays in force where its entry is the very one from which on another leader cut the log off",
  },
  {
    name: "lease-from-the-answer",
    file: "packages/raft/src/roles.ts",
    pattern: "rounds.leaseFromMs = rounds.sent.shift()?.atMs ?? rounds.leaseFromMs;",
    replacement: "if (rounds.sent.shift() !== undefined) rounds.leaseFromMs = state.nowMs;",
    what: "a lease runs from when a majority's answers to the heartbeats came in, not from when the heartbeats left",
  },
  {
    name: "lost-tail-of-a-group-unnoticed",
    file: "packages/raftlog/src/replay.ts",
    pattern:
      "for (const each of this.#replayed.values()) if (!coversRange(each.log.ignored, from, to)) each.lostFrom ??= from;",
    replacement: "// A group that lost entries shows it by a gap in their indexes.",
    what: "what damage takes of the log is noticed by gaps in a group's indexes only, not where it took the group's last entries or replaced ones",
  },
  {
    name: "vote-forgotten-by-a-new-log",
    file: "packages/raftlog/src/truncator.ts",
    pattern: "    log.hardState = old?.hardState ?? NO_HARD_STATE;\n",
    replacement: "",
    what: "a log that begins anew behind a snapshot has lost term and vote of the one before",
  },
  {
    name: "last-refusal-answers-for-earlier-attempts",
    file: "packages/cluster/src/coordinator/coordinator.ts",
    pattern: "throw unresolved(known, retry)",
    replacement: "throw known",
    what: "a write that may have taken effect is told to have none when its last attempt is refused",
  },
];
