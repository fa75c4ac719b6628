import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { describe, expect, it } from "vitest";
import { importTable, type Place, planImport } from "../src/csv/index.ts";
import { FORMS, REPEATED_TIMES, TIME_COLUMNS, UNCHANGED, VALUES } from "./csv-cases.ts";
import { CsvFile } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";

const node = nodeForImports();

const fileOf = (content: string) => new CsvFile(node.session, node.directory, content);
const [T0, T1] = ["2026-03-13T08:00", "2026-03-13T09:00"];

describe.each([
  ["time columns", TIME_COLUMNS],
  ["repeated times", REPEATED_TIMES],
  ["values", VALUES],
  ["forms", FORMS],
  ["as in 0.3.0", UNCHANGED],
])("%s: the import understands a file, or stops before it writes and its advice gives the right data", (_, cases) => {
  it.each(Object.entries(cases))("%s", async (_, { file, flags = "", advice = [], points, says = [] }) => {
    const csv = fileOf(file);
    for (const [i, next] of advice.entries()) {
      expect(await csv.import([flags, ...advice.slice(0, i)].join(" "))).toEqual({
        end: expect.stringMatching(/^CSV_/),
        said: expect.stringContaining(next),
      });
      expect(await csv.points()).toEqual({});
    }
    const { end, said } = await csv.import([flags, ...advice].join(" "));
    expect([end, await csv.points()], said).toEqual(["whole", points]);
    for (const part of says) expect(said).toContain(part);
  });
});

it.each([
  [`Time,v\n${T0},1.5\n${T1},-9999\n`, "--null v=-9999", { v: [`${T0}=1.5`] }],
  [`Time,v,w\n${T0},1,-200\n${T1},-200,2\n`, "--null -200", { v: [`${T0}=1`], w: [`${T1}=2`] }],
  [`Time,v\n${T1},1\n`, "--zone", { v: [`${T0}=1`] }],
  [
    `Time,Tag,Value\n${T0}Z,a,1\n${T0}:30Z,b,2\n${T1}Z,a,3\n`,
    "--measurement-column Tag",
    { a: [`${T0}=1`, `${T1}=3`], b: [`${T0}:30=2`] },
  ],
])("advises after importing %j to delete the rows before using %s", async (content, flags, points) => {
  const csv = fileOf(content);
  expect((await csv.import()).said).toContain(`delete the imported rows and import again with ${flags}`);
  await node.session.execute(`DELETE TIMESERIES ${csv.device}.**`);
  await csv.import(flags === "--zone" ? "--zone +01:00" : flags);
  expect(await csv.points()).toEqual(points);
});

it.each([
  ["Time,v\n202604031000,1\n", "", /^(?!.*-tp)/s],
  ["Time,v\n13/04/2026,1\n03/04/2026,2\n04/14/2026,3\n", "", /^(?!.*--dates)/s],
  ["Time,v\n03/04/2026,1\n04/14/2026,2\n", "--dates dmy", /pass --dates mdy, which fits all dates/],
  [`Time,Tag,Value\n${T0},a,1\n${T0},b,2\n`, "", /^(?!.*--duplicates)/s],
  [`Time,v\n${T0},1.5\n${T1},<0.5\n`, "", /^(?!.*--null)/s],
  [`Time,v\n${T0},1.5\n${T1},２．５\n`, "", /^(?!.*--null)/s],
  [`Time,Tag,Value\n${T0},,1\n`, "--measurement-column Tag", /no row can be imported/],
  ["Time,v\n23:59:00,1\n00:01:00,2\n", "--start 2026-01-31", /line 3: .* another day/],
  ["Month,Day,v\n12,31,1\n1,1,2\n", "--year 2026", /line 3: .* another year/],
  [`Time,v\n${T0},1\n`, "--device-column Station", /there is no column 'Station'/],
  [`Time,v\n${T0},1\n`, "--type w=TEXT", /there is no value column 'w'/],
  [`Time,v\n${T0},1,2\n`, "", /no row matches the header/],
  ["Date,SettlementPeriod,v\n2026-03-13,47,1\n2026-03-13,48,2\n", "", /^(?!.*--\w+-column).*part of the time/s],
  ["Date,x,v\n2026-03-13,AM,1\n2026-03-13,PM,2\n", "", /^(?!.*--\w+-column).*part of the time/s],
  [
    "Date,x,v\n2026-03-13,47,1\n2026-03-13,48,2\n2026-03-14,47,3\n2026-03-14,48,4\n",
    "",
    /part of the time.*If it identifies .* --device-column x/,
  ],
  [`Time,v\n\n${T0},1\n`, "--header-line 2", /line 2 is empty/],
  [`Time,v\n${T0},1\n`, "--sheet Data", /--sheet does not apply to a CSV file/],
  ["Date,Time\n2026-03-13,08:00\n", "", /no value column/],
])("stops at %j with '%s', and names no flag that would give wrong data", async (content, flags, message) => {
  const csv = fileOf(content);
  expect(await csv.import(flags)).toEqual({
    end: expect.stringMatching(/^CSV_/),
    said: expect.stringMatching(message),
  });
  expect(await csv.points()).toEqual({});
});

