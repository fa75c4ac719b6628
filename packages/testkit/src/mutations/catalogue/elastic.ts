import type { Mutation } from "../mutation.ts";

/** Bugs in how nodes join and leave, and how replicas move between them. */
export const ELASTIC_MUTATIONS: readonly Mutation[] = [
  {
    name: "new-replica-votes-at-once",
    file: "packages/raftlog/src/truncator.ts",
    pattern: "this.reset(group, NOT_TRUNCATED, true)",
    replacement: "this.reset(group, NOT_TRUNCATED)",
    what: "a replica that begins on a node votes before it has what an earlier one there may have acknowledged",
  },
  {
    name: "learner-becomes-a-voter-at-once",
    file: "packages/cluster/src/tasks/members-task.ts",
    pattern: "const ready = added.filter(hasCaughtUp);",
    replacement: "const ready = added.filter((id) => hasCaughtUp(id) || id > 0);",
    what: "a learner becomes a voter before it has caught up",
  },
  {
    name: "replica-deleted-without-asking",
    file: "packages/cluster/src/node/own-replicas.ts",
    pattern: "(await coordinator.confirmedMembers(group, this.#closing.signal)).includes(self);",
    replacement: "group < 0;",
    what: "a replica that the plan does not name deletes itself without asking the leader of its group",
  },
  {
    name: "joiner-takes-its-voters-from-the-plan",
    file: "packages/cluster/src/data/open-data-group.ts",
    pattern: "stateOf(storage)?.configuration ?? founders",
    replacement: "{ ...founders, voters: host.agreed.membersOf(group) }",
    what: "a replica that has joined takes the members of the plan for its voters, not those of its snapshot",
  },
  {
    name: "command-of-another-epoch-applied",
    file: "packages/engine/src/engine.ts",
    pattern: "if (epoch !== this.epoch)",
    replacement: "if (epoch > this.epoch)",
    what: "a group that has split applies a command that was made for it as it was before",
  },
  {
    name: "fragment-of-another-epoch-answered",
    file: "packages/cluster/src/coordinator/group-reader.ts",
    pattern: "if (isOver)",
    replacement: "if (isOver && epoch > storage.epoch)",
    what: "a group that has split answers a query that still asks it for the slots of its parts",
  },
  {
    name: "requests-left-out-of-a-split",
    file: "packages/engine/src/snapshot/split.ts",
    pattern: "else if (isOwn) batch.push(",
    replacement: "else if (isOwn && key[0] !== KeyTag.requests) batch.push(",
    what: "the new parts of a group do not know which requests took effect before it split",
  },
  {
    name: "removed-node-goes-on",
    file: "packages/cluster/src/node/node-services.ts",
    pattern: "() => onRemoved?.(asRingtideError(error)),",
    replacement: "() => undefined,",
    what: "a node that hears that it was removed does not stop",
  },
];
