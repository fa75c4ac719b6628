import { expect, it } from "vitest";
import { currentShares, type GroupBudgets, type GroupShares } from "../../src/group/group-host.ts";

const MIB = 1024 * 1024;
const BUDGETS: GroupBudgets = {
  maxEntryBytes: 16 * MIB,
  memtableCloseBytes: 64 * MIB,
  memtableBudgetBytes: 512 * MIB,
  logCacheBytes: 24 * MIB,
  diskReserveBytes: 256 * MIB,
};

it("shrinks the shares of open groups after a split, so that all shares still fit the budget", () => {
  let groups = 3;
  const shares = currentShares(
    BUDGETS,
    () => groups,
    () => 0,
  );
  const all = (name: keyof GroupShares) => shares[name] * groups;
  // Before and after a split of 3 groups, on a node that has lost its neighbors, and with one group left.
  for (groups of [3, 12, 192, 1]) {
    expect(all("memtableLimitBytes"), `${groups} groups`).toBeLessThanOrEqual(BUDGETS.memtableBudgetBytes);
    expect(all("logMemoryBytes"), `${groups} groups`).toBeLessThanOrEqual(BUDGETS.logCacheBytes);
    expect(all("inflightBytes"), `${groups} groups`).toBeLessThanOrEqual(BUDGETS.maxEntryBytes * 2 + groups);
    expect(all("refusalGraceBytes"), `${groups} groups`).toBeLessThanOrEqual(BUDGETS.diskReserveBytes);
    expect(shares.memtableCloseBytes * 2).toBeLessThanOrEqual(shares.memtableLimitBytes);
  }
});

it("takes the memory of series from the memtables' budget, up to half of it", () => {
  let seriesBytes = 0;
  const shares = currentShares(
    BUDGETS,
    () => 4,
    () => seriesBytes,
  );
  const limitWith = (bytes: number) => {
    seriesBytes = bytes;
    return shares.memtableLimitBytes * 4;
  };
  expect([0, 100 * MIB, 400 * MIB, 0].map(limitWith)).toEqual([512 * MIB, 412 * MIB, 256 * MIB, 512 * MIB]);
});
