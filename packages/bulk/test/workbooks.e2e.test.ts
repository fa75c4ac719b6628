import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { CsvFile, type Points } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";
import { date, formula, type TestCell, type TestWorkbook, workbookFrom } from "./workbook-xml.ts";
import { zipOf } from "./zip.ts";

const node = nodeForImports();

type Rows = TestWorkbook["rows"];

const MIB = 1024 * 1024;
const [T0, T1, T2] = ["2026-03-13T08:00", "2026-03-13T09:00", "2026-03-13T10:00"];
const [D0, D1, D2] = [date(T0), date(T1), date(T2)];
const ROWS: Rows = [["Time", "v"], ...[D0, D1, D2].map((time, at) => [time, at + 1])];
const V = { v: [`${T0}=1`, `${T1}=2`, `${T2}=3`] };

const fileOf = (content: Uint8Array) => new CsvFile(node.session, node.directory, content);

/** Expects that all rows are imported, and returns the notices. */
async function expectPoints(book: TestWorkbook, points: Points, flags = ""): Promise<string> {
  const file = fileOf(workbookFrom(book));
  const { end, said } = await file.import(flags);
  expect([end, await file.points()], said).toEqual(["whole", points]);
  return said;
}

describe("a cell", () => {
  const RICH = "<r><t>a</t></r><r><rPr><b/></rPr><t> b_x0041_&#x1F321;</t></r><rPh><r><t>sound</t></r></rPh>";
  it.each<[string, TestCell, string, boolean?]>([
    ["with 1,440 hours", [60, "[h]:mm:ss"], "'1440:00:00'"],
    ["with 50,000 hours in the built-in format", [50_000.5 / 24, 46], "'50000:30:00'"],
    ["with elapsed minutes", [70, "[mm]:ss"], "'1680:00:00'"],
    ["with days and hours", [70.5, 'd "d" hh:mm'], "'1692:00:00'"],
    ["with a negative duration", [-1.5, "[h]:mm"], "'-36:00:00'", true],
    ["with a time after 100 days", [100.25, "h:mm AM/PM"], "'06:00:00'"],
    ["with a time whose format hides zero", [1.25, "[=0]?;hh:mm"], "'06:00:00'"],
    ["with an extension", { xml: "><v>1</v><extLst><ext><v>2</v></ext></extLst></c>" }, "1"],
    ["with a currency and a locale", [1234.5, "[$CHF-807] #,##0.00"], "1234.5"],
    ["with a currency behind the number", [12.5, "#,##0.00\\ [$zł-415];[Red]\\-#,##0.00\\ [$zł-415]"], "12.5"],
    ["with a currency whose locale has the letter D", [1234.5, "[$₪-40D] #,##0.00"], "1234.5"],
    ["with a currency whose name has the letter D", [1234.5, "#,##0.00 [$Din.-241A]"], "1234.5"],
    ["with euros", [12.5, "[$€-407]#,##0.00"], "12.5"],
    ["with dollars and a language tag", [12.5, "[$$-en-US]#,##0.00"], "12.5"],
    ["with a unit", [12.5, '0.0 "m³/h"'], "12.5"],
    ["with a percentage", [0.45, 9], "0.45"],
    ["with a date in the system's format", [46_094, "[$-F800]dddd\\,\\ mmmm\\ dd\\,\\ yyyy"], "'2026-03-13'"],
    ["with a Chinese date", [46_094, 31], "'2026-03-13'"],
    ["with a date counted from 1904", [44_632.5, 22], "'2026-03-13 12:00:00'", true],
    ["with a date in January 1900", [31, 14], "'1900-01-31'"],
    ["with an ISO date", { xml: ' t="d"><v>2026-03-13T11:59:59.9999997</v></c>' }, "'2026-03-13 12:00:00'"],
    ["with a boolean", { xml: ' t="b"><v>1</v></c>' }, "true"],
    ["with formatted text", { xml: ` t="inlineStr"><is>${RICH}</is></c>` }, "'a bA🌡'"],
    ["with shared formatted text", { xml: ' t="s"><v>1</v></c>' }, "'a bA🌡'"],
  ])("%s", async (_, cell, value, is1904 = false) => {
    const rows = [
      ["Time", "v"],
      [T0, cell],
    ];
    await expectPoints({ rows, is1904, strings: `<si/><si>${RICH}</si>` }, { v: [`${T0}=${value}`] });
  });

  it("with an error is null among numbers", async () => {
    const error = (text: string): TestCell => ({ xml: ` t="e"><f>1/0</f><v>${text}</v></c>` });
    const rows = [...ROWS, [date("2026-03-14T00:00"), error("#DIV/0!")], [date("2026-03-15T00:00"), error("#N/A")]];
    await expectPoints({ rows }, V);
  });

  it("in a hidden row is imported, with a notice", async () => {
    expect(await expectPoints({ rows: ROWS, hiddenRows: [3] }, V)).toContain("includes 1 row that the sheet hides");
  });
});

