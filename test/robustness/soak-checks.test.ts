/** The checks of the soak test must be able to fail. */
import { describe, expect, it } from "vitest";
import type { ReceivedAlert } from "../support/alert-receiver.ts";
import { type Resource, trendOf } from "./support/soak/level-off.ts";
import { compare, Points } from "./support/soak/model.ts";
import { alertDifferences } from "./support/soak/ovens.ts";

/** Each point's value is its time. */
function pointsAt(...times: number[]): Points {
  const points = new Points();
  for (const time of times) points.addFound("a", time, time);
  return points;
}

describe("the comparison with the model", () => {
  it.each<[string, (found: Points) => unknown, string]>([
    ["a lost point", (found) => found.remove(["a"], 2, 3), "a: 1 missing from 2 to 2"],
    ["a lost series", (found) => found.series.clear(), "a: 3 missing"],
    ["an extra point", (found) => found.set("a", 4, 4), "a: 1 unexpected"],
    ["an extra series", (found) => found.set("b", 1, 1), "b: 1 unexpected"],
    ["a wrong value", (found) => found.set("a", 2, 2.25), "a: 1 wrong"],
    ["a wrong type", (found) => found.set("a", 2, "2"), "a: 1 wrong"],
    ["a repeated point", (found) => found.addFound("a", 2, 2), "a: 1 wrong"],
  ])("detects %s", (_, change, difference) => {
    const found = pointsAt(1, 2, 3);
    expect(compare(pointsAt(1, 2, 3), found)).toEqual({ equalPoints: 3, expiredPoints: 0, differences: [] });
    change(found);
    expect(compare(pointsAt(1, 2, 3), found).differences).toEqual([expect.stringContaining(difference)]);
  });

  it("tolerates only points that expire or are written during the read", () => {
    const bounds = { absentBefore: 2, optionalBefore: 3, pendingFrom: 4 };
    const differencesOf = (...times: number[]) =>
      compare(pointsAt(1, 2, 3, 4), pointsAt(...times), () => bounds).differences;
    expect(differencesOf(3)).toEqual([]);
    expect(differencesOf(2, 3, 4, 5)).toEqual([]);
    expect(differencesOf(1, 2, 3)).toEqual([expect.stringContaining("1 expired")]);
    expect(differencesOf(2, 4)).toEqual([expect.stringContaining("1 missing")]);
    expect(differencesOf(2, 2, 3)).toEqual([expect.stringContaining("1 wrong")]);
  });
});

describe("the level-off criterion", () => {
  function verdictOf(resource: Resource, valueAt: (minute: number) => number, minutes = 60): string {
    const samples = Array.from({ length: minutes }, (_, minute) => ({ atMs: minute * 60_000, value: valueAt(minute) }));
    return trendOf(resource, samples).verdict;
  }

  it.each<[Resource, number, number]>([
    ["resident memory (MiB)", 150, 2],
    ["collected heap (MiB)", 60, 0.4],
    ["open files", 100, 2],
    ["Raft log (MiB)", 3, 0.2],
  ])("detects a leak of %s from %d by %d per minute, but accepts warm-up and peaks", (resource, level, leak) => {
    const healthy = (minute: number): number => level * Math.min(1, minute / 20) * (minute % 10 === 9 ? 3 : 1);
    expect(verdictOf(resource, healthy)).toBe("levels off");
    expect(verdictOf(resource, (minute) => healthy(minute) + leak * minute)).toBe("grows");
  });

  it("does not claim that a short run levels off", () => {
    expect(verdictOf("open files", () => 100, 10)).toBe("too short to judge");
  });
});

it("the check of alerts accepts repeated messages, and detects lost, early and false ones", () => {
  const message = (status: string, startMs: number, endMs = 0): ReceivedAlert => ({
    status,
    labels: { alertname: "hot", device: "d" },
    fingerprint: "",
    startsAt: new Date(startMs).toISOString(),
    endsAt: new Date(endMs).toISOString(),
  });
  const differencesOf = (...alerts: ReceivedAlert[]) =>
    alertDifferences([{ device: "d", from: 10, to: 20 }], alerts).join();
  const firing = message("firing", 12);
  const resolved = message("resolved", 12, 22);
  expect(differencesOf(firing, resolved, firing)).toBe("");
  expect(differencesOf(firing)).toContain("no resolved message");
  expect(differencesOf(resolved)).toContain("no firing message");
  expect(differencesOf(firing, message("resolved", 12, 19))).toContain("ended at");
  expect(differencesOf(firing, resolved, message("firing", 15))).toContain("more than once");
  expect(differencesOf(firing, resolved, message("firing", 20))).toContain("unexpected");
});
