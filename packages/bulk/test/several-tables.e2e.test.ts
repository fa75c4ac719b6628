/** Directories, archives and workbooks with several tables. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { writeXlsx } from "hucre/xlsx";
import { describe, expect, it } from "vitest";
import { deviceForFile } from "../src/index.ts";
import { CsvFile, type Outcome } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";
import { zipOf } from "./zip.ts";

const node = nodeForImports();

/** The text of each table, by its name without an extension. */
type Tables = Readonly<Record<string, string>>;

interface Packed {
  readonly file: CsvFile;
  readonly import: (flags?: string) => Promise<Outcome>;
}

/** Has one row for each value, in consecutive hours. */
function table(firstHour: number, values: readonly (number | string)[], name = "v"): string {
  const timeOf = (at: number): string => new Date(Date.UTC(2026, 2, 13) + (firstHour + at) * 3_600_000).toISOString();
  return `Time,${name}\n${values.map((value, at) => `${timeOf(at)},${value}\n`).join("")}`;
}

function workbookOf(tables: Tables): Promise<Uint8Array> {
  const rowsOf = (text: string): string[][] => text.split("\n").map((line) => line.split(","));
  return writeXlsx({ sheets: Object.entries(tables).map(([name, text]) => ({ name, rows: rowsOf(text) })) });
}

const asFiles = (tables: Tables): Record<string, string> =>
  Object.fromEntries(Object.entries(tables).map(([name, text]) => [`${name}.csv`, text]));

function fileOf(content: Uint8Array): Packed {
  const file = new CsvFile(node.session, node.directory, content);
  return { file, import: (flags) => file.import(flags) };
}

function directoryOf(files: Record<string, string | Uint8Array>): Packed {
  const { file } = fileOf(new Uint8Array());
  rmSync(file.path);
  for (const [name, content] of Object.entries(files)) writeFileSync(join(dirname(file.path), name), content);
  return { file, import: (flags) => file.import(flags, dirname(file.path)) };
}

/** The values of each series, in time order. */
async function valuesOf({ file }: Packed): Promise<Record<string, string>> {
  const series = Object.entries(await file.points());
  return Object.fromEntries(
    series.map(([path, points]) => [path, points.map((point) => point.split("=")[1]).join(" ")]),
  );
}

