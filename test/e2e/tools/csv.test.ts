import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { amount } from "@ringtide/testkit/testing";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { caughtUp, rpcAddresses } from "../../support/cluster.ts";
import { type Finished, runScript, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

let state: LocalClusterState;
let session: Session;
let cwd: string;

beforeAll(async () => {
  state = await sharedCluster({ nodes: amount(1, 3) });
  session = await connect({ addresses: rpcAddresses(state) });
});
afterAll(() => session.close());
beforeEach(() => {
  cwd = temporaryDirectory();
});
afterEach(async () => {
  rmSync(cwd, { recursive: true });
  await empty();
});

function flags(...words: readonly string[]): readonly string[] {
  const { host, port } = addressOf(rpcAddresses(state)[0] ?? "");
  return ["-h", host, "-p", String(port), ...words];
}

async function run(script: string, ...words: readonly string[]): Promise<Finished> {
  // The scripts read at the default consistency level, which may fall back to a follower.
  await caughtUp(rpcAddresses(state));
  return runScript(script, flags(...words), { cwd });
}

const put = (name: string, text: string) => writeFileSync(`${cwd}/${name}`, text);
const textOf = (name: string) => readFileSync(`${cwd}/${name}`, "utf8");

async function succeeds(script: string, ...words: readonly string[]): Promise<string> {
  const { code, out, err } = await run(script, ...words);
  expect(code, out + err).toBe(0);
  return out;
}

async function rowsOf(sql: string): Promise<readonly (readonly unknown[])[]> {
  const rows = await (await session.execute(sql)).toArray();
  return rows.map(({ time, values }) => (time === undefined ? values : [time, ...values]));
}

async function empty(): Promise<void> {
  for (const [group] of await rowsOf("SHOW STORAGE GROUP")) await session.execute(`DELETE STORAGE GROUP ${group}`);
}

const TEXTS = ["", null, "null", "12", ' a, "b" ', "x\r\ny\n", "\\", 'a\\,b\\n",', "=1+1", "温度 😀", "\0\ufeff"];

async function insertAllKinds(): Promise<void> {
  const times = [-(2n ** 63n), -1n, 0n, 1n, 2n, 3n, 4n, 5n, 6n, 1_775_210_400_123n, 253_402_300_799_999n];
  const cycle = <T>(...values: readonly T[]) => times.map((_, i) => values[i % values.length] ?? null);
  const columns = [
    { name: "b", type: "BOOLEAN", values: cycle(true, false, null) },
    { name: "i", type: "INT32", values: cycle(-(2 ** 31), 2 ** 31 - 1, null) },
    { name: "l", type: "INT64", values: cycle(-(2n ** 63n), 2n ** 63n - 1n, null, 0n) },
    { name: "f", type: "FLOAT", values: cycle(0.1, -0, 123_456_792, 3.4028234e38, 1e-45, NaN, null) },
    { name: "d", type: "DOUBLE", values: cycle(1.234, -0, 5e-324, Number.MAX_VALUE, -Infinity, NaN, null) },
    { name: '"a, ""b"" (c)"', type: "TEXT", values: TEXTS },
    { name: "s", type: "STRING", values: TEXTS },
    { name: "day", type: "DATE", values: cycle("1000-01-01", "9999-12-31", null) },
    { name: "at", type: "TIMESTAMP", values: cycle(-(2n ** 63n), 2n ** 63n - 1n, 1_775_210_400_123n, -1n, null) },
    { name: "raw", type: "BLOB", values: cycle(Uint8Array.of(0, 0xff, 0x22), new Uint8Array(), null) },
  ] as const;
  await session.insert(["root.a.d1", 'root.a."d, 2"'].map((device) => ({ device, times, columns })));
}

it.each([
  ["a column for each series", "SELECT ** FROM root.a", []],
  ["a column of devices", "SELECT * FROM root.a.* ALIGN BY DEVICE", ["-tz", "-05:00"]],
  [
    "IoTDB's escapes",
    'SELECT "a, ""b"" (c)", l FROM root.a.d1 WHERE time < 5',
    ["--quotes", "backslash", "-tf", "long"],
  ],
])("exports, imports and exports the same bytes with %s", async (_, sql, words) => {
  await insertAllKinds();
  const rows = await rowsOf(sql);
  await succeeds("export-csv.sh", "-td", "first", "-q", sql, ...words);
  await empty();
  expect(await succeeds("import-csv.sh", "-f", "first")).toBe(`imported ${rows.length} rows of first/dump0.csv\n`);
  await succeeds("import-csv.sh", "first");
  expect(await rowsOf(sql)).toEqual(rows);
  await succeeds("export-csv.sh", "-ft", "csv", "-t", "second", "-q", sql, ...words);
  expect(textOf("second/dump0.csv")).toBe(textOf("first/dump0.csv"));
});

it("keeps backslashes that IoTDB's tool would have meant as escapes", async () => {
  await session.insert({
    device: "root.a.d",
    times: [1],
    columns: [{ name: "s", type: "TEXT", values: ["a\\,b\\n"] }],
  });
  await succeeds("export-csv.sh", "-td", ".", "-q", "SELECT s FROM root.a.d");
  await succeeds("import-csv.sh", "dump0.csv");
  expect(await rowsOf("SELECT s FROM root.a.d")).toEqual([[1, "a\\,b\\n"]]);
});

it("exports with IoTDB's flags, and runs only queries", async () => {
  await session.execute("INSERT INTO root.a.d(time, v) VALUES (1, 1.5), (2, 2.5), (3, 3.5)");
  put("queries.sql", "SELECT v FROM root.a.d\n\nSELECT count(v) FROM root.a.d\n");
  const words = ["-td", "out", "-s", "queries.sql", "-f", "part", "-datatype", "false", "-lpf", "2", "-t", "9000"];
  await succeeds("export-csv.sh", ...words, "-tf", "dd.MM.yyyy HH:mm:ss.SSS", "-tz", "+08:00");
  expect(readdirSync(`${cwd}/out`)).toEqual(["part0_0.csv", "part0_1.csv", "part1_0.csv"]);
  expect(textOf("out/part0_1.csv")).toBe("Time,root.a.d.v\n01.01.1970 08:00:00.003,3.5\n");
  for (const sql of ["DELETE STORAGE GROUP root.a", "SELECT v AS as INTO w FROM root.a.d"]) {
    const refused = await run("export-csv.sh", "-td", "out", "-q", sql);
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining("cannot be exported") });
  }
});

