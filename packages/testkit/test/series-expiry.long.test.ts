import { expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";

const INTERVAL_MS = 1000;
/** Enough for a flush and for two searches that find a device empty. */
const ROUNDS_MS = 10 * INTERVAL_MS;
const DAY_MS = 86_400_000;

/** A cluster in which each of `DEVICES` has a point of 1970. */
async function started(nodes: number, flags: Readonly<Record<string, string>> = {}) {
  const at = await backingUp({ nodes, flags: { undo_hours: "0", expiry_interval_ms: String(INTERVAL_MS), ...flags } });
  const devicesLater = async () => {
    await at.cluster.run(ROUNDS_MS);
    return (await at.rows("SHOW DEVICES root.a")).map((row) => row.split(" ")[0]?.slice("root.a.".length));
  };
  return { ...at, devicesLater };
}

it("removes devices without live points only if the storage group has both a TTL and EXPIRE_SERIES", async () => {
  const { sql, rows, devicesLater } = await started(3);
  await sql("ALTER DATABASE root.a WITH EXPIRE_SERIES=true", `CREATE DATABASE root.b WITH TTL=${DAY_MS}`);
  await sql("INSERT INTO root.b.d(time, s) VALUES (1, 1)");
  expect(await devicesLater()).toHaveLength(DEVICES.length);
  await sql("INSERT INTO root.a.d1(time, other) VALUES (now(), 1)", "CREATE TIMESERIES root.a.empty.s INT32");
  await sql(`SET TTL TO root.a.d2 INF`, `ALTER DATABASE root.a WITH TTL=${DAY_MS}`);
  expect(await rows("SHOW DATABASES SETTINGS")).toEqual(["root.a 1d true", "root.b 1d false"]);
  expect(await devicesLater()).toEqual(["d1", "d2"]);
  expect(await rows("COUNT TIMESERIES root.a.d1")).toEqual(["2"]);
  expect(await rows("COUNT TIMESERIES root.b")).toEqual(["1"]);
});

it("keeps devices with an alias, tags, attributes or a template", async () => {
  const { sql, devicesLater } = await started(1);
  await sql(
    "ALTER TIMESERIES root.a.d0.s UPSERT ALIAS=speed",
    "ALTER TIMESERIES root.a.d1.s ADD TAGS unit=rpm",
    "ALTER TIMESERIES root.a.d2.s ADD ATTRIBUTES maker=x",
    "CREATE TEMPLATE t (s DOUBLE)",
    "SET TEMPLATE t TO root.a.made",
    "INSERT INTO root.a.made(time, s) VALUES (1, 1)",
    `ALTER DATABASE root.a WITH TTL=${DAY_MS}, EXPIRE_SERIES=true`,
  );
  expect(await devicesLater()).toEqual(["d0", "d1", "d2", "made"]);
});

it("stops when the setting is turned off, and a removed device can return with another type", async () => {
  const { sql, rows, devicesLater } = await started(1);
  await sql(`ALTER DATABASE root.a WITH TTL=${DAY_MS}, EXPIRE_SERIES=true`);
  expect(await devicesLater()).toEqual([]);
  await sql("ALTER DATABASE root.a WITH EXPIRE_SERIES=false", "INSERT INTO root.a.d0(time, s) VALUES (2, 'text')");
  expect(await devicesLater()).toEqual(["d0"]);
  expect(await refusal(sql("ALTER DATABASE root.a WITH EXPIRE_SERIES=1"))).toMatch(/takes true or false/);
  expect(await rows("SHOW DATABASES SETTINGS")).toEqual(["root.a 1d false"]);
});

it("CREATE TIMESERIES says so if expiry would remove the series", async () => {
  const { sql, cluster, during } = await started(1);
  const { session } = await during(cluster.connect({}));
  const notesOn = async (text: string) => (await during(session.execute(`CREATE ${text}`))).notes;
  await sql("ALTER DATABASE root.a WITH EXPIRE_SERIES=true");
  expect(await notesOn("TIMESERIES root.a.forever.s INT32")).toEqual([]);
  await sql(`SET TTL TO root.a ${DAY_MS}`, `CREATE DATABASE root.b WITH TTL=${DAY_MS}`);
  expect(await notesOn("TIMESERIES root.a.plain.s INT32")).toEqual([
    expect.stringContaining("root.a has EXPIRE_SERIES, so this series is removed"),
  ]);
  for (const text of [
    "TIMESERIES root.a.tagged.s WITH DATATYPE=INT32 TAGS(unit=bar)",
    "ALIGNED TIMESERIES root.a.aligned(s INT32)",
    "TIMESERIES root.b.d.s INT32",
  ])
    expect(await notesOn(text), text).toEqual([]);
});
