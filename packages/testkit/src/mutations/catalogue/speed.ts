import type { Mutation } from "../mutation.ts";

const READING = "packages/engine/src/reading";
const CACHED = "packages/engine/src/sources/cached-statistics.ts";
const FLEET_SCAN = "packages/engine/src/scanning/fleet-scan.ts";
const LAST_ROWS = "packages/engine/src/scanning/last-rows.ts";
const ENCODERS = "packages/query/src/replica/pipeline/sets-encoder.ts";

/** Bugs in the shortcuts of reads. `speed-mutations.faults.test.ts` names the test that finds each. */
export const SPEED_MUTATIONS: readonly Mutation[] = [
  {
    name: "skipped-block-hides-an-older-value",
    file: `${READING}/device-scan.ts`,
    pattern: "(isNeeded(cluster) ? undefined : [])",
    replacement: "[{ ...cluster, sources: cluster.sources.filter((one) => isNeeded({ ...cluster, sources: [one] })) }]",
    what: "a filter skips a block that overlaps another, and returns the value that it has overwritten",
  },
  {
    name: "merged-row-ruled-out-by-its-parts",
    file: `${READING}/device-scan.ts`,
    pattern: "(isNeeded(cluster) ? undefined : [])",
    replacement: "(cluster.sources.some((one) => isNeeded({ ...cluster, sources: [one] })) ? undefined : [])",
    what: "a filter skips overlapping blocks that pass it only together",
  },
  {
    name: "part-loses-its-version",
    file: `${READING}/clusters.ts`,
    pattern: "cluster.sort((a, b) => a.version - b.version).map",
    replacement: "cluster.sort((a, b) => b.first - a.first).map",
    what: "the parts of a divided source count as older than the blocks that they overlap",
  },
  {
    name: "part-loses-its-deletions",
    file: `${READING}/clusters.ts`,
    pattern: "new DecodedSource(source.index,",
    replacement: "new DecodedSource(Number.MAX_SAFE_INTEGER,",
    what: "deletions do not affect the parts of a divided source",
  },
  {
    name: "fleet-skips-a-block-with-a-late-row",
    file: FLEET_SCAN,
    pattern: "return latePositions.length > 0 && this.#late.hasRowIn(device.at, firstTime, lastTime);",
    replacement: "return false;",
    what: "a scan of a fleet skips a block, or uses its statistics, although a late row falls into it",
  },
  {
    name: "fleet-rows-overtake-merged-ones",
    file: FLEET_SCAN,
    pattern: "late !== undefined || this.#merging === plan",
    replacement: "late !== undefined",
    what: "a scan of a fleet returns a block before the earlier one that it merges with late rows",
  },
  {
    name: "late-rows-follow-a-gap",
    file: FLEET_SCAN,
    pattern: "(device) => needed.has(device)",
    replacement: "() => true",
    what: "a scan of the first rows of a fleet also returns late rows from behind those that it left out",
  },
  {
    name: "summary-and-its-blocks-both-count",
    file: `${READING}/device-statistics.ts`,
    pattern: "if (!isComplete) entries.length = before;",
    replacement: "",
    what: "the statistics of a summary stay in the result when its blocks replace it",
  },
  {
    name: "ends-depend-on-the-order-of-arrival",
    file: `${READING}/block-summary.ts`,
    pattern: "a.lastTime > b.lastTime ? a : b",
    replacement: "b",
    what: "the last value of merged statistics is that of the part that was read last",
  },
  {
    name: "cached-statistics-survive-a-deletion",
    file: CACHED,
    pattern: "const newest = deletions.at(-1);",
    replacement: "const newest = undefined;",
    what: "the key of corrected statistics lacks the newest deletion",
  },
  {
    name: "cached-statistics-survive-a-widening",
    file: CACHED,
    pattern: "series.map(({ id, type }) =>",
    replacement: "series.map(({ id }, _, __, type = 0) =>",
    what: "the key of corrected statistics lacks the types of the series",
  },
  {
    name: "cached-statistics-survive-another-file",
    file: CACHED,
    pattern: "source.place?.name",
    replacement: "place.name",
    what: "the key of corrected statistics lacks the overlapping files",
  },
  {
    name: "partial-statistics-cached",
    file: `${READING}/device-statistics.ts`,
    pattern: "needsDevice: undefined",
    replacement: "",
    what: "a read that ends early caches the statistics of the part that it has read",
  },
  {
    name: "local-message-shares-a-cache",
    file: ENCODERS,
    pattern: "isCopy === true ? part",
    replacement: "true ? part",
    what: "a message that is not encoded refers to the memory of the engine",
  },
  {
    name: "local-message-not-charged",
    file: ENCODERS,
    pattern: "new UnencodedSets(message, bytes,",
    replacement: "new UnencodedSets(message, 0,",
    what: "a message that is not encoded takes no memory of its query",
  },
  {
    name: "cached-tag-text-survives-alter",
    file: "packages/tsfile/src/text/tag-texts.ts",
    pattern: "known?.id === tags.id",
    replacement: "known !== undefined",
    what: "InfluxQL returns the tags that a device had in an earlier query",
  },
  {
    name: "last-row-ignores-a-null",
    file: LAST_ROWS,
    pattern: "known.times === undefined &&",
    replacement: "",
    what: "the last points of a pack count as one row although a series ends earlier",
  },
  {
    name: "last-row-ignores-deletions",
    file: LAST_ROWS,
    pattern: "device.deletions.length === 0 &&",
    replacement: "",
    what: "the last row of a device is returned although a point of it is deleted",
  },
  {
    name: "last-row-ignores-ttl",
    file: LAST_ROWS,
    pattern: ".overlaps(time, time)",
    replacement: ".overlaps(time, Number.POSITIVE_INFINITY)",
    what: "the last row of a device is returned although it has expired",
  },
  {
    name: "last-row-ignores-the-end-of-the-range",
    file: LAST_ROWS,
    pattern: ".overlaps(time, time)",
    replacement: ".overlaps(0, time)",
    what: "the last row of a device is returned although it lies after the range",
  },
];
