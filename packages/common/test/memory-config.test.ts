import { loadConfig, memoryShares } from "@ringtide/common";
import { expect, it } from "vitest";

const MIB = 2 ** 20;

function configOf(flags: Record<string, number>, totalMib = 65_536, heapMib = 4096) {
  return loadConfig({
    clusterText: "",
    engineText: "",
    clusterFile: "c.properties",
    engineFile: "e.properties",
    flags: Object.fromEntries(Object.entries(flags).map(([key, value]) => [key, String(value)])),
    machine: { totalBytes: totalMib * MIB, heapLimitBytes: heapMib * MIB },
  }).config;
}

it("derives the default budget from the memory of the machine and the heap limit", () => {
  const budgetMib = (totalMib: number, heapMib?: number) => configOf({}, totalMib, heapMib).memoryBudgetBytes / MIB;
  expect([200, 512, 1024, 2048, 65_536].map((totalMib) => budgetMib(totalMib))).toEqual([64, 128, 384, 896, 1024]);
  expect(budgetMib(65_536, 300)).toBe(300);
});

it.each([64, 128, 213, 214, 1024, 16_384])("a budget of %i MiB needs no other key, and its parts fit in it", (mib) => {
  const config = configOf({ memory_budget_bytes: mib * MIB });
  const shares = memoryShares(config);
  const sizes: number[] = Object.values(shares);
  expect(Math.min(...sizes, config.queryMemoryBytes, config.insertWindowBytes)).toBeGreaterThanOrEqual(2 * MIB);
  expect(sizes.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(mib * MIB);
  expect(config.queryMemoryBytes).toBeLessThanOrEqual(shares.queryBytes);
});

it("keeps the query limit of 64 MiB with every budget that holds it", () => {
  for (const mib of [214, 1024, 16_384])
    expect(configOf({ memory_budget_bytes: mib * MIB }).queryMemoryBytes).toBe(64 * MIB);
});

it.each([200, 512, 680])("keeps the query limit of 0.4.0 by default on a machine with %i MiB", (totalMib) => {
  const config = configOf({}, totalMib);
  expect(config.queryMemoryBytes).toBe(64 * MIB);
  expect(memoryShares(config).queryBytes).toBeGreaterThanOrEqual(64 * MIB);
});

it("keeps explicit settings, also on a small machine", () => {
  const flags = { memory_budget_bytes: 1024 * MIB, query_memory_bytes: 200 * MIB, insert_window_bytes: 99 * MIB };
  expect(configOf(flags, 512, 256)).toMatchObject({
    memoryBudgetBytes: 1024 * MIB,
    queryMemoryBytes: 200 * MIB,
    insertWindowBytes: 99 * MIB,
  });
});

it("raises the default budget until it holds an explicit query limit, up to 1 GiB", () => {
  const config = configOf({ query_memory_bytes: 64 * MIB }, 512);
  expect(config.queryMemoryBytes).toBe(64 * MIB);
  expect(config.memoryBudgetBytes).toBeLessThan(214 * MIB);
  expect(() => configOf({ query_memory_bytes: 400 * MIB })).toThrow(/query_memory_bytes .* is above/);
});

it("rejects a budget that is too small, or that contradicts an explicit query limit", () => {
  expect(() => configOf({ memory_budget_bytes: MIB })).toThrow(/expected 0, or an integer of at least 67108864/);
  expect(() => configOf({ memory_budget_bytes: 128 * MIB, query_memory_bytes: 64 * MIB })).toThrow(
    /query_memory_bytes .* is above/,
  );
});
