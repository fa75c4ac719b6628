import { utf8Bytes } from "@ringtide/common";
import type { CreatedExport, ExportHistory, TaskReport } from "@ringtide/proto";
import { LAKE } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

const ORDER = { do: "createExport", mode: "FULL_AND_CONTINUOUS", destination: LAKE } as const;

describe("a path that matches nothing", () => {
  it("gets a note when its task is created, which names only what the user may read", async () => {
    const { sql, ask } = await exporting({ starts: false });
    await sql(insert("root.plant.boiler", 1, 1, "speed"), "CREATE USER ann 'secret'", "GRANT EXPORT TO USER ann");
    await sql("GRANT READ ON root.plant.boyler.** TO USER ann");
    const noteOn = async (path: string, as = {}) => (await ask<CreatedExport>({ ...ORDER, path }, as)).note;
    expect(await noteOn("root.plnat.**")).toBe("no series below root.plnat, did you mean root.plant?");
    for (const path of ["root.plant.boilr", "root.*.boiler.sped", "root.plant.x*"])
      expect(await noteOn(path), path).toMatch(/^no series/);
    for (const path of ["root.plant", "root.*.boiler", "root.plant.boiler.speed", "**"])
      expect(await noteOn(path), path).toBeUndefined();
    expect(await noteOn("root.plant.boyler", { user: "ann", password: "secret" })).toMatch(/^no series(?!.*boiler)/);
  });

  it("is reported by the status and the doctor until rows arrive", async () => {
    const { cluster, sql, create, task, tasks, problems } = await exporting({ settings: { commitIntervalMs: 60_000 } });
    await sql(insert("root.a.d", 1, 1));
    await create({ path: "root.a.e" });
    await task("it runs", ({ state }) => state === "RUNNING");
    expect([await tasks(), await problems()]).toMatchObject([[{ isEmpty: true }], []]);
    await cluster.run(300_000);
    expect(await problems()).toMatchObject([{ problem: "export-empty", text: expect.stringContaining("root.a.e") }]);
    await sql(insert("root.a.e", 1, 1));
    await task("it has rows", ({ isEmpty }) => isEmpty === undefined);
    expect(await problems()).toEqual([]);
  });

  it("is reported in the history of mode FULL", async () => {
    const { sql, create, tasks, until, ask } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    for (const path of ["root.a", "root.b"]) {
      await create({ path, mode: "FULL" });
      await until("it ends", async () => (await tasks()).length === 0);
    }
    const history = (await ask<ExportHistory>({ do: "exportHistory" })).tasks;
    expect(history.map(({ outcome, reason }) => [outcome, reason])).toEqual([
      ["SUCCESS", expect.stringContaining("no rows")],
      ["SUCCESS", undefined],
    ]);
  });
});

it("counts the same rows after a restart, also those of a storage group that was deleted", async () => {
  const { site, cluster, sql, create, follows, task, tasks } = await exporting({
    nodes: 2,
    settings: { commitBytes: 100 },
  });
  const rowsOf = (report?: TaskReport) => report?.subtasks.map(({ rows }) => rows) ?? [];
  for (let i = 0; i < 6; i++) await sql(insert(`root.a.d${i}`, 1, i));
  await sql(insert("root.b.d", 1, 1), "ALTER TIMESERIES root.a.d0.s ADD TAGS hall=7");
  await create({ path: "root" });
  const before = rowsOf(await task("all is counted", (one) => rowsOf(one).reduce((a, b) => a + b, 0) === 7));
  await sql("DELETE STORAGE GROUP root.b");
  site.toolMachines[0]?.kill();
  site.startTool(0);
  await cluster.run(25_000);
  expect(rowsOf((await tasks())[0])).toEqual(before);
  await sql(insert("root.a.d0", 2, 2));
  await follows();
  await task("it counts on", (one) => rowsOf(one).reduce((a, b) => a + b, 0) === 8);
});

it.each([
  ["is deleted", "root.a", []],
  ["is deleted, and has an unusual name", "root.`a b`", []],
  ["is replaced by one below it", "root.a", ["SET STORAGE GROUP TO root.a.d"]],
])(
  "follows DELETE FROM when the SyncTool dies after the first commit, and the storage group %s",
  async (_, group, more) => {
    const { site, cluster, store, sql, create, table, tasks } = await exporting();
    await sql(insert(`${group}.d`, 1, 1), insert(`${group}.d`, 2, 2));
    // Other tables in the destination must not cause a failure.
    store.objects.set(`${LAKE}/root.z/_delta_log/${"0".repeat(20)}.json`, utf8Bytes("damaged"));
    let folder: string | undefined;
    store.onCreated = (url) => {
      folder ??= /([^/]+)\/_delta_log/.exec(url)?.[1];
    };
    await create({ path: "root" });
    await cluster.runUntil(() => folder !== undefined, 30_000, "the first commit");
    site.toolMachines[0]?.kill();
    await sql(`DELETE FROM ${group}.d.s WHERE time = 1`, `DELETE STORAGE GROUP ${group}`, ...more);
    site.startTool(0);
    await cluster.run(30_000);
    expect(await table(folder ?? "")).toEqual([expect.stringMatching(/ 2000 s=2$/)]);
    expect(await tasks()).toMatchObject([{ state: "RUNNING" }]);
  },
);

it("has FAILED while the credentials for its destination are expired, and resumes automatically with new ones", async () => {
  const { cluster, store, sql, create, follows, task, tasks, table } = await exporting();
  await sql(insert("root.a.d", 1, 1));
  await create();
  await follows();
  store.refusal = "UNAUTHENTICATED";
  await sql(insert("root.a.d", 2, 2));
  await task("it fails", ({ state }) => state === "FAILED");
  store.refusal = undefined;
  await cluster.run(65_000);
  expect(await table("root.a")).toHaveLength(2);
  expect(await tasks()).toMatchObject([{ state: "RUNNING" }]);
});

it("exports the quoted names that a wildcard matches", async () => {
  const { sql, create, tasks, until, table } = await exporting();
  await sql(insert("root.a.Fan1", 1, 1), insert('root.a."Fan 2"', 1, 1), insert('root.a."Pump 2"', 1, 1));
  await create({ path: "root.a.Fan*", mode: "FULL" });
  await until("it ends", async () => (await tasks()).length === 0);
  expect(await table("root.a")).toEqual([expect.stringContaining("Fan 2"), expect.stringContaining("Fan1")]);
});
