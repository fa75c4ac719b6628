import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileSystemOf } from "./usage.ts";

/** Creates a directory for this run in `parent`. Rejects in-memory file systems, where fsync costs nothing. */
export function makeRunDirectory(parent: string): string {
  mkdirSync(parent, { recursive: true });
  const path = realpathSync(parent);
  const fileSystem = fileSystemOf(path);
  if (fileSystem === "tmpfs" || fileSystem === "ramfs")
    throw new Error(`${path} is on ${fileSystem}; use --dir to choose a directory on a disk`);
  return mkdtempSync(join(path, "run-"));
}

/**
 * Runs `work` in a new directory and removes it afterward. `end` must stop everything that `work` started; it is also
 * called after a failure or a signal.
 */
export async function inRunDirectory<T>(
  parent: string,
  work: (directory: string) => Promise<T>,
  end: () => Promise<void> | void,
): Promise<T> {
  const directory = makeRunDirectory(parent);
  let ending: Promise<void> | undefined;
  let isStopped = false;
  const cleanUp = () => {
    ending ??= (async () => {
      await end();
      rmSync(directory, { recursive: true, force: true });
    })();
    return ending;
  };
  endOnSignal(() => {
    isStopped = true;
    return cleanUp();
  });
  try {
    return await work(directory);
  } catch (error) {
    if (isStopped) await new Promise(() => undefined); // the signal handler stopped the processes and will exit
    throw error;
  } finally {
    await cleanUp();
  }
}

/** Cleanup functions to run on a signal. */
const ends: (() => Promise<void>)[] = [];

/**
 * Calls `end` on SIGINT or SIGTERM, and exits once all registered functions have finished. Otherwise, the benchmark's
 * processes would outlive it, and no later run would find them.
 */
export function endOnSignal(end: () => Promise<void>): void {
  if (ends.push(end) > 1) return;
  const stop = async () => {
    for (const result of await Promise.allSettled(ends.map((each) => each())))
      if (result.status === "rejected") console.error(result.reason);
    process.exit(130);
  };
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void stop());
}
