import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import type { SeriesTypeName } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { shortDecimal } from "../src/csv/columns/numbers.ts";
import { valueReader } from "../src/csv/columns/value-reader.ts";
import { type ReadOptions, Refusal } from "../src/csv/options.ts";
import { timeTextOf } from "../src/csv/parsing/layout.ts";
import { recordsOf } from "../src/csv/parsing/records.ts";
import { isRow, planOf, textFileOf, wrongWidth } from "../src/csv/plan.ts";
import { TimeReader } from "../src/csv/times/time-reader.ts";

type Content = string | Buffer;

/** Time and values of each row of a file, or why it is rejected. */
async function read(
  content: Content,
  options: ReadOptions = { into: "root.a.d" },
  existing?: SeriesTypeName,
): Promise<readonly unknown[]> {
  const directory = mkdtempSync(`${tmpdir()}/ringtide-csv-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(`${directory}/rows.csv`, content);
  const quiet = { signal: new AbortController().signal, say: () => undefined, passed: () => undefined };
  const parts = { options, precision: "ms", ...quiet } as const;
  const plan = await planOf(await textFileOf(`${directory}/rows.csv`, parts), parts);
  const times = new TimeReader(plan.times, options, "ms");
  const rows: unknown[] = [];
  for await (const records of recordsOf(plan.file, plan.layout.dialect))
    for (const record of records.filter((one) => isRow(one, plan.layout))) {
      const values = plan.columns.map(({ at, type, inferred, ...form }) =>
        valueReader(type ?? existing ?? inferred, form, times)(record.fields[at] ?? "", record.quoted?.[at] === true),
      );
      const row = [times.ticksOf(timeTextOf(record, plan.layout)), ...values];
      rows.push(wrongWidth(record, plan.layout, plan) ?? row.find((one) => one instanceof Refusal)?.reason ?? row);
    }
  return rows;
}

/** For files whose times count the rows. */
const TICKS: ReadOptions = { into: "root.a.d", unit: "ms" };
const at = (text: string) => BigInt(Date.parse(text));
const CLEAN = 'Time,kWh,note\n2026-04-03 10:00:00,1234.5,"für 5 €, ""a""\nb"\n2026-04-13 22:30:00,-2,\n';
const ROWS = [
  [at("2026-04-03T10:00Z"), 1234.5, 'für 5 €, "a"\nb'],
  [at("2026-04-13T22:30Z"), -2, null],
];
const separated = (sign: string) => CLEAN.replaceAll(/,(?! )/g, sign);
const dated = (first: string, second: string) =>
  CLEAN.replace("2026-04-03 10:00:00", first).replace("2026-04-13 22:30:00", second);

it.each<[string, Content]>([
  ["as it is", CLEAN],
  ["with a byte order mark", `\ufeff${CLEAN}`],
  ["in UTF-16", Buffer.from(`\ufeff${separated("\t")}`, "utf16le")],
  ["in UTF-16 without a byte order mark", Buffer.from(CLEAN, "utf16le").swap16()],
  ["in a code page", Buffer.from(CLEAN.replace("€", "\x80"), "latin1")],
  ["with Windows line endings", CLEAN.replaceAll(/\n(?!b)/g, "\r\n")],
  ["with carriage returns alone", CLEAN.replaceAll(/\n(?!b)/g, "\r")],
  ["without a final newline", CLEAN.trimEnd()],
  ["with semicolons and decimal commas", separated(";").replace("1234.5", "1.234,5")],
  ["with spaces after the commas", separated(", ")],
  ["with bars", separated("|")],
  ["with thousands", CLEAN.replace("1234.5", '"1,234.5"')],
  ["with headings", `Meter 7,,\nDate,2026-05-01,\n\n${CLEAN}`],
  ["with empty rows and columns", `${CLEAN.replaceAll(/\n(?!b)/g, ",,\n,,,,\n")}\n\n`],
  ["with another name for the time", CLEAN.replace("Time", "Read at")],
  ["with days first", dated("03.04.2026 10:00", "13.04.2026 22:30")],
  ["with months first", dated("4/3/2026 10:00 AM", "4/13/2026 10:30 PM")],
  ["with names of months", dated("3-Apr-26 10:00", '"April 13, 2026 22:30"')],
  ["with offsets", dated("2026-04-03T12:00:00+02:00", "2026-04-13 22:30:00 UTC")],
  ["with date and time apart", `Date,${dated("2026-04-03,10:00", "2026-04-13,22:30")}`],
])("reads the same rows of a file %s", async (_, content) => {
  expect(await read(content)).toEqual(ROWS);
});

it.each<[Content, string, string]>([
  ["Time,v\n03/04/2026,1\n04/04/2026,2\n", "CSV_AMBIGUOUS", "line 2: '03/04/2026' is an ambiguous date"],
  ["Time,v\n13/04/2026,1\n04/14/2026,2\n", "CSV_AMBIGUOUS", "different orders"],
  ['Time,v\n2026-01-01,"1,234"\n', "CSV_AMBIGUOUS", "--decimal point or --decimal comma"],
  ["Time;a;b\n2026-01-01;1,5;1.234\n", "CSV_AMBIGUOUS", "'1.234' in column 'b'"],
  ["Time;a\n2026-01-01;1.200\n", "CSV_AMBIGUOUS", "'1.200' in column 'a'"],
  ["Time,v\n1775210400,1\n", "CSV_AMBIGUOUS", "-tp s"],
  ["Time,v\n202604031000,1\n202604031010,2\n", "CSV_AMBIGUOUS", "'202604031000' could be a date"],
  ["Time,v\n46023.5,1\n", "CSV_AMBIGUOUS", "--dates spreadsheet"],
  ["Time,v\nnoon,1\n", "CSV_UNREADABLE", "line 2: 'noon' is not a valid time"],
  ["Time,v,v\n1,2,3\n", "CSV_UNREADABLE", "'v' appears twice"],
  ["2026-01-01,1\n2026-01-02,2\n", "CSV_UNREADABLE", "no header"],
  ["", "CSV_UNREADABLE", "the file is empty"],
  ["PK\x03\x04", "CSV_UNREADABLE", "a workbook"],
  [Buffer.from("Time,v\n1,\xce\xc2\xb6\xc8\n", "latin1"), "CSV_UNREADABLE", "line 2: byte 3"],
  [Buffer.from("Time,R\x81cklauf\n1,2\n", "latin1"), "CSV_UNREADABLE", "specify the encoding with --encoding"],
  [Buffer.from("Time,\x83Z\x83T\n1,2\n", "latin1"), "CSV_UNREADABLE", "specify the encoding with --encoding"],
])("stops at %j, and names the cause", async (content, code, message) => {
  await expect(read(content)).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
});

it.each<[string, ReadOptions, string]>([
  ["03/04/2026", { dates: "mdy" }, "2026-03-04T00:00Z"],
  ["46023.5", { dates: "spreadsheet", zone: "+01:00" }, "2026-01-01T11:00Z"],
  ["1775210400.25", { unit: "s" }, "2026-04-03T10:00:00.250Z"],
  ["2026-01-01 00:00:00.0019", {}, "2026-01-01T00:00:00.001Z"],
  ["2026-07-01 12:00", { zone: "Europe/Berlin" }, "2026-07-01T10:00Z"],
])("reads the time %s with %j", async (time, options, expected) => {
  expect(await read(`Time,root.a.d.v\n${time},1\n`, options)).toEqual([[at(expected), 1]]);
});

it("keeps all digits of a time in a cluster of nanoseconds", () => {
  const times = new TimeReader({ order: "dmy", isOrderKnown: false, hasDates: true }, {}, "ns");
  expect(times.ticksOf("1677-09-21T00:12:43.145224192Z")).toBe(-(2n ** 63n));
  expect(times.ticksOf("1970-01-01T00:00:59.9Z")).toBe(59_900_000_000n);
  expect(times.ticksOf("2262-04-11T23:47:16.854775808Z")).toBeInstanceOf(Refusal);
});

it("decides dates by the whole column, also by its last row", async () => {
  const rows = await read(`Time,v\n${"03/04/2026,1\n".repeat(10_000)}04/13/2026,2\n`);
  expect(rows[0]).toEqual([at("2026-03-04T00:00Z"), 1]);
});

it("rejects rows instead of guessing, and continues after an invalid quote", async () => {
  const rows = [
    [",1", "no time"],
    ["Sum,1", "'Sum' is not a valid time"],
    ["46023,1", "a number among dates"],
    ["2026-02-30,1", "does not exist"],
    ["2026-10-25 02:30,1", "occurs twice"],
    ["2026-03-29 02:30,1", "is skipped"],
    ['2026-01-01,"1', "a quote is not closed"],
    ["2026-01-01,1.5", "'1.5' is not a valid INT32"],
    ["2026-01-01,2147483648", "is not a valid INT32"],
    ["2026-01-01,1,5", "has 3 fields"],
  ];
  const content = `Time,root.a.d.v(INT32)\n${rows.map(([row]) => row).join("\n")}`;
  expect(await read(content, { zone: "Europe/Berlin" })).toEqual(
    rows.map(([, why = ""]) => expect.stringContaining(why)),
  );
});

it("gives a column the type that all its rows allow", async () => {
  expect(await read("Time,a,b,c,d,e\n1,007,9007199254740993,TRUE,1e3,1\n2,8,1,false,N/A,off\n", TICKS)).toEqual([
    [1n, "007", 9007199254740993n, true, 1000, "1"],
    [2n, "8", 1n, false, null, "off"],
  ]);
});

it.each([
  [String.raw`"hello, \"world\""`, 'hello, "world"'],
  [String.raw`"hello\, "world""`, 'hello, "world"'],
  [String.raw`"a\,b\nc\\"`, "a,b\nc\\"],
  [String.raw`"C:\temp"`, String.raw`C:\temp`],
  [String.raw`C:\new`, String.raw`C:\new`],
  [String.raw`"a, C:\new"`, String.raw`a, C:\new`],
  ['"12"', "12"],
  ["null", null],
])("distinguishes the escapes of IoTDB's tool from backslashes in %s", async (field, value) => {
  expect(await read(`Time,root.a.d.s,root.a.d.n\n1,${field},2\n`, {})).toEqual([[1n, value, 2]]);
});

it("reads rows that span the pieces in which a file is read", async () => {
  const texts = Array.from({ length: 300 }, (_, i) => `ä"\r\n,`.repeat(i === 150 ? 50_000 : i));
  const lines = texts.map((text, i) => `${i},"${text.replaceAll('"', '""')}"\r\n`);
  expect(await read(`Time,s\r\n${lines.join("")}`, TICKS)).toEqual(texts.map((text, i) => [BigInt(i), text]));
});

