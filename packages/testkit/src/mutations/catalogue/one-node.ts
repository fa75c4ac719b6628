import type { Mutation } from "../mutation.ts";

/** For one node of a cluster of real processes: in the simulator, all nodes run the same program. */
export const ONE_NODE_MUTATIONS: readonly Mutation[] = [
  {
    name: "inserted-rows-not-applied",
    file: "packages/engine/src/engine.ts",
    pattern: "() => applyCommand(this.#state, index, command, rules)",
    replacement:
      '() => command.kind === "insertRows" || command.kind === "insertPlain" ? { ok: true, affected: 1 } : applyCommand(this.#state, index, command, rules)',
    what: "a replica takes the rows of INSERT statements from the log, and does not have them",
  },
  {
    name: "age-rises-every-few-seconds",
    file: "packages/cluster/src/formation/ages.ts",
    pattern: "const HOUR_MS = 3_600_000;",
    replacement: "const HOUR_MS = 3_000;",
    what: "the age of a node rises every three seconds, so that a test need not wait for an hour",
  },
];
