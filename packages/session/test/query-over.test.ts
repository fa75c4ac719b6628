import { type Clock, RingtideError, type Timer } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { QueryTime, RowsInTurns } from "../src/queries.ts";

it("rows that arrive after a query was abandoned start no timer, which would keep the query in memory for minutes", () => {
  const timers = new Set<Timer>();
  const clock: Clock = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    endOfTurn: queueMicrotask,
    nextTurn: queueMicrotask,
    shouldYield: () => false,
    setTimer: () => {
      const timer = { cancel: () => void timers.delete(timer) };
      timers.add(timer);
      return timer;
    },
  };
  const time = new QueryTime({ clock, timeoutMs: 100, unreadMs: 1000, isCrowded: () => false, end: () => undefined });
  expect(timers.size).toBe(1);
  time.over();
  time.rest();
  expect(timers.size).toBe(0);
});

it("a query whose user loses access releases its resources, even if its client does nothing more", async () => {
  const ended: string[] = [];
  const batches = (async function* () {
    try {
      for (;;) yield { rows: 0, times: undefined, columns: [] };
    } finally {
      ended.push("rows");
    }
  })();
  const turns = {
    clock: systemClock,
    gate: { tryResume: () => true, rest: () => undefined },
    time: { work: () => undefined, rest: () => undefined },
    signal: new AbortController().signal,
    finish: () => ended.push("query"),
    check: () => {
      throw new RingtideError("NO_PERMISSION", "revoked");
    },
    failure: (error: unknown) => error,
  };
  const rows = new RowsInTurns({ batches, bufferedBytes: () => 0 } as never, turns as never);
  await expect(rows.next()).rejects.toMatchObject({ code: "NO_PERMISSION" });
  expect(ended).toEqual(["query", "rows"]);
});
