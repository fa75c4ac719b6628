import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const POLL = { interval: 500 };
const NAME = "case_late";

async function rowsOf(session: Session, sql: string): Promise<readonly Readonly<Record<string, unknown>>[]> {
  const result = await session.execute(sql);
  return (await result.toArray())
    .map(({ values }) => Object.fromEntries(result.columns.map(({ name }, at) => [name, values[at]])))
    .filter(({ name }) => name === NAME);
}

async function firing(session: Session): Promise<readonly unknown[]> {
  return (await rowsOf(session, "SHOW FIRING ALERTS")).map(({ instance }) => instance);
}

/** Returns a time at which the rule was paused, once no further run includes it. */
async function pauseBriefly(session: Session): Promise<number> {
  await session.execute(`PAUSE ALERT ${NAME} FOR 1h`);
  const pausedMs = Date.now();
  await untilRunAfter(session, pausedMs);
  await session.execute(`RESUME ALERT ${NAME}`);
  return pausedMs;
}

async function untilRunAfter(session: Session, timeMs: number): Promise<void> {
  const lastRun = async (): Promise<number> =>
    Date.parse(String((await rowsOf(session, "SHOW ALERTS"))[0]?.["last run"]));
  await expect.poll(lastRun, POLL).toBeGreaterThan(timeMs);
}

/** A rule of the release keeps its episode, and then takes late points from the changes. */
export const LATE_ALERTS: UpgradeCase = {
  name: "late-alerts",
  async before({ session }) {
    await session.execute(`CREATE ALERT ${NAME} ON root.late_alerts.* WHEN max_value(t) > 90 OVER 2s`);
    await expect
      .poll(async () => {
        await session.execute("INSERT INTO root.late_alerts.old(time, t) VALUES (now(), 95)");
        return await firing(session);
      }, POLL)
      .toEqual(["root.late_alerts.old"]);
  },
  async whileMixed({ session }) {
    await pauseBriefly(session);
    expect(await rowsOf(session, "SHOW ALERTS")).toMatchObject([{ "paused until": null, firing: 1 }]);
  },
  async after({ session }) {
    await untilRunAfter(session, Date.now() + 1000);
    const pausedMs = await pauseBriefly(session);
    const resumedMs = Date.now() + 100;
    await untilRunAfter(session, resumedMs + 2000);
    await session.execute(`INSERT INTO root.late_alerts.paused(time, t) VALUES (${pausedMs}, 95)`);
    await session.execute(`INSERT INTO root.late_alerts.resumed(time, t) VALUES (${resumedMs}, 95)`);
    await expect.poll(() => firing(session), POLL).toEqual(["root.late_alerts.old", "root.late_alerts.resumed"]);
    await session.execute(`DROP ALERT ${NAME}`);
  },
};