it.each([
  ["Date,n(INT32),Hour\n2026-03-13,1,8\n2026-03-13,two,9\n", ""],
  ["Year DOY HHMM n(INT32)\n2026 72 800 1\n2026 72 900 two\n", ""],
  ["Date,Kl,n(INT32)\n2026-03-13,8:00,1\n2026-03-13,9:00,two\n", ""],
  [`"date","n(INT32)"\n"1","${T0}",1\n"2","${T1}",two\n`, ""],
  [`Time,n(INT32)\nUTC+1,W\n${T1},1\n2026-03-13T10:00,two\n`, ""],
  [`${T0};1\n${T1};two\n`, "--header Time,n(INT32)"],
  [`Time,a\nRead at,n(INT32)\n${T0},1\n${T1},two\n`, "--header-line 2"],
  ["x,n(INT32)\n2026031308,1\n2026031309,two\n", "--time-column 1 --time-format yyyyMMddHH"],
])("reads the corrected rejected rows of %j as it has read the whole file", async (content, flags) => {
  const csv = fileOf(content);
  expect((await csv.import(flags)).said).toContain("imported 1 row of FILE; rejected: 1 row");
  const failed = `${csv.path}.failed.csv`;
  writeFileSync(failed, readFileSync(failed, "utf8").replaceAll("two", "2"));
  const { end, said } = await csv.import(flags, failed);
  expect([end, await csv.points()], said).toEqual(["whole", { n: [`${T0}=1`, `${T1}=2`] }]);
});

it.each([
  [`Time,v\n${T0},1.5\n${T1},<0.5\n`, "--type v=DOUBLE"],
  [`Time,v\n${"13/03/2026 08:00,1.5\n".repeat(99)}03/14/2026 08:00,2\n`, "--dates dmy"],
])("rejects only the odd row after advice that says so (%#)", async (content, flags) => {
  const csv = fileOf(content);
  expect((await csv.import()).said).toContain(`${flags}, which rejects`);
  expect([(await csv.import(flags)).end, await csv.points()]).toEqual(["partial", { v: [`${T0}=1.5`] }]);
});

it("does not take the copies of a file with every row twice for the second pass of the repeated hour", async () => {
  const rows = ["01:30", "02:00", "02:30", "03:00"].map((time, i) => `2026-10-25 ${time},${i}\n`.repeat(2));
  const csv = fileOf(`Time,v\n${rows.join("")}`);
  const { end, said } = await csv.import("--zone Europe/Berlin");
  expect(end, said).not.toBe("whole");
  expect(said).not.toContain("two rows in succession");
});

it("rejects the time 0 of a logger whose clock was not set", async () => {
  const csv = fileOf("Time,v\n0,1\n1773388800000,2\n");
  expect([(await csv.import()).end, await csv.points()]).toEqual(["partial", { v: [`${T0}=2`] }]);
});

it("rejects -1 and 0 among recent times, and names them when -tp makes them times", async () => {
  const csv = fileOf("Time,v\n-1,1\n0,1\n1773388800000,2\n");
  expect([(await csv.import()).end, await csv.points()]).toEqual(["partial", { v: [`${T0}=2`] }]);
  const { said } = await fileOf("Time,v\n-1,1\n0,1\n1773388800,2\n").import("-tp s");
  expect(said).toContain("around 1970 among recent ones: 2 rows, first in line 2");
});

it("does not stop for words in a column whose series exists", async () => {
  const csv = fileOf(`Time,text,number\n${T0},1.5 kW,1.5\n${T1},Bad,Bad\n`);
  await node.session.execute(`CREATE TIMESERIES ${csv.device}.text TEXT`);
  await node.session.execute(`CREATE TIMESERIES ${csv.device}.number DOUBLE`);
  expect((await csv.import()).said).toContain("imported 1 row of FILE; rejected: 1 row");
  expect(await csv.points()).toEqual({ text: [`${T0}='1.5 kW'`], number: [`${T0}=1.5`] });
});