describe("times of day", () => {
  const NIGHT = { v: ["2026-03-13T23:00=1", "2026-03-14T00:00=2", "2026-03-14T01:00=3"] };
  const [FRIDAY, SATURDAY] = [date("2026-03-13T00:00", 14), date("2026-03-14T00:00", 14)];
  const rowsOf = (days: readonly TestCell[], hours: readonly number[]): Rows => [
    ["Date", "Time", "v"],
    ...hours.map((hour, at): TestCell[] => [days[at] ?? null, [hour / 24, "hh:mm"], at + 1]),
  ];

  it.each<[string, TestCell[], number[]]>([
    ["filled down past midnight", [FRIDAY, SATURDAY, SATURDAY], [23, 24, 25]],
    ["filled down for months", [FRIDAY, SATURDAY, SATURDAY], [2423, 2424, 2425]],
    ["filled down with drift, beside texts", ["13.03.2026", "14.03.2026", "14.03.2026"], [23, 23.999_999_5, 25]],
    ["that start again after midnight", [FRIDAY, SATURDAY, SATURDAY], [23, 24, 1]],
    ["whose day ends at 24:00", [FRIDAY, FRIDAY, SATURDAY], [23, 24, 1]],
    ["on January 1, 1970", [FRIDAY, SATURDAY, SATURDAY], [23, 0, 1].map((hour) => 25_569 * 24 + hour)],
  ])("%s belong to the date in their row", async (_, days, hours) => {
    await expectPoints({ rows: rowsOf(days, hours) }, NIGHT);
  });

  it.each([
    [0, "--start 2026-03-13"],
    [46_094, ""],
  ])("without a column of dates keep the days that they hide, from day %i", async (day, flags) => {
    const rows = rowsOf(
      [],
      [23, 24, 25].map((hour) => day * 24 + hour),
    ).map((row) => row.slice(1));
    await expectPoints({ rows }, NIGHT, flags);
  });
});

describe("merged cells", () => {
  it("give their value to each row, and a title stays one cell", async () => {
    const rows = [
      ["Report"],
      ["site", "Time", "line", "v"],
      ["north", D0, "a", 1],
      [null, null, "b", 2],
      ["hidden", D1, "a", null],
    ];
    const points = { "north.a.v": [`${T0}=1`, `${T1}=2`], "north.b.v": [`${T0}=2`] };
    await expectPoints({ rows, merges: ["D4:D5", "A3:A5", "B3:B4", "A1:D1"] }, points, "--device-column site,line");
  });

  it.each<[string, Rows, string[]]>([
    ["as pandas writes it", [[null, "hall", null, "roof"], [null, "t", "rh", "t", "rh"], ["Time"]], []],
    [
      "with the time beside both rows",
      [
        ["Time", "hall", null, "roof"],
        [null, "t", "rh", "t", "rh"],
      ],
      ["A1:A2"],
    ],
  ])("group the columns of a header %s", async (_, header, merges) => {
    const names = ['"hall t"', '"hall rh"', '"roof t"', '"roof rh"'];
    await expectPoints(
      { rows: [...header, [D0, 0, 1, 2, 3], [D1, 0, 1, 2, 3]], merges: [...merges, "B1:C1", "D1:E1"] },
      Object.fromEntries(names.map((name, at) => [name, [`${T0}=${at}`, `${T1}=${at}`]])),
    );
  });
});

