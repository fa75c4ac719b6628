import { EPOCH_MS } from "@ringtide/testkit";
import { assert, describe, expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

type Exporting = Awaited<ReturnType<typeof exporting>>;
/** Exports the rows, runs `meanwhile` while no export follows, and then starts one that has no position. */
type Loss = (at: Exporting, meanwhile: () => Promise<void>) => Promise<void>;

const DAY_MS = 86_400_000;

async function exportOnce({ create, tasks, until }: Exporting): Promise<void> {
  await create({ mode: "FULL" });
  await until("it ends", async () => (await tasks()).length === 0);
}

const LOSSES: Readonly<Record<string, Loss>> = {
  "its task has ended": async (at, meanwhile) => {
    await exportOnce(at);
    await meanwhile();
    await at.create();
  },
  "the cluster has forgotten its deleted task": async ({ cluster, create, follows, ask, during }, meanwhile) => {
    const { id } = await create();
    await follows();
    await ask({ do: "deleteExport", path: "root.a" });
    const coordinator = cluster.node(0).node?.cluster.coordinator;
    assert(coordinator !== undefined, "the node runs");
    await during(coordinator.writeMeta(undefined, { kind: "forgetExport", id }));
    await cluster.run(90_000);
    await meanwhile();
    await create();
  },
  "its feed was replaced": async ({ site, create, follows, ask }, meanwhile) => {
    const { id, feed } = await create({ isArchive: true });
    await follows();
    site.toolMachines[0]?.kill();
    await meanwhile();
    await ask({ do: "renewExport", id, feed });
    site.startTool(0);
  },
};

describe.each([false, true])("with table_per_measurement=%s", (tablePerMeasurement) => {
  it.each(Object.entries(LOSSES))("a table loses exactly the deleted rows after %s", async (_, lose) => {
    const at = await exporting({ settings: { tablePerMeasurement } });
    const { sql, table, until } = at;
    const rows = async () => await table(tablePerMeasurement ? "root.a.m" : "root.a");
    for (const device of ["whole", "part", "dropped", "rewritten", "expired"])
      await sql(insert(`root.a.m.${device}`, 1, 1), insert(`root.a.m.${device}`, EPOCH_MS, 2));
    // `follows` compares the table of the database, which is empty if it is split.
    const follows = () => until("the rows", async () => (await rows()).length === 10);
    await lose({ ...at, follows }, async () => {
      await sql("DELETE FROM root.a.m.whole", "DELETE FROM root.a.m.part WHERE s = 2");
      await sql("DELETE TIMESERIES root.a.m.dropped.s");
      await sql("DELETE FROM root.a.m.rewritten", insert("root.a.m.rewritten", 1, 3));
      await sql(`SET TTL TO root.a.m.expired ${DAY_MS}ms`, "DELETE FROM root.a.m.expired");
    });
    await until("the comparison", async () => (await rows()).join().includes("s=3"));
    expect(await rows()).toEqual([
      "root.a.m.dropped 1000 s=1",
      `root.a.m.dropped ${EPOCH_MS}000 s=2`,
      "root.a.m.expired 1000 s=1",
      "root.a.m.part 1000 s=1",
      "root.a.m.rewritten 1000 s=3",
    ]);
  });
});

it("does not repeat a deletion that the table has had, because its rows may have been written again", async () => {
  const at = await exporting();
  const { sql, table } = at;
  await sql(insert("root.a.d", 1, 1));
  await exportOnce(at);
  await sql("DELETE FROM root.a.d", insert("root.a.d", 1, 2));
  await exportOnce(at);
  await sql("DELETE TIMESERIES root.a.d.s", insert("root.a.e", 1, 3));
  await exportOnce(at);
  expect(await table("root.a")).toEqual(["root.a.d 1000 s=2", "root.a.e 1000 s=3"]);
});
