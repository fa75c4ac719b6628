import { assert, saltOf } from "@ringtide/common";
import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

const LARGE = 2n ** 53n + 1n;

async function running(nodes: number) {
  const at = await backingUp({ nodes });
  await at.cluster.run(2000);
  const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
  const answer = async (sql: string) => {
    const result = await at.during(session.execute(sql));
    const values = (await at.during(result.toArray())).flatMap((row) => row.values);
    return { values, types: result.columns.map(({ type }) => type), notes: result.notes, losses: result.losses };
  };
  /** Creates the series `v` of a device, with points from the time `from` on. */
  const create = async (device: string, type: string, values: readonly unknown[], from = 1) => {
    await at.sql(`CREATE TIMESERIES ${device}.v ${type}`);
    for (const [i, value] of values.entries())
      await at.sql(`INSERT INTO ${device}(time, v) VALUES (${from + i}, ${value})`);
  };
  return {
    ...at,
    answer,
    create,
    valuesOf: async (device: string) => (await answer(`SELECT v FROM ${device}`)).values,
  };
}

let at: Awaited<ReturnType<typeof running>>;
beforeAll(async () => {
  at = await running(3);
});

describe("ALTER TIMESERIES", () => {
  it.each([
    ["INT32", "INT64", [-7], [3_000_000_000n, LARGE], [-7n, 3_000_000_000n, LARGE]],
    ["FLOAT", "DOUBLE", [0.1], [0.1, 1e300], [Math.fround(0.1), 0.1, 1e300]],
  ])("widens %s to %s, through a compaction and an undo", async (from, to, before, after, expected) => {
    const device = `root.altered.from_${from}`;
    await at.create(device, from, before);
    await at.sql("FLUSH", `ALTER TIMESERIES ${device}.v SET DATA TYPE ${to}`);
    await at.sql(`INSERT INTO ${device}(time, v) VALUES (2, ${after[0]}), (3, ${after[1]})`);
    expect(await at.valuesOf(device)).toEqual(expected);
    await at.sql(`DELETE TIMESERIES ${device}.v`);
    await undoLast();
    await at.sql("FLUSH", "FULL MERGE");
    expect(await at.answer(`SELECT v FROM ${device}`)).toEqual({
      values: expected,
      types: [to],
      notes: [],
      losses: [],
    });
  });

  it("leaves a FLOAT among integers until FROM FLOAT names it, and narrows nothing", async () => {
    for (const [i, type] of ["INT32", "FLOAT", "DATE"].entries()) await at.create(`root.some.d${i}`, type, []);
    const alter = (type: string) => at.answer(`ALTER TIMESERIES root.some.** SET DATA TYPE ${type}`);
    const types = async () => (await at.answer("SELECT v FROM root.some.*")).types;
    await alter("INT64");
    expect(await types()).toEqual(["INT64", "FLOAT", "DATE"]);
    expect((await alter("DOUBLE")).notes.join()).toContain("add FROM FLOAT");
    expect(await types()).toEqual(["DOUBLE", "FLOAT", "DATE"]);
    await alter("DOUBLE FROM FLOAT");
    expect(await types()).toEqual(["DOUBLE", "DOUBLE", "DATE"]);
    expect(await refusal(alter("INT64"))).toMatch(/^UNSUPPORTED/);
  });
});

async function undoLast(): Promise<readonly string[]> {
  const { values, types } = await at.answer("SHOW DELETIONS");
  const numbers = values.filter((_, i) => i % types.length === 0).map(Number);
  return (await at.answer(`UNDO DELETION ${Math.max(...numbers)}`)).notes;
}

describe("UNDO after a series was created again", () => {
  it.each([
    ["FLOAT", "DOUBLE", [0.1], [Math.fround(0.1), 9]],
    ["INT32", "INT64", [-5], [-5n, 9n]],
    ["INT32", "DOUBLE", [-5], [-5, 9]],
    ["INT64", "DOUBLE", [5, LARGE], [5, 9]],
    ["INT32", "FLOAT", [5, 2 ** 24 + 1], [5, 9]],
    ["DOUBLE", "FLOAT", [0.5, 0.1], [0.5, 9]],
  ])("restores the %s values that %s holds exactly", async (from, to, before, expected) => {
    const device = `root.undone.${from}_${to}`;
    await at.create(device, from, before);
    await at.sql(`DELETE TIMESERIES ${device}.v`);
    await at.create(device, to, [9], 100);
    const notes = await undoLast();
    expect(await at.valuesOf(device)).toEqual(expected);
    expect(notes.join().includes(`is now ${to}`)).toBe(expected.length <= before.length);
  });

  it("restores the rest after the statement that it advises", async () => {
    await at.create("root.undone.rest", "INT64", [5, LARGE]);
    await at.sql("DELETE TIMESERIES root.undone.rest.v");
    await at.create("root.undone.rest", "INT32", []);
    await at.sql(/ALTER .* INT64/.exec((await undoLast()).join("\n"))?.[0] ?? "no advice");
    await undoLast();
    expect(await at.valuesOf("root.undone.rest")).toEqual([5n, LARGE]);
  });
});

