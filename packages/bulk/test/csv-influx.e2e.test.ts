import { readFileSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { CsvFile, type Points } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";

const node = nodeForImports();

const T0 = "2026-03-13T08:00";
const T1 = "2026-03-13T09:00";
const SECONDS = Date.parse(`${T0}Z`) / 1000;
const NS = `${SECONDS}000000000`;

/** Returns a file with a database of its own, and the flag for that database. */
function fileOf(content: string): { csv: CsvFile; flag: string } {
  const csv = new CsvFile(node.session, node.directory, content, "root");
  return { csv, flag: `--database ${csv.device.slice("root.".length)}` };
}

const FLUX_HEADER = ",result,table,_start,_time,_value,_field,_measurement,host,dc";
const fluxRow = (time: string, rest: string) => `,,0,2026-01-01T00:00:00Z,${time}:00Z,${rest}`;
const fluxTable = (type: string, ...rows: string[]) => `#group,false,false,true,false,false,true,true,true,true
#datatype,string,long,dateTime:RFC3339,dateTime:RFC3339,${type},string,string,string,string
#default,_result,,,,,,,,
${FLUX_HEADER}\r\n${rows.join("\r\n")}\r\n\r\n`;

/** The import stops once for each piece of advice, which its message must contain. */
it.each<[name: string, content: string, advice: readonly string[], points: Points]>([
  [
    "Flux tables of several types",
    fluxTable("long", fluxRow(T0, "1,w,m,a,x"), fluxRow(T0, "9007199254740993,n,m,a,")) +
      fluxTable("double", fluxRow(T1, "1.5,w,m,a,x")) +
      fluxTable("string", fluxRow(T0, "007,time,m,a,"), fluxRow(T0, '"a,\n#b",used %,m,a,')),
    [],
    {
      "m.dc:x.host:a.w": [`${T0}=1`, `${T1}=1.5`],
      "m.host:a.n": [`${T0}=9007199254740993`],
      "m.host:a.time_": [`${T0}='007'`],
      'm.host:a."used %25"': [`${T0}='a,\n#b'`],
    },
  ],
  [
    "Flux tables without annotations",
    `${FLUX_HEADER}\n${fluxRow(T0, "on,s,m,7,")}\n\n,result,table,_time,_value,_field,_measurement\n,_result,1,${T0}:00Z,true,b,m\n`,
    [],
    { "m.host:7.s": [`${T0}='on'`], "m.b": [`${T0}=true`] },
  ],
  [
    "a pivoted table",
    `#group,false,false,false,true,true,false,false\n#datatype,string,long,dateTime:RFC3339,string,string,double,string\n,result,table,_time,_measurement,h,v,result\n,,0,${T0}:00Z,m,a,1.5,ok\n`,
    [],
    { "m.h:a.v": [`${T0}=1.5`], "m.h:a.result": [`${T0}='ok'`] },
  ],
  [
    "the data types of influx write",
    `#datatype tag,measurement,duration,boolean,field,ignored,dateTime:number\n#default ,m\nh,name,d,b,f,x,t\n# a comment\n#1,,1m1.5s,yes,3i,x,${SECONDS}000999999\n`,
    [],
    { "m.h:#1.d": [`${T0}=61500000000`], "m.h:#1.b": [`${T0}=true`], "m.h:#1.f": [`${T0}=3`] },
  ],
  [
    "constants, formats and a typed header",
    `sep=;\n#constant measurement;m\n#constant;tag;h;a\n#concat;dateTime:2.Jan.2006 3:04:05PM;\${day} \${clock}\n#timezone +0100\nday|ignored;clock|ignored;v|double:,.;b|boolean:ja:nein|ja\n13.Mar.2026;9:00:00.0AM;1.234,5;\n`,
    [],
    { "m.h:a.v": [`${T0}=1234.5`], "m.h:a.b": [`${T0}=true`] },
  ],
  [
    "the shell's SELECT * in seconds",
    `name,time,host,v\nm,${SECONDS},a,1\nm,${SECONDS},b,2\nname,time,w\nn,${SECONDS},3\n`,
    ["-tp s", "--tag-column host"],
    { "m.host:a.v": [`${T0}=1`], "m.host:b.v": [`${T0}=2`], "n.w": [`${T0}=3`] },
  ],
  [
    "strings that look like numbers",
    `name,tags,time,s\nm,h=a,${NS},1\nm,h=b,${NS},NA\n`,
    ["--type s=TEXT"],
    { "m.h:a.s": [`${T0}='1'`], "m.h:b.s": [`${T0}='NA'`] },
  ],
  [
    "reordered and padded columns",
    `table, _field, _time, result, _measurement, _value\n0, v, ${T0}:00Z, r, m, 1\n`,
    [],
    { "m.v": [`${T0}=1`] },
  ],
  ["decimal commas", `name;time;v\nm;${NS};1,5\n`, ["--decimal comma"], { "m.v": [`${T0}=1.5`] }],
  [
    "times that collide",
    `name,time,v\nm,${NS},1\nm,${SECONDS}000000001,2\n`,
    ["--duplicates last"],
    { "m.v": [`${T0}=2`] },
  ],
])("imports %s", async (_, content, advice, points) => {
  const { csv, flag } = fileOf(content);
  for (const [i, next] of advice.entries()) {
    const outcome = await csv.import([flag, ...advice.slice(0, i)].join(" "));
    expect(outcome).toEqual({ end: "CSV_AMBIGUOUS", said: expect.stringContaining(next) });
    expect(await csv.points()).toEqual({});
  }
  const { end, said } = await csv.import([flag, ...advice].join(" "));
  expect([end, await csv.points()], said).toEqual(["whole", points]);
});

it.each([
  [
    `${fluxTable("long", fluxRow(T0, "1,w,m,a,x"))}#datatype,string,string\n,error,reference\n,timeout,\n`,
    "",
    "incomplete",
  ],
  ["#datatype measurement,double\nm,v\na,1\n", "", "--time-column"],
  [`v|double,t|dateTime\n1,${NS}\n`, "", "--measurement"],
  [`m|measurement,v|real,t|dateTime\nm,1,${NS}\n`, "", "unknown type 'real'"],
  [`name,time,host,v\nm,${NS},a,1\n`, "--tag-column hots", "no table has the column 'hots'"],
  ["name,time,v\nm,1.77339E+18,1\n", "", "no row can be imported"],
])("refuses %j before it writes", async (content, flags, message) => {
  const { csv, flag } = fileOf(content);
  expect(await csv.import(`${flag} ${flags}`)).toEqual({
    end: "CSV_UNREADABLE",
    said: expect.stringContaining(message),
  });
  expect(await csv.points()).toEqual({});
});

it("rounds no value, and imports the corrected rejected rows", async () => {
  const { csv, flag } = fileOf(
    fluxTable("long", fluxRow(T0, "9007199254740993,d,m,,"), fluxRow(T1, "1,d,m,,")) +
      fluxTable(
        "double",
        fluxRow(T0, "2.5,i,m,,"),
        fluxRow(T1, "2,i,m,,"),
        fluxRow(T1, `3,i,m,${"LONG".repeat(5000)},`),
      ),
  );
  await node.session.execute(`CREATE TIMESERIES ${csv.device}.m.d DOUBLE`);
  await node.session.execute(`CREATE TIMESERIES ${csv.device}.m.i INT64`);
  expect(await csv.import(flag)).toEqual({ end: "partial", said: expect.stringContaining("rejected: 3 rows") });
  const failed = `${csv.path}.failed.csv`;
  writeFileSync(failed, readFileSync(failed, "utf8").replaceAll(/9007199254740993|2\.5|(?:LONG)+/g, "7"));
  expect((await csv.import(flag, failed)).end).toBe("whole");
  expect(await csv.points()).toEqual({
    "m.d": [`${T0}=7`, `${T1}=1`],
    "m.i": [`${T0}=7`, `${T1}=2`],
    "m.host:7.i": [`${T1}=3`],
  });
});

it("reads the shell's file as in 0.4.0 without --database, and names that flag", async () => {
  const { csv } = fileOf(`name,time,v\nm,${NS},1\n`);
  expect(await csv.import()).toEqual({ end: "CSV_AMBIGUOUS", said: expect.stringContaining("--database") });
  expect(await csv.import("-tp ns")).toEqual({ end: "whole", said: expect.stringContaining("--database") });
  expect(await csv.points()).toEqual({ name: [`${T0}='m'`], v: [`${T0}=1`] });
});

it("does not guess a retention policy", async () => {
  const { csv, flag } = fileOf(`name,time,v\nm,${NS},1\n`);
  expect((await csv.import(`${flag}/year`)).end).toBe("whole");
  expect(await csv.import(flag)).toEqual({ end: "CSV_AMBIGUOUS", said: expect.stringContaining(`${flag}/year`) });
  expect(await csv.points()).toEqual({});
  await csv.import(`${flag}/autogen`);
  expect(await csv.points()).toEqual({ "m.v": [`${T0}=1`] });
});

it("turns the columns of an ordinary file into tags", async () => {
  const { csv, flag } = fileOf(`Time,site,device,v\n${T0},n,a,1\n${T0},n,b,2\n${T1},,a,3\n`);
  expect((await csv.import(`${flag} --measurement m --tag-column site`)).said).toContain('--tag-column "site,device"');
  await csv.import(`${flag} --measurement m --tag-column site --tag-column device`);
  await csv.import("--tag-column site");
  expect(await csv.points()).toEqual({
    "m.device:a.site:n.v": [`${T0}=1`],
    "m.device:b.site:n.v": [`${T0}=2`],
    "m.device:a.v": [`${T1}=3`],
    "a.site:n.v": [`${T0}=1`],
    "b.site:n.v": [`${T0}=2`],
    "a.v": [`${T1}=3`],
  });
});
