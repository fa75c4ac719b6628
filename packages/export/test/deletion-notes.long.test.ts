import { damageDataFiles } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

const KEEPS_EXPIRED = "exported tables keep the rows that have expired in the cluster (older than 30d)";
const KEEPS_ROWS = "exported tables keep their rows of these series";

/** `root.a` and `root.b` have a TTL, and only `root.a` is exported. */
async function started(order = {}) {
  const at = await exporting({ starts: false });
  await at.sql(insert("root.a.d", 1, 1), insert("root.b.d", 1, 1), "SET TTL TO root.** 30d");
  await at.sql("INSERT INTO root.a.d(time, s) VALUES (now(), 2)");
  await at.create(order);
  const notesOn = async (sql: string): Promise<string> => (await at.during(at.session.execute(sql))).notes.join("\n");
  return { ...at, notesOn };
}

describe("DELETE FROM and its preview", () => {
  it("say so if the time range includes expired rows that an export has", async () => {
    const { notesOn } = await started();
    for (const sql of [
      "DELETE FROM root.a.d.s WHERE time < now() - 1d",
      "DELETE FROM root.*.d.s WHERE time IN (1, 5)",
      "DELETE FROM root.a",
    ])
      for (const text of [`EXPLAIN ${sql}`, sql]) expect(await notesOn(text), text).toContain(KEEPS_EXPIRED);
  });

  it("say nothing for recent rows, other paths, conditions on values, or without a TTL", async () => {
    const { sql, notesOn } = await started();
    const expectSilent = async (statement: string): Promise<void> => {
      for (const text of [`EXPLAIN ${statement}`, statement]) expect(await notesOn(text), text).not.toContain("export");
    };
    await expectSilent("DELETE FROM root.a.d.s WHERE s = 2");
    await expectSilent("DELETE FROM root.a WHERE time >= now() - 29d");
    await expectSilent("DELETE FROM root.b");
    await sql("SET TTL TO root.a INF");
    await expectSilent("DELETE FROM root.a.d");
  });

  it("say so for an archive", async () => {
    const { notesOn } = await started({ isArchive: true });
    expect(await notesOn("DELETE FROM root.a")).toContain(KEEPS_EXPIRED);
  });

  it("say so between two runs of export-parquet, whose task is then deleted", async () => {
    const { ask, notesOn } = await started();
    await ask({ do: "deleteExport", path: "root.a.**" });
    expect(await notesOn("DELETE FROM root.a")).toContain(KEEPS_EXPIRED);
  });
});

it.each(["DELETE TIMESERIES root.#.d.s", "DROP DATABASE root.#"])(
  "%s says that tables keep their rows",
  async (sql) => {
    const { notesOn } = await started();
    for (const text of [`EXPLAIN ${sql}`, sql]) {
      expect(await notesOn(text.replace("#", "a")), text).toContain(KEEPS_ROWS);
      expect(await notesOn(text.replace("#", "b")), text).not.toContain(KEEPS_ROWS);
    }
  },
);

it("PURGE DELETIONS names the copies that it does not erase", async () => {
  const { sql, create, session, during } = await exporting({ starts: false });
  const purge = async (): Promise<readonly string[]> => (await during(session.execute("PURGE DELETIONS"))).notes;
  await sql(insert("root.a.d", 1, 1), "DELETE FROM root.a.d");
  expect(await purge()).toEqual([]);
  await create();
  await sql("CREATE CONTINUOUS QUERY q BEGIN SELECT sum(s) INTO root.b.d(s) FROM root.a.d GROUP BY time(1h) END");
  expect(await purge()).toEqual([expect.stringMatching(/copies.*: exported tables.* results of continuous queries$/)]);
});

it("refuses a deletion that is too large to reach the table, and takes its parts", async () => {
  const { sql, create, follows, table } = await exporting({ flags: { raft_log_buffer_size: "65536" } });
  // Each of the 2,400 series has its own time span, which takes 32 bytes of the deletion's log entry.
  const names = Array.from({ length: 40 }, (_, at) => `s${at}`);
  for (const [part, half] of ["a.x", "a.y", "b.x", "b.y"].entries())
    for (let device = 0; device < 30; device++) {
      const rows = names.map(
        (_, row) => `(${part * 10_000 + device * 100 + row}, ${names.map((_, at) => (at === row ? 1 : "NULL"))})`,
      );
      await sql(`INSERT INTO root.${half}.d${device}(time, ${names}) VALUES ${rows}`);
    }
  await create();
  await follows();
  await expect(sql("DELETE FROM root.a")).rejects.toMatchObject({
    code: "QUERY_TOO_LARGE",
    message: expect.stringContaining("an export or sync target would keep"),
  });
  await follows();
  expect(await table("root.a")).toHaveLength(2400);
  await sql("DELETE FROM root.b", "DELETE FROM root.a.x", "DELETE FROM root.a.y");
  await follows();
  expect(await table("root.a")).toEqual([]);
});

it("refuses a deletion of rows in a damaged file until its repair, unless the export keeps them anyway", async () => {
  const { site, cluster, sql, create, follows, table } = await exporting();
  await sql(insert("root.a.d", 1, 1), insert("root.a.dropped", 1, 1));
  await create();
  await follows();
  const repair = await damageDataFiles(cluster);
  // A read reconnects first, or the outcome of the deletion would be unknown.
  await sql("SHOW DATABASES");
  await expect(sql("DELETE FROM root.a.d")).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  await sql("DELETE TIMESERIES root.a.dropped.s");
  await repair();
  site.startCollectors();
  await sql("DELETE FROM root.a.d");
  await cluster.run(30_000);
  expect(await table("root.a")).toEqual(["root.a.dropped 1000 s=1"]);
});

it("keeps a deletion undoable if only some groups refuse it", async () => {
  const { sql, session, during, create } = await exporting({
    nodes: 3,
    starts: false,
    flags: { raft_log_buffer_size: "65536" },
  });
  // Each of these 420 series has nine spans of its own, which take 160 bytes of the deletion's log entry.
  for (let first = 0; first < 420; first += 10) {
    const names = Array.from({ length: 10 }, (_, at) => `s${first + at}`);
    const rows = names.flatMap((_, own) =>
      Array.from({ length: 9 }, (_, day) => [
        day * 86_400_000 + first + own,
        ...names.map((_, at) => (at === own ? 1 : "NULL")),
      ]),
    );
    await sql(`INSERT INTO root.a.wide(time, ${names}) VALUES ${rows.map((row) => `(${row})`)}`);
  }
  await sql(...Array.from({ length: 12 }, (_, at) => insert(`root.a.small.d${at}`, 1, 1)));
  await create();
  const smallRows = async () =>
    (await during(session.execute("SELECT s FROM root.a.small.* ALIGN BY DEVICE").then((rows) => rows.toArray())))
      .length;
  await expect(sql("DELETE FROM root.a")).rejects.toMatchObject({
    code: "OUTCOME_UNKNOWN",
    message: expect.stringMatching(/would keep some rows.*listed as deletion 1/),
  });
  expect(await smallRows()).toBeLessThan(12);
  // The group that refused has no trash of it.
  await expect(sql("UNDO DELETION 1")).rejects.toMatchObject({ code: "UNDO_INCOMPLETE" });
  expect(await smallRows()).toBe(12);
});
