import type { Mutation } from "../mutation.ts";

export const HEAL_MUTATIONS: readonly Mutation[] = [
  {
    name: "dead-by-one-view",
    file: "packages/cluster/src/health/absences.ts",
    pattern: "this.#hears(observer, node));",
    replacement: "this.#hears(this.#parts.self, node));",
    what: "the meta leader marks a node as dead although only it does not hear that node",
    scenario: "heal",
  },
  {
    name: "dead-replica-removed-first",
    file: "packages/cluster/src/tasks/placement-task.ts",
    pattern: '{ kind: "moveGroup", group, home, wanted }',
    replacement:
      '((kept) => ({ kind: "moveGroup", group, home: kept[0], wanted: kept }))(wanted.filter((id) => !hasDeadReplicas || state.table.plan(group).members.includes(id)))',
    what: "a group drops the replica of a dead node before it has a new one",
    scenario: "heal",
  },
  {
    name: "dead-target-keeps-its-move",
    file: "packages/cluster/src/tasks/placement-task.ts",
    pattern: "group, home, wanted: members }",
    replacement: "group, home: planned, wanted }",
    what: "a move keeps waiting for a target that is dead",
    scenario: "heal",
  },
];
