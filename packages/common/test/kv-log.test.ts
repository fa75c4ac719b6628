import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasCode, utf8Bytes } from "@ringtide/common";
import { openLevelKv } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";

/* LevelDB logs to the file LOG, and keeps the previous run's as LOG.old. They help to diagnose a damaged store. */

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-kv-log-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function open(directory: string) {
  const kv = await openLevelKv(directory);
  await kv.write([{ op: "put", key: utf8Bytes("key"), value: utf8Bytes("value") }], { sync: true });
  return kv;
}

it("a start keeps LevelDB's log of the run before", async () => {
  const directory = newDirectory();
  for (let run = 0; run < 2; run++) await (await open(directory)).close();
  // Several starts, because the rotation of the log could race with the check of the lock.
  for (let start = 0; start < 20; start++) {
    const last = readFileSync(join(directory, "LOG"), "utf8");
    expect(last).toContain("Recovering log");
    await (await open(directory)).close();
    expect(readFileSync(join(directory, "LOG.old"), "utf8")).toBe(last);
  }
});

it("a start that is refused leaves both logs of the open store alone", async () => {
  const directory = newDirectory();
  await (await open(directory)).close();
  const kv = await open(directory);
  onTestFinished(() => kv.close());
  const logs = () => readdirSync(directory).filter((name) => name.startsWith("LOG"));
  const files = () => logs().map((name) => [name, statSync(join(directory, name)).ino]);
  const before = files();
  expect(before).toHaveLength(2);
  for (let tries = 0; tries < 2; tries++)
    await expect(openLevelKv(directory)).rejects.toSatisfy((error) => hasCode(error, "DATA_DIR_IN_USE"));
  expect(files()).toEqual(before);
});
