import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const MODEL = "packages/engine/test/changes.model.test.ts";
const CASES = "packages/cluster/test/nodes/changes.sim.test.ts";
const NODES = "packages/cluster/test/nodes/changes.long.test.ts";

it.each([
  ["marks-without-the-files", MODEL, "a ring of one mark"],
  ["buffer-has-its-oldest-version", MODEL, "no marks"],
  ["compacted-file-has-its-oldest-version", MODEL, "no marks"],
  ["horizon-has-no-version", MODEL, "a large ring"],
  ["dropped-deletions-leave-no-gap", "packages/engine/test/changes.test.ts", "no longer retained"],
  ["part-inherits-a-later-position", CASES, "each part of a split"],
  ["forced-quorum-is-no-fork", NODES, "a large ring"],
  ["expiry-ignores-unread-rows", CASES, "a reader has not seen"],
  ["horizon-read-before-the-rows", "packages/testkit/test/continuous-kept.long.test.ts", "read 2 of the horizons"],
  ["failover-loses-late-points", "packages/testkit/test/alert-blind-spots.long.test.ts", "while no node runs the rule"],
])("the tests of changes find the injected bug %s", async (name, file, test) => {
  await expectTestToCatch(name, file, test);
});
