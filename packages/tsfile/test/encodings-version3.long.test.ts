import { createHash } from "node:crypto";
import { inflateRawSync } from "node:zlib";
import { hasCode } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compactedBlock } from "../src/block/block.ts";
import { BlockHeader } from "../src/block/header.ts";
import { Encoding } from "../src/encoding/codes.ts";
import { deflate } from "../src/encoding/deflate.ts";
import { inflate } from "../src/encoding/inflate.ts";
import { Sink, Source } from "../src/encoding/streams.ts";
import {
  blockBatch,
  blockOf,
  type Column,
  checkBlock,
  columnFromValues,
  DataType,
  type EncoderVersion,
  encodeBlock,
  openBlock,
  rowsOf,
  selectColumns,
  timesFromNumbers,
  type Value,
} from "../src/index.ts";
import { bitsOf } from "./arbitraries.ts";
import { sealed } from "./seal.ts";

const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT } = DataType;

function blockWith(column: Column, version: EncoderVersion = 3, isThorough = true): Uint8Array {
  const rows = rowsOf(column);
  const times = timesFromNumbers(Array.from({ length: rows }, (_, i) => i));
  return encodeBlock({ rows, times, columns: [column] }, version, { isThorough });
}

/** Returns the encoding that was chosen. */
function expectExact(column: Column): number {
  const block = blockWith(column);
  expect(bitsOf(checkBlock(block).column(0))).toEqual(bitsOf(column));
  return new BlockHeader(block, true).encoding(0);
}

/** Integers from 0 to 1020 without a pattern. */
const noise = (i: number) => (i * i * 7919 + i * 31) % 1021;
const line = (i: number) => `pump ${noise(i) % 7}: pressure ${noise(i)} mbar is above the limit`;

type Make = (i: number) => Value | null;
const columnOf = (type: DataType, rows: number, make: Make) =>
  columnFromValues(
    type,
    Array.from({ length: rows }, (_, i) => make(i)),
  );

const CASES: readonly (readonly [name: string, encoding: Encoding, type: DataType, rows: number, make: Make])[] = [
  ["runs of BOOLEAN", Encoding.RUNS, BOOLEAN, 600, (i) => i > 100 && i < 450],
  ["runs of INT32", Encoding.RUNS, INT32, 400, (i) => noise(Math.floor(i / 20))],
  ["runs of DOUBLE", Encoding.RUNS, DOUBLE, 100, (i) => Math.sqrt(2 + Math.floor(i / 30))],
  ["floats", Encoding.FLOATS, DOUBLE, 32, (i) => (i === 9 ? Number.NaN : Math.fround(Math.sqrt(900 + noise(i))))],
  ["multiples of INT32", Encoding.MULTIPLES, INT32, 32, (i) => 7 - 4096 * noise(i)],
  ["multiples of INT64", Encoding.MULTIPLES, INT64, 32, (i) => 10n ** 18n + 10n ** 9n * BigInt(noise(i + 1))],
  ["scaled readings", Encoding.SCALED, DOUBLE, 32, (i) => (i === 9 ? -0 : ((900 + noise(i)) * 3.3) / 4095)],
  ["few INT32", Encoding.NUMBER_DICTIONARY, INT32, 64, (i) => [-1, 404, 65_535][noise(i) % 3] as number],
  ["few FLOAT", Encoding.NUMBER_DICTIONARY, FLOAT, 64, (i) => Math.sqrt(2 + (noise(i) % 3))],
  ["few DOUBLE, nulls", Encoding.NUMBER_DICTIONARY, DOUBLE, 64, (i) => (i % 9 ? Math.sqrt(2 + (noise(i) % 4)) : null)],
  ["compressed texts", Encoding.COMPRESSED, TEXT, 8, line],
  ["compressed dictionary", Encoding.COMPRESSED, TEXT, 32, (i) => line(i % 8)],
];

