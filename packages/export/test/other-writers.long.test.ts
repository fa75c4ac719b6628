import { timeColumn, valueColumn } from "@ringtide/parquet";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { COLUMNS, inMicros, type Row, sharedTable, sorted, statsOf } from "./support/tables.ts";

const ROWS = ["root.a", "root.b", "root.c"].flatMap((device) =>
  Array.from({ length: 12 }, (_, ms): Row => [device, ms, 1]),
);
const TIMES = ["1970-01-01T00:00:00.000Z", "1970-01-01T00:00:00.011Z"] as const;
const STATS = statsOf(["root.a", "root.c"], TIMES);
const FOREIGN = "part-00001-7f3a-c000.zstd.parquet";

function shuffled(rows: readonly Row[]): Row[] {
  const [random, left] = [new SeededRandom(SEED), [...rows]];
  return rows.flatMap(() => left.splice(random.below(left.length), 1));
}

async function tableWithRows() {
  const table = await sharedTable();
  await table.write([["root.a", 0, 1]]);
  return table;
}

describe("after another engine has rewritten the files of a table", () => {
  const [changed, deleted]: [Row[], Row[]] = [
    [
      ["root.a", 3, 2],
      ["root.c", 11, 2],
    ],
    [["root.b", 5, 1]],
  ];
  const isHit = ([device, ms]: Row) => [...changed, ...deleted].some((row) => row[0] === device && row[1] === ms);

  it.each([
    ["in descending order", { name: FOREIGN, rows: inMicros(ROWS.toReversed()), stats: STATS }],
    ["in random order", { name: FOREIGN, rows: inMicros(shuffled(ROWS)), stats: STATS }],
    ["without statistics", { name: FOREIGN, rows: inMicros(ROWS) }],
    ["with truncated bounds", { name: FOREIGN, rows: inMicros(ROWS), stats: statsOf(["root", "root"], TIMES) }],
    ["under a path with escapes", { name: "part%2D1.parquet", rows: inMicros(ROWS), stats: STATS }],
    [
      "with times in nanoseconds",
      {
        name: FOREIGN,
        stats: STATS,
        columns: COLUMNS.with(1, timeColumn("time", "ns")),
        rows: ROWS.map(([device, ms, value]) => [device, BigInt(ms * 1e6), value]),
      },
    ],
    [
      "and 0.3.0 has copied their disorder",
      { name: "ringtide-1-a.parquet", rows: inMicros(ROWS.toReversed()), stats: STATS },
    ],
  ])("%s, changed rows are there once and deleted ones are gone", async (_, file) => {
    const table = await tableWithRows();
    await table.replaceBy(file);
    await expect(table.write([], deleted)).resolves.toBeUndefined();
    expect(await table.rows()).toHaveLength(ROWS.length - 1);
    await table.replaceBy(file);
    await table.write(changed, deleted);
    expect(await table.rows()).toEqual(sorted([...ROWS.filter((row) => !isHit(row)), ...changed]));
    expect(table.warnings).toEqual([]);
  });

  it("later rows leave its file alone, and so does compaction", async () => {
    const table = await tableWithRows();
    await table.replaceBy({ name: FOREIGN, rows: inMicros(ROWS.toReversed()), stats: STATS });
    const own = await table.open();
    const later = Array.from({ length: 8 }, (_, i): Row => ["root.a", 100 + i, 1]);
    for (const row of later) await table.write([row]);
    await own.tidy();
    expect((await table.files()).map(({ path }) => path)).toContain(`month=1970-01/${FOREIGN}`);
    expect(await table.rows()).toEqual(sorted([...ROWS, ...later]));
  });

  it("its duplicate rows are merged, with a warning", async () => {
    const table = await tableWithRows();
    await table.replaceBy({
      name: FOREIGN,
      rows: inMicros([
        ["root.a", 1, 1],
        ["root.a", 2, 1],
        ["root.a", 1, 5],
      ]),
    });
    await table.write([["root.a", 2, 2]]);
    expect(await table.rows()).toEqual([
      ["root.a", 1, 5],
      ["root.a", 2, 2],
    ]);
    expect(table.warnings).toMatchObject([{ rows: 1 }]);
  });

  it("the files that it has removed are deleted only if they are in the table's directory and their time is known", async () => {
    const table = await tableWithRows();
    const removal = (path: string, deletionTimestamp: unknown) => ({
      remove: { path, deletionTimestamp: deletionTimestamp as number, dataChange: false },
    });
    await table.commitOfOther(removal("s3://elsewhere/a.parquet", 1), removal("month=1970-01/b.parquet", null));
    await expect((await table.open()).tidy()).resolves.toBe(false);
  });
});

describe("a table is refused, and stays as it is, when another engine has", () => {
  const refusal = (text: string) => ({ code: "EXPORT_REFUSED", message: expect.stringContaining(text) });

  it.each([
    ["no device", { rows: [[null, 0n, 1]] }],
    ["no time", { rows: [["root.a", null, 1]], columns: COLUMNS.with(1, valueColumn("time", "TIMESTAMP")) }],
    ["finer than", { rows: [["root.a", 1n, 1]] }],
    ["cannot be read", { rows: [["root.a", 0n, 1]], name: "a%20b.parquet" }],
  ])("written a file of which the error says: %s", async (text, file) => {
    const table = await tableWithRows();
    await table.replaceBy({ name: FOREIGN, ...file });
    await expect(table.write([["root.a", 0, 2]])).rejects.toMatchObject(refusal(text));
    expect((await table.delta()).version).toBe(1);
  });

  const withNote = (schema: string) =>
    schema.replace("[", '[{"name":"note","type":"string","nullable":true,"metadata":{}},');

  it.each([
    ["the column note", (schemaString: string) => ({ schemaString: withNote(schemaString) })],
    ["the column s", (schemaString: string) => ({ schemaString: schemaString.replace('"double"', '"string"') })],
    ["partition", () => ({ partitionColumns: ["device"] })],
    ["delta.appendOnly", () => ({ appendOnly: "true" })],
  ])("changed %s", async (text, change) => {
    const table = await tableWithRows();
    const metaData = (await table.delta()).state.metaData ?? expect.unreachable();
    const { appendOnly, ...changes } = { appendOnly: "false", ...change(metaData.schemaString) };
    const configuration = { ...metaData.configuration, "delta.appendOnly": appendOnly };
    await table.commitOfOther({ metaData: { ...metaData, ...changes, configuration } });
    await expect(table.write([["root.a", 0, 2]])).rejects.toMatchObject(refusal(text));
    expect((await table.delta()).version).toBe(1);
  });
});

it("keeps the comment that another engine has given a column", async () => {
  const table = await tableWithRows();
  const metaData = (await table.delta()).state.metaData ?? expect.unreachable();
  const schemaString = metaData.schemaString.replace('"metadata":{}', '"metadata":{"comment":"the path"}');
  await table.commitOfOther({ metaData: { ...metaData, schemaString } });
  await table.write([["root.a", 1, 2]]);
  expect((await table.delta()).state.metaData?.schemaString).toBe(schemaString);
});
