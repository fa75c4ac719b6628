import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { PROJECT } from "../scripts.ts";

const MAIN = join(PROJECT, "packages/server/src/main.ts");

/** The outcome of starting a node. `exit` is undefined if the node was still running at the timeout and was killed. */
export interface StartResult {
  readonly exit: number | undefined;
  readonly stderr: string;
}

const directories: string[] = [];

export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-bad-input-"));
  directories.push(directory);
  return directory;
}

export function removeTemporaryDirectories(): void {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
}

/** Starts a node that should refuse to start, and waits until it exits. */
export function startNode(args: readonly string[]): Promise<StartResult> {
  return new Promise((done, reject) => {
    const child = spawn(process.execPath, [MAIN, ...args], { cwd: PROJECT, stdio: ["ignore", "ignore", "pipe"] });
    let stderr = "";
    child.stderr.on("data", (chunk: Buffer) => {
      stderr += chunk.toString();
    });
    const timer = setTimeout(() => child.kill("SIGKILL"), HANG_LIMIT_MS);
    child.on("error", reject);
    child.on("close", (exit) => {
      clearTimeout(timer);
      done({ exit: exit ?? undefined, stderr });
    });
  });
}
