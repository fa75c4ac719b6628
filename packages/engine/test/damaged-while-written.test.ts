import { readFileSync, writeFileSync } from "node:fs";
import { wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { expectedRows, insert, rows, rowsFrom, useHosts } from "./support/fixtures.ts";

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
