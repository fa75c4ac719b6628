import { type Process, World } from "@ringtide/testkit";
import { createDigest } from "@ringtide/tsfile";
import { beforeEach, expect, it } from "vitest";
import { SnapshotSource } from "../../src/snapshot/source.ts";

const GROUP = 16;
const SECOND_BYTES = 1_000_000;
const CONTENT = new Uint8Array(SECOND_BYTES);
const KEEP_MS = 60_000;

let world: World;
let process: Process;
let source: SnapshotSource;
let digest: string;
beforeEach(async () => {
  const contentDigest = await createDigest();
  contentDigest.update(CONTENT);
  digest = contentDigest.hex();
  world = new World(1);
  const machine = world.addMachine("source");
  machine.disk.prepareDirectory("/data");
  process = machine.start();
  const { disk, clock, logger } = process;
  source = new SnapshotSource({
    disk,
    clock,
    logger,
    disks: { directories: ["/data"], directoryOf: () => "/data" },
    bytesPerSecond: SECOND_BYTES,
    keepMs: KEEP_MS,
    onRotten: () => undefined,
  });
  await during(source.start());
});

function during<T>(work: Promise<T>): Promise<T> {
  return world.scheduler.runFor(work, world.nowMs + KEEP_MS);
}

/** A group with a checkpoint at `index` and `count` files. Sending one file takes a second. */
function groupAt(index: number, count = 0) {
  return {
    checkpointIndex: index,
    exportSnapshot: async (directory: string) => {
      const files = Array.from({ length: count }, (_, i) => ({ name: `${i}`, sizeBytes: SECOND_BYTES, digest }));
      for (const { name } of files) await process.disk.replaceFile(`${directory}/${name}`, CONTENT);
      return { format: 1 as const, group: GROUP, index, groupState: "", files };
    },
  };
}

it("keeps the log after a snapshot from the moment at which the snapshot is requested", async () => {
  const written = Promise.withResolvers<void>();
  const group = groupAt(100);
  const exporter = {
    checkpointIndex: 100,
    exportSnapshot: async (directory: string) => {
      await written.promise;
      return group.exportSnapshot(directory);
    },
  };
  const opened = source.open(GROUP, exporter, { fromIndex: 0, firstIndex: 1 });
  exporter.checkpointIndex = 150; // a flush finished while the state was being written
  expect(source.pinnedIndex(GROUP)).toBe(100);
  written.resolve();
  expect((await during(opened)).index).toBe(100);
  expect(source.pinnedIndex(GROUP)).toBe(100);
});

it("returns the held snapshot while the log continues from it, else a new one", async () => {
  expect((await during(source.open(GROUP, groupAt(100), { fromIndex: 0, firstIndex: 1 }))).index).toBe(100);
  expect((await during(source.open(GROUP, groupAt(200), { fromIndex: 0, firstIndex: 101 }))).index).toBe(100);
  expect((await during(source.open(GROUP, groupAt(200), { fromIndex: 0, firstIndex: 102 }))).index).toBe(200);
  expect(source.pinnedIndex(GROUP)).toBe(200);
});

it("returns no snapshot older than its receiver needs, and creates a new one when the old one is not in use", async () => {
  const open = () => during(source.open(GROUP, groupAt(200), { fromIndex: 150, firstIndex: 1 }));
  await during(source.open(GROUP, groupAt(100), { fromIndex: 0, firstIndex: 1 }));
  await expect(open()).rejects.toMatchObject({ code: "OVERLOADED" });
  await world.scheduler.run(world.nowMs + 20_000);
  expect((await open()).index).toBe(200);
});

it("releases a snapshot that is not read, and keeps one that its receiver renews", async () => {
  await during(source.open(GROUP, groupAt(100), { fromIndex: 0, firstIndex: 1 }));
  for (let i = 0; i < 3; i++) {
    await world.scheduler.run(world.nowMs + KEEP_MS - 1);
    source.tick();
    source.renew(GROUP, 100);
  }
  expect(source.pinnedIndex(GROUP)).toBe(100);
  await world.scheduler.run(world.nowMs + KEEP_MS + 1);
  source.tick();
  expect(source.pinnedIndex(GROUP)).toBeUndefined();
  expect(() => source.renew(GROUP, 100)).toThrow(expect.objectContaining({ code: "DISK_NOT_FOUND" }));
  await during(source.close());
  expect(await during(process.disk.list("/data/snapshots"))).toEqual([]);
});

it("sends all files together no faster than the configured speed", async () => {
  const { index, files } = await during(source.open(GROUP, groupAt(100, 8), { fromIndex: 0, firstIndex: 1 }));
  const { signal } = new AbortController();
  let bytes = 0;
  const receive = async (name: string) => {
    for await (const chunk of source.part(GROUP, index, name, 0, signal)) bytes += chunk.length;
  };
  const startedMs = world.nowMs;
  await during(Promise.all(files.map(({ name }) => receive(name))));
  expect(bytes).toBe(8 * SECOND_BYTES);
  expect((world.nowMs - startedMs) / 1000).toBeCloseTo(8, 0);
});