describe("formulas", () => {
  const PENDING = '<calcPr calcId="124519" fullCalcOnLoad="1"/>';
  const rowsWith = (results: readonly (number | "")[]): Rows =>
    ROWS.map((row, at) => [...row, at === 0 ? "w" : formula(results[at - 1] ?? 0)]);

  it.each<[string, string, (number | "")[]]>([
    ["as 0, to be calculated on opening", PENDING, [0, 0, 0]],
    ["as 0, by a program that does not calculate", "", [0, 0, 0]],
    ["as nothing", PENDING, ["", "", ""]],
  ])("that were saved without results, %s, are not stored", async (_, calculation, results) => {
    const said = await expectPoints({ rows: rowsWith(results), calculation }, V);
    expect(said).toContain("3 formulas without a saved result");
  });

  it.each([
    ['<calcPr calcId="191029"/>', 0],
    [PENDING, 4],
  ])("whose result is 0 are stored with %s", async (calculation, last) => {
    const w = [`${T0}=0`, `${T1}=0`, `${T2}=${last}`];
    expect(await expectPoints({ rows: rowsWith([0, 0, last]), calculation }, { ...V, w })).not.toContain("formula");
  });
});

describe("date cells among texts", () => {
  const APRIL = { v: ["2026-04-11T08:00=1", "2026-04-12T08:00=2", "2026-04-13T08:00=3"] };
  const rowsOf = (first: string, second: string, text: string): Rows => [
    ["Time", "v"],
    [date(`2026-${first}T08:00`), 1],
    [date(`2026-${second}T08:00`), 2],
    [text, 3],
  ];

  it.each(["13/04/2026 08:00", "4/13/2026 8:00"])("such as %s are refused if they are swapped", async (text) => {
    const rows = rowsOf("11-04", "12-04", text);
    const file = fileOf(workbookFrom({ rows }));
    const { end, said } = await file.import();
    expect([end, await file.points()]).toEqual(["CSV_AMBIGUOUS", {}]);
    expect(said).toMatch(/damaged: A2 is the date 2026-11-04, but A4 is the text .*--date-cells swap/);
    await expectPoints({ rows }, APRIL, "--date-cells swap");
    const kept = { v: ["2026-04-13T08:00=3", "2026-11-04T08:00=1", "2026-12-04T08:00=2"] };
    await expectPoints({ rows }, kept, "--date-cells keep");
  });

  it("are imported if the texts continue them", async () => {
    await expectPoints({ rows: rowsOf("04-11", "04-12", "13/04/2026 08:00") }, APRIL);
  });
});

describe("what is beside the table", () => {
  const beside = (...cells: Rows): Rows => cells.map((more, at) => [...(ROWS[at] ?? [null, null]), ...more]);

  it.each<[string, Rows, string]>([
    ["a note", beside([], [], [null, "sensor replaced"], []), "column D"],
    ["a note in the next column", beside([], ["checked"], [], []), "column C"],
    ["a long note", beside([], [null, "a"], [null, "b"], [null, "c"], [null, "d"]), "column D"],
    ["a summary", beside([null, "Mean", 2], [null, "Maximum", 3], [null, "Minimum", 1], []), "columns D, E"],
    ["a note, with a title above", [["Meter 7"], [], ...beside([], [], [], [null, "late"])], "column D"],
    ["a note on the left", ROWS.map((row, at) => [at === 2 ? "note" : null, null, ...row]), "column A"],
  ])("is skipped if it is %s", async (_, rows, columns) => {
    expect(await expectPoints({ rows }, V)).toContain(`skipped the notes beside the table, in ${columns};`);
  });

  it("is imported if it has a header, or with --name-columns", async () => {
    await expectPoints({ rows: beside([null, "w"], [], [null, 7], []) }, { ...V, w: [`${T1}=7`] });
    await expectPoints({ rows: beside(["w"], [], [null, 7], []) }, { ...V, column_4: [`${T1}=7`] }, "--name-columns");
  });

  it("is not read if it is a large chart", async () => {
    const chart = `<chartSpace>${"<pt><v>1</v></pt>".repeat(MIB)}</chartSpace>`;
    await expectPoints({ rows: ROWS, otherParts: { "xl/charts/chart1.xml": chart } }, V);
  });
});

