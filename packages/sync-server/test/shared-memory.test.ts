import { expect, it } from "vitest";
import { SharedMemory } from "../src/shared-memory.ts";

/** Runs all pending continuations. */
const settle = () => new Promise((resolve) => setImmediate(resolve));

const { signal } = new AbortController();

it("grants memory in FIFO order, within the limit", async () => {
  const memory = new SharedMemory(100);
  const order: string[] = [];
  const take = (name: string, bytes: number) => void memory.take(bytes, signal).then(() => order.push(name));
  take("a", 60);
  take("b", 50);
  take("c", 10); // it would fit, but b was first
  await settle();
  expect(order).toEqual(["a"]);
  memory.give(60);
  await settle();
  expect(order).toEqual(["a", "b", "c"]);
  expect(memory.usedBytes).toBe(60);
});

it("grants more than the limit only to a sole holder", async () => {
  const memory = new SharedMemory(100);
  await memory.take(10, signal);
  let has = false;
  void memory.take(500, signal).then(() => {
    has = true;
  });
  await settle();
  expect(has).toBe(false);
  memory.give(10);
  await settle();
  expect([has, memory.usedBytes]).toEqual([true, 500]);
  memory.give(500);
  expect(memory.usedBytes).toBe(0);
});

it("does not wait for aborted requests", async () => {
  const memory = new SharedMemory(100);
  await memory.take(90, signal);
  const gone = new AbortController();
  const first = memory.take(50, gone.signal);
  const second = memory.take(10, signal);
  gone.abort(new Error("gone"));
  await expect(first).rejects.toThrow("gone");
  await second;
  expect(memory.usedBytes).toBe(100);
});
