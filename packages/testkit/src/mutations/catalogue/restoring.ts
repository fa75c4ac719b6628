import type { Mutation } from "../mutation.ts";

const CLUSTER = "packages/cluster/src";
const ENGINE = "packages/engine/src";

const ALL: readonly Mutation[] = [
  {
    name: "undo-overwrites-newer-values",
    file: `${CLUSTER}/data/restoring-write.ts`,
    pattern: "    report.superseded = await this.#removeExisting(part, range, sieve);\n",
    replacement: "",
    what: "UNDO writes plain inserts, which overwrite corrections",
  },
  {
    name: "undo-ignores-later-deletions",
    file: `${CLUSTER}/undo/undo-run.ts`,
    pattern: "ignored: Array.from(ignored),",
    replacement: 'ignored: "all",',
    what: "UNDO restores points that a later deletion covers",
  },
  {
    name: "undo-takes-oldest-folder-first",
    file: `${CLUSTER}/undo/undo-run.ts`,
    pattern: "b.folder.index - a.folder.index",
    replacement: "a.folder.index - b.folder.index",
    what: "UNDO restores the oldest trash folder first, so an older value wins",
  },
  {
    name: "undo-takes-oldest-deletion-first",
    file: `${ENGINE}/trash/read-trash.ts`,
    pattern: ".values()).reverse()",
    replacement: ".values())",
    what: "UNDO restores the oldest deletion of a trash folder first, so an older value wins",
  },
  {
    name: "undo-skips-unavailable-deletion",
    file: `${CLUSTER}/undo/undo-run.ts`,
    pattern: "!shareSlots(this.#gaps.get(number)?.slots ?? [], folder.slots)",
    replacement: "true",
    what: "an older value takes the place of one whose trash is unavailable",
  },
  {
    name: "undo-reads-the-list-once",
    file: `${CLUSTER}/undo/undo-run.ts`,
    pattern: "    this.#request = { ...request, records };\n",
    replacement: `    this.#request = { ...request, records };
    const { firstNumber, list } = parts.metaState.deletions;
    for (let i = 0; i < 100; i++) this.#undone.push(firstNumber + list.length + i);
`,
    what: "UNDO ignores the deletions that are listed while it runs",
  },
  {
    name: "undo-does-not-watch-the-log",
    file: `${CLUSTER}/data/restoring-write.ts`,
    pattern: "watch(watcherOf(candidates))",
    replacement: "watch(() => undefined)",
    what: "a write between the leader's read and its restoring insert is lost",
  },
  {
    name: "missing-trash-counts-as-empty",
    file: `${CLUSTER}/undo/undo-run.ts`,
    pattern: "if (slots.length > 0) this.#addGap(number, slots, reason);",
    replacement: ";",
    what: "UNDO succeeds although no node has the trash of some slots",
  },
  {
    name: "trash-saved-after-checkpoint",
    file: `${ENGINE}/writing/flusher.ts`,
    pattern: "await this.#options.saveTrash(flushing);",
    replacement: "void this.#options.exclusive.run(() => this.#options.saveTrash(flushing));",
    what: "the trash is saved after the checkpoint, when the log no longer replays the deletion",
  },
  {
    name: "trash-includes-later-blocks",
    file: `${ENGINE}/trash/read-trash.ts`,
    pattern: "    if (deletionsOf(block, ranges).length === 0) return [];\n",
    replacement: "",
    what: "rows that were written after a deletion count as removed by it",
  },
  {
    name: "lagging-node-removes-trash",
    file: `${CLUSTER}/hard-links/trash.ts`,
    pattern: "number < firstNumber",
    replacement: "this.#parts.deletions.find(number) === undefined",
    what: "a node removes the trash of deletions that its meta state does not list yet",
  },
  {
    name: "one-clock-expires-deletions",
    file: `${CLUSTER}/tasks/expire-deletions-task.ts`,
    pattern: "time.isSure ? time.agreedMs : undefined",
    replacement: "clock.wallMs()",
    what: "deletions leave the list by the meta leader's own wall clock",
  },
];

/** Bugs in the trash and in restoring from it. */
export const RESTORING_MUTATIONS = ALL.map((mutation): Mutation => ({ scenario: "undo", ...mutation }));