describe.each([
  ["ALIGN BY DEVICE", "::(::)", "devices"],
  ["ALIGN BY TAGS(host)", "m(v)", "sets"],
])("INTO with %s over unlike devices", (align, target, name) => {
  it.each([
    ["TEXT", "'n/a'", "skipped 1 TEXT series"],
    ["INT64", LARGE, "rounded integers beyond ±2^53 in v"],
  ])("fails instead of losing a value of %s, for which SELECT has a note", async (type, value, note) => {
    const top = `root.${name}_${type}`;
    await at.create(`${top}.m.host:a`, type, [value]);
    for (const host of ["b", "c"]) await at.create(`${top}.m.host:${host}`, "DOUBLE", [1.5]);
    const copy = at.answer(`SELECT v INTO ${top}_copy.${target} FROM ${top}.m.* ${align}`);
    await expect(copy).rejects.toThrow(note);
    expect(await at.valuesOf(`${top}_copy.m.*`)).toEqual([]);
    expect((await at.answer(`SELECT v FROM ${top}.m.* ${align}`)).notes.join()).toContain(note);
  });

  it("keeps the types of existing targets", async () => {
    await at.create(`root.${name}.m.host:a`, "INT64", [4]);
    await at.create(`root.${name}.m.host:b`, "DOUBLE", [1.5]);
    await at.create(`root.${name}_copy.m.host:a`, "INT64", []);
    await at.sql(`SELECT v INTO root.${name}_copy.${target} FROM root.${name}.m.* ${align}`);
    expect(await at.valuesOf(`root.${name}_copy.m.*`)).toEqual([4n, 1.5]);
  });
});

describe.each([
  ["::(::)", ""],
  ["::(::)", "ALIGN BY DEVICE"],
  ["m(v)", "ALIGN BY TAGS(host)"],
])("a continuous query into %s %s", (target, align) => {
  it.each([
    ["INT64", "DOUBLE", 2.5],
    ["INT32", "INT64", LARGE],
    ["FLOAT", "DOUBLE", 0.1],
  ])("follows the one source that widens from %s to %s", async (from, to, value) => {
    const one = await running(1);
    const send = async (...values: readonly unknown[]) => {
      const time = Math.floor(EPOCH_MS + one.cluster.world.nowMs) + 1000;
      for (const [host, v] of values.entries())
        await one.sql(`INSERT INTO root.raw.m.host:h${host}(time, v) VALUES (${time}, ${v})`);
      await one.cluster.run(3500);
    };
    for (const host of [0, 1]) await one.create(`root.raw.m.host:h${host}`, from, []);
    await one.sql(
      `CREATE CQ q BEGIN SELECT max_value(v) INTO root.results.${target} FROM root.raw.m.* GROUP BY time(1s) ${align} END`,
    );
    await send(1, 2);
    await one.sql(`ALTER TIMESERIES root.raw.m.host:h0.v SET DATA TYPE ${to}`);
    await send(value, 3);
    const { values, types } = await one.answer("SELECT v FROM root.results.m.*");
    expect(values.map(String)).toEqual(["1", "2", String(value), "3"]);
    expect(types).toEqual([to, from]);
  });
});

it("a continuous query in IoTDB's dialect looks back although one device has a large integer", async () => {
  const one = await running(1);
  const front = one.cluster.node(0).node?.cluster;
  assert(front !== undefined, "the node runs");
  const now = Math.floor(EPOCH_MS + one.cluster.world.nowMs);
  await one.create("root.raw.a", "INT64", [LARGE, LARGE], now + 2000);
  await one.create("root.raw.b", "DOUBLE", [1, 2.5], now + 2000);
  const sql =
    "CREATE CQ q RESAMPLE EVERY 1s BEGIN SELECT diff(v) INTO root.results.::(v) FROM root.raw.* ALIGN BY DEVICE END";
  // The client library cannot choose a dialect.
  const order = { name: "q", sql, dialect: "iotdb-1", zone: "UTC", user: "root", created: String(now) };
  const salt = saltOf(front.metaState.access.credentialOf("root") ?? "");
  await one.during(front.coordinator.writeMeta(undefined, { kind: "createContinuousQuery", order, salt }));
  await one.cluster.run(6000);
  expect(await one.valuesOf("root.results.b"), (await one.rows("SHOW CQS")).join()).toEqual([1.5]);
});

