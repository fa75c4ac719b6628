/** An import never replaces a point with another value unless it is told to. */
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { CsvFile } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";

const node = nodeForImports();

const fileOf = (content: string) => new CsvFile(node.session, node.directory, content);
const [T0, T1, T2] = ["2026-03-13T08:00", "2026-03-13T09:00", "2026-03-13T10:00"];

/** Imports `first`, and then puts `second` into its file. */
async function afterImport(first: string, second: string, flags = ""): Promise<CsvFile> {
  const csv = fileOf(first);
  const { end, said } = await csv.import(flags);
  expect(end, said).toBe("whole");
  writeFileSync(csv.path, second.replaceAll("DEVICE", csv.device));
  return csv;
}

it("stops before it writes, says how many points and where, and both of its offers work", async () => {
  const csv = await afterImport(`Time,v,w\n${T0},1,5\n${T1},2,6\n`, `Time,v,w\n${T0},3,5\n${T1},4,7\n${T2},8,9\n`);
  const before = await csv.points();
  for (const flags of ["--preview", "", "--duplicates last"]) {
    const { end, said } = await csv.import(flags);
    expect([end, said.replaceAll(csv.device, "D"), await csv.points()]).toEqual([
      "CSV_CONFLICT",
      `the import would replace 3 stored points with other values, from ${T0}:00.000Z to ${T1}:00.000Z, in D.v (2), D.w (1). For example, D.v has '1' at ${T0}:00.000Z, and line 2 of FILE has '3'. The import has stopped before writing. To import into another device, pass --into D_2. To replace the stored points, pass --overwrite`,
      before,
    ]);
  }
  expect((await csv.import(`--into ${csv.device}_2`)).end).toBe("whole");
  expect((await csv.import()).said).toContain(`--into ${csv.device}_3`);
  expect((await csv.import("--overwrite --preview")).said).toContain("would replace 3 stored points");
  expect(await csv.points()).toEqual(before);
  expect((await csv.import("--overwrite")).end).toBe("whole");
  expect((await csv.points())["v"]).toEqual([`${T0}=3`, `${T1}=4`, `${T2}=8`]);
});

const many = (rows: number, lineOf: (i: number) => string) =>
  Array.from({ length: rows }, (_, i) => `${lineOf(i)}\n`).join("");
const START_MS = Date.parse(`${T0}Z`);

describe.each<[string, (value: string) => string, string?]>([
  ["paths in its header", (v) => `Time,DEVICE.v\n${T0},1\n${T1},${v}\n`],
  ["a column of paths", (v) => `Time,Device,v\n${T0},DEVICE.a,1\n${T0},DEVICE.b,${v}\n`],
  ["a column of devices", (v) => `Time,Site,v\n${T0},a,1\n${T0},b b,${v}\n`, "--device-column Site"],
  ["a column of tags", (v) => `Time,host,v\n${T0},a,1\n${T0},b,${v}\n`, "--tag-column host"],
  ["a column of names", (v) => `Time,Tag,Value\n${T0},a,1\n${T1},b,${v}\n`, "--measurement-column Tag"],
  ["the newest row first", (v) => `Time,v\n${T2},1\n${T1},1\n${T0},${v}\n`],
  ["times that look like a year, a date or seconds", (v) => `Time,DEVICE.v\n2026,1\n20260313,1\n1773388800,${v}\n`],
  ["local times", (v) => `Time,v\n${T0},${v}\n`, "--zone Asia/Tokyo"],
  ["the month first", (v) => `Time,v\n03/04/2026,1\n03/05/2026,${v}\n`, "--dates mdy"],
  ["a time that it repeats", (v) => `Time,v,w\n${T0},7,1\n${T0},${v},\n${T0},,1\n`, "--duplicates last"],
  ["names that are not SQL", (v) => `At,select,root,1,a-b,a.b,x*\n${T0},1,1,1,1,1,${v}\n`],
  [
    "more columns than one query reads",
    (v) => `Time,${many(600, (i) => `s${i}`).replaceAll("\n", ",")}v\n${T0},${"1,".repeat(600)}${v}\n`,
  ],
  [
    "more devices than one query reads",
    (v) => `Time,Device,v(DOUBLE)\n${many(600, (i) => `${T0},d${i},1`)}${T0},z,${v}\n`,
  ],
  [
    "InfluxDB's annotations",
    (v) => `#datatype measurement,tag,double,dateTime:RFC3339\nm,host,v,time\nDEVICE,a,${v},${T0}:00Z\n`,
    "--database overwrites",
  ],
])("a file with %s", (_, textOf, flags) => {
  it("can be repeated, and stops if one value differs", async () => {
    const csv = await afterImport(textOf("2"), textOf("2.0"), flags);
    expect(await csv.import(flags)).toMatchObject({ end: "whole" });
    writeFileSync(csv.path, textOf("3").replaceAll("DEVICE", csv.device));
    expect(await csv.import(flags)).toEqual({ end: "CSV_CONFLICT", said: expect.stringContaining(" 1 stored point ") });
  });
});

