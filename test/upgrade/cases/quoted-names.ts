import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough devices that the upgraded node leads some of them, and nodes of the release lead others. */
const DEVICES = 12;
const INTO = "INTO root.quoted.results(n)";
/** A node of the release would refuse these texts, or read a name in them as a string. */
const STORED = [
  `CQ quoted_tags BEGIN SELECT max(a) ${INTO} FROM root.quoted.none.* GROUP BY time(1h), TAGS(hall) END`,
  `CQ quoted_values BEGIN SELECT max(a) ${INTO} FROM root.quoted.none GROUP BY time(1h), state END`,
  `CQ quoted_subquery BEGIN SELECT max(a) ${INTO} FROM (SELECT a FROM root.quoted.none) GROUP BY time(1h) END`,
  `CQ quoted_names BEGIN SELECT max(a) ${INTO} FROM root.quoted.none WHERE a > \`set a\` GROUP BY time(1h) END`,
  "ALERT quoted ON root.quoted.none WHEN duration_if(a > `set a`) > 5 OVER 1m NOTIFY ops",
];

async function valuesOf(session: Session, sql: string): Promise<readonly number[]> {
  const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
  return rows.flatMap(({ values }) => values.map(Number));
}

const countsOf = (session: Session) =>
  valuesOf(session, "SELECT count(a), count(b), count(c) FROM root.quoted.* ALIGN BY TAGS()");

const matchesOf = (session: Session) => valuesOf(session, "SELECT count(c) FROM root.quoted.Fan* ALIGN BY TAGS()");

/** `Fan*` matches `"Fan 2"` only in queries and deletions that begin after the last upgrade, whichever node runs them. */
export const quotedNames: UpgradeCase = {
  name: "quoted-names",
  release: "0.5.0",
  async before({ session }) {
    for (let i = 0; i < DEVICES; i++)
      for (const device of [`Fan${i}`, `"Fan ${i}"`])
        await session.execute(`INSERT INTO root.quoted.${device}(time, a, b, c) VALUES (1, 1, 1, 1)`);
    await session.execute("DELETE FROM root.quoted.Fan*.a");
    await session.execute('INSERT INTO root.quoted.none(time, "set a") VALUES (1, 1)');
  },
  async whileMixed({ session }) {
    expect(await matchesOf(session)).toEqual([DEVICES]);
    expect((await valuesOf(session, "EXPLAIN DELETE FROM root.quoted.Fan*.b"))[0]).toBe(DEVICES);
    const { notes } = await session.execute("DELETE FROM root.quoted.Fan*.b");
    expect(notes.join()).toContain("names in quotes");
    expect(await countsOf(session)).toEqual([DEVICES, DEVICES, 2 * DEVICES]);
    for (const text of STORED)
      await expect(session.execute(`CREATE ${text}`)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ session }) {
    const preview = async () => (await valuesOf(session, "EXPLAIN DELETE FROM root.quoted.Fan*.c"))[0];
    await expect.poll(preview).toBe(2 * DEVICES);
    await expect.poll(() => matchesOf(session)).toEqual([2 * DEVICES]);
    await session.execute("DELETE FROM root.quoted.Fan*.c");
    expect(await countsOf(session)).toEqual([DEVICES, DEVICES, 0]);
    for (const text of STORED) {
      await session.execute(`CREATE ${text}`);
      await session.execute(`DROP ${text.split(" ", 2).join(" ")}`);
    }
  },
};
