import { expect, it } from "vitest";
import { SourceContacts } from "../src/health/source-contacts.ts";

it("reports when each source cluster last called, and how much it sends", () => {
  let nowMs = 5000;
  const contacts = new SourceContacts({ monotonicMs: () => nowMs });
  expect(contacts.list).toEqual([]);
  for (let second = 0; second < 120; second++) {
    nowMs += 1000;
    contacts.heard(7, 1000);
    if (second === 60) contacts.heard(8, 0);
  }
  expect(contacts.list).toEqual([
    { feed: 8, silentMs: 59_000, bytesPerSecond: 0 },
    { feed: 7, silentMs: 0, bytesPerSecond: expect.closeTo(1000, -2) as number },
  ]);
  nowMs += 100_000;
  expect(contacts.list[1]).toEqual({ feed: 7, silentMs: 100_000, bytesPerSecond: 0 });
});

it("tracks a bounded number of source clusters", () => {
  const contacts = new SourceContacts({ monotonicMs: () => 0 });
  for (let feed = 1; feed <= 10_005; feed++) contacts.heard(feed, 0);
  expect(contacts.list).toHaveLength(10_000);
  expect(contacts.list[0]?.feed).toBe(6);
});
