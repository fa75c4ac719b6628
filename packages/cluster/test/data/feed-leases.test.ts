import { expect, it } from "vitest";
import { FeedLeases } from "../../src/data/feed-leases.ts";

const [LEADER, OTHER, THIRD] = [1, 2, 3];
const FEED = 7;

function turnsAt() {
  const time = { nowMs: 1000, monotonicMs: () => time.nowMs };
  return { time, leases: new FeedLeases(LEADER, time) };
}

it("leaves a group to the last consumer for twice its polling interval", () => {
  const { time, leases } = turnsAt();
  const take = (node: number) => leases.take(FEED, node, 60_000);
  expect(leases.silentMs(FEED)).toBeUndefined();
  expect([take(OTHER), take(THIRD), take(OTHER)]).toEqual([true, false, true]);
  time.nowMs += 119_999;
  expect(leases.silentMs(FEED)).toBe(119_999);
  expect(take(THIRD)).toBe(false);
  time.nowMs += 1;
  expect([take(THIRD), take(OTHER)]).toEqual([true, false]);
  expect(leases.take(FEED + 1, OTHER, 60_000)).toBe(true);
  // No consumer keeps a group for days.
  leases.take(FEED + 2, OTHER, 1e12);
  time.nowMs += 3_600_000;
  expect(leases.take(FEED + 2, THIRD, 60_000)).toBe(true);
});

it("hands a group to the consumer on the leader's node, but not in the middle of a range", () => {
  const { time, leases } = turnsAt();
  const take = (node: number) => leases.take(FEED, node, 600_000);
  expect([take(OTHER), take(LEADER)]).toEqual([true, false]);
  leases.rest(FEED);
  expect([take(THIRD), take(LEADER), take(OTHER)]).toEqual([false, true, false]);
  leases.retain(new Set());
  expect(take(OTHER)).toBe(true);
  // The other consumer has stopped in the middle of a range.
  time.nowMs += 30_000;
  expect(take(LEADER)).toBe(true);
});
