import { createDisk } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { readLogDirectory } from "../src/index.ts";
import { directoryOf, entries, fileIn, filesOf, flipped, freshDirectory, openLog, withFile } from "./support.ts";

const GROUP = 16;
const FIRST = "segment-0000000001.log";

/** Lists the index of each entry in a directory, or the file name for each unreadable range. */
async function found(directory: string): Promise<(number | string)[]> {
  const all: (number | string)[] = [];
  for await (const one of readLogDirectory(createDisk(), directory))
    all.push("entry" in one ? one.entry.index : `unreadable: ${one.path.slice(directory.length + 1)}`);
  return all;
}

const upTo = (last: number) => Array.from({ length: last }, (_, i) => i + 1);

/** A log with several segments, and entries that are larger than what is read at a time. */
async function writtenLog(): Promise<string> {
  const directory = await freshDirectory();
  const log = await openLog(directory);
  for (let from = 1; from <= 40; from += 4)
    await log.append(GROUP, { entries: entries(from, from + 3, 1, from === 9 ? 700_000 : 60_000) });
  return directory;
}

it("reads all entries of a log that is in use, and changes nothing", async () => {
  const directory = await writtenLog();
  const before = await filesOf(directory);
  expect(before.size).toBeGreaterThan(4);
  expect(await found(directory)).toEqual(upTo(40));
  const after = await filesOf(directory);
  expect([...after.keys()]).toEqual([...before.keys()]);
  for (const [name, content] of before) expect(Buffer.compare(fileIn(after, name), content), name).toBe(0);
});

it("reports an unreadable range, and continues after it", async () => {
  const files = await filesOf(await writtenLog());
  const damaged = flipped(fileIn(files, FIRST), 70_000);
  const inFirst = await found(await directoryOf(withFile(files, FIRST, damaged)));
  expect(inFirst.slice(0, 3)).toEqual([1, `unreadable: ${FIRST}`, 5]);
  expect(inFirst.slice(-36)).toEqual(upTo(40).slice(4));
  const torn = await found(await directoryOf(withFile(files, FIRST, fileIn(files, FIRST).subarray(0, 100_000))));
  expect(torn.slice(0, 2)).toEqual([1, `unreadable: ${FIRST}`]);
});

it("fails when a directory has no log", async () => {
  const directory = await directoryOf(new Map([["notes.txt", new Uint8Array(3)]]));
  await expect(found(directory)).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
});
