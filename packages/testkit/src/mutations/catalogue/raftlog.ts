import type { Mutation } from "../mutation.ts";

const SRC = "packages/raftlog/src";

export const RAFTLOG_MUTATIONS: readonly Mutation[] = [
  {
    name: "log-fsync-skipped",
    file: `${SRC}/committer.ts`,
    pattern: "segment.file.writeDurably(all,",
    replacement: "segment.file.write(all,",
    what: "the log reports a batch as durable without syncing it",
  },
  {
    name: "log-checksum-ignored",
    file: `${SRC}/record.ts`,
    pattern: "return crc32c(bytes.subarray(at + CRC_BYTES, at + length)) === view.getUint32(at, true);",
    replacement: "return length > 0;",
    what: "log record checksums are not verified",
  },
  {
    name: "replaced-entries-back-after-a-restart",
    file: `${SRC}/replay.ts`,
    pattern: "else log.put(index, term,",
    replacement: "else if (index > log.lastIndex) log.put(index, term,",
    what: "recovery keeps overwritten entries and drops their replacements",
  },
  {
    name: "durable-damage-cut-as-a-torn-tail",
    file: `${SRC}/segment-walk.ts`,
    pattern: "if (position === base + window.offset && durableUpTo > ",
    replacement: "if (position === base + window.offset && durableUpTo > Number.MAX_SAFE_INTEGER + ",
    what: "recovery mistakes corruption for a torn tail and silently drops the durable entries after it",
  },
  {
    name: "damage-forgotten-by-a-restart",
    file: `${SRC}/replay.ts`,
    pattern: "      log.damaged = start.damaged;\n",
    replacement: "",
    what: "a restart clears a log's damaged flag before the replica has caught up",
  },
  {
    name: "hard-state-of-the-log-alone",
    file: `${SRC}/recovery.ts`,
    pattern: "log.hardState = laterHardState(inLog, other);",
    replacement: "log.hardState = inLog;",
    what: "recovery ignores the second copy of the hard state, so losing the log's tail loses a vote",
  },
  {
    name: "log-cut-not-synced-before-the-unlink",
    file: `${SRC}/truncator.ts`,
    pattern: "    await truncationFile.write();\n    await this.#unlink(segments.takeBefore(firstKept));",
    replacement: "    await this.#unlink(segments.takeBefore(firstKept));\n    await truncationFile.write();",
    what: "segments are deleted before the truncation is recorded, so a crash leaves a gap in the log",
  },
];
