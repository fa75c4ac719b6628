import { expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";

const insert = (device: string, name: string) => `INSERT INTO ${device}(time, ${name}) VALUES (2, 2)`;

it("one full node makes all leaders of its groups reject new series, but only while it answers", async () => {
  const { cluster, sql, problems } = await backingUp();
  cluster.node(2).node?.cluster.changeLimits({ maxSeries: DEVICES.length });
  await cluster.run(5000);
  for (const device of DEVICES) {
    expect(await refusal(sql(insert(device, "t")))).toContain(
      `SERIES_LIMIT: cannot create ${device}.t: node 3 has reached max_series (12), and root.a holds 12 series there; path level 2 in root.a has the most values`,
    );
    await sql(insert(device, "s"));
  }
  expect((await problems()).map(({ problem }) => problem)).toContain("series-limit");
  cluster.node(2).kill();
  await cluster.run(10_000);
  await sql(...DEVICES.map((device) => insert(device, "t")));
});

it("doctor warns before the limit is reached", async () => {
  const { cluster, sql, problems } = await backingUp({ nodes: 1, flags: { max_series: "40" } });
  const found = async () => {
    await cluster.run(1000);
    return (await problems()).filter(({ problem }) => problem.startsWith("series")).map(({ text }) => text);
  };
  await sql(...Array.from({ length: 19 }, (_, i) => insert("root.a.d0", `s${i}`)));
  expect(await found()).toEqual([]);
  await sql(insert("root.a.d0", "last"));
  expect(await found()).toEqual([
    "node 1 holds 32 series, and its max_series is 40; path level 3 in root.a, the measurement, has the most values (21 names in one device)",
  ]);
});

it("a template creates no series at the limit, and its devices still accept rows", async () => {
  const { sql, rows } = await backingUp({ nodes: 1, flags: { max_series: "14" } });
  await sql("CREATE TEMPLATE t (x DOUBLE, y DOUBLE)", "SET TEMPLATE t TO root.a.cars", insert("root.a.cars.c1", "x"));
  for (const statement of [insert("root.a.cars.c2", "x"), "CREATE TIMESERIES OF TEMPLATE ON root.a.cars.c2"])
    expect(await refusal(sql(statement))).toMatch(/^SERIES_LIMIT: cannot create root\.a\.cars\.c2\.x/);
  await sql(insert("root.a.cars.c1", "y"));
  expect(await rows("COUNT TIMESERIES root.a")).toEqual(["14"]);
});

it("expired series make room", async () => {
  const flags = { max_series: String(DEVICES.length), expiry_interval_ms: "1000" };
  const { cluster, sql } = await backingUp({ nodes: 1, flags });
  expect(await refusal(sql(insert("root.a.new", "s")))).toMatch(/^SERIES_LIMIT/);
  await sql("ALTER DATABASE root.a WITH TTL=1d, EXPIRE_SERIES=true");
  await cluster.run(10_000);
  await sql(insert("root.a.new", "s"));
});

it("a shortened TTL keeps its series for UNDO until the limit is reached, and then says that it may have lost them", async () => {
  const flags = { max_series: String(DEVICES.length + 1), expiry_interval_ms: "1000" };
  const { cluster, sql, rows } = await backingUp({ nodes: 1, flags });
  await sql("ALTER DATABASE root.a WITH TTL=1d, EXPIRE_SERIES=true", "CREATE DATABASE root.b", "SET TTL TO root.b 1d");
  await cluster.run(10_000);
  expect(await rows("COUNT TIMESERIES root.a")).toEqual([String(DEVICES.length)]);
  await sql("CREATE TIMESERIES root.a.d0.t INT32");
  await cluster.run(10_000);
  expect(await rows("COUNT TIMESERIES root.a")).toEqual(["0"]);
  expect(await rows("SHOW DELETIONS")).toEqual([
    expect.stringMatching(/partial .*max_series/),
    expect.stringContaining("available"),
  ]);
});

it("a group rejects new series before their ids exceed 32 bits, and files keep the highest ids", async () => {
  const { cluster, sql, rows } = await backingUp({ nodes: 1 });
  const running = cluster.node(0).node?.cluster;
  // Creating that many series would take days.
  for (const { group } of running?.metaState.table.groups ?? []) {
    const schema = running?.replica(group)?.storage?.schema as unknown as { restoreNextIds(ids: object): void };
    schema.restoreNextIds({ device: 2 ** 32 - 2 ** 27 - 1, series: 2 ** 32 - 2 ** 27 - 1 });
  }
  await sql(insert("root.a.last", "s"), "FLUSH");
  expect(await refusal(sql(insert("root.a.last", "t")))).toMatch(/^SERIES_LIMIT: .* has used up its 32-bit series ids/);
  await sql("INSERT INTO root.a.last(time, s) VALUES (3, 3)", "FLUSH");
  expect(await rows("SELECT s FROM root.a.last")).toEqual(["2 2", "3 3"]);
});
