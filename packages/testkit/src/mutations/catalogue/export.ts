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
    what: "a commit lists a file whose upload has not finished",
  },
  {
    name: "border-left-out-of-a-commit",
    file: BATCH,
    pattern: "await table.commit(changes, progress);",
    replacement: "await table.commit(changes, progress.slice(0, 0));",
    what: "a commit omits the feed position, so the next SyncTool exports the range again",
  },
  {
    name: "exported-files-merged-across-a-border",
    file: "packages/cluster/src/data/files-to-compact.ts",
    pattern: "  if (feedPositions.length === 0) return [files];\n",
    replacement: "  if (feedPositions.length >= 0) return [files];\n",
    what: "compaction crosses a feed position, mixing exported and unexported rows",
  },
  {
    name: "range-done-before-its-commit",
    file: ROUND,
    pattern: "    this.#batch.afterCommit(() => {\n",
    replacement: '    subtask.finished = { feedPosition: end, note: "{}" };\n    this.#batch.afterCommit(() => {\n',
    what: "a change range is reported as exported although its commit failed",
  },
  {
    name: "broken-portion-taken-as-whole",
    file: "packages/export/src/synctool/collector-calls.ts",
    pattern: "      throw new SourceError(error);\n    }\n  }\n\n  close",
    replacement:
      '      yield { kind: "end", untilSlot: 10_000, isLast: true, entries: count, doneBytes: 0, totalBytes: 0 };\n    }\n  }\n\n  close',
    what: "an interrupted stream from a collector is treated as complete",
  },
];

/** Bugs in the export to Parquet tables. */
export const EXPORT_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "export" }));

const EXPIRY = "packages/cluster/src/data/expiry-task.ts";

/** Bugs in archives, which packages/export/test/archive.long.test.ts catches. */
export const ARCHIVE_MUTATIONS: readonly Mutation[] = [
  {
    name: "expiry-ignores-archives",
    file: EXPIRY,
    pattern: "...exports.tasks.filter(({ isArchive }) => isArchive),",
    replacement: "",
    what: "expiry deletes rows that a stopped exporter has not archived",
  },
  {
    name: "expiry-ignores-paused-archives",
    file: EXPIRY,
    pattern: "...exports.deleted.filter(({ isPaused }) => isPaused),",
    replacement: "",
    what: "rows expire between two runs of export-parquet --archive",
  },
  {
    name: "archive-gets-whole-deletions",
    file: "packages/export/src/collector/slot-batch.ts",
    pattern: "reader.visibleDeletions(!task.isArchive && !call.isFirst)",
    replacement: "reader.deletions()",
    what: "DELETE FROM removes expired rows from an archive",
  },
  {
    name: "archive-loses-dropped-series",
    file: "packages/engine/src/feeds/kept-deletions.ts",
    pattern: "else if (!isOfDrop) visible",
    replacement: "else visible",
    what: "in a cluster that syncs, DELETE TIMESERIES removes rows from an archive",
  },
];
