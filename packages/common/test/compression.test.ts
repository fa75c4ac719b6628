import { expect, test } from "vitest";
import { zstdCompression } from "../src/node/index.ts";

const { compress, decompress } = zstdCompression;
const bytes = new Uint8Array(100_000).map((_, i) => i % 50);

test("compression round-trips", async () => {
  const small = await compress(bytes);
  expect(small.length).toBeLessThan(bytes.length / 10);
  expect(new Uint8Array(await decompress(small, bytes.length))).toEqual(bytes);
  expect((await decompress(await compress(new Uint8Array(0)), 0)).length).toBe(0);
});

test("data that decompresses to the wrong size, or not at all, is rejected", async () => {
  const small = await compress(bytes);
  for (const [given, size] of [
    [small, bytes.length - 1],
    [small, bytes.length + 1],
    [small, 0],
    [small.slice(0, -1), bytes.length],
    [bytes, bytes.length],
  ] as const)
    await expect(decompress(given, size)).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
});
