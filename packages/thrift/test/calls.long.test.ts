import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { BinaryReader, BinaryWriter } from "../src/binary.ts";
import { CompactReader, CompactWriter } from "../src/compact.ts";
import {
  binary,
  bool,
  byte,
  Fault,
  Frames,
  field,
  i32,
  i64,
  list,
  map,
  openCall,
  string,
  struct,
  type Type,
} from "../src/index.ts";
import { Sink } from "../src/sink.ts";
import { Source } from "../src/source.ts";

interface Sample {
  readonly flag: boolean;
  readonly small?: number | undefined;
  readonly number: number;
  readonly large: bigint;
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly names: readonly (readonly string[])[];
  readonly flags: readonly boolean[];
  readonly sizes: ReadonlyMap<string, number>;
  readonly inner?: Sample | undefined;
  readonly last: number;
}

const Sample: Type<Sample> = struct("Sample", () => [
  field(1, "flag", bool, "required"),
  field(2, "small", byte, "optional"),
  field(3, "number", i32, "required"),
  field(4, "large", i64, "required"),
  field(5, "text", string, "required"),
  field(6, "bytes", binary, "required"),
  field(7, "names", list(list(string)), "required"),
  field(8, "flags", list(bool), "required"),
  field(9, "sizes", map(i32), "required"),
  field(10, "inner", Sample, "optional"),
  field(300, "last", i32, "required"),
]);
/** The same struct as another release defines it. */
const Other = struct<{ readonly text: string }>("Other", () => [field(5, "text", string, "required")]);

const CODECS = {
  binary: { reader: BinaryReader, writer: BinaryWriter },
  compact: { reader: CompactReader, writer: CompactWriter },
} as const;

const flat = {
  flag: fc.boolean(),
  small: fc.option(fc.integer({ min: -128, max: 127 }), { nil: undefined }),
  number: fc.integer(),
  large: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  text: fc.string({ unit: "grapheme" }),
  bytes: fc.uint8Array(),
  names: fc.array(fc.array(fc.string(), { maxLength: 20 }), { maxLength: 20 }),
  flags: fc.array(fc.boolean(), { maxLength: 20 }),
  sizes: fc.array(fc.tuple(fc.string(), fc.integer())).map((entries) => new Map(entries)),
  last: fc.integer(),
};
const samples = fc.record({ ...flat, inner: fc.option(fc.record(flat), { nil: undefined }) });

describe.each(Object.entries(CODECS))("the %s encoding", (_, { reader, writer }) => {
  const written = (value: Sample): Uint8Array => {
    const sink = new Sink();
    Sample.write(new writer(sink), value);
    return sink.written().slice();
  };

  it("reads what it wrote, and skips what it does not know", () => {
    fc.assert(
      fc.property(samples, (sample) => {
        const bytes = written(sample);
        expect(Sample.read(new reader(new Source(bytes, 1e6)))).toEqual(clean(sample));
        expect(Other.read(new reader(new Source(bytes, 1e6)))).toEqual({ text: sample.text });
      }),
      { numRuns: 300 },
    );
  });

  it("refuses malformed bytes with a message, and nothing else happens", () => {
    fc.assert(
      fc.property(samples, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1 }), (sample, changes) => {
        const bytes = written(sample);
        for (const [at, value] of changes) bytes[at % bytes.length] = value;
        try {
          Sample.read(new reader(new Source(bytes, 1e5)));
        } catch (error) {
          expect(error).toMatchObject({ code: "FRAME_MALFORMED" });
        }
      }),
      { numRuns: amount(1000, 3000) },
    );
  });
});

/** Without the fields that are undefined. */
function clean(value: Sample): object {
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return Object.fromEntries(entries.map(([key, each]) => [key, key === "inner" ? clean(each as Sample) : each]));
}

it("values that are nested too deeply or take too much memory are rejected", () => {
  const deep = Uint8Array.from([...Array.from({ length: 2000 }, () => [12, 0, 99]).flat(), 0]);
  expect(() => Other.read(new BinaryReader(new Source(deep, 1e9)))).toThrow(/too deep/);
  const many = new Sink();
  const to = new BinaryWriter(many);
  to.field(15, 7);
  to.list(15, 1e5);
  for (let i = 0; i < 1e5; i++) to.list(11, 0);
  expect(() => Sample.read(new BinaryReader(new Source(many.written(), 1e6)))).toThrow(/too much memory/);
});

describe("a call", () => {
  /** `ping` with an empty struct, in both encodings. */
  const calls = {
    binary: [0x80, 1, 0, 1, 0, 0, 0, 4, ...Buffer.from("ping"), 0, 0, 0, 7, 0],
    compact: [0x82, 0x21, 7, 4, ...Buffer.from("ping"), 0],
  };

  it("is answered in its own encoding, with its name and number", () => {
    const reply = (bytes: readonly number[]) => openCall(Uint8Array.from(bytes), 1e6).reply(i32, 5);
    expect(Array.from(reply(calls.binary).subarray(4, 20))).toEqual([
      ...[0x80, 1, 0, 2, 0, 0, 0, 4],
      ...Buffer.from("ping"),
      ...[0, 0, 0, 7],
    ]);
    expect(Array.from(reply(calls.compact).subarray(4, 12))).toEqual([0x82, 0x41, 7, 4, ...Buffer.from("ping")]);
    expect(openCall(Uint8Array.from(calls.binary), 1e6).refuse(Fault.UNKNOWN_METHOD, "no")[7]).toBe(3);
  });

  it("comes in pieces of any size", () => {
    const messages = [new Uint8Array(3).fill(1), new Uint8Array(0), new Uint8Array(700).fill(2)];
    const wire = Buffer.concat(
      messages.flatMap((message) => [Buffer.from([0, 0, message.length >> 8, message.length & 255]), message]),
    );
    for (const size of [1, 2, 5, 1000]) {
      const frames = new Frames(1000);
      const found: Uint8Array[] = [];
      for (let at = 0; at < wire.length; at += size) {
        frames.add(wire.subarray(at, at + size));
        for (let next = frames.next(); next !== undefined; next = frames.next()) found.push(next);
      }
      expect(found.map((one) => Array.from(one))).toEqual(messages.map((one) => Array.from(one)));
    }
    const frames = new Frames(1000);
    frames.add(Buffer.from("GET / HTTP/1.1"));
    expect(() => frames.next()).toThrow(/exceeds the limit of 1000/);
  });
});
