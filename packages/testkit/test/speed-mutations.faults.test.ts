import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const HISTORY = "packages/engine/test/history.long.test.ts";
const MODEL = "packages/engine/test/history.model.test.ts";
const LAST_ROWS = "packages/engine/test/last-rows.test.ts";
const SOURCES = "packages/engine/test/scan-sources.test.ts";
const BOUNDS = "packages/query/test/pack-bounds.test.ts";
const FRAMES = "packages/tsfile/test/frames.test.ts";
const ROW_BUFFER = "packages/query/test/row-buffer.test.ts";
const NUMBERED = "packages/query/test/numbered-devices.long.test.ts";
const MESSAGES = "packages/query/test/local-messages.test.ts";

it.each([
  ["skipped-block-hides-an-older-value", HISTORY, "hides an older value"],
  ["merged-row-ruled-out-by-its-parts", HISTORY, "only when it is merged"],
  ["part-loses-its-version", HISTORY, "keep its version and its deletions"],
  ["part-loses-its-deletions", HISTORY, "keep its version and its deletions"],
  ["overwritten-row-counts-twice", SOURCES, "counts once"],
  ["late-row-is-not-probed", SOURCES, "counts once"],
  ["row-at-the-end-of-a-file-is-not-probed", SOURCES, "has no later row"],
  ["buffer-repeats-a-time-unnoticed", SOURCES, "behind other late rows"],
  ["late-rows-keep-their-place", SOURCES, "unless the scan has an order"],
  ["null-hides-an-older-value", SOURCES, "a newer version lacks"],
  ["sealed-row-counts-in-the-log", SOURCES, "has become a block"],
  ["log-ignores-a-deletion", SOURCES, "its deleted points"],
  ["scan-sees-later-rows", SOURCES, "after its start"],
  ["members-share-their-columns", SOURCES, "different series in one column"],
  ["cached-columns-survive-a-dropped-series", SOURCES, "the packed rows of a dropped series"],
  ["buffered-rows-share-their-columns", SOURCES, "more layouts than"],
  ["shared-format-taken-for-its-names", SOURCES, "more layouts than"],
  ["segment-bounds-of-a-growing-segment", SOURCES, "by their bounds"],
  ["kept-selection-survives-a-new-series", SOURCES, "same array of ids"],
  ["bounds-of-one-column", BOUNDS, "from all columns"],
  ["bounds-hide-a-nan", BOUNDS, "a NaN beside"],
  ["slices-read-the-directory-again", "packages/engine/test/scan-devices.long.test.ts", "for each slice"],
  ["wide-values-unpacked-in-four-bytes", FRAMES, "each width"],
  ["short-last-frame-read-as-full", FRAMES, "each width"],
  ["pack-ignores-the-ttl", SOURCES, "at the TTL"],
  ["batch-mixes-eras", SOURCES, "eras apart"],
  ["bounds-hide-a-zero", BOUNDS, "only seem equal"],
  ["bounds-hide-a-large-integer", BOUNDS, "only seem equal"],
  ["bounds-hide-a-tied-point", BOUNDS, "the greatest value wins"],
  ["last-row-ignores-a-null", LAST_ROWS, "that the row lacks"],
  ["last-row-ignores-deletions", LAST_ROWS, "respect a deletion"],
  ["last-row-ignores-ttl", LAST_ROWS, "respect a deletion"],
  ["last-row-ignores-the-end-of-the-range", LAST_ROWS, "respect a deletion"],
  ["summary-and-its-blocks-both-count", MODEL, "equal the model"],
  ["ends-depend-on-the-order-of-arrival", MODEL, "equal the model"],
  ["cached-statistics-survive-a-deletion", HISTORY, "until the data changes"],
  ["cached-statistics-survive-a-widening", HISTORY, "until the data changes"],
  ["cached-statistics-survive-another-file", HISTORY, "until the data changes"],
  ["partial-statistics-cached", HISTORY, "that ends early"],
  ["local-message-shares-a-cache", MESSAGES, "shares no memory"],
  ["local-message-not-charged", MESSAGES, "is charged"],
  ["cached-tag-text-survives-alter", "packages/influxql/test/tag-texts.test.ts", "follow ALTER"],
  ["spare-buffer-used-twice", ROW_BUFFER, "still uses"],
  ["spare-capacity-not-charged", ROW_BUFFER, "charges the whole"],
  ["ties-keep-the-order-of-arrival", ROW_BUFFER, "in any order"],
  ["joined-runs-descend", "packages/query/test/shared-cells.test.ts", "their own times"],
  ["new-devices-rank-last", NUMBERED, "by path"],
  ["resumed-read-keeps-old-numbers", NUMBERED, "a resumed read"],
  ["copy-of-another-table-extended", NUMBERED, "a copied table"],
  ["copied-table-lacks-stored-tags", NUMBERED, "a copied table"],
  ["chunk-overwritten-before-it-is-sent", "packages/http/test/server.test.ts", "as identity"],
])("the tests of reads find the injected bug %s", async (name, file, test) => {
  await expectTestToCatch(name, file, test);
});
