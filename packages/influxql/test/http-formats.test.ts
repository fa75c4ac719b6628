import { decodeMulti, ExtData } from "@msgpack/msgpack";
import { columnFromValues, DataType, timesFromBigints } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { Table } from "../src/context.ts";
import { CsvWriter } from "../src/http/csv.ts";
import { messagePackMemory } from "../src/http/formats.ts";
import { MessagePackWriter } from "../src/http/message-pack.ts";
import { ResultWriter } from "../src/http/results.ts";
import type { Writer } from "../src/http/writer.ts";

const TABLE: Table = { name: "m", keys: ["host"], columns: ["time", "f", "s"], types: ["DOUBLE", "TEXT"], batches: [] };

/** Writes one statement, whose first row is a series of its own, and returns the pieces. */
function piecesOf(writer: Writer, numbers: readonly (number | null)[], error?: string): Uint8Array[] {
  const rows = numbers.length;
  const times = timesFromBigints(BigInt64Array.from(numbers, (_, at) => BigInt(at - rows)));
  const columns = [
    columnFromValues(DataType.DOUBLE, numbers),
    columnFromValues(
      DataType.TEXT,
      numbers.map(() => 'é"'),
    ),
  ];
  writer.beginStatement();
  writer.beginTable(TABLE);
  const pieces = Array.from(writer.write({ rows, times, columns, partitions: ["", "a,b"], ends: [1, rows] }), () =>
    writer.take().slice(),
  );
  writer.endTable(TABLE);
  if (error === undefined) writer.endStatement(["a warning"]);
  else writer.failStatement(error);
  writer.end();
  return [...pieces, writer.take()];
}

const unlimited = (): void => undefined;
const decoded = (pieces: Uint8Array[]): unknown[] => Array.from(decodeMulti(Buffer.concat(pieces)));
const MANY = Array.from({ length: 4000 }, (_, at) => (at % 100 === 0 ? null : at / 4));

it.each([undefined, 100])("MessagePack has the content of JSON, with chunks of %s rows", (chunkRows) => {
  const asked = { epochNs: 1, chunkRows };
  const lines = String(Buffer.concat(piecesOf(new ResultWriter("ms", asked), MANY)))
    .trim()
    .split("\n");
  const pieces = piecesOf(new MessagePackWriter("ms", asked, unlimited), MANY);
  expect(decoded(pieces).map((one) => JSON.stringify(one))).toEqual(lines);
  expect(pieces.length > 1, "only chunks are streamed").toBe(chunkRows !== undefined);
  const failed = piecesOf(new MessagePackWriter("ms", asked, unlimited), MANY, "failed");
  expect(decoded(failed).at(-1)).toEqual({ results: [{ error: "failed" }] });
});

it("MessagePack has a time before 1970 as negative seconds and positive nanoseconds", () => {
  const writer = new MessagePackWriter("ms", { epochNs: undefined, chunkRows: undefined }, unlimited);
  const time = new ExtData(5, Buffer.from(`ffffffffffffffff${(999_000_000).toString(16)}`, "hex"));
  expect(decoded(piecesOf(writer, [1]))).toMatchObject([{ results: [{ series: [{ values: [[time, 1, 'é"']] }] }] }]);
});

it("CSV quotes texts, has no exponents, and shows errors", () => {
  const csv = (error?: string) =>
    String(Buffer.concat(piecesOf(new CsvWriter("ms", { epochNs: 1e6 }), [-1.5e21, 1e-7, null], error)));
  expect(csv().split("\n")).toEqual([
    "name,tags,time,f,s",
    'm,,-3,-1500000000000000000000,"é"""',
    'm,"host=a\\,b",-2,0.0000001,"é"""',
    'm,"host=a\\,b",-1,,"é"""',
    "",
  ]);
  expect(csv("a, b")).toBe('error\n"a, b"\n');
});

it("bounds each buffered response and their sum, and releases that of a client that has gone", () => {
  const memory = messagePackMemory();
  const others = new AbortController();
  for (let i = 0; i < 4; i++) memory.account("ann", others.signal)(64 << 20);
  const ofBob = memory.account("bob", new AbortController().signal);
  for (const bytes of [32 << 20, 0]) ofBob(bytes);
  const hold = memory.account("ann", new AbortController().signal);
  hold(1000);
  expect(() => hold(1 << 20)).toThrow("too many large");
  others.abort();
  hold(64 << 20);
  expect(() => hold(65 << 20)).toThrow("use chunked=true");
});
