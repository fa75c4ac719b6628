import type { Mutation } from "../mutation.ts";

const SRC = "packages/raft/src";

export const ELECTION_MUTATIONS: readonly Mutation[] = [
  {
    name: "vote-not-persisted",
    file: `${SRC}/raft-core.ts`,
    pattern: "    hardState,\n    entries:",
    replacement: "    hardState: hardState && { term: hardState.term, vote: 0 },\n    entries:",
    what: "the vote is not persisted, so a restarted replica votes again in the same term",
  },
  {
    name: "vote-answered-before-it-is-durable",
    file: `${SRC}/election.ts`,
    pattern: "if (granted && !message.preVote) sendPromise(state, response);",
    replacement: "if (granted && !message.preVote) state.outbox.messages.push(response);",
    what: "a vote is sent before it is durable",
  },
  {
    name: "own-vote-not-awaited",
    file: `${SRC}/election.ts`,
    pattern: "else sendPromise(state, request);",
    replacement: "else state.outbox.messages.push(request);",
    what: "a candidate requests votes before its own vote is durable",
  },
  {
    name: "several-votes-in-a-term",
    file: `${SRC}/election.ts`,
    pattern: "    state.vote === message.from ||\n",
    replacement: "    state.vote !== state.options.self ||\n",
    what: "a replica votes for several candidates in one term",
  },
  {
    name: "vote-forgotten-within-its-term",
    file: `${SRC}/roles.ts`,
    pattern: "  if (term === state.term) return;\n",
    replacement: "",
    what: "becoming a follower in the same term clears the vote",
  },
  {
    name: "vote-for-a-shorter-log",
    file: `${SRC}/election.ts`,
    pattern: "(message.lastTerm === log.lastTerm && message.lastIndex >= log.lastIndex)",
    replacement: "message.lastTerm === log.lastTerm",
    what: "a candidate with the same last term but a shorter log gets the vote",
  },
  {
    name: "election-restriction-dropped",
    file: `${SRC}/election.ts`,
    pattern: "const granted = state.mayVote && upToDate && free &&",
    replacement: "const granted = state.mayVote && free &&",
    what: "voters do not check that the candidate's log is up to date",
  },
  {
    name: "damaged-replica-votes",
    file: `${SRC}/election.ts`,
    pattern: "const granted = state.mayVote && upToDate &&",
    replacement: "const granted = upToDate &&",
    what: "a replica that lost durable entries still grants votes",
  },
];

export const REPLICATION_MUTATIONS: readonly Mutation[] = [
  {
    name: "entry-of-an-old-term-committed-by-counting",
    file: `${SRC}/state.ts`,
    pattern: " || state.log.term(index) !== state.term) return",
    replacement: ") return",
    what: "a leader commits entries of earlier terms by counting replicas (Raft thesis, figure 3.7)",
  },
  {
    name: "own-disk-counted-early",
    file: `${SRC}/state.ts`,
    pattern: "const durableHere = state.durable.index;",
    replacement: "const durableHere = state.log.lastIndex;",
    what: "a leader counts its own entries toward the quorum before they are durable",
  },
  {
    name: "quorum-of-one-less",
    file: `${SRC}/members.ts`,
    pattern: "matches[Math.floor(voters.length / 2)]",
    replacement: "matches[Math.max(0, Math.floor(voters.length / 2) - 1)]",
    what: "entries commit with one replica fewer than a majority",
  },
  {
    name: "joint-quorum-of-the-new-voters-only",
    file: `${SRC}/members.ts`,
    pattern:
      "Math.min(majorityIndex(configuration.voters, matchOf), majorityIndex(configuration.votersOutgoing, matchOf))",
    replacement: "majorityIndex(configuration.voters, matchOf)",
    what: "in a joint configuration, entries commit without a majority of the old voters",
  },
  {
    name: "stale-match-trusted",
    file: `${SRC}/leading.ts`,
    pattern: "if (rejectedPrevIndex === peer.match) peer.match = Math.max(0, Math.min(hint, peer.match - 1));",
    replacement: "",
    what: "a leader keeps a follower's match index after the follower has lost entries",
  },
  {
    name: "acknowledged-beyond-what-was-compared",
    file: `${SRC}/following.ts`,
    pattern: "const matched = Math.max(prevIndex + entries.length,",
    replacement: "const matched = Math.max(log.lastIndex,",
    what: "a follower acknowledges its whole log instead of the part that matches the leader's",
  },
  {
    name: "acknowledged-before-it-is-durable",
    file: `${SRC}/following.ts`,
    pattern: "if (state.durable.index >= following.matched) acknowledge(state, message.from);",
    replacement:
      "sendPromise(state, appendResponse(state, message.from, { reject: false, index: following.matched, hintTerm: 0, rejectedPrevIndex: 0 }));",
    what: "a follower acknowledges entries before they are durable",
  },
  {
    name: "acknowledged-entries-truncated",
    file: `${SRC}/following.ts`,
    pattern: "const skip = firstNew(state, entries);",
    replacement: "const skip = Math.min(firstNew(state, entries), Math.max(0, state.commit - prevIndex));",
    what: "a delayed or duplicate append truncates matching entries after it",
  },
  {
    name: "heartbeat-tells-an-uncompared-commit",
    file: `${SRC}/roles.ts`,
    pattern: "const commit = Math.min(peer.match, state.commit);",
    replacement: "const commit = state.commit;",
    what: "a heartbeat carries a commit index beyond the follower's match index",
  },
  {
    name: "commit-beyond-what-was-compared",
    file: `${SRC}/following.ts`,
    pattern: "learnCommit(state, message.commit, following.matched);",
    replacement: "learnCommit(state, message.commit, log.lastIndex);",
    what: "a follower commits beyond the part of its log that matches the leader's",
  },
  {
    name: "replaced-entries-stay-durable",
    file: `${SRC}/following.ts`,
    pattern: "    state.durable.truncateFrom(firstIndex);\n",
    replacement: "",
    what: "entries that overwrite others count as durable and are never written",
  },
  {
    name: "replaced-write-counts-as-durable",
    file: `${SRC}/log.ts`,
    pattern: "    for (const later of this.#writes) stable = Math.min(stable, later.firstIndex - 1);\n",
    replacement: "",
    what: "a completed write marks entries as durable that a pending write overwrites",
  },
  {
    name: "trust-regained-by-length",
    file: `${SRC}/following.ts`,
    pattern: "state.mayVote = sound >= following.trustAt && log.term(following.trustAt) === state.term;",
    replacement: "state.mayVote = sound > 0;",
    what: "a replica that lost entries votes again as soon as any part of its log matches the leader's",
  },
];
