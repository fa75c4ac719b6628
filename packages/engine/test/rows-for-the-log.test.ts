import { DataType, MAX_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { LooseValue, Series, WrittenRow } from "../src/api.ts";
import { checkPayload } from "../src/commands/check.ts";
import { encodeCommand, encodeWrittenRows } from "../src/commands/commands.ts";
import { fitRows } from "../src/commands/values.ts";
import { block } from "./support/blocks.ts";

const integer = (value: bigint, text?: string): LooseValue => ({ kind: "integer", value, ...(text && { text }) });
const decimal = (text: string): LooseValue => ({ kind: "decimal", value: Number(text), text });
const text = (value: string): LooseValue => ({ kind: "text", value });
const boolean = (value: boolean, typed?: string): LooseValue => ({
  kind: "boolean",
  value,
  ...(typed && { text: typed }),
});

function schemaOf(types: Readonly<Record<string, DataType>>) {
  return {
    find(device: string, measurement: string): Series | undefined {
      const type = types[measurement];
      if (type === undefined) return undefined;
      return { id: 1, device, measurement, type, encoding: "", compression: "" };
    },
  };
}

function rowsOf(...values: readonly LooseValue[]): WrittenRow[] {
  return values.map((value, i) => ({ device: "root.b.d", time: BigInt(i), measurements: ["s"], values: [value] }));
}

/** The values that the log gets for these values of one series. */
function logged(type: DataType | undefined, ...values: readonly LooseValue[]): unknown[] {
  return fitRows(rowsOf(...values), schemaOf(type === undefined ? {} : { s: type })).map((row) => row.values[0]);
}

it("lists the times of all rows with a rejected value, so that clients can resend the others", () => {
  const rows = rowsOf(integer(1n), text("bad"), integer(3n), text("worse"));
  const error = expect.objectContaining({
    details: expect.objectContaining({
      refused: [{ path: "root.b.d.s", message: expect.stringContaining("is INT32"), times: ["1", "3"] }],
    }),
  });
  expect(() => fitRows(rows, schemaOf({ s: DataType.INT32 }), "float")).toThrow(error);
});

describe("integers", () => {
  it.each<[string, DataType | undefined, LooseValue, string]>([
    ["2^53 + 1 where a number creates the series", undefined, integer(9007199254740993n), "INT64"],
    ["-(2^53 + 1) in a DOUBLE", DataType.DOUBLE, integer(-9007199254740993n), "INT64"],
    ["2^24 + 1 in a FLOAT", DataType.FLOAT, integer(16_777_217n), "DOUBLE"],
    ["2^53 + 1 in a FLOAT", DataType.FLOAT, integer(9007199254740993n), "INT64"],
    ["2^53 + 1 and a half", DataType.DOUBLE, decimal("9007199254740993.5"), "TEXT"],
    ["2^53 + 1 with a point", undefined, decimal("9007199254740993.0"), "TEXT"],
    ["2^24 + 1 and a half in a FLOAT", DataType.FLOAT, decimal("16777217.5"), "DOUBLE"],
    ["the same with an exponent", DataType.FLOAT, decimal("1.67772175e7"), "DOUBLE"],
    ["24 digits that a DOUBLE does not have", DataType.DOUBLE, decimal("271840880000000000000001"), "TEXT"],
  ])("that a series would change are refused: %s", (_, type, value, want) => {
    expect(() => logged(type, value)).toThrow(
      expect.objectContaining({
        code: "VALUE_OUT_OF_RANGE",
        message: expect.stringContaining(`as ${want}`),
        details: expect.objectContaining({ path: "root.b.d.s", want }),
      }),
    );
  });

  it.each<[DataType, LooseValue]>([
    [DataType.INT64, integer(9007199254740993n)],
    [DataType.DOUBLE, integer(9007199254740994n)],
    [DataType.DOUBLE, integer(-(2n ** 63n))],
    [DataType.FLOAT, integer(2n ** 40n)],
    [DataType.DOUBLE, decimal("0.1")],
    [DataType.FLOAT, decimal("0.1")],
    [DataType.FLOAT, decimal("16777215.7")],
    [DataType.FLOAT, decimal("1e30")],
    [DataType.DOUBLE, decimal("1e23")],
    [DataType.DOUBLE, decimal("271840880000000000000000")],
    [DataType.DOUBLE, { kind: "decimal", value: Number.NaN }],
  ])("that a series keeps unchanged, and decimals, are accepted: %i, %o", (type, value) => {
    expect(logged(type, value)).toEqual([value]);
  });
});

it("integers beyond 64 bits do not fit INT32 and INT64", () => {
  for (const type of [DataType.INT32, DataType.INT64]) {
    for (const typed of ["99999999999999999999", "-9223372036854775809"])
      expect(() => logged(type, decimal(typed))).toThrow(expect.objectContaining({ code: "VALUE_OUT_OF_RANGE" }));
    expect(() => logged(type, decimal("1.5"))).toThrow(expect.objectContaining({ code: "TYPE_MISMATCH" }));
  }
});

describe("values of another type than their series", () => {
  it("become their original literal in a TEXT series", () => {
    const typed = [integer(5n), integer(7n, "007"), decimal("1.50"), boolean(true), boolean(false, "FALSE"), text("x")];
    expect(logged(DataType.TEXT, ...typed)).toEqual(["5", "007", "1.50", "true", "FALSE", "x"].map(text));
  });

  it("0 and 1 become false and true in a BOOLEAN series", () => {
    expect(logged(DataType.BOOLEAN, integer(0n), integer(1n))).toEqual([boolean(false), boolean(true)]);
    for (const wrong of [integer(2n), decimal("1.5"), text("true")])
      expect(() => logged(DataType.BOOLEAN, wrong)).toThrow(expect.objectContaining({ code: "TYPE_MISMATCH" }));
  });

  it("are judged by the first value if that creates the series", () => {
    expect(logged(undefined, { kind: "null" }, text("a"), integer(5n))).toEqual([
      { kind: "null" },
      text("a"),
      text("5"),
    ]);
    expect(() => logged(undefined, integer(5n), text("a"))).toThrow(expect.objectContaining({ code: "TYPE_MISMATCH" }));
  });
});

describe("times beyond the year 9999", () => {
  const check = (payload: Uint8Array, timeLimit: "ms" | "us" | "ns" | undefined) =>
    Array.from(checkPayload(payload, schemaOf({}), { maxEntryBytes: 1e6, timeLimit, isCurrent: true }));
  const ways: readonly (readonly [string, (time: bigint) => Uint8Array])[] = [
    ["rows", (time) => encodeWrittenRows(undefined, [{ ...(rowsOf(integer(1n))[0] as WrittenRow), time }])],
    [
      "tablets",
      (time) =>
        encodeCommand(undefined, {
          kind: "insertBlocks",
          blocks: [block("root.b.d", [time - 1n, time], ["s", DataType.INT32, [1, 2]])],
        }),
    ],
  ];

  it.each(ways)("are refused with the likely cause: %s", (_, payloadAt) => {
    const refusal = (what: string) =>
      expect.objectContaining({ code: "TIME_OUT_OF_RANGE", message: expect.stringMatching(what) });
    expect(() => check(payloadAt(1_600_000_000_000_000n), "ms")).toThrow(
      refusal("looks like microseconds.*milliseconds"),
    );
    expect(() => check(payloadAt(1_600_000_000_000_000_000n), "ms")).toThrow(refusal("looks like nanoseconds"));
    expect(() => check(payloadAt(1_600_000_000_000_000_000n), "us")).toThrow(refusal("looks like nanoseconds"));
    expect(() => check(payloadAt(253_402_300_800_000n), "ms")).toThrow(refusal("beyond the year 9999"));
  });

  it.each(ways)(
    "are accepted in nanoseconds or without a limit, and so is the last tick of that year: %s",
    (_, payloadAt) => {
      check(payloadAt(253_402_300_799_999n), "ms");
      check(payloadAt(253_402_300_799_999_999n), "us");
      check(payloadAt(MAX_TIME), "ns");
      check(payloadAt(MAX_TIME), undefined);
    },
  );
});
