import { type Precision, RingtideError, utf8Text } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import type { HttpResponse } from "@ringtide/http";
import { plainNote } from "@ringtide/query";
import { SeededRandom } from "@ringtide/testkit";
import { letTimePass } from "@ringtide/testkit/testing";
import { type ColumnBatch, columnFromValues, DataType, timesFromBigints } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { ResultStyle } from "../src/sql-route/formats.ts";
import { responseOf } from "../src/sql-route/response.ts";
import { workbookResponse } from "../src/sql-route/workbook.ts";

/** Tests how results become responses. test/e2e/http/sql.test.ts sends requests to real nodes. */

const STYLE: ResultStyle = { format: "csv", timeFormat: "iso", zone: "UTC", forSpreadsheets: false, precision: "ms" };

function batchOf(text: string, time = 0n): ColumnBatch {
  return { rows: 1, times: timesFromBigints([time]), columns: [columnFromValues(DataType.TEXT, [text])] };
}

/** Fills the first piece of a response, so that the status is sent. */
const LONG = batchOf("x".repeat(70_000));

/** A query whose steps are batches, or functions that act between them. */
function query(steps: readonly (ColumnBatch | (() => void))[], texts: readonly string[] = []) {
  const notes = texts.map(plainNote);
  const state = { served: "leader" as "leader" | "replica", read: 0, hasEnded: false, lateErrors: [] as string[] };
  async function* batches(): AsyncGenerator<ColumnBatch> {
    try {
      for (const step of steps) {
        state.read++;
        if (typeof step === "function") step();
        else yield step;
      }
    } finally {
      state.hasEnded = true;
    }
  }
  const columns = [{ name: "s", type: DataType.TEXT }];
  const shape = { columns, hasTime: true, descending: false, timesOrdered: true, operation: "QUERY", notes } as const;
  const respond = (style: Partial<ResultStyle> = {}) =>
    (style.format === "xlsx" ? workbookResponse : responseOf)(
      { kind: "rows", rows: { ...shape, batches: batches() }, served: () => state.served },
      {
        clock: systemClock,
        style: { ...STYLE, ...style },
        notesFallback: true,
        onLateError: ({ code }) => state.lateErrors.push(code),
      },
    );
  return { state, respond };
}

function streamOf({ body }: HttpResponse): AsyncIterable<string | Uint8Array> {
  if (typeof body !== "object" || body instanceof Uint8Array) throw new Error("the body is not a stream");
  return body;
}

const textOf = ({ body }: HttpResponse): string => utf8Text(body as Uint8Array);

const fail = () => {
  throw new RingtideError("QUERY_TIMEOUT", 'it "took"\ntoo long');
};

it("throws an error that follows only a few rows, so that it gets a status", async () => {
  await expect(query([batchOf("a"), fail]).respond()).rejects.toMatchObject({ code: "QUERY_TIMEOUT" });
});

it("ends failed CSV with an open quote and an error", async () => {
  const { state, respond } = query([LONG, batchOf("a"), fail]);
  const pieces = streamOf(await respond())[Symbol.asyncIterator]();
  expect(utf8Text((await pieces.next()).value)).toMatch(/x\n$/);
  expect((await pieces.next()).value).toMatch(/^"incomplete result: QUERY_TIMEOUT: [^"\n]+\n$/);
  await expect(pieces.next()).rejects.toMatchObject({ code: "QUERY_TIMEOUT" });
  expect(state.lateErrors).toEqual(["QUERY_TIMEOUT"]);
});

it("reads rows only as fast as the client, and ends the query if the body is never read", async () => {
  const { state, respond } = query([LONG, LONG, LONG]);
  const body = streamOf(await respond());
  expect(state).toMatchObject({ read: 1, hasEnded: false });
  await body[Symbol.asyncIterator]().return?.();
  expect(state).toMatchObject({ read: 1, hasEnded: true, lateErrors: [] });
});

it("sends early notes in a header, and later ones in a trailer", async () => {
  const fallBack = () => {
    state.served = "replica";
  };
  const { state, respond } = query([LONG, fallBack, batchOf("=1+1")], ["größe 🌡\nfehlt"]);
  const response = await respond();
  expect(response.headers?.["ringtide-notes"]).toBe(String.raw`["gr\u00f6\u00dfe \ud83c\udf21\nfehlt"]`);
  await Array.fromAsync(streamOf(response));
  expect(JSON.parse(response.trailers?.()["ringtide-notes"] ?? "")).toEqual([
    expect.stringContaining("behind the leader"),
    expect.stringContaining("for_spreadsheets=true"),
  ]);
});

it("counts the notes that do not fit in the header", async () => {
  const { headers } = await query([], ["a".repeat(1500), "b".repeat(1500), "c"]).respond();
  expect(JSON.parse(headers?.["ringtide-notes"] ?? "")).toEqual([
    "a".repeat(1500),
    "c",
    "notes that do not fit in this header: 1; format=json returns all",
  ]);
});

it.each<[Precision, ResultStyle["timeFormat"], bigint, string]>([
  ["ms", "ms", 1700000000123n, "1700000000123"],
  ["ms", "ns", 1700000000123n, "1700000000123000000"],
  ["ms", "s", 1700000000005n, "1700000000.005"],
  ["ms", "s", -5n, "-0.005"],
  ["ns", "ms", 1700000000123456789n, "1700000000123.456789"],
])("writes a time of precision %s in %s without losing digits", async (precision, timeFormat, time, text) => {
  const { respond } = query([batchOf("a", time)]);
  expect(textOf(await respond({ precision, timeFormat }))).toBe(`Time,s\n${text},a\n`);
  expect(textOf(await respond({ precision, timeFormat, format: "json" }))).toContain(`\n[${text},"a"]\n`);
});

it("never completes the workbook of a failed query", async () => {
  const { state, respond } = query([LONG, fail]);
  await expect(Array.fromAsync(streamOf(await respond({ format: "xlsx" })))).rejects.toThrow("too long");
  expect(state.lateErrors).toEqual(["QUERY_TIMEOUT"]);
});

it("reads the rows of a workbook no faster than the client, and ends the query with the download", async () => {
  const random = batchOf(Buffer.from(new SeededRandom(1).bytes(24_000)).toString("base64"));
  const other = batchOf(Buffer.from(new SeededRandom(2).bytes(24_000)).toString("base64"));
  const { state, respond } = query(Array.from({ length: 1000 }, (_, at) => (at % 2 === 0 ? random : other)));
  const pieces = streamOf(await respond({ format: "xlsx" }))[Symbol.asyncIterator]();
  await pieces.next();
  await pieces.next();
  await letTimePass(200);
  expect(state.read).toBeLessThan(20);
  await pieces.return?.();
  expect(state.hasEnded).toBe(true);
});
