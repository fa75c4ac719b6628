import type { Mutation } from "../mutation.ts";

const APPLY = "packages/engine/src/commands/apply.ts";

const ALL: readonly Mutation[] = [
  {
    name: "place-of-a-range-not-noted",
    file: APPLY,
    pattern: "  state.origins.note(origin, { feedPosition, cut, place: last.place });\n",
    replacement: "",
    what: "applying synced rows does not record the feed position, so a retry is applied again",
  },
  {
    name: "range-done-before-its-last-answers",
    file: "packages/sync-client/src/range-transfer.ts",
    pattern: "    await delivery.settled();\n    // The hard links may be gone",
    replacement: "    // The hard links may be gone",
    what: "a sync client marks a change range as done before its last chunks are acknowledged",
  },
  {
    name: "chunks-behind-a-failed-one-taken",
    file: "packages/sync-server/src/piece-queue.ts",
    pattern: "      range.failure = asRingtideError(error);\n",
    replacement: "      asRingtideError(error);\n",
    what: "chunks after a failed one are applied, so its retry is skipped as a duplicate",
  },
  {
    name: "expiry-travels",
    file: APPLY,
    pattern: "      return deletePoints(state, index, matched, MIN_TIME, command.to);",
    replacement: "      return deleteData(state, entry, matched, { from: MIN_TIME, to: command.to });",
    what: "TTL expiry in the source cluster is synced to the target as a deletion",
  },
  {
    name: "deletions-not-kept-for-copies",
    file: "packages/engine/src/feeds/feed-table.ts",
    pattern: "    return this.#neededAfter() < Number.POSITIVE_INFINITY;\n",
    replacement: "    return false;\n",
    what: "deletions are not kept for change feeds, so sync targets never receive them",
  },
  {
    name: "files-merged-across-a-border",
    file: "packages/cluster/src/data/files-to-compact.ts",
    pattern: "  if (feedPositions.length === 0) return [files];\n",
    replacement: "  if (feedPositions.length >= 0) return [files];\n",
    what: "compaction crosses a feed position, mixing synced and unsynced rows",
  },
  {
    name: "feed-moves-on-before-its-copy",
    file: "packages/engine/src/feeds/feed-table.ts",
    pattern: "const isThere = known.end !== undefined && isSamePosition(has, known.end);",
    replacement: "const isThere = known.end !== undefined;",
    what: "any progress report completes the change range, so the rest of it is never sent",
  },
  {
    name: "rows-sent-ahead-of-a-newer-deletion",
    file: "packages/engine/src/snapshot/range-reader.ts",
    pattern: "if (takes(device)) yield { device, from: MIN_TIME, to };\n",
    replacement: "if (takes(device) && to < MIN_TIME) yield { device, from: MIN_TIME, to };\n",
    what: "a deletion overtakes the rows that it deletes, so they survive in the target cluster",
  },
  {
    name: "parts-of-a-split-group-start-again",
    file: "packages/engine/src/feeds/origins.ts",
    pattern: "if (known.feedPosition.index === 0 && note.feedPosition.index > 0)",
    replacement: "if (known.feedPosition.index < 0)",
    what: "after a split, the new groups sync from scratch and overwrite later changes in the target cluster",
  },
];

/** Bugs in the sync between clusters. */
export const SYNC_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "sync" }));
