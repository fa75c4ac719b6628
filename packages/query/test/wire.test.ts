import { encodedMessage, RingtideError } from "@ringtide/common";
import {
  blockBatch,
  type ColumnBatch,
  columnFromValues,
  DataType,
  encodeBlock,
  sliceBatch,
  timesFromBigints,
  valueAt,
} from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type DevicePart, type DeviceRun, type DevicesMessage, type Fragment, WHOLE } from "../src/model.ts";
import { encodeDevices, encodeOneDevice } from "../src/wire/devices.ts";
import { decodeFragment, encodeFragment } from "../src/wire/fragment.ts";
import { decodeMessage, encodeSeries } from "../src/wire/message.ts";
import { encodeRows } from "../src/wire/rows.ts";

const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT } = DataType;

function batchOf(rows: number, hasTimes: boolean): fc.Arbitrary<ColumnBatch> {
  const cells = <T>(value: fc.Arbitrary<T>) =>
    fc.oneof(
      fc.constant(Array.from({ length: rows }, () => undefined)),
      fc.array(fc.option(value, { nil: undefined }), { minLength: rows, maxLength: rows }),
    );
  return fc
    .record({
      descends: fc.boolean(),
      b: cells(fc.boolean()),
      i: cells(fc.integer()),
      l: cells(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
      f: cells(fc.float()),
      d: cells(fc.double()),
      t: cells(fc.string({ maxLength: 8, unit: "grapheme" })),
    })
    .map(({ descends, b, i, l, f, d, t }) => {
      const times = Array.from({ length: rows }, (_, at) => BigInt(descends ? rows - at : at) * 7n);
      return {
        rows,
        times: hasTimes ? timesFromBigints(times) : undefined,
        columns: [
          columnFromValues(BOOLEAN, b),
          columnFromValues(INT32, i),
          columnFromValues(INT64, l),
          columnFromValues(FLOAT, f),
          columnFromValues(DOUBLE, d),
          columnFromValues(TEXT, t),
        ],
      };
    });
}

const batches = fc.oneof(batchOf(0, true), batchOf(5, true), batchOf(5, false), batchOf(100, true));

function valuesOf(batch: ColumnBatch): unknown {
  const rows = Array.from({ length: batch.rows }, (_, row) => row);
  return {
    times: batch.times && [batch.times.base, ...batch.times.offsets],
    values: batch.columns.map((column) => rows.map((row) => valueAt(column, row))),
  };
}

const encoders = fc.constantFrom(undefined, 1, 2);
const names = fc.constantFrom(undefined, [
  { name: "avg", item: WHOLE, series: 7, type: DOUBLE },
  { name: "min_time", item: 2, series: 0, type: INT64 },
] as const);

describe("a fragment", () => {
  const fragment: Fragment = {
    patterns: [],
    filterPatterns: [],
    range: { from: 0n, to: 0n },
    predicate: undefined,
    byDevice: false,
    descending: false,
    maxMemoryBytes: 1,
    expired: [],
    visible: undefined,
    compact: undefined,
    numbersSeries: false,
    countsBlocks: false,
    operation: { kind: "aggregate", items: [], windows: undefined, levels: undefined },
  };
  const bytes = encodeFragment(fragment);
  /** The flags of the selection follow the version, two empty lists, the range and an absent predicate. */
  const SELECTION_AT = 1 + 4 + 4 + 16 + 1;

  it("asks replicas of 0.6.0 to name columns, use properties and match quoted names", () => {
    expect([bytes[0], bytes[SELECTION_AT]]).toEqual([2 + 1 + 16, 2]);
    expect(decodeFragment(bytes)).toEqual(fragment);
  });

  it("may name its user", () => {
    expect(decodeFragment(encodeFragment({ ...fragment, user: "ann" }))).toEqual({ ...fragment, user: "ann" });
  });

  it("is refused if it asks for the rules of an earlier cluster version", () => {
    for (const earlier of [bytes.with(0, 2 + 1), bytes.with(SELECTION_AT, 0)])
      expect(() => decodeFragment(earlier)).toThrow("cluster version before 6");
  });
});

describe("messages", () => {
  it("carry any batch, plain or as blocks", () => {
    fc.assert(
      fc.property(batches, encoders, names, (batch, compact, columns) => {
        const [bytes, ...more] = encodeRows(3, batch, compact, columns);
        expect(more).toEqual([]);
        const message = decodeMessage(bytes ?? new Uint8Array(0));
        if (message.kind !== "rows") throw new Error("another kind");
        expect(message.device).toBe(3);
        expect(message.columns).toEqual(columns);
        expect(valuesOf(message.batch)).toEqual(valuesOf(batch));
      }),
      { numRuns: 200 },
    );
  });

  it("are split if they would be large; the first part names the columns", () => {
    const text = "x".repeat(100_000);
    const batch = { rows: 100, times: undefined, columns: [columnFromValues(TEXT, new Array<string>(100).fill(text))] };
    const columns = [{ name: "last_value", item: WHOLE, series: 3, type: TEXT }] as const;
    const messages = [...encodeRows(0, batch, undefined, columns)];
    expect(messages.length).toBeGreaterThan(4);
    for (const message of messages) expect(message.length).toBeLessThan(3 << 20);
    let rows = 0;
    for (const bytes of messages) {
      const message = decodeMessage(bytes);
      if (message.kind !== "rows") continue;
      expect(message.columns).toEqual(rows === 0 ? columns : undefined);
      rows += message.batch.rows;
    }
    expect(rows).toBe(100);
  });

  it("pass on blocks without decoding them", () => {
    const column = columnFromValues(
      DOUBLE,
      Array.from({ length: 100 }, (_, i) => i / 7),
    );
    const bytes = encodeBlock({ rows: 100, times: undefined, columns: [column] }, 2);
    bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
    const [message] = encodeRows(0, blockBatch(bytes), 2);
    expect(Buffer.from(message ?? []).includes(Buffer.from(bytes))).toBe(true);
  });

  it("list series across several messages", () => {
    const series = Array.from({ length: 10_000 }, (_, at) => ({
      path: `root.sg.d${Math.floor(at / 10)}.s${at % 10}`,
      device: `root.sg.d${Math.floor(at / 10)}`,
      measurement: `s${at % 10}`,
      type: DOUBLE,
      patterns: [0, 2],
    }));
    const messages = [...encodeSeries(series)].map(encodedMessage).map(decodeMessage);
    expect(messages.length).toBeGreaterThan(1);
    expect(messages.flatMap((message) => (message.kind === "series" ? message.series : []))).toEqual(series);
    expect(messages.map((message) => message.kind === "series" && message.last)).toEqual([
      ...messages.slice(1).map(() => false),
      true,
    ]);
  });

  it("that are corrupted never give an INTERNAL error", () => {
    fc.assert(
      fc.property(batches, encoders, names, fc.nat(), fc.nat({ max: 255 }), (batch, compact, columns, at, value) => {
        const [bytes] = encodeRows(0, batch, compact, columns);
        if (bytes === undefined) throw new Error("no message");
        const damaged = bytes.slice();
        damaged[at % damaged.length] = value;
        for (const input of [damaged, bytes.slice(0, at % bytes.length)]) {
          try {
            decodeMessage(input);
          } catch (error) {
            expect(error).toBeInstanceOf(RingtideError);
            expect((error as RingtideError).code).not.toBe("INTERNAL");
          }
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe("messages with devices", () => {
  function partOf(texts: readonly string[]): DevicePart {
    const times = timesFromBigints(texts.map((_, row) => BigInt(row)));
    const batch = { rows: texts.length, times, columns: [columnFromValues(TEXT, texts)] };
    return { series: [{ measurement: "t", type: TEXT, patterns: [0, 2] }], columns: undefined, batch };
  }

  /** The device and the values of each run. */
  function contentOf({ parts, runs }: Pick<DevicesMessage, "parts" | "runs">): [string, unknown, unknown][] {
    return runs.map(({ device, part, from, rows }) => {
      const { batch, ...names } = parts[part] as DevicePart;
      return [device, names, valuesOf(sliceBatch(batch, from, from + rows))];
    });
  }

  const decoded = (messages: Iterable<Uint8Array>) => Array.from(messages, decodeMessage) as DevicesMessage[];
  const named = { ...partOf(["c"]), columns: [{ name: "last_value", item: WHOLE, series: 0, type: TEXT }] } as const;
  const runs: readonly DeviceRun[] = [
    { device: "root.g.a", part: 0, from: 0, rows: 2 },
    { device: "root.g.b", part: 1, from: 0, rows: 1 },
    { device: "root.g.c", part: 0, from: 2, rows: 0 },
    { device: "root.g.ü", part: 0, from: 2, rows: 1 },
  ];
  const parts = [partOf(["a", "", "ü"]), named];

  it.each([
    [1, 1],
    [1_500_000, 5],
  ])("carry their runs in order: texts of %i bytes in %i messages", (length, count) => {
    const long = [partOf(["a", "b", "c"].map((text) => text.repeat(length))), named];
    const messages = decoded(encodeDevices(long, runs));
    expect(messages).toHaveLength(count);
    const halves = [0, 1].map((from) => ({ device: "root.g.a", part: 0, from, rows: 1 }));
    const expected = count === 1 ? runs : [...halves, ...runs.slice(1)];
    expect(messages.flatMap(contentOf)).toEqual(contentOf({ parts: long, runs: expected }));
  });

  it("carry the rows of one device as a block", () => {
    const part = partOf(new Array<string>(100).fill("the same text"));
    const [plain = [], compact = []] = [undefined, 2 as const].map((encoder) => [
      ...encodeOneDevice("root.g.a", part, encoder),
    ]);
    expect(compact[0]?.length).toBeLessThan((plain[0]?.length ?? 0) / 2);
    expect(decoded(compact).map(contentOf)).toEqual(decoded(plain).map(contentOf));
  });

  const part = partOf(["a"]);
  it.each([
    ["a run beyond its part", part, { rows: 2 }],
    ["a run of a missing part", part, { part: 1 }],
    ["rows without times", { ...part, batch: { ...part.batch, times: undefined } }, {}],
    ["a series without a column", { ...part, batch: { ...part.batch, columns: [] } }, {}],
    ["a named column that is missing", { ...named, columns: [...named.columns, ...named.columns] }, {}],
  ])("are rejected with %s", (_, invalid, change) => {
    const messages = encodeDevices([invalid], [{ device: "root.g.a", part: 0, from: 0, rows: 1, ...change }]);
    expect(() => decoded(messages)).toThrow(expect.objectContaining({ code: "FRAME_MALFORMED" }));
  });

  it("that are truncated or changed never give an INTERNAL error", () => {
    const [bytes = new Uint8Array(0)] = encodeDevices(parts, runs);
    const codes = new Set<unknown>();
    for (let at = 0; at < bytes.length; at++)
      for (const input of [bytes.slice(0, at), bytes.with(at, 0), bytes.with(at, 255)])
        try {
          decodeMessage(input);
        } catch (error) {
          codes.add(error instanceof RingtideError ? error.code : error);
        }
    expect(codes).toEqual(new Set(["FRAME_MALFORMED", "BLOCK_MALFORMED", "FORMAT_UNKNOWN"]));
  });
});
