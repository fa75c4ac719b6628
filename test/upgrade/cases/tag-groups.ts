import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** In path order, `z` comes first. Only some hosts have `y`, and the last one has no tag. */
const WRITES = [
  "INSERT INTO root.taggroups.host:a(time, z) VALUES (1, 1)",
  "INSERT INTO root.taggroups.host:a.fan(time, z) VALUES (1, 2)",
  "INSERT INTO root.taggroups.host:a.pump(time, y) VALUES (1, 3)",
  "INSERT INTO root.taggroups.host:b(time, z) VALUES (100, 4)",
  "INSERT INTO root.taggroups.spare(time, y) VALUES (1, 5)",
  "CREATE TIMESERIES root.taggroups.spare.w DOUBLE TAGS(rack='')",
];

const check: UpgradeCase["whileMixed"] = async ({ session }) => {
  const rowsOf = async (sql: string) =>
    (await (await session.execute(sql)).toArray()).map((row) => row.values.map(String).join());
  expect(await rowsOf("SELECT count(*) FROM root.taggroups.** WHERE time < 50 GROUP BY TAGS(host)")).toEqual([
    "a,2,1,null",
    "b,0,null,null",
    "null,null,1,0",
  ]);
  expect(await rowsOf("SELECT count(w), count(y) FROM root.taggroups.** GROUP BY TAGS(rack)")).toEqual([
    ",0,null",
    "null,null,2",
  ]);
};

export const TAG_GROUPS: UpgradeCase = {
  name: "tag-groups",
  async before({ session }) {
    for (const sql of WRITES) await session.execute(sql);
  },
  whileMixed: check,
  after: check,
};
