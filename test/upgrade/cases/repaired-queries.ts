import type { Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** The start of the first of three windows that the release has written, each from one row. */
let start = 0;

function untilSums(session: Session, sums: string): Promise<void> {
  return eventually(`the sums are ${sums}`, async () => {
    const result = await session.execute(`SELECT s FROM root.repaired_sums.d WHERE time >= ${start}`);
    return (await result.toArray()).map(({ values }) => values[0]).join() === sums;
  });
}

function insert(session: Session, offsetMs: number): Promise<unknown> {
  return session.execute(`INSERT INTO root.repaired.d(time, s) VALUES (${start + offsetMs}, 1)`);
}

async function textOf(session: Session, sql: string): Promise<string> {
  return (await (await session.execute(sql)).toArray()).map(({ values }) => values.join()).join();
}

/** Creates a query that cannot write its target `n`, and waits until it has skipped a value. */
async function skipTarget(session: Session, name: string): Promise<void> {
  for (const series of ["raw.s DOUBLE", "d.s DOUBLE", "d.n BOOLEAN"])
    await session.execute(`CREATE TIMESERIES root.${name}.${series}`);
  await session.execute(
    `CREATE CQ ${name} BEGIN SELECT sum(s), max(s) INTO root.${name}.d(s, n) FROM root.${name}.raw GROUP BY (1s) END`,
  );
  await session.execute(`INSERT INTO root.${name}.raw(time, s) VALUES (now() + 2s, 7)`);
  await eventually("the other target is written", async () => {
    return (await textOf(session, `SELECT s FROM root.${name}.d`)) === "7";
  });
}

export const REPAIRED_QUERIES: UpgradeCase = {
  name: "repaired-queries",
  async before({ session }) {
    start = Math.floor(Date.now() / 2000) * 2000 - 6000;
    // The window of a device's first point is final after the upgrade.
    for (const offsetMs of [-60_000, 0, 2000, 4000]) await insert(session, offsetMs);
    await session.execute("CREATE TIMESERIES root.repaired_sums.d.s DOUBLE");
    await session.execute(
      "CREATE CQ case_repaired RESAMPLE FOR 30s BEGIN SELECT sum(s) INTO root.repaired_sums.d(s) FROM root.repaired.d GROUP BY (2s) END",
    );
    await untilSums(session, "1,1,1");
  },
  async whileMixed({ session }) {
    for (const sql of ["REFRESH CQ case_repaired FROM 0 TO 1", "ALTER CQ case_repaired WITHOUT REPAIR"])
      await expect(session.execute(sql)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await skipTarget(session, "skipped_while_mixed");
    await session.execute("DROP CQ skipped_while_mixed");
  },
  async after({ session }) {
    await session.execute(`INSERT INTO root.repaired_sums.d(time, s) VALUES (${start}, 9)`);
    await session.execute(`REFRESH CQ case_repaired FROM ${start} TO now()`);
    await untilSums(session, "1,1,1");
    await insert(session, 1);
    await session.execute(`DELETE FROM root.repaired.d.s WHERE time = ${start + 2000}`);
    // FOR alone would have kept the result of the empty window.
    await untilSums(session, "2,1");
    await session.execute("DROP CQ case_repaired");
    await skipTarget(session, "skipped_after");
    await session.execute("DELETE TIMESERIES root.skipped_after.d.n");
    await eventually("the skipped value is written", async () => {
      return (await textOf(session, "SELECT * FROM root.skipped_after.d")) === "7,7";
    });
    await session.execute("DROP CQ skipped_after");
  },
};
