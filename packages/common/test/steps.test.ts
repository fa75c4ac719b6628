import { expect, it } from "vitest";
import {
  DrivenStream,
  deferred,
  drive,
  flatMapped,
  itemsOf,
  poll,
  type Steps,
  type Stream,
  waitFor,
} from "../src/index.ts";

function pacerOf(pace: () => Promise<void>) {
  return { isDue: true, pace };
}

it("steps that need not wait give their result without a promise", () => {
  function* sum(): Steps<number> {
    yield;
    return (yield* waitFor(1)) + (yield* waitFor(2));
  }
  expect(drive(sum())).toBe(3);
});

it("the outcome of a promise reaches the step that waits for it", async () => {
  function* inner(): Steps<string> {
    try {
      return yield* waitFor(Promise.reject(new Error("refused")));
    } catch (error) {
      return `${(error as Error).message} ${yield* waitFor(Promise.resolve("once"))}`;
    }
  }
  function* outer(): Steps<string> {
    return yield* inner();
  }
  expect(await drive(outer())).toBe("refused once");
});

it("endless synchronous work ends when its pacer throws, and cleans up", async () => {
  const events: string[] = [];
  function* endless(): Stream<number> {
    try {
      for (;;) yield;
    } finally {
      events.push(yield* waitFor(Promise.resolve("closed")));
    }
  }
  const killed = new Error("killed");
  const pacer = pacerOf(() => (events.push("pause") < 3 ? Promise.resolve() : Promise.reject(killed)));
  await expect(new DrivenStream(endless(), pacer).next()).rejects.toBe(killed);
  expect(events).toEqual(["pause", "pause", "pause", "closed"]);
});

it("ready items pass through several streams without a promise", () => {
  function* numbers(): Stream<number> {
    yield 1;
    yield 2;
  }
  const doubled = new DrivenStream(flatMapped(new DrivenStream(numbers()), (one) => [one, one * 10]));
  expect(Array.from({ length: 5 }, () => poll(doubled))).toEqual([
    ...[1, 10, 2, 20].map((value) => ({ done: false, value })),
    { done: true, value: undefined },
  ]);
});

it("calls take effect in their order, and closing waits until an async input has closed", async () => {
  const events: string[] = [];
  const ready = deferred<void>();
  async function* input(): AsyncGenerator<number> {
    try {
      await ready.promise;
      yield* [1, 2, 3];
    } finally {
      await new Promise((resolve) => setImmediate(resolve));
      events.push("input");
    }
  }
  function* outer(): Stream<number> {
    try {
      yield* itemsOf(input());
      events.push("continued after it was closed");
    } finally {
      events.push("outer");
    }
  }
  const stream = new DrivenStream(outer());
  const calls = [stream.next(), stream.next(), stream.return(), stream.next()];
  ready.resolve();
  expect((await Promise.all(calls)).map(({ value }) => value)).toEqual([1, 2, undefined, undefined]);
  expect(events).toEqual(["input", "outer"]);
});

it.each([false, true])("a stream may close itself while it runs, if it has waited: %s", async (waits) => {
  let closing: Promise<unknown> | undefined;
  function* items(): Stream<number> {
    if (waits) yield Promise.resolve();
    closing = stream.return();
    yield 1;
    yield 2;
  }
  const stream = new DrivenStream(items());
  expect((await stream.next()).value).toBe(1);
  await closing;
  expect((await stream.next()).done).toBe(true);
});
