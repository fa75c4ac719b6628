import { connect } from "@ringtide/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { FileTables } from "../src/files/file-tables.ts";
import { KEEP_MS, Schema } from "../src/schema/schema.ts";
import { startNode } from "./node.ts";

const SETTINGS = { timeZone: "UTC", searchPath: undefined, pushdown: true, values: {} };

test("statements on stored tags share a recent listing, but see a new table of that name at once", async () => {
  const session = await connect({ addresses: [await startNode()] });
  onTestFinished(() => session.close());
  await session.execute("INSERT INTO root.hall.ovens(time, v) VALUES (1, 1)");
  await session.execute("ALTER TIMESERIES root.hall.ovens.v UPSERT TAGS(line='a')");
  const schema = new Schema({ session, sessionIn: async () => session, files: new FileTables(undefined) });
  const kindIn = async (schemaName: string | undefined): Promise<string> => {
    const reference = { kind: "name", schema: schemaName, name: "ovens_tags" } as const;
    return (await schema.resolve(reference, SETTINGS, new AbortController().signal)).table.kind;
  };
  // The spy only records the statements, which still run on the node.
  const { mock } = vi.spyOn(session, "execute");

  const startMs = performance.now();
  for (const name of ["hall", undefined, "hall", undefined]) expect(await kindIn(name)).toBe("tags");
  const listings = mock.calls.filter(
    ([sql]) => typeof sql === "string" && sql.startsWith("SHOW MEASUREMENT COLUMNS SLIMIT"),
  );
  expect(listings).not.toEqual([]);
  expect(listings.length).toBeLessThanOrEqual(1 + (performance.now() - startMs) / KEEP_MS);

  await session.execute("INSERT INTO root.hall.ovens_tags(time, v) VALUES (1, 1)");
  for (const name of ["hall", undefined]) expect(await kindIn(name)).toBe("series");
});
