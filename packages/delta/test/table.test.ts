import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { openStore } from "@ringtide/object-store";
import { afterAll, expect, it } from "vitest";
import { type Action, DeltaTable } from "../src/index.ts";

const directory = mkdtempSync(join(tmpdir(), "ringtide-delta-"));
afterAll(() => rmSync(directory, { recursive: true }));

const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom, environment: {} };
const open = async (folder: string) =>
  DeltaTable.open({ store: await openStore(directory, ports), folder, clock: holdingClock });

const column = (name: string, type: string) => ({ name, type, nullable: true, metadata: {} });
const metaData: NonNullable<Action["metaData"]> = {
  id: "0c1b7d0e-6f5a-4a35-9d3c-6a2f4e1b7c11",
  format: { provider: "parquet", options: {} },
  schemaString: JSON.stringify({ type: "struct", fields: [column("device", "string"), column("month", "string")] }),
  partitionColumns: ["month"],
  configuration: {},
  createdTime: 1,
};
const file = (i: number) => ({
  path: `month=2026-12/${i}.parquet`,
  partitionValues: { month: "2026-12" },
  size: 100 + i,
  modificationTime: 5,
  dataChange: true,
  stats: '{"numRecords":1}',
});
const info = (id: number) => ({ id: String(id), operation: "WRITE" });

it("lets one of two writers make a commit, and the other one read it", async () => {
  const [first, second] = [await open("race"), await open("race")];
  expect(first.version).toBe(-1);
  await expect(first.commit([{ add: file(1) }], info(0))).rejects.toThrow("has no metaData");
  expect(await first.commit([{ metaData }, { txn: { appId: "a", version: 7 } }], info(1))).toBe(true);
  expect(await second.commit([{ metaData }, { txn: { appId: "a", version: 8 } }], info(2))).toBe(false);
  await second.readOn();
  expect(second.state.transactions).toEqual(new Map([["a", 7]]));
  expect(await second.commit([{ add: file(1) }], info(3))).toBe(true);
  expect(await first.commit([{ add: file(2) }], info(4))).toBe(false);
  await first.readOn();
  expect([first.version, Array.from(first.state.files.values())]).toEqual([1, [file(1)]]);
});

it("has the same after a checkpoint, and knows removed files until they are deleted", async () => {
  const table = await open("long");
  await table.commit([{ metaData }, { txn: { appId: "a", version: 1 } }], info(0));
  for (let i = 1; i <= 100; i++) {
    const removed = (path: string, deletionTimestamp: number) => ({
      remove: { path, deletionTimestamp, dataChange: true },
    });
    const changes = i === 50 ? [removed(file(1).path, 1), removed(file(2).path, 2)] : [];
    await table.commit([{ add: file(i) }, ...changes, { txn: { appId: "a", version: i } }], info(i));
    table.state.removed.delete(file(2).path);
    expect(await table.checkpointIfDue()).toBe(i === 99);
  }
  // Nobody needs the old commits to read the table.
  for (let i = 0; i < 99; i++) rmSync(join(directory, "long/_delta_log", `${String(i).padStart(20, "0")}.json`));
  const { version, state } = await open("long");
  expect(version).toBe(100);
  expect(state.metaData).toEqual(metaData);
  expect(state.transactions).toEqual(new Map([["a", 100]]));
  const names = Array.from({ length: 98 }, (_, i) => file(i + 3).path);
  expect(Array.from(state.files.keys())).toEqual(names);
  expect(state.files.get(file(3).path)).toEqual({ ...file(3), dataChange: false });
  expect(Array.from(state.removed.keys())).toEqual([file(1).path]);
});

it("makes no commit when the table was removed", async () => {
  const table = await open("gone");
  await table.commit([{ metaData }], info(0));
  rmSync(join(directory, "gone"), { recursive: true });
  expect(await table.commit([{ add: file(1) }], info(1))).toBe(false);
  expect((await open("gone")).version).toBe(-1);
});

it("refuses what it does not understand", async () => {
  const log = join(directory, "other/_delta_log");
  mkdirSync(log, { recursive: true });
  const first = join(log, `${"0".repeat(20)}.json`);
  writeFileSync(first, JSON.stringify({ protocol: { minReaderVersion: 3, minWriterVersion: 7 } }));
  await expect(open("other")).rejects.toMatchObject({ code: "UNSUPPORTED" });
  writeFileSync(first, '{"protocol":{"minRea');
  await expect(open("other")).rejects.toMatchObject({ code: "DISK_CORRUPT" });
});
