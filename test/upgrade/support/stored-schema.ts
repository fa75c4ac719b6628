import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import { answerOf, firstColumn } from "./answers.ts";

/** Uses and changes the aliases, tags, templates and TTLs that a release stored from `dataset/schema.ts`. */
export async function useStoredSchema(session: Session): Promise<void> {
  const ask = (statement: string) => answerOf(session, statement, { consistency: "strong" });

  await ask("INSERT INTO root.tagged.d1(time, heat) VALUES (3, 22.5)");
  expect((await ask("SELECT s FROM root.tagged.d1 WHERE time = 3")).rows).toEqual([[3, 22.5]]);
  await ask("ALTER TIMESERIES root.tagged.d1.heat SET hall='9'");
  expect(firstColumn(await ask("SHOW TIMESERIES WHERE hall = '9'"))).toEqual(["root.tagged.d1.s", "root.tagged.d2.s"]);

  await ask("INSERT INTO root.grid.m4(time, energy) VALUES (1, 7)");
  expect((await ask("SELECT * FROM root.grid.m4")).columns.toSorted()).toEqual(
    ["energy INT64", "phase INT32", "power FLOAT", "state TEXT"].map((column) => `root.grid.m4.${column}`),
  );
  await expect(ask("DROP SCHEMA TEMPLATE meter")).rejects.toMatchObject({ code: "TEMPLATE_IN_USE" });
  await ask("DEACTIVATE SCHEMA TEMPLATE meter FROM root.grid.m2");
  expect(firstColumn(await ask("SHOW PATHS USING SCHEMA TEMPLATE meter"))).toEqual(
    ["m1", "m3", "m4"].map((device) => `root.grid.${device}`),
  );

  const { columns, rows } = await ask("SHOW DATABASES DETAILS root.expiring");
  expect(rows[0]?.[columns.indexOf("TimePartitionInterval INT64")]).toBe("3600000");
}
