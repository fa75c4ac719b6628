import { expect, it } from "vitest";
import { decodeFlush, encodeFlush } from "../../src/data/flush-entry.ts";

const feeds = { feedPosition: 7, flushedMs: 1, news: [], gone: [3] };

it.each([
  { encoderVersion: 2, digestVersion: 0 },
  { encoderVersion: 2, digestVersion: 1 },
  { encoderVersion: 2, digestVersion: 1, contentVersion: 1 },
  { encoderVersion: 2, digestVersion: 1, feeds },
  { encoderVersion: 2, digestVersion: 1, contentVersion: 1, feeds },
] as const)("decodes what it has encoded: %j", (order) => {
  expect(decodeFlush(5, encodeFlush(order), 2)).toEqual(order);
});

it("is one byte for nodes of released versions, and reads theirs", () => {
  expect(encodeFlush({ encoderVersion: 2, digestVersion: 0 })).toEqual(Uint8Array.of(2));
  expect(decodeFlush(5, new Uint8Array(0), 2)).toEqual({ encoderVersion: 1, digestVersion: 0 });
});

it("ignores content digest versions that only newer nodes support", () => {
  expect(decodeFlush(5, Uint8Array.of(2, 1, 9), 2)).toEqual({ encoderVersion: 2, digestVersion: 1 });
});

it("rejects unknown versions that the state depends on", () => {
  expect(() => decodeFlush(5, Uint8Array.of(3), 2)).toThrow("update this node");
  expect(() => decodeFlush(5, Uint8Array.of(2, 9, 0), 2)).toThrow("update this node");
});