describe.each(["v", "max_value(v)"])("a copy of %s by tags, among large DOUBLE values", (item) => {
  // With many devices a replica converts the integer, and with few the coordinator may.
  it.each([1, 12])("fails only for a large integer, beside %i devices", async (devices) => {
    const top = `root.large_${item.length}_${devices}`;
    await at.create(`${top}.m.host:a`, "INT64", [4]);
    for (let host = 0; host < devices; host++) await at.create(`${top}.m.host:h${host}`, "DOUBLE", ["1e17"]);
    const copy = () => at.answer(`SELECT ${item} INTO ${top}_copy.m(v) FROM ${top}.m.* ALIGN BY TAGS(host)`);
    await copy();
    expect(await at.valuesOf(`${top}_copy.m.*`)).toEqual([4, ...new Array(devices).fill(1e17)]);
    await at.sql(`INSERT INTO ${top}.m.host:a(time, v) VALUES (2, ${LARGE})`);
    await expect(copy()).rejects.toThrow("rounded integers");
  });
});

it.each([
  ["INT32", "INT64", [3e9, 4], [1n, 3_000_000_000n, 4n]],
  ["INT64", "DOUBLE", [2.5, 4], [1, 2.5, 4]],
  ["FLOAT", "DOUBLE", [0.3, 0.1], [1, 0.3, 0.1]],
])("an open writer follows a series from %s to %s", async (from, to, values, expected) => {
  const device = `root.written.from_${from}`;
  await at.create(device, from, []);
  const { session } = await at.during(at.cluster.connect({}));
  const errors: string[] = [];
  const writer = session.writer({ onFailure: ({ error }) => errors.push(error.message) });
  const write = (time: number, v: number) => {
    void writer.write(device, time, { v });
    return at.during(writer.flush());
  };
  // The first response reports earlier widenings, so the writer keeps a learned FLOAT only after the second.
  await write(1, 1);
  await write(1, 1);
  await at.sql(`ALTER TIMESERIES ${device}.v SET DATA TYPE ${to}`);
  await at.cluster.run(500);
  for (const [i, value] of values.entries()) await write(2 + i, value);
  expect(errors).toEqual([]);
  expect(await at.valuesOf(device)).toEqual(expected);
});

it("SET DATA TYPE DOUBLE completes a partly widened pattern of FLOAT series", async () => {
  for (const device of ["a", "b"]) await at.create(`root.partly.${device}`, "FLOAT", []);
  for (const device of ["a", "*"]) await at.sql(`ALTER TIMESERIES root.partly.${device}.v SET DATA TYPE DOUBLE`);
  expect((await at.answer("SELECT v FROM root.partly.*")).types).toEqual(["DOUBLE", "DOUBLE"]);
});

it("look-back rows do not widen the target of a continuous query", async () => {
  const one = await running(1);
  const now = Math.floor(EPOCH_MS + one.cluster.world.nowMs);
  await one.create("root.raw.a", "DOUBLE", [0.25, 0.5], now - 1800);
  await one.sql(`INSERT INTO root.raw.a(time, v) VALUES (${now + 2000}, 3)`);
  await one.create("root.results.a", "INT64", []);
  await one.sql("CREATE CQ q RESAMPLE EVERY 1s BEGIN SELECT v, diff(v) INTO root.results.a(v, d) FROM root.raw.a END");
  await one.cluster.run(6000);
  expect(await one.valuesOf("root.results.a")).toEqual([3n]);
});

it("a writer keeps the digits of rows that it had buffered before a widening, beside a series that stays FLOAT", async () => {
  const device = "root.written.buffered";
  await at.sql(`CREATE ALIGNED TIMESERIES ${device}(v FLOAT, f FLOAT)`);
  const { session } = await at.during(at.cluster.connect({}));
  const writer = session.writer({ onFailure: ({ error }) => expect.fail(error.message), flushIntervalMs: 60_000 });
  // The first response reports earlier widenings, so the writer keeps a learned FLOAT only after the second.
  for (let batch = 0; batch < 2; batch++) {
    void writer.write(device, 1, { v: 1, f: 1 });
    await at.during(writer.flush());
  }
  void writer.write(device, 2, { v: 0.1, f: 0.1 });
  void writer.write(device, 3, { f: 2 });
  await at.sql(`ALTER TIMESERIES ${device}.v SET DATA TYPE DOUBLE`);
  void writer.write(device, 4, { v: 0.2 });
  void writer.write(device, 4, { v: 0.3 });
  await at.during(writer.close());
  const { values } = await at.answer(`SELECT v, f FROM ${device}`);
  expect(values).toEqual([1, 1, 0.1, Math.fround(0.1), null, 2, 0.3, null]);
  expect(writer.counts).toEqual({ acknowledged: 6, failed: 0, unknown: 0, pending: 0 });
});

