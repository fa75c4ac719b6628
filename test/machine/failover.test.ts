import { amount, checksSpeed } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { type HeldFault, SLOW_SYNC_MS } from "../robustness/support/failover/faults.ts";
import { measureClusters } from "../robustness/support/failover/launch.ts";
import { type ClusterReport, missedTargets, printReport, timingsOf } from "../robustness/support/failover/report.ts";

/** A slow leader hands over within 20 s, so only the full length shows that the latency returns to normal. */
const HOLD_MS = amount(12_000, 25_000);

const CASES: readonly { readonly nodes: "3" | "4"; readonly faults: readonly HeldFault[] }[] = [
  { nodes: "3", faults: ["slow", "link", "pause"] },
  { nodes: "4", faults: ["hang", "one-way", "drop"] },
];

it.runIf(canTest("writes during lasting faults", "failover")).each(CASES)(
  "$nodes nodes serve every protocol during the faults $faults, and lose no row",
  async ({ nodes, faults }) => {
    const [report] = (await measureClusters([nodes], { faults, holdMs: HOLD_MS, afterMs: 0 })) as [ClusterReport];
    printReport(report);
    expect(report.problem).toBeUndefined();
    expect(report.faults.map(({ name }) => name)).toEqual(faults);
    for (const { name, stall, acknowledgedRows, lostRows } of report.faults) {
      expect(stall.worstMs, `${name} had no effect`).toBeGreaterThanOrEqual(SLOW_SYNC_MS);
      expect(stall.worstMs, `${name} stopped ${stall.worstCaller}`).toBeLessThan(0.9 * HOLD_MS);
      expect(acknowledgedRows, name).toBeGreaterThan(0);
      expect(lostRows, name).toBe(0);
    }
    if (checksSpeed) expect(missedTargets(report)).toEqual([]);
  },
);

it("the report shows a caller that is stuck for the whole fault, even if the median caller is not", () => {
  const steady = Array.from({ length: 80 }, (_, second) => ({ fromMs: second * 1000, toMs: second * 1000 + 5 }));
  const stuck = [...steady.slice(0, 10), { fromMs: 10_000, toMs: 72_000 }];
  const callers = [steady, stuck, steady].map((waits, i) => ({ name: `caller ${i}`, waits }));
  expect(timingsOf(callers, { baselineMs: 0, faultMs: 10_000, healedMs: 70_000, endMs: 80_000 })).toMatchObject({
    stall: { medianMs: 5, worstMs: 60_000, worstCaller: "caller 1" },
    stallAfter: { medianMs: 5, worstMs: 2000 },
    stillSlow: ["caller 1 (5 ms, then 60000 ms)"],
  });
});
