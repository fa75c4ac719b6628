import type { Mutation } from "../mutation.ts";

/** Bugs to inject into a single node process. The simulator cannot do that, because its nodes share their code. */
export const ONE_NODE_MUTATIONS: readonly Mutation[] = [
  {
    name: "inserted-rows-not-applied",
    file: "packages/engine/src/engine.ts",
    pattern: "() => applyCommand(this.#state, index, command, rules)",
    replacement:
      '() => command.kind === "insertRows" || command.kind.startsWith("insertBatch") ? { ok: true, affected: 1 } : applyCommand(this.#state, index, command, rules)',
    what: "a replica silently drops the rows of INSERT statements",
  },
  {
    name: "age-rises-every-few-seconds",
    file: "packages/cluster/src/formation/generations.ts",
    pattern: "const HOUR_MS = 3_600_000;",
    replacement: "const HOUR_MS = 3_000;",
    what: "a node's generation rises every 3 s, so that a test need not wait an hour",
  },
];
