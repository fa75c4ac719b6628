import { type Clock, type NodeId, nullLogger } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { ClusterTime } from "../../src/health/cluster-time.ts";
import type { StoredTime } from "../../src/health/time-file.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
/** What correct clocks show when the test begins. */
const NOON_MS = 1_800_000_000_000;

/** The clocks of one node, advanced by the test. */
class NodeClock implements Pick<Clock, "monotonicMs" | "wallMs" | "setTimer"> {
  passedMs = 0;
  aheadMs = 0;

  monotonicMs(): number {
    return 5000 + this.passedMs;
  }

  wallMs(): number {
    return NOON_MS + this.passedMs + this.aheadMs;
  }

  setTimer() {
    return { cancel: () => undefined };
  }
}

function timeOf(members: readonly NodeId[], voters = members, stored: StoredTime = {}) {
  const clock = new NodeClock();
  const time = new ClusterTime({
    self: 1,
    members: () => members,
    metaVoters: () => voters,
    clock: clock as unknown as Clock,
    logger: nullLogger,
    precision: "ms",
    file: { stored, markChanged: () => undefined, saveIfDue: () => undefined, save: () => Promise.resolve() },
  });
  const hear = (aheadMs: Readonly<Record<NodeId, number>>) => {
    for (const [member, ms] of Object.entries(aheadMs)) time.heard(Number(member), NOON_MS + clock.passedMs + ms);
    time.tick();
  };
  return { clock, time, hear };
}

describe("the time that a cluster agrees on", () => {
  it("comes from the meta voters while half of the members are unheard, but never from one clock", () => {
    const { time, hear } = timeOf([1, 2, 3, 4, 5, 6], [1, 2, 3, 4, 5]);
    hear({ 2: 0, 3: 3_600_000 });
    expect(time.agreedMs).toBe(NOON_MS);
    expect(timeOf([1, 2, 3], [1]).time.agreedMs).toBeUndefined();
  });

  it("is unknown until a majority has reported its clocks", () => {
    const { time, hear } = timeOf([1, 2, 3, 4, 5]);
    hear({ 2: 0 });
    expect(time.agreedMs).toBeUndefined();
    hear({ 3: 0 });
    expect(time.agreedMs).toBe(NOON_MS);
    expect(time.isSure).toBe(true);
  });

  it.each([
    ["one of three is ahead", [1, 2, 3], { 2: 60 * DAY_MS, 3: 0 }, 0],
    ["one of three is behind", [1, 2, 3], { 2: -60 * DAY_MS, 3: 0 }, 0],
    ["one is ahead, one behind", [1, 2, 3], { 2: -60 * DAY_MS, 3: 60 * DAY_MS }, 0],
    ["of two the earlier counts", [1, 2], { 2: -DAY_MS }, -DAY_MS],
    ["of four three have to have reached it", [1, 2, 3, 4], { 2: DAY_MS, 3: 2 * DAY_MS, 4: -DAY_MS }, 0],
  ])("is not decided by a single clock: %s", (_, members, ahead, agreedAheadMs) => {
    const { time, hear } = timeOf(members);
    hear(ahead);
    expect(time.agreedMs).toBe(NOON_MS + agreedAheadMs);
    expect(time.isSure).toBe(false);
  });

  it("keeps running while the peers are silent, and ignores a silent peer whose clock was wrong", () => {
    const { clock, time, hear } = timeOf([1, 2, 3]);
    hear({ 2: 0, 3: DAY_MS });
    clock.passedMs = 3_600_000;
    hear({ 2: 0 });
    expect(time.agreedMs).toBe(NOON_MS + 3_600_000);
    expect(time.isSure).toBe(true);
  });

  it("follows a forward jump after one day, and a backward jump immediately but without deleting", () => {
    const { clock, time } = timeOf([1]);
    clock.aheadMs = 60 * DAY_MS;
    for (const [passedMs, aheadMs, isSure] of [
      [0, 0, false],
      [DAY_MS - 1, 0, false],
      [DAY_MS, 60 * DAY_MS, true],
    ] as const) {
      clock.passedMs = passedMs;
      time.tick();
      expect([time.agreedMs, time.isSure]).toEqual([NOON_MS + passedMs + aheadMs, isSure]);
    }
    clock.aheadMs = 0;
    time.tick();
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS + DAY_MS, false]);
  });

  it("is trusted after a month of downtime once the node has run for a day, in any number of starts", () => {
    const first = timeOf([1], [1], { trustedMs: NOON_MS - 30 * DAY_MS });
    first.clock.passedMs = DAY_MS / 2;
    first.time.tick();
    const { clock, time } = timeOf([1], [1], first.time);
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS - 29.5 * DAY_MS, false]);
    clock.passedMs = DAY_MS / 2;
    time.tick();
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS + DAY_MS / 2, true]);
  });

  it.each([365 * DAY_MS, 3650 * DAY_MS, -NOON_MS])("never trusts clocks that stay off by %i ms", (aheadMs) => {
    const { clock, time } = timeOf([1]);
    clock.aheadMs = aheadMs;
    for (let day = 0; day < 500; day++) {
      clock.passedMs = day * DAY_MS;
      time.tick();
      expect([time.agreedMs, time.isSure]).toEqual([NOON_MS + clock.passedMs, false]);
    }
    clock.aheadMs = 0;
    time.tick();
    expect(time.isSure).toBe(true);
  });

  it("is trusted a day after the clocks were set for the first time", () => {
    const { clock, time } = timeOf([1], [1], { trustedMs: DAY_MS });
    expect([time.nowMs, time.isSure]).toEqual([NOON_MS, false]);
    clock.passedMs = DAY_MS;
    time.tick();
    expect(time.isSure).toBe(true);
  });

  it.each([
    ["advanced by one peer", -365 * DAY_MS, true],
    ["moved back only by a majority", 365 * DAY_MS, false],
  ])("of a returning node is %s", (_, storedAheadMs, isOneEnough) => {
    const { time } = timeOf([1, 2, 3], [1, 2, 3], { trustedMs: NOON_MS + storedAheadMs });
    const report = { trustedMs: NOON_MS, isConfirmed: false };
    time.heard(2, NOON_MS, report);
    expect(time.isSure).toBe(isOneEnough);
    time.heard(3, NOON_MS, report);
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS, true]);
  });

  it("keeps ignoring a jump when it hears a peer for the first time", () => {
    const { clock, time, hear } = timeOf([1, 2, 3]);
    hear({ 2: 0 });
    clock.aheadMs = DAY_MS;
    hear({ 2: DAY_MS });
    hear({ 3: DAY_MS });
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS, false]);
  });

  it("follows the clocks immediately for `now()`, when they are set or the machine resumes", () => {
    const { clock, time } = timeOf([1]);
    for (const aheadMs of [8 * 3_600_000, -DAY_MS, 0]) {
      clock.aheadMs = aheadMs;
      time.tick();
      expect(time.nowMs).toBe(NOON_MS + aheadMs);
    }
  });
});

