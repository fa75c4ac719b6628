import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const DEVICES = Array.from({ length: 8 }, (_, i) => `root.numbers.d${i}`);
const NEW_CHANGES = ["i SET DATA TYPE INT64", "f SET DATA TYPE DOUBLE"];

const alter = (session: Session, change: string) => session.execute(`ALTER TIMESERIES root.numbers.*.${change}`);

/** INT32 becomes INT64, and FLOAT becomes DOUBLE, only when all nodes can apply that. */
export const numberTypes: UpgradeCase = {
  name: "number-types",
  release: "0.5.0",
  async before({ session }) {
    for (const device of DEVICES) {
      await session.execute(`CREATE ALIGNED TIMESERIES ${device}(i INT32, f FLOAT, w INT32)`);
      await session.execute(`INSERT INTO ${device}(time, i, f, w) VALUES (1, -1, 0.5, 1)`);
    }
  },
  async whileMixed({ session }) {
    for (const change of NEW_CHANGES)
      await expect(alter(session, change)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await alter(session, "w SET DATA TYPE DOUBLE");
  },
  async after({ session }) {
    for (const change of NEW_CHANGES) await alter(session, change);
    for (const device of DEVICES) {
      await session.execute(`INSERT INTO ${device}(time, i, f, w) VALUES (2, 3000000000, 0.1, 1.5)`);
      const rows = await (await session.execute(`SELECT i, f, w FROM ${device}`, { consistency: "strong" })).toArray();
      expect(rows.flatMap(({ values }) => values)).toEqual([-1n, 0.5, 1, 3_000_000_000n, 0.1, 1.5]);
    }
  },
};
