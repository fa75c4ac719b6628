import { expect } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const MEANS = "SELECT avg(*) INTO root.wildcards.means.::(::) FROM root.wildcards.raw.** GROUP BY ([0, 10), 10ms)";

/** SELECT avg(*) INTO fails on a text series as before, and skips it after the last upgrade. */
export const intoWildcards: UpgradeCase = {
  name: "into-wildcards",
  release: "0.3.0",
  async whileMixed({ session }) {
    for (let i = 0; i < DEVICES; i++)
      await session.execute(`INSERT INTO root.wildcards.raw.d${i}(time, heat, state) VALUES (1, 1.5, 'on')`);
    expect(await refusal(session.execute(MEANS))).toMatch(/^SQL_SEMANTIC: .*avg needs numbers/);
  },
  async after({ session }) {
    await expect.poll(() => refusal(session.execute(MEANS))).toBe("no error");
    const [count] = await (await session.execute("COUNT TIMESERIES root.wildcards.means")).toArray();
    expect(Number(count?.values[0])).toBe(DEVICES);
  },
};
