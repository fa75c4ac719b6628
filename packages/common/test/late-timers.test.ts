import { expect, it } from "vitest";
import { type Clock, withLateTimers } from "../src/index.ts";
import { systemClock } from "../src/node/index.ts";

/** A clock whose time passes only in `advance`. */
function manualClock() {
  const timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  const state = { nowMs: 0, started: 0 };
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => state.nowMs,
    setTimer(delayMs, callback) {
      const timer = { dueMs: state.nowMs + delayMs, callback };
      timers.add(timer);
      state.started++;
      return { cancel: () => void timers.delete(timer) };
    },
  };
  const advance = (ms: number): void => {
    for (const endMs = state.nowMs + ms; state.nowMs < endMs; ) {
      state.nowMs++;
      for (const timer of timers) if (timer.dueMs <= state.nowMs && timers.delete(timer)) timer.callback();
    }
  };
  return { late: withLateTimers(clock), state, timers, advance };
}

it("late timers fire at their own times, unless they are canceled before or after their start", () => {
  const { late, state, advance } = manualClock();
  const fired: number[] = [];
  const set = (delayMs: number) => late.setTimer(delayMs, () => fired.push(state.nowMs));
  for (const delayMs of [1, 50, 51, 500]) set(delayMs);
  const [early, later] = [set(100), set(200)];
  advance(30);
  early.cancel();
  set(70);
  advance(100);
  later.cancel();
  set(60);
  advance(1000);
  expect(fired).toEqual([1, 50, 51, 100, 190, 500]);
});

it("timers that are canceled at once share one timer of the clock, and leave none", () => {
  const { late, state, timers, advance } = manualClock();
  for (let query = 0; query < 1000; query++) late.setTimer(60_000, () => undefined).cancel();
  advance(100);
  expect([state.started, timers.size]).toEqual([1, 0]);
});
