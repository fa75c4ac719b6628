import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Runs before all tests. Gives the run its own TMPDIR, and starts the watchdog that cleans up when the run ends in any
 * way. Nodes of local clusters are detached on purpose, so neither Ctrl-C nor the death of a worker reaches them.
 */
export default function startRun(): () => Promise<void> {
  const outside = tmpdir();
  // Short, because the path of a Unix socket is limited to about 100 bytes.
  const directory = mkdtempSync(join(outside, "rt-"));
  chmodSync(directory, 0o1777); // like /tmp, because some tests run programs as another user
  const watchdog = spawn(process.execPath, [join(import.meta.dirname, "watchdog.ts"), directory], {
    detached: true,
    stdio: ["pipe", "ignore", "inherit"],
  });
  const ended = once(watchdog, "exit");
  process.env["TMPDIR"] = directory;
  return async () => {
    process.env["TMPDIR"] = outside; // watch mode may start another run
    watchdog.stdin.end();
    const [code] = await ended;
    if (code !== 0) throw new Error(`the processes or files of this run in ${directory} could not be removed`);
  };
}
