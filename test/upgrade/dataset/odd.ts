import type { TabletInput } from "@ringtide/client";

/** A statement, or rows that the client library encodes. */
export type Step = string | TabletInput;

const MAX_INT64 = 2n ** 63n - 1n;
const LONG_TEXT = "wind and weather ".repeat(6000);

/** Rows of a device with a column of each type. */
export function allTypes(device: string, times: readonly number[], shift = 0): TabletInput {
  const each = <T>(value: (i: number) => T) => times.map((_, i) => ((i + shift) % 5 === 4 ? null : value(i + shift)));
  return {
    device,
    times,
    columns: [
      { name: "b", type: "BOOLEAN", values: each((i) => i % 2 === 0) },
      { name: "i", type: "INT32", values: each((i) => i * 1000 - 7) },
      { name: "l", type: "INT64", values: each((i) => BigInt(i) * 10n ** 15n + 1n) },
      { name: "f", type: "FLOAT", values: each((i) => i / 8) },
      { name: "d", type: "DOUBLE", values: each((i) => i / 10) },
      { name: "t", type: "TEXT", values: each((i) => `text ${i % 3} äöü 水`) },
    ],
  };
}

const upTo = (count: number, first = 0, step = 1) => Array.from({ length: count }, (_, i) => first + i * step);

/** The limits of every type, and values that are hard to represent as text. */
const EXTREMES: TabletInput = {
  device: 'root.odd."a.b".extremes',
  times: [-62_135_596_800_000, -1, 0, 1, 253_402_300_799_999],
  columns: [
    { name: "i", type: "INT32", values: [-(2 ** 31), 2 ** 31 - 1, 0, null, -1] },
    { name: "l", type: "INT64", values: [-MAX_INT64 - 1n, MAX_INT64, 0n, 2n ** 53n + 1n, null] },
    { name: "f", type: "FLOAT", values: [Number.NaN, Number.POSITIVE_INFINITY, -0, 2 ** -149, 16_777_216] },
    { name: "d", type: "DOUBLE", values: [Number.NEGATIVE_INFINITY, Number.NaN, -0, 5e-324, Number.MAX_VALUE] },
    { name: "t", type: "TEXT", values: ["", "\0\n\t'\"\\", LONG_TEXT, null, "🌊"] },
  ],
};

/** These values are not short decimals, so they use a different encoding. */
const WAVES: TabletInput = {
  device: "root.waves.d",
  times: upTo(2000, 1_600_000_000_000, 1000),
  columns: [{ name: "height", type: "DOUBLE", values: upTo(2000).map((i) => Math.sin(i / 100)) }],
};

/**
 * Written first and then compacted. The compaction applies deletions, and one series is recreated with another type.
 */
export const MERGED: readonly Step[] = [
  "CREATE STORAGE GROUP root.made",
  "CREATE TIMESERIES root.made.d1.b WITH DATATYPE=BOOLEAN, ENCODING=PLAIN",
  "CREATE TIMESERIES root.made.d1.i WITH DATATYPE=INT32, ENCODING=RLE, COMPRESSOR=SNAPPY",
  "CREATE TIMESERIES root.made.d1.l WITH DATATYPE=INT64, ENCODING=TS_2DIFF",
  "CREATE TIMESERIES root.made.d1.f WITH DATATYPE=FLOAT, ENCODING=GORILLA",
  "CREATE TIMESERIES root.made.d1.d DOUBLE",
  "CREATE TIMESERIES root.made.d1.t TEXT",
  "CREATE TIMESERIES root.made.empty.s INT32",
  allTypes("root.made.d1", upTo(300)),
  allTypes("root.types.d2", upTo(300, 1_600_000_000_000, 60_000)),
  EXTREMES,
  WAVES,
  "INSERT INTO root.nested(time, s) VALUES (1, 1)",
  "CREATE TIMESERIES root.nested.s.below TEXT",
  "INSERT INTO root.nested.s(time, below) VALUES (1, 'a series below a series')",
  "CREATE USER keeper 'secret'",
  "CREATE ROLE readers",
  "GRANT ROLE readers PRIVILEGES READ_TIMESERIES ON root.made, root.types",
  "GRANT readers TO keeper",
  "GRANT USER keeper PRIVILEGES INSERT_TIMESERIES ON root.made.d1",
  "INSERT INTO root.gone.d(time, s) VALUES (1, 1)",
  "DELETE STORAGE GROUP root.gone",
  "INSERT INTO root.changed.d(time, s, kept) VALUES (1, 'was text', 1), (2, 'once', 2)",
  "FLUSH",
  "DELETE TIMESERIES root.changed.d.s",
  "INSERT INTO root.changed.d(time, s) VALUES (2, 2.5), (3, 3.5)",
  "DELETE FROM root.made.d1.* WHERE time >= 100 AND time < 120",
  allTypes("root.made.d1", upTo(50, 90), 3),
  "FLUSH",
  "FULL MERGE",
];

/**
 * Written second, into files that are not compacted. Later files have older timestamps, and overwrite and delete points
 * of earlier files.
 */
export const FILES: readonly Step[] = [
  allTypes("root.made.d1", upTo(100, 250), 2),
  allTypes("root.types.d2", upTo(100, 1_599_999_000_000, 30_000), 1),
  "DELETE FROM root.types.d2.i, root.types.d2.t WHERE time >= 1600000600000 AND time <= 1600001200000",
  "FLUSH",
  allTypes("root.made.d1", upTo(40, 20, 3), 4),
  "INSERT INTO root.types.d2(time, t, i) VALUES (1600000660000, 'after the deletion', 66)",
  "DELETE FROM root.made.d1.l WHERE time < 10",
  "FLUSH",
];

/** Written last, so that it is only in the log. */
export const TAIL: readonly Step[] = [
  allTypes("root.tail.d3", upTo(200, 1_700_000_000_000, 250)),
  allTypes("root.made.d1", upTo(30, 280), 1),
  "DELETE FROM root.made.d1.f WHERE time >= 200 AND time < 205",
  "DELETE FROM root.tail.d3.* WHERE time = 1700000001000",
  "INSERT INTO root.made.d1(time, i, f, d, t) VALUES (1000, 5, 16777216, 9007199254740992, 'row')",
  "INSERT INTO root.made.d1(time, i, f, d, t) VALUES (1001, NULL, 0.1, 0.1, NULL), (1000, 6, NULL, NULL, NULL)",
  "INSERT INTO root.loose.d(time, whole, decimal, text, bool) VALUES (2, 9007199254740992, 1e-3, '12', true)",
  "INSERT INTO root.loose.d(time, whole) VALUES (1700000000000, 1), (253402300799999, 2)",
  "INSERT INTO root.loose.now(s) VALUES (1)",
  "INSERT INTO root.last.count.1(time, 2, select1) VALUES (7, 7, 7)",
  "CREATE STORAGE GROUP root.short",
  "SET TTL TO root.short 315360000000",
  "INSERT INTO root.short.d(time, s) VALUES (600000000000, 'expired'), (6000000000000, 'in the year 2160')",
  "SET TTL TO root.changed 3153600000000000",
  "UNSET TTL TO root.changed",
  "DELETE TIMESERIES root.types.d2.b",
  "CREATE TIMESERIES root.types.d2.new INT64",
];
