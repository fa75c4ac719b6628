import { asRingtideError } from "@ringtide/common";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import { connectPinned } from "../../robustness/support/pinned-session.ts";

const CREATE = "CREATE SCHEMA TEMPLATE upgraded (n INT32, t TEXT)";

/** The first value of each row, or the error. */
async function ask(address: string, sql: string): Promise<unknown> {
  const session = await connectPinned(address, HANG_LIMIT_MS);
  try {
    const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
    return rows.map(({ values }) => values[0]);
  } catch (error) {
    return `${asRingtideError(error).code}: ${asRingtideError(error).message}`;
  } finally {
    await session.close();
  }
}

export async function setTemplate(address: string): Promise<void> {
  for (const sql of [CREATE, "SET SCHEMA TEMPLATE upgraded TO root.fleet"]) expect(await ask(address, sql)).toEqual([]);
}

/** Activates the template through each node, by writing to a new device below `root.fleet.STEP`. */
export async function templateWorks(step: string, addresses: readonly string[]): Promise<void> {
  for (const [i, address] of addresses.entries()) {
    const device = `root.fleet.${step}.d${i}`;
    expect(await ask(address, `INSERT INTO ${device}(time, n) VALUES (1, 7)`)).toEqual([]);
    expect(await ask(address, `SHOW TIMESERIES ${device}`)).toEqual([`${device}.n`, `${device}.t`]);
    expect(await ask(address, "UNSET SCHEMA TEMPLATE upgraded FROM root.fleet")).toMatch(/^TEMPLATE_IN_USE/);
  }
}
