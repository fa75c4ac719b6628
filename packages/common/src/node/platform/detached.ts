/* Processes that outlive the program that started them, such as the nodes of a local cluster. */
import { spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { RingtideError } from "../../errors.ts";
import { removeFileSync, retrySync } from "./files.ts";
import { PLATFORM, type Platform } from "./platform.ts";
import {
  commandLineOf,
  holdFile,
  isRunning,
  readProcFile,
  startOfProcess,
  statFields,
  stopFileOf,
} from "./processes.ts";
import { STOP_FILE_VARIABLE } from "./signals.ts";

export interface DetachedProcess {
  readonly pid: number;
  /** Recorded only on Unix, and only since 0.6.0. */
  readonly processStart?: string;
  /** A directory that is in the command line of this process only. `signalProcess` takes it as the `file`. */
  readonly dataDirectory: string;
}

interface DetachedOptions {
  readonly dataDirectory: string;
  /** Receives stdout and stderr. */
  readonly logFile: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** Index of the flags in /proc/PID/stat, counted from the field after the program name. */
const FLAGS_FIELD = 6;
const KERNEL_THREAD = 0x0020_0000;

/** Starts Node.js with the arguments, in a session of its own and without a console window. */
export function spawnDetached(
  args: readonly string[],
  { dataDirectory, logFile, cwd, env }: DetachedOptions,
  platform: Platform = PLATFORM,
): DetachedProcess {
  // The child inherits the held file, so that it is recognized from its first instruction on.
  const held = holdFile(dataDirectory, platform);
  if (held === undefined) throw new RingtideError("DATA_DIR_IN_USE", `another process is using ${dataDirectory}`);
  const stopFile = stopFileOf(dataDirectory);
  removeFileSync(stopFile);
  const log = retrySync(() => openSync(logFile, "a"));
  try {
    const child = spawn(process.execPath, args, {
      cwd,
      detached: true,
      windowsHide: true,
      stdio: [held.descriptor ?? "ignore", log, log],
      env: platform === "windows" ? { ...env, [STOP_FILE_VARIABLE]: stopFile } : env,
    });
    const { pid } = child;
    if (pid === undefined) throw new RingtideError("INTERNAL", `${process.execPath} could not be started`);
    child.unref();
    return { pid, dataDirectory, ...(platform === "unix" && { processStart: startOfProcess(pid, platform) }) };
  } finally {
    closeSync(log);
    held.release();
  }
}

/** Whether the process is running. Its pid may have been reused by another program or node. */
export function isDetachedRunning(detached: DetachedProcess, platform: Platform = PLATFORM): boolean {
  const { pid, processStart = "", dataDirectory } = detached;
  if (!canSignal(pid)) return false;
  if (platform === "linux") {
    const commandLine = readProcFile(pid, "cmdline");
    return isProcessOf(readProcFile(pid, "stat"), commandLine, dataDirectory);
  }
  if (isRunning({ pid, processStart, file: dataDirectory }, platform)) return true;
  // An earlier release may have started the process. ps can escape characters, so this check alone is not enough.
  const commandLine = `${commandLineOf(pid, platform) ?? ""} `;
  return [" ", ","].some((end) => commandLine.includes(` ${dataDirectory}${end}`));
}

function canSignal(pid: number): boolean {
  try {
    return pid !== 0 && process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Identifies a process by its files in /proc. It has no command line just after it starts and before it exits. */
export function isProcessOf(stat: string, commandLine: string, dataDirectory: string): boolean {
  const fields = statFields(stat);
  if (stat === "" || fields[0] === "Z" || (Number(fields[FLAGS_FIELD]) & KERNEL_THREAD) !== 0) return false;
  return commandLine === "" || commandLine.split(/[\0,]/).includes(dataDirectory);
}