it("reads 15 MiB of short texts with a heap of 64 MiB", async () => {
  const strings = Array.from({ length: 750_000 }, (_, i) => `<si><t>${i.toString(36)}x</t></si>`).join("");
  const rows = [
    ["Time", "v"],
    [D0, { xml: ' t="s"><v>749999</v></c>' }],
  ];
  const { path } = fileOf(workbookFrom({ rows, strings }));
  const program = fileURLToPath(new URL("print-table.ts", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, ["--max-old-space-size=64", program, path]);
  expect(stdout).toBe("Time,v\n2026-03-13 08:00:00,g2pbx\n");
});

it.each<[string, () => Buffer, string]>([
  ["an .ods file", () => zipOf({ mimetype: "x", "content.xml": "x" }), "save it as .xlsx or CSV"],
  [
    "a sheet that is cut off",
    () => workbookFrom({ rows: [], otherParts: { "xl/worksheets/sheet1.xml": "<worksheet><sheetData>" } }),
    "damaged or incomplete",
  ],
  [
    "a cell whose text is missing",
    () => workbookFrom({ rows: [...ROWS, [D0, { xml: ' t="s"><v>3</v></c>' }]] }),
    "the text of cell B5 is missing",
  ],
])("refuses %s, with the cause", async (_, content, message) => {
  expect(await fileOf(content()).import()).toEqual({ end: "CSV_UNREADABLE", said: expect.stringContaining(message) });
});

describe("an entry of a ZIP archive", () => {
  const CSV = `Time,v\n${T0},1\n${T1},2\n${T2},3\n`;

  it.each<[string, string, Parameters<typeof zipOf>[1], string]>([
    ["has a name from macOS", "Za\u0308hler.csv", {}, "--entry Zähler.csv"],
    ["has a name from Western Windows", "Z\x84hler.csv", { names: "latin1" }, "--entry Zähler.csv"],
    ["has a name from Chinese Windows", "\xce\xc2\xb6\xc8.csv", { names: "latin1" }, "--entry 温度.csv --encoding gbk"],
    ["has an absolute name", "/data/a.csv", {}, "--entry /data/a.csv"],
    ["has the sizes of ZIP64", "a.csv", { isZip64: true }, "--entry a.csv"],
  ])("is found if it %s", async (_, name, options, flags) => {
    const file = fileOf(zipOf({ [name]: CSV, "other.csv": "x" }, options));
    const { said } = await file.import(flags);
    expect(await file.points(), said).toEqual(V);
    expect(said.includes("is not UTF-8")).toBe(name.includes("\x84"));
  });
});

it("shows a name as it is read, if the file does not prove its encoding", async () => {
  const { said } = await fileOf(Buffer.from(`Time,Zähler\n${T0},1\n`, "latin1")).import();
  expect(said).toContain("read as windows-1252, which gives 'Zähler'");
});

it("reads the signs that only windows-1252 has", async () => {
  const file = fileOf(Buffer.from(`Time,\x83 (Hz),Price (\x80)\n${T0},50,2\n`, "latin1"));
  const { said } = await file.import();
  expect(await file.points(), said).toEqual({ '"ƒ (Hz)"': [`${T0}=50`], '"Price (€)"': [`${T0}=2`] });
});
