import type { Mutation } from "../mutation.ts";

export const CLUSTER_MUTATIONS: readonly Mutation[] = [
  {
    name: "state-of-a-minority-wins",
    file: "packages/cluster/src/base/state-difference.ts",
    pattern: "if (largest !== undefined && largest.nodes.length > voters.length / 2)",
    replacement: "if (largest !== undefined)",
    what: "when two replicas differ and the third is down, one of the two counts as the majority",
  },
  {
    name: "log-cut-beyond-the-checkpoint",
    file: "packages/cluster/src/group/log-retention.ts",
    pattern: "return Math.min(checkpointIndex, neededByReplicas, pinnedIndex ?? Number.POSITIVE_INFINITY) + 1;",
    replacement: "return Math.min(status.allMatch, neededByReplicas, pinnedIndex ?? Number.POSITIVE_INFINITY) + 1;",
    what: "the log is truncated past the checkpoint, dropping unflushed entries",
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
    what: "a replica skips flushes while its node sees a pending storage group drop, so replicas diverge",
  },
  {
    name: "lost-leadership-told-as-a-refusal",
    file: "packages/cluster/src/group/proposal-table.ts",
    pattern: 'new RingtideError("LEADERSHIP_LOST", `',
    replacement: 'new RingtideError("NOT_LEADER", `',
    what: "a write interrupted by a leader change is reported as rejected, although it may still commit",
  },
  {
    name: "write-timeout-told-as-a-refusal",
    file: "packages/common/src/errors.ts",
    pattern: '"The write was not committed in time, but may still commit.", {\n    outcomeUnknown: true,',
    replacement: '"The write was not committed in time, but may still commit.", {',
    what: "a timed-out write is reported as rejected, although it may still commit",
  },
  {
    name: "retry-without-its-sequence",
    file: "packages/client/src/session.ts",
    pattern: "this.#statement(link, sql, options, sequence, READS",
    replacement: "this.#statement(link, sql, options, retry ? 0 : sequence, READS",
    what: "a session retries a statement without the sequence number that deduplicates it",
  },
  {
    name: "vote-by-an-empty-disk",
    file: "packages/cluster/src/node/cluster-node.ts",
    pattern: "mustExist: storesMade,",
    replacement: "mustExist: storesMade && disk === undefined,",
    what: "a node that lost its log starts with an empty one and votes",
  },
  {
    name: "damaged-log-trusted-at-once",
    file: "packages/cluster/src/group/open-core.ts",
    pattern: "mayVote: recovered?.damaged !== true,",
    replacement: "mayVote: recovered?.damaged !== null,",
    what: "a replica that lost durable entries may vote and lead immediately after recovery",
  },
  {
    name: "broken-connection-told-as-a-refusal",
    file: "packages/common/src/errors.ts",
    pattern: 'before the response arrived.", {\n    retryable: true,\n    outcomeUnknown: true,',
    replacement: 'before the response arrived.", {\n    retryable: true,',
    what: "a write whose connection broke is reported as rejected, although it may have committed",
  },
  {
    name: "damage-ends-a-query",
    file: "packages/query/src/coordinator/group-stream.ts",
    pattern: "signal.aborted || this.#failures.includes(error)",
    replacement: 'signal.aborted || error.code === "DISK_CORRUPT"',
    what: "a query fails on a damaged file instead of trying another replica",
  },
];
