import { expect, it } from "vitest";
import { deferred, forEachConcurrently } from "../src/index.ts";

it("limits concurrency, starts nothing after a failure, and waits for running calls", async () => {
  const slow = deferred<void>();
  const events: string[] = [];
  const done = forEachConcurrently([1, 2, 3, 4], 2, async (item) => {
    events.push(`start ${item}`);
    if (item === 1) await slow.promise;
    if (item === 3) throw new Error("third");
  }).catch((error: Error) => events.push(error.message));
  await new Promise(setImmediate);
  expect(events).toEqual(["start 1", "start 2", "start 3"]);
  slow.resolve();
  await done;
  expect(events).toEqual(["start 1", "start 2", "start 3", "third"]);
});