/** The bytes of each column. They are stored on disks and in logs: if one changes, the version must change, too. */
const GOLDEN: Readonly<Record<string, string>> = {
  "runs of BOOLEAN": "030000080000006500000000f8310002",
  "runs of INT32":
    "14000000000000140000000201000000000b00000034fdffffef0500823340a217f60889560ae39bfa80a84986ea15ba2ae6b400",
  "runs of DOUBLE":
    "0400021e0000000000000005000000ecffffff140000cd3b7f669ea0f63faa4c58e87ab6fb3f0000000000000040a8f4979b77e30140",
  floats:
    "01000900000000000000f87f0200160000000000f0410000c07544bd51b524a5e9bc1a16a8d6814b0df6d062e760ed3958cb8fb5e3cbdba0b417b2e8f4e8cdcaa4aa5a18073030f1787d72d7a0bc7bc790e512cdd23233c02f3c18f53de782be0b7111a123ee9d2b2d261d5ec7a8",
  "multiples of INT32":
    "070000000010000001000000000b000000c4fcffff19403000de4bbeec2c0f38b23b4de6160bb8ba9c2dab4e1b4acd4ecab1880cac9eeafa86b38d812b557e0a",
  "multiples of INT64":
    "009eeb9d6eb7e00d00ca9a3b01000000000b0000006efcffffc670f637d455cf8139946327add9509c96d5b3d505708bcddc6964d7dbe565877cef0500822d48a217f608",
  "scaled readings":
    "0000000000000080b4d934e70c684a3f01000900000000000000008001840300000c000000f4f9ffff2f093448993564f5767d85780070d3afd53bc8357de1f53efa55801316422c76834536455e96867a228890e649a9060001010100ffffffffcdc67d671f0001",
  "few INT32": "0300000200000000000000084aa86290a8224006444006242a596500ffffffff94010000ffff0000",
  "few FLOAT": "0300000200000000000000084aa86290a8224006444006242a596500f304b53fd7b3dd3f00000040",
  "few DOUBLE, nulls":
    "fefdfbf7efdfbf7f04000002000000000000003f0cfb2e14e19fbd6befd9a7518400cd3b7f669ea0f63faa4c58e87ab6fb3f0000000000000040a8f4979b77e30140",
  "compressed texts":
    "0067010000edfdc10980201480613c9ae49d3ba9aa59db28080949a2da2c4dd09c41272f895b7cfcfc23c004003300dc4fac2122d9302697734d0e09066b12fa8cc69e97c3b23b3c7cf0e593b2919af0aee5ad5d86b32b955ddbce322686ad54c30b82d2ae65ed82d27ff605",
  "compressed dictionary":
    "048c010000edfd310a8330180560bc76b04eedd6aeffdc2989c6dade4621d0404343a29ec513784647895316434ef0c39b3e7e1eef04257006f004302f763496d887ac53de8f4e1123d3778eb4a7aeff4f8a86afa29f367ad8a58c64cbaaa4ad62fbca7efbe63269e3b242d4d95636d9156ace9356c4159af6c8869571daa3088902175c71c31d0fac65b80d",
};
/** The SHA-256 of all cases with 20,000 rows, which also pins the sampling and DEFLATE streams of several blocks. */
const GOLDEN_DIGEST = "378bf8e8153218b61307f4d3bc74586ce6105683093ee5687f8d8f033bf63809";

describe("encoder version 3", () => {
  it.each(CASES)("writes unchanged bytes: %s", (name, encoding, type, rows, make) => {
    const column = columnOf(type, rows, make);
    const block = blockWith(column);
    const header = new BlockHeader(block, true);
    const hex = Buffer.from(block.subarray(header.sizeBytes)).toString("hex");
    expect(expectExact(column)).toBe(encoding);
    expect(hex).toBe(GOLDEN[name]);
  });

  it("writes unchanged bytes for long columns", () => {
    const hash = createHash("sha256");
    for (const [, , type, , make] of CASES) hash.update(blockWith(columnOf(type, 20_000, make)));
    expect(hash.digest("hex")).toBe(GOLDEN_DIGEST);
  });

  it.each(CASES)("is not given to a reader of an older version: %s", (_, __, type, rows, make) => {
    const column = columnOf(type, rows, make);
    const block = blockWith(column);
    expect(openBlock(block).encoderVersion).toBe(3);
    for (const version of [1, 2] as const) {
      const older = blockOf(blockBatch(block), version);
      expect(openBlock(older).encoderVersion).toBeLessThanOrEqual(version);
      expect(older).toEqual(blockWith(column, version));
    }
  });
});

