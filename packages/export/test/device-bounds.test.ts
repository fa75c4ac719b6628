import { describe, expect, it } from "vitest";
import { inMicros, type Row, sharedTable, sorted, statsOf } from "./support/tables.ts";

/* UTF-16 puts 𠮷 (U+20BB7) before （ (U+FF08). UTF-8, by which readers compare, puts it after. */
const [PLAIN, WIDE, RARE] = ['root.a."予備"', 'root.a."（予備）"', 'root.a."𠮷田"'];

type Table = Awaited<ReturnType<typeof sharedTable>>;

const rowsOf = (devices: readonly string[], value = 1) => devices.map((device): Row => [device, 0, value]);

/** Returns the devices that a reader misses if it skips files by their bounds. */
async function missed(table: Table, isInOrder: (a: string, b: string) => boolean): Promise<string[]> {
  const found: string[] = [];
  for (const file of await table.files()) {
    const { minValues, maxValues } = JSON.parse(file.stats ?? "") as Record<
      "minValues" | "maxValues",
      { device: string }
    >;
    for (const [device] of await table.rowsOf(file))
      if (!isInOrder(minValues.device, device) || !isInOrder(device, maxValues.device)) found.push(device);
  }
  return found;
}
const byUtf8 = (a: string, b: string) => Buffer.from(a).compare(Buffer.from(b)) <= 0;
const asRelease030 = (a: string, b: string) => a <= b;

it.each([
  [[WIDE, RARE]],
  [[PLAIN, WIDE, RARE]],
  [[WIDE, RARE, "root.b"]],
  [[RARE]],
  [["root.a.\uD7FF\uFF08", "root.a.\uD7FF😀"]],
])("sorts %j by code points, within bounds that hold for readers and for a SyncTool of 0.3.0", async (devices) => {
  const table = await sharedTable();
  for (const value of [1, 2]) {
    await table.write(rowsOf(devices.toReversed(), value));
    expect([await missed(table, byUtf8), await missed(table, asRelease030)]).toEqual([[], []]);
    expect(await Promise.all((await table.files()).map(table.rowsOf))).toEqual([rowsOf(devices, value)]);
  }
});

describe("a file of 0.3.0, with its order and bounds by UTF-16,", () => {
  async function oldTable(): Promise<Table> {
    const table = await sharedTable();
    await table.write(rowsOf([PLAIN]));
    const stats = statsOf([PLAIN, WIDE], ["1970-01-01T00:00:00.000Z", "1970-01-01T00:00:00.000Z"]);
    await table.replaceBy({ name: "ringtide-1-a.parquet", rows: inMicros(rowsOf([PLAIN, RARE, WIDE])), stats });
    expect(await missed(table, byUtf8)).toEqual([RARE]);
    return table;
  }

  it("gets correct bounds once, also in a table without new rows", async () => {
    const table = await oldTable();
    await (await table.open()).tidy();
    expect(await missed(table, byUtf8)).toEqual([]);
    expect(await table.files()).toMatchObject([{ path: "month=1970-01/ringtide-1-a.parquet", dataChange: false }]);
    expect(await (await table.open()).tidy()).toBe(false);
  });

  it.each([
    ["changed", rowsOf([RARE], 2), [], [...rowsOf([PLAIN, WIDE]), ...rowsOf([RARE], 2)]],
    ["deleted", [], rowsOf([PLAIN]), rowsOf([WIDE, RARE])],
  ])("is rewritten in the new order when a row is %s", async (_, written, deleted, expected) => {
    const table = await oldTable();
    await table.write(written, deleted);
    expect(await Promise.all((await table.files()).map(table.rowsOf))).toEqual([sorted(expected)]);
    expect(await missed(table, byUtf8)).toEqual([]);
  });
});
