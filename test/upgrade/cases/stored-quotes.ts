import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const FANS = "root.stored_quotes.fans";
const MILLS = "root.stored_quotes.mills";
const RESULTS = "root.stored_quotes.results";
/** On a slow machine, the query must neither fall behind nor miss a late point. */
const SCHEDULE = "RESAMPLE EVERY 2s RANGE 10m TIMEOUT POLICY DISCARD";
const POLL = { interval: 500 };

async function rowsOf(session: Session, sql: string): Promise<readonly string[]> {
  return (await (await session.execute(sql)).toArray()).map(({ values }) => values.join(" "));
}

/** Writes the devices and values of a phase, so that the results of an earlier one cannot pass. */
async function expectReleasedMeaning(session: Session, phase: number): Promise<void> {
  await session.execute(`INSERT INTO ${MILLS}.series${phase}(state, "tool change") VALUES ('on', 'on')`);
  await session.execute(`INSERT INTO ${MILLS}.text${phase}(state, "tool change") VALUES ('tool change', 'no')`);
  const firing = async (): Promise<string> => (await rowsOf(session, "SHOW FIRING ALERTS")).join();
  await expect.poll(firing, POLL).toContain(`${MILLS}.text${phase}`);
  expect(await firing()).not.toContain(`${MILLS}.series`);

  const sorted = `SELECT n AS "t in" FROM root.stored_quotes.sorted ORDER BY "t in"`;
  expect(await rowsOf(session, sorted)).toEqual(["2", "1"]);
}

async function expectPositions(session: Session, phase: number): Promise<void> {
  for (const [at, fan] of ["Fan1", '"Fan 2"', "Fan3"].entries())
    await session.execute(`INSERT INTO ${FANS}.${fan}(rpm) VALUES (${phase}${at + 1})`);
  await expect.poll(() => rowsOf(session, `SELECT max(*) FROM ${RESULTS}`), POLL).toEqual([`${phase}1 ${phase}3`]);
}

/** An alert of the release keeps its backquoted text, a continuous query its positions, and ORDER BY its series. */
export const storedQuotes: UpgradeCase = {
  name: "stored-quotes",
  release: "0.5.0",
  upgradedNodes: 2,
  async before({ session }) {
    for (const sql of [
      'INSERT INTO root.stored_quotes.sorted(time, n, "t in") VALUES (1, 1, 9), (2, 2, 8)',
      `CREATE ALERT stored_text ON ${MILLS}.* WHEN duration_if(state = \`tool change\`) > 0 OVER 1h EVERY 2s NOTIFY nobody`,
      `CREATE CQ stored_positions ${SCHEDULE} BEGIN SELECT max(rpm) INTO ${RESULTS}(one, three) FROM ${FANS}.Fan* GROUP BY time(2s) END`,
    ])
      await session.execute(sql);
    await expectReleasedMeaning(session, 1);
    await expectPositions(session, 1);
  },
  async whileMixed({ session }) {
    await expectReleasedMeaning(session, 2);
    await expectPositions(session, 2);
  },
  async after({ session }) {
    await expectReleasedMeaning(session, 3);
    await expectPositions(session, 3);
    await session.execute("DROP ALERT stored_text");
    await session.execute("DROP CQ stored_positions");
  },
};
