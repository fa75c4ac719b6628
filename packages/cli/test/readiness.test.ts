import type { Clock } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { hasCaughtUp, type Readiness, waitWhileCatchingUp } from "../src/local-cluster/readiness.ts";

const PATIENCE_MS = 60_000;

/** Waits in virtual time for a node whose state `readinessAt` supplies. */
async function waitFor(readinessAt: (ms: number) => Readiness) {
  let nowMs = 0;
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    setTimer: (delayMs, callback) => {
      nowMs += delayMs;
      queueMicrotask(callback);
      return { cancel: () => undefined };
    },
  };
  const problem = await waitWhileCatchingUp(clock, PATIENCE_MS, async () => readinessAt(nowMs));
  return { problem, afterMs: nowMs };
}

const groups = (count: number) => Array.from({ length: count }, (_, i) => `data(+${i})`);

it("waits for a node as long as its replicas catch up one at a time", async () => {
  const waited = await waitFor((ms) => {
    const caughtUp = groups(Math.floor(ms / 50_000));
    return { problem: caughtUp.length < 12 ? "behind" : "", caughtUp };
  });
  expect(waited).toEqual({ problem: "", afterMs: 600_000 });
});

it("gives up when no further replica has caught up for a while", async () => {
  const waited = await waitFor((ms) => ({ problem: "behind", caughtUp: groups(ms < 10_000 ? 1 : 2) }));
  expect(waited).toEqual({ problem: "behind", afterMs: 10_000 + PATIENCE_MS });
});

it("does not count intermittent responses as progress", async () => {
  const waited = await waitFor((ms) => ({ problem: "behind", caughtUp: groups(ms % 200 === 0 ? 3 : 0) }));
  expect(waited).toEqual({ problem: "behind", afterMs: PATIENCE_MS });
});

it("does not count a replica as caught up while it needs a snapshot, even if it serves", () => {
  const leading = { node: 2, alive: true, serves: true, firstIndex: 100, lastIndex: 120 };
  const has = (serves: boolean, lastIndex: number, leader = 2) =>
    hasCaughtUp(
      { group: "data(1,0)", leader, term: 1, replicas: [{ node: 1, alive: true, serves, lastIndex }, leading] },
      1,
    );
  expect([has(true, 99), has(true, 98), has(false, 120), has(true, 120, 0)]).toEqual([true, false, false, false]);
});
