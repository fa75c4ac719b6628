import type { Mutation } from "../mutation.ts";

/** Bugs in the limits on memory and log space that the simulator finds. */
export const FOOTPRINT_MUTATIONS: readonly Mutation[] = [
  {
    name: "entry-evicted-before-it-is-durable",
    file: "packages/raft/src/raft-core.ts",
    pattern: "state.log.evictThrough(Math.min(state.applied, knownAllMatch(state)));",
    replacement:
      "state.log.evictThrough(state.commit > state.durable.index ? state.commit : Math.min(state.applied, knownAllMatch(state)));",
    what: "a committed entry is evicted from memory before it is durable on this replica",
  },
];

/**
 * These bugs cost a snapshot or a delay, but violate no invariant of the simulator.
 * `test/footprint-mutations.faults.test.ts` names the tests that find them.
 */
export const FOOTPRINT_TEST_MUTATIONS: readonly Mutation[] = [
  {
    name: "small-segments-shorten-retention",
    file: "packages/server/src/options.ts",
    pattern: "config.maxNumberOfPersistRaftLogFiles * config.maxRaftLogPersistDataSizePerFile",
    replacement:
      "config.maxNumberOfPersistRaftLogFiles * Math.min(2 ** 24, config.maxRaftLogPersistDataSizePerFile / 4)",
    what: "the log for lagging replicas is limited to five of the small segments that truncations leave",
  },
  {
    name: "memory-for-writes-without-a-limit",
    file: "packages/cluster/src/data/data-group.ts",
    pattern: "if (this.storage.memtableBytes > shares.memtableLimitBytes) {",
    replacement: "if (this.storage.memtableBytes > Number.MAX_SAFE_INTEGER) {",
    what: "a leader accepts writes beyond the memtable size limit, until it stops applying them",
  },
  {
    name: "stalled-leader-with-followers-stays",
    file: "packages/cluster/src/node/group-ticker.ts",
    pattern: "!peers.canReplace(status.self, status.configuration.voters)",
    replacement: "status.configuration.voters.length >= 1",
    what: "a leader that has stalled does not step down although its followers could take over",
  },
];
