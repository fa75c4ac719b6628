import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const DEVICES = 8;
const FLEET = "root.metered.fleet.*";

/** The series is named like the new function. */
const CONSUMPTION = "consumption(consumption)";
const DEFECTS = "count(meter_defect(consumption))";
const INCREASE = "increase(consumption)";
const STORED: readonly string[] = [
  `CREATE CQ metered BEGIN SELECT ${CONSUMPTION} INTO root.metered.out.::(x) FROM ${FLEET} GROUP BY time(1h) ALIGN BY DEVICE END`,
  `CREATE ALERT metered_alert ON ${FLEET} WHEN ${CONSUMPTION} < 0 OVER 1h NOTIFY nobody`,
];

/** Returns the notes. */
async function expectOfEachDevice(session: Session, item: string, value: number): Promise<string> {
  const result = await session.execute(`SELECT ${item} FROM ${FLEET} WHERE time < 40 ALIGN BY DEVICE`);
  const rows = await result.toArray();
  expect(
    rows.map(({ values }) => Number(values.at(-1))),
    item,
  ).toEqual(Array(DEVICES).fill(value));
  return result.notes.join();
}

/** The functions for meters wait for the last upgrade, and `increase` keeps its results. */
export const meters: UpgradeCase = {
  name: "meters",
  release: "0.5.0",
  async before({ session }) {
    for (let device = 0; device < DEVICES; device++)
      await session.execute(
        `INSERT INTO root.metered.fleet.d${device}(time, consumption) VALUES (10, 8120), (20, 0), (30, 8121)`,
      );
  },
  async whileMixed({ session }) {
    for (const sql of [`SELECT ${CONSUMPTION} FROM ${FLEET}`, `SELECT ${DEFECTS} FROM ${FLEET}`, ...STORED])
      expect.soft(await refusal(session.execute(sql)), sql).toMatch(/^UNSUPPORTED/);
    await expectOfEachDevice(session, INCREASE, 8121);
  },
  async after({ session }) {
    expect(await expectOfEachDevice(session, INCREASE, 8121)).toMatch(/^hint: .*\(8 in total\).*consumption\(/);
    expect(await expectOfEachDevice(session, CONSUMPTION, 1)).toContain("ignored 8 readings");
    await expectOfEachDevice(session, DEFECTS, 1);
    for (const sql of [...STORED, "DROP CQ metered", "DROP ALERT metered_alert"]) await session.execute(sql);
  },
};
