import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLogger } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";

const disk = mkdtempSync(join(tmpdir(), "ringtide-small-disk-"));
const canMount = spawnSync("mount", ["-t", "tmpfs", "-o", "size=256k", "tmpfs", disk]).status === 0;
if (!canMount) rmSync(disk, { recursive: true });
if (!canMount) console.warn("SKIPPED: the log on a full disk of its own. Mounting a tmpfs is not allowed here.");

it.runIf(canMount)("loses and tears no line when the disk was full for a while", async () => {
  onTestFinished(() => {
    execFileSync("umount", ["-l", disk]);
    rmSync(disk, { recursive: true });
  });
  const filler = join(disk, "filler");
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(filler, new Uint8Array((bavail - 2) * bsize));
  const path = join(disk, "node.log");
  const logger = createLogger({ level: "info", destination: path, sync: false });
  for (let i = 0; i < 1000; i++) logger.info("a line of the log", { i });
  await eventually("the disk is full", () => readFileSync(path).length >= 2 * bsize);
  rmSync(filler);
  await eventually("the last line is written", () =>
    readFileSync(path, "utf8").endsWith('"i":999,"message":"a line of the log"}\n'),
  );
  const lines = readFileSync(path, "utf8").trimEnd().split("\n");
  expect(lines.map((line) => (JSON.parse(line) as { i: number }).i)).toEqual(Array.from({ length: 1000 }, (_, i) => i));
});