it("names the flag that later imports need for a mark, because their series exists", async () => {
  const csv = fileOf(`Time,v\n${T0},1.5\n${T1},-\n`);
  expect(await csv.import()).toEqual({ end: "whole", said: expect.stringContaining("later imports need --null -") });
  expect(await csv.import()).toEqual({ end: "partial", said: expect.stringContaining("null, pass --null -") });
  expect((await csv.import("--null -")).end).toBe("whole");
});

it.each(["-", "1.#QNAN"])(
  "rejects %s for an existing series, although a new column has only failed calculations",
  async (mark) => {
    const csv = fileOf(`Time,v,w\n${T0},,1.#QNAN\n${T1},${mark},1.#QNAN\n2026-03-14,1.5,\n`);
    await node.session.execute(`CREATE TIMESERIES ${csv.device}.v DOUBLE`);
    const { end, said } = await csv.import();
    expect([end, await csv.points()], said).toEqual(["partial", { v: ["2026-03-14T00:00=1.5"] }]);
    expect(said).toContain(`rows with '${mark}' are rejected`);
    expect(said).toContain("no series is created for w, which has only failed calculations");
  },
);

it("reads marks as null after resuming, although the first run has created the series", async () => {
  const csv = fileOf(`Time,v\n${T0},1.5\n${T1},-\n`);
  const parts = { session: node.session, signal: new AbortController().signal, say: () => {}, passed: () => {} };
  const options = { into: csv.device };
  const table = { path: csv.path, file: csv.path, storedAt: csv.path, sizeBytes: 0, options };
  const places: Place[] = [];
  const reached = async (place: Place): Promise<void> => void places.push(place);
  const run = async (first?: Place) => {
    const onFailure = (error: Error) => expect.fail(error.message);
    const planning = { ...parts, options, onFailure, isPreview: false, placeOf: async () => first };
    const [planned = expect.fail()] = (await planImport([table], planning)).tables;
    return importTable(planned, { ...parts, rejectsPath: `${csv.path}.failed.csv`, batchFields: 1, reached });
  };
  await run();
  expect(await run(places.find(({ rows }) => rows === 1))).toMatchObject({ stored: 1, empty: 1, rejected: 0 });
});

it.each([
  ["a device", `Time,f,i,t,b,other\n${T0},1.5,7,12,1,3\n`, "", ""],
  ["a column of devices", `Time,Device,f,i,t,b,other\n${T0},d,1.5,7,12,1,3\n`, "", "d."],
  [
    "a column of measurements",
    `Time,Tag,Value\n${["f,1.5", "i,7", "t,12", "b,1", "other,3"].map((rest) => `${T0},${rest}\n`).join("")}`,
    "--measurement-column Tag",
    "",
  ],
])("takes types from the template in the first import of %s", async (name, content, flags, below) => {
  const csv = fileOf(content);
  await node.session.execute(`CREATE SCHEMA TEMPLATE \`${name}\` (f FLOAT, i INT32, t TEXT, b BOOLEAN)`);
  await node.session.execute(`SET SCHEMA TEMPLATE \`${name}\` TO ${csv.device}`);
  const { end, said } = await csv.import(flags);
  const values = Object.entries({ f: "1.5", i: "7", t: "'12'", b: "true", other: "3" });
  const points = Object.fromEntries(values.map(([series, value]) => [below + series, [`${T0}=${value}`]]));
  expect([end, await csv.points()], said).toEqual(["whole", points]);
});

it("counts the rows that a TTL hides", async () => {
  const csv = fileOf(`Time,v\n2001-01-01,1\n2001-01-02,2\n${new Date().toISOString()},3\n`);
  await csv.import();
  await node.session.execute(`SET TTL TO ${csv.device} 86400000`);
  expect(await csv.import()).toEqual({ end: "whole", said: expect.stringContaining("; already expired: 2 rows") });
  expect((await csv.import("--preview")).said).toContain("; already expired: 2 rows");
});

it("rejects a repeated hour in which only some times have two rows", async () => {
  const times = ["01:30", "02:00", "02:00", "02:15", "02:30", "02:30", "03:00"];
  const csv = fileOf(`Time,v\n${times.map((time, i) => `2026-10-25 ${time},${i}\n`).join("")}`);
  expect((await csv.import("-tz Europe/Berlin")).said).toContain("imported 2 rows of FILE; rejected: 5 rows");
});

