import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const DEVICES = 6;
const DELETIONS = ["DELETE FROM root.outliers WHERE bar = -127", "DELETE FROM root.outliers WHERE time IN (1, 3)"];

async function pointCount(session: Session): Promise<number> {
  const result = await session.execute("SELECT count(bar) FROM root.outliers.* ALIGN BY TAGS()", {
    consistency: "strong",
  });
  return Number((await result.toArray())[0]?.values[0]);
}

/** A node of the release cannot apply a deletion with several ranges. */
export const deletedRows: UpgradeCase = {
  name: "deleted-rows",
  release: "0.5.0",
  async before({ session }) {
    for (let i = 0; i < DEVICES; i++)
      await session.execute(`INSERT INTO root.outliers.d${i}(time, bar) VALUES (1, -127), (2, 5), (3, -127)`);
  },
  async whileMixed({ session }) {
    for (const sql of DELETIONS.flatMap((deletion) => [deletion, `EXPLAIN ${deletion}`]))
      await expect(session.execute(sql)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    expect(await pointCount(session)).toBe(3 * DEVICES);
  },
  async after({ session }) {
    for (const sql of DELETIONS) {
      const { notes } = await session.execute(sql);
      expect(await pointCount(session)).toBe(DEVICES);
      await (await session.execute(String(/UNDO DELETION \d+/.exec(notes.join())))).toArray();
      expect(await pointCount(session)).toBe(3 * DEVICES);
    }
  },
};
