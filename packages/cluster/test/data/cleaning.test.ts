import { expect, it } from "vitest";
import type { DiskLevel } from "../../src/base/liveness-report.ts";
import { Cleaning } from "../../src/data/cleaning.ts";

function make(isSplitting: boolean) {
  const now = { ms: 1000 };
  const metaState = { isSplitting };
  const disk: { level: DiskLevel } = { level: 0 };
  const cleaning = new Cleaning({ metaState, clock: { monotonicMs: () => now.ms }, diskWatch: disk });
  return { now, metaState, disk, cleaning };
}

it("cleans files some time after the last group has split", () => {
  const { now, metaState, cleaning } = make(true);
  for (let i = 0; i < 10; i++, now.ms += 1000) expect(cleaning.due([7])).toEqual([]);
  metaState.isSplitting = false;
  expect(cleaning.due([7])).toEqual([]);
  now.ms += 1000;
  expect(cleaning.due([7, 8])).toEqual([7, 8]);
});

it("gives clients time when the last group has just split", () => {
  const { now, cleaning } = make(false);
  expect(cleaning.due([7])).toEqual([]);
  now.ms += 2000;
  expect(cleaning.due([7])).toEqual([7]);
  expect(cleaning.due([])).toEqual([]);
});

it("does not wait forever for a group that cannot split, and not at all on a nearly full disk", () => {
  const { now, disk, cleaning } = make(true);
  expect(cleaning.due([7])).toEqual([]);
  disk.level = 1;
  expect(cleaning.due([7])).toEqual([7]);
  disk.level = 0;
  expect(cleaning.due([7])).toEqual([]);
  now.ms += 60_000;
  expect(cleaning.due([7])).toEqual([7]);
});
