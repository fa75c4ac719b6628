import { readFileSync, writeFileSync } from "node:fs";
import { writeXlsx } from "hucre/xlsx";
import { describe, expect, it } from "vitest";
import { CsvFile } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";
import { workbookFrom } from "./workbook-xml.ts";
import { zipOf } from "./zip.ts";

const node = nodeForImports();

type Cell = string | number | boolean | Date | null;

const fileOf = (content: Uint8Array) => new CsvFile(node.session, node.directory, content);
const [T0, T1] = ["2026-03-13T00:00", "2026-03-13T09:00"];
const [D0, D1] = [new Date(`${T0}Z`), new Date(`${T1}Z`)];
const V = { v: [`${T0}=1`, `${T1}=2`] };
const CSV = `Time,v\n${T0},1\n${T1},2\n`;
const ROWS: Cell[][] = [
  ["Time", "v"],
  [D0, 1],
  [D1, 2],
];
const workbookOf = (rows: Cell[][]) => writeXlsx({ sheets: [{ name: "Data", rows }] });

describe("a workbook", () => {
  it.each<[string, Cell[][], string, object]>([
    ["with dates", ROWS, "", V],
    [
      "with a title, and a header of two lines",
      [["Meter 7"], [], ["Time", "v\n1"], [D0, 1]],
      "",
      { '"v 1"': [`${T0}=1`] },
    ],
    [
      "whose rows end early",
      [
        ["Time", "v", "ok"],
        [D0, 1],
        [D1, 2, true],
      ],
      "",
      { ...V, ok: [`${T1}=true`] },
    ],
    [
      "with commas and quotes",
      [
        ["Time", "t"],
        [D0, 'a, "b"'],
      ],
      "",
      { t: [`${T0}='a, "b"'`] },
    ],
    [
      "with a number that looks like thousands",
      [
        ["Time", "v", "w"],
        [D0, 1.234, "1,5"],
      ],
      "",
      { v: [`${T0}=1.234`], w: [`${T0}=1.5`] },
    ],
    [
      "with such a number in a text column",
      [
        ["Time", "t(TEXT)"],
        [D0, 1.234],
        [D1, "2.345"],
      ],
      "",
      { t: [`${T0}='1.234'`, `${T1}='2.345'`] },
    ],
    [
      "with such a number among texts with decimal commas",
      [
        ["Time", "v(DOUBLE)"],
        [D0, 1.234],
        [D1, "1,5"],
        [new Date("2026-03-15T00:00Z"), "2,5"],
      ],
      "",
      { v: [`${T0}=1.234`, `${T1}=1.5`, "2026-03-15T00:00=2.5"] },
    ],
    [
      "with numbers among texts",
      [
        ["Time", "v"],
        [D0, 1.234],
        [D1, "1,5"],
      ],
      "--decimal comma",
      { v: [`${T0}=1.234`, `${T1}=1.5`] },
    ],
  ])("%s", async (_, rows, flags, points) => {
    const file = fileOf(await workbookOf(rows));
    const { end, said } = await file.import(flags);
    expect([end, await file.points()], said).toEqual(["whole", points]);
  });

  it.each([
    ["rounds times that have drifted", [0, 3_599_998, 7_200_003], [0, 3_600_000, 7_200_000], true],
    ["keeps milliseconds", [0, 998, 1500], [0, 998, 1500], false],
    ["keeps times that rounding would merge", [0, 1, 2], [0, 1, 2], false],
  ])("%s", async (_, givenMs, storedMs, isRounded) => {
    const file = fileOf(await workbookOf([["Time", "v"], ...givenMs.map((ms) => [new Date(D1.getTime() + ms), 1])]));
    const { said } = await file.import();
    const { v = [] } = await file.points();
    expect(v.map((point) => Date.parse(point.replace("=1", "Z")) - D1.getTime())).toEqual(storedMs);
    expect(said.includes("rounded 2 times"), said).toBe(isRounded);
  });

  it("with formulas that have no saved result", async () => {
    const cells = new Map([
      ["1,2", { formula: "B2*2" }],
      ["2,2", { formula: "B3*2", formulaResult: 4 }],
    ]);
    const rows = ROWS.map((row, at) => [...row, at === 0 ? "w" : null]);
    const sheets = [
      { name: "Plain", rows: ROWS },
      { name: "Data", rows, cells },
      { name: "Copy", rows, cells },
    ];
    const file = fileOf(await writeXlsx({ sheets }));
    expect((await file.import("--sheet Plain")).said).not.toContain("formula");
    const { said } = await file.import("--sheet Data");
    expect(said).toContain("1 formula without a saved result");
    expect(await file.points()).toEqual({ ...V, w: [`${T1}=4`] });
  });

  it.each([
    ["1900", 46_094],
    ["1904", 44_632],
  ] as const)("with date and time apart, counted from %s", async (dateSystem, day) => {
    const columns = [
      { header: "Date", key: "d", numFmt: "yyyy-mm-dd" },
      { header: "Time", key: "t", numFmt: "hh:mm" },
      { header: "v", key: "v" },
    ];
    const data = [
      { d: day, t: 0, v: 1 },
      { d: day, t: 0.375, v: 2 },
      { d: day, t: 1, v: 3 },
    ];
    const file = fileOf(await writeXlsx({ dateSystem, sheets: [{ name: "Data", columns, data }] }));
    const { said } = await file.import();
    expect(await file.points(), said).toEqual({ v: [...V.v, "2026-03-14T00:00=3"] });
  });

  it("names the sheets that it does not read, and the rows that it rejects by their number", async () => {
    const rows = [["Time", "v(INT32)"], [], [D0, 1], [D1, "two"]];
    const sheets = [
      { name: "Cover", rows: [["Report"]] },
      { name: "May", rows },
    ];
    const file = fileOf(await writeXlsx({ sheets }));
    expect((await file.import()).said).toContain("FILE/Cover: skipped, because it has no times");
    expect((await file.import("--sheet June")).said).toContain("no sheet 'June'; it has 'Cover', 'May'");
    expect((await file.import("--sheet May")).said).toContain("rejected: FILE: line 4");
    const failed = `${file.path}.May.failed.csv`;
    writeFileSync(failed, readFileSync(failed, "utf8").replaceAll("two", "2"));
    expect([(await file.import("--sheet May", failed)).end, await file.points()]).toEqual(["whole", V]);
  });

  it("is refused if its texts would take too much memory", async () => {
    const file = fileOf(workbookFrom({ rows: [], strings: `<si><t>${"x".repeat(1024 * 1024)}</t></si>`.repeat(65) }));
    expect(await file.import()).toEqual({
      end: "CSV_UNREADABLE",
      said: expect.stringMatching(/texts exceed the limit of 64.*save the sheet as CSV/),
    });
  });

  it("is refused if one shared text makes it huge", async () => {
    const text = "x".repeat(30_000);
    const file = fileOf(await workbookOf([["Time", "t"], ...Array.from({ length: 4000 }, () => [D0, text])]));
    expect(await file.import()).toEqual({
      end: "CSV_UNREADABLE",
      said: expect.stringContaining("unpacked, it exceeds"),
    });
  });
});

