import { type DiskFile, nullLogger, RingtideError, wrapFile } from "@ringtide/common";
import { createDisk, systemClock } from "@ringtide/common/node";
import { beforeEach, expect, it } from "vitest";
import { Reclaimer } from "../src/segment.ts";
import { freshDirectory, ManualClock, Warnings } from "./support.ts";

const MIB = 1024 * 1024;

let sizes: number[];
let closed: string[];
beforeEach(() => {
  sizes = [];
  closed = [];
});

/** An unlinked file that is still open. `truncate` replaces the file's own method. */
async function unlinkedFile(sizeBytes: number, name = "long", truncate?: () => Promise<void>): Promise<DiskFile> {
  const disk = createDisk();
  const directory = await freshDirectory();
  await disk.mkdir(directory);
  const file = await disk.open(`${directory}/${name}`, "create");
  await file.truncate(sizeBytes);
  await disk.unlink(`${directory}/${name}`);
  return wrapFile(file, {
    truncate:
      truncate ??
      (async (left) => {
        sizes.push(left);
        await file.truncate(left);
      }),
    close: async () => {
      closed.push(name);
      await file.close();
    },
  });
}

it("frees at most 1 MiB per step, one file at a time", async () => {
  const reclaimer = new Reclaimer({ clock: systemClock, logger: nullLogger });
  reclaimer.take(await unlinkedFile(4.5 * MIB, "first"));
  reclaimer.take(await unlinkedFile(2.5 * MIB, "second"));
  await expect.poll(() => closed).toEqual(["first", "second"]);
  expect(sizes).toEqual([3.5, 2.5, 1.5, 0.5, 1.5, 0.5].map((mib) => mib * MIB));
});

it("frees the rest immediately when the log is closed", async () => {
  const clock = new ManualClock();
  const reclaimer = new Reclaimer({ clock, logger: nullLogger });
  reclaimer.take(await unlinkedFile(100 * MIB, "first"));
  reclaimer.take(await unlinkedFile(100 * MIB, "second"));
  await expect.poll(() => sizes).toEqual([99 * MIB]);
  const ended = reclaimer.close();
  await clock.pass(10);
  await ended;
  expect(sizes).toEqual([99 * MIB]);
  expect(closed).toEqual(["first", "second"]);
});

it("leaves the rest to closing the file, with a warning, if the file system refuses", async () => {
  const warnings = new Warnings();
  const reclaimer = new Reclaimer({ clock: systemClock, logger: warnings.logger });
  const refuse = () => Promise.reject(new RingtideError("DISK_FULL", "no room"));
  reclaimer.take(await unlinkedFile(3 * MIB, "refusing", refuse));
  reclaimer.take(await unlinkedFile(0.5 * MIB, "short"));
  await expect.poll(() => closed).toEqual(["refusing", "short"]);
  expect(warnings.lines).toMatchObject([{ reason: expect.stringContaining("no room") }]);
});