describe("a clock that is set forward", () => {
  it.each([2 * MINUTE_MS, HOUR_MS, 8 * HOUR_MS])("by %i ms is doubted for as long", (stepMs) => {
    const { clock, time } = timeOf([1]);
    clock.aheadMs = stepMs;
    time.tick();
    expect(time.doubt?.remainingMs).toBe(stepMs);
    clock.passedMs = stepMs - 1;
    time.tick();
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS + stepMs - 1, false]);
    clock.passedMs = stepMs;
    time.tick();
    expect([time.agreedMs, time.isSure]).toEqual([NOON_MS + 2 * stepMs, true]);
  });

  it("is doubted no longer if release 0.6.0 has stored a wait of a day", () => {
    const doubt = { clocksMs: NOON_MS, aheadMs: 120_000, isImpossible: false, mayBeDowntime: false };
    const { time } = timeOf([1], [1], { trustedMs: NOON_MS - 120_000, doubt: { ...doubt, remainingMs: DAY_MS } });
    expect(time.doubt?.remainingMs).toBe(120_000);
  });

  it("by a few seconds at a time, as a time server corrects a drift, is never doubted", () => {
    const { clock, time } = timeOf([1]);
    for (let hour = 1; hour <= 1000; hour++) {
      clock.passedMs = hour * HOUR_MS;
      clock.aheadMs = hour * 2000;
      time.tick();
      expect([time.agreedMs, time.isSure]).toEqual([clock.wallMs(), true]);
    }
  });

  it.each([
    [50_000, 1000],
    [50_000, MINUTE_MS],
    [2 * MINUTE_MS, 1000],
    [2 * MINUTE_MS, 5 * MINUTE_MS],
    [30 * MINUTE_MS, 10 * MINUTE_MS],
  ])("by %i ms every %i ms gains at most 15 minutes in a day", (stepMs, everyMs) => {
    const { clock, time } = timeOf([1]);
    const tickMs = Math.min(everyMs, 10_000);
    for (clock.passedMs = tickMs; clock.passedMs < 23 * HOUR_MS; clock.passedMs += tickMs) {
      clock.aheadMs = Math.floor(clock.passedMs / everyMs) * stepMs;
      time.tick();
    }
    expect(time.isSure).toBe(false);
    expect(time.agreedMs).toBeLessThanOrEqual(NOON_MS + clock.passedMs + 15 * MINUTE_MS);
  });

  it("in small steps on all nodes is not trusted by nodes that follow each other", () => {
    const nodes = [0, 20_000, 40_000].map((lagMs) => {
      const node = timeOf([1, 2, 3], [1, 2, 3], { trustedMs: NOON_MS - lagMs });
      node.clock.aheadMs = -lagMs;
      node.hear({ 2: -lagMs, 3: -lagMs });
      return node;
    });
    for (let second = 1; second <= 600; second++) {
      for (const { clock } of nodes) {
        clock.passedMs = second * 1000;
        clock.aheadMs = second * 5000;
      }
      for (const { clock, time } of nodes) {
        const peers = nodes.filter((peer) => peer.time !== time);
        for (const [i, peer] of peers.entries()) time.heard(i + 2, clock.wallMs(), peer.time.report);
        time.tick();
      }
    }
    for (const { time } of nodes) expect(time.agreedMs).toBeLessThan(NOON_MS + 12 * MINUTE_MS);
  });
});
