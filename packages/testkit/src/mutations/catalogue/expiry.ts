import type { Mutation } from "../mutation.ts";

const ENGINE = "packages/engine/src";
const DATA = "packages/cluster/src/data";

const ALL: readonly Mutation[] = [
  {
    name: "compaction-run-has-a-gap",
    file: `${DATA}/files-to-compact.ts`,
    pattern: "    if (own > tier) {\n",
    replacement: "    if (own === FINISHED) continue;\n    if (own > tier) {\n",
    what: "a compaction skips a large file, so older values overtake the ones in it",
  },
  {
    name: "expired-file-goes-without-a-deletion",
    file: `${ENGINE}/writing/compactor.ts`,
    pattern: "    const removedFiles = inputs.map(",
    replacement:
      "    if (opened === undefined && !isVoid) removedDeletions.push(...deletions.all().filter((one) => one.from < 0n && one.index < compaction.index));\n    const removedFiles = inputs.map(",
    what: "an expired file is dropped and leaves no deletion, so a longer TTL shows the values that it overwrote",
  },
  {
    name: "device-gets-another-ttl",
    file: `${ENGINE}/writing/dead-files.ts`,
    pattern: "const cutoffOf: CutoffOfPath = nearestTtlFinder(expired.map(({ path, from }) => [path, from]));",
    replacement:
      "const cutoffOf: CutoffOfPath = (device) =>" +
      " nearestTtlFinder(expired.map(({ path, from }) => [path, from]))(device) ?? expired[0]?.from;",
    what: "expiry applies the TTL of another path to a device that has none",
  },
  {
    name: "expiry-ignores-sync-targets",
    file: `${DATA}/expiry-task.ts`,
    pattern: "...feeds.filter(isSync).map(",
    replacement: "...feeds.filter((feed) => isSync(feed) && !this.#parts.hasRoom()).map(",
    what: "expiry deletes points that a sync target lacks, although there is disk space",
    scenario: "sync",
  },
  {
    name: "overwritten-point-counted-twice",
    file: `${ENGINE}/reading/block-summary.ts`,
    pattern: "    if (this.sharesTimes) this.#own = undefined;\n",
    replacement: "",
    what: "an aggregate adds a late point to a block's statistics, although it overwrites one of the block's points",
  },
  {
    name: "first-value-from-the-block",
    file: `${ENGINE}/reading/block-summary.ts`,
    pattern: "a.firstTime < b.firstTime ? [a, b] : [b, a]",
    replacement: "[a, b]",
    what: "first_value takes a block's first point, although a late point precedes or overwrites it",
  },
  {
    name: "deletion-forgotten-after-a-rewrite",
    file: `${ENGINE}/writing/compactor.ts`,
    pattern: "opened === undefined ? left : [...left, opened]",
    replacement: "opened === undefined ? left : inputs.length === 1 ? [opened] : [...left, opened]",
    what: "rewriting one file drops deletions that other files still need",
  },
];

/** Bugs in the choice of compactions, in expiry, and in aggregates over late rows. */
export const EXPIRY_MUTATIONS = ALL.map((mutation): Mutation => ({ scenario: "expiry", ...mutation }));