it("takes types from the column headers, then from the series, then from the rows", async () => {
  await session.execute("CREATE TIMESERIES root.a.d1.number(n) WITH DATATYPE=INT32");
  const titles = "Time,Device,n,s(STRING),day(DATE),at(TIMESTAMP),raw(BLOB),film(OBJECT)";
  put("new.csv", `${titles}\n1,root.a.d1,7,"a\\,b",2026-01-31,5,0xff,x\n1,root.a.\`d 2\`,8,,,,,\n`);
  const words = ["-ft", "csv", "-s", "new.csv", "-aligned", "true", "-batch", "1", "-typeInfer", "int=long"];
  const { code, err } = await run("import-csv.sh", ...words);
  expect([code, err]).toEqual([1, expect.stringContaining("skipped: film: type OBJECT is not supported")]);
  expect(await rowsOf("SELECT number, s, day, at, raw FROM root.a.d1")).toEqual([
    [1, 7, "a,b", "2026-01-31", 5n, Uint8Array.of(0xff)],
  ]);
  expect((await rowsOf("SHOW DEVICES DETAILS")).map(([, isAligned]) => String(isAligned))).toEqual(["true", "false"]);
  expect(await rowsOf('SELECT * FROM root.a."d 2"')).toEqual([[1, 8n]]);
});

it("writes rejected rows to a file that can be imported once it is corrected", async () => {
  await session.execute("CREATE TIMESERIES root.a.d.on WITH DATATYPE=BOOLEAN");
  put("in.csv", "Time;kWh(DOUBLE);on(INT32)\n1;1,5;\n2;two;\n;3,5;\n4;;1\n1;9,5;\n");
  const words = ["--into", "root.a.d", "-fd", "failed", "--duplicates", "last"];
  const { code, out } = await run("import-csv.sh", ...words, "in.csv");
  expect([code, out]).toEqual([
    1,
    "imported 1 row of in.csv; repeated times: 1 row; rejected: 3 rows, in failed/in.csv.failed.csv\n",
  ]);
  const failed = textOf("failed/in.csv.failed.csv");
  expect(failed.split("\n")).toEqual([
    "\ufeffreason (decimal comma) (flags into=root.a.d);Time;kWh(DOUBLE);on(INT32)",
    "line 3: kWh: 'two' is not a valid DOUBLE;2;two;",
    "line 4: the row has no time;;3,5;",
    expect.stringMatching(/^line 5: on: TYPE_MISMATCH: [^;]+;4;;1$/),
    "",
  ]);
  put("mended.csv", failed.replace(";two;", ";2,5;").replace(";;3,5", ";3;3,5").replace("on(INT32)", "on"));
  await succeeds("import-csv.sh", ...words, "mended.csv");
  expect(await rowsOf("SELECT kWh, on FROM root.a.d")).toEqual([
    [1, 9.5, null],
    [2, 2.5, null],
    [3, 3.5, null],
    [4, null, true],
  ]);
});

it("rejects a row beyond the year 9999, and imports the other rows", async () => {
  put("in.csv", "Time,root.a.d.v\n1,1\n1775210400000000,2\n3,3\n");
  const { out, err } = await run("import-csv.sh", "in.csv");
  expect(out).toContain("imported 2 rows of in.csv; rejected: 1 row");
  expect(err).toContain("line 3: root.a.d.v: TIME_OUT_OF_RANGE");
});

