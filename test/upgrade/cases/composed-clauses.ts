import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const FROM = "FROM root.composed.site.**";
const BY_LEVEL = `SELECT sum(v) ${FROM} GROUP BY state, LEVEL = 2`;

/** A released node could not parse these continuous queries. */
const STORED = [
  `sum(v) INTO root.composed.out(x) ${FROM} GROUP BY time(1h), LEVEL = 2 ALIGN BY TAGS()`,
  `sum(v) INTO root.composed.out(x) ${FROM} GROUP BY time(1h) WITHOUT NULL ANY ALIGN BY TAGS(line)`,
  `sum(v * 2) INTO root.composed.out(x) ${FROM} GROUP BY time(1h), TAGS(line)`,
  `sum(v) INTO root.composed.out(x) ${FROM} GROUP BY EPISODE(v > 0), TAGS(line)`,
  `sum(v) INTO root.composed.out.::(x) ${FROM} GROUP BY EPISODE(v > 0), time(1h), device`,
  `rate(v) INTO root.composed.out.::(x) ${FROM} GROUP BY EPISODE(v > 0), device`,
].map((body) => `CREATE CQ composed RESAMPLE EVERY 1h BEGIN SELECT ${body} END`);

async function rows(session: Session, sql: string): Promise<readonly string[]> {
  return (await (await session.execute(sql)).toArray()).map(({ values }) => values.join(" "));
}

/** Combinations that need only the coordinator work at once. Levels as rows, and stored statements, wait for all nodes. */
export const composedClauses: UpgradeCase = {
  name: "composed-clauses",
  release: "0.5.0",
  async before({ session }) {
    for (let device = 0; device < DEVICES; device++)
      await session.execute(
        `INSERT INTO root.composed.site.line:a.d${device}(time, v, state) VALUES (1, 1, 'on'), (11, 3, 'off')`,
      );
  },
  async whileMixed({ session }) {
    expect(await rows(session, `SELECT sum(v), sum(difference(v)) ${FROM} GROUP BY TAGS(line)`)).toEqual(["a 48 24"]);
    const filled = `SELECT sum(v) ${FROM} GROUP BY ([0, 20), 10ms), state FILL(0) ALIGN BY TAGS()`;
    expect(await rows(session, filled)).toEqual(["off 0", "on 12", "off 36", "on 0"]);
    for (const sql of [BY_LEVEL, `SELECT * FROM (${BY_LEVEL})`, ...STORED])
      expect.soft(await refusal(rows(session, sql)), sql).toMatch(/^UNSUPPORTED/);
  },
  async after({ session }) {
    expect(await rows(session, `SELECT sum(v) ${FROM} GROUP BY TAGS(line)`)).toEqual(["a 48"]);
    expect(await rows(session, BY_LEVEL)).toEqual(["root.*.site.*.* off 36", "root.*.site.*.* on 12"]);
    for (const sql of STORED) {
      await session.execute(sql);
      await session.execute("DROP CQ composed");
    }
  },
};
