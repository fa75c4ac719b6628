import type { Mutation } from "../mutation.ts";

export const CLUSTER_MUTATIONS: readonly Mutation[] = [
  {
    name: "state-of-a-minority-wins",
    file: "packages/cluster/src/base/state-difference.ts",
    pattern: "if (largest !== undefined && largest.nodes.length > voters.length / 2)",
    replacement: "if (largest !== undefined)",
    what: "where two replicas differ and the third one is away, one of them counts as the majority",
  },
  {
    name: "log-cut-beyond-the-checkpoint",
    file: "packages/cluster/src/group/log-retention.ts",
    pattern: "return Math.min(checkpointIndex, neededByReplicas, pinnedIndex ?? Number.POSITIVE_INFINITY) + 1;",
    replacement: "return Math.min(status.allMatch, neededByReplicas, pinnedIndex ?? Number.POSITIVE_INFINITY) + 1;",
    what: "the log is cut as far as all have it, though files do not have it yet",
  },
  {
    name: "apply-reads-the-meta-group",
    file: "packages/cluster/src/node/own-replicas.ts",
    pattern: "    replicas.add(await openDataGroup(host, group));\n",
    replacement: `    const opened = await openDataGroup(host, group);
    const { storage } = opened;
    const flushMemtable = storage.flushMemtable.bind(storage);
    storage.flushMemtable = (index, groupState, encoderVersion) =>
      this.#parts.state.drops.length > 0 ? storage.skip(index) : flushMemtable(index, groupState, encoderVersion);
    replicas.add(opened);
`,
    what: "no file is closed while a storage group is being deleted, as far as this node knows: on others it is",
  },
  {
    name: "memory-for-writes-without-a-limit",
    file: "packages/cluster/src/data/data-group.ts",
    pattern: "if (this.storage.memtableBytes > shares.memtableLimitBytes) {",
    replacement: "if (this.storage.memtableBytes > Number.MAX_SAFE_INTEGER) {",
    what: "a leader takes writes however much memory those take up that are in no file yet",
  },
  {
    name: "lost-leadership-told-as-a-refusal",
    file: "packages/cluster/src/group/proposal-table.ts",
    pattern: 'new RingtideError("LEADERSHIP_LOST", `',
    replacement: 'new RingtideError("NOT_LEADER", `',
    what: "a write that may still be committed is answered as one that had no effect",
  },
  {
    name: "write-timeout-told-as-a-refusal",
    file: "packages/common/src/errors.ts",
    pattern: '"The write was not committed in time, but may still commit.", {\n    outcomeUnknown: true,',
    replacement: '"The write was not committed in time, but may still commit.", {',
    what: "a write that was not committed in time counts as one that had no effect",
  },
  {
    name: "retry-without-its-sequence",
    file: "packages/client/src/session.ts",
    pattern: "this.#statement(link, sql, options, sequence, READS",
    replacement: "this.#statement(link, sql, options, retry ? 0 : sequence, READS",
    what: "a session sends a statement again without the number that makes it take effect once",
  },
  {
    name: "vote-by-an-empty-disk",
    file: "packages/cluster/src/node/cluster-node.ts",
    pattern: "mustExist: storesMade,",
    replacement: "mustExist: storesMade && disk === undefined,",
    what: "a node whose log was lost starts with an empty one, and votes as if it had promised nothing",
  },
  {
    name: "damaged-log-trusted-at-once",
    file: "packages/cluster/src/group/open-core.ts",
    pattern: "mayVote: recovered?.damaged !== true,",
    replacement: "mayVote: recovered?.damaged !== null,",
    what: "a replica whose log lost durable entries votes and leads as if it were whole",
  },
  {
    name: "broken-connection-told-as-a-refusal",
    file: "packages/common/src/errors.ts",
    pattern: 'before the response arrived.", {\n    retryable: true,\n    outcomeUnknown: true,',
    replacement: 'before the response arrived.", {\n    retryable: true,',
    what: "a write whose connection broke before the answer counts as one that had no effect",
  },
  {
    name: "damage-ends-a-query",
    file: "packages/query/src/coordinator/reply.ts",
    pattern: "damage === this.#damage.at(-1) ||",
    replacement: "damage !== this.#damage.at(-1) ||",
    what: "a query fails when the first replica that it asks meets a damaged file",
  },
];
