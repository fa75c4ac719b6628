import type { Mutation } from "../mutation.ts";

const MEMORY = "packages/engine/src/memory";

/**
 * Bugs in the memtable's single rows. The engine's tests find them: the simulator's nodes all run one release, and their
 * memtables are far smaller than a full row buffer.
 */
export const ROW_MUTATIONS: readonly Mutation[] = [
  {
    name: "blocks-cut-by-true-memory",
    file: `${MEMORY}/row-buffer.ts`,
    pattern: "ROW_WEIGHT + format.types.length * VALUE_WEIGHT + textUnitsOf(format, memory, start) * TEXT_UNIT_WEIGHT",
    replacement: "10 + format.sizeAt(memory, start)",
    what: "single rows become a block when their true memory reaches the limit, so an earlier release writes other files",
  },
  {
    name: "page-reused-under-a-read",
    file: `${MEMORY}/row-pages.ts`,
    pattern: "this.#pages = this.#pages.slice();",
    replacement: "",
    what: "a page's number goes to new rows while a read still refers to the old ones",
  },
];