it("reads a file of rejected rows with the formats of the original file", async () => {
  put("in.csv", "Time\troot.a.d.v\troot.a.d.n(INT32)\n13/04/2026\t1,5\t1\n03/04/2026\t1.234\ttwo\n");
  expect((await run("import-csv.sh", "in.csv")).code).toBe(1);
  put("mended.csv", textOf("in.csv.failed.csv").replace("\ttwo", "\t2"));
  await succeeds("import-csv.sh", "mended.csv");
  expect(await rowsOf("SELECT v FROM root.a.d WHERE n = 2")).toEqual([[Date.parse("2026-04-03"), 1234]]);
});

it("imports nothing from a file with ambiguous dates, and continues with the next file", async () => {
  mkdirSync(`${cwd}/in`);
  put("in/1.csv", "Time,root.a.d.first\n03/04/2026,1\n");
  put("in/2.csv", "Time,root.a.d.second\n13/04/2026,1\n");
  const { code, err } = await run("import-csv.sh", "in");
  expect([code, err]).toEqual([1, expect.stringMatching(/CSV_AMBIGUOUS: in\/1.csv: .* --dates dmy or --dates mdy/)]);
  expect((await rowsOf("SHOW TIMESERIES")).map(([path]) => path)).toEqual(["root.a.d.second"]);
});

it("gives a device to each logger of a directory, and refuses to replace their points", async () => {
  mkdirSync(`${cwd}/in`);
  put("in/hall.csv", "Time,v\n2026-01-01,1\n");
  put("in/roof.csv", "Time,v\n2026-01-01,2\n");
  expect(await succeeds("import-csv.sh", "--into", "root.a", "in")).toBe(
    "imported 1 row of in/hall.csv into root.a.hall\nimported 1 row of in/roof.csv into root.a.roof\n",
  );
  const { code, err } = await run("import-csv.sh", "--into", "root.a.hall", "in/roof.csv");
  expect([code, err]).toEqual([1, expect.stringMatching(/CSV_CONFLICT: .* 1 stored point .* --overwrite/)]);
  expect(await rowsOf("SELECT hall.v, roof.v FROM root.a")).toEqual([[Date.parse("2026-01-01"), 1, 2]]);
});

it("says how to resume when the disk for rejected rows is full, and loses none of them", async () => {
  put("in.csv", "Time,root.a.d.v(INT32)\n1,1\n2,two\n");
  symlinkSync("/dev/full", `${cwd}/in.csv.failed.csv`);
  const { code, err } = await run("import-csv.sh", "in.csv");
  expect([code, err]).toEqual([1, expect.stringMatching(/run the same command again to resume.*DISK_FULL/s)]);
  rmSync(`${cwd}/in.csv.failed.csv`);
  expect((await run("import-csv.sh", "in.csv")).out).toContain("imported 1 row of in.csv; rejected: 1 row");
  expect(textOf("in.csv.failed.csv")).toContain("2,two");
});

it.each(["SIGINT", "SIGKILL"] as const)("resumes after %s, and saves each rejected row once", async (signal) => {
  const rows = Array.from({ length: 30_000 }, (_, i) => `${i},${i % 100 === 0 ? "x" : i}\n`);
  put("long.csv", `Time,root.a.d.v(INT32)\n${rows.join("")}`);
  const env = {
    NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${import.meta.resolve("../../support/signal-itself.mjs")}`,
    SIGNAL_AFTER_FILE: `${cwd}/long.csv.progress`,
    SIGNAL_NAME: signal,
  };
  const stopped = await runScript("import-csv.sh", flags("-batch", "20", "long.csv"), { cwd, env });
  if (signal === "SIGINT")
    expect([stopped.code, stopped.err]).toEqual([
      130,
      expect.stringMatching(
        /long.csv stopped; run the same command again.* Stored so far: [\d,]+ rows, up to line \d+/,
      ),
    ]);
  const { out, err } = await run("import-csv.sh", "long.csv");
  expect(err).toContain("resuming after line");
  expect(out).toContain("imported 29,700 rows of long.csv; rejected: 300 rows");
  expect(textOf("long.csv.failed.csv").split("\n")).toHaveLength(302);
  expect(await rowsOf("SELECT count(v) FROM root.a.d")).toEqual([expect.arrayContaining([29_700n])]);
  expect(existsSync(`${cwd}/long.csv.progress`)).toBe(false);
});

it("the shell writes its results to --output, and a failure leaves that file unchanged", async () => {
  await session.execute("INSERT INTO root.a.d(time, v) VALUES (1, 1.5)");
  const words = ["-e", "SELECT v FROM root.a.d", "--output", "rows"];
  expect(await succeeds("start-cli.sh", ...words, "--format", "json")).toBe("");
  expect(textOf("rows")).toBe('{"Time":1,"root.a.d.v":1.5}\n');
  const { code, err } = await run("start-cli.sh", ...words, "--format", "csv", "-e", "SELECT");
  expect([code, err]).toEqual([1, expect.stringContaining("rows was not written")]);
  expect([readdirSync(cwd), textOf("rows")]).toEqual([["rows"], '{"Time":1,"root.a.d.v":1.5}\n']);
});
