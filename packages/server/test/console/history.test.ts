import { expect, it } from "vitest";
import { ClusterHistory } from "../../src/console/history.ts";
import { Activity } from "../../src/monitoring/activity.ts";

const HOUR_MS = 3_600_000;

function startedNode() {
  let nowMs = 0;
  const activity = new Activity({ monotonicMs: () => nowMs });
  const pass = (ms: number) => {
    nowMs += ms;
    activity.tick(() => 7);
  };
  pass(0);
  return { activity, pass };
}

it("records the 99th percentile of a step to within 9%", () => {
  const { activity, pass } = startedNode();
  for (let ms = 1; ms <= 100; ms++) activity.wrote(2, ms === 100 ? 60_000 : ms);
  pass(10_400);
  const { ageMs, samples } = activity.history;
  expect({ ageMs, samples }).toEqual({ ageMs: 400, samples: [[200, 0, expect.any(Number), null, 7]] });
  expect(samples[0]?.[2]).toBeGreaterThanOrEqual(99);
  expect(samples[0]?.[2]).toBeLessThan(108);
});

it("keeps one hour, also after a long suspension", () => {
  const { activity, pass } = startedNode();
  activity.wrote(5, 1);
  pass(HOUR_MS);
  expect(activity.history.samples[0]?.[0]).toBe(5);
  pass(1000 * HOUR_MS);
  expect(activity.history.samples.map(([rows]) => rows)).toEqual(Array(360).fill(0));
});

const received = (endMs: number, ...rows: number[]) => ({
  endMs,
  samples: rows.map((count) => [count, 0, count, null, count] as const),
});
const ofNodes = (...histories: (ReturnType<typeof received> | undefined)[]) =>
  new Map(histories.map((history, i) => [i + 1, history]));

it("combines only the steps that all responding nodes have finished", () => {
  const report = new ClusterHistory().update(ofNodes(received(30_000, 10, 20, 30), received(22_000, 100, 200)), 31_000);
  expect(report.rowsPerSecond.slice(-3)).toEqual([null, 11, 22]);
  expect(report.writeLatencyMs.slice(-2)).toEqual([100, 200]);
  expect(report.diskFreeBytes.slice(-2)).toEqual([10, 20]);
  expect(report.ageMs).toBe(11_000);
});

it("keeps the past of a silent node for an hour", () => {
  const history = new ClusterHistory();
  history.update(ofNodes(received(10_000, 10), received(10_000, 100)), 10_000);
  const report = history.update(ofNodes(received(20_000, 10, 20), undefined), 20_000);
  expect(report.rowsPerSecond.slice(-2)).toEqual([11, 2]);
  expect(report.missingNodes).toEqual([2]);
  const later = history.update(ofNodes(received(10_000 + HOUR_MS), undefined), 10_000 + HOUR_MS);
  expect(later.rowsPerSecond.filter((rate) => rate !== null)).toEqual([2]);
});

it("counts a sample once although the network delay varies", () => {
  const history = new ClusterHistory();
  history.update(ofNodes(received(20_000), received(14_999, 100)), 21_000);
  const { rowsPerSecond } = history.update(ofNodes(received(20_000), received(15_001, 100)), 22_000);
  expect(rowsPerSecond.filter((rate) => rate !== null)).toEqual([10]);
});