it.each([
  ["BOOLEAN", "true", "false"],
  ["INT32", "-7", "7"],
  ["INT64", "9223372036854775807", "9223372036854775806"],
  ["FLOAT", "0.1", "0.10000001"],
  ["DOUBLE", "NaN", "Infinity"],
  ["TEXT", '""', "1"],
  ["STRING", "1", "1.0"],
  ["DATE", "2026-01-31", "2026-02-01"],
  ["TIMESTAMP", `${T0}Z`, `${T1}Z`],
  ["BLOB", "0xCAFE", "0xcaff"],
])("compares values of the type %s", async (type, value, other) => {
  const csv = await afterImport(`Time,v(${type})\n${T0},${value}\n`, `Time,v\n${T0},${value}\n`);
  expect(await csv.import()).toMatchObject({ end: "whole" });
  writeFileSync(csv.path, `Time,v\n${T0},${other}\n`);
  expect((await csv.import()).end).toBe("CSV_CONFLICT");
});

it.each([
  ["DOUBLE", "0.1", "FLOAT", "0.1"],
  ["DOUBLE", "0.100000001", "FLOAT", "0.1"],
  ["DOUBLE", "0.5", "FLOAT", "0.5"],
  ["DOUBLE", "2", "INT32", "2"],
  ["DOUBLE", "2.5", "INT64", "2"],
  ["FLOAT", "0.1", "DOUBLE", "0.1"],
  ["FLOAT", "16777216", "INT32", "16777216"],
  ["INT64", "2", "DOUBLE", "2.0"],
])("stops at a stored %s %s if, and only if, a %s %s changes it", async (type, value, otherType, other) => {
  const csv = await afterImport(`Time,v(${type})\n${T0},${value}\n`, `Time,v(${otherType})\n${T0},${other}\n`);
  const before = await csv.points();
  const { end } = await csv.import();
  expect(await csv.points()).toEqual(before);
  await csv.import("--overwrite");
  expect(end === "CSV_CONFLICT").toBe(String((await csv.points())["v"]) !== String(before["v"]));
});

it.each([
  ["a device that does not exist", `Time,Device,v\n${T0},new,5\n${T0},a,5\n`],
  ["a series of another type", `Time,Device,v(INT32)\n${T0},b,1\n${T0},a,5\n`],
  ["a series that is no number", `Time,Device,v(INT32)\n${T0},c,1\n${T0},a,5\n`],
  ["unusual names", `Time,Device,**,timestamp,a\\b,"a""b",a\`b,"a\nb",v\n${T0},a,1,1,1,1,1,1,5\n`],
])("finds a stored point beside %s", async (_, text) => {
  const csv = fileOf(text);
  for (const [device, type, value] of [
    ["a", "DOUBLE", "1"],
    ["b", "INT32", "1"],
    ["c", "TEXT", "'1'"],
  ]) {
    await node.session.execute(`CREATE TIMESERIES ${csv.device}.${device}.v ${type}`);
    await node.session.execute(`INSERT INTO ${csv.device}.${device}(time, v) VALUES (${START_MS}, ${value})`);
  }
  expect(await csv.import()).toEqual({ end: "CSV_CONFLICT", said: expect.stringContaining(" 1 stored point ") });
});

it("checks the rest of a resumed import, whose rows may replace those that it has stored", async () => {
  // With this text, each row is a batch.
  const rows = [`${T0},1`, `${T1},x`, `${T0},2`, `${T2},3`].map((row) => `${row},${"a".repeat(400_000)}\n`);
  const csv = fileOf(`Time,v(INT32),t(TEXT)\n${rows.join("")}`);
  const flags = "--duplicates last --skip-column t";
  mkdirSync(`${csv.path}.failed.csv`);
  expect((await csv.import(flags)).said).toContain("Stored so far: 1 row");
  rmdirSync(`${csv.path}.failed.csv`);
  await node.session.execute(`INSERT INTO ${csv.device}(time, v) VALUES (${T2}:00Z, 9)`);
  expect(await csv.import(flags)).toEqual({ end: "CSV_CONFLICT", said: expect.stringContaining(" 1 stored point ") });
  await node.session.execute(`DELETE FROM ${csv.device}.v WHERE time = ${T2}:00Z`);
  expect((await csv.import(flags)).said).toContain("resuming after line 2");
  expect(await csv.points()).toEqual({ v: [`${T0}=2`, `${T2}=3`] });
});

