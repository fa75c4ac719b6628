import type { Clock, RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { QueryTime } from "../src/queries.ts";

/** A clock that the test advances, one millisecond at a time. */
class HandClock implements Clock {
  #nowMs = 0;
  readonly #timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  monotonicMs = () => this.#nowMs;
  wallMs = () => this.#nowMs;
  nextTurn = (callback: () => void) => queueMicrotask(callback);
  endOfTurn = (callback: () => void) => queueMicrotask(callback);
  shouldYield = () => false;
  setTimer(delayMs: number, callback: () => void) {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }
  advance(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; ) {
      this.#nowMs++;
      for (const timer of this.#timers) {
        if (timer.dueMs > this.#nowMs) continue;
        this.#timers.delete(timer);
        timer.callback();
      }
    }
  }
}

function begin() {
  const clock = new HandClock();
  const ends: RingtideError[] = [];
  const node = { isCrowded: false };
  const time = new QueryTime({
    clock,
    timeoutMs: 100,
    unreadMs: 1050,
    isCrowded: () => node.isCrowded,
    end: (error) => ends.push(error),
  });
  return { clock, ends, node, time };
}

it("the time limit covers the work of a query, not the time that its reader takes", () => {
  const { clock, ends, time } = begin();
  for (let turn = 0; turn < 9; turn++) {
    clock.advance(10);
    time.rest();
    clock.advance(500);
    expect(time.deadline.leftMs).toBe(90 - turn * 10);
    time.work();
  }
  clock.advance(9);
  expect(ends).toEqual([]);
  clock.advance(1);
  expect(ends).toMatchObject([{ code: "QUERY_TIMEOUT", message: "the query took longer than 100 ms" }]);
});

it("a client that stops reading has its own time limit, which is shorter while unread results fill the memory", () => {
  const patient = begin();
  patient.time.rest();
  patient.clock.advance(1049);
  expect(patient.ends).toEqual([]);
  patient.clock.advance(1);
  expect(patient.ends).toMatchObject([{ code: "QUERY_TIMEOUT", details: { unreadMs: 1050 } }]);

  const crowded = begin();
  crowded.time.rest();
  crowded.clock.advance(350);
  crowded.node.isCrowded = true;
  crowded.clock.advance(49);
  expect(crowded.ends).toEqual([]);
  crowded.clock.advance(1);
  expect(crowded.ends).toMatchObject([{ code: "QUERY_TIMEOUT", details: { unreadMs: 400 } }]);
});

it("the wait for admission does not count as execution time, and has its own limit", () => {
  const lucky = begin();
  lucky.time.queue();
  lucky.clock.advance(1000);
  lucky.time.work();
  lucky.clock.advance(99);
  expect(lucky.ends).toEqual([]);
  lucky.clock.advance(1);
  expect(lucky.ends).toMatchObject([{ code: "QUERY_TIMEOUT" }]);

  const { clock, ends, time } = begin();
  time.queue();
  clock.advance(1050);
  expect(ends).toMatchObject([{ code: "OVERLOADED", message: "the query waited 1050 ms in the queue" }]);
});

it("a query that is over is not ended again", () => {
  const { clock, ends, time } = begin();
  time.rest();
  time.over();
  clock.advance(5000);
  expect(ends).toEqual([]);
});
