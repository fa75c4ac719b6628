import { utf8Bytes } from "@ringtide/common";
import { systemRandom, zstdCompression } from "@ringtide/common/node";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { backupsToKeep, parseKeep } from "../src/keep.ts";
import { keyOf } from "../src/key.ts";
import { Seal } from "../src/seal.ts";

const DAY_MS = 86_400_000;
const KEY = "0123456789abcdef".repeat(4);

describe("a key file", () => {
  const utf16 = (text: string) => new Uint8Array(Buffer.from(`\ufeff${text}`, "utf16le"));

  it.each([
    ["with a trailing newline", utf8Bytes(`${KEY}\n`)],
    ["from Windows", utf8Bytes(`\ufeff${KEY}\r\n`)],
    ["with spaces and empty lines", utf8Bytes(`  ${KEY} \n\n`)],
    ["in UTF-16", utf16(`${KEY}\r\n`)],
    ["in UTF-16, high byte first", new Uint8Array(Buffer.from(utf16(KEY)).swap16())],
  ])("%s has the same key", (_, content) => {
    expect(keyOf(content, "key")).toEqual(utf8Bytes(KEY));
  });

  it("with random bytes is used as is, even if they end in a newline", () => {
    const bytes = Uint8Array.of(0xff, 0xfe, ...new SeededRandom(SEED).bytes(29), 10);
    expect(keyOf(bytes, "key")).toEqual(bytes);
  });

  it.each(["", "\n", "secret\n", "x".repeat(5000)])("that is too short or long is refused: %#", (text) => {
    expect(() => keyOf(utf8Bytes(text), "my.key")).toThrow(/^my.key has \d+ bytes, but a key must have 32 to 4096/);
  });
});

describe.each([
  ["with", utf8Bytes(KEY)],
  ["without", undefined],
])("an object %s a key", (_, key) => {
  const sealOf = (salt: string) => new Seal({ compression: zstdCompression, random: systemRandom }, salt, key);
  const seal = sealOf("salt");
  const text = utf8Bytes("root.plant.pump ".repeat(20_000));

  it("is compressed only if that saves space", async () => {
    const noise = new SeededRandom(SEED).bytes(300_000);
    const [small, large] = [await seal.seal("here", text), await seal.seal("here", noise)];
    expect(small.length).toBeLessThan(text.length / 100);
    expect([small[0], large[0]]).toEqual([1, 0]);
    expect(Buffer.compare(await seal.open("here", small, "", text.length), text)).toBe(0);
    expect(Buffer.compare(await seal.open("here", large, "", noise.length), noise)).toBe(0);
    expect(Buffer.from(large).includes(Buffer.from(noise.subarray(1000, 1016)))).toBe(key === undefined);
  });

  it("is rejected if it is corrupted, truncated, moved or too large", async () => {
    const sealed = await seal.seal("here", text);
    const flipped = Array.from({ length: sealed.length * 8 }, (_, bit) =>
      Uint8Array.from(sealed).with(bit >>> 3, (sealed[bit >>> 3] ?? 0) ^ (1 << (bit & 7))),
    );
    const cut = Array.from(sealed, (_, length) => sealed.subarray(0, length));
    const damaged = { code: "BACKUP_DAMAGED" };
    for (const bytes of [...flipped, ...cut])
      await expect(seal.open("here", bytes, "", text.length)).rejects.toMatchObject(damaged);
    await expect(seal.open("there", sealed, "", text.length)).rejects.toMatchObject(damaged);
    await expect(seal.open("here", sealed, "", text.length - 1)).rejects.toMatchObject(damaged);
  });

  it("has another name in each repository", () => {
    expect(seal.nameOf("file")).toBe(sealOf("salt").nameOf("file"));
    expect(seal.nameOf("file")).not.toBe(sealOf("pepper").nameOf("file"));
  });
});

describe("--keep", () => {
  const dated = (times: readonly number[], uuid = "one", first = 1) =>
    times.map((beganMs, i) => ({ number: first + i, beganAfter: first + i - 1, beganMs, cluster: { uuid } }));
  /** Two a day, for 400 days up to Sunday, 27 December 2026. */
  const twiceADay = dated(Array.from({ length: 800 }, (_, i) => Date.UTC(2026, 11, 27, 18) - ((799 - i) * DAY_MS) / 2));
  const kept = (keep: string, backups = twiceADay) =>
    backupsToKeep(backups, parseKeep(keep)).map((number) =>
      new Date(backups[number - 1]?.beganMs ?? 0).toJSON().slice(0, 13),
    );

  it.each([
    ["3", ["2026-12-26T18", "2026-12-27T06", "2026-12-27T18"]],
    ["2h", ["2026-12-27T06", "2026-12-27T18"]],
    ["2d", ["2026-12-26T18", "2026-12-27T18"]],
    ["2w", ["2026-12-20T18", "2026-12-27T18"]],
    ["2m", ["2026-11-30T18", "2026-12-27T18"]],
    ["5y", ["2025-12-31T18", "2026-12-27T18"]],
    ["2d, 2w,2m", ["2026-11-30T18", "2026-12-20T18", "2026-12-26T18", "2026-12-27T18"]],
  ])("%s keeps the last backup of each period", (keep, times) => {
    expect(kept(keep)).toEqual(times);
  });

  it("does not expire other backups after a long pause or one wrong date", () => {
    for (const year of [2000, 2027, 2099])
      expect(kept("7d", [...twiceADay, ...dated([Date.UTC(year, 5, 1)], "one", 801)])).toHaveLength(7);
  });

  it("keeps the backups of a cluster beside those of one that was restored from it", () => {
    const both = [...dated([DAY_MS, DAY_MS + 1]), ...dated([DAY_MS + 2], "restored", 3)];
    expect(backupsToKeep(both, parseKeep("1d"))).toEqual([2, 3]);
  });

  it.each(["", "0", "0d", "7x", "d", "7d,", "-1", "1.5d", "7 d"])("refuses '%s'", (text) => {
    expect(() => parseKeep(text)).toThrow(/^--keep: /);
  });
});