/** NaNs with payloads, −0, an infinity, the least subnormal, the greatest number and a long fraction. */
const ODD_BITS = [
  0x7ff8000000000001n,
  0xfff0000000000abcn,
  0x7ff8000020000000n,
  0x8000000000000000n,
  0xfff0000000000000n,
  1n,
  0x7fefffffffffffffn,
  0x3fd5555555555555n,
];
const integers = fc
  .tuple(fc.integer({ min: 32, max: 1500 }), fc.nat(1000), fc.constantFrom(1, 1, 9, 70), fc.constantFrom(3, 40, 1021))
  .map(([rows, from, run, range]) => Array.from({ length: rows }, (_, i) => noise(from + Math.floor(i / run)) % range));
const places = fc.array(fc.nat(1499), { maxLength: 6 });
const runs = { numRuns: amount(100, 2000) };

describe("the encodings of version 3 preserve every bit", () => {
  it("of doubles and floats that were computed from integers, with any other values between them", () => {
    const factor = fc.oneof(fc.double(), fc.constantFrom(3.3 / 4095, -1 / 997, 4096, 0.1, 5e-324, 1e305));
    const offset = fc.oneof(fc.double(), fc.constantFrom(0, -0, -4, 20));
    const seen = new Set<number>();
    fc.assert(
      fc.property(integers, factor, offset, fc.boolean(), places, (ns, by, plus, isFloat, odd) => {
        const doubles = Float64Array.from(ns, (n) => (isFloat ? Math.fround(n * by + plus) : n * by + plus));
        const floats = Float32Array.from(doubles);
        for (const place of odd) {
          const bits = ODD_BITS[place % ODD_BITS.length] as bigint;
          new BigUint64Array(doubles.buffer)[place % ns.length] = bits;
          new Uint32Array(floats.buffer)[place % ns.length] = Number((bits >> 32n) | (bits & 0xfffn));
        }
        seen.add(expectExact({ type: DOUBLE, values: doubles, present: undefined }));
        expectExact({ type: FLOAT, values: floats, present: undefined });
      }),
      runs,
    );
    expect([...seen]).toEqual(expect.arrayContaining([Encoding.RUNS, Encoding.NUMBER_DICTIONARY]));
  });

  it("of multiples, also where they overflow or a few values are no multiples", () => {
    const long = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
    fc.assert(
      fc.property(integers, long, long, fc.nat(63), places, (ns, first, wide, shift, odd) => {
        const divisor = wide >> BigInt(shift);
        const longs = BigInt64Array.from(ns, (n) => first + BigInt(n) * divisor * 8n);
        for (const place of odd.slice(3)) longs[place % ns.length] = first + BigInt(place) * divisor;
        expectExact({ type: INT64, values: longs, present: undefined });
        const values = Int32Array.from(longs, (value) => Number(BigInt.asIntN(32, value)));
        expectExact({ type: INT32, values, present: undefined });
        expectExact(columnOf(BOOLEAN, ns.length, (i) => ns[i] === 1));
      }),
      runs,
    );
  });

  it.each(CASES)("of a block with the most rows: %s", (_, __, type, ___, make) => {
    const column = columnOf(type, 65_536, make);
    const decoded = openBlock(blockWith(column)).column(0);
    expect(Buffer.compare(blockWith(decoded, 1), blockWith(column, 1))).toBe(0);
  });
});

