import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RingtideError } from "@ringtide/common";
import { checkWritable, createDisk, openLevelKv } from "@ringtide/common/node";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const thrown = (work: Promise<unknown>): Promise<RingtideError> =>
  work.then(
    () => Promise.reject(new Error("nothing was thrown")),
    (error: RingtideError) => error,
  );

const directory = mkdtempSync(join(tmpdir(), "ringtide-denied-"));
const readOnly = join(directory, "read-only");
const canMount = spawnSync("mount", ["-t", "tmpfs", "tmpfs", directory]).status === 0;
if (!canMount) console.warn("SKIPPED: a read-only file system. Mounting is not allowed here; run these tests as root.");

afterAll(() => {
  if (canMount) execFileSync("umount", ["-l", directory]);
  rmSync(directory, { recursive: true, force: true });
});

describe.runIf(canMount)("on a read-only file system", () => {
  beforeAll(() => {
    mkdirSync(`${readOnly}/kv`, { recursive: true });
    writeFileSync(join(directory, "file"), "");
    execFileSync("mount", ["--bind", readOnly, readOnly]);
    execFileSync("mount", ["-o", "remount,bind,ro", readOnly]);
  });
  afterAll(() => execFileSync("umount", [readOnly]));

  it("every writing operation reports that, including making directories with their parents", async () => {
    const disk = createDisk();
    for (const work of [
      () => disk.mkdir(`${readOnly}/a/b/c`),
      () => disk.open(`${readOnly}/a`, "create"),
      () => disk.replaceFile(`${readOnly}/a`, new Uint8Array()),
      () => checkWritable(`${readOnly}/a/b`),
      () => openLevelKv(`${readOnly}/kv`),
    ])
      expect(await thrown(work())).toMatchObject({
        code: "DISK_DENIED",
        message: expect.stringContaining("ead-only") as string,
      });
  });

  it("a writable directory is accepted, and a file in place of a directory is named", async () => {
    await checkWritable(`${directory}/new/deep`);
    expect(await thrown(checkWritable(`${directory}/file/below`))).toMatchObject({
      code: "DISK_EXISTS",
      message: expect.stringContaining("is a file, not a directory") as string,
    });
  });
});
