import type { Extent } from "@ringtide/engine";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { chooseWaiting } from "../src/ahead-choice.ts";

const rows = (device: string, from: number, to: number): Extent => ({ device, from: BigInt(from), to: BigInt(to) });
const deletion = (device: string, to: number): Extent => ({ device, from: MIN_TIME, to: BigInt(to) });
const series = (device: string): Extent => ({ device, from: MAX_TIME, to: MIN_TIME });

async function* each(extents: readonly Extent[]) {
  yield* extents;
}

async function waiting(news: readonly Extent[], backlog: readonly Extent[], before: readonly string[] = []) {
  const known = new Map(before.map((device) => [device, 3]));
  const chosen = await chooseWaiting({ news: each(news), backlog: each(backlog), before: known, since: 9 });
  return Object.fromEntries(chosen ?? []);
}

it("sends a device ahead while all its new rows are later than its backlog", async () => {
  const backlog = [rows("late", 5, 20), rows("d", 1, 9), rows("late", 1, 3), series("new")];
  const news = [rows("d", 10, 12), rows("late", 30, 40), rows("late", 20, 21), rows("other", 1, 2), rows("new", 1, 2)];
  expect(await waiting(news, backlog)).toEqual({ late: 9 });
});

it("makes a device with a deletion wait, and keeps it waiting", async () => {
  expect(await waiting([deletion("d", 5), rows("d", 10, 12)], [])).toEqual({ d: 9 });
  expect(await waiting([rows("d", 10, 12), rows("e", 10, 12)], [deletion("d", 10), deletion("e", 9)])).toEqual({
    d: 9,
  });
  // A series may have been recreated with another type.
  expect(await waiting([series("d")], [{ device: "d", from: MIN_TIME, to: MAX_TIME }])).toEqual({ d: 9 });
  expect(await waiting([rows("d", 10, 12)], [], ["d", "e"])).toEqual({ d: 3, e: 3 });
});
