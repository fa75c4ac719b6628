import { type Clock, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { type Entry, EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { Applier } from "../../src/group/applier.ts";

/** An event loop that the test steps through. Each iteration has time for one entry. */
class Turns {
  readonly #due: (() => void)[] = [];
  readonly clock: Clock = {
    ...systemClock,
    nextTurn: (callback) => void this.#due.push(callback),
    shouldYield: () => true,
  };

  next(): void {
    for (const callback of this.#due.splice(0)) callback();
  }
}

function make() {
  const turns = new Turns();
  const seen: number[] = [];
  const failures: RingtideError[] = [];
  const memory = { isFull: false };
  const applier = new Applier(
    {
      name: "data(1,0)",
      machine: {
        apply: ({ index }) => {
          if (index === 13) throw new Error("unlucky");
          seen.push(index);
          return { ok: true, affected: 1 };
        },
      },
      clock: turns.clock,
      mustWait: () => memory.isFull,
      onOutcome: () => undefined,
      onApplied: () => undefined,
      onFailure: (error) => failures.push(error),
    },
    0,
  );
  return { turns, seen, failures, memory, applier };
}

function entries(from: number, through: number): Entry[] {
  return Array.from({ length: through - from + 1 }, (_, i) => ({
    index: from + i,
    term: 1,
    kind: EntryKind.PHYSICAL_PLAN,
    session: 0,
    sequence: 0,
    payload: new Uint8Array(0),
  }));
}

const never = new AbortController().signal;

it("yields to other work between slow entries, and keeps their order", () => {
  const { turns, seen, applier } = make();
  applier.enqueue(entries(1, 2));
  expect(seen).toEqual([1]);
  applier.enqueue(entries(3, 3));
  expect(seen).toEqual([1]);
  turns.next();
  expect(applier.applied).toBe(2);
  turns.next();
  turns.next();
  expect(seen).toEqual([1, 2, 3]);
});

it("resolves a wait for an index when the entry is applied, not when it is queued", async () => {
  const { turns, applier } = make();
  const told: number[] = [];
  applier.enqueue(entries(1, 3));
  const waits = [1, 3].map((index) => applier.whenApplied(index, never).then(() => told.push(index)));
  await waits[0];
  expect(told).toEqual([1]);
  turns.next();
  turns.next();
  await Promise.all(waits);
  expect(told).toEqual([1, 3]);
});

it("applies nothing while it must wait, and continues when `proceed` is called afterwards", () => {
  const { turns, seen, memory, applier } = make();
  applier.enqueue(entries(1, 3));
  memory.isFull = true;
  turns.next();
  applier.enqueue(entries(4, 4));
  applier.proceed();
  turns.next();
  expect(seen).toEqual([1]);
  memory.isFull = false;
  applier.proceed();
  turns.next();
  turns.next();
  expect(seen).toEqual([1, 2, 3, 4]);
});

it("drops queued entries when its state is replaced", () => {
  const { turns, seen, applier } = make();
  applier.enqueue(entries(1, 3));
  applier.reset(7);
  turns.next();
  expect(seen).toEqual([1]);
  expect(applier.applied).toBe(7);
  applier.enqueue(entries(8, 8));
  expect(seen).toEqual([1, 8]);
});

it("stops at an entry that cannot be applied, and names its index", () => {
  const { turns, seen, failures, applier } = make();
  applier.enqueue(entries(12, 14));
  turns.next();
  turns.next();
  expect(seen).toEqual([12]);
  expect(failures.map(({ code, message }) => [code, message])).toEqual([
    ["GROUP_STOPPED", "data(1,0) cannot apply entry 13: unlucky"],
  ]);
});

it("rejects waiting callers when it stops", async () => {
  const { applier } = make();
  const waiting = applier.whenApplied(5, never);
  applier.stop(new RingtideError("SHUTTING_DOWN", "the node ends"));
  await expect(waiting).rejects.toThrow("the node ends");
});
