import type { Mutation } from "../mutation.ts";

const GENERATIONS = "packages/cluster/src/formation/generations.ts";

export const GENERATION_MUTATIONS: readonly Mutation[] = [
  {
    name: "age-not-synced",
    file: "packages/cluster/src/formation/generations-file.ts",
    pattern: "for (const path of paths) await disk.replaceFile(path, bytes);",
    replacement: `const [path = ""] = paths;
    const unsynced = path + generations.age;
    const file = await disk.open(unsynced, "create");
    await file.write([bytes], 0);
    await file.close();
    await disk.rename(unsynced, path);`,
    what: "a node announces its generation before syncing it, and looks like a stale copy after a power loss",
  },
  {
    name: "age-rises-with-starts-alone",
    file: GENERATIONS,
    pattern: "return this.#hasMet && this.#options.clock.monotonicMs() >= this.#nextRiseMs;",
    replacement: "return this.#hasMet && this.#nextRiseMs === 0;",
    what: "the generation rises only at startup, so a directory copy made since then can rejoin and vote",
  },
];
