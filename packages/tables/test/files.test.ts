import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { TableSource } from "../src/base/tables.ts";
import { FileTables } from "../src/files/file-tables.ts";

function filesOf(contents: Record<string, string | Uint8Array>): { files: FileTables; directory: string } {
  const directory = mkdtempSync(join(tmpdir(), "files-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  for (const [name, content] of Object.entries(contents)) writeFileSync(join(directory, name), content);
  return { files: new FileTables(directory), directory };
}

/** Returns each column as its name, its type and its values. */
async function read(content: string | Uint8Array, notices: string[] = []): Promise<unknown[][]> {
  const source = (await filesOf({ "a.csv": content }).files.find("A")) as TableSource;
  const columns = source.table.columns.map(({ name, type }): unknown[] => [name, type]);
  const scan = { columns: Array.from(columns.keys()), range: {}, filters: [] };
  for await (const { vectors } of source.read(scan, new AbortController().signal, (text) => notices.push(text)))
    for (const [at, { values, texts, present }] of vectors.entries())
      for (const [row, value] of values.entries())
        columns[at]?.push(present?.[row] === 0 ? null : (texts?.[Number(value)] ?? value));
  return columns;
}

const PLAIN = "id,maker,kw,since\n007,Müller,1.125,1970-01-02\n12,,2,1970-01-20\n";

it.each<[string, string | Uint8Array]>([
  ["commas", PLAIN],
  ["a byte order mark and CRLF", `\uFEFF${PLAIN.replaceAll("\n", "\r\n")}`],
  ["tabs in UTF-16", Buffer.from(`\uFEFF${PLAIN.replaceAll(",", "\t")}`, "utf16le")],
  ["Windows-1252", Buffer.from(PLAIN, "latin1")],
  ["a title, and empty rows and columns", `Assets,,,\n\n${PLAIN.replaceAll("\n", ",,\n")},,,\n`],
  ["German formats", "sep=;\nid;maker;kw;since\n007;Müller;1,125;02.01.1970\n12;;2;20.01.1970"],
  ["American dates, quotes and spaces", 'id, maker, kw, since\n"007", Müller,"1.125",1/2/1970\n12,"",2,1/20/1970'],
])("reads a file with %s", async (_, content) => {
  expect(await read(content)).toEqual([
    ["id", "text", "007", "12"],
    ["maker", "text", "Müller", null],
    ["kw", "float8", 1.125, 2],
    ["since", "date", 1, 19],
  ]);
});

const column = (texts: readonly string[]): string => `v\n${texts.map((text) => `"${text}"\n`).join("")}`;

it.each<[string[], ...unknown[]]>([
  [["TRUE", "false", "N/A"], "bool", 1, 0, null],
  [["9007199254740993", "-1", "+2"], "int8", 9007199254740993n, -1n, 2n],
  [["1,234", "0.5", "NaN"], "float8", 1234, 0.5, Number.NaN],
  [["1970-01-01 00:00:01.000002", "1970-01-01"], "timestamp", 1_000_002n, 0n],
  [["1970-01-01T00:00:00Z", "1970-01-01 02:00:00+02", "1970-01-01T05:30+0530"], "timestamptz", 0n, 0n, 0n],
])("infers the type of %j", async (texts, ...expected) => {
  expect(await read(column(texts))).toEqual([["v", ...expected]]);
});

it.each(["NA", "1.2.10", "192.168.100.200", "+4917012345", "89490200001234567890", "12E4567", "2026-02-30"])(
  "keeps %s as text",
  async (text) => {
    expect(await read(column([text]))).toEqual([["v", "text", text]]);
  },
);

it.each([
  [["01/02/2026"], "the day or the month"],
  [["1,234"], "thousands separator"],
  [["1.5", "broken"], 'line 3 has "broken"'],
  [["9", "10", "-"], 'alphabetical: line 4 has "-"'],
  [["-", "9.5", "10"], 'alphabetical: line 2 has "-"'],
  [["9", "5 bar", "10"], 'alphabetical: line 3 has "5 bar"'],
  [["5 bar", "12 bar"], 'alphabetical: line 2 has "5 bar"'],
  [["21.5°C", "9°C"], 'alphabetical: line 2 has "21.5°C"'],
  [["?", "2026-01-20"], 'alphabetical: line 2 has "?"'],
  [["2026-01-01 10:00Z", "2026-01-01 10:00"], "line 3"],
])("says why %j is text", async (texts, reason) => {
  const notices: string[] = [];
  expect(await read(column(texts), notices)).toEqual([["v", "text", ...texts]]);
  expect(notices).toEqual([expect.stringContaining(reason)]);
});

it("has no notice for names and codes", async () => {
  const notices: string[] = [];
  await read("pump,code,address\np1,007,1 Main Street\np2,008,22 Mill Lane\n", notices);
  expect(notices).toEqual([]);
});

it.each(["p0,unknown", ",5 bar", "-,-", "pump,kW", "(spare),unknown", "-,[kW]"])(
  "keeps the row %j, which may be data or units, with a notice",
  async (row) => {
    const notices: string[] = [];
    expect((await read(`name,power\n${row}\np1,9\n`, notices))[1]).toEqual(["power", "text", row.split(",")[1], "9"]);
    expect(notices).toEqual([expect.stringContaining('"power" is text, so min, max')]);
  },
);

it("gives each column a valid name of its own", async () => {
  const names = (await read(`,a,A,a,xmin,${"é".repeat(40)}`)).map(([name]) => name);
  expect(names.join()).toMatch(/^column1,a_ca9781,A_559aea,a_ca9781_\w{6},xmin,é{28}_\w{6}$/);
});

it.each([
  ["a,b\n1,2\n3\n", "line 3 has 1 field, but the header has 2"],
  ["a,b\n1,2,3,4,5\n", "line 2 has 5 fields, but the header has 2"],
  ['a;b\n1;"2\n', "line 2 has a quote that is not closed, or is followed by other text"],
  ['a\n"2\n', "line 2 has a quote that is not closed, or is followed by other text"],
  ["", "the file is empty"],
])("rejects %j", async (content, message) => {
  await expect(read(content)).rejects.toMatchObject({ state: "22P04", message: `a.csv: ${message}` });
});

it("serves the other files beside a malformed and an oversized one, and follows changes", async () => {
  const { files, directory } = filesOf({
    "bad.csv": "",
    "big.csv": "",
    "good.CSV": "a",
    "._good.csv": "",
    "b.txt": "",
  });
  truncateSync(join(directory, "big.csv"), 64 << 20);
  expect(await files.list()).toMatchObject({ tables: [{ name: "good" }], notices: { length: 2 } });
  await expect(files.find("big")).rejects.toMatchObject({ state: "54000" });
  writeFileSync(join(directory, "bad.csv"), "a,b");
  rmSync(join(directory, "good.CSV"));
  expect((await files.list()).tables).toMatchObject([{ name: "bad" }]);
  rmSync(directory, { recursive: true });
  expect(await files.list()).toEqual({ tables: [], notices: ["cannot read the directory of --files: ENOENT"] });
});