// With many devices a replica converts the integers, and with few the coordinator may.
describe.each([1, 12])("large integers beside %i DOUBLE series", (devices) => {
  const from = `root.inputs${devices}.m.*`;
  let copies = 0;
  beforeAll(async () => {
    const device = from.replace("*", "host:a");
    await at.create(device, "INT64", [LARGE, LARGE + 4n, 7]);
    await at.sql(`CREATE TIMESERIES ${device}.even INT64`);
    await at.sql(`INSERT INTO ${device}(time, w, near, even) VALUES (1, 2.5, 9007199254740992.0, 1000000000000000000)`);
    for (let host = 0; host < devices; host++)
      await at.sql(`INSERT INTO ${from.replace("*", `host:h${host}`)}(time, v, even) VALUES (1, 1.5, 1.5)`);
  });

  describe.each([
    ["ALIGN BY DEVICE", "::(x)"],
    ["ALIGN BY TAGS(host)", "m(x)"],
  ])("INTO with %s", (align, target) => {
    const copy = async (item: string, clause = "") => {
      const top = `root.outputs${devices}_${copies++}`;
      await at.answer(`SELECT ${item} INTO ${top}.${target} FROM ${from} ${clause} ${align}`);
      return (await at.answer(`SELECT x FROM ${top}.m.host:a`)).values;
    };

    it.each([
      ["v > 10", "", [true, true, false]],
      ["v > 1e18", "", [false, false, false]],
      ["v > w", "", [true]],
      ["v > w * 2", "", [true]],
      ["coalesce(v, 0) > 2 * 5", "", [true, true, false]],
      ["v IS NULL", "", [false, false, false]],
      ["count(abs(v))", "", [3n]],
      ["count_distinct(abs(v))", "", [3n]],
      ["max_value(v) > 10", "", [true]],
      ["min_value(abs(v))", "", [7]],
      ["count(v)", "HAVING max_value(v) > 10", [3n]],
      ["CASE WHEN v < 10 THEN v ELSE 0 END", "", [0, 0, 7]],
      ["CAST(v AS DOUBLE)", "", [2 ** 53, 2 ** 53 + 4, 7]],
      ["even", "", [1e18]],
    ])("copies %s %s, which the rounding does not change", async (item, clause, expected) => {
      expect(await copy(item, clause)).toEqual(expected);
    });

    it.each(["-v", `v = ${LARGE}`, "v > near", "v > near * 1", "difference(v)", "CAST(v AS TEXT)", "spread(abs(v))"])(
      "refuses %s, which needs the last digits",
      async (item) => {
        await expect(copy(item)).rejects.toThrow("rounded integers");
      },
    );
  });

  describe.each(["GROUP BY LEVEL = 1", "GROUP BY TAGS(host)", "GROUP BY TAGS(site)"])("%s", (clause) => {
    it.each(["max_value(v)", "spread(v)"])("reports the rounding of %s", async (item) => {
      const { notes, losses } = await at.answer(`SELECT ${item} FROM ${from} WHERE time > 1 ${clause}`);
      const isExact = item === "spread(v)" && clause.includes("host");
      expect(notes.join().includes("rounded integers")).toBe(!isExact);
      expect(losses).toHaveLength(isExact ? 0 : 1);
    });

    it("has no note if the result has no rounded integer", async () => {
      const { notes } = await at.answer(
        `SELECT min_value(v), count(v), avg(v), max_value(even) FROM ${from} ${clause}`,
      );
      expect(notes.join()).not.toContain("rounded");
    });
  });

  it.each(["v", "abs(v)"])("INTO by level fails only if the aggregate of %s is rounded", async (input) => {
    const target = `root.levels.copy${devices}_${copies++}`;
    const copy = (name: string) =>
      at.answer(`SELECT ${name}(${input}) INTO ${target}(v) FROM ${from} WHERE time < 3 GROUP BY LEVEL = 1`);
    await expect(copy("max_value")).rejects.toThrow("rounded integers");
    await copy("min_value");
    expect(await at.valuesOf(target)).toEqual([1.5]);
  });

  it.each([
    ["count(x)", 0],
    ["max_value(x)", 1],
  ])("%s of a subquery has %i losses", async (item, count) => {
    const { losses } = await at.answer(`SELECT ${item} FROM (SELECT v AS x FROM ${from} ALIGN BY DEVICE)`);
    expect(losses).toHaveLength(count);
  });
});
