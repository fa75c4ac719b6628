/** LevelDB copies the records of a damaged table into a new one, which has valid checksums, and deletes the evidence. */
import {
  closeSync,
  cpSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Kv, type KvChange, utf8Bytes, utf8Text } from "@ringtide/common";
import { openLevelKv } from "@ringtide/common/node";
import { eventually, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";

const random = new SeededRandom(1);
const KEY = utf8Bytes("m: the record");
/** Random bytes do not compress, so the tables hold the keys as they are. */
const put = (key: Uint8Array, bytes: number): KvChange => ({ op: "put", key, value: random.bytes(bytes) });
const spanning = (bytes: number): KvChange[] => [put(utf8Bytes("a"), bytes), put(utf8Bytes("z"), bytes)];
const namesIn = (store: string, suffix: string) => readdirSync(store).filter((name) => name.endsWith(suffix));

/** Opens a store with three tables, of which the newest has `last`. A fourth table starts a compaction. */
async function storeWith(last: KvChange): Promise<{ store: string; kv: Kv; table: string }> {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-kv-compaction-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const store = join(directory, "kv");
  for (const changes of [[put(KEY, 100)], [], [last]]) {
    const kv = await openLevelKv(store);
    await kv.write([...spanning(2000), ...changes], { sync: true });
    await kv.close();
  }
  const kv = await openLevelKv(store);
  return { store, kv, table: join(store, namesIn(store, ".ldb").sort().at(-1) ?? "no table") };
}

/** Flips the lowest bit at this distance from the end of the key. It does so in place, as a failing disk does. */
function flip(table: string, distance: number): void {
  const bytes = readFileSync(table);
  const at = bytes.indexOf(KEY) + KEY.length + distance;
  expect(bytes.indexOf(KEY)).toBeGreaterThan(0);
  const file = openSync(table, "r+");
  writeSync(file, Buffer.of(bytes.readUInt8(at) ^ 1), 0, 1, at);
  closeSync(file);
}

/** The second write finds the write buffer full, and nothing is asked of the store after it. */
async function compactAway(kv: Kv, table: string): Promise<void> {
  await kv.write(
    [1, 2, 3].flatMap(() => spanning(800_000)),
    { sync: false },
  );
  await kv.write(spanning(1), { sync: true });
  await eventually("the table is compacted", () => !existsSync(table));
}

async function keysOf(kv: Kv): Promise<string[]> {
  return (await Array.fromAsync(kv.entries({}))).map(([key]) => utf8Text(key));
}

const DELETION: KvChange = { op: "delete", key: KEY };
const CORRUPT = { code: "DISK_CORRUPT" };

/** In a table, a key is followed by the kind of its record, a sequence number of seven bytes, and the value. */
const DAMAGES = [
  ["a deletion gets another key", DELETION, -1],
  ["a value becomes a deletion", put(KEY, 100), 0],
  ["a value gets another key", put(KEY, 100), -1],
  ["a value changes", put(KEY, 100), 20],
] as const;

it.each(DAMAGES)("a store does not open after it has compacted a table in which %s", async (_, last, distance) => {
  const { store, kv, table } = await storeWith(last);
  flip(table, distance);
  await compactAway(kv, table);
  const crashed = `${store}.crashed`;
  cpSync(store, crashed, { recursive: true });
  await kv.close();
  for (const path of [store, store, crashed]) await expect(openLevelKv(path)).rejects.toMatchObject(CORRUPT);
});

it.each<[string, (kv: Kv) => Promise<unknown>]>([
  ["get", (kv) => kv.get(KEY)],
  ["scan", keysOf],
  ["write", (kv) => kv.write(spanning(1), { sync: true })],
  ["check", async (kv) => Promise.reject(await kv.findDamage())],
])("the first %s after the compaction of a damaged table fails", async (_, call) => {
  const { kv, table } = await storeWith(put(KEY, 100));
  flip(table, 0);
  await compactAway(kv, table);
  await expect(call(kv)).rejects.toMatchObject(CORRUPT);
  await kv.close();
});

it("the space of intact tables is freed after their compaction", async () => {
  const { store, kv, table } = await storeWith(DELETION);
  await compactAway(kv, table);
  expect(await keysOf(kv)).toEqual(["a", "z"]);
  expect(existsSync(table.replace(/ldb$/, "link"))).toBe(false);
  expect(namesIn(store, ".link")).toHaveLength(1);
  await kv.close();
  expect(namesIn(store, ".link")).toEqual([]);
});
