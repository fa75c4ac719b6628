import type { Mutation } from "../mutation.ts";

const APPLY = "packages/engine/src/commands/apply.ts";

const ALL: readonly Mutation[] = [
  {
    name: "place-of-a-range-not-noted",
    file: APPLY,
    pattern: "  state.origins.note(origin, { border, cut, place: last.place });\n",
    replacement: "",
    what: "the entry that brings rows of another cluster does not say how far it has come: a repeat takes effect again",
  },
  {
    name: "range-done-before-its-last-answers",
    file: "packages/sync-client/src/range-transfer.ts",
    pattern: "    await delivery.settled();\n    // The hard links may be gone",
    replacement: "    // The hard links may be gone",
    what: "a sender takes a range for done whose last chunks have no answer yet",
  },
  {
    name: "chunks-behind-a-failed-one-taken",
    file: "packages/sync-server/src/piece-queue.ts",
    pattern: "      range.failure = asRingtideError(error);\n",
    replacement: "      asRingtideError(error);\n",
    what: "what follows a part that could not be taken is taken: the repeat of that part then passes for known",
  },
  {
    name: "expiry-travels",
    file: APPLY,
    pattern:
      "      return deletePoints(state, index, matchDevices(state.schema, command.devices), MIN_TIME, command.to);\n",
    replacement:
      "      return deleteData(state, { index }, matchDevices(state.schema, command.devices), { from: 0n, to: command.to });\n",
    what: "rows that expire in one cluster are deleted in the cluster that has copies of them",
  },
  {
    name: "deletions-not-kept-for-copies",
    file: "packages/engine/src/feeds/feed-table.ts",
    pattern: "    return this.#neededAfter() < Number.POSITIVE_INFINITY;\n",
    replacement: "    return false;\n",
    what: "copies outside never hear of deletions",
  },
  {
    name: "files-merged-across-a-border",
    file: "packages/cluster/src/data/files-to-compact.ts",
    pattern: "  if (borders.length === 0) return [files];\n",
    replacement: "  if (borders.length >= 0) return [files];\n",
    what: "a merge joins rows that a copy outside has with rows that it lacks",
  },
  {
    name: "feed-moves-on-before-its-copy",
    file: "packages/engine/src/feeds/feed-table.ts",
    pattern: "const isThere = known.end !== undefined && isSameBorder(has, known.end);",
    replacement: "const isThere = known.end !== undefined;",
    what: "any news of a feed ends its range, so that the rest of the range is never sent",
  },
  {
    name: "rows-sent-ahead-of-a-newer-deletion",
    file: "packages/engine/src/snapshot/range-reader.ts",
    pattern: "if (takes(device)) yield { device, from: MIN_TIME, to };\n",
    replacement: "if (takes(device) && to < MIN_TIME) yield { device, from: MIN_TIME, to };\n",
    what: "a deletion passes the rows that it deletes, which then arrive and stay",
  },
  {
    name: "parts-of-a-split-group-begin-anew",
    file: "packages/engine/src/feeds/origins.ts",
    pattern: "if (known.border.index === 0 && note.border.index > 0)",
    replacement: "if (known.border.index < 0)",
    what: "the centre does not note for the parts of a group how much that had sent: they undo what was changed there since",
  },
];

/** What one cluster sends to another. */
export const SYNC_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "sync" }));