describe.each<[string, (tables: Tables) => Promise<Packed>]>([
  ["a directory", async (tables) => directoryOf(asFiles(tables))],
  ["an archive", async (tables) => fileOf(zipOf(asFiles(tables)))],
  ["a workbook", async (tables) => fileOf(await workbookOf(tables))],
])("in %s", (_, pack) => {
  it.each<[string, Tables, Record<string, string>]>([
    [
      "loggers with the same times get a device each",
      { "temp.hall": table(0, [1, 2]), "temp.roof": table(0, [1, 3]), yard: table(0, [1, 2]) },
      { '"temp.hall".v': "1 2", '"temp.roof".v': "1 3", "yard.v": "1 2" },
    ],
    [
      "loggers whose clocks differ get a device each",
      { a: table(0, [1, 2, 3]), b: table(0.25, [4, 5, 6]) },
      { "a.v": "1 2 3", "b.v": "4 5 6" },
    ],
    [
      "loggers that overlap in part get a device each",
      { a: table(0, [1, 2, 3, 4, 5, 6]), b: table(4, [7, 8, 9, 9, 9, 9]) },
      { "a.v": "1 2 3 4 5 6", "b.v": "7 8 9 9 9 9" },
    ],
    [
      "periods share a device, also if they repeat rows",
      { Jan: table(0, [1, 2]), Feb: table(1, [2, 3, 4]), Mar: table(2, [3, 4, 5]), Apr: table(9, [6]) },
      { v: "1 2 3 4 5 6" },
    ],
    [
      "the periods of each logger share its device",
      { log1_Jan: table(0, [1]), log1_Feb: table(1, [2]), log2_Jan: table(0, [3]), log2_Mar: table(2, [4]) },
      { "log1.v": "1 2", "log2.v": "3 4" },
    ],
    [
      "they do so if the names start with the period",
      { "01 hall": table(0, [1]), "01 roof": table(0, [3]), "02 hall": table(1, [2]), "02 roof": table(1, [4]) },
      { "hall.v": "1 2", "roof.v": "3 4" },
    ],
    [
      "a later table gets the type of the series that an earlier one creates",
      { a: table(0, ["on"]), b: table(1, [1]) },
      { v: "'on' '1'" },
    ],
    ["marks are null in all tables", { a: table(0, [1, "-"]), b: table(2, ["-", 2]) }, { v: "1 2" }],
  ])("%s", async (name, tables, values) => {
    const packed = await pack(tables);
    for (const flags of ["--preview", "", name.startsWith("marks") ? "--null -" : ""]) {
      const { end, said } = await packed.import(flags);
      expect([end, await valuesOf(packed)], said).toEqual(["whole", flags === "--preview" ? {} : values]);
    }
  });

  it("nothing is written if the last table would replace a stored point", async () => {
    const packed = await pack({ a: table(0, [1]), b: table(1, [2]) });
    await node.session.execute(`INSERT INTO ${packed.file.device}(time, v) VALUES (2026-03-13T01:00:00Z, 9.5)`);
    expect([(await packed.import()).end, await valuesOf(packed)]).toEqual(["CSV_CONFLICT", { v: "9.5" }]);
  });

  it("nothing is written if a period changes the last row of the one before", async () => {
    const packed = await pack({ a: table(0, [1, 2]), b: table(1, [3, 4]) });
    const { end, said } = await packed.import();
    expect([end, await valuesOf(packed)]).toEqual(["CSV_CONFLICT", {}]);
    expect(said).toMatch(/replace 1 point .* at 2026-03-13T01:00:00.000Z.*--devices separate.*--overwrite/);
    await packed.import("--overwrite");
    await packed.import("--devices separate");
    expect(await valuesOf(packed)).toEqual({ v: "1 3 4", "a.v": "1 2", "b.v": "3 4" });
  });

  it("the table with the higher number is the later one", async () => {
    const packed = await pack({ part9: table(0, [1, 2]), part10: table(1, [3, 4]) });
    await packed.import("--overwrite");
    expect(await valuesOf(packed)).toEqual({ v: "1 3 4" });
  });

  it("--devices shared counts the points that loggers would lose", async () => {
    const packed = await pack({ a: table(0, [1, 2]), b: table(0, [3, 2]), c: table(0, [4, 5]) });
    expect((await packed.import("--devices shared")).said).toContain("replace 3 points of each other");
    expect(await valuesOf(packed)).toEqual({});
  });

  it("corrected rejected rows return to their device, with the flags of the first import", async () => {
    const packed = await pack({ a: table(0, [1, "x"], "v(INT32)"), b: table(0, [3, "x"], "v(INT32)") });
    const { said } = await packed.import();
    for (const [, name = ""] of said.matchAll(/rejected: 1 row, in (.*)/g)) {
      const failed = name.replace("FILE", packed.file.path);
      writeFileSync(failed, readFileSync(failed, "utf8").replace(/,x$/m, ",7"));
      await packed.file.import(`--into ${packed.file.device}`, failed);
    }
    expect(await valuesOf(packed), said).toEqual({ "a.v": "1 7", "b.v": "3 7" });
  });
});

it.each([
  ["a directory", directoryOf],
  ["an archive", (files: Record<string, string | Uint8Array>) => fileOf(zipOf(files))],
])("%s is imported with its workbooks, without their covers", async (_, pack) => {
  const hall = await workbookOf({ Cover: "Report\nDate,2026-04-01", Jan: table(0, [1]), Feb: table(1, [2]) });
  const roof = await workbookOf({ Sheet1: table(0, [3, 4]), Sheet2: "" });
  const packed = pack({ "hall.xlsx": hall, "roof.xlsx": roof, "yard.csv": table(0, [5, 6]), "~$hall.xlsx": "lock" });
  const { end, said } = await packed.import("--separator ,");
  expect([end, await valuesOf(packed)], said).toEqual(["whole", { "hall.v": "1 2", "roof.v": "3 4", "yard.v": "5 6" }]);
  expect(said).toContain(`hall.xlsx/Feb into ${packed.file.device}.hall`);
  expect(said).toContain("hall.xlsx/Cover: skipped, because it has no times");
});