it("reads a type in the brackets of East Asian keyboards", async () => {
  expect(await read("Time,v\uff08INT64\uff09\n1,7\n")).toEqual([[1n, 7n]]);
});

it.each([
  ["early 0.12", 'Time,root.a.d.t,root.a.d.v\n1,"a \\"b\\", c",1.5\n2,plain,\n'],
  ["later 0.12 and 0.13", 'Time,root.a.d.t(TEXT),root.a.d.v(DOUBLE)\n1,"a "b"\\, c",1.5\n2,"plain",\n'],
])("reads texts as IoTDB's tool of %s writes them", async (_, content) => {
  expect(await read(content, {})).toEqual([
    [1n, 'a "b", c', 1.5],
    [2n, "plain", null],
  ]);
});

it("reads short decimals exactly as JavaScript does, and leaves other fields to the full reader", () => {
  for (let i = 0; i < 20_000; i++) {
    const digits = String(BigInt(i) ** 7n).slice(0, 1 + (i % 14));
    const text = `${i % 2 === 0 ? "-" : ""}${digits.slice(0, i % 5)}.${digits.slice(i % 5) || "0"}`;
    expect(shortDecimal(text), text).toBe(Number(text));
  }
  for (const text of ["", "-", ".", "-.", "1.", "1.2.3", "1e3", " 1", "1-", "0.1234567890123456"])
    expect(shortDecimal(text), text).toBeUndefined();
});

