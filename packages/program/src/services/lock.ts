import { linkSync, mkdirSync, readFileSync, renameSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { hasCode, RingtideError } from "@ringtide/common";
import { asDiskError, type HeldFile, holdFile, removeFileSync, retrySync, startOfProcess } from "@ringtide/common/node";

/** The content of a lock file: the process that holds the lock. */
interface Holder {
  readonly pid: number;
  readonly processStart: string;
  readonly startedAt: string;
}

const ATTEMPTS = 10;

/**
 * Takes a lock file until the process exits, replacing a stale one left by a killed process. If the lock is held,
 * throws DATA_DIR_IN_USE with the holder's pid, what it `does`, and `advice`. Releasing the lock also removes its
 * directory if that is empty.
 */
export function takeLock(path: string, does: string, advice: string): void {
  const own: Holder = {
    pid: process.pid,
    processStart: startOfProcess(process.pid),
    startedAt: new Date().toISOString(),
  };
  const mine = `${path}.${process.pid}`;
  try {
    mkdirSync(dirname(path), { recursive: true });
    // On Windows, the held file is the lock, and the lock file only names the holder.
    const held = holdFile(path);
    if (held === undefined) throw inUse(read(path), does, advice);
    writeFileSync(mine, `${JSON.stringify(own)}\n`);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (made(mine, path)) {
        process.on("exit", () => release(path, held));
        return;
      }
      removeLeft(path, does, advice);
    }
    throw new RingtideError("DATA_DIR_IN_USE", `other processes are competing for the lock ${path}: try again`);
  } catch (error) {
    throw asDiskError(error);
  } finally {
    removeFileSync(mine);
  }
}

function release(path: string, held: HeldFile): void {
  removeFileSync(path);
  held.release();
  try {
    rmdirSync(dirname(path));
  } catch {
    // The directory is not empty, or is already gone.
  }
}

/** Returns false if the lock exists. A hard link appears atomically with its content, and for only one caller. */
function made(mine: string, path: string): boolean {
  try {
    retrySync(() => linkSync(mine, path));
    return true;
  } catch (error) {
    if (hasCode(asDiskError(error), "DISK_EXISTS")) return false;
    throw error;
  }
}

/** Removes a stale lock, or throws if its holder is still running. */
function removeLeft(path: string, does: string, advice: string): void {
  const holder = read(path);
  if (isRunning(holder)) throw inUse(holder, does, advice);
  // Another process may have taken the lock since the check, so move it aside and check it again.
  const moved = `${path}.left-${process.pid}`;
  try {
    retrySync(() => renameSync(path, moved));
  } catch (error) {
    if (hasCode(asDiskError(error), "DISK_NOT_FOUND")) return;
    throw error;
  }
  if (isRunning(read(moved))) made(moved, path);
  removeFileSync(moved);
}

function inUse(holder: Holder | undefined, does: string, advice: string): RingtideError {
  const fact =
    holder === undefined ? `another process ${does}` : `process ${holder.pid} ${does} (since ${holder.startedAt})`;
  return new RingtideError("DATA_DIR_IN_USE", `${fact}. ${advice}`, { details: { ...holder } });
}

function isRunning(holder: Holder | undefined): holder is Holder {
  return holder !== undefined && holder.processStart !== "" && startOfProcess(holder.pid) === holder.processStart;
}

function read(path: string): Holder | undefined {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as Holder;
  } catch {
    return undefined; // missing or corrupted
  }
}
