import type { Mutation } from "../mutation.ts";

/** Bugs in how nodes join and leave, and how replicas move between them. */
export const ELASTIC_MUTATIONS: readonly Mutation[] = [
  {
    name: "new-replica-votes-at-once",
    file: "packages/raftlog/src/truncator.ts",
    pattern: "this.reset(group, NOT_TRUNCATED, true)",
    replacement: "this.reset(group, NOT_TRUNCATED)",
    what: "a new replica votes before it has what an earlier replica on its node may have acknowledged",
  },
  {
    name: "learner-becomes-a-voter-at-once",
    file: "packages/cluster/src/tasks/members-task.ts",
    pattern: "const ready = added.filter(hasCaughtUp);",
    replacement: "const ready = added.filter((id) => hasCaughtUp(id) || id > 0);",
    what: "a learner is promoted to voter before it has caught up",
  },
  {
    name: "replica-deleted-without-asking",
    file: "packages/cluster/src/node/own-replicas.ts",
    pattern: "(await coordinator.confirmedMembers(group, this.#closing.signal)).includes(self);",
    replacement: "group < 0;",
    what: "a replica that is not in the plan deletes itself without confirmation from its leader",
  },
  {
    name: "joiner-takes-its-voters-from-the-plan",
    file: "packages/cluster/src/data/open-data-group.ts",
    pattern: "stateOf(storage)?.configuration ?? founders",
    replacement: "{ ...founders, voters: host.metaState.membersOf(group) }",
    what: "a joining replica takes its voters from the plan instead of its snapshot",
  },
  {
    name: "command-of-another-epoch-applied",
    file: "packages/engine/src/engine.ts",
    pattern: "if (epoch !== this.epoch)",
    replacement: "if (epoch > this.epoch)",
    what: "a group applies a command from the epoch before its split",
  },
  {
    name: "fragment-of-another-epoch-answered",
    file: "packages/cluster/src/coordinator/group-reader.ts",
    pattern: "if (isOver)",
    replacement: "if (isOver && epoch > storage.epoch)",
    what: "a group executes a query fragment from the epoch before its split",
  },
  {
    name: "requests-left-out-of-a-split",
    file: "packages/engine/src/snapshot/split.ts",
    pattern: "else if (isOwn) batch.push(",
    replacement: "else if (isOwn && key[0] !== KeyTag.requests) batch.push(",
    what: "a split does not copy the request table to the new groups",
  },
  {
    name: "removed-node-goes-on",
    file: "packages/cluster/src/node/node-services.ts",
    pattern: "() => onRemoved?.(asRingtideError(error)),",
    replacement: "() => undefined,",
    what: "a node keeps running after it learns of its removal",
  },
];