describe("a ZIP archive", () => {
  it("gives its only table, which may be a workbook", async () => {
    for (const table of [{ "a/b.csv": CSV }, { "b.xlsx": await workbookOf(ROWS) }]) {
      const file = fileOf(zipOf({ ...table, "__MACOSX/._b.csv": "x", "manual.pdf": "x" }));
      expect((await file.import()).said).toContain("and not 'manual.pdf'");
      expect(await file.points()).toEqual(V);
    }
  });

  it("with several tables gives the one of --entry", async () => {
    const file = fileOf(zipOf({ "a.csv": CSV.replace(",1", ",7"), "b.csv": CSV }));
    expect([(await file.import("--entry b.csv")).end, await file.points()]).toEqual(["whole", V]);
  });

  it.each([
    ["is cut off", zipOf({ "a.csv": CSV }).subarray(0, 60), "damaged or incomplete"],
    ["has a wrong checksum", zipOf({ "a.csv": CSV }, { crc: 1 }), "wrong checksum of 'a.csv'"],
    ["has more than it declares", zipOf({ "a.csv": CSV }, { size: 10 }), "damaged or incomplete"],
    ["declares too much", zipOf({ "a.csv": CSV }, { size: 2 ** 30 }), "unpacked, it exceeds 64"],
    ["is a workbook that declares too much", zipOf({ "xl/workbook.xml": "x" }, { size: 2 ** 30 }), "exceeds 64"],
    ["is a workbook that declares nothing", zipOf({ "xl/workbook.xml": "x" }, { size: 0 }), "too many bytes"],
    ["has a password", zipOf({ "a.csv": CSV }, { flags: 1 }), "has a password"],
    ["has another archive", zipOf({ "a.zip": zipOf({ "a.csv": CSV }) }), "another archive"],
    ["has no table", zipOf({ "a.xml": "x", "b.html": "x" }), "no CSV file or .xlsx workbook; it has 'a.xml'"],
  ])("that %s is refused", async (_, zip, message) => {
    const file = fileOf(zip);
    expect(await file.import()).toEqual({ end: "CSV_UNREADABLE", said: expect.stringContaining(message) });
    expect(await file.points()).toEqual({});
  });
});
