import { getEventListeners } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ErrorCode, hasCode, utf8Bytes } from "@ringtide/common";
import { createCompute, createDisk, createLogger, threadCounts } from "@ringtide/common/node";
import { letTimePass } from "@ringtide/testkit/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

let directory = "";
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "ringtide-adapters-"));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

async function codeOf(work: Promise<unknown>): Promise<ErrorCode | undefined> {
  const error = await work.then(() => undefined).catch((thrown: unknown) => thrown);
  return hasCode(error, "DISK_IO", "DISK_FULL", "INTERNAL", "OVERLOADED", "SHUTTING_DOWN") ? error.code : undefined;
}

const hasFullDevice = existsSync("/dev/full");
if (!hasFullDevice) {
  console.warn("SKIPPED: the real disk when it is full, the logger on a full disk; because /dev/full is not here");
}

describe("the real disk", () => {
  it("tells its observer when a sync begins and ends", async () => {
    const events: string[] = [];
    const disk = createDisk({
      fsyncObserver: (path) => {
        events.push(`begin ${path}`);
        return (error) => events.push(`end ${path} ${error?.code ?? "well"}`);
      },
    });
    const path = join(directory, "a");
    const file = await disk.open(path, "create");
    await file.write([utf8Bytes("x")], 0);
    expect(events).toEqual([]);
    await file.datasync();
    await file.close();
    await disk.syncDir(directory);
    const wanted = [`begin ${path}`, `end ${path} well`, `begin ${directory}`, `end ${directory} well`];
    expect(events).toEqual(wanted);
  });

  // The device accepts no bytes and cannot be synced. So it acts as a full disk and as a failing one.
  it.runIf(hasFullDevice)("reports a full disk, and refuses to use a file whose sync has failed", async () => {
    const failures: (ErrorCode | undefined)[] = [];
    const disk = createDisk({ fsyncObserver: () => (error) => failures.push(error?.code) });
    const file = await disk.open("/dev/full", "readWrite");
    expect(await codeOf(file.write([utf8Bytes("x")], 0))).toBe("DISK_FULL");
    expect(await codeOf(file.datasync())).toBe("DISK_IO");
    expect(failures).toEqual(["DISK_IO"]);
    for (const use of [file.datasync(), file.write([utf8Bytes("x")], 0), file.read(new Uint8Array(1), 0)]) {
      await expect(use).rejects.toThrow(/\/dev\/full refused: an earlier datasync of it failed/);
    }
    await file.close();
  });
});

describe("the worker pool", () => {
  const task = (name: string) => ({ module: new URL("./fixtures/tasks.ts", import.meta.url).href, name });

  it("fails the task whose thread dies, and continues with a new thread", async () => {
    const compute = createCompute({ threads: 1 });
    const dying = compute.run(task("die"), 0);
    const after = compute.run(task("pid"), 0);
    await expect(dying).rejects.toThrow(/the worker thread that ran die ended/);
    expect(await after).toBe(process.pid);
    await compute.close();
  });

  it("leaves no listener on a signal that outlives a task, which would keep the input in memory", async () => {
    const compute = createCompute({ threads: 1 });
    const { signal } = new AbortController();
    await Promise.all([1, 2].map(() => compute.run(task("pid"), 0, { signal })));
    expect(getEventListeners(signal, "abort")).toEqual([]);
    await compute.close();
  });

  it("tells a task how many tasks are running, without those that are queued or have ended", async () => {
    const compute = createCompute({ threads: 2 });
    const waiting = [2, 1].map((count) => compute.run(task("untilRunning"), count));
    const queued = compute.run(task("untilRunning"), 2);
    expect(await Promise.all([...waiting, queued])).toEqual([2, 1, 2]);
    await compute.close();
  });

  it("derives the numbers of threads from the cores and the memory, unless they are set", () => {
    const unset = { queryThreads: 0, compactionThreads: 0, writeThreads: 0, memoryBudgetBytes: 2 ** 36 };
    expect([1, 2, 4, 8, 128].map((cores) => threadCounts(unset, cores))).toEqual([
      { query: 1, compaction: 1, write: 0 },
      { query: 2, compaction: 1, write: 0 },
      { query: 3, compaction: 1, write: 2 },
      { query: 7, compaction: 2, write: 4 },
      { query: 32, compaction: 8, write: 4 },
    ]);
    expect([2 ** 26, 2 ** 30].map((bytes) => threadCounts({ ...unset, memoryBudgetBytes: bytes }, 64).query)).toEqual([
      1, 2,
    ]);
    expect([2 ** 28, 2 ** 30].map((bytes) => threadCounts({ ...unset, memoryBudgetBytes: bytes }, 64).write)).toEqual([
      0, 2,
    ]);
    expect(threadCounts({ ...unset, memoryBudgetBytes: 2 ** 27 }, 64).compaction).toBe(1);
    expect(threadCounts({ ...unset, writeThreads: -1 }, 64).write).toBe(0);
    expect(threadCounts({ ...unset, queryThreads: 3, compactionThreads: 5, writeThreads: 2 }, 2)).toEqual({
      query: 3,
      compaction: 5,
      write: 2,
    });
  });

  it("refuses more tasks than it may queue", async () => {
    const compute = createCompute({ threads: 1, maxQueued: 2 });
    const accepted = [1, 2, 3].map(() => compute.run(task("pause"), 20));
    expect(await codeOf(compute.run(task("pause"), 20))).toBe("OVERLOADED");
    expect(await Promise.all(accepted)).toEqual([20, 20, 20]);
    await compute.close();
  });

  it("finishes accepted tasks before it closes, and accepts no more", async () => {
    const compute = createCompute({ threads: 2 });
    const accepted = [1, 2, 3, 4].map(() => compute.run(task("pause"), 20));
    const closed = compute.close();
    expect(await codeOf(compute.run(task("pause"), 1))).toBe("SHUTTING_DOWN");
    expect(await Promise.all(accepted)).toEqual([20, 20, 20, 20]);
    await closed;
    await compute.close();
  });
});

describe("the logger", () => {
  it("refuses a file that it cannot open", () => {
    const destination = join(directory, "none", "node.log");
    expect(() => createLogger({ level: "info", destination, sync: true })).toThrow(`open of ${destination} failed`);
  });

  // Every write to the device fails as on a full disk.
  it.runIf(hasFullDevice)("continues when its lines cannot be written", async () => {
    for (const sync of [true, false]) {
      const logger = createLogger({ level: "info", destination: "/dev/full", sync });
      for (let i = 0; i < 10; i++) logger.info("unheard");
      // A failed write in the background would surface as an unhandled error meanwhile.
      await letTimePass(20);
    }
  });
});
