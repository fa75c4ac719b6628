import { type Clock, nullLogger } from "@ringtide/common";
import { expect, it } from "vitest";
import { NodeSpeed } from "../../src/health/node-speed.ts";

const HOUR_S = 3600;

/** Returns a function that holds sync times until the verdict changes. That returns the seconds, or "never". */
function judgedNode(): (ownMs: number, othersMs: readonly (number | undefined)[]) => number | "never" {
  let nowMs = 0;
  const speed = new NodeSpeed({ monotonicMs: () => nowMs } as Clock, nullLogger);
  const latencies = (syncMs: number | undefined) => ({ syncMs, roundTripMs: 1 });
  return (ownMs, othersMs) => {
    const { isSlow } = speed.report;
    for (let seconds = 0; seconds < HOUR_S; seconds++) {
      speed.judge(latencies(ownMs), othersMs.map(latencies));
      if (speed.report.isSlow !== isSlow) return seconds;
      nowMs += 1000;
    }
    return "never";
  };
}

it.each([
  [100, [1, 2], 10],
  [100, [1, undefined], 10],
  [100, [1, 1, 1, 100], 10],
  [50, [1, 1], "never"],
  [100, [20, 20], "never"],
  [100, [1, 100], "never"],
  [100, [undefined, undefined], "never"],
])("a node with syncs of %i ms beside %j is slow after: %s", (ownMs, othersMs, seconds) => {
  expect(judgedNode()(ownMs, othersMs)).toBe(seconds);
});

it("a node that is slow whenever it leads waits twice as long each time, until it has stayed fast", () => {
  const hold = judgedNode();
  const relapse = () => {
    expect(hold(100, [1, 1])).toBe(10);
    return hold(1, [1, 1]);
  };
  expect(Array.from({ length: 8 }, relapse)).toEqual([30, 60, 120, 240, 480, 960, 1920, 1920]);
  expect(hold(1, [1, 1])).toBe("never");
  expect(relapse()).toBe(30);
});
