import { afterAll, beforeAll, expect, it } from "vitest";
import { Cluster } from "../../robustness/support/cluster.ts";
import { rowRun } from "../../robustness/support/row-run.ts";

/** The goal is 3 s. The limit is generous because test machines are shared. */
const PAUSE_BOUND_MS = 15_000;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start({ program: "server" });
});
afterAll(() => cluster?.end());

it("the row writer loses no row while nodes are killed", async () => {
  const result = await rowRun(cluster, { runMs: 5000, devices: 50, sensors: 10 });
  const { kills, writtenRows, foundRows, longestPauseMs } = result;
  console.log(`${kills} kills; rows written ${writtenRows}, found ${foundRows}; longest pause ${longestPauseMs} ms`);
  expect(result).toMatchObject({ failedRows: 0, unknownRows: 0, foundRows: writtenRows, examples: [] });
  expect(writtenRows).toBeGreaterThan(100);
  expect(kills).toBeGreaterThan(0);
  expect(longestPauseMs).toBeLessThan(PAUSE_BOUND_MS);
});
