import { readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { Encoding } from "../src/index.ts";
import { differences, expectedIn, FIXTURES, readAll } from "./expected.ts";

const FOLDER = `${FIXTURES}/writers`;
const ENDING = ".expected.zst";
const NAMES = readdirSync(FOLDER).flatMap((name) => (name.endsWith(ENDING) ? [name.slice(0, -ENDING.length)] : []));
const named = (pattern: RegExp) => NAMES.filter((name) => pattern.test(name));
const expected = (name: string) => expectedIn(`${FOLDER}/${name}${ENDING}`);
const read = (name: string, options = {}) => readAll(`${FOLDER}/${name}.tsfile`, options);

it.each(named(/^(?!0\.11\.|.*-(?:open|edges|misread|times-\w+)$)/))(
  "reads %s as its own release does",
  async (name) => {
    const { series, missed } = await read(name);
    expect(differences(series, expected(name))).toEqual([]);
    expect(missed.filter((one) => !one.endsWith(" OBJECT"))).toEqual([]);
  },
);

it.each(named(/-edges$/))("reads NaN and the minimum and maximum numbers in %s", async (name) => {
  const { series } = await read(name);
  // IoTDB's GORILLA_V1 reader stops at a NaN and misses the values after it.
  const behindNan = /_GORILLA_V1_\w+ at \d+: 0\.07\d*, and IoTDB has NaN$/;
  expect(differences(series, expected(name)).filter((one) => !behindNan.test(one))).toEqual([]);
});

it.each(named(/-misread$/))("reads what IoTDB reads in %s, whose writer has changed values", async (name) => {
  const { series, missed } = await read(name, { recovers: true });
  // REGULAR cannot represent repeated values: they decode to more values than timestamps.
  expect(missed.filter((one) => !one.includes("_REGULAR_"))).toEqual([]);
  // Where the Python writer itself garbled 64-bit values, the SPRINTZ variant cannot be determined. Its reader ends a
  // BLOB at a zero byte.
  const garbled = name.startsWith("python")
    ? /(?:common|mild)\.(?:DOUBLE|INT64)_SPRINTZ_|: 0x00ff00, and/
    : /_REGULAR_/;
  expect(differences(series, expected(name)).filter((one) => !garbled.test(one))).toEqual([]);
});

// The Python writer ignores the setting.
it.each(named(/^\d.*-times-\w+$/))("reads %s, and asks for its time encoder", async (name) => {
  const [, same = "", encoder = ""] = /^(.*-times-)(\w+)$/.exec(name) ?? [];
  const { series } = await read(name, { timeEncoding: Encoding[encoder as keyof typeof Encoding] });
  // Some of IoTDB's readers lose the later pages of such a file. All these files have the same rows.
  expect(differences(series, expected(`${same}PLAIN`))).toEqual([]);
  if (!name.includes("aligned")) await expect(read(name)).rejects.toThrow("--time-encoder");
});

it.each(named(/-open$/))("reads the intact chunks of %s only in recovery mode", async (name) => {
  await expect(read(name)).rejects.toThrow(/open or truncated: run FLUSH/);
  const { series, missed } = await read(name, { recovers: true });
  expect(missed).toEqual([expect.stringContaining("open or truncated")]);
  // IoTDB drops the last device, because more of its chunks might have followed.
  expect(differences(series, expected(name))).toEqual(
    Array.from({ length: 3 }, () => expect.stringMatching(/^root\.small\.b\..*IoTDB has undefined$/)),
  );
});

it("rejects a file of IoTDB 0.11", async () => {
  await expect(read("0.11.4")).rejects.toThrow("has format version 1 or 2");
});

it.each([
  ["0.12.6-names", 'root.names."d.1"."with space"'],
  ["0.12.6-names", "root.names.设备.温度"],
  ["2.5.0-names", 'root.names.设备."a.b"'],
  ["2.5.0-names", 'root.names.设备."x`y"'],
  ["2.5.0-names", "root.names.设备.123"],
])("spells a name of %s as %s", async (name, path) => {
  expect(Array.from((await read(name)).series.keys())).toContain(path);
});

it("names the devices of a table by their tags", async () => {
  const paths = Array.from((await read("2.5.0-table")).series.keys());
  expect(new Set(paths.map((path) => path.replace(/\.\w+$/, "")))).toMatchInlineSnapshot(`
    Set {
      "root.db.other",
      "root.db.other."id:\`x\`"",
      "root.db.other.id:m1",
      "root.db.other.id:null",
      "root.db.other."id:v1.2 beta"",
      "root.db.plant",
      "root.db.plant.unit:m1",
      "root.db.plant.site:.unit:null",
      "root.db.plant.site:north.unit:m1",
      "root.db.plant.site:north."unit:v1.2 beta"",
      "root.db.plant.site:south",
      "root.db.plant.site:温度."unit:\`x\`"",
    }
  `);
});

it("rejects an encrypted file, even in recovery mode", async () => {
  await expect(read("2.5.0-encrypted", { recovers: true })).rejects.toThrow("the file is encrypted");
});
