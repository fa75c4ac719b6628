import type { Clock, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { ProposalTable } from "../../src/group/proposal-table.ts";

const PROPOSAL = { kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0, payload: new Uint8Array(0) };

/** A table whose clock the test advances. */
function make() {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const counts = { timers: 0 };
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    setTimer: (delayMs, callback) => {
      counts.timers++;
      timers.set(callback, nowMs + delayMs);
      return { cancel: () => void timers.delete(callback) };
    },
  };
  const table = new ProposalTable(clock, "data(1,0)");
  const told: string[] = [];
  const draft = (name: string, timeoutMs: number) =>
    void table.draft(PROPOSAL, timeoutMs).then(
      () => told.push(name),
      ({ code }: RingtideError) => told.push(`${name} ${code}`),
    );
  const place = (first: number) => {
    for (const [i, one] of table.takeDrafts().entries()) table.add(first + i, 1, one);
  };
  const apply = (index: number) => table.applied({ ...PROPOSAL, index, term: 1 }, { ok: true, affected: 1 });
  /** Advances the clock, and returns the results that callers received meanwhile. */
  const passTo = async (ms: number) => {
    nowMs = ms;
    for (const [callback, atMs] of [...timers]) if (atMs <= ms && timers.delete(callback)) callback();
    await Promise.resolve();
    return told.splice(0);
  };
  return { table, counts, draft, place, apply, passTo };
}

it("sets one timer for many proposals that complete in time", async () => {
  const { counts, draft, place, apply, passTo } = make();
  for (let index = 1; index <= 50; index++) {
    draft("write", 1000);
    place(index);
    apply(index);
    expect(await passTo(index)).toEqual(["write"]);
  }
  expect(await passTo(2000)).toEqual([]);
  expect(counts.timers).toBe(1);
});

it("lets each proposal time out at its own time, whether it is in the log or not", async () => {
  const { draft, place, apply, passTo } = make();
  draft("answered", 50);
  draft("long", 300);
  place(1);
  apply(1);
  draft("short", 20);
  draft("middle", 100);
  expect(await passTo(19)).toEqual(["answered"]);
  expect(await passTo(20)).toEqual(["short WRITE_TIMEOUT"]);
  expect(await passTo(99)).toEqual([]);
  expect(await passTo(100)).toEqual(["middle WRITE_TIMEOUT"]);
  expect(await passTo(299)).toEqual([]);
  expect(await passTo(300)).toEqual(["long WRITE_TIMEOUT"]);
});

it("keeps the timeout of a draft when leadership is lost", async () => {
  const { table, draft, place, passTo } = make();
  draft("placed", 10);
  place(1);
  draft("draft", 100);
  table.leadershipLost(2);
  expect(await passTo(10)).toEqual(["placed LEADERSHIP_LOST"]);
  expect(await passTo(100)).toEqual(["draft WRITE_TIMEOUT"]);
});

it("does not scan for timeouts in every millisecond in which one is due", async () => {
  const { counts, draft, passTo } = make();
  for (let timeoutMs = 1; timeoutMs <= 200; timeoutMs++) draft("write", timeoutMs);
  const told: string[] = [];
  for (let ms = 1; ms <= 220; ms++) told.push(...(await passTo(ms)));
  expect(told).toHaveLength(200);
  expect(counts.timers).toBeLessThan(20);
});
