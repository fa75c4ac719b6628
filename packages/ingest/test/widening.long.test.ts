import { beforeAll, expect, it } from "vitest";
import { type LineWriter, lineWriter } from "./line-writer.ts";
import { publish, TestNode } from "./mqtt/support.ts";

/* Three nodes with one replica each, so that the first knows the types of only some devices. */

const LARGE = 2n ** 53n + 1n;
const HOSTS = ["a", "b", "c", "d", "e", "f"];

let node: TestNode;
let write: LineWriter;
beforeAll(async () => {
  node = await TestNode.start(3, { default_replica_num: "1" });
  write = await lineWriter(node);
});

const valuesOf = async (path: string) => Object.values(await node.values(path));
const widen = (path: string) => node.sql(`ALTER TIMESERIES ${path} SET DATA TYPE DOUBLE`);

it.each([1, 40])(
  "a fraction widens an inferred series, which still takes integers (%i rows at a time)",
  async (rows) => {
    const database = `auto${rows}`;
    for (const [step, value] of ["-3i", "4", "537.25", "7i"].entries()) {
      const lines = HOSTS.flatMap((host) =>
        Array.from({ length: rows }, (_, i) => `${host} w=${value} ${100 * step + i}`),
      );
      expect(await write(database, ...lines)).toEqual([]);
      if (step === 0) await node.sql("FLUSH");
      if (step === 1) expect((await valuesOf(`root.${database}`))[0]?.at(-1)).toBe(4n);
    }
    const expected = HOSTS.map(() => [-3, 4, 537.25, 7].flatMap((value) => Array(rows).fill(value)));
    expect(await valuesOf(`root.${database}`)).toEqual(expected);
    expect(await write(database, `a w=${LARGE}i 1000`, "a w=-3i 0")).toEqual([expect.stringContaining(`${LARGE}`)]);
    expect(await valuesOf(`root.${database}`)).toEqual(expected);
  },
);

it("a declared series needs ALTER TIMESERIES, which takes effect at once", async () => {
  for (const host of HOSTS) await node.sql(`CREATE TIMESERIES root.declared.${host}.type INT64`);
  const lines = HOSTS.flatMap((host) => [`${host} type=1i 1`, `${host} type=1.5 2`]);
  expect(await write("declared", ...lines)).toEqual(
    HOSTS.map((host) => expect.stringContaining(`ALTER TIMESERIES root.declared.${host}.type SET DATA TYPE DOUBLE`)),
  );
  await widen("root.declared.*.type");
  expect(await write("declared", ...lines)).toEqual([]);
  expect(await valuesOf("root.declared")).toEqual(HOSTS.map(() => [1, 1.5]));
});

it("a FLOAT series that has become DOUBLE stores the next values unrounded", async () => {
  for (const host of HOSTS) await node.sql(`CREATE TIMESERIES root.floats.${host}.w FLOAT`);
  expect(await write("floats", ...HOSTS.map((host) => `${host} w=0.5 1`))).toEqual([]);
  await widen("root.floats.*.w");
  expect(await write("floats", ...HOSTS.map((host) => `${host} w=0.1 2`))).toEqual([]);
  expect(await valuesOf("root.floats")).toEqual(HOSTS.map(() => [0.5, 0.1]));
});

it("an integer beyond 2^53 prevents the widening until it is deleted, and UNDO does not round it", async () => {
  await write("large", "m w=1i 1");
  const named = [expect.stringMatching(`root.large.m.w .*${LARGE}`)];
  expect(await write("large", `m w=${LARGE}i 2`, "m w=1.5 3")).toEqual(named);
  expect(await write("large", "m w=1.5 3")).toEqual(named);
  await node.sql("FLUSH");
  await expect(widen("root.large.m.w")).rejects.toMatchObject({ code: "VALUE_OUT_OF_RANGE" });
  expect(await valuesOf("root.large")).toEqual([[1n, LARGE]]);
  await node.sql("DELETE FROM root.large.m.w");
  await widen("root.large.m.w");
  expect(await write("large", "m w=1.5 3")).toEqual([]);
  await node.sql("UNDO DELETION 1");
  expect(await valuesOf("root.large")).toEqual([[1, 1.5]]);
  await node.sql("DELETE TIMESERIES root.large.m.w");
  await node.sql("UNDO DELETION 2");
  expect(await valuesOf("root.large")).toEqual([[1, 1.5]]);
});

