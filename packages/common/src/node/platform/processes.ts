/*
 * Recognizes and stops other processes. A pid alone proves nothing, because the system reuses it. Linux and Unix also
 * tell a process's start time and command line. On Windows, a process instead holds a file open while it runs, and is
 * stopped through a second file, because SIGTERM would kill it at once.
 */
import { execFileSync } from "node:child_process";
import { closeSync, constants, openSync, readFileSync, writeFileSync } from "node:fs";
import { PLATFORM, type Platform } from "./platform.ts";

export interface ProcessIdentity {
  readonly pid: number;
  /** The result of `startOfProcess` while the process was running. */
  readonly processStart: string;
  /** The path that was passed to `holdFile` for the process. */
  readonly file: string;
}

/** Position of the start time in /proc/PID/stat, counted from the field after the program's name. */
const START_TIME_FIELD = 19;
/** Flags of libuv on Windows, which Node.js does not name: UV_FS_O_EXLOCK and UV_FS_O_TEMPORARY. */
const EXCLUSIVE = 0x1000_0000;
const DELETE_ON_CLOSE = 0x40;

const heldFileOf = (file: string): string => `${file}.held`;
export const stopFileOf = (file: string): string => `${file}.stop`;
const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;

/** Splits /proc/PID/stat after the program's name, which is in parentheses and may contain spaces. */
export function statFields(stat: string): string[] {
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

/** Returns an empty string if the process does not exist. */
export function readProcFile(pid: number, name: "stat" | "cmdline"): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}

/** Returns an empty string if the process does not exist. */
function ps(pid: number, column: "lstart" | "args"): string {
  const env = { ...process.env, LC_ALL: "C", TZ: "UTC" };
  try {
    const args = ["-ww", "-p", String(pid), "-o", `${column}=`];
    return execFileSync("ps", args, { env, encoding: "utf8", stdio: "pipe" }).trim();
  } catch (error) {
    // Only ps's exit code 1 shows that a process has ended. A program still starts on a system without ps.
    if ((error as { status?: unknown }).status === 1 || pid === process.pid) return "";
    throw error;
  }
}

/**
 * Returns a process's start time: clock ticks since boot on Linux, and a date on Unix. The stop scripts of earlier
 * releases compare this format. Returns an empty string if the process does not exist, and always on Windows.
 */
export function startOfProcess(pid: number, platform: Platform = PLATFORM): string {
  if (platform === "windows") return "";
  if (platform === "unix") return ps(pid, "lstart");
  const fields = statFields(readProcFile(pid, "stat"));
  return fields[0] === "Z" ? "" : (fields[START_TIME_FIELD] ?? "");
}

/** Returns a process's arguments, separated by spaces, or undefined on Windows. */
export function commandLineOf(pid: number, platform: Platform = PLATFORM): string | undefined {
  if (platform === "windows") return undefined;
  return platform === "unix" ? ps(pid, "args") : readProcFile(pid, "cmdline").replaceAll("\0", " ");
}

/** Returns this process's arguments as the bytes that it received, or undefined where the system does not tell. */
export function rawArguments(platform: Platform = PLATFORM): Buffer[] | undefined {
  if (platform !== "linux") return undefined;
  const all = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1);
  return all.map((argument) => Buffer.from(argument, "latin1"));
}

export interface HeldFile {
  /** Undefined except on Windows. A child process that inherits it holds the file too. */
  readonly descriptor?: number;
  release(): void;
}

/**
 * On Windows, opens `FILE.held` exclusively until it is released or the process ends, when the system deletes it.
 * Returns undefined if another process holds it. Does nothing on other platforms.
 */
export function holdFile(file: string, platform: Platform = PLATFORM): HeldFile | undefined {
  if (platform !== "windows") return { release: () => undefined };
  try {
    const descriptor = openSync(heldFileOf(file), constants.O_RDWR | constants.O_CREAT | EXCLUSIVE | DELETE_ON_CLOSE);
    return { descriptor, release: () => closeSync(descriptor) };
  } catch (error) {
    if (codeOf(error) === "EBUSY") return undefined;
    throw error;
  }
}

function isHeld(file: string): boolean {
  try {
    closeSync(openSync(heldFileOf(file), "r"));
    return false;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    // EPERM: the file belongs to another user, or is just being deleted.
    if (codeOf(error) === "EBUSY" || codeOf(error) === "EPERM") return true;
    throw error;
  }
}

export function isRunning({ pid, processStart, file }: ProcessIdentity, platform: Platform = PLATFORM): boolean {
  if (platform === "windows") return isHeld(file);
  return processStart !== "" && startOfProcess(pid, platform) === processStart;
}

/** Asks a process to stop cleanly (SIGTERM), or kills it (SIGKILL). Does nothing if it has just exited. */
export function signalProcess(
  { pid, file }: Pick<ProcessIdentity, "pid" | "file">,
  signal: "SIGTERM" | "SIGKILL",
  platform: Platform = PLATFORM,
): void {
  try {
    if (platform === "windows" && signal === "SIGTERM") writeFileSync(stopFileOf(file), "");
    else process.kill(pid, signal);
  } catch (error) {
    if (codeOf(error) !== "ESRCH") throw error;
  }
}
