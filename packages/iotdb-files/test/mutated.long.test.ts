import { readdirSync, readFileSync } from "node:fs";
import { asRingtideError, type Disk, type DiskFile } from "@ringtide/common";
import { amount, isFull, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { pointsIn } from "../src/index.ts";
import { FIXTURES } from "./expected.ts";

const ROUNDS = Number(process.env["ROUNDS"] ?? amount(1500, 100_000));
/** Large files would take most of the time without covering more structures. */
const MOST_BYTES = 16 * 1024;
const ENDINGS = ["", ".mods", ".mods2"];

type Files = Readonly<Record<string, Uint8Array>>;

/** Returns a disk with these files, keyed by suffix. */
function diskWith(files: Files): Disk {
  const bytes = files[""] as Uint8Array;
  const file: Pick<DiskFile, "read" | "sizeBytes" | "close"> = {
    read: async (into, at) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).copy(into, 0, at),
    sizeBytes: async () => bytes.length,
    close: async () => undefined,
  };
  const disk: Pick<Disk, "open" | "stat" | "readFile"> = {
    open: async () => file as DiskFile,
    stat: async (path) => (path in files ? { sizeBytes: 0, isDirectory: false } : undefined),
    readFile: async (path) => files[path] as Uint8Array,
  };
  return disk as Disk;
}

function originals(): readonly Files[] {
  const names = new Set(readdirSync(FIXTURES, { recursive: true, encoding: "utf8" }));
  return Array.from(names)
    .filter((name) => name.endsWith(".tsfile"))
    .sort()
    .map((name) => {
      const present = ENDINGS.filter((ending) => names.has(name + ending));
      return Object.fromEntries(present.map((ending) => [ending, readFileSync(`${FIXTURES}/${name}${ending}`)]));
    });
}

function mutated(original: Uint8Array, below: (end: number) => number): Uint8Array {
  const bytes = Uint8Array.from(original);
  for (let left = 1 + below(4); left > 0; left--) {
    const at = below(bytes.length);
    const kind = below(16);
    if (kind === 0) return bytes.subarray(0, at);
    if (kind < 3) bytes.fill(kind === 1 ? 0 : 0xff, at, at + 1 + below(8));
    else if (kind < 5)
      bytes.copyWithin(at, below(bytes.length)).set(original.subarray(at + 32), Math.min(bytes.length, at + 32));
    else bytes[at] = kind < 10 ? below(256) : (bytes[at] ?? 0) ^ (1 << below(8));
  }
  return bytes;
}

it("reads a mutated file completely or reports it as unreadable", async () => {
  const random = new SeededRandom(SEED);
  const below = (end: number) => random.below(end);
  const all = originals();
  const small = all.filter((files) => (files[""]?.length ?? 0) <= MOST_BYTES);
  let refused = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const from = round % 16 === 0 ? all : small;
    const files = from[below(from.length)] as Files;
    const ending = Object.keys(files)[below(Object.keys(files).length)] ?? "";
    const disk = diskWith({ ...files, [ending]: mutated(files[ending] as Uint8Array, below) });
    try {
      for await (const found of pointsIn(disk, "", { database: "db", release: "0.12", recovers: round % 2 === 0 }))
        if (found.is === "points" && found.times.length === 0) throw new Error("points without a time");
    } catch (error) {
      const { code, stack } = asRingtideError(error);
      expect(code, `SEED=${SEED}, round ${round}: ${(error as Error).stack ?? stack}`).toBe("TSFILE_UNREADABLE");
      refused++;
    }
  }
  if (isFull)
    console.log(
      `SEED=${SEED}: ${ROUNDS} files, ${refused} refused, ${Math.round(process.resourceUsage().maxRSS / 1024)} MiB at most`,
    );
  expect(refused).toBeGreaterThan(ROUNDS / 5);
});
