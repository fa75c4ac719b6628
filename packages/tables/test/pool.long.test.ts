import { nullLogger } from "@ringtide/common";
import { expect, onTestFinished, test } from "vitest";
import { Child } from "../src/processes/child.ts";
import { Pool } from "../src/processes/pool.ts";

/** An engine that gets no options, so it only waits. */
function start(): Child {
  const program = new URL("../src/engine/main.ts", import.meta.url);
  return new Child({ name: "", program, nodeFlags: [], maxBytes: 2 ** 30, outOfMemoryMessage: "", logger: nullLogger });
}

test("unread results get the spare processes before one of them is canceled", async () => {
  const pool = new Pool({ maxProcesses: 1, spareProcesses: 1, idleMs: 60_000, startDelayMs: 0, stalledMs: 0 });
  onTestFinished(() => pool.close());
  const { signal } = new AbortController();
  const canceled: Child[] = [];
  const leaveUnread = (child: Child): void => {
    const resume = pool.pause(() => {
      resume();
      canceled.push(child);
      queueMicrotask(() => pool.release(child));
    });
  };

  // A process that is only busy is waited for.
  const first = await pool.acquire("ann", start, signal);
  const waiting = pool.acquire("bob", start, signal);
  expect(pool.has("bob")).toBe(false);

  leaveUnread(first);
  const second = await waiting;
  expect(canceled).toEqual([]);

  leaveUnread(second);
  expect(await pool.acquire("ann", start, signal)).toBe(first);
  expect(canceled).toEqual([first]);
});

test("a spare process ends when no statement stalls any more", async () => {
  const pool = new Pool({ maxProcesses: 1, spareProcesses: 1, idleMs: 60_000, startDelayMs: 0, stalledMs: 0 });
  onTestFinished(() => pool.close());
  const { signal } = new AbortController();
  const first = await pool.acquire("ann", start, signal);
  const resume = pool.pause(() => undefined);
  const spare = await pool.acquire("bob", start, signal);
  resume();
  pool.release(spare);
  pool.release(first);
  expect([pool.has("ann"), pool.has("bob")]).toEqual([true, false]);
});
