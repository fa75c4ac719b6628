import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

describe("an aggregate of a wildcard in SELECT INTO", () => {
  let at: Awaited<ReturnType<typeof backingUp>>;
  const WINDOW = "FROM root.raw.** WHERE time >= 0 AND time < 10 GROUP BY time(10ms)";
  const written = async (below: string) =>
    (await at.rows(`SELECT LAST * FROM ${below}`)).map((row) => /root\S+ \S+/.exec(row)?.[0].slice(below.length + 1));

  beforeAll(async () => {
    at = await backingUp({ nodes: 3, seed: 1 });
    await at.cluster.run(2000);
    // `state` is a text in one device and a number in another.
    await at.sql(
      "INSERT INTO root.raw.m.id:a(time, heat, state, is_open) VALUES (1, 1.5, 'on', true), (2, 3.5, 'off', false)",
      "INSERT INTO root.raw.m.id:b(time, heat, state) VALUES (1, 5.5, 7.5)",
      "INSERT INTO root.raw.m.id:c(time, message) VALUES (1, 'only texts')",
    );
  });

  const ALL = ["m.id:a.heat 2.5", "m.id:b.heat 5.5", "m.id:b.state 7.5"];
  it.each([
    ["avg(*) INTO root.t.::(::)", WINDOW, ALL],
    ["avg(*) INTO root.t.::(::)", `${WINDOW} ALIGN BY DEVICE`, ALL],
    ["avg(*) INTO root.t.m(::)", `${WINDOW} ALIGN BY TAGS(id)`, ALL],
    ["avg(*) INTO root.t.::(::)", WINDOW.replace("WHERE", "WHERE TAGS(id) = 'a' AND"), ["m.id:a.heat 2.5"]],
    ["max_value(*) INTO root.t.::(::)", WINDOW, ALL.with(0, "m.id:a.heat 3.5")],
    ["sum(*) INTO root.t.::(::)", "FROM root.raw.m.id:a WHERE state = 'off'", ["m.id:a.heat 3.5"]],
  ])("skips the series of other types: %s %s", async (head, rest, expected) => {
    await at.sql(`SELECT ${head} ${rest}`);
    expect(await written("root.t")).toEqual(expected);
    await at.sql("DELETE DATABASE root.t");
  });

  it("says so, and skips nothing that the aggregate accepts", async () => {
    const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
    const notesOf = async (name: string) =>
      (await at.during(session.execute(`SELECT ${name}(*) INTO root.${name}s.::(::) ${WINDOW}`))).notes;
    expect(await notesOf("avg")).toEqual([
      "avg(*) skips any series of these types: BOOLEAN, TEXT, STRING, DATE, TIMESTAMP, BLOB",
    ]);
    expect(await notesOf("count")).toEqual([]);
    expect(await written("root.counts")).toHaveLength(6);
  });

  it.each([
    `SELECT avg(message) INTO root.t.::(::) ${WINDOW}`,
    "SELECT avg(*) INTO root.t.d(a, b, c) FROM root.raw.m.id:a",
  ])("still rejects %s", async (statement) => {
    await expect(at.sql(statement)).rejects.toMatchObject({ code: "SQL_SEMANTIC" });
  });

  it.each([
    ["plain", ""],
    // With a short TTL, each run first looks for the value before its range.
    ["filled", "FILL(previous)"],
  ])("keeps a %s continuous query running when a text series appears", async (name, fill) => {
    const select = `SELECT avg(*) INTO root.${name}_means.::(::) FROM root.${name}.** GROUP BY time(1s) ${fill}`;
    await at.sql(`CREATE DATABASE root.${name} WITH TTL=20s`, `CREATE CQ ${name} RESAMPLE FOR 3s BEGIN ${select} END`);
    await at.cluster.run(2000);
    const nowMs = Math.floor(EPOCH_MS + at.cluster.world.nowMs);
    await at.sql(`INSERT INTO root.${name}.d(time, heat, state) VALUES (${nowMs + 1000}, 1.5, 'on')`);
    await at.cluster.run(10_000);
    expect(await written(`root.${name}_means`)).toEqual(["d.heat 1.5"]);
    expect((await at.rows("SHOW CQS")).join()).not.toContain("needs numbers");
  });
});
