import { linkSync, mkdirSync, readFileSync, renameSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { hasCode, RingtideError } from "@ringtide/common";
import { asDiskError, startOfProcess } from "@ringtide/common/node";

/** Who has the lock. */
interface Holder {
  readonly pid: number;
  readonly processStart: string;
  readonly startedAt: string;
}

const ATTEMPTS = 10;

/**
 * Takes a lock, until the process ends. A lock that a killed process has left
 * is replaced. DATA_DIR_IN_USE names the process that has it, what that `does`, and `advice`. The directory goes with the lock when nothing else is in it.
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
    writeFileSync(mine, `${JSON.stringify(own)}\n`);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (made(mine, path)) {
        process.on("exit", () => release(path));
        return;
      }
      removeLeft(path, does, advice);
    }
    throw new RingtideError("DATA_DIR_IN_USE", `other programs are starting with ${path}: try again`);
  } catch (error) {
    throw asDiskError(error);
  } finally {
    rmSync(mine, { force: true });
  }
}

function release(path: string): void {
  rmSync(path, { force: true });
  try {
    rmdirSync(dirname(path));
  } catch {
    // there is more in it, or it is gone
  }
}

/** False when there is a lock already. A link appears with its content, and only once. */
function made(mine: string, path: string): boolean {
  try {
    linkSync(mine, path);
    return true;
  } catch (error) {
    if (hasCode(asDiskError(error), "DISK_EXISTS")) return false;
    throw error;
  }
}

/** Removes a lock whose process is gone. */
function removeLeft(path: string, does: string, advice: string): void {
  const holder = read(path);
  if (isRunning(holder))
    throw new RingtideError(
      "DATA_DIR_IN_USE",
      `process ${holder?.pid} ${does}, since ${holder?.startedAt}. ${advice}`,
      { details: { ...holder } },
    );
  // Another process may have replaced the lock since. So what was moved away is looked at again.
  const moved = `${path}.left-${process.pid}`;
  try {
    renameSync(path, moved);
  } catch (error) {
    if (hasCode(asDiskError(error), "DISK_NOT_FOUND")) return;
    throw error;
  }
  if (isRunning(read(moved))) made(moved, path);
  rmSync(moved, { force: true });
}

function isRunning(holder: Holder | undefined): holder is Holder {
  return holder !== undefined && holder.processStart !== "" && startOfProcess(holder.pid) === holder.processStart;
}

function read(path: string): Holder | undefined {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as Holder;
  } catch {
    return undefined; // it is gone, or damaged
  }
}
