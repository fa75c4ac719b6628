import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const ARCHIVE = "packages/export/test/archive.long.test.ts";
const LIVE = "packages/server/test/live.long.test.ts";
const SUBSCRIPTIONS = "packages/testkit/test/subscriptions.long.test.ts";

it.each([
  ["expiry-ignores-archives", "waits for a stopped exporter", ARCHIVE],
  ["expiry-ignores-paused-archives", "waits between two runs", ARCHIVE],
  ["archive-gets-whole-deletions", "remove only visible rows", ARCHIVE],
  ["archive-loses-dropped-series", "of series remove nothing", ARCHIVE],
  ["live-compares-only-timestamps", "reports new, overwritten", LIVE],
  ["live-checks-privileges-once", "ends after REVOKE", LIVE],
  ["live-checks-the-login-once", "ends after ALTER USER", LIVE],
  ["batch-acknowledged-when-sent", "repeats a batch until", SUBSCRIPTIONS],
  ["deletions-follow-rows", "sends deletions before", SUBSCRIPTIONS],
  ["expiry-sent-as-deletion", "waits for unread rows", SUBSCRIPTIONS],
  ["position-taken-after-rows", "misses nothing that changes", SUBSCRIPTIONS],
  ["gaps-checked-before-rows", "leaves a gap if it cannot wait", SUBSCRIPTIONS],
  ["former-consumer-acknowledges", "of a former consumer", SUBSCRIPTIONS],
])("the injected bug %s fails the test '%s'", async (name, test, file) => {
  await expectTestToCatch(name, file, test);
});
