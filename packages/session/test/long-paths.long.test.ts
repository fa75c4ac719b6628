import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/** Their series have the longest path, in characters of one and of three bytes. */
const DEVICES = ["x", "表"].map((char) => "root.long.m.d:".padEnd(16_382, char));
const LONG_FIELD = "f".repeat(16_000);

it("the longest paths survive the log, data files, a restart, a continuous query and a backup", async () => {
  const at = await backingUp({ nodes: 3 });
  await at.cluster.run(2000);
  const write = (time: number) =>
    at.sql(
      ...DEVICES.map((device) => `INSERT INTO ${device}(time, v) VALUES (${time}, 1.5)`),
      `INSERT INTO root.long.n(time, ${LONG_FIELD}) VALUES (${time}, 1.5)`,
    );
  await write(1);
  await at.sql("FLUSH");
  await write(2);
  const select = `SELECT count(v) INTO root.c.a--b(n) FROM ${DEVICES[0]} GROUP BY time(1s)`;
  await at.sql("FLUSH", "FULL MERGE", `CREATE CQ long BEGIN ${select} END`);
  await write(3);
  for (const node of at.cluster.nodes) node.kill();
  for (const node of at.cluster.nodes) node.start();
  await at.cluster.run(5000);
  await at.sql("DELETE TIMESERIES root.c.**", `DELETE FROM ${DEVICES[0]}.v WHERE time < 2`);
  await at.cluster.run(15_000);
  expect(await at.rows("SHOW DEVICES root.c.**")).toEqual(["root.c.a--b"]);
  await at.backUp();
  for (const { rows } of [at, await at.connect(await at.restored(3))]) {
    expect(await rows("SELECT count(*) FROM root.long.**")).toEqual(["2 3 3"]);
    expect(await rows("SHOW DEVICES root.long.m.**")).toEqual(DEVICES);
  }
  expect(await refusal(at.sql(`INSERT INTO ${DEVICES[0]}(time, vw) VALUES (1, 1)`))).toMatch(
    /^PATH_INVALID: .*has 16385 characters, and the limit is 16384/,
  );
  expect(await refusal(at.sql(`CREATE DATABASE root.${"g".repeat(1020)}`))).toContain("the limit is 1024");
  expect(await refusal(at.sql(`CREATE TIMESERIES root${".g".repeat(2048)} INT32`))).toContain("more than 2048 names");
});

it("long names count against max_series by their size, until they are deleted", async () => {
  const at = await backingUp({ nodes: 1, flags: { max_series: "1000" } });
  await at.cluster.run(2000);
  const insert = (n: number) => at.sql(`INSERT INTO root.long.${`d${n}`.padEnd(16_000, "表")}(time, v) VALUES (1, 1)`);
  for (let n = 0; n < 16; n++) await insert(n);
  expect(await refusal(insert(16))).toMatch(/^SERIES_LIMIT/);
  await at.sql("DELETE TIMESERIES root.long.**");
  await insert(16);
});

it("what touches a name is a part of it, whichever series exist", async () => {
  const at = await backingUp({ nodes: 1 });
  await at.sql("INSERT INTO root.db.a(time, v, w--, p, q, r&&d) VALUES (1, 1, 2, true, true, 7)");
  expect(await at.rows("COUNT TIMESERIES root.db.a.w--")).toEqual(["1"]);
  expect(await at.rows("SELECT r&&d FROM root.db.a")).toEqual(["1 7"]);
  for (const sql of [
    "SELECT v FROM root.db.a--",
    "SELECT v FROM root.db.a--device\nLIMIT 1",
    "SELECT p&&q FROM root.db.a",
    "DELETE FROM root.db.a.v--old",
    "DELETE TIMESERIES root.db.a.v--old",
  ])
    expect(await refusal(at.sql(sql)), sql).toMatch(/^PATH_NOT_FOUND: .*was read as one path/s);
  expect(await at.rows("SELECT v FROM root.db.a")).toEqual(["1 1"]);
});
