import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough devices that the upgraded node leads some of them, and nodes of the release lead others. */
const DEVICES = 12;
const TAG = "ALTER DEVICE root.heirs UPSERT TAGS(line=keep)";

async function insert(session: Session, measurement: string): Promise<void> {
  for (let i = 0; i < DEVICES; i++)
    await session.execute(`INSERT INTO root.heirs.d${i}(time, ${measurement}) VALUES (1, 1)`);
}

async function valuesOf(session: Session, sql: string): Promise<readonly number[]> {
  const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
  return rows.flatMap(({ values }) => values.map(Number));
}

async function undoOf(session: Session, sql: string): Promise<string> {
  return /UNDO DELETION \d+/.exec((await session.execute(sql)).notes.join())?.[0] ?? "no UNDO statement";
}

const countTagged = (session: Session) => valuesOf(session, "COUNT TIMESERIES root.heirs WHERE line = keep");

let undoEarlier = "";

/** Series inherit only the tags that were set after the last upgrade. UNDO finds matched series in the release's trash. */
export const deviceTags: UpgradeCase = {
  name: "device-tags",
  release: "0.5.0",
  async before({ session }) {
    await insert(session, "a");
    await session.execute(TAG);
    undoEarlier = await undoOf(session, "DELETE FROM root.heirs");
    await session.execute("DELETE FROM root.heirs WHERE TAGS(line) = 'keep'");
    await session.execute("FLUSH");
  },
  async whileMixed({ session }) {
    expect((await session.execute(TAG)).notes.join()).toContain("again once all nodes are upgraded");
    await expect(session.execute(`${TAG} WITHOUT TIMESERIES`)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await insert(session, "b");
    expect(await countTagged(session)).toEqual([DEVICES]);
    const undo = await undoOf(session, "DELETE FROM root.heirs.*.b");
    expect(await valuesOf(session, undo)).toEqual([DEVICES, 0, 0, 0, 0, 0]);
  },
  async after({ session }) {
    const preview = await session.execute("EXPLAIN DELETE FROM root.heirs WHERE TAGS(line) != 'keep'");
    await preview.toArray();
    expect(preview.notes.join()).toContain(`warning: the condition matches ${DEVICES} series`);
    await session.execute(TAG);
    await insert(session, "c");
    expect(await countTagged(session)).toEqual([3 * DEVICES]);
    await session.execute("ALTER DEVICE root.heirs DROP TAGS(line)");
    expect(await valuesOf(session, undoEarlier)).toEqual([0, 0, DEVICES, 0, 0, 0]);
  },
};
