import { operate, parseAddress, type Session } from "@ringtide/client";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { publishAs } from "../../support/mqtt-publisher.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough devices that a node of the release serves some of them. */
const DEVICES = 12;
const FROM = "FROM root.gaps.* WHERE time >= 1000 AND time < 3000 GROUP BY LEVEL = 1";
const WITH_NULLIF = `SELECT duration(nullif(x, 20)) ${FROM}`;
const ALERT = "CREATE ALERT gaps ON root.gaps.* WHEN integral(locf(x)) < 0 OVER 1m NOTIFY nobody";
const TOPICS = "gaps/#";
const NEW_SETTINGS = ["availability", "events", "compat=0.4.0"];

async function valuesOf(session: Session, sql: string): Promise<readonly unknown[]> {
  return (await (await session.execute(sql)).toArray()).flatMap(({ values }) => values);
}

function addRule({ rpc }: NodeProcess, setting: string): Promise<unknown> {
  return operate(parseAddress(rpc), { do: "setMqttRule", topics: TOPICS, settings: [setting] });
}

/** An alarm that is cleared with the same `last_seen` must not hold. */
async function expectClearedAlarm(node: NodeProcess, session: Session): Promise<void> {
  const alarms = ["A7", ""];
  await addRule(node, "time=last_seen");
  for (const alarm of alarms) {
    const payload = JSON.stringify({ alarm, unused: "", last_seen: 1_700_000_000_250 });
    expect(await publishAs(parseAddress(node.mqtt), "root", "root", payload, "gaps/tank")).toBe(0);
  }
  expect(await valuesOf(session, "SELECT * FROM root.mqtt.gaps.tank")).toEqual(alarms);
}

/** An upgraded node corrects aggregates of `locf` at once. What other nodes must understand waits for the last upgrade. */
export const heldGaps: UpgradeCase = {
  name: "held-gaps",
  release: "0.5.0",
  async before({ session }) {
    for (let device = 0; device < DEVICES; device++)
      await session.execute(`INSERT INTO root.gaps.d${device}(time, x) VALUES (0, 80), (2000, 20)`);
    expect((await valuesOf(session, `SELECT max(locf(x)) ${FROM}`)).map(Number)).toEqual([20]);
  },
  async whileMixed({ first, session }) {
    const values = await valuesOf(session, `SELECT max(locf(x)), integral(locf(x)) ${FROM}`);
    expect(values.map(Number)).toEqual([80, 100 * DEVICES]);
    for (const sql of [WITH_NULLIF, ALERT])
      await expect(session.execute(sql)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await expectClearedAlarm(first, session);
    for (const setting of NEW_SETTINGS)
      await expect(addRule(first, setting)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ first, session }) {
    for (const setting of NEW_SETTINGS) await expect.poll(() => addRule(first, setting)).toHaveProperty("after");
    await operate(parseAddress(first.rpc), { do: "deleteMqttRule", topics: TOPICS });
    expect(await valuesOf(session, WITH_NULLIF)).toEqual([DEVICES]);
    await session.execute(ALERT);
    await session.execute("DROP ALERT gaps");
  },
};
