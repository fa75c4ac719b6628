import { BeatBatch, decodeMessage, encodeMessage, type Init } from "@ringtide/proto";
import fc from "fast-check";
import { expect, it } from "vitest";
import { rejectedTenants, rejectingNode } from "../../src/health/node-series.ts";
import { livenessFromWire, livenessToWire } from "../../src/transport/liveness-wire.ts";

const MAX_SERIES = 1000;

function reportOf(counts: ReadonlyMap<string, number>) {
  const total = counts.values().reduce((sum, series) => sum + series, 0);
  return total < MAX_SERIES ? undefined : rejectedTenants(counts, total, MAX_SERIES);
}

/** Adds series to a tenant until it is rejected, at most `wanted`. */
function grow(counts: Map<string, number>, tenant: string, wanted = Number.POSITIVE_INFINITY): number {
  for (let added = 0; ; added++) {
    const report = reportOf(counts);
    if (added === wanted || (report && rejectingNode([{ node: 1, ...report }], `${tenant}.d`))) return added;
    counts.set(tenant, (counts.get(tenant) ?? 0) + 1);
  }
}

it("a lone tenant stops at max_series, and no later one takes the whole reserve", () => {
  const counts = new Map<string, number>();
  expect(["a", "b", "c", "d"].map((name) => grow(counts, `root.${name}`))).toEqual([MAX_SERIES, 91, 9, 0]);
});

it("a write that went beyond the limit leaves the reserve to the others", () => {
  expect(grow(new Map([["root.a", 3 * MAX_SERIES]]), "root.b")).toBe(91);
});

it("all tenants together stay within 110% of max_series, and a report names at most 16", () => {
  fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 30, maxLength: 60 }), (wishes) => {
      const counts = new Map<string, number>();
      const total = wishes.reduce((sum, wanted, i) => sum + grow(counts, `root.t${i}`, wanted), 0);
      expect(total).toBeLessThanOrEqual(1.1 * MAX_SERIES);
      expect(reportOf(counts)?.tenants.length ?? 0).toBeLessThanOrEqual(16);
      if (reportOf(counts)?.acceptsOthers === false) expect(total).toBeGreaterThan(1.093 * MAX_SERIES);
    }),
    { numRuns: 20 },
  );
  const many = new Map(Array.from({ length: 22 }, (_, i) => [`root.t${i}`, 50]));
  expect(reportOf(many)).toMatchObject({ acceptsOthers: false, tenants: { length: 16 } });
});

const received = (batch: Init<BeatBatch>) =>
  livenessFromWire(decodeMessage(BeatBatch, encodeMessage(BeatBatch, batch), "heartbeat"));

it("a heartbeat of release 0.6.0 rejects all tenants, and a current one keeps the field that it reads", () => {
  const old = received({ reachedMaxSeries: 12 });
  expect(old.seriesLimit).toEqual({ maxSeries: 12, tenants: [], acceptsOthers: false });
  const seriesLimit = { maxSeries: 12, tenants: [{ tenant: "root.a", series: 12 }], acceptsOthers: true };
  const diskTenant = { tenant: "root.b", bytes: 2 ** 40 };
  const batch = livenessToWire({ ...old, seriesLimit, diskTenant });
  expect(batch.reachedMaxSeries).toBe(12);
  expect(received(batch)).toMatchObject({ seriesLimit, diskTenant });
});
