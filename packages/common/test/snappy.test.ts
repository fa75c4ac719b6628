import fc from "fast-check";
import { expect, it } from "vitest";
import { concatBytes } from "../src/bytes.ts";
import { decodeSnappy, snappyElements, snappyHead } from "../src/node/snappy.ts";

function compressed(parts: readonly Uint8Array[]): Uint8Array {
  const elements = parts.flatMap((part) => {
    const steps = snappyElements(part);
    for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
  });
  return concatBytes([snappyHead(concatBytes(parts).length), ...elements]);
}

/** Short patterns that repeat, so that copies have every small offset, and overlap what they write. */
const repetitive = fc
  .array(fc.tuple(fc.uint8Array({ maxLength: 9 }), fc.nat(40)), { maxLength: 8 })
  .map((runs) => concatBytes(runs.flatMap(([pattern, count]) => Array<Uint8Array>(count).fill(pattern))));

it("parts that were compressed separately form one block", () => {
  const part = fc.oneof(repetitive, fc.uint8Array({ maxLength: 700, size: "max" }));
  fc.assert(
    fc.property(fc.array(part, { maxLength: 3 }), (parts) => {
      expect(Buffer.from(decodeSnappy(compressed(parts))).equals(concatBytes(parts))).toBe(true);
    }),
  );
});

it("reads copies with offsets of one, two and four bytes", () => {
  const literal = [3 << 2, 1, 2, 3, 4];
  const block = Uint8Array.of(12, ...literal, 1, 4, (1 << 2) | 2, 3, 0, (1 << 2) | 3, 10, 0, 0, 0);
  expect(Array.from(decodeSnappy(block))).toEqual([1, 2, 3, 4, 1, 2, 3, 4, 2, 3, 1, 2]);
});

it("a truncated block throws RangeError, and a changed one throws nothing else", () => {
  fc.assert(
    fc.property(repetitive, fc.nat(), fc.nat(255), (plain, at, byte) => {
      const block = compressed([plain]);
      expect(() => decodeSnappy(block.subarray(0, at % block.length))).toThrow(RangeError);
      try {
        decodeSnappy(block.with(at % block.length, byte));
      } catch (error) {
        expect(error).toBeInstanceOf(RangeError);
      }
    }),
  );
});
