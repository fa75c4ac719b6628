import { readFileSync, writeFileSync } from "node:fs";
import { createInlineCompute } from "@ringtide/common";
import { createDisk, systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import type { RaftLog } from "../src/index.ts";
import { segmentName } from "../src/segment.ts";
import { entry, freshDirectory, openLog } from "./support.ts";

const compute = createInlineCompute({ disk: createDisk(), clock: systemClock });
const ENTRIES = 50;

async function check(log: RaftLog) {
  let readBytes = 0;
  const passed = async (bytes: number) => {
    readBytes += bytes;
  };
  const damage = await log.findDamage({ compute, signal: new AbortController().signal, passed });
  return { damage, readBytes };
}

async function fill(log: RaftLog, from = 1): Promise<void> {
  for (let i = from; i < from + ENTRIES; i++) await log.append(16, { entries: [entry(i, 1, `entry ${i}.`)] });
}

function flipIn(path: string, text: string): number {
  const bytes = readFileSync(path);
  const at = bytes.indexOf(text);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(path, bytes);
  return at;
}

it("rereads an open log, and reports the offset of a flipped bit", async () => {
  const directory = await freshDirectory();
  const log = await openLog(directory, { segmentBytes: 1000 });
  await fill(log);
  expect(await check(log)).toEqual({ damage: undefined, readBytes: log.sizeBytes() });
  const path = `${directory}/${segmentName(2)}`;
  const at = flipIn(path, "entry ");
  const { damage } = await check(log);
  expect(damage).toMatchObject({ code: "DISK_CORRUPT", details: { file: path } });
  expect(at - Number(damage?.details["offset"])).toBeLessThan(100);
  await log.close();
});

it("does not report damage again that the last start has found", async () => {
  const directory = await freshDirectory();
  const options = { segmentBytes: 1000 };
  let log = await openLog(directory, options);
  await fill(log);
  flipIn(`${directory}/${segmentName(2)}`, "entry ");
  await log.close();
  log = await openLog(directory, options);
  expect(log.group(16)?.damaged).toBe(true);
  expect((await check(log)).damage).toBeUndefined();
  const { lastIndex = 0 } = log.group(16) ?? {};
  await fill(log, lastIndex + 1);
  expect((await check(log)).damage).toBeUndefined();
  flipIn(`${directory}/${segmentName(1)}`, "entry ");
  expect((await check(log)).damage).toMatchObject({ code: "DISK_CORRUPT" });
  await log.close();
});
