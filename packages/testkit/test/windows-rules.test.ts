import type { Disk, OpenKv } from "@ringtide/common";
import { expect, it } from "vitest";
import { DiskStore } from "../src/ports/disk/disk-store.ts";
import { SimDisk } from "../src/ports/disk/sim-disk.ts";
import { openSimKv } from "../src/ports/kv/sim-kv.ts";
import { Scheduler } from "../src/ports/scheduler.ts";
import { SeededRandom } from "../src/random/seeded-random.ts";

type Steps = (disk: Disk, openKv: OpenKv) => Promise<unknown>;

/** Runs the steps on a disk with the files /d/open, which is open, and /d/closed. They ignore their own errors. */
async function run(steps: Steps): Promise<void> {
  const scheduler = new Scheduler();
  const owner = scheduler.owner("process");
  const store = new DiskStore(scheduler, new SeededRandom(1));
  const disk = new SimDisk(scheduler, owner, { diskAt: () => store, crossings: [] });
  const work = async (): Promise<void> => {
    await disk.mkdir("/d");
    await disk.open("/d/open", "create");
    await disk.replaceFile("/d/closed", new Uint8Array(1));
    await Promise.allSettled([steps(disk, openSimKv(scheduler, owner, store))]);
  };
  await scheduler.runFor(work(), 60_000);
}

it.each<[string, Steps]>([
  ["the target is open", (disk) => disk.rename("/d/closed", "/d/open")],
  ["the target is open", (disk) => disk.replaceFile("/d/open", new Uint8Array(1))],
  ["/d/open is open", (disk) => disk.rename("/d", "/e")],
  ["/k/kv is open", (disk, openKv) => openKv("/k/kv").then(() => disk.rename("/k", "/e"))],
  ["the key-value store /kv is open", (disk, openKv) => openKv("/kv").then(() => disk.removeDir("/kv"))],
  ["the target is a directory", (disk) => disk.mkdir("/e").then(() => disk.rename("/d/closed", "/e"))],
  ["D and d differ only in case", (disk) => disk.mkdir("/D/below")],
  ["Closed and closed differ only in case", (disk) => disk.open("/d/Closed", "create")],
  ['"host:a" is forbidden', (disk) => disk.link("/d/closed", "/d/host:a")],
  ['"nul.txt" is forbidden', (disk) => disk.rename("/d/closed", "/d/nul.txt")],
  ['"a." is forbidden', (disk) => disk.mkdir("/a./b")],
])("the simulated disk ends the run if %s", async (reason, steps) => {
  await expect(run(steps)).rejects.toThrow(reason);
});

it("an open file can be renamed and removed, and its name reused", async () => {
  let names: string[] = [];
  await run(async (disk) => {
    await disk.rename("/d/open", "/d/moved");
    await disk.unlink("/d/moved");
    await disk.rename("/d/closed", "/d/moved");
    names = await disk.list("/d");
  });
  expect(names).toEqual(["moved"]);
});