it("compares the columns behind one that has no series yet", async () => {
  const csv = await afterImport(`Time,v\n${T0},1\n`, `Time,new,v\n${T0},1,2\n`);
  expect((await csv.import()).said).toContain(`${csv.device}.v has '1'`);
});

it("compares a series that the file names by its alias", async () => {
  const csv = await afterImport(`Time,v\n${T0},1\n`, `Time,other\n${T0},2\n`);
  await node.session.execute(`ALTER TIMESERIES ${csv.device}.v UPSERT ALIAS = other`);
  expect((await csv.import()).end).toBe("CSV_CONFLICT");
});

it("finds the few times of a file among many stored points", async () => {
  const stored = `Time,v\n${many(1000, (i) => `${START_MS + i},${i}`)}`;
  const csv = await afterImport(stored, `Time,v\n${START_MS},0\n${START_MS + 500},1\n${START_MS + 999},1\n`);
  expect((await csv.import()).said).toContain("2 stored points");
});

it.each([
  ["later rows", `Time,v\n${T2},1\n${T2}:01,5\n`],
  ["rows between the stored ones", `Time,v\n${T1},5\n`],
  ["another column", `Time,new,v\n${T0},5,\n`],
  ["a rejected row with another value", `Time,v,n(INT32)\n${T0},5,x\n${T1},5,1\n`],
])("imports %s", async (_, text) => {
  const csv = await afterImport(`Time,v\n${T0},1\n${T2},1\n`, text);
  expect((await csv.import()).said).toContain("imported");
  expect((await csv.points())["v"]).toEqual(expect.arrayContaining([`${T0}=1`, `${T2}=1`]));
});

describe("the file of rejected rows", () => {
  const TEXTS = ["=1+1", "+a", "-2+3", "@SUM(A1)", "'=kept", "a;=b", "-5", "-", "it's"];

  it.each([",", ";"])("with '%s' has no formula, and gives its texts back", async (separator) => {
    const rows = TEXTS.map((text, i) => [START_MS + i, text.includes(";") ? `"${text}"` : text, "two", "-1"]);
    const lines = [["Time", "=t(TEXT)", "n(INT32)", "m"], ...rows, [START_MS - 1, "", "1", ""]];
    const csv = fileOf(lines.map((fields) => `${fields.join(separator)}\n`).join(""));
    expect((await csv.import()).said).toContain(`rejected: ${TEXTS.length} rows`);
    const failed = `${csv.path}.failed.csv`;
    // Rows that are rejected again get no second apostrophe.
    await csv.import("", failed);
    const text = readFileSync(`${failed}.failed.csv`, "utf8");
    const cells = new Set(text.split(/[,;\n]"?/).filter((cell) => /^[=+@-]/.test(cell)));
    expect([...cells]).toEqual(["-1", "-5", "-"]);
    writeFileSync(failed, text.replaceAll("two", "2"));
    expect(await csv.import("", failed)).toMatchObject({ end: "whole" });
    expect((await csv.points())['"=t"']?.map((point) => point.replace(/^[^=]*='|'$/g, ""))).toEqual(TEXTS);
  });

  it("of InfluxDB's CSV has no formula either", async () => {
    const csv = fileOf(
      `#datatype measurement,string,long,dateTime:RFC3339\nm,t,n,time\nm,=1+1,two,${T0}:00Z\nm,a,1,${T1}:00Z\n`,
    );
    await csv.import("--database formulas");
    const failed = `${csv.path}.failed.csv`;
    expect(readFileSync(failed, "utf8")).toContain("m,'=1+1,two");
    writeFileSync(failed, readFileSync(failed, "utf8").replaceAll("two", "2"));
    await csv.import("--database formulas", failed);
    const rows = await (await node.session.execute("SELECT t FROM root.formulas.m")).toArray();
    expect(rows.map(({ values }) => values[0])).toEqual(["=1+1", "a"]);
  });

  it("needs no flags to return to its series and times, and follows another --into", async () => {
    const csv = fileOf("At,Site (a),n(INT32)\n2026031309,north,1\n2026031310,north,two\n");
    await csv.import("--time-column At --time-format yyyyMMddHH --zone +01:00 --device-column 'Site (a)'");
    const failed = `${csv.path}.failed.csv`;
    writeFileSync(failed, readFileSync(failed, "utf8").replaceAll("two", "2"));
    expect((await csv.import("", failed)).said).toContain(`into ${csv.device}`);
    expect(await csv.points()).toEqual({ "north.n": [`${T0}=1`, `${T1}=2`] });
    await csv.import(`--into ${csv.device}.other`, failed);
    expect(await csv.points()).toMatchObject({ "other.north.n": [`${T1}=2`] });
  });
});
