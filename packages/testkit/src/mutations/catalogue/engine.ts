import type { Mutation } from "../mutation.ts";

const SRC = "packages/engine/src";

/** Bugs in applying log entries and reading the result. */
export const APPLY_MUTATIONS: readonly Mutation[] = [
  {
    name: "repeat-applied-twice",
    file: `${SRC}/memory/state.ts`,
    pattern: "    if (known !== undefined) return known;\n",
    replacement: "",
    what: "a retried request is applied again and overwrites later writes",
  },
  {
    name: "late-repeat-applied",
    file: `${SRC}/memory/state.ts`,
    pattern: "if (request.sequence <= session.floor || mayBeApplied) return unknown(request);",
    replacement: "if (mayBeApplied) return unknown(request);",
    what: "a duplicate that arrives after its request table entry was evicted is applied again",
  },
  {
    name: "plain-row-not-remembered",
    file: `${SRC}/commands/apply.ts`,
    pattern: "requests.once(request, () => take(insert))",
    replacement: "requests.once(undefined, () => take(insert))",
    what: "batched single rows bypass the request table, so a retry is applied again",
  },
  {
    name: "request-table-not-in-the-checkpoint",
    file: `${SRC}/memory/state.ts`,
    pattern: "requests: this.requests.encodeWithTexts(),",
    replacement: "requests: new RequestTable().encodeWithTexts(),",
    what: "checkpoints omit the request table, so a restart loses it",
  },
  {
    name: "apply-reads-state-of-its-node",
    file: `${SRC}/engine.ts`,
    pattern: "    return this.#state.requests.once(request, () =>",
    replacement:
      '    if (command.kind === "deleteData" && this.#state.memtable.sizeBytes === 0 && this.#flusher.queue.length > 0) return { ok: true, affected: 0 };\n    return this.#state.requests.once(request, () =>',
    what: "a deletion is skipped during a local flush if the memtable is empty, so replicas diverge",
  },
  {
    name: "delete-takes-later-writes",
    file: `${SRC}/sources/source.ts`,
    pattern: "one.index > index && one.from <= last",
    replacement: "one.from <= last",
    what: "a deletion also removes points written after it",
  },
  {
    name: "delete-misses-open-rows",
    file: `${SRC}/memory/state.ts`,
    pattern: "    device.deletedAt = points.index;\n",
    replacement: "",
    what: "unencoded rows survive a deletion if another row follows it",
  },
  {
    name: "older-version-wins",
    file: `${SRC}/sources/merge.ts`,
    pattern: "slices.sort((a, b) => a.version - b.version)",
    replacement: "slices.sort((a, b) => b.version - a.version)",
    what: "a read returns the older of two versions of a point",
  },
  {
    name: "files-over-memory",
    file: `${SRC}/reading/device-scan.ts`,
    pattern: "(usesSummaries ? summariesIn : blocksIn)(indexes, read.range).concat(inMemory)",
    replacement: "inMemory.concat((usesSummaries ? summariesIn : blocksIn)(indexes, read.range))",
    what: "a value in a file hides a newer one in the memtable",
  },
];

/** Bugs in flushes, checkpoints, compaction and repair. */
export const FLUSH_MUTATIONS: readonly Mutation[] = [
  {
    name: "points-unreadable-during-a-flush",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "const { index, captured } = flushing;\n    const startMs",
    replacement: "const { index, captured } = flushing;\n    this.#backlog.done();\n    const startMs",
    what: "a memtable is released before its flushed file is readable",
  },
  {
    name: "flush-sees-later-deletions",
    file: `${SRC}/writing/flush-task.ts`,
    pattern: "all.length === 0 ? all : all.filter((one) => one.index < index)",
    replacement: "all",
    what: "a flush applies later deletions, so replicas write different files",
  },
  {
    name: "deletion-lost-at-a-flush",
    file: `${SRC}/writing/garbage.ts`,
    pattern: "file.record.index < position &&",
    replacement: "file.record.index > position &&",
    what: "a flush drops deletions that older files still need, so deleted points reappear",
  },
  {
    name: "deletion-not-in-the-checkpoint",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "addedDeletions: captured.addedDeletions.filter((one) => !needless.has(one)),",
    replacement: "addedDeletions: [],",
    what: "checkpoints omit deletions, so deleted points reappear after a restart",
  },
  {
    name: "checkpoint-not-synced",
    file: `${SRC}/store/store.ts`,
    pattern: "this.#addFeeds(batch, changes.feeds);\n    await this.#kv.write(batch, { sync: true });",
    replacement: "this.#addFeeds(batch, changes.feeds);\n    await this.#kv.write(batch, { sync: false });",
    what: "the log is truncated up to a checkpoint that is not synced",
  },
  {
    name: "data-file-fsync-skipped",
    file: "packages/tsfile/src/file/file-writer.ts",
    pattern: "    await this.#file.datasync();\n",
    replacement: "",
    what: "a checkpoint refers to a data file that is not synced",
  },
  {
    name: "data-file-checksum-ignored",
    file: "packages/tsfile/src/file/checked-reads.ts",
    pattern: "if (crc32c(bytes) !== crc) throw corrupt(path, offset,",
    replacement: "if (crc < 0) throw corrupt(path, offset,",
    what: "data file checksums are not verified, so corruption is never repaired",
  },
  {
    name: "close-left-out-of-the-log-position",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "this.#backlog.done();\n    this.#options.onDone(flushing, file);",
    replacement: "this.#options.onDone(flushing, undefined);\n    this.#backlog.done();",
    what: "a flushed file is invisible to reads until the next restart",
  },
  {
    name: "merge-forgets-deletions",
    file: `${SRC}/writing/stored-files.ts`,
    pattern: "deletions: deletions?.of(id) ?? NO_DELETIONS",
    replacement: "deletions: []",
    what: "compaction ignores deletions, so deleted points reappear",
  },
  {
    name: "merged-file-counts-as-the-newest",
    file: `${SRC}/writing/compactor.ts`,
    pattern: "recordOf(compaction.index, order, finished)",
    replacement: "recordOf(compaction.index, compaction.index, finished)",
    what: "a compacted file counts as the newest, so its old values hide those of later files",
  },
  {
    name: "repaired-file-not-checked",
    file: `${SRC}/engine.ts`,
    pattern:
      "      if (fault !== undefined) throw fault;\n      await this.#exclusive.run(() => this.#files.replace(name, path));",
    replacement: "      await this.#exclusive.run(() => this.#files.replace(name, path));",
    what: "a repaired file is installed although its digest does not match",
  },
  {
    name: "state-digest-depends-on-merges",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "const change = { ...flushing, file: record };",
    replacement:
      "const change = { ...flushing, file: record, index: flushing.index + this.#options.compactions().length };",
    what: "the state digest depends on pending compactions, so intact replicas appear to differ",
  },
];
