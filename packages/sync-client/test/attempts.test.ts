import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { mayPassByItself } from "../src/index.ts";

it.each([
  ["NET_UNREACHABLE", true],
  ["NO_LEADER", true],
  // Some target groups have applied a chunk, and one has no leader.
  ["OUTCOME_UNKNOWN", true],
  // The name server may be on the far side of the broken connection.
  ["HOST_UNRESOLVED", true],
  ["UNAUTHENTICATED", false],
  ["SOURCE_MISMATCH", false],
  ["DATA_DIR_IN_USE", false],
  ["DISK_NOT_FOUND", false],
] as const)("says of %s whether a later round may succeed without a person", (code, passes) => {
  expect(mayPassByItself(new RingtideError(code, "a failure"))).toBe(passes);
});
