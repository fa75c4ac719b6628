import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createDisk } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";

const PART_BYTES = 64 * 1024;

it("a file is closed only after the writes that have begun", async () => {
  const directory = await mkdtemp(`${tmpdir()}/ringtide-disk-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = await createDisk().open(`${directory}/a`, "create");
  const part = new Uint8Array(PART_BYTES);
  let ended = 0;
  const writes = Array.from({ length: 64 }, (_, i) => file.writeDurably([part], i * PART_BYTES).then(() => ended++));
  await file.close();
  expect(ended).toBe(writes.length);
  await Promise.all(writes);
});
