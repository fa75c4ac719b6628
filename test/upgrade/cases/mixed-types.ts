import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";
import { expectDeviceTagsWork, expectNewerSqlRefused, expectNewerSqlWorks } from "../support/newer-sql.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const FILTERED = "SELECT v FROM root.types.raw.* WHERE v > 0 ALIGN BY DEVICE";

const filtered = async (session: Session) => (await session.execute(FILTERED)).toArray();

/** A text among numbers is skipped, and newer SQL is accepted, only after the last upgrade. */
export const mixedTypes: UpgradeCase = {
  name: "mixed-types",
  release: "0.4.0",
  async whileMixed({ session }) {
    for (let i = 0; i < DEVICES; i++)
      await session.execute(`INSERT INTO root.types.raw.d${i}(time, v) VALUES (1, 1.5)`);
    expect(await filtered(session)).toHaveLength(DEVICES);
    await session.execute("INSERT INTO root.types.raw.odd(time, v) VALUES (1, 'n/a')");
    expect(await refusal(filtered(session))).toMatch(/^SQL_SEMANTIC: .*root.types.raw.odd.v is TEXT/);

    // The target of the long tag is too long for the released nodes, and the other set is written all the same.
    for (const host of ["a".repeat(1000), "b"])
      await session.execute(`INSERT INTO root.types.m.host:${host}(time, v) VALUES (1, 1)`);
    const into = "SELECT v INTO root.types.a_longer_name(v) FROM root.types.m.** ALIGN BY TAGS(host)";
    expect(await refusal(session.execute(into))).toMatch(/^PATH_INVALID: .*INTO has written 1 points/);

    await expectNewerSqlRefused(session);
    await expectDeviceTagsWork(session);
  },
  async after({ session }) {
    await expect.poll(() => filtered(session)).toHaveLength(DEVICES);
    await expectNewerSqlWorks(session);
  },
};
