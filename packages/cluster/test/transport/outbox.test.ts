import { type Clock, type MessageStream, nullLogger, utf8Bytes, utf8Text } from "@ringtide/common";
import { expect, it } from "vitest";
import { Outbox } from "../../src/transport/outbox.ts";

/** A clock that only the test advances. */
class HandClock implements Clock {
  #nowMs = 0;
  #timers: { readonly dueMs: number; readonly callback: () => void }[] = [];
  monotonicMs = () => this.#nowMs;
  wallMs = () => this.#nowMs;
  nextTurn = (callback: () => void) => queueMicrotask(callback);
  endOfTurn = (callback: () => void) => queueMicrotask(callback);
  shouldYield = () => false;
  setTimer(delayMs: number, callback: () => void) {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer);
      },
    };
  }
  advance(ms: number): void {
    this.#nowMs += ms;
    const due = this.#timers.filter(({ dueMs }) => dueMs <= this.#nowMs);
    this.#timers = this.#timers.filter(({ dueMs }) => dueMs > this.#nowMs);
    for (const { callback } of due) callback();
  }
}

/** Streams that accept everything, and break on the test's command. */
class Streams {
  opened = 0;
  /** Written bytes that the peer has not received yet. */
  queuedBytes = 0;
  isFull = false;
  readonly written: string[] = [];
  break: () => void = () => undefined;
  open = (): MessageStream => {
    this.opened++;
    const queuedBytes = () => this.queuedBytes;
    return {
      write: (message) => {
        this.written.push(utf8Text(message));
        return !this.isFull;
      },
      drained: () => (this.isFull ? new Promise(() => undefined) : Promise.resolve()),
      get queuedBytes() {
        return queuedBytes();
      },
      onMessage: () => undefined,
      onClose: (handler) => {
        this.break = () => handler(new Error("broken"));
      },
      close: () => undefined,
      pause: () => undefined,
    };
  };
}

function outboxOf(streams: Streams, clock: Clock, onRefusal: (item: string) => void): Outbox<string> {
  return new Outbox<string>({
    open: streams.open,
    encode: (items) => utf8Bytes(items.join()),
    sizeOf: (item) => item.length,
    groupOf: (item) => Number(/\d/.exec(item)?.[0] ?? 0),
    mayWait: (item) => item.startsWith("late"),
    maxBatchBytes: 100,
    maxQueuedBytes: 1000,
    onLoss: () => undefined,
    onRefusal,
    clock,
    logger: nullLogger,
  });
}

it("rejects items that do not fit in its queue and delivers the rest, so that each retry makes progress", async () => {
  const streams = new Streams();
  const refused: string[] = [];
  const outbox = outboxOf(streams, new HandClock(), (item) => refused.push(item));
  const large = "l".repeat(1200);
  for (const item of ["first", large, "last"]) outbox.send(item);
  await Promise.resolve();
  expect([refused, streams.written]).toEqual([["last"], ["first", large]]);
  outbox.send("last");
  await Promise.resolve();
  expect(streams.written).toEqual(["first", large, "last"]);
  outbox.close();
});

it("delays items that are not urgent for 10 ms, or until an urgent one arrives", async () => {
  const streams = new Streams();
  const clock = new HandClock();
  const outbox = outboxOf(streams, clock, () => undefined);
  const writtenAfter = async (ms: number) => {
    clock.advance(ms);
    await Promise.resolve();
    return streams.written.splice(0);
  };
  outbox.send("late 1");
  expect(await writtenAfter(9)).toEqual([]);
  outbox.send("late 2");
  expect(outbox.isSending(1), "a follower that hangs must not seem to have a slow link").toBe(false);
  expect(await writtenAfter(1)).toEqual(["late 1,late 2"]);
  for (const item of ["late 3", "now"]) outbox.send(item);
  expect(await writtenAfter(0)).toEqual(["late 3,now"]);
  outbox.send("late 4");
  streams.break();
  await writtenAfter(1000);
  outbox.send("late 5");
  expect(await writtenAfter(10)).toEqual(["late 5"]);
  outbox.close();
});

it("tracks per group whether its messages were sent, whatever other groups send", async () => {
  const streams = new Streams();
  const outbox = outboxOf(streams, new HandClock(), () => undefined);
  const sending = () => [1, 2].filter((group) => outbox.isSending(group));
  outbox.send("of 1");
  expect(sending()).toEqual([1]);
  streams.queuedBytes = 4;
  await Promise.resolve();
  expect(sending()).toEqual([1]);
  outbox.send("of 2");
  await Promise.resolve();
  streams.queuedBytes = 8;
  expect(sending()).toEqual([1, 2]);
  streams.queuedBytes = 4;
  expect(sending()).toEqual([2]);
  outbox.send("2 again");
  streams.queuedBytes = 0;
  expect(sending()).toEqual([2]);
  await Promise.resolve();
  expect(sending()).toEqual([]);
  // Group 1 has sent one message. Its second one waits behind a long message of group 2.
  for (const item of ["1", "2".repeat(200), "1 once more"]) outbox.send(item);
  streams.isFull = true;
  await Promise.resolve();
  expect(streams.written.at(-1)).toBe("1");
  expect(sending()).toEqual([1, 2]);
  streams.break();
  streams.queuedBytes = 0;
  expect(sending()).toEqual([]);
  outbox.close();
});

it("backs off after each break, and resets the backoff after a long-lived stream", async () => {
  const clock = new HandClock();
  const streams = new Streams();
  const outbox = outboxOf(streams, clock, () => undefined);
  /** Sends every 10 ms until a stream is opened. Returns how long that took. */
  const pauseMs = async () => {
    const before = streams.opened;
    for (let waitedMs = 0; ; waitedMs += 10) {
      outbox.send("x");
      await Promise.resolve();
      if (streams.opened > before) return waitedMs;
      clock.advance(10);
    }
  };
  await pauseMs();
  const pauses: number[] = [];
  for (let i = 0; i < 7; i++) {
    streams.break();
    pauses.push(await pauseMs());
  }
  expect(pauses).toEqual([50, 100, 200, 400, 800, 1000, 1000]);
  clock.advance(60_000);
  streams.break();
  expect(await pauseMs()).toBe(50);
  outbox.close();
});

it("backs off from a peer that is down, and ends the wait when the peer calls", async () => {
  const clock = new HandClock();
  const streams = new Streams();
  const outbox = outboxOf(streams, clock, () => undefined);
  const tryOnce = async () => {
    outbox.send("one");
    await Promise.resolve();
    return streams.opened;
  };
  expect(await tryOnce()).toBe(1);
  for (const [i, pauseMs] of [50, 100, 200, 400].entries()) {
    streams.break();
    clock.advance(pauseMs - 1);
    expect(await tryOnce()).toBe(i + 1);
    clock.advance(1);
    expect(await tryOnce()).toBe(i + 2);
  }
  streams.break();
  outbox.peerIsThere();
  expect(await tryOnce()).toBe(6);
});
