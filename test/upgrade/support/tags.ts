import type { Session } from "@ringtide/client";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import { connectPinned } from "../../robustness/support/pinned-session.ts";

const DEVICE = "root.tagged.d";
const ALTER = `ALTER TIMESERIES ${DEVICE}.s UPSERT ALIAS=heat TAGS(hall=7)`;

/** Uses a session that stays at one node. */
export async function at<T>(address: string, use: (session: Session) => Promise<T>): Promise<T> {
  const session = await connectPinned(address, HANG_LIMIT_MS);
  try {
    return await use(session);
  } finally {
    await session.close();
  }
}

/** Creates the series that the other functions use. */
export function createUntagged(address: string): Promise<void> {
  return at(address, async (session) => {
    await session.execute(`CREATE ALIGNED TIMESERIES ${DEVICE}(s DOUBLE MAX_POINT_NUMBER=2)`);
    await session.execute(`INSERT INTO ${DEVICE}(time, s) ALIGNED VALUES (1, 1)`);
  });
}

async function firstColumn(session: Session, sql: string): Promise<unknown[]> {
  const found: unknown[] = [];
  for await (const { values } of await session.execute(sql, { consistency: "strong" })) found.push(values[0]);
  return found;
}

export function childSeriesAreListed(address: string): Promise<void> {
  return at(address, async (session) => {
    expect(await firstColumn(session, `SHOW CHILD TIMESERIES ${DEVICE}`)).toEqual([`${DEVICE}.s`]);
    // All groups take part in this one, including those that a released node leads.
    expect(await firstColumn(session, "SHOW CHILD TIMESERIES root.tagged.*")).toEqual([`${DEVICE}.s`]);
    expect(await firstColumn(session, "SHOW CHILD TIMESERIES root.tagged")).toEqual([]);
  });
}

/** All nodes must be current, and `tagsWork` must have run. */
export async function wordsAreFound(addresses: readonly string[]): Promise<void> {
  const sql = "SHOW TIMESERIES WHERE TIMESERIES CONTAINS ALL ('TAGGED', 'heat', hall = '7')";
  for (const address of addresses)
    expect(await at(address, (session) => firstColumn(session, sql))).toEqual([`${DEVICE}.s`]);
}

/** Adds a tag and an alias to the existing series, and uses them through each node. */
export async function tagsWork(addresses: readonly string[]): Promise<void> {
  for (const address of addresses)
    await at(address, async (session) => {
      await session.execute(ALTER);
      await session.execute(`INSERT INTO ${DEVICE}(time, heat) VALUES (2, 2)`);
    });
  await tagsAreFound(addresses);
}

export async function tagsAreFound(addresses: readonly string[]): Promise<void> {
  for (const address of addresses)
    await at(address, async (session) => {
      const found: unknown[] = [];
      for (const sql of [`SHOW TIMESERIES root.tagged WHERE TAGS(hall) = '7'`, `SELECT sum(heat) FROM ${DEVICE}`])
        found.push(...(await firstColumn(session, sql)));
      expect(found).toEqual([`${DEVICE}.s`, 3]);
    });
}
