import type { Mutation } from "../mutation.ts";

/** packages/session/test/undo.long.test.ts catches these. */
export const UNDO_ACCESS_MUTATIONS: readonly Mutation[] = [
  {
    name: "undo-into-skips-the-read-privilege",
    file: "packages/session/src/undo/privileges.ts",
    pattern: '...on("READ_TIMESERIES", sources),',
    replacement: "",
    what: "a user who may delete points but not read them restores them under a readable path",
  },
];
