import { expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";

const DAY_MS = 86_400_000;
const HALL = ["root.a.hall", "root.a.hall.m1", "root.a.hall.m2", "root.a.hall.m2.motor", "root.a.hallway"];

/** A cluster whose devices have a point of 1970 each. */
async function withHall(nodes: number) {
  const at = await backingUp({ nodes, flags: { undo_hours: "0", expiry_interval_ms: "60000" } });
  await at.sql(...DEVICES.map((device) => `DELETE TIMESERIES ${device}.s`));
  await at.sql(...HALL.map((device) => `INSERT INTO ${device}(time, s) VALUES (1, 1)`));
  const living = async (of: Pick<typeof at, "rows"> = at) =>
    (await of.rows("SELECT s FROM root.a.** ALIGN BY DEVICE")).map((row) => row.split(" ")[1]?.slice("root.a.".length));
  return { at, living };
}

it("the nearest time to live above a device counts", async () => {
  const { at, living } = await withHall(3);
  await at.sql(`SET TTL TO root.a.hall.** ${DAY_MS}`);
  expect(await living()).toEqual(["hall", "hallway"]);
  await at.sql("SET TTL TO root.a.hall.m2 INF");
  expect(await living()).toEqual(["hall", "hall.m2", "hall.m2.motor", "hallway"]);
  await at.sql(`SET TTL TO root.** ${2 * DAY_MS}`);
  expect(await living()).toEqual(["hall.m2", "hall.m2.motor"]);
  expect(await at.rows("SHOW ALL TTL")).toEqual([
    `root.** ${2 * DAY_MS}`,
    `root.a ${2 * DAY_MS}`,
    `root.a.hall.** ${DAY_MS}`,
    "root.a.hall.m2 ",
  ]);
  await at.sql("SET TTL TO root.a INF", "UNSET TTL TO root.a.hall.m2");
  expect(await living()).toEqual(["hall", "hallway"]);
  await at.sql("DELETE DATABASE root.a");
  expect(await at.rows("SHOW ALL TTL")).toEqual([`root.** ${2 * DAY_MS}`]);
  await at.sql("UNSET TTL TO root");
  expect(await at.rows("SHOW ALL TTL")).toEqual([]);
  expect(await refusal(at.sql("SET TTL TO root.a.hall 1ms"))).toMatch(/^STORAGE_GROUP_NOT_FOUND/);
  expect(await refusal(at.sql("SET TTL TO root.a 7d"))).toMatch(
    /^STORAGE_GROUP_NOT_FOUND.*SET TTL TO root\.a\.\*\*, which/,
  );
  expect(await refusal(at.sql("UNSET TTL TO root.a"))).toMatch(/root.a is not a storage group$/);
});

it("deletes from the disk only what the nearest one lets expire, and a backup has all of them", async () => {
  const { at, living } = await withHall(1);
  await at.sql(
    "FLUSH",
    "SET TTL TO root.a.hall.m2.** INF",
    `ALTER DATABASE root.a WITH TTL=${DAY_MS}, DATA_REGION_GROUP_NUM=7`,
  );
  await at.backUp();
  await at.cluster.run(180_000);
  await at.sql("UNSET TTL TO root.a");
  expect(await living()).toEqual(["hall.m2.motor"]);

  const restored = await at.connect(await at.restored(1));
  expect(await living(restored)).toEqual(["hall.m2.motor"]);
  expect(at.site.said.filter((line) => line.includes("TTL"))).toEqual([expect.stringMatching(/^root.a has/)]);
  expect(await restored.rows("SHOW DATABASES DETAILS")).toEqual([expect.stringMatching(/^root.a 1 1 0 .* 7 7$/)]);
});

it("a new database takes its time to live in place of the default", async () => {
  const at = await backingUp({ nodes: 1, flags: { default_ttl: "5000" } });
  await at.sql("CREATE DATABASE root.b WITH TTL=7000", "CREATE DATABASE root.c WITH TIME_PARTITION_INTERVAL=9");
  await at.sql("SET TTL TO root.d.** INF", "CREATE DATABASE root.d");
  expect(await at.rows("SHOW TTL ON root.b, root.c, root.d")).toEqual([
    "root.b 7000",
    "root.c 5000",
    "root.d ",
    "root.d.** ",
  ]);
  await at.sql("SET TTL TO root.f.** 1000", "CREATE DATABASE root.f WITH TTL=7000");
  expect(await at.rows("SHOW TTL ON root.f")).toEqual(["root.f 7000"]);
  expect(await at.rows("SHOW DATABASES DETAILS root.c")).toEqual([expect.stringMatching(/^root.c 1 1 0 9 /)]);
  expect(await refusal(at.sql("ALTER DATABASE root.e WITH TTL=1ms"))).toMatch(/^STORAGE_GROUP_NOT_FOUND/);
});
