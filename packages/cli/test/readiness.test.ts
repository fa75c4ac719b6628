import type { Clock } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { type Readiness, waitWhileCatchingUp } from "../src/local-cluster/readiness.ts";

const PATIENCE_MS = 60_000;

/** Waits for a node that is as `readinessAt` says. Pauses take no real time. */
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

it("waits for a node as long as its replicas catch up one after the other", async () => {
  const waited = await waitFor((ms) => {
    const serving = groups(Math.floor(ms / 50_000));
    return { problem: serving.length < 12 ? "behind" : "", serving };
  });
  expect(waited).toEqual({ problem: "", afterMs: 600_000 });
});

it("gives up when no further replica has caught up for a while", async () => {
  const waited = await waitFor((ms) => ({ problem: "behind", serving: groups(ms < 10_000 ? 1 : 2) }));
  expect(waited).toEqual({ problem: "behind", afterMs: 10_000 + PATIENCE_MS });
});

it("does not take it for progress when a node answers only now and then", async () => {
  const waited = await waitFor((ms) => ({ problem: "behind", serving: groups(ms % 200 === 0 ? 3 : 0) }));
  expect(waited).toEqual({ problem: "behind", afterMs: PATIENCE_MS });
});
