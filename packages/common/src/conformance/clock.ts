import { describe, expect, it } from "vitest";
import { type Clock, sleep, yieldTurn } from "../ports/index.ts";
import { type Disposable, eventuallyOn, fixture, HANG_LIMIT_MS } from "./support.ts";

/** Real timers count whole milliseconds, so two that are due within this time may fire in either order. */
const RESOLUTION_MS = 2;

export interface ClockFixture extends Disposable {
  /** The clock under test. Its time must advance automatically while a test waits. */
  readonly clock: Clock;
}

/** Registers the tests that every Clock must pass. */
export function clockConformance(name: string, make: () => Promise<ClockFixture>): void {
  describe(`Clock: ${name}`, () => {
    const given = fixture(make);
    readings(given);
    timers(given);
  });
}

function readings(given: () => ClockFixture): void {
  it("never goes backwards, and moves on during a sleep", async () => {
    const { clock } = given();
    let lastMs = clock.monotonicMs();
    for (let i = 0; i < 10_000; i++) {
      const nowMs = clock.monotonicMs();
      expect(nowMs >= lastMs).toBe(true);
      lastMs = nowMs;
    }
    const wallMs = clock.wallMs();
    await sleep(clock, 20);
    expect(clock.monotonicMs() - lastMs).toBeGreaterThanOrEqual(20);
    expect(clock.wallMs()).toBeGreaterThan(wallMs);
  });

  it("has a whole number of milliseconds as wall time", () => {
    expect(Number.isSafeInteger(given().clock.wallMs())).toBe(true);
  });
}

function timers(given: () => ClockFixture): void {
  it("fires each timer once, never too early, in the order of their times", async () => {
    const { clock } = given();
    const fired: { readonly index: number; readonly atMs: number }[] = [];
    // The process may be held up while it sets a timer, so the due time is known only as a range.
    const due = [30, 0, 12.5, 3].map((delayMs, index) => {
      const earliestMs = clock.monotonicMs() + delayMs;
      clock.setTimer(delayMs, () => fired.push({ index, atMs: clock.monotonicMs() }));
      return { earliestMs, latestMs: clock.monotonicMs() + delayMs };
    });
    await eventuallyOn(clock, "all timers fire", () => fired.length >= due.length);
    await sleep(clock, 30);
    expect(fired.map(({ index }) => index).sort()).toEqual([0, 1, 2, 3]);
    let passedMs = Number.NEGATIVE_INFINITY;
    for (const { index, atMs } of fired) {
      const { earliestMs, latestMs } = due[index] as (typeof due)[number];
      expect(atMs, `timer ${index} fired early`).toBeGreaterThanOrEqual(earliestMs);
      expect(latestMs + RESOLUTION_MS, `timer ${index} fired after a later one`).toBeGreaterThanOrEqual(passedMs);
      passedMs = Math.max(passedMs, earliestMs);
    }
  });

  it("never runs a timer within the call that sets it", () => {
    let fired = false;
    const timer = given().clock.setTimer(0, () => {
      fired = true;
    });
    expect(fired).toBe(false);
    timer.cancel();
  });

  it("does not fire a cancelled timer, and cancelling again or too late is harmless", async () => {
    const { clock } = given();
    let fired = 0;
    const cancelled = clock.setTimer(5, () => fired++);
    const kept = clock.setTimer(5, () => fired++);
    cancelled.cancel();
    cancelled.cancel();
    await sleep(clock, 20);
    kept.cancel();
    expect(fired).toBe(1);
  });

  it("waits with delays longer than a month", async () => {
    const { clock } = given();
    let fired = false;
    const timer = clock.setTimer(40 * 86_400_000, () => {
      fired = true;
    });
    await sleep(clock, 10);
    expect(fired).toBe(false);
    timer.cancel();
  });

  it("lets due timers run before a turn ends", async () => {
    const { clock } = given();
    let fired = false;
    await sleep(clock, 1);
    clock.setTimer(0, () => {
      fired = true;
    });
    const untilMs = clock.monotonicMs() + HANG_LIMIT_MS;
    while (!fired && clock.monotonicMs() < untilMs) await yieldTurn(clock);
    expect(fired).toBe(true);
  });

  it("runs what waits for the end of a turn in order, and after the promises of the present work", async () => {
    const { clock } = given();
    const ran: string[] = [];
    clock.endOfTurn(() => ran.push("first"));
    clock.endOfTurn(() => ran.push("second"));
    await Promise.resolve();
    ran.push("promise");
    await yieldTurn(clock);
    expect(ran).toEqual(["promise", "first", "second"]);
  });

  it("wakes a sleeper with the reason of its signal", async () => {
    const abort = new AbortController();
    const asleep = sleep(given().clock, 60_000, abort.signal);
    abort.abort(new Error("wake up"));
    await expect(asleep).rejects.toThrow("wake up");
    await expect(sleep(given().clock, 1, abort.signal)).rejects.toThrow("wake up");
  });
}