it("reads days and timestamps in the order of the file's times, and never guesses it row by row", async () => {
  const file = (time: string) => `Time,day(DATE),at(TIMESTAMP)\n${time},03/04/2026,\n${time},,13/04/2026 10:00\n`;
  const rowsAt = (time: bigint) => [
    [time, 20260403, null],
    [time, null, at("2026-04-13T10:00Z")],
  ];
  expect(await read(file("31/01/2026"))).toEqual(rowsAt(at("2026-01-31")));
  expect(await read(file("1"), { into: "root.a.d", dates: "dmy" })).toEqual(rowsAt(1n));
  expect(await read(file("1"))).toEqual(Array(2).fill(expect.stringContaining("pass --dates dmy or --dates mdy")));
});

it("does not infer TEXT for a column of only null markers", async () => {
  const file = "Time,v\n1,NA\n2,#N/A\n";
  expect(await read(file, TICKS)).toEqual([
    [1n, null],
    [2n, null],
  ]);
  expect(await read(file, TICKS, "TEXT")).toEqual([
    [1n, "NA"],
    [2n, "#N/A"],
  ]);
});

it("guesses no decimal separator for a numeric series whose column also has text", async () => {
  expect(await read("Time\tv\n1\t1,234\n2\toff\n3\t7\n", TICKS, "DOUBLE")).toEqual([
    expect.stringContaining("pass --decimal point or --decimal comma"),
    "'off' is not a valid DOUBLE",
    [3n, 7],
  ]);
});
