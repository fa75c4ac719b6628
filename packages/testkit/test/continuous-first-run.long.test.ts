import { describe, expect, it } from "vitest";
import { EPOCH_MS } from "../src/index.ts";
import { running, summing } from "./support/continuous.ts";

const MINUTE = 60_000;
const START = EPOCH_MS - 10 * MINUTE;

describe.each([
  ["a deletion of all rows", "DELETE FROM root.raw.d.v"],
  ["a deletion of the oldest rows", `DELETE FROM root.raw.d.v WHERE time < ${START + 5 * MINUTE}`],
  ["a dropped series", "DROP TIMESERIES root.raw.d.v"],
])("the first run of a query after %s", (_, removal) => {
  /** Each of the ten minutes has 30 rows, which are written again after the removal. */
  async function resultsOfFirstRun(
    stored: readonly number[],
  ): Promise<{ values: readonly number[]; warning: unknown }> {
    const at = await running();
    await at.fill("root.raw.d", START, 300, 2000);
    await at.sql(summing("reader", "raw", "1h"));
    await at.cluster.run(12_000);
    await at.sql(removal);
    await at.fill("root.raw.d", START, 300, 2000);
    for (const [window, value] of stored.entries())
      await at.sql(`INSERT INTO root.sums.d(time, v) VALUES (${START + window * MINUTE}, ${value})`);
    await at.sql(summing("sums", "raw", "1m", "RESAMPLE FOR 1h"));
    await at.runUntil(EPOCH_MS + 2 * MINUTE);
    const query = (await at.show()).find((one) => one["cq name"] === "sums");
    return { values: await at.values("sums"), warning: query?.["last error"] };
  }

  it("writes all windows of its range into an empty target", async () => {
    expect(await resultsOfFirstRun([])).toEqual({ values: new Array(10).fill(30), warning: null });
  });

  it("does not warn if the target's results equal its own", async () => {
    expect(await resultsOfFirstRun([30, 30, 30])).toEqual({ values: new Array(10).fill(30), warning: null });
  });

  it("keeps the final results that the target has, and adds the later ones", async () => {
    expect(await resultsOfFirstRun([1, 1, 1])).toEqual({
      values: [1, 1, 1, ...new Array(7).fill(30)],
      warning: expect.stringContaining("the first run kept"),
    });
  });
});