it("a directory of CSV files may have other files, and the import names them", async () => {
  const notes = await workbookOf({ Notes: "Sensor,Room\nT1,hall" });
  const others = { "old.xls": "x", "a.csv.failed.csv": "x", "b.csv.progress": "x" };
  const packed = directoryOf({ "a.csv": table(0, [1]), "notes.xlsx": notes, ...others });
  const { end, said } = await packed.import();
  expect([end, await valuesOf(packed)], said).toEqual(["whole", { v: "1" }]);
  expect(said).toContain("notes.xlsx: skipped, because it has no times");
  expect(said).toContain("and not 'old.xls'\n");
  expect((await fileOf(notes).import()).end).toBe("CSV_UNREADABLE");
});

it("CSV files with different columns share the device, and sheets with the same times do not", async () => {
  const tables = { gas: table(0, [1, 2], "m3"), power: table(0, [3, 4], "kWh") };
  const [directory, workbook] = [directoryOf(asFiles(tables)), fileOf(await workbookOf(tables))];
  await directory.import();
  await workbook.import();
  expect(await valuesOf(directory)).toEqual({ m3: "1 2", kWh: "3 4" });
  expect(await valuesOf(workbook)).toEqual({ "gas.m3": "1 2", "power.kWh": "3 4" });
});

it("files that name their devices are compared too", async () => {
  const packed = directoryOf({});
  const header = `${packed.file.device}.v`;
  for (const value of [1, 2]) writeFileSync(join(dirname(packed.file.path), `${value}.csv`), table(0, [value], header));
  const failure = await packed.import();
  expect([failure.end, await valuesOf(packed)], failure.said).toEqual(["CSV_CONFLICT", {}]);
});

it("entries whose names differ only in their folder or extension get different devices", async () => {
  const files = { "all/a/x.csv": table(0, [1]), "all/b/x.csv": table(0, [2]), "all/b/x.txt": table(0, [3]) };
  const packed = fileOf(zipOf({ ...files, "manual.pdf": "x" }));
  expect((await packed.import()).said).toContain("and not 'manual.pdf'");
  expect(await valuesOf(packed)).toEqual({ "a.x.v": "1", 'b."x.csv".v': "2", 'b."x.txt".v': "3" });
});

it("an ambiguous entry stops its archive, and an unreadable one is reported", async () => {
  const ambiguous = fileOf(zipOf({ "a.csv": table(0, [1]), "b.csv": "Time,v\n03/04/2026,1\n" }));
  expect([(await ambiguous.import()).end, await valuesOf(ambiguous)]).toEqual(["CSV_AMBIGUOUS", {}]);
  const headerless = fileOf(zipOf({ "a.csv": table(0, [1]), "b.csv": table(0, [1, 2, 3]).replace(/.*\n/, "") }));
  expect(await headerless.import()).toEqual({ end: "partial", said: expect.stringContaining("skipped: FILE/b.csv") });
});

it("different file names give different default devices", () => {
  const long = "a".repeat(60);
  const names = ["temp.hall", "temp.roof", "temp_hall", "temp hall", "temp-hall", `${long}1`, `${long}2`, "(1)", "(2)"];
  expect(new Set(names.map((name) => deviceForFile("root.a", `${name}.csv`))).size).toBe(names.length);
});

it("a file keeps its default device in another format", () => {
  expect(["a.csv", "a.xlsx", "a.ZIP"].map((name) => deviceForFile("root.a", name))).toEqual(Array(3).fill("root.a.a"));
});