describe("units", () => {
  it.each([
    [`Time,Power (kW),Flow [l/s]\n${T0},1,2\n`, "", { '"Power (kW)"': "kW", '"Flow [l/s]"': "l/s" }],
    [`Time,v,w,x\nTS,Volts,W/m^2,\n,Avg,Avg,Avg\n${T0},1,2,3\n`, "", { v: "Volts", w: "W/m^2" }],
    [`Time,v,w,x\n,kW,avg,V\n${T0},1,2,3\n`, "", { v: "kW", x: "V" }],
    [`Time,v,w\n,avg,min\n${T0},1,2\n`, "", {}],
    [`Time,v\n${T0},21.5 °C\n`, "", { v: "°C" }],
    [`Time,Energy Wh (A),Current (A)\n${T0},1,2\n`, "", { '"Energy Wh (A)"': "Wh", '"Current (A)"': "A" }],
    [`Time,Voltage (A),Wind (Avg),Temp (min),Price per kWh,State (%)\n${T0},1,2,3,4,on\n`, "", {}],
    [`Time,Tag,Value,Unit\n${T0},a,1,bar\n${T0},b,2,kWh\n`, "--measurement-column Tag", { a: "bar", b: "kWh" }],
    [`Time,Device,v,Unit\n${T0},a,1,bar\n${T0},b,2,kWh\n`, "", {}],
  ])("of %j become the attribute unit", async (content, flags, units) => {
    const csv = fileOf(content);
    const { end, said } = await csv.import(flags);
    expect([end, await csv.units()], said).toEqual(["whole", units]);
  });

  it("never replace that of a series, and the preview and the import name the difference", async () => {
    const csv = fileOf(`Time,v,w\n,kW,kW\n${T0},1,2\n`);
    await node.session.execute(`CREATE TIMESERIES ${csv.device}.v DOUBLE ATTRIBUTES(unit='W')`);
    for (const flags of ["--preview", ""])
      expect((await csv.import(flags)).said).toContain(`${csv.device}.v (W in the cluster, kW in the file)`);
    expect(await csv.units()).toEqual({ v: "W", w: "kW" });
  });

  it("do not stop the import of a device with a template", async () => {
    const csv = fileOf(`Time,v\n,kW\n${T0},1\n`);
    await node.session.execute("CREATE SCHEMA TEMPLATE with_units (v DOUBLE)");
    await node.session.execute(`SET SCHEMA TEMPLATE with_units TO ${csv.device}`);
    const { end, said } = await csv.import();
    expect([end, await csv.units()], said).toEqual(["whole", { v: "kW" }]);
  });
});

it("a preview has the series, the range and the warnings of the import, and writes nothing", async () => {
  const csv = fileOf(`Time,v (kW),note\n${T0},1.5,a\n${T1},-9999,\n2026-03-13T10:00,2,b\nSum,3,\n`);
  const preview = await csv.import("--preview -tz +01:00");
  expect([preview.end, await csv.points(), readdirSync(dirname(csv.path))]).toEqual(["partial", {}, ["in.csv"]]);
  expect(preview.said.replaceAll(csv.device, "D").replaceAll(/ +/g, " ").split("\n")).toEqual([
    "rejected: FILE: line 5: 'Sum' is not a valid time",
    expect.stringMatching(/-9999 is stored as a number .* If it means null, import with --null/),
    "series type unit values first last",
    'D."v (kW)" DOUBLE kW 3 1.5 2',
    "D.note TEXT 2 a b",
    "from 2026-03-13T08:00:00.000+01:00 to 2026-03-13T10:00:00.000+01:00",
    "nothing was written; would import 3 rows of FILE; rejected: 1 row",
  ]);
  expect((await csv.import("-tz +01:00")).said).toContain("imported 3 rows of FILE; rejected: 1 row");
});

it("refuses more columns than its limit, and imports more than a block has", async () => {
  const wide = (columns: number) => {
    const numbers = Array.from({ length: columns }, (_, i) => i);
    return fileOf(`Time,s${numbers.join(",s")}\n${T0},${numbers.join(",")}\n`);
  };
  // Without the limit, the duplicate header stops the import, so that this test fails quickly.
  const tooWide = fileOf(`Time,s,s${",s".repeat(100_000)}\n`);
  expect((await tooWide.import()).said).toContain("100,003 columns, and the limit is 100,000");
  const csv = wide(5000);
  expect((await csv.import()).said).toContain("imported 1 row of FILE");
  expect(Object.keys(await csv.points())).toHaveLength(5000);
});
