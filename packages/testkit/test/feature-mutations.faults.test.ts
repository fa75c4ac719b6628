import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const ARCHIVE = "packages/export/test/archive.long.test.ts";
const LIVE = "packages/server/test/live.long.test.ts";

it.each([
  ["expiry-ignores-archives", "waits for a stopped exporter", ARCHIVE],
  ["expiry-ignores-paused-archives", "waits between two runs", ARCHIVE],
  ["archive-gets-whole-deletions", "remove only visible rows", ARCHIVE],
  ["archive-loses-dropped-series", "of series remove nothing", ARCHIVE],
  ["live-compares-only-timestamps", "reports new, overwritten", LIVE],
  ["live-checks-privileges-once", "ends after REVOKE", LIVE],
  ["live-checks-the-login-once", "ends after ALTER USER", LIVE],
])("the injected bug %s fails the test '%s'", async (name, test, file) => {
  await expectTestToCatch(name, file, test);
});
