import type { Mutation } from "../mutation.ts";

const BATCH = "packages/export/src/synctool/batch.ts";
const ROUND = "packages/export/src/synctool/round.ts";

const ALL: readonly Mutation[] = [
  {
    name: "commit-before-the-upload",
    file: "packages/export/src/table/file-writer.ts",
    pattern:
      "    await store.put(key, { sizeBytes: size, read: (offset, length) => readAt(file, path, offset, length) });\n",
    replacement:
      "    const bytes = await readAt(file, path, 0, size);\n    store.put(key, { sizeBytes: size, read: async () => bytes }).catch(() => undefined);\n",
    what: "a commit names a file that is still on its way to the store",
  },
  {
    name: "border-left-out-of-a-commit",
    file: BATCH,
    pattern: "await table.commit(changes, progress);",
    replacement: "await table.commit(changes, progress.slice(0, 0));",
    what: "a commit does not say how far its table is: the next SyncTool exports the range again",
  },
  {
    name: "exported-files-merged-across-a-border",
    file: "packages/cluster/src/data/files-to-compact.ts",
    pattern: "  if (borders.length === 0) return [files];\n",
    replacement: "  if (borders.length >= 0) return [files];\n",
    what: "a merge joins rows that a table has with rows that it lacks",
  },
  {
    name: "range-done-before-its-commit",
    file: ROUND,
    pattern: "    this.#batch.afterCommit(() => {\n",
    replacement: '    subtask.finished = { border: end, note: "{}" };\n    this.#batch.afterCommit(() => {\n',
    what: "a group is told that the tables have a range whose commit has failed",
  },
  {
    name: "broken-portion-taken-as-whole",
    file: "packages/export/src/synctool/collector-calls.ts",
    pattern: "      throw new SourceTrouble(error);\n    }\n  }\n\n  close",
    replacement:
      '      yield { kind: "end", untilSlot: 10_000, isLast: true, entries: count, doneBytes: 0, totalBytes: 0 };\n    }\n  }\n\n  close',
    what: "a stream of a collector that breaks counts as all of its range",
  },
];

/** What SyncTools write to tables. */
export const EXPORT_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "export" }));
