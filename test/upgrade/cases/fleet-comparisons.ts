import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const DEVICES = 8;
const FLEET = "root.compared.fleet.*";

/** Each item, and its value for every device. */
const ITEMS: readonly (readonly [string, number])[] = [
  ["sum(coalesce(w, v))", 4],
  ["round(corr(v, v * 2))", 1],
  ["max(moving_average(v, 1s))", 2],
  ["sum(sum(v)) OVER ()", 4 * DEVICES],
  ["sum(v * root.compared.station.sun)", 20],
];

function selectOf(item: string): string {
  return `SELECT ${item} AS x FROM ${FLEET} ALIGN BY DEVICE`;
}

/** The statements whose text every node must be able to parse. */
function storedStatementsOf(item: string): readonly string[] {
  return [
    `CREATE CQ compared BEGIN SELECT ${item} INTO root.compared.out.::(x) FROM ${FLEET} GROUP BY time(1h) ALIGN BY DEVICE END`,
    `CREATE ALERT compared_alert ON ${FLEET} WHEN ${item} < 0 OVER 1h NOTIFY nobody`,
  ];
}

async function lastColumn(session: Session, sql: string): Promise<readonly unknown[]> {
  return (await (await session.execute(sql)).toArray()).map(({ values }) => values.at(-1));
}

/** `coalesce`, `corr`, moving averages by duration, OVER and reference series wait for the last upgrade. */
export const fleetComparisons: UpgradeCase = {
  name: "fleet-comparisons",
  release: "0.5.0",
  async before({ session }) {
    await session.execute("INSERT INTO root.compared.station(time, sun, corr, coalesce, over) VALUES (5, 5, 1, 2, 3)");
    for (let device = 0; device < DEVICES; device++)
      await session.execute(`INSERT INTO root.compared.fleet.d${device}(time, v) VALUES (10, 1), (20, 3)`);
  },
  async whileMixed({ session }) {
    for (const [item] of ITEMS)
      for (const sql of [selectOf(item), `SELECT x FROM (${selectOf(item)})`, ...storedStatementsOf(item)])
        expect.soft(await refusal(lastColumn(session, sql)), sql).toMatch(/^UNSUPPORTED/);
    expect(await lastColumn(session, "SELECT corr + coalesce + over FROM root.compared.station")).toEqual([6]);
  },
  async after({ session }) {
    for (const [item, value] of ITEMS) {
      expect.soft(await lastColumn(session, selectOf(item)), item).toEqual(Array(DEVICES).fill(value));
      for (const sql of [...storedStatementsOf(item), "DROP CQ compared", "DROP ALERT compared_alert"])
        await session.execute(sql);
    }
  },
};
