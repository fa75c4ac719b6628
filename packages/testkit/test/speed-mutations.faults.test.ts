import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const HISTORY = "packages/engine/test/history.long.test.ts";
const MODEL = "packages/engine/test/history.model.test.ts";
const LAST_ROWS = "packages/engine/test/last-rows.test.ts";
const MESSAGES = "packages/query/test/local-messages.test.ts";

it.each([
  ["skipped-block-hides-an-older-value", HISTORY, "hides an older value"],
  ["merged-row-ruled-out-by-its-parts", HISTORY, "only when it is merged"],
  ["part-loses-its-version", HISTORY, "keep its version and its deletions"],
  ["part-loses-its-deletions", HISTORY, "keep its version and its deletions"],
  ["fleet-skips-a-block-with-a-late-row", MODEL, "equal the model"],
  ["fleet-rows-overtake-merged-ones", MODEL, "equal the model"],
  ["late-rows-follow-a-gap", MODEL, "equal the model"],
  ["summary-and-its-blocks-both-count", MODEL, "equal the model"],
  ["ends-depend-on-the-order-of-arrival", MODEL, "equal the model"],
  ["cached-statistics-survive-a-deletion", HISTORY, "until the data changes"],
  ["cached-statistics-survive-a-widening", HISTORY, "until the data changes"],
  ["cached-statistics-survive-another-file", HISTORY, "until the data changes"],
  ["partial-statistics-cached", HISTORY, "that ends early"],
  ["local-message-shares-a-cache", MESSAGES, "shares no memory"],
  ["local-message-not-charged", MESSAGES, "is charged"],
  ["cached-tag-text-survives-alter", "packages/influxql/test/tag-texts.test.ts", "follow ALTER"],
  ["last-row-ignores-a-null", LAST_ROWS, "that the row lacks"],
  ["last-row-ignores-deletions", LAST_ROWS, "respect a deletion"],
  ["last-row-ignores-ttl", LAST_ROWS, "respect a deletion"],
  ["last-row-ignores-the-end-of-the-range", LAST_ROWS, "respect a deletion"],
])("the tests of reads find the injected bug %s", async (name, file, test) => {
  await expectTestToCatch(name, file, test);
});
