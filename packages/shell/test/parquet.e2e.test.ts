import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { startTestNode, type TestNode, temporaryDirectory } from "@ringtide/cli/test-node";
import { tabletFromArrays } from "@ringtide/client";
import { parquetMetadataAsync, parquetReadObjects } from "hyparquet";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { parquetPrinter } from "../src/parquet.ts";
import { runStatement } from "../src/statement.ts";
import { Printed } from "./support.ts";

let node: TestNode;
const directory = temporaryDirectory();
const path = join(directory, "rows.parquet");

beforeAll(async () => {
  node = await startTestNode();
  await node.session.insert(
    tabletFromArrays({
      device: "root.t.d",
      times: [-1, 2, 3],
      columns: [
        { name: "text", type: "TEXT", values: ["水 \n", "", null] },
        { name: "long", type: "INT64", values: [2n ** 63n - 1n, null, -(2n ** 63n)] },
        { name: "real", type: "DOUBLE", values: [0.1, Number.NaN, 7] },
        { name: "small", type: "FLOAT", values: [0.5, null, -0] },
        { name: "yes", type: "BOOLEAN", values: [true, null, false] },
        { name: "int", type: "INT32", values: [-(2 ** 31), null, 2 ** 31 - 1] },
      ],
    }),
  );
});

afterAll(() => node.end());

async function write(sql: string, print = parquetPrinter(path)) {
  const printed = new Printed();
  const options = { ...printed.options("table"), print };
  const isDone = await runStatement(node.session, sql, options, new AbortController().signal);
  return { isDone, rest: printed.rest };
}

async function read() {
  const file = Uint8Array.from(readFileSync(path)).buffer;
  const compressors = { ZSTD: (bytes: Uint8Array) => new Uint8Array(zstdDecompressSync(bytes)) };
  return { rows: await parquetReadObjects({ file, compressors }), metadata: await parquetMetadataAsync(file) };
}

it("has all values, types and nulls of a result, and times as timestamps", async () => {
  const { rest } = await write("SELECT text, long, real, small, yes, int FROM root.t.d");
  expect(rest).toMatch(/^3 rows, /);
  const { rows } = await read();
  const name = (measurement: string) => `root.t.d.${measurement}`;
  expect(rows).toEqual([
    {
      Time: new Date(-1),
      [name("text")]: "水 \n",
      [name("long")]: 2n ** 63n - 1n,
      [name("real")]: 0.1,
      [name("small")]: 0.5,
      [name("yes")]: true,
      [name("int")]: -(2 ** 31),
    },
    {
      Time: new Date(2),
      [name("text")]: "",
      [name("long")]: null,
      [name("real")]: Number.NaN,
      [name("small")]: null,
      [name("yes")]: null,
      [name("int")]: null,
    },
    {
      Time: new Date(3),
      [name("text")]: null,
      [name("long")]: -(2n ** 63n),
      [name("real")]: 7,
      [name("small")]: -0,
      [name("yes")]: false,
      [name("int")]: 2 ** 31 - 1,
    },
  ]);
});

it("omits min and max statistics if there is a NaN, because readers would skip its rows", async () => {
  await write("SELECT real, small FROM root.t.d");
  const { metadata } = await read();
  const statistics = metadata.row_groups[0]?.columns.map(({ meta_data }) => meta_data?.statistics?.max_value);
  expect(statistics).toEqual([new Date(3), undefined, 0.5]);
});

it("renames duplicate columns, and writes results without rows or times", async () => {
  await write("SELECT int AS Time FROM root.t.d LIMIT 1");
  expect(Object.keys((await read()).rows[0] ?? {})).toEqual(["Time", "Time_2"]);
  await write("SELECT int FROM root.t.d WHERE time > 1000");
  const empty = await read();
  expect(empty.rows).toEqual([]);
  expect(empty.metadata.schema.map(({ name }) => name)).toEqual(["root", "Time", "root.t.d.int"]);
  await write("SHOW STORAGE GROUP");
  expect(Object.values((await read()).rows[0] ?? {})).toEqual(["root.t"]);
});

it("keeps an existing file until the new one is complete, and refuses a second result", async () => {
  writeFileSync(path, "older");
  expect(await write("SELECT no FROM FROM")).toMatchObject({ isDone: false });
  expect(readFileSync(path, "utf8")).toBe("older");
  const print = parquetPrinter(path);
  await write("CREATE TIMESERIES root.t.e.s WITH DATATYPE=INT32", print); // has no rows
  expect(await write("SELECT int FROM root.t.d", print)).toMatchObject({ isDone: true });
  const second = await write("SELECT long FROM root.t.d", print);
  expect(second.rest).toContain("a Parquet file can hold only one");
  expect(Object.keys((await read()).rows[0] ?? {})).toEqual(["Time", "root.t.d.int"]);
  expect(readdirSync(directory)).toEqual(["rows.parquet"]);
});

it("replaces only regular files", async () => {
  const socket = join(temporaryDirectory(), "socket");
  const server = createServer().listen(socket);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { isDone, rest } = await write("SELECT int FROM root.t.d", parquetPrinter(socket));
  expect([isDone, rest]).toEqual([false, expect.stringContaining(`${socket} exists and is not a regular file`)]);
});

it("has STRING, DATE, TIMESTAMP and BLOB as such, and so have the other formats", async () => {
  const columns = [
    { name: "s", type: "STRING", values: ["a"] },
    { name: "d", type: "DATE", values: ["2026-12-31"] },
    { name: "t", type: "TIMESTAMP", values: [7n] },
    { name: "b", type: "BLOB", values: [Uint8Array.of(0xff, 0)] },
  ] as const;
  await node.session.insert({ device: "root.t.later", times: [1], columns });
  const select = "SELECT s AS s, d AS d, t AS t, b AS b FROM root.t.later";
  await write(select);
  const { rows, metadata } = await read();
  expect(rows).toMatchObject([{ s: "a", d: new Date("2026-12-31"), t: new Date(7) }]);
  expect(metadata.schema.at(-1)).toMatchObject({ type: "BYTE_ARRAY", converted_type: undefined });
  const printedAs = async (format: "csv" | "json") => {
    const printed = new Printed();
    await runStatement(node.session, select, printed.options(format), new AbortController().signal);
    return printed.answers;
  };
  expect(await printedAs("csv")).toBe(
    "Time,s,d,t,b\n1970-01-01T00:00:00.001Z,a,2026-12-31,1970-01-01T00:00:00.007Z,0xff00\n",
  );
  expect(await printedAs("json")).toBe('{"Time":1,"s":"a","d":"2026-12-31","t":7,"b":"0xff00"}\n');
});