describe("the DEFLATE compressor", () => {
  function expectRoundTrip(bytes: Uint8Array): void {
    const sink = new Sink(16);
    deflate(sink, bytes);
    const stream = sink.bytes.slice(0, sink.length);
    expect(Buffer.compare(inflateRawSync(stream), bytes)).toBe(0);
    const source = new Source(stream).open(0, stream.length, () => "a stream");
    expect(Buffer.compare(inflate(source, bytes.length), bytes)).toBe(0);
    source.finish();
  }

  it("writes streams that zlib and the own decompressor read", () => {
    const piece = fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.integer({ min: 1, max: 90 }));
    fc.assert(
      fc.property(fc.array(piece, { maxLength: 30 }), (pieces) =>
        expectRoundTrip(Buffer.concat(pieces.flatMap(([bytes, times]) => new Array<Uint8Array>(times).fill(bytes)))),
      ),
      runs,
    );
  });

  it("handles several blocks, matches at the edge of the window, and very rare bytes", () => {
    const random = (size: number) => createHash("shake128", { outputLength: size }).digest();
    for (const size of [32_767, 32_768, 32_769]) expectRoundTrip(Buffer.concat([random(size), random(size)]));
    const words = new Uint32Array(Uint8Array.from(random(400_000)).buffer);
    // Half of the bytes are random, so that few match. Each of the others is half as frequent as the one before it.
    expectRoundTrip(Uint8Array.from(words, (word, i) => (i % 2 === 0 ? 128 | word : Math.clz32(word))));
  });
});

describe("a malformed column of version 3", () => {
  it.each(CASES)("is accepted or refused as BLOCK_MALFORMED, whichever byte has changed: %s", (_, __, ...shape) => {
    const block = blockWith(columnOf(...shape));
    let refused = 0;
    for (let at = new BlockHeader(block, true).sizeBytes; at < block.length; at++)
      for (const bits of [1, 4, 0x80, 0xff]) {
        try {
          openBlock(sealed(block.with(at, (block[at] as number) ^ bits))).batch();
        } catch (error) {
          if (!hasCode(error, "BLOCK_MALFORMED")) throw error;
          refused++;
        }
      }
    expect(refused).toBeGreaterThan(4);
  });

  it("cannot decompress to more than its header declares", () => {
    const block = blockWith(columnOf(TEXT, 8, line));
    const sizeAt = new BlockHeader(block, true).sizeBytes + 1;
    const withSize = (size: number) => {
      const changed = Buffer.from(block);
      changed.writeUInt32LE(size, sizeAt);
      return () => checkBlock(sealed(changed));
    };
    expect(withSize(2 ** 32 - 1)).toThrow("column 0 (TEXT): the texts would decompress to 4294967295 bytes");
    expect(withSize(100)).toThrow("does not fit into 100 bytes");
  });

  it("cannot nest runs in runs", () => {
    const block = blockWith(columnOf(DOUBLE, 100, (i) => Math.sqrt(2 + Math.floor(i / 30))));
    const nestedAt = block.length - 4 * 8 - 1;
    expect(block[nestedAt]).toBe(Encoding.PLAIN);
    expect(() => checkBlock(sealed(block.with(nestedAt, Encoding.RUNS)))).toThrow("unknown encoding 5");
  });
});

describe("a compaction", () => {
  it("is the only writer that compresses texts", () => {
    expect(new BlockHeader(blockWith(columnOf(TEXT, 500, line), 3, false), true).encoding(0)).toBe(Encoding.PLAIN);
  });

  it.each([
    ["texts", TEXT, line],
    ["scaled readings", DOUBLE, (i: number) => noise(i) / 997],
    ["numbers without a pattern", DOUBLE, (i: number) => Math.sqrt(noise(i) + i / 7)],
  ] as const)("encodes a bulky block again, but only once: %s", (_, type, make) => {
    const column = columnOf(type, 500, make);
    const compacted = compactedBlock(blockWith(column, 2), 3);
    expect(compacted).toEqual(blockWith(column));
    expect(compactedBlock(compacted, 3)).toBe(compacted);
    const selected = selectColumns(compacted, [0]);
    expect(compactedBlock(selected, 3)).toBe(selected);
  });

  it("copies a block that is small already", () => {
    const block = blockWith(
      columnOf(DOUBLE, 500, (i) => (noise(i) % 100) / 10),
      2,
    );
    expect(compactedBlock(block, 3)).toBe(block);
  });
});