it("ALTER TIMESERIES changes only the named integer series, also those of a template", async () => {
  await node.sql("CREATE DATABASE root.some");
  await node.sql("CREATE SCHEMA TEMPLATE t (a INT32, b TIMESTAMP, c INT64)");
  await node.sql("SET SCHEMA TEMPLATE t TO root.some.d");
  await node.sql("INSERT INTO root.some.d(time, a, b, c) VALUES (1, 1, 2, 3)");
  await expect(widen("root.some.d")).rejects.toMatchObject({ code: "PATH_NOT_FOUND" });
  await expect(widen("root.some.d.b")).rejects.toMatchObject({ code: "UNSUPPORTED" });
  await widen("root.some.**");
  await node.sql("INSERT INTO root.some.d(time, a, b, c) VALUES (2, 1.5, 2, 3.5)");
  await node.sql("CREATE TIMESERIES root.some.e.plain DOUBLE");
  await node.sql("SELECT count(a) INTO root.some.e(plain) FROM root.some.d");
  await node.sql("SELECT count(a) INTO root.some.d(c) FROM root.some.d GROUP BY ([1, 3), 2ms)");
  expect(await node.values("root.some")).toMatchObject({ "d.a": [1, 1.5], "d.c": [2, 3.5], "e.plain": [2] });
});

async function undoLastDeletion(): Promise<void> {
  const { rows } = await node.sql("SHOW DELETIONS");
  await node.sql(`UNDO DELETION ${Math.max(...rows.map(({ values }) => Number(values[0])))}`);
}

it.each([
  { database: "as_double", before: ["1i", "2.5"], after: "3.5", expected: [1, 2.5, 3.5] },
  { database: "as_integer", before: ["1i", "2.5"], after: "3i", expected: [1, 2.5, 3] },
  { database: "first_fraction", before: ["1i", `${LARGE}i`], after: "3.5", expected: [1, 3.5] },
  { database: "now_large", before: ["1.5"], after: `${LARGE}i`, expected: [LARGE] },
])(
  "UNDO restores $before without rounding after a writer has created the series again with $after",
  async ({ database, before, after, expected }) => {
    for (const [at, value] of before.entries()) await write(database, `m w=${value} ${at}`);
    await node.sql(`DELETE TIMESERIES root.${database}.m.w`);
    expect(await write(database, `m w=${after} 10`)).toEqual([]);
    await undoLastDeletion();
    expect(await valuesOf(`root.${database}`)).toEqual([expected]);
  },
);

it.each([
  { database: "fraction_first", values: ["2.5", "3i"], expected: [2.5, 3] },
  { database: "integer_first", values: ["3i", "2.5"], expected: [3, 2.5] },
])("one UNDO restores a series that was dropped with each of $values", async ({ database, values, expected }) => {
  for (const [at, value] of values.entries()) {
    await write(database, `m w=${value} ${at}`);
    await node.sql(`DELETE TIMESERIES root.${database}.m.w`);
  }
  const last = Math.max(...(await node.sql("SHOW DELETIONS")).rows.map((row) => Number(row.values[0])));
  await node.sql(`UNDO DELETION ${last - 1} TO ${last}`);
  expect(await valuesOf(`root.${database}`)).toEqual([expected]);
});

it("a fraction from MQTT widens a series that MQTT has created", async () => {
  const client = await node.connect();
  for (const [at, value] of ["-3i", "537.25", "7i"].entries())
    for (const host of HOSTS) await client.ask(publish("power", `${host} w=${value} ${1_700_000_000 + at}000000000`));
  expect(await valuesOf("root.mqtt")).toEqual(HOSTS.map(() => [-3, 537.25, 7]));
});

it("UNDO restores the integers of a widened series into a new DOUBLE series", async () => {
  await node.sql("CREATE TIMESERIES root.altered.m.w INT32");
  await write("altered", "m w=1i 1");
  await widen("root.altered.m.w");
  await node.sql("DELETE TIMESERIES root.altered.m.w");
  await write("altered", "m w=2.5 2");
  await undoLastDeletion();
  expect(await valuesOf("root.altered")).toEqual([[1, 2.5]]);
});
