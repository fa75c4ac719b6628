import { expect, it } from "vitest";
import { VERSION_OF_FEATURE } from "../src/features.ts";

const NEWEST_RELEASED_VERSION = 6;

it("the released cluster versions keep their features", () => {
  const released = Object.entries(VERSION_OF_FEATURE).filter(([, since]) => since <= NEWEST_RELEASED_VERSION);
  const advice = "released nodes do not know a new feature: give it the next cluster version";
  expect(Object.fromEntries(released), advice).toEqual({
    syncedChanges: 4,
    policyDefaults: 6,
    deletionOwners: 6,
    alertHistory: 6,
    alertManagement: 6,
  });
});
