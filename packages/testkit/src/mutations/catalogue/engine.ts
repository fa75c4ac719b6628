import type { Mutation } from "../mutation.ts";

const SRC = "packages/engine/src";

/** What a replica makes of the log. */
export const APPLY_MUTATIONS: readonly Mutation[] = [
  {
    name: "repeat-applied-twice",
    file: `${SRC}/memory/state.ts`,
    pattern: "    if (known !== undefined) return known;\n",
    replacement: "",
    what: "a repeated request takes effect again, over what others wrote meanwhile",
  },
  {
    name: "late-repeat-applied",
    file: `${SRC}/memory/state.ts`,
    pattern: "if (request.sequence <= session.floor || mayBeApplied) return unknown(request);",
    replacement: "if (mayBeApplied) return unknown(request);",
    what: "a copy of a request that comes when its outcome was forgotten takes effect again",
  },
  {
    name: "plain-row-not-remembered",
    file: `${SRC}/commands/plain-inserts.ts`,
    pattern: "requests.once(request, () => add(rows))",
    replacement: "requests.once(undefined, () => add(rows))",
    what: "a row that shares its entry with others leaves no trace of its request, so a repeat takes effect again",
  },
  {
    name: "request-table-not-in-the-checkpoint",
    file: `${SRC}/memory/state.ts`,
    pattern: "requests: this.requests.encodeWithTexts(),",
    replacement: "requests: new RequestTable().encodeWithTexts(),",
    what: "the requests that took effect are forgotten by a restart",
  },
  {
    name: "apply-reads-state-of-its-node",
    file: `${SRC}/engine.ts`,
    pattern: "    return this.#state.requests.once(request, () =>",
    replacement:
      '    if (command.kind === "deleteData" && this.#state.memtable.sizeBytes === 0 && this.#flusher.queue.length > 0) return { ok: true, affected: 0 };\n    return this.#state.requests.once(request, () =>',
    what: "a deletion that comes while this node writes a file, and memory is empty, is taken for one of nothing: on other nodes it is not",
  },
  {
    name: "delete-takes-later-writes",
    file: `${SRC}/sources/source.ts`,
    pattern: "one.index > index && one.from <= last",
    replacement: "one.from <= last",
    what: "a deletion takes points that were written after it",
  },
  {
    name: "delete-misses-open-rows",
    file: `${SRC}/memory/state.ts`,
    pattern: "    this.#memtable.sealRowsOf(deletion.deviceId);\n",
    replacement: "",
    what: "rows that are not encoded yet count as written after a deletion when another row follows it",
  },
  {
    name: "older-version-wins",
    file: `${SRC}/sources/merge.ts`,
    pattern: "slices.sort((a, b) => a.version - b.version)",
    replacement: "slices.sort((a, b) => b.version - a.version)",
    what: "of two values for one point the older one is read",
  },
  {
    name: "files-over-memory",
    file: `${SRC}/reading/eras.ts`,
    pattern: "[...(await fileSourcesOf(snapshot)), ...snapshot.inMemory]",
    replacement: "[...snapshot.inMemory, ...(await fileSourcesOf(snapshot))]",
    what: "a value in a file hides a later one that is still in memory",
  },
];

/** Files and checkpoints. */
export const FLUSH_MUTATIONS: readonly Mutation[] = [
  {
    name: "points-unreadable-during-a-flush",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "const { index, captured } = flushing;\n    const startMs",
    replacement: "const { index, captured } = flushing;\n    this.#backlog.done();\n    const startMs",
    what: "points leave memory before their file can be read",
  },
  {
    name: "flush-sees-later-deletions",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "const earlier = deletions.of(id).filter((one) => one.index < index);",
    replacement: "const earlier = deletions.of(id);",
    what: "a file depends on what was applied while it was written: replicas write different bytes",
  },
  {
    name: "deletion-lost-at-a-flush",
    file: `${SRC}/writing/garbage.ts`,
    pattern: "file.record.index < position &&",
    replacement: "file.record.index > position &&",
    what: "a flush drops deletions that older files still need: deleted points come back",
  },
  {
    name: "deletion-not-in-the-checkpoint",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "addedDeletions: captured.addedDeletions.filter((one) => !needless.has(one)),",
    replacement: "addedDeletions: [],",
    what: "deletions are forgotten by a restart: deleted points come back",
  },
  {
    name: "checkpoint-not-synced",
    file: `${SRC}/store/store.ts`,
    pattern: "this.#addFeeds(batch, changes.feeds);\n    await this.#kv.write(batch, { sync: true });",
    replacement: "this.#addFeeds(batch, changes.feeds);\n    await this.#kv.write(batch, { sync: false });",
    what: "the log is cut behind a checkpoint that a power cut takes back",
  },
  {
    name: "data-file-fsync-skipped",
    file: "packages/tsfile/src/file/file-writer.ts",
    pattern: "    await this.#file.datasync();\n",
    replacement: "",
    what: "the checkpoint names a data file that is only written, not on the disk",
  },
  {
    name: "data-file-checksum-ignored",
    file: "packages/tsfile/src/file/file-reader.ts",
    pattern: "if (crc32c(bytes) !== crc) throw corrupt(this.#path, offset,",
    replacement: "if (crc < 0) throw corrupt(this.#path, offset,",
    what: "a damaged data file is not noticed as such, so nobody repairs it",
  },
  {
    name: "close-left-out-of-the-log-position",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "this.#backlog.done();\n    this.#options.onDone(flushing, file);",
    replacement: "this.#options.onDone(flushing, undefined);\n    this.#backlog.done();",
    what: "a file that was written is not read before the next start",
  },
  {
    name: "merge-forgets-deletions",
    file: `${SRC}/writing/stored-files.ts`,
    pattern: "deletions: deletions.get(id) ?? []",
    replacement: "deletions: []",
    what: "files are merged with what was deleted from them, which nothing deletes again",
  },
  {
    name: "merged-file-counts-as-the-newest",
    file: `${SRC}/writing/compactor.ts`,
    pattern: "recordOf(compaction.index, order, finished)",
    replacement: "recordOf(compaction.index, compaction.index, finished)",
    what: "old values of a merged file hide those of later files",
  },
  {
    name: "repaired-file-not-checked",
    file: `${SRC}/engine.ts`,
    pattern:
      "      if (fault !== undefined) throw fault;\n      await this.#exclusive.run(() => this.#files.replace(name, path));",
    replacement: "      await this.#exclusive.run(() => this.#files.replace(name, path));",
    what: "a file that was put together from what other replicas gave takes its place, though the whole has another digest",
  },
  {
    name: "state-digest-depends-on-merges",
    file: `${SRC}/writing/flusher.ts`,
    pattern: "const change = { ...flushing, file: record };",
    replacement:
      "const change = { ...flushing, file: record, index: flushing.index + this.#options.compactions().length };",
    what: "the state digest of a replica also says which files it has still to merge: whole replicas seem to differ",
  },
];
