import { readFileSync, writeFileSync } from "node:fs";
import { wrapDisk, wrapFile } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { block } from "./support/blocks.ts";
import { DEVICE, expectedRows, insert, rows, rowsFrom, useHosts } from "./support/fixtures.ts";

const startHost = useHosts();

it("rewrites a data file that the disk damaged before it was first opened", async () => {
  const real = unsyncedDisk();
  let damages = 2;
  const disk = wrapDisk(real, {
    rename: async (from, to) => {
      if (to.endsWith(".tsfile") && damages-- > 0) {
        const bytes = readFileSync(from);
        bytes.writeUInt8(bytes.readUInt8(bytes.length - 3) ^ 1, bytes.length - 3);
        writeFileSync(from, bytes);
      }
      await real.rename(from, to);
    },
  });
  const host = await startHost({ disk });
  insert(host, rowsFrom(0, 200));
  await host.flushMemtable();
  expect(damages).toBeLessThan(0);
  expect(host.engine.damagedFiles()).toEqual([]);
  expect(await rows(host)).toEqual(expectedRows(0, 200));
});

it("rewrites a data file whose long texts the disk damaged before the index was written from them", async () => {
  const real = unsyncedDisk();
  let damages = 1;
  const disk = wrapDisk(real, {
    open: async (path, mode) => {
      const file = await real.open(path, mode);
      return wrapFile(file, {
        read: async (into, position) => {
          const count = await file.read(into, position);
          if (path.endsWith(".tmp") && damages-- > 0) into.fill(0, count - 1, count);
          return count;
        },
      });
    },
  });
  const host = await startHost({ disk });
  const text = "x".repeat(600_000);
  for (const time of [0n, 1n]) insert(host, block(DEVICE, [time], ["s", DataType.TEXT, [text]]));
  await host.flushMemtable();
  expect(damages).toBeLessThan(0);
  expect(host.engine.damagedFiles()).toEqual([]);
  expect(await rows(host)).toEqual([0n, 1n].map((time) => [time, text]));
});
