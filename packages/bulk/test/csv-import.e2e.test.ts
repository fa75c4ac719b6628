import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { startTestNode, type TestNode, temporaryDirectory } from "@ringtide/cli/test-node";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FORMS, REPEATED_TIMES, TIME_COLUMNS, UNCHANGED, VALUES } from "./csv-cases.ts";
import { CsvFile } from "./csv-files.ts";

let node: TestNode;
let directory: string;

beforeAll(async () => {
  directory = temporaryDirectory();
  node = await startTestNode();
});
afterAll(async () => {
  await node.end();
  rmSync(directory, { recursive: true });
});

const fileOf = (content: string) => new CsvFile(node.session, directory, content);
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
