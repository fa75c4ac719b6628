import { once } from "node:events";
import { copyFileSync, statSync, watch } from "node:fs";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { freePort } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import type { Windows } from "./windows.ts";

/** LevelDB does not retry its operations, so users have to exclude its directory from scans. */
const EXCLUDED = /\bkv\//;

/**
 * Imitates a virus scanner until the test ends: each file that is created or changed below the directory is opened
 * exclusively for a moment. This process watches the directory, because Wine's recursive watch misses subdirectories.
 */
export async function startScanner(windows: Windows, directory: string): Promise<void> {
  const [script, port] = [join(windows.newDirectory(), "hold-files.mts"), await freePort()];
  copyFileSync(join(import.meta.dirname, "hold-files.ts"), script);
  const server = createServer({ noDelay: true }).listen(port, "127.0.0.1");
  const accepted = once(server, "connection");
  const holder = windows.node([windows.pathOf(script), String(port)]);
  await holder.prints("connected");
  const [socket] = (await accepted) as [Socket];
  server.close();

  const watcher = watch(directory, { recursive: true }, (_, name) => {
    const path = join(directory, name ?? "");
    const isFile = statSync(path, { throwIfNoEntry: false })?.isFile();
    if (isFile && !EXCLUDED.test(path)) socket.write(`${windows.pathOf(path)}\n`);
  });
  onTestFinished(async () => {
    watcher.close();
    socket.destroy();
    await holder.kill();
  });
}
