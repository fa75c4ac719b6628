import type { Mutation } from "../mutation.ts";

const BACKUP = "packages/backup/src/backup.ts";

const ALL: readonly Mutation[] = [
  {
    name: "manifest-before-its-files",
    file: "packages/backup/src/uploads.ts",
    pattern: "      await store.put(name, content);\n",
    replacement: "      store.put(name, content).catch(() => undefined);\n",
    what: "a manifest lists a file whose upload has not finished",
  },
  {
    name: "split-missed-by-a-backup",
    file: "packages/cluster/src/hard-links/backup-links.ts",
    pattern: "      if (storage.epoch > epoch) throw",
    replacement:
      "      if (storage.epoch > epoch && storage.checkpointIndex >= index) return storage;\n      if (storage.epoch > epoch) throw",
    what: "a backup misses a concurrent split and assumes that the group still has all its slots",
  },
  {
    name: "log-pinned-by-a-backup",
    file: "packages/cluster/src/hard-links/backup-links.ts",
    pattern: "    return linked;\n",
    replacement:
      "    const { raft } = this.#options.replicas.require(group);\n    const cut = raft.truncatePrefix.bind(raft);\n    raft.truncatePrefix = (first) => cut(this.#pinned.has(pinned) ? Math.min(first, linked.index + 1) : first);\n    return linked;\n",
    what: "a backup's hard links prevent log truncation",
  },
  {
    name: "tidying-overlooked-by-a-backup",
    file: BACKUP,
    pattern: "      if (history.tidying.number !== manifest.tidying) return history;\n",
    replacement: "      manifest = { ...manifest, tidying: history.tidying.number };\n",
    what: "a backup reuses files that were pruned after it listed them",
  },
  {
    name: "newest-rows-left-out-of-a-backup",
    file: "packages/cluster/src/data/file-maintenance.ts",
    pattern: "if (oldestIndexInMemory === 0 && checkpointIndex > 0) return",
    replacement: "if (oldestIndexInMemory <= checkpointIndex + 1 && checkpointIndex > 0) return",
    what: "a group with unflushed rows reports that all its rows are in files",
  },
  {
    name: "series-of-nobody-restored",
    file: "packages/cluster/src/node/restore.ts",
    pattern: "if (patterns.length > 0)",
    replacement: "if (patterns.length < 0)",
    what: "restore keeps the series of a storage group that was dropped during the backup",
  },
];

/** Bugs in backup and restore, including their effect on the cluster. */
export const BACKUP_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "backup" }));
