import {
  closeSync,
  cpSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32c, hasCode, type KvChange, utf8Bytes, utf8Text } from "@ringtide/common";
import { openLevelKv } from "@ringtide/common/node";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";

let directory = "";
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const FLIPS = 300;

/** Long, similar keys make LevelDB compress its indexes. The values do not compress. */
function put(random: SeededRandom, i: number): KvChange {
  const value = Uint8Array.from({ length: random.below(400) }, () => random.below(256));
  return { op: "put", key: utf8Bytes(`root.plant.line${String(i % 700).padStart(60, "0")}`), value };
}

/** A store with tables of several levels, a deletion and a log, as it is after a crash. */
async function made(random: SeededRandom): Promise<string> {
  directory = mkdtempSync(join(tmpdir(), "ringtide-kv-rot-"));
  const [original, copy] = [join(directory, "original"), join(directory, "copy")];
  for (let run = 0; run < 4; run++) {
    const kv = await openLevelKv(original);
    for (let batch = 0; batch < 20; batch++)
      await kv.write(
        Array.from({ length: 30 }, () => put(random, random.below(10_000))),
        { sync: batch % 5 === 0 },
      );
    await kv.write([{ op: "delete", key: put(random, run).key }], { sync: true });
    if (run === 3) cpSync(original, copy, { recursive: true });
    await kv.close();
  }
  return copy;
}

async function contentOf(path: string): Promise<string[]> {
  const kv = await openLevelKv(path);
  try {
    const found: string[] = [];
    for await (const [key, value] of kv.entries({})) found.push(`${utf8Text(key)} ${value.length} ${crc32c(value)}`);
    return found;
  } finally {
    await kv.close();
  }
}

function turn(path: string, at: number, bit: number): void {
  const bytes = readFileSync(path);
  bytes[at] = (bytes[at] as number) ^ (1 << bit);
  writeFileSync(path, bytes);
}

it(`returns everything that a store has, or reports the damage, whichever bit of its files changes (seed ${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const store = await made(random);
  const sound = join(directory, "sound");
  cpSync(store, sound, { recursive: true });
  const content = await contentOf(sound);
  expect(content.length).toBeGreaterThan(500);
  // The lock file and LevelDB's text logs are not data, and a link is only another name of its table.
  const files = readdirSync(store).filter((name) => !/^LO|\.link$/.test(name));
  expect(files.filter((name) => name.endsWith(".ldb")).length).toBeGreaterThan(1);
  const rotten = join(directory, "rotten");
  let refused = 0;
  for (let flip = 0; flip < FLIPS; flip++) {
    // A refused store has not changed, so the copy can be used again.
    if (!existsSync(rotten)) cpSync(store, rotten, { recursive: true });
    const name = random.pick(files);
    const at = random.below(statSync(join(store, name)).size);
    const bit = random.below(8);
    turn(join(rotten, name), at, bit);
    const where = `bit ${bit} of byte ${at} of ${name}, seed ${SEED}`;
    const shown = await contentOf(rotten).catch((error: unknown) => error);
    if (hasCode(shown, "DISK_CORRUPT")) {
      expect(String(shown), where).toContain(name);
      turn(join(rotten, name), at, bit);
      refused++;
    } else {
      expect(shown, where).toEqual(content);
      rmSync(rotten, { recursive: true });
    }
  }
  expect(refused).toBeGreaterThan(FLIPS * 0.9);
});

it("refuses every call after it has found damage while it was open", async () => {
  directory = mkdtempSync(join(tmpdir(), "ringtide-kv-rot-"));
  const store = join(directory, "open");
  const before = await openLevelKv(store);
  await before.write([put(new SeededRandom(SEED), 1)], { sync: true });
  await before.close();
  // Reopening moves the log into a table.
  const kv = await openLevelKv(store, 20);
  const table = readdirSync(store).find((name) => name.endsWith(".ldb")) ?? "no table";
  const write = () => kv.write([{ op: "put", key: utf8Bytes("a"), value: utf8Bytes("b") }], { sync: true });
  await write();
  // Changes the file in place, as a failing disk does, because LevelDB has the file mapped.
  const file = openSync(join(store, table), "r+");
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, 50);
  writeSync(file, Buffer.of(byte.readUInt8(0) ^ 1), 0, 1, 50);
  closeSync(file);
  await expect.poll(() => write().catch((error: unknown) => String(error))).toContain(`${table} is damaged`);
  await expect(kv.get(utf8Bytes("a"))).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  await expect(kv.entries({})[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  await kv.close();
});
