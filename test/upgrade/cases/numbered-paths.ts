import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough for every group, so that the first node forwards rows to each leader. */
const DEVICES = Array.from({ length: 24 }, (_, i) => `root.numbered.d${i}`);

/** Each row's value is the number of its device, so a row that reaches another one shows. */
function writeAt(...times: readonly number[]): UpgradeCase["whileMixed"] {
  return async ({ session }) => {
    for (const time of times)
      await Promise.all(
        DEVICES.map((device, i) => session.execute(`INSERT INTO ${device}(time, s) VALUES (${time}, ${i})`)),
      );
    for (const [i, device] of DEVICES.entries()) {
      const rows = await (await session.execute(`SELECT s FROM ${device}`)).toArray();
      expect(rows.map(({ values }) => Number(values[0]))).toEqual(new Array(times.at(-1)).fill(i));
    }
  };
}

export const NUMBERED_PATHS: UpgradeCase = {
  name: "numbered-paths",
  before: writeAt(1, 2),
  whileMixed: writeAt(3, 4),
  after: writeAt(5, 6),
};
