import type { Mutation } from "../mutation.ts";

const RAFT = "packages/raft/src";

export const MEMBERSHIP_MUTATIONS: readonly Mutation[] = [
  {
    name: "election-won-in-the-new-voters-only",
    file: `${RAFT}/members.ts`,
    pattern: 'return incoming === "won" && outgoing === "won" ? "won" : "pending";',
    replacement: 'return incoming === "won" ? "won" : "pending";',
    what: "in a joint configuration, a candidate wins without a majority of the old voters",
  },
  {
    name: "change-without-joint",
    file: `${RAFT}/requests.ts`,
    pattern: "votersStay ? final : { ...final, votersOutgoing: current.voters }",
    replacement: "votersStay || voters.length > 0 ? final : { ...final, votersOutgoing: current.voters }",
    what: "several voters change at once without a joint configuration",
  },
  {
    name: "change-before-the-last-is-committed",
    file: `${RAFT}/requests.ts`,
    pattern: "if (isJoint(current) || index > state.commit || state.commit < leading.emptyIndex)",
    replacement: "if (isJoint(current) && index > state.commit)",
    what: "a membership change starts before the previous one is known to be committed",
  },
  {
    name: "configuration-in-force-when-committed",
    file: `${RAFT}/following.ts`,
    pattern: "  state.configurations.note(entries, skip, state.commit);\n",
    replacement: "  if (skip === 0) state.configurations.note(entries, skip, state.commit);\n",
    what: "a follower ignores a membership change in an append that overlaps its log",
  },
  {
    name: "configuration-not-truncated",
    file: `${RAFT}/following.ts`,
    pattern: "    state.configurations.truncateFrom(firstIndex);\n",
    replacement: "",
    what: "a membership change stays in effect after its entry is overwritten",
  },
  {
    name: "learner-counted",
    file: `${RAFT}/members.ts`,
    pattern: "Math.min(majorityIndex(configuration.voters, matchOf), majorityIndex(",
    replacement:
      "Math.min(majorityIndex([...configuration.voters, ...configuration.learners], matchOf), majorityIndex(",
    what: "learners count toward the commit quorum",
  },
  {
    name: "meta-learner-counts-toward-a-quorum",
    file: "packages/raft/src/state.ts",
    pattern: "(leading.peers.get(id)?.match ?? 0),",
    replacement:
      "Math.max(...[id, ...(state.options.group === 0 ? state.configurations.current.learners : [])].map((one) => leading.peers.get(one)?.match ?? 0)),",
    what: "in the meta group, a learner's acknowledgment counts in place of a voter's",
  },
];

export const SNAPSHOT_MUTATIONS: readonly Mutation[] = [
  {
    name: "snapshot-without-configuration",
    file: "packages/cluster/src/data/data-machine.ts",
    pattern: "        this.#configuration = decodeConfiguration(entry.payload);\n",
    replacement: "        decodeConfiguration(entry.payload);\n",
    what: "snapshots carry the group's initial configuration instead of the current one",
  },
  {
    name: "log-kept-over-a-snapshot",
    file: "packages/cluster/src/group/open-core.ts",
    pattern: "if (known !== undefined && (checkpointTerm === undefined || known === checkpointTerm)) return;",
    replacement: "if (firstIndex <= checkpointIndex) return;",
    what: "a log that ends before an installed snapshot, or conflicts with it, is kept",
  },
  {
    name: "requests-left-out-of-an-install",
    file: "packages/engine/src/snapshot/install.ts",
    pattern: "  return entries.filter((entry) => !isLost(entry));",
    replacement: "  return entries.filter((entry) => !isLost(entry) && entry[0][0] !== KeyTag.requests);",
    what: "installing a snapshot omits the request table",
  },
  {
    name: "install-beside-what-was-there",
    file: "packages/engine/src/store/store.ts",
    pattern:
      'const batch: KvChange[] = [];\n    for await (const [key] of this.#kv.entries(this.#keys.all())) batch.push({ op: "delete", key });',
    replacement: "const batch: KvChange[] = [];",
    what: "installing a snapshot keeps the replica's old records, including obsolete deletions",
  },
  {
    name: "install-not-synced",
    file: "packages/engine/src/store/store.ts",
    pattern: "yieldTurn(this.#clock);\n    }\n    await this.#kv.write(batch, { sync: true });",
    replacement: "yieldTurn(this.#clock);\n    }\n    await this.#kv.write(batch, { sync: false });",
    what: "an installed snapshot is not synced before the old log is discarded",
  },
];
